//! Tracks the unmatched records of a left or outer join, and decides when to emit their results.
//!
//! Invariants:
//! - Both sides of a join in one task share one instance. The join has its own stream time, which
//!   other partitions of the task do not advance, so no result is emitted early (KAFKA-14862).
//! - The same records as in Java trigger a scan, at most once per second of wall-clock time.
//! - Only the store survives a restart. If it has records, the first input record causes a scan.

use super::options::JoinWindows;
use super::unmatched_store::{Side, UnmatchedStore, Waiting};
use crate::error::Result;
use crate::record::Record;
use crate::serdes::Serde;

const SCAN_INTERVAL_MS: i64 = 1000;

#[derive(Debug)]
pub(super) struct Unmatched {
    windows: JoinWindows,
    /// Whether records of the right side are stored.
    has_right: bool,
    stream_time: i64,
    /// No stored record is earlier, so scans and lookups skip the deleted entries before this time.
    first_time: i64,
    /// The next scan waits until the window of a record with this timestamp has closed. It is the
    /// timestamp at which Java's scan stops, or that of an earlier record that was added later.
    awaited_time: i64,
    next_scan_ms: i64,
    scan_interval_ms: i64,
}

impl Unmatched {
    pub(super) fn new(
        store: &UnmatchedStore,
        windows: JoinWindows,
        has_right: bool,
        is_throttled: bool,
    ) -> Result<Self> {
        let first = store.scan_from(0).next().transpose()?;
        Ok(Self {
            windows,
            has_right,
            stream_time: -1,
            awaited_time: if first.is_some() { i64::MIN } else { i64::MAX },
            first_time: first.map_or(i64::MAX, |first| first.timestamp),
            next_scan_ms: i64::MIN,
            scan_interval_ms: if is_throttled { SCAN_INTERVAL_MS } else { 0 },
        })
    }

    pub(super) fn stream_time(&self) -> i64 {
        self.stream_time
    }

    pub(super) fn advance_stream_time(&mut self, timestamp: i64) {
        self.stream_time = self.stream_time.max(timestamp);
    }

    pub(super) fn add<K: Serde, V: Serde>(
        &mut self,
        store: &UnmatchedStore,
        side: Side,
        record: &Record<K, V>,
    ) -> Result<()> {
        self.first_time = self.first_time.min(record.timestamp);
        self.awaited_time = self.awaited_time.min(record.timestamp);
        store.append(side, record)
    }

    /// Removes the records with this timestamp, side and key, which have been matched.
    pub(super) fn remove<K: Serde>(
        &self,
        store: &UnmatchedStore,
        timestamp: i64,
        side: Side,
        key: &K,
    ) -> Result<()> {
        if timestamp < self.first_time || (side == Side::Right && !self.has_right) {
            return Ok(());
        }
        store.remove(timestamp, side, key)
    }

    /// If a scan is due at a record of `side`, removes the records whose windows have closed, and
    /// passes each with its value to `emit`, earliest first.
    pub(super) fn take_closed(
        &mut self,
        store: &UnmatchedStore,
        side: Side,
        now_ms: i64,
        mut emit: impl FnMut(&Waiting, &[u8]) -> Result<()>,
    ) -> Result<()> {
        // The sum overflows in Java while no record is awaited, which causes a scan.
        let close_time = self.awaited_time.wrapping_add(self.wait_ms(side));
        if close_time >= self.stream_time || now_ms < self.next_scan_ms {
            return Ok(());
        }
        self.next_scan_ms = now_ms.saturating_add(self.scan_interval_ms);
        let (mut first_open, mut last_visited) = (i64::MAX, i64::MAX);
        let (mut is_left_open, mut is_right_open) = (false, false);
        for waiting in store.scan_from(self.first_time) {
            let waiting = waiting?;
            last_visited = waiting.timestamp;
            if is_left_open && is_right_open {
                break;
            }
            let values = waiting.values()?;
            if waiting.timestamp.saturating_add(self.wait_ms(waiting.side)) < self.stream_time {
                // Deleted first, so that a record whose joiner fails does not fail every scan.
                store.delete(&waiting)?;
                values.into_iter().try_for_each(|value| emit(&waiting, value))?;
                continue;
            }
            first_open = first_open.min(waiting.timestamp);
            if !self.has_right {
                // Java reads all remaining records in search of an open window of the right side.
                last_visited = store.last_timestamp()?.unwrap_or(last_visited);
                break;
            }
            is_left_open |= waiting.side == Side::Left;
            is_right_open |= waiting.side == Side::Right;
            if is_left_open && is_right_open && values.len() > 1 {
                break;
            }
        }
        (self.first_time, self.awaited_time) = (first_open, last_visited);
        Ok(())
    }

    /// The time from the timestamp of a record to the close of its window.
    fn wait_ms(&self, side: Side) -> i64 {
        let JoinWindows { before_ms, after_ms, grace_ms } = self.windows;
        protocol::mutant!(both_join_sides_close_after_the_same_time: before_ms = after_ms);
        grace_ms.saturating_add(if side == Side::Left { after_ms } else { before_ms })
    }
}
