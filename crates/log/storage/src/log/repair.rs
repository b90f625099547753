//! Repair: replaces a damaged segment by a copy in which intact batches take the place of damaged
//! bytes, with new indexes. The swap is that of the cleaner, so a crash leaves one of the two.
//! Batches that are missing between two segments become a new segment.
//!
//! Not the job of this module: finding the batches, and deciding whether they are the right ones.
//!
//! Invariants:
//! - Every intact batch of the segment is in the copy, which is verified before the swap.
//! - Damaged bytes stay in the segment, or are durable in a `.damaged` file before the swap.
//! - The log is not cleaned during a repair.

use std::ops::Range;
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::mutant;
use tokio::sync::MutexGuard;

use super::producer_repair::ProducerRepair;
use super::scrub::{DamagedSegment, PACE_BYTES, ScrubError};
use super::{CleanedSegment, Log};
use crate::cleaner::{Pace, SEGMENT_BYTES_MAX};
use crate::disk::{DiskFile, OpenMode, remove_if_there};
use crate::segment::{
    BatchCheck, DamageFault, DamagedRange, ExpectedBatches, ReadFrom, SectorReader, Segment,
};

/// Intact batches for a damaged range.
#[derive(Debug, Clone)]
pub struct Replacement {
    /// A range of the [`DamagedSegment`]. Of missing offsets, it may omit the first ones.
    pub range: DamagedRange,
    /// Whole batches within its offsets.
    pub batches: Vec<u8>,
    /// If not, the batches are only the first ones, and the damaged bytes stay after them.
    pub is_complete: bool,
}

/// A repair in progress.
#[derive(Debug)]
pub struct SegmentRepair<'a> {
    log: &'a Log,
    damaged: &'a DamagedSegment,
    _cleaning: MutexGuard<'a, ()>,
}

impl Log {
    /// Waits until the log is not being cleaned.
    ///
    /// # Errors
    /// When the segment has changed since it was checked.
    pub async fn begin_repair<'a>(
        &'a self,
        damaged: &'a DamagedSegment,
    ) -> Result<SegmentRepair<'a>, ScrubError> {
        let _cleaning = self.cleaning.lock().await;
        self.check_unchanged(&damaged.view)?;
        Ok(SegmentRepair { log: self, damaged, _cleaning })
    }
}

