//! Scrubbing, which verifies the segments of an open log. The `verification` module checks the
//! files of a log without opening the log.
//!
//! Invariants:
//! - A check holds no lock and changes no file. The result counts only if the segment was neither
//!   truncated nor replaced during the check.
//! - A few unreadable sectors count as damage of the segment. Many unreadable sectors take the log
//!   directory offline.
//! - The cleaner skips a damaged segment, and therefore keeps the tombstones that follow the
//!   segment.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use protocol::ids::Offset;

use crate::cleaner::Pace;
use crate::log::state::floor_index;
use crate::log::{Log, LogError, producers};
use crate::segment::{
    AbortedCheck, BatchAt, BatchCheck, CheckStep, DamageFault, DamagedRange, ExpectedBatches,
    IndexCheck, ReadFrom, ScanError, Segment,
};

/// The number of bytes that a check or a repair reads between two calls to its throttle, [`Pace`].
pub(in crate::log) const PACE_BYTES: u64 = crate::disk::BACKGROUND_STEP_BYTES as u64;
/// The number of bytes that are checked after a suspect location. This is more than a fetch or a
/// coordinator reads at once with the default settings.
const NEAR_BYTES: u64 = 8 << 20;

/// A location in a log that should be checked for damage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogPlace {
    /// The batch that contains this offset.
    Offset(Offset),
    /// The whole segment that contains this offset, including the segment's indexes.
    Segment(Offset),
    /// A byte position in a segment's `.log` file.
    Position {
        /// The base offset of the segment.
        segment: Offset,
        /// The byte position in the segment's `.log` file.
        position: u64,
    },
    /// The batches that start within a byte range of a segment's `.log` file.
    Bytes {
        /// The base offset of the segment.
        segment: Offset,
        /// The byte position at which the first batch starts.
        start: u64,
        /// The exclusive end of the byte range.
        end: u64,
    },
}

/// The reason why a check or a repair of a segment did not finish.
#[derive(Debug, thiserror::Error)]
pub enum ScrubError {
    /// The operation was abandoned, for example because the [`Pace`] stopped it or the segment
    /// changed concurrently.
    #[error("scrub log: aborted")]
    Aborted,
    /// An operation on the log failed, for example with an I/O error.
    #[error(transparent)]
    Log(#[from] LogError),
}

/// A segment whose batches or indexes are damaged.
#[derive(Debug)]
pub struct DamagedSegment {
    pub(in crate::log) view: SegmentView,
    pub(in crate::log) read_from: ReadFrom,
    /// The damaged ranges in ascending order. The list is empty if only an index is damaged.
    pub ranges: Vec<DamagedRange>,
}

/// A snapshot of a segment and of the log's state for that segment, against which a check runs.
#[derive(Debug)]
pub(in crate::log) struct SegmentView {
    pub(in crate::log) segment: Arc<Segment>,
    pub(in crate::log) truncations: u64,
    pub(in crate::log) expected: ExpectedBatches,
    /// True if the segment is sealed and flushed, so that its index files are complete.
    is_sealed: bool,
}

impl DamagedSegment {
    /// Returns the base offset of the damaged segment.
    pub fn base_offset(&self) -> Offset {
        self.view.segment.base_offset()
    }

    /// Returns the range of offsets that is missing between this segment and the next segment, if
    /// any. A check reports such a gap only if the segment itself is intact.
    pub fn missing(&self) -> Option<&DamagedRange> {
        self.ranges.first().filter(|range| range.fault == DamageFault::Missing)
    }
}

impl Log {
    /// Returns the base offset of the segment that contains `offset`, and the base offset of the
    /// next segment, if there is one. An offset below all local segments selects the first segment.
    pub fn segment_bounds(&self, offset: Offset) -> (Offset, Option<Offset>) {
        let segments = &self.lock().segments;
        let index = floor_index(segments, offset).unwrap_or(0);
        (segments[index].base_offset(), segments.get(index + 1).map(|next| next.base_offset()))
    }

