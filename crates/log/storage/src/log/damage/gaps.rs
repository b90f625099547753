//! Tracks the offset gaps that missing segment files have left, from their discovery at startup
//! until their repair. A gap is "under repair" while another replica may still have its records.
//!
//! Invariants:
//! - Every gap follows a segment. If the first segment is missing, an empty segment takes its
//!   place.
//! - While a gap is under repair, no reader skips the gap or misses an abort marker in the gap, and
//!   the log is not compacted.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use protocol::ids::Offset;
use protocol::mutant;
use protocol::records::StoredBatches;

use crate::checkpoint::{ListedSegment, ListedSegments};
use crate::disk::{Disk, DiskError};
use crate::log::startup::leftovers::{Listing, LogFile, end_of_file};
use crate::log::startup::load::Loaded;
use crate::log::{Log, LogError, LogSlice, OpenOptions};
use crate::names::{LogFileKind, LogFileStage};
use crate::segment::Segment;

impl LogSlice {
    /// Checks that the read which returned this slice has not skipped missing records that another
    /// replica may still restore.
    ///
    /// # Errors
    /// Returns [`LogError::Missing`] if the read has skipped such a gap.
    pub fn check_no_gap(&self) -> Result<(), LogError> {
        mutant!(readers_skip_repairable_gaps { return Ok(()) });
        let skipped = self.next_gap.filter(|end| *end <= self.segment_base_offset);
        skipped.map_or(Ok(()), |end| Err(LogError::Missing { end }))
    }
}

impl Log {
    /// Stops waiting for a repair of the gap after the segment that contains `offset`, because no
    /// more records can be restored there. Readers may then skip the gap.
    pub fn accept_gap_after(&self, offset: Offset) {
        let (base_offset, next) = self.segment_bounds(offset);
        let ends = base_offset.next()..=next.unwrap_or(Offset(i64::MAX));
        self.lock().gaps_under_repair.retain(|end| !ends.contains(end));
    }

    /// Returns the end offset of the first gap in the local segments whose missing records another
    /// replica may still restore.
    pub fn first_gap(&self) -> Option<Offset> {
        let state = self.lock();
        state.gaps_under_repair.range(state.local_start_offset().next()..).next().copied()
    }

    /// Checks that the log knows all aborted transactions that affect `slice`.
    ///
    /// # Errors
    /// Returns [`LogError::Missing`] if the slice has transactional batches whose abort marker may
    /// be in a later missing segment that awaits repair. Also fails on an I/O error.
    pub async fn check_aborts_are_known(&self, slice: &LogSlice) -> Result<(), LogError> {
        let Some(end) = slice.next_gap else { return Ok(()) };
        // Gaps are rare, so box this future to keep the future of every other read small.
        let bytes = Box::pin(self.read_slice(slice)).await?;
        let mut batches = StoredBatches::new(&bytes, 0).map_while(Result::ok);
        match batches.any(|batch| batch.header().attributes.is_transactional()) {
            true => Err(LogError::Missing { end }),
            false => Ok(()),
        }
    }

    /// Returns whether `offset` was in a range of missing records when the log was opened.
    pub(in crate::log) fn was_missing(&self, offset: Offset) -> bool {
        self.missing.iter().any(|missing| missing.contains(&offset))
    }

    /// Returns this log's entries for the `klamm-segment-inventory` file, which lets the next
    /// startup detect missing or corrupt files.
    pub(crate) fn list_segments(&self) -> ListedSegments {
        let state = self.lock();
        let (is_compacted, mut sealed) = (state.is_compacted(), Vec::new());
        for segment in state.segments.iter().rev().skip(1) {
            let (base_offset, progress) = (segment.base_offset(), segment.progress());
            if (is_compacted || progress.has_twin) && progress.size > 0 {
                // List the offset of the largest timestamp, which is usually near the segment's
                // end, so that startup also detects a truncated file.
                let covered = progress.largest.map_or(base_offset, |it| it.last_offset);
                let size = (!progress.has_twin).then_some(progress.size);
                sealed.push(ListedSegment { covered, base_offset, size });
            }
        }
        sealed.extend(state.gaps_under_repair.iter().map(|end| {
            let covered = Offset(end.0 - 1);
            ListedSegment { covered, base_offset: covered, size: None }
        }));
        let aborted = state.segments.iter().filter_map(|segment| {
            let checksum = segment.transactions().checksum_below(state.recovery_point);
            (checksum.count > 0).then_some((segment.base_offset(), checksum))
        });
        let unflushed = state.epochs.iter().filter(|(_, start)| *start >= state.recovery_point);
        let latest = [state.epochs.latest_before(state.log_end.offset), state.epochs.latest()];
        let epochs = unflushed.chain(latest.into_iter().flatten());
        let first_base_offset = state.segments[0].base_offset();
        ListedSegments {
            first_base_offset,
            log_start_offset: state.log_start_offset,
            epochs: epochs.map(|(epoch, start)| (start, epoch)).collect(),
            sealed,
            aborted: aborted.collect(),
        }
    }
}