impl SegmentRepair<'_> {
    /// The bytes of a range as a fetch would get them, which may be intact although those on the
    /// device are not; unreadable sectors are zeros.
    ///
    /// # Errors
    /// When the segment has changed, or the disk fails.
    pub async fn cached_bytes(&self, range: &DamagedRange) -> Result<Vec<u8>, ScrubError> {
        let view = &self.damaged.view;
        let mut bytes = vec![0; (range.bytes.end - range.bytes.start) as usize];
        let file = SectorReader::new(view.segment.file(), ReadFrom::PageCache);
        let read = file.read_at(&mut bytes, range.bytes.start).await;
        read.map_err(|error| self.log.check_failed(view, error))?;
        Ok(bytes)
    }

    /// Makes the log dirty from this segment on. Returns whether the cleaner's checkpoint has to be
    /// saved before [`Self::replace`].
    ///
    /// The cleaner has skipped the segment. Without another pass it would drop tombstones, and keep
    /// the records that they delete.
    pub fn rewind_cleaner(&self) -> bool {
        mutant!(repaired_segments_count_as_clean {
            return false;
        });
        let mut state = self.log.lock();
        state.cleaned_to = state.cleaned_to.map(|to| to.min(self.damaged.base_offset()));
        state.cleaned_to.is_some()
    }

    /// Swaps the segment; the active one is rolled first. `replacements` are in ascending order.
    ///
    /// # Errors
    /// When it is aborted, the replacements are not sufficient, the segment has more damage by now,
    /// the log is being moved, or the disk fails.
    pub async fn replace(
        self,
        replacements: &[Replacement],
        pace: &dyn Pace,
        now_ms: i64,
    ) -> Result<(), ScrubError> {
        let (log, view) = (self.log, &self.damaged.view);
        let (old, base_offset) = (&view.segment, self.damaged.base_offset());
        if log.is_copied() || !self.is_sufficient(replacements) {
            return Err(ScrubError::Aborted);
        }
        if log.segment_bounds(base_offset).1.is_none() {
            log.roll(now_ms).await?;
        }
        // The swap does not save the leader epochs and the producer state of the segment.
        log.flush(log.log_end_offset(), now_ms).await?;
        log.check_unchanged(view)?;
        let missing = self.damaged.missing();
        let base_offset = missing.map_or(base_offset, |_| replacements[0].range.offsets.start);
        let written = async {
            let segment = log.create_cleaned(base_offset, old.progress().appended_ms).await?;
            self.write_segment(&segment, replacements, pace).await?;
            let cleaned = self.index_and_verify(segment, replacements, pace).await?;
            let mut producers = ProducerRepair::begin(log, view, now_ms).await;
            let replayed_end = producers.replay_new(&cleaned.segment, pace).await?;
            // The aborted transactions of a missing segment are known only from the replay.
            if missing.is_some() && cleaned.last_offset >= Some(replayed_end) {
                let replay = ProducerRepair::begin(log, view, now_ms).await;
                if cleaned.last_offset
                    >= Some(replay.index_across_gaps(&cleaned.segment, pace).await?)
                {
                    return Err(ScrubError::Aborted);
                }
            }
            log.seal_cleaned(&cleaned.segment).await?;
            for replacement in replacements.iter().filter(|it| it.is_complete && missing.is_none())
            {
                self.keep_damaged(&replacement.range, pace, now_ms).await?;
            }
            log.sync_directory().await?;
            producers.replay_sealed(pace).await?;
            let flushing = log.flushing.lock().await;
            let mut writer = log.lock_writer().await?;
            producers.finish(&mut writer).await?;
            Ok((cleaned, flushing, writer))
        };
        let error = match written.await {
            Ok((cleaned, _flushing, mut writer)) => {
                let replaced = [Arc::clone(old)];
                // After a failure, the next start may need the new files.
                if log.swap(&mut writer, view.truncations, &replaced, &cleaned, now_ms).await? {
                    if missing.is_some() && self.remaining(replacements).next().is_none() {
                        log.accept_gap_after(base_offset);
                    }
                    return Ok(());
                }
                ScrubError::Aborted
            }
            Err(error) => error,
        };
        // The next start removes what cannot be removed now.
        let _ = log.drop_cleaned(base_offset).await;
        Err(error)
    }

    /// Whether a swap would improve the segment. An unreadable sector has to be replaced: it cannot
    /// be copied, and may become readable again.
    pub fn is_sufficient(&self, replacements: &[Replacement]) -> bool {
        let mut remaining = self.remaining(replacements);
        let has_unreadable = remaining.any(|range| range.fault == DamageFault::Unreadable);
        !has_unreadable && (self.damaged.ranges.is_empty() || !replacements.is_empty())
    }

    fn remaining<'b>(
        &'b self,
        replacements: &'b [Replacement],
    ) -> impl Iterator<Item = &'b DamagedRange> {
        self.damaged.ranges.iter().filter(|range| {
            let found = replacements.binary_search_by_key(&range.bytes.start, Replacement::start);
            !found.is_ok_and(|index| replacements[index].is_complete)
        })
    }

    async fn write_segment(
        &self,
        segment: &Segment,
        replacements: &[Replacement],
        pace: &dyn Pace,
    ) -> Result<(), ScrubError> {
        let (old, file) = (&self.damaged.view.segment, segment.file().as_ref());
        let (mut from, mut size) = (self.damaged.missing().map_or(0, |_| old.size()), 0);
        for Replacement { range, batches, is_complete } in replacements {
            size = self.copy(from..range.bytes.start, file, size, pace).await?;
            let written = file.write_at(&[batches], size).await;
            written.map_err(|error| self.log.disk_failed(error))?;
            size += batches.len() as u64;
            from = if *is_complete { range.bytes.end } else { range.bytes.start };
        }
        size = self.copy(from..old.size(), file, size, pace).await?;
        // The bytes count as damaged until they are indexed.
        segment.pass_damage(size);
        let aborted = old.transactions().all().into_iter();
        for transaction in aborted.filter(|it| it.last_offset >= segment.base_offset()) {
            segment.transactions().push(transaction);
        }
        Ok(())
    }

    async fn index_and_verify(
        &self,
        segment: Arc<Segment>,
        replacements: &[Replacement],
        pace: &dyn Pace,
    ) -> Result<CleanedSegment, ScrubError> {
        let (log, view) = (self.log, &self.damaged.view);
        let expected = log.view_segment(segment.base_offset()).expected;
        let expected = ExpectedBatches { size: segment.size(), ..expected };
        let walked = segment.rebuild_indexes(log.index_settings()).await;
        let walked = walked.map_err(|error| log.check_failed(view, error))?;
        // A start that finishes the swap removes all segments up to the last offset that it finds.
        let is_overlapping = walked.next_offset > expected.end_offset;
        mutant!(repaired_segments_may_overlap_the_next: is_overlapping = false);
        if is_overlapping || segment.size() > SEGMENT_BYTES_MAX {
            return Err(ScrubError::Aborted);
        }
        let mut check = BatchCheck::new(&segment, 0, ReadFrom::PageCache, expected);
        let mut last_offset = None;
        while let Some(batch) = log.next_intact(view, &mut check, pace).await? {
            last_offset = Some(batch.last_offset());
        }
        let mut remaining = self.remaining(replacements);
        let is_known =
            |found: &DamagedRange| remaining.any(|known| is_within(&found.offsets, &known.offsets));
        if !check.ranges().iter().all(is_known) {
            return Err(ScrubError::Aborted);
        }
        if !check.ranges().is_empty() {
            segment.set_uncleanable();
        }
        Ok(CleanedSegment { segment, last_offset })
    }

    async fn keep_damaged(
        &self,
        range: &DamagedRange,
        pace: &dyn Pace,
        now_ms: i64,
    ) -> Result<(), ScrubError> {
        let (log, segment) = (self.log, self.damaged.base_offset());
        let (name, header) = super::damaged_copies::name_and_header(
            segment,
            range.bytes.start,
            &range.offsets,
            now_ms,
        );
        let path = log.directory().join(name);
        let failed = |error| log.check_failed(&self.damaged.view, error);
        let kept = async {
            let file = log.disk.open(&path, OpenMode::WriteOrCreate).await.map_err(failed)?;
            file.write_at(&[header.as_bytes()], 0).await.map_err(failed)?;
            self.copy(range.bytes.clone(), file.as_ref(), header.len() as u64, pace).await?;
            Ok(file.sync().await.map_err(|error| log.sync_failed(error))?)
        };
        let kept = kept.await;
        if kept.is_err() {
            // The bytes are still in the segment.
            let _ = remove_if_there(log.disk.as_ref(), &path).await;
        }
        kept
    }

    /// Copies bytes of the damaged segment to `position` in `file`, and returns their end there.
    async fn copy(
        &self,
        bytes: Range<u64>,
        file: &dyn DiskFile,
        mut position: u64,
        pace: &dyn Pace,
    ) -> Result<u64, ScrubError> {
        let (log, view) = (self.log, &self.damaged.view);
        let source = SectorReader::new(view.segment.file(), self.damaged.read_from);
        for start in bytes.clone().step_by(PACE_BYTES as usize) {
            let mut chunk = vec![0; PACE_BYTES.min(bytes.end - start) as usize];
            let read = source.read_at(&mut chunk, start).await;
            read.map_err(|error| log.check_failed(view, error))?;
            let written = file.write_at(&[&chunk], position).await;
            written.map_err(|error| log.check_failed(view, error))?;
            position += chunk.len() as u64;
            log.pace(view, pace, chunk.len() as u64).await?;
        }
        Ok(position)
    }
}

impl Replacement {
    const fn start(&self) -> u64 {
        self.range.bytes.start
    }
}

fn is_within(inner: &Range<Offset>, outer: &Range<Offset>) -> bool {
    outer.start <= inner.start && inner.end <= outer.end
}
