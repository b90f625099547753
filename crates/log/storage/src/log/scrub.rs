//! Scrubbing: verifies the segments of a log that is in use. `verification` does so offline.
//!
//! Invariants:
//! - A check holds no lock and changes no file. Its result counts only if the segment was neither
//!   truncated nor replaced meanwhile.
//! - A few unreadable sectors are damage of the segment; many fail the log directory.
//! - The cleaner leaves a damaged segment alone, and so keeps the tombstones after it.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use protocol::ids::Offset;

use super::state::floor_index;
use super::{Log, LogError, producers};
use crate::cleaner::Pace;
use crate::segment::{
    AbortedCheck, BatchAt, BatchCheck, CheckStep, DamageFault, DamagedRange, ExpectedBatches,
    IndexCheck, ReadFrom, ScanError, Segment,
};

/// The bytes that are read between two calls of the pace.
pub(super) const PACE_BYTES: u64 = 256 * 1024;
/// The bytes after a suspect place that are checked: more than a fetch or a coordinator reads at
/// once by default.
const NEAR_BYTES: u64 = 8 << 20;

/// A place in a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogPlace {
    /// The batch with this offset.
    Offset(Offset),
    /// All of the segment that holds this offset, with its indexes.
    Segment(Offset),
    /// A byte of a `.log` file.
    Position {
        /// The base offset of the segment.
        segment: Offset,
        /// The position in its file.
        position: u64,
    },
    /// Only the batches that start in these bytes of a `.log` file.
    Bytes {
        /// The base offset of the segment.
        segment: Offset,
        /// The position of the first batch.
        start: u64,
        /// The position after the last byte.
        end: u64,
    },
}

/// Reasons why a check or a repair did not finish.
#[derive(Debug, thiserror::Error)]
pub enum ScrubError {
    /// The pace has stopped it, or the segment has changed.
    #[error("scrub log: aborted")]
    Aborted,
    /// The log or its disk failed.
    #[error(transparent)]
    Log(#[from] LogError),
}

/// A segment whose batches or indexes are damaged.
#[derive(Debug)]
pub struct DamagedSegment {
    pub(super) view: SegmentView,
    pub(super) read_from: ReadFrom,
    /// In ascending order; none if only an index is damaged.
    pub ranges: Vec<DamagedRange>,
}

/// A segment at one moment.
#[derive(Debug)]
pub(super) struct SegmentView {
    pub(super) segment: Arc<Segment>,
    pub(super) truncations: u64,
    pub(super) expected: ExpectedBatches,
    /// Whether its indexes are written to their end.
    is_sealed: bool,
}

impl DamagedSegment {
    /// The base offset of the segment.
    pub fn base_offset(&self) -> Offset {
        self.view.segment.base_offset()
    }

    /// The missing offsets after the segment. They are reported only if it is otherwise intact.
    pub fn missing(&self) -> Option<&DamagedRange> {
        self.ranges.first().filter(|range| range.fault == DamageFault::Missing)
    }
}

impl Log {
    /// The base offset of the segment that holds `offset`, or of the first segment, and that of the
    /// next one, if there is any.
    pub fn segment_bounds(&self, offset: Offset) -> (Offset, Option<Offset>) {
        let segments = &self.lock().segments;
        let index = floor_index(segments, offset).unwrap_or(0);
        (segments[index].base_offset(), segments.get(index + 1).map(|next| next.base_offset()))
    }

    /// Verifies the batches and indexes of the segment that holds `offset`.
    ///
    /// # Errors
    /// When it is aborted, or the disk fails.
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
        // Taken after the indexes were read, so that it has the batches of all their entries.
        let view = self.view_segment(offset);
        let mut check = BatchCheck::new(segment, 0, read_from, view.expected.clone());
        let mut aborted = AbortedCheck::of(segment, view.expected.end_offset);
        // The offset after the last batch, and that of the last batch with or after a gap.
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
        // Damage below the log start offset leaves index entries without their batches.
        let are_indexes_intact = check.has_ignored_damage()
            || is_aborted_intact && indexes.finish(before.is_sealed).is_empty();
        if ranges.is_empty() && are_indexes_intact {
            return Ok(self.check_gap(view, end, last_gap, read_from));
        }
        Ok(Some(DamagedSegment { view, read_from, ranges }))
    }

    /// Reports the offsets between the `end` of an intact segment and the next segment.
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

    /// Whether a fetch from `place` may get damaged bytes. Reads a few megabytes.
    ///
    /// # Errors
    /// When it is aborted, or the disk fails.
    pub async fn has_damage_near(
        &self,
        place: LogPlace,
        pace: &dyn Pace,
    ) -> Result<bool, ScrubError> {
        let view = self.view_segment(place.offset());
        let segment = &view.segment;
        let (start, mut end) = match place {
            LogPlace::Segment(_) => return Ok(true),
            // The cleaner may have replaced the segment since.
            LogPlace::Bytes { start, end, .. } => (segment.indexed_start(start).await, end),
            LogPlace::Offset(offset) => (segment.indexed_start_before(offset).await, u64::MAX),
            LogPlace::Position { position, .. } => {
                (segment.indexed_start(position).await, position.saturating_add(NEAR_BYTES))
            }
        };
        // Only a check of the whole segment tells what is wrong with an index.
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

    /// Passes all intact batches of the log to `visit`, with their base offsets.
    ///
    /// # Errors
    /// When it is aborted, or the disk fails.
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

    pub(super) fn view_segment(&self, offset: Offset) -> SegmentView {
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

    pub(super) async fn next_intact(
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

    pub(super) async fn pace(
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

    pub(super) fn check_unchanged(&self, view: &SegmentView) -> Result<(), ScrubError> {
        let is_truncated = self.lock().truncations != view.truncations;
        let is_gone = self.retired.load(Ordering::Relaxed) || !self.has_segment(&view.segment);
        if is_truncated || is_gone { Err(ScrubError::Aborted) } else { Ok(()) }
    }

    pub(super) fn check_failed(
        &self,
        view: &SegmentView,
        error: impl Into<ScanError>,
    ) -> ScrubError {
        let changed = self.check_unchanged(view).err();
        changed.unwrap_or_else(|| self.scan_failed(&view.segment, error.into()).into())
    }
}

impl LogPlace {
    /// An offset of the segment that holds the place.
    pub const fn offset(self) -> Offset {
        match self {
            Self::Offset(offset)
            | Self::Segment(offset)
            | Self::Position { segment: offset, .. }
            | Self::Bytes { segment: offset, .. } => offset,
        }
    }
}
