//! The error codes that a message contains, for metrics.
//!
//! Invariant: a message without errors allocates nothing here.

use std::collections::BTreeMap;

use crate::error_code::ErrorCode;

/// The occurrences of each error code. A response has one for itself, for each of its entries
/// such as partitions, or for both.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct ErrorCounts {
    /// The count of [`ErrorCode::NONE`].
    pub success_count: u64,
    /// The counts of the other codes.
    pub failures: BTreeMap<ErrorCode, u64>,
}

impl ErrorCounts {
    #[inline]
    pub(super) fn add(&mut self, code: ErrorCode) {
        match code {
            ErrorCode::NONE => self.success_count += 1,
            _ => *self.failures.entry(code).or_default() += 1,
        }
    }
}
