//! Computes the cleanable range and the dirty ratio of a log, and selects the log to clean first.
//!
//! The functions here are pure and use only summaries of segments. The cleaner works on whole
//! segments, and never cleans:
//! - The active segment.
//! - A segment with records at or after the last stable offset.
//! - A dirty segment with records younger than `min.compaction.lag.ms`, or any later segment.

use protocol::ids::Offset;

/// The base offset, size and age of a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SegmentSummary {
    pub(crate) base_offset: Offset,
    pub(crate) size_bytes: u64,
    /// The time that determines the segment's age, in milliseconds: the largest record timestamp,
    /// or the time of the last append if no record has a timestamp.
    pub(crate) newest_ms: i64,
}

/// The offsets and segments of a log, from which its cleanable range is computed.
#[derive(Debug, Clone)]
pub(crate) struct LogSummary {
    pub(crate) log_start_offset: Offset,
    pub(crate) log_end_offset: Offset,
    pub(crate) last_stable_offset: Offset,
    /// The offset up to which the log has been compacted, or `None` if the log was never compacted
    /// or the offset is unknown.
    pub(crate) cleaned_to: Option<Offset>,
    /// The log's segments in offset order. The last segment is the active segment.
    pub(crate) segments: Vec<SegmentSummary>,
}

/// The offsets and sizes of the clean and the cleanable part of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CleaningRange {
    /// The first offset that has not been compacted yet.
    pub first_dirty: Offset,
    /// The base offset of the first segment that the cleaner must not touch.
    pub first_uncleanable: Offset,
    /// The total size of the segments whose base offset is below `first_dirty`.
    pub clean_bytes: u64,
    /// The total size of the segments that contain uncompacted records and may be cleaned.
    pub cleanable_bytes: u64,
    /// The log end of the slowest follower that is fetching this log. Tombstones and transaction
    /// markers from this offset on do not expire.
    pub copied_to: Option<Offset>,
}

impl LogSummary {
    /// Returns the range of the log that may be cleaned. `lag_ms_min` is `min.compaction.lag.ms`.
    pub(crate) fn cleaning_range(&self, lag_ms_min: i64, now_ms: i64) -> CleaningRange {
        let first_dirty = match self.cleaned_to {
            Some(offset) if self.log_start_offset <= offset && offset <= self.log_end_offset => {
                offset
            }
            _ => self.log_start_offset,
        };
        let active = self.segments.len() - 1;
        let too_young = |segment: &SegmentSummary| {
            lag_ms_min > 0 && segment.newest_ms > now_ms.saturating_sub(lag_ms_min)
        };
        let mut dirty = self.segments[self.floor(first_dirty).min(active)..active].iter();
        let young = dirty.find(|segment| too_young(segment));
        let limits = [Some(self.last_stable_offset), young.map(|segment| segment.base_offset)];
        let limit = limits.into_iter().flatten().min().unwrap_or(first_dirty);
        let end = self.floor(limit.max(first_dirty)).min(active);
        let first_uncleanable = self.segments[end].base_offset;
        let first = self.floor(first_dirty).min(end);
        let bytes = |segments: &[SegmentSummary]| segments.iter().map(|one| one.size_bytes).sum();
        let is_clean = |segment: &SegmentSummary| segment.base_offset < first_dirty;
        let clean_count = self.segments.partition_point(is_clean);
        CleaningRange {
            first_dirty,
            first_uncleanable,
            clean_bytes: bytes(&self.segments[..clean_count]),
            cleanable_bytes: bytes(&self.segments[first..end]),
            copied_to: None,
        }
    }

    /// Returns the index of the segment that contains `offset`, or 0 if `offset` precedes all
    /// segments.
    fn floor(&self, offset: Offset) -> usize {
        let behind = |segment: &SegmentSummary| segment.base_offset <= offset;
        self.segments.partition_point(behind).saturating_sub(1)
    }
}

impl CleaningRange {
    /// Returns the cleanable bytes as a fraction of the clean and cleanable bytes, from 0 to 1.
    pub fn dirty_ratio(&self) -> f64 {
        match self.clean_bytes + self.cleanable_bytes {
            0 => 0.0,
            total => self.cleanable_bytes as f64 / total as f64,
        }
    }
}

/// A log that the cleaner may select for the next cleaning.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Candidate {
    pub(crate) range: CleaningRange,
    /// The log's `min.cleanable.dirty.ratio`.
    pub(crate) dirty_ratio_min: f64,
    /// The time by which the oldest uncompacted records have exceeded `max.compaction.lag.ms`, or 0
    /// if they have not.
    pub(crate) overdue_ms: i64,
}

impl Candidate {
    /// Returns true if the log should be cleaned: its dirty ratio exceeds the minimum, or it has
    /// cleanable bytes and has exceeded `max.compaction.lag.ms`.
    pub(crate) fn is_due(&self) -> bool {
        let is_overdue = self.overdue_ms > 0 && self.range.cleanable_bytes > 0;
        is_overdue || self.range.dirty_ratio() > self.dirty_ratio_min
    }
}

