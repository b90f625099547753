//! Size and timestamps of a segment, and the rule by which it is full or old enough to be rolled.

use protocol::ids::Offset;

use super::scan::BatchAt;

/// Size and timestamps of a segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Progress {
    /// Bytes of batches.
    pub(crate) size: u64,
    /// The largest timestamp of a batch, if any batch has one.
    pub(crate) largest: Option<LargestTimestamp>,
    /// The largest timestamp of the first batch, in milliseconds.
    pub(crate) first_timestamp: Option<i64>,
    /// When this process created or opened it, in milliseconds.
    pub(crate) created_ms: i64,
    /// When it was last appended to, in milliseconds.
    pub(crate) appended_ms: i64,
    /// Bytes of batches from the one of the last index entry on.
    pub(crate) bytes_since_entry: u64,
    /// Whether a cleaning has come across damage in it.
    pub(crate) is_uncleanable: bool,
    /// Whether it has replaced a file of the same name and size, which is not removed yet.
    pub(crate) has_twin: bool,
}

/// The largest timestamp so far, and the last offset of the first batch that has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LargestTimestamp {
    pub(crate) timestamp: i64,
    pub(crate) last_offset: Offset,
}

/// The batches of the next append, as far as rolling depends on them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NextAppend {
    pub(crate) bytes: u64,
    pub(crate) max_timestamp: i64,
    pub(crate) last_offset: Offset,
    pub(crate) now_ms: i64,
}

/// Limits at which a segment is rolled.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RollLimits {
    pub(crate) segment_bytes: u64,
    /// `segment.ms` less the jitter of this segment.
    pub(crate) segment_ms: i64,
    pub(crate) index_bytes: u32,
}

impl Progress {
    pub(crate) const fn empty(now_ms: i64) -> Self {
        Self {
            size: 0,
            largest: None,
            first_timestamp: None,
            created_ms: now_ms,
            appended_ms: now_ms,
            bytes_since_entry: 0,
            is_uncleanable: false,
            has_twin: false,
        }
    }

    /// Counts damaged bytes up to `position`. The batch behind them gets an index entry, so that a
    /// search does not pass the damage again.
    pub(crate) fn pass_damage(&mut self, position: u64) {
        if self.size < position {
            self.size = position;
            self.bytes_since_entry = u64::from(u32::MAX) + 1;
        }
    }

    /// Counts a batch, and returns whether it gets an index entry.
    pub(crate) fn note(&mut self, batch: &BatchAt, interval_bytes: u32) -> bool {
        let timestamp = batch.header.max_timestamp_ms;
        if timestamp >= 0 && self.largest.is_none_or(|largest| timestamp > largest.timestamp) {
            let last_offset = batch.last_offset();
            self.largest = Some(LargestTimestamp { timestamp, last_offset });
        }
        if self.size == 0 {
            self.first_timestamp = Some(timestamp);
        }
        let indexed = self.bytes_since_entry > u64::from(interval_bytes);
        if indexed {
            self.bytes_since_entry = 0;
        }
        let size = batch.header.size() as u64;
        self.bytes_since_entry += size;
        self.size += size;
        indexed
    }

    pub(crate) fn is_roll_due(&self, next: &NextAppend, limits: &RollLimits) -> bool {
        let full = self.size + next.bytes > limits.segment_bytes;
        full || self.size > 0 && self.waited_ms(next) > limits.segment_ms
    }

    /// The time since the segment began: by the timestamps of its records if they have any, so that
    /// the segments of a log that is replicated again are as long as they were.
    const fn waited_ms(&self, next: &NextAppend) -> i64 {
        match self.first_timestamp {
            Some(first) if first >= 0 => next.max_timestamp.saturating_sub(first),
            _ => next.now_ms.saturating_sub(self.created_ms),
        }
    }

    /// The newest time that anything in the segment is from, in milliseconds: that of the last
    /// append if no record has a timestamp.
    pub(crate) fn newest_ms(&self) -> i64 {
        self.largest.map_or(self.appended_ms, |largest| largest.timestamp)
    }
}