    /// Verifies the batches and indexes of the segment that contains `offset`. Returns the damage
    /// that was found, or `None` if there is none. Records that were lost between this segment and
    /// the next segment also count as damage.
    ///
    /// # Errors
    /// Fails if `pace` stops the check, if the segment changes during the check, or on an I/O
    /// error.
    pub async fn check_segment(
        &self,
        offset: Offset,
        read_from: ReadFrom,
        pace: &dyn Pace,
    ) -> Result<Option<DamagedSegment>, ScrubError> {
        let before = self.view_segment(offset);
        if before.expected.size == 0 {
            let end = before.segment.base_offset();
            return Ok(self.check_gap(before, end, None, read_from));
        }
        let segment = &before.segment;
        let indexes = IndexCheck::of(segment, read_from).await;
        let mut indexes = indexes.map_err(|error| self.check_failed(&before, error))?;
        // Take a new view after reading the indexes, so that the view includes every batch that an
        // index entry refers to, even with concurrent appends.
        let view = self.view_segment(offset);
        let mut check = BatchCheck::new(segment, 0, read_from, view.expected.clone());
        let mut aborted = AbortedCheck::of(segment, view.expected.end_offset);
        // `end` is the offset after the last checked batch. `last_gap` is the base offset of the
        // last batch that contains or follows an offset gap.
        let (mut end, mut last_gap) = (segment.base_offset(), None);
        while let Some(batch) = self.next_intact(&before, &mut check, pace).await? {
            indexes.note(&batch);
            let bytes = match batch.header.attributes.is_control() {
                true => check.bytes(&batch).await.map_err(|e| self.check_failed(&before, e))?,
                false => &[],
            };
            aborted.note(&batch, producers::is_abort_marker(bytes));
            if !batch.continues(end) {
                last_gap = Some(batch.base_offset());
            }
            end = batch.next_offset();
        }
        let is_aborted_intact = segment.transactions().is_file_intact(read_from).await;
        let is_aborted_intact = is_aborted_intact.map_err(|e| self.check_failed(&before, e))?
            && (last_gap.is_some() || aborted.is_intact());
        self.check_unchanged(&before)?;
        let ranges = check.ranges().to_vec();
        if !ranges.is_empty() {
            segment.set_uncleanable();
        }
        // Skip the index checks if there was damage below the log start offset. That damage is not
        // reported, but would make the index entries of its batches look wrong.
        let are_indexes_intact = check.has_ignored_damage()
            || is_aborted_intact && indexes.finish(before.is_sealed).is_empty();
        if ranges.is_empty() && are_indexes_intact {
            return Ok(self.check_gap(view, end, last_gap, read_from));
        }
        Ok(Some(DamagedSegment { view, read_from, ranges }))
    }

    /// Reports the offsets between `end`, where an intact segment ends, and the next segment as
    /// damage. This happens only if those offsets were missing at startup and compaction does not
    /// explain the gap.
    fn check_gap(
        &self,
        view: SegmentView,
        end: Offset,
        last_gap: Option<Offset>,
        read_from: ReadFrom,
    ) -> Option<DamagedSegment> {
        let ExpectedBatches { size, end_offset, log_start_offset, .. } = view.expected;
        let may_be_cleaned = match self.is_compacted() {
            true => !self.lock().gaps_under_repair.contains(&end_offset),
            false => last_gap > Some(log_start_offset),
        };
        let first = end.max(log_start_offset);
        let is_missing = first < end_offset && self.was_missing(first) && !may_be_cleaned;
        protocol::mutant!(scrubbing_ignores_missing_segments: is_missing = false);
        let range = DamagedRange {
            bytes: size..size,
            offsets: end..end_offset,
            fault: DamageFault::Missing,
        };
        is_missing.then(|| DamagedSegment { view, read_from, ranges: vec![range] })
    }

    /// Returns whether there may be damage at or near `place`. The check reads the batches of a
    /// [`LogPlace::Bytes`] range, or a few megabytes from an offset or position on, within one
    /// segment. For a [`LogPlace::Segment`], returns true without reading.
    ///
    /// # Errors
    /// Fails if `pace` stops the check, if the segment changes during the check, or on an I/O
    /// error.
    pub async fn has_damage_near(
        &self,
        place: LogPlace,
        pace: &dyn Pace,
    ) -> Result<bool, ScrubError> {
        let view = self.view_segment(place.offset());
        let segment = &view.segment;
        let (start, mut end) = match place {
            LogPlace::Segment(_) => return Ok(true),
            // Start at an indexed batch, because `start` may no longer be a batch boundary if the
            // cleaner has replaced the segment.
            LogPlace::Bytes { start, end, .. } => (segment.indexed_start(start).await, end),
            LogPlace::Offset(offset) => (segment.indexed_start_before(offset).await, u64::MAX),
            LogPlace::Position { position, .. } => {
                (segment.indexed_start(position).await, position.saturating_add(NEAR_BYTES))
            }
        };
        // If the offset index is unreadable or points beyond the segment, report damage. Only a
        // check of the whole segment can diagnose an index.
        let Some(start) = start.ok().filter(|start| *start <= view.expected.size) else {
            return Ok(true);
        };
        let mut check = BatchCheck::new(segment, start, ReadFrom::PageCache, view.expected.clone());
        while check.ranges().is_empty()
            && let Some(batch) = self.next_intact(&view, &mut check, pace).await?
            && batch.position < end
        {
            if end == u64::MAX && batch.last_offset() >= place.offset() {
                end = batch.end() + NEAR_BYTES;
            }
        }
        self.check_unchanged(&view)?;
        Ok(!check.ranges().is_empty())
    }

