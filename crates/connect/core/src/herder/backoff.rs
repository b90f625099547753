//! Exponential backoff for restarts and for retries of a task reconfiguration.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Backoff {
    pub initial_ms: u64,
    pub max_ms: u64,
}

impl Backoff {
    /// The delay after `failure_count` consecutive failures, of which there is at least one.
    pub(super) fn delay_ms(self, failure_count: u32) -> u64 {
        let factor = 2u64.saturating_pow(failure_count.saturating_sub(1));
        self.initial_ms.saturating_mul(factor).min(self.max_ms)
    }
}