impl ListedSegments {
    /// Removes from the inventory's list the segments for which a file with the listed base offset
    /// and size exists, either live or renamed to `.deleted`, so that only possibly missing
    /// segments remain. Also advances `first_base_offset` past leading `.deleted` segments. The
    /// `.deleted` files count because retention or compaction may have run after the inventory was
    /// saved.
    pub(in crate::log) async fn account_for(
        &mut self,
        disk: &dyn Disk,
        directory: &Path,
        files: &[LogFile],
    ) -> Result<(), DiskError> {
        let segments = || files.iter().filter(|file| file.name.kind == LogFileKind::Records);
        let is_deleted = |file: &&LogFile| matches!(file.name.stage, LogFileStage::Deleted(_));
        let found = segments().filter(|it| it.name.stage == LogFileStage::Live || is_deleted(it));
        let found = BTreeSet::from_iter(found.map(|file| (file.name.offset, Some(file.size))));
        self.sealed.retain(|segment| !found.contains(&(segment.base_offset, segment.size)));
        let kept = segments().filter(|file| !is_deleted(file)).map(|file| file.name.offset);
        let first = kept.chain(self.sealed.iter().map(|segment| segment.base_offset)).min();
        let offsets = self.first_base_offset..first.unwrap_or(self.first_base_offset);
        let mut deleted = segments().filter(is_deleted);
        if let Some(last) = deleted.rfind(|file| offsets.contains(&file.name.offset)) {
            self.first_base_offset = end_of_file(disk, directory, last.name).await?;
        }
        Ok(())
    }
}

impl Listing {
    /// Merges the log's entries from the segment inventory into this listing, and lowers a
    /// checkpointed log start offset that exceeds the inventory's value. A log without other
    /// replicas uses only the checksums of the transaction indexes, because nobody could restore
    /// its missing records.
    pub(in crate::log) fn expect_listed(&mut self, options: &mut OpenOptions) {
        mutant!(startup_ignores_the_segment_inventory { return });
        let Some(listed) = options.listed.take() else { return };
        self.aborted = listed.aborted;
        if options.leader_epoch.is_none() {
            return;
        }
        options.log_start_offset = options.log_start_offset.min(listed.log_start_offset);
        self.epochs = listed.epochs;
        self.covered = listed.sealed.iter().map(|segment| segment.covered).collect();
        // If the first segment is missing, add an empty segment in its place. Skip this for a
        // tiered log, whose first local segments may have been deleted after the inventory was
        // saved.
        if let Some(&first) =
            self.base_offsets.first().filter(|_| !options.config.may_start_remotely())
            && listed.log_start_offset.max(listed.first_base_offset) < first
        {
            self.base_offsets.insert(0, listed.first_base_offset);
            // Treat the empty placeholder as indexed and flushed. Otherwise loading would rebuild
            // the transaction indexes of the later segments, and recovery could drop those segments
            // because of the gap.
            self.offset_indexes.insert(listed.first_base_offset);
            options.recovery_point = options.recovery_point.max(first);
        }
    }
}

impl Loaded {
    /// Records any offsets that are missing between the flushed `segment` and the segment that
    /// starts at `next`, unless compaction explains the gap.
    pub(in crate::log) async fn note_gap(
        &mut self,
        segment: &Segment,
        next: Offset,
        listing: &Listing,
    ) -> Result<(), DiskError> {
        let is_unexplained = |offsets: &Range<Offset>| {
            !self.has_gaps || listing.covered.range(offsets.clone()).next().is_some()
        };
        if is_unexplained(&(segment.base_offset()..next))
            && let Some(gap) = segment.gap_before(next).await?.filter(is_unexplained)
        {
            self.missing.push(gap);
            self.gaps_under_repair.extend(self.is_replicated().then_some(next));
        }
        Ok(())
    }
}
