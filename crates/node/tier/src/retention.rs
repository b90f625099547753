//! The leader's decisions: which segments are due to be copied, and where the log starts.
//!
//! Invariants:
//! - No byte counts twice towards `retention.bytes`. Of overlapping segments only one counts.
//! - The log start moves first, and only then are the segments before it obsolete.
//!
//! Departure from Kafka, which deletes old records, such as those of a restored backup, as soon as
//! they are uploaded. Here a segment that was long past its retention at its upload ages from that
//! upload. A local segment ages from its last append instead, which the metadata does not have.

use std::ops::Range;
use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};
use protocol::mutant;

use crate::{Lineage, Link, RemotePartition, RemoteSegment, SegmentState};

/// An upload that seems to be further in the future than this comes from a wrong clock.
const CLOCK_ERROR_MS_MAX: i64 = 24 * 3_600_000;

/// An age and a size; `None` is unlimited.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Limits {
    pub ms: Option<i64>,
    pub bytes: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalSegment {
    pub offsets: Range<Offset>,
    pub size: u64,
    pub newest_ms: i64,
}

/// The log of a leader at one moment.
#[derive(Debug, Clone)]
pub struct LocalLog {
    pub lineage: Lineage,
    pub leader_epoch: LeaderEpoch,
    pub log_start: Offset,
    pub local_start: Offset,
    /// The last one is the active one.
    pub segments: Vec<LocalSegment>,
    pub retention: Limits,
    /// A segment that is older than this at its upload ages from that upload. With `None`, all
    /// segments age by their timestamps.
    pub late_after_ms: Option<i64>,
    pub now_ms: i64,
}

impl LocalLog {
    /// The offset up to which segments may be copied, given that the tier ends at `tiered_end`.
    /// They are closed, stable, and have reached one of the two limits of `lag`.
    pub fn copyable_end(&self, tiered_end: Offset, last_stable: Offset, lag: Limits) -> Offset {
        let mut later_bytes: u64 = self.segments.iter().map(|segment| segment.size).sum();
        let mut end = tiered_end;
        for segment in &self.segments[..self.segments.len().saturating_sub(1)] {
            later_bytes -= segment.size;
            // As in Kafka, a timestamp in the future does not delay the copy.
            let age_ms = self.now_ms.saturating_sub(segment.newest_ms);
            let is_due = lag.ms.is_some_and(|ms| !(0..ms).contains(&age_ms))
                || lag.bytes.is_some_and(|bytes| later_bytes >= bytes);
            if segment.offsets.end > end {
                if segment.offsets.end > last_stable || !is_due {
                    break;
                }
                end = segment.offsets.end;
            }
        }
        end
    }

    fn is_too_old(&self, segment: &RemoteSegment) -> bool {
        // The last event of a copied segment is the end of its upload.
        let (newest_ms, uploaded_ms) = (segment.max_timestamp_ms, segment.event_ms);
        let is_late =
            self.late_after_ms.is_some_and(|ms| uploaded_ms.saturating_sub(newest_ms) > ms)
                && uploaded_ms <= self.now_ms.saturating_add(CLOCK_ERROR_MS_MAX);
        let age_ms = self.now_ms.saturating_sub(if is_late { uploaded_ms } else { newest_ms });
        self.retention.ms.is_some_and(|ms| age_ms > ms)
    }
}

impl RemotePartition {
    /// The log start offset after retention.
    pub fn retained_start(&self, log: &LocalLog) -> Offset {
        // A former leader has deleted segments, and this log has missed its new start.
        let first_kept = self.ending_after(log.log_start).next().map(|it| it.offsets.start);
        let deleted_end = self.deleted_end.min(first_kept.unwrap_or(log.local_start));
        let mut start = log.log_start.max(deleted_end.min(log.local_start));

        let mut size = log.retention.bytes.map_or(0, |_| self.size_from(log, start));
        for link in self.chain(&log.lineage, start) {
            size = size.saturating_sub(certain_size(&link));
            let is_surplus = log.retention.bytes.is_some_and(|bytes| size >= bytes);
            if !is_surplus && !log.is_too_old(&link.segment) {
                break;
            }
            start = link.offsets.end;
        }
        start
    }

    /// The copied segments that retention or a user has removed from the log.
    pub(crate) fn expired(&self, log: &LocalLog) -> impl Iterator<Item = &Arc<RemoteSegment>> {
        let start = log.log_start;
        // An ended history can reach beyond the log, so the start may never pass its segments.
        let has_expired_fully = self.chain(&log.lineage, start).next().is_none();
        let expired =
            self.segments().take_while(move |it| has_expired_fully || it.offsets.start < start);
        expired.filter(move |segment| {
            let has_ended = has_expired_fully && segment.last_epoch() < log.leader_epoch;
            segment.state == SegmentState::CopyFinished
                && self.is_intact(segment)
                && (segment.offsets.end <= start || has_ended && log.is_too_old(segment))
        })
    }

    /// Whether other segments have all records of this damaged one that the log still needs.
    pub fn is_replaced(
        &self,
        lineage: &Lineage,
        log_start: Offset,
        segment: &RemoteSegment,
    ) -> bool {
        let end = lineage.common_end(segment).unwrap_or(segment.offsets.end);
        self.intact_end(lineage, segment.offsets.start.max(log_start)) >= end
    }

    /// Whether the tier has some records of the log only in this unfinished copy. Its finish may be
    /// lost or not yet replayed, while other replicas have already removed their local segments.
    pub fn is_only_copy(&self, log: &LocalLog, segment: &RemoteSegment) -> bool {
        let start = segment.offsets.start.max(log.log_start);
        log.lineage.common_end(segment) > Some(self.intact_end(&log.lineage, start))
    }

    /// A lower bound of the bytes from `start` to the log end.
    fn size_from(&self, log: &LocalLog, start: Offset) -> u64 {
        let (size, end) = self
            .chain(&log.lineage, start)
            .fold((0, start), |(size, _), link| (size + certain_size(&link), link.offsets.end));
        mutant!(tiered_bytes_count_twice: end = Offset::ZERO);
        let untiered = log.segments.iter().filter(|segment| segment.offsets.start >= end);
        size + untiered.map(|segment| segment.size).sum::<u64>()
    }
}

/// The size of a part of a segment is unknown.
fn certain_size(link: &Link) -> u64 {
    if link.offsets == link.segment.offsets { link.segment.size } else { 0 }
}
