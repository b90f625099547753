//! Corrects the producer state that recovery or a truncation has built from a damaged segment.
//!
//! A skipped batch or transaction marker leaves a wrong sequence number, a hanging transaction, or
//! an aborted transaction with the wrong first offset, and later snapshots inherit the error. A
//! repair therefore replays the repaired segment from the snapshot at its base offset, and
//! continues with the following segments until a stored snapshot matches the replayed state.
//! Usually the first snapshot matches.
//!
//! Invariants:
//! - The replay stops at damage and at offset gaps, including the gaps of compaction, so that the
//!   existing state is never replaced by a state that is built from fewer records. Only
//!   `index_across_gaps` continues, to build the transaction index of a restored segment.
//! - The corrections are saved before the repaired segment is swapped in, from the highest offset
//!   to the lowest. After a crash, the next repair therefore finds the corrections that are still
//!   missing.

use std::pin::Pin;
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::records::TransactionResult;

use super::scrub::{ScrubError, SegmentView};
use crate::cleaner::Pace;
use crate::log::replay::Replay;
use crate::log::writer::Writer;
use crate::log::{Log, LogError};
use crate::producer_state::{self, ProducerSnapshot};
use crate::segment::{BatchCheck, ExpectedBatches, ReadFrom, Segment};
use crate::transaction_index::AbortedTransaction;

/// A replay of the producer state that starts at a damaged segment, and collects corrections for
/// later snapshots and transaction indexes.
pub(in crate::log) struct ProducerRepair<'a> {
    log: &'a Log,
    /// The damaged segment. The replay is aborted if this segment is replaced or the log is
    /// truncated.
    view: &'a SegmentView,
    replay: Replay,
    /// The base offset of the next segment to replay, or `None` if the replay has ended.
    next: Option<Offset>,
    /// The corrected snapshots and transaction indexes that have yet to be saved, in ascending
    /// order of offset.
    corrections: Vec<Correction>,
    passes_gaps: bool,
}

enum Correction {
    Snapshot(Offset, Vec<u8>),
    Aborted(Arc<Segment>, Vec<AbortedTransaction>),
}

/// A [`Pace`] that never throttles, for the part of the replay during which appends are blocked.
struct Unpaced;

impl<'a> ProducerRepair<'a> {
    pub(in crate::log) async fn begin(log: &'a Log, view: &'a SegmentView, now_ms: i64) -> Self {
        Self::begin_at(log, view, view.segment.base_offset(), now_ms).await
    }

    async fn begin_at(
        log: &'a Log,
        view: &'a SegmentView,
        base_offset: Offset,
        now_ms: i64,
    ) -> Self {
        let snapshot = log.stored_snapshot(base_offset).await;
        let has_start = snapshot.is_some() || base_offset == log.first_base_offset();
        protocol::mutant!(repairs_keep_the_producer_state: has_start = false);
        let mut producers = log.lock().producers.clone();
        producers.reload(snapshot, base_offset, now_ms);
        let replay = Replay { producers, missing_snapshots: Vec::new(), now_ms };
        Self {
            log,
            view,
            replay,
            next: has_start.then_some(base_offset),
            corrections: Vec::new(),
            passes_gaps: false,
        }
    }

    /// Rebuilds the aborted transactions of a restored segment that contains or follows offset
    /// gaps, by replaying across the gaps as recovery would. Returns the offset up to which the
    /// transactions are rebuilt. Snapshots and other segments are not corrected.
    pub(in crate::log) async fn index_across_gaps(
        mut self,
        new: &Segment,
        pace: &dyn Pace,
    ) -> Result<Offset, ScrubError> {
        let (log, view) = (self.log, self.view);
        let mut earlier = log.lock().segments.to_vec();
        earlier.retain(|segment| segment.base_offset() < view.segment.base_offset());
        // A gap may be restored in several parts, and the previous part may have no producer
        // snapshot. Go back to the nearest segment that has a snapshot.
        let mut first = earlier.len();
        while self.next.is_none() && first > 0 {
            first -= 1;
            self =
                Self::begin_at(log, view, earlier[first].base_offset(), self.replay.now_ms).await;
        }
        self.passes_gaps = true;
        for segment in &earlier[first..] {
            self.replay_segment(segment, pace).await?;
        }
        self.replay_new(new, pace).await
    }

    /// Replays the `new` segment, which replaces the damaged segment or fills the gap after it, and
    /// corrects the new segment's aborted transactions. Returns the offset up to which those
    /// transactions are verified.
    pub(in crate::log) async fn replay_new(
        &mut self,
        new: &Segment,
        pace: &dyn Pace,
    ) -> Result<Offset, ScrubError> {
        let view = self.view;
        if self.next.is_some() && new.base_offset() > view.segment.base_offset() {
            self.replay_segment(&view.segment, pace).await?;
            // Even a replay that may cross gaps does not skip this gap while a transaction is open.
            // The transaction's marker may be in the gap, and a later marker would be mistaken for
            // it.
            if self.passes_gaps && self.replay.producers.open_transactions().is_empty() {
                self.replay.producers.advance_to(new.base_offset());
            }
            self.continue_at(new.base_offset());
        }
        if self.next.is_some() {
            let aborted = self.replay_segment(new, pace).await?;
            // The new segment has no `.txnindex` file yet, so this truncation changes only memory.
            new.transactions().truncate(Offset::ZERO).await.map_err(LogError::Disk)?;
            for transaction in aborted {
                new.transactions().push(transaction);
            }
            self.compare_at(self.log.view_segment(new.base_offset()).expected.end_offset).await;
        }
        Ok(self.replay.producers.end_offset())
    }

