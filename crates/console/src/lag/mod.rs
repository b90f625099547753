//! Consumer lag in records and in time.
//!
//! The distance from a committed offset to the high watermark also counts transaction markers,
//! aborted records and compacted offsets, so it may never reach 0. `scanner` therefore fetches the
//! log at each committed offset, `scan` interprets the batches, `curve` keeps the history, and
//! `progress` judges each partition.
//!
//! Invariants:
//! - Lag is never understated: offsets that were not scanned count as records, and an assigned
//!   partition without a commit counts from its log start.
//! - An age is reported only if the oldest unread record of every partition was found.

mod curve;
mod progress;
mod scan;
mod scanner;

use std::sync::Arc;

use client::TopicPartition;
use serde::Serialize;

use crate::json::Long;

pub(crate) use curve::{Curve, Sample};
pub(crate) use scanner::Scanner;

/// The offset of a partition that is assigned, but has no committed offset.
pub(crate) const NO_COMMIT: i64 = -1;
/// Twice the commit interval of Kafka Streams, so that the sawtooth of commits is not a trend.
const WINDOW_MS: i64 = 60_000;
/// Twice the default of `auto.commit.interval.ms`.
const WINDOW_MS_MIN: i64 = 10_000;

/// An offset in a partition. Groups share the names of partitions.
pub(crate) type Position = (Arc<TopicPartition>, i64);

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
    /// Whether records without a commit are included. The consumer may have started after them.
    pub has_uncommitted: bool,
}

/// The state of a group in one partition.
pub(crate) struct Reading {
    pub position: Position,
    /// None while the leader is unavailable.
    pub lag: Option<Lag>,
    /// False for an offset that is left over from a topic that the members no longer read.
    pub is_subscribed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
#[serde(tag = "kind", rename_all = "camelCase", rename_all_fields = "camelCase")]
pub(crate) enum Forecast {
    CaughtUp,
    CatchingUp { zero_in_ms: i64 },
    Steady,
    FallingBehind { records_per_second: f64 },
    Stalled { for_ms: i64 },
    Uncommitted { partition_count: usize },
}

impl Lag {
    /// The total; none if there is no part, or one is unknown.
    pub(crate) fn total(parts: impl Iterator<Item = Option<Self>>) -> Option<Self> {
        parts.reduce(|sum, part| Some(sum?.plus(part?)))?
    }

    #[cfg(test)]
    pub(crate) fn aged(age_ms: i64, has_uncommitted: bool) -> Self {
        Self { age_ms: Some(age_ms), has_uncommitted, ..scan::Scan::at(0).lag(1, 0) }
    }

    fn plus(self, other: Self) -> Self {
        Self {
            records: Long(self.records.0.saturating_add(other.records.0)),
            age_ms: self.age_ms.zip(other.age_ms).map(|(one, other)| one.max(other)),
            is_upper_bound: self.is_upper_bound || other.is_upper_bound,
            is_behind_open_transaction: self.is_behind_open_transaction
                || other.is_behind_open_transaction,
            has_uncommitted: self.has_uncommitted || other.has_uncommitted,
        }
    }
}

/// A number that changes when a group commits.
pub(crate) fn offset_sum<'a>(positions: impl Iterator<Item = &'a Position>) -> i64 {
    positions.fold(0, |sum, (_, offset)| sum.wrapping_add(*offset))
}
