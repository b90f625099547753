//! Exponential backoff between retries.

use std::time::Duration;

/// The backoff after a number of consecutive failures: `min` after the first, doubled up to `max`.
pub(crate) fn exponential_backoff(failure_count: u32, min: Duration, max: Duration) -> Duration {
    min.saturating_mul(1 << failure_count.saturating_sub(1).min(16)).min(max)
}