    /// Replays the following sealed segments until the replay ends or reaches the active segment.
    pub(in crate::log) async fn replay_sealed(
        &mut self,
        pace: &dyn Pace,
    ) -> Result<(), ScrubError> {
        while let Some(base_offset) = self.next
            && let (_, Some(end)) = self.log.segment_bounds(base_offset)
        {
            self.correct_segment(base_offset, pace).await?;
            self.compare_at(end).await;
        }
        Ok(())
    }

    /// Continues the replay, if it has not ended, through the remaining segments including the
    /// active segment, and then saves the corrections. The caller must hold both the writer lock
    /// and the flush lock.
    pub(in crate::log) async fn finish(mut self, _writer: &mut Writer) -> Result<(), ScrubError> {
        let log = self.log;
        log.check_unchanged(self.view)?;
        self.replay_sealed(&Unpaced).await?;
        if let Some(active) = self.next {
            self.correct_segment(active, &Unpaced).await?;
            if self.replay.producers.end_offset() == log.log_end_offset() {
                // A clean shutdown may have left a producer snapshot within the active segment.
                // Delete such snapshots, because they may have the wrong state.
                log.remove_snapshots_behind(active).await?;
                log.sync_directory().await?;
                log.lock().producers = self.replay.producers;
            }
        }
        for correction in self.corrections.into_iter().rev() {
            correction.save(log).await?;
        }
        Ok(())
    }

    async fn correct_segment(
        &mut self,
        base_offset: Offset,
        pace: &dyn Pace,
    ) -> Result<(), ScrubError> {
        let segment = self.log.view_segment(base_offset).segment;
        let aborted = self.replay_segment(&segment, pace).await?;
        self.corrections.push(Correction::Aborted(segment, aborted));
        Ok(())
    }

    /// Replays `segment`, and returns its aborted transactions. The entries up to the offset at
    /// which the replay stops are rebuilt from the batches, and later entries are copied from the
    /// existing index.
    async fn replay_segment(
        &mut self,
        segment: &Segment,
        pace: &dyn Pace,
    ) -> Result<Vec<AbortedTransaction>, ScrubError> {
        let (log, view) = (self.log, self.view);
        let expected = log.view_segment(segment.base_offset()).expected;
        let expected = ExpectedBatches { size: segment.size(), ..expected };
        let mut check = BatchCheck::new(segment, 0, ReadFrom::PageCache, expected);
        let mut aborted = Vec::new();
        while let Some(batch) = log.next_intact(view, &mut check, pace).await?
            && (self.passes_gaps || batch.continues(self.replay.producers.end_offset()))
        {
            let bytes = match batch.header.attributes.is_control() {
                true => check.bytes(&batch).await.map_err(|error| log.check_failed(view, error))?,
                false => &[],
            };
            let completed = self.replay.note(&batch.header, bytes);
            let completed = completed.filter(|it| it.outcome == TransactionResult::Abort);
            aborted.extend(completed.map(AbortedTransaction::from));
            self.replay.producers.advance_to(batch.next_offset());
        }
        let end = self.replay.producers.end_offset();
        aborted.extend(segment.transactions().all().into_iter().filter(|it| it.last_offset >= end));
        Ok(aborted)
    }

    /// Compares the replayed state with the stored snapshot at `base_offset`. Ends the replay if
    /// the two match. If they differ or the snapshot is missing, calls [`Self::continue_at`].
    async fn compare_at(&mut self, base_offset: Offset) {
        let stored = self.log.stored_snapshot(base_offset).await;
        let Replay { producers, now_ms, .. } = &self.replay;
        match stored.is_some_and(|(_, stored)| producers.confirms(&stored, *now_ms)) {
            true => self.next = None,
            false => self.continue_at(base_offset),
        }
    }

    /// Queues a corrected snapshot at `base_offset`, and continues the replay with the segment at
    /// that offset. Ends the replay instead if the replayed state has not reached `base_offset`.
    fn continue_at(&mut self, base_offset: Offset) {
        let producers = &mut self.replay.producers;
        self.next = None;
        if let Some((offset, bytes)) = producers.snapshot().filter(|(at, _)| *at == base_offset) {
            producers.on_snapshot_saved(offset);
            self.corrections.push(Correction::Snapshot(offset, bytes));
            self.next = Some(offset);
        }
    }
}

impl Correction {
    async fn save(self, log: &Log) -> Result<(), LogError> {
        match self {
            Self::Snapshot(offset, bytes) => {
                log.lock().snapshots.add([(offset, bytes)]);
                log.save_snapshots().await
            }
            Self::Aborted(segment, aborted) => {
                let failed = |error| log.disk_failed(error);
                segment.transactions().replace(&aborted).await.map_err(failed)?;
                segment
                    .write_transactions(log.disk.as_ref(), &log.directory())
                    .await
                    .map_err(failed)?;
                segment.transactions().sync().await.map_err(|error| log.sync_failed(error))
            }
        }
    }
}

impl Pace for Unpaced {
    fn pass(&self, _bytes: u64) -> Pin<Box<dyn Future<Output = bool> + Send + '_>> {
        Box::pin(async { true })
    }
}

impl Log {
    /// Reads the producer snapshot at `offset`. Returns `None` if the snapshot is missing, corrupt
    /// or unreadable. A corrupt snapshot file is deleted.
    async fn stored_snapshot(&self, offset: Offset) -> Option<(Offset, ProducerSnapshot)> {
        let (disk, directory) = (self.disk.as_ref(), self.directory());
        producer_state::load_newest_snapshot(disk, &directory, &[offset]).await.ok()?
    }
}