    /// Calls `visit` with the base offset and the bytes of each intact local batch, starting with
    /// the segment that contains the log start offset. Damaged batches are skipped.
    ///
    /// # Errors
    /// Fails if `pace` stops the scan, if a segment changes during the scan, or on an I/O error.
    pub async fn visit_intact_batches(
        &self,
        pace: &dyn Pace,
        visit: &mut (dyn FnMut(Offset, &[u8]) + Send),
    ) -> Result<(), ScrubError> {
        let mut next = Some(self.log_start_offset());
        while let Some(offset) = next {
            next = self.segment_bounds(offset).1;
            let view = self.view_segment(offset);
            let expected = view.expected.clone();
            let mut check = BatchCheck::new(&view.segment, 0, ReadFrom::PageCache, expected);
            while let Some(batch) = self.next_intact(&view, &mut check, pace).await? {
                let bytes = check.bytes(&batch).await;
                visit(batch.base_offset(), bytes.map_err(|error| self.check_failed(&view, error))?);
            }
        }
        Ok(())
    }

    pub(in crate::log) fn view_segment(&self, offset: Offset) -> SegmentView {
        let state = self.lock();
        let index = floor_index(&state.segments, offset).unwrap_or(0);
        let (segment, next) = (&state.segments[index], state.segments.get(index + 1));
        let is_unsynced = state.unsynced_seals.iter().any(|seal| Arc::ptr_eq(seal, segment));
        SegmentView {
            segment: Arc::clone(segment),
            truncations: state.truncations,
            expected: ExpectedBatches {
                size: state.log_end.end_of(segment),
                end_offset: next.map_or(state.log_end.offset, |next| next.base_offset()),
                log_start_offset: state.log_start_offset,
                epochs: state.epochs.clone(),
            },
            is_sealed: next.is_some() && !is_unsynced,
        }
    }

    pub(in crate::log) async fn next_intact(
        &self,
        view: &SegmentView,
        check: &mut BatchCheck,
        pace: &dyn Pace,
    ) -> Result<Option<BatchAt>, ScrubError> {
        loop {
            let before = check.position() / PACE_BYTES;
            let step = check.next().await.map_err(|error| self.check_failed(view, error))?;
            let passed_bytes = (check.position() / PACE_BYTES - before) * PACE_BYTES;
            if passed_bytes > 0 {
                self.pace(view, pace, passed_bytes).await?;
            }
            match step {
                CheckStep::Intact(batch) => return Ok(Some(batch)),
                CheckStep::Damaged => {}
                CheckStep::End => return Ok(None),
            }
        }
    }

    pub(in crate::log) async fn pace(
        &self,
        view: &SegmentView,
        pace: &dyn Pace,
        bytes: u64,
    ) -> Result<(), ScrubError> {
        match pace.pass(bytes).await {
            true => self.check_unchanged(view),
            false => Err(ScrubError::Aborted),
        }
    }

    pub(in crate::log) fn check_unchanged(&self, view: &SegmentView) -> Result<(), ScrubError> {
        let is_truncated = self.lock().truncations != view.truncations;
        let is_gone = self.retired.load(Ordering::Relaxed) || !self.has_segment(&view.segment);
        if is_truncated || is_gone { Err(ScrubError::Aborted) } else { Ok(()) }
    }

    pub(in crate::log) fn check_failed(
        &self,
        view: &SegmentView,
        error: impl Into<ScanError>,
    ) -> ScrubError {
        let changed = self.check_unchanged(view).err();
        changed.unwrap_or_else(|| self.scan_failed(&view.segment, error.into()).into())
    }
}

impl LogPlace {
    /// Returns an offset that identifies the segment which contains this location.
    pub const fn offset(self) -> Offset {
        match self {
            Self::Offset(offset)
            | Self::Segment(offset)
            | Self::Position { segment: offset, .. }
            | Self::Bytes { segment: offset, .. } => offset,
        }
    }
}
