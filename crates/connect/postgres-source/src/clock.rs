//! The wall clock, which is read once for each batch of records.

use std::time::UNIX_EPOCH;

/// Nanoseconds since 1970.
pub(crate) fn now_ns() -> i64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos() as i64
}