/// Returns the time by which the oldest uncompacted records have exceeded `lag_ms_max`, or 0 if
/// they have not. `first_timestamps` holds the timestamp of the first batch of each dirty segment
/// except the active segment. Timestamps of 0 or less are ignored.
pub(crate) fn overdue_ms(first_timestamps: &[i64], lag_ms_max: i64, now_ms: i64) -> i64 {
    let with_time = first_timestamps.iter().filter(|timestamp| **timestamp > 0);
    let limit = now_ms.saturating_sub(lag_ms_max.max(0));
    with_time.min().map_or(0, |earliest| limit.saturating_sub(*earliest).max(0))
}

/// Returns the index of the candidate with the highest dirty ratio among the candidates that are
/// due for cleaning.
pub(crate) fn dirtiest(candidates: &[Candidate]) -> Option<usize> {
    let due = candidates.iter().enumerate();
    let due = due.filter(|(_, candidate)| candidate.is_due());
    let ratio = |candidate: &Candidate| candidate.range.dirty_ratio();
    due.max_by(|(_, a), (_, b)| ratio(a).total_cmp(&ratio(b))).map(|(index, _)| index)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: i64 = 1_000;

    /// Segments of ten offsets and a hundred bytes, the older the earlier.
    fn summary(cleaned_to: Option<i64>, last_stable: i64) -> LogSummary {
        let segment = |index: i64| SegmentSummary {
            base_offset: Offset(10 * index),
            size_bytes: 100,
            newest_ms: 100 * index,
        };
        LogSummary {
            log_start_offset: Offset(5),
            log_end_offset: Offset(55),
            last_stable_offset: Offset(last_stable),
            cleaned_to: cleaned_to.map(Offset),
            segments: (0..6).map(segment).collect(),
        }
    }

    fn ends(range: CleaningRange) -> (i64, i64, u64, u64) {
        let (first, end) = (range.first_dirty.0, range.first_uncleanable.0);
        (first, end, range.clean_bytes, range.cleanable_bytes)
    }

    #[test]
    fn everything_but_the_active_segment_may_be_cleaned() {
        let range = summary(None, 55).cleaning_range(0, NOW_MS);
        assert_eq!(ends(range), (5, 50, 100, 500));
        let range = summary(Some(30), 55).cleaning_range(0, NOW_MS);
        assert_eq!(ends(range), (30, 50, 300, 200));
        assert!((range.dirty_ratio() - 0.4).abs() < 1e-9);
    }

    #[test]
    fn the_segment_of_the_last_stable_offset_is_not_cleaned() {
        let range = summary(Some(30), 44).cleaning_range(0, NOW_MS);
        assert_eq!(ends(range), (30, 40, 300, 100));
        let range = summary(Some(30), 12).cleaning_range(0, NOW_MS);
        assert_eq!(ends(range), (30, 30, 300, 0));
    }

    #[test]
    fn young_segments_and_all_behind_them_are_not_cleaned() {
        let range = summary(None, 55).cleaning_range(750, NOW_MS);
        assert_eq!(ends(range), (5, 30, 100, 300));
        let range = summary(None, 55).cleaning_range(i64::MAX, NOW_MS);
        assert_eq!(ends(range), (5, 0, 100, 0));
    }

    #[test]
    fn a_checkpoint_outside_of_the_log_has_the_whole_log_cleaned() {
        for cleaned_to in [4, 56] {
            let range = summary(Some(cleaned_to), 55).cleaning_range(0, NOW_MS);
            assert_eq!(range.first_dirty, Offset(5));
        }
    }

    #[test]
    fn the_dirtiest_log_comes_first_and_clean_ones_only_when_they_must() {
        let candidate = |cleaned_to, dirty_ratio_min, overdue_ms| Candidate {
            range: summary(Some(cleaned_to), 55).cleaning_range(0, NOW_MS),
            dirty_ratio_min,
            overdue_ms,
        };
        let (clean, dirty) = (candidate(40, 0.5, 0), candidate(10, 0.5, 0));
        assert_eq!(dirtiest(&[clean, clean]), None);
        assert_eq!(dirtiest(&[clean, dirty, candidate(20, 0.5, 9)]), Some(1));
        assert_eq!(dirtiest(&[clean, candidate(40, 0.5, 9)]), Some(1));
        assert_eq!(dirtiest(&[candidate(50, 0.0, 9)]), None);
    }

    #[test]
    fn records_wait_no_longer_than_they_may() {
        assert_eq!(overdue_ms(&[400, -1, 300], 600, NOW_MS), 100);
        assert_eq!(overdue_ms(&[400, -1], 600, NOW_MS), 0);
        assert_eq!(overdue_ms(&[1], i64::MAX, NOW_MS), 0);
        assert_eq!(overdue_ms(&[], 0, NOW_MS), 0);
    }
}
