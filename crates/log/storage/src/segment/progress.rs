//! Tracks the size and timestamps of a segment, and decides when the segment is large or old enough
//! to be rolled.

use protocol::ids::Offset;

use super::scan::BatchAt;

/// The size, timestamps and cleaner flags of a segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Progress {
    /// The size of the segment in bytes: its batches and any damaged bytes that it keeps.
    pub(crate) size: u64,
    /// The largest timestamp in the segment, or `None` if no batch has a timestamp.
    pub(crate) largest: Option<LargestTimestamp>,
    /// The maximum timestamp of the segment's first batch, in milliseconds, or `None` if the
    /// segment is empty or that batch has not been read.
    pub(crate) first_timestamp: Option<i64>,
    /// The time at which this process created or opened the segment, in milliseconds. A copy that
    /// compaction or a repair has written uses the last append time of the original instead.
    pub(crate) created_ms: i64,
    /// The time of the last append to the segment, in milliseconds. For a segment that is loaded
    /// from disk, this starts as the modification time of the `.log` file.
    pub(crate) appended_ms: i64,
    /// The number of bytes from the start of the last indexed batch, or of the segment, to the end
    /// of the segment. After damaged bytes, the value is set very high to force an index entry.
    pub(crate) bytes_since_entry: u64,
    /// True if the log cleaner must skip the segment, because the segment is damaged or its cleaned
    /// copy would be too large.
    pub(crate) is_uncleanable: bool,
    /// True if this segment has replaced a segment with the same base offset and size, whose file
    /// is still awaiting deletion. Name and size then cannot distinguish the two files.
    pub(crate) has_twin: bool,
}

/// The largest timestamp in a segment, and the last offset of the first batch with that timestamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LargestTimestamp {
    pub(crate) timestamp: i64,
    pub(crate) last_offset: Offset,
}

/// The properties of a pending append that determine whether the log must roll a new segment first.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NextAppend {
    pub(crate) bytes: u64,
    pub(crate) max_timestamp: i64,
    pub(crate) last_offset: Offset,
    pub(crate) now_ms: i64,
}

/// The size and age limits at which a segment is rolled.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RollLimits {
    pub(crate) segment_bytes: u64,
    /// The value of `segment.ms` minus this segment's random jitter.
    pub(crate) segment_ms: i64,
    pub(crate) index_bytes: u32,
    /// The limit for [`Progress::is_late`].
    pub(crate) late_after_ms: Option<i64>,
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

    /// Extends the segment's size over damaged bytes up to `position`. The next batch gets an index
    /// entry, so that a search does not have to scan the damage again.
    pub(crate) fn pass_damage(&mut self, position: u64) {
        if self.size < position {
            self.size = position;
            self.bytes_since_entry = u64::from(u32::MAX) + 1;
        }
    }

    /// Updates the size and timestamps for a new batch, and returns whether the batch needs an
    /// index entry.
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
        // Each append renews the retention of a late segment, and its timestamps may never advance,
        // so the wall clock must roll such a segment too.
        let is_late_and_old = self.is_late(limits.late_after_ms)
            && next.now_ms.saturating_sub(self.created_ms) > limits.segment_ms;
        full || self.size > 0 && self.waited_ms(next) > limits.segment_ms || is_late_and_old
    }

    /// Returns the age of the segment at the `next` append, in milliseconds. The age is measured by
    /// record timestamps if the first batch has one, and by the wall clock otherwise. With record
    /// timestamps, a replica that copies old records quickly still rolls a segment per `segment.ms`
    /// of record time.
    const fn waited_ms(&self, next: &NextAppend) -> i64 {
        match self.first_timestamp {
            Some(first) if first >= 0 => next.max_timestamp.saturating_sub(first),
            _ => next.now_ms.saturating_sub(self.created_ms),
        }
    }

    /// Returns whether all records were older than `late_after_ms` at the last append.
    pub(crate) fn is_late(&self, late_after_ms: Option<i64>) -> bool {
        late_after_ms.is_some_and(|it| self.appended_ms.saturating_sub(self.newest_ms()) > it)
    }

    /// Returns the segment's largest record timestamp in milliseconds, or the time of the last
    /// append if no record has a timestamp.
    pub(crate) fn newest_ms(&self) -> i64 {
        self.largest.map_or(self.appended_ms, |largest| largest.timestamp)
    }
}
