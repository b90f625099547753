//! Consumer lag in records and in time.
//!
//! The distance from a committed offset to the high watermark also counts transaction markers,
//! aborted records and compacted offsets, so it may never reach 0. `scanner` therefore fetches the
//! log at each committed offset, `scan` interprets the batches, and `curve` keeps the history.
//!
//! Invariants:
//! - Lag is never understated: offsets that were not scanned count as records.
//! - An age is reported only if the oldest unread record of every partition was found.

mod curve;
mod scan;
mod scanner;

use std::sync::Arc;

use serde::Serialize;
use tools::listed_offsets::Partition;

use crate::json::Long;

pub(crate) use curve::{Curve, Forecast, Sample};
pub(crate) use scanner::Scanner;

/// An offset in a partition. Groups share the names of partitions.
pub(crate) type Position = (Arc<Partition>, i64);

/// The lag in one partition, or the total of several.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Lag {
    pub records: Long,
    /// The age of the oldest unread record, by its timestamp; 0 if there is no such record.
    pub age_ms: Option<i64>,
    /// Whether `records` includes transaction markers beyond the scanned offsets.
    is_upper_bound: bool,
    /// Whether the oldest unread record is hidden from `read_committed` consumers.
    is_behind_open_transaction: bool,
}

impl Lag {
    /// The total; none if there is no part, or one is unknown.
    pub(crate) fn total(parts: impl Iterator<Item = Option<Self>>) -> Option<Self> {
        parts.reduce(|sum, part| Some(sum?.plus(part?)))?
    }

    fn plus(self, other: Self) -> Self {
        Self {
            records: Long(self.records.0.saturating_add(other.records.0)),
            age_ms: self.age_ms.zip(other.age_ms).map(|(one, other)| one.max(other)),
            is_upper_bound: self.is_upper_bound || other.is_upper_bound,
            is_behind_open_transaction: self.is_behind_open_transaction
                || other.is_behind_open_transaction,
        }
    }
}
