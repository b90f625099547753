//! Repairs a damaged segment by writing a copy in which intact batches replace the damaged bytes,
//! and which has new indexes. The copy is swapped in like a compacted segment, so a crash leaves
//! either the old segment or the new segment. Batches that were missing between two segments become
//! a new segment.
//!
//! The caller finds the replacement batches, and decides whether they are the right ones.
//!
//! Invariants:
//! - The copy has every intact batch of the old segment, and is verified before the swap.
//! - Damaged bytes either stay in the segment, or are durable in a `.damaged` file before the swap.
//! - The log is not compacted during a repair.

use std::ops::Range;
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::mutant;
use tokio::sync::MutexGuard;

use super::producer_repair::ProducerRepair;
use super::scrub::{DamagedSegment, PACE_BYTES, ScrubError};
use crate::cleaner::{Pace, SEGMENT_BYTES_MAX};
use crate::disk::{DiskFile, OpenMode, remove_if_there};
use crate::log::{CleanedSegment, Log};
use crate::segment::{
    BatchCheck, DamageFault, DamagedRange, ExpectedBatches, ReadFrom, SectorReader, Segment,
};

/// Intact batches that replace a damaged range of a segment.
#[derive(Debug, Clone)]
pub struct Replacement {
    /// The range to replace, which is one of the ranges of the [`DamagedSegment`]. If the range
    /// stands for a missing segment file, its offsets may start later than the reported range, so
    /// that only the end of the gap is restored.
    pub range: DamagedRange,
    /// The encoded replacement batches, which must be whole batches within the offsets of `range`.
    pub batches: Vec<u8>,
    /// True if `batches` replace the whole range. If false, `batches` restore only the start of the
    /// range, and the damaged bytes stay in the segment after them.
    pub is_complete: bool,
}

/// A repair of one segment in progress, which blocks compaction of the log until it is dropped.
#[derive(Debug)]
pub struct SegmentRepair<'a> {
    log: &'a Log,
    damaged: &'a DamagedSegment,
    _cleaning: MutexGuard<'a, ()>,
}

impl Log {
    /// Starts a repair of the `damaged` segment, after waiting for any running compaction of the
    /// log to finish.
    ///
    /// # Errors
    /// Fails if the segment has changed since it was checked.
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
    /// Reads the bytes of a damaged range through the page cache, whose copy may be intact although
    /// the copy on the device is not. Unreadable sectors are returned as zeros.
    ///
    /// # Errors
    /// Fails on an I/O error, which is reported as an abort if the segment has changed.
    pub async fn cached_bytes(&self, range: &DamagedRange) -> Result<Vec<u8>, ScrubError> {
        let view = &self.damaged.view;
        let mut bytes = vec![0; (range.bytes.end - range.bytes.start) as usize];
        let file = SectorReader::new(view.segment.file(), ReadFrom::PageCache);
        let read = file.read_at(&mut bytes, range.bytes.start).await;
        read.map_err(|error| self.log.check_failed(view, error))?;
        Ok(bytes)
    }

    /// Moves the cleaner's position back to the start of the damaged segment if the position is
    /// beyond that offset, so that the log is compacted again from there. Returns whether the
    /// cleaner has a position in this log, in which case the cleaner's checkpoint must be saved
    /// before [`Self::replace`] is called.
    ///
    /// The cleaner may have skipped the damaged segment. Without another pass over that segment,
    /// the cleaner would drop later tombstones but keep the records that those tombstones delete.
    pub fn rewind_cleaner(&self) -> bool {
        mutant!(repaired_segments_count_as_clean {
            return false;
        });
        let mut state = self.log.lock();
        state.cleaned_to = state.cleaned_to.map(|to| to.min(self.damaged.base_offset()));
        state.cleaned_to.is_some()
    }

    /// Writes a repaired copy of the segment with `replacements` applied, and swaps the copy in.
    /// Batches that were missing after the segment become a new segment instead. If the damaged
    /// segment is the active segment, the log is rolled first. `replacements` must be in ascending
    /// order.
    ///
    /// # Errors
    /// Fails if `pace` aborts the repair, the replacements are insufficient, the segment has
    /// changed or has new damage, the log is being moved, or an I/O error occurs.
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
        // Flush first, because the swap does not save the leader epochs and the producer snapshots
        // that belong to the segment.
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
            // A restored missing segment has no transaction index to copy, so its aborted
            // transactions come only from the replay. If the replay stopped early, retry across
            // offset gaps, and abort if that replay stops early too.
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
                // If the swap fails, return without deleting the new files, because the next
                // startup may need them to complete the swap.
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
        // Ignore a failure to delete the `.cleaned` files, because the next startup deletes them.
        let _ = log.drop_cleaned(base_offset).await;
        Err(error)
    }

    /// Returns whether `replacements` are enough for a repair. At least one replacement is needed,
    /// unless only an index is damaged. Every range with an unreadable sector must be replaced
    /// completely, because the sector cannot be copied, and may become readable again in the old
    /// file.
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
        // Extend the new segment over all written bytes as if they were damaged. The index rebuild
        // that follows finds the batches in them.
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
        // The new segment must not overlap the next segment. A startup that completes an
        // interrupted swap deletes all segments up to the new segment's last offset.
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
            // Delete the incomplete `.damaged` file. Nothing is lost, because the damaged bytes are
            // still in the segment.
            let _ = remove_if_there(log.disk.as_ref(), &path).await;
        }
        kept
    }

    /// Copies the range `bytes` of the damaged segment to `position` in `file`, and returns the
    /// position in `file` after the copied bytes.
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
