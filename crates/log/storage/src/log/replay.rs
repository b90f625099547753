//! Replaying the batches of a log for the state of its producers.
//!
//! Not the job of this module: whether the batches are sound, and where the log ends.

use std::ops::Range;
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::records::{BatchHeader, TransactionResult};

use super::producers;
use super::recovery::{LoadError, Loader};
use super::state::floor_index;
use crate::disk::DiskError;
use crate::producer_state::{self, CompletedTransaction, ProducerState, RETRIES_MS_MAX};
use crate::segment::{ScanError, Segment};
use crate::transaction_index::AbortedTransaction;

/// So many bytes at the end of a log are looked at for batches that clients may still send again.
const RECALLED_BYTES: u64 = 1 << 20;

/// Arguments for loading the state of the producers.
pub(super) struct ProducersLoad<'a> {
    pub(super) segments: &'a [Arc<Segment>],
    /// Offsets whose segment files are missing, and may be put back.
    pub(super) missing: &'a [Range<Offset>],
    /// Of the snapshots that belong to the log.
    pub(super) snapshots: &'a [Offset],
    /// Where to end: at or behind the end of the last segment.
    pub(super) log_end_offset: Offset,
    /// Transactions aborted at or behind this offset are to be made again in the indexes of their
    /// segments.
    pub(super) transactions_missing_from: Option<Offset>,
    /// Wall time in milliseconds.
    pub(super) now_ms: i64,
}

/// The state of the producers on its way through a log.
pub(super) struct Replay {
    pub(super) producers: ProducerState,
    /// The snapshots that were missing at the start of segments on the way, for the next flush to
    /// write.
    pub(super) missing_snapshots: Vec<(Offset, Vec<u8>)>,
    /// Wall time in milliseconds.
    pub(super) now_ms: i64,
}

impl Loader<'_> {
    /// Brings the state of the producers to the end of the log: from the newest snapshot that is
    /// of use, or from nothing at the start of the log, by the batches behind it.
    pub(super) async fn load_producers(
        &self,
        load: &ProducersLoad<'_>,
    ) -> Result<Replay, LoadError> {
        let first = load.segments[0].base_offset();
        self.reload_producers(ProducerState::starting_at(first), load).await
    }

    /// The same for producers of which it is known which markers are not replicated yet.
    pub(super) async fn reload_producers(
        &self,
        mut producers: ProducerState,
        load: &ProducersLoad<'_>,
    ) -> Result<Replay, LoadError> {
        if let Some(from) = load.transactions_missing_from {
            for segment in load.segments {
                segment.transactions().forget_from(from);
            }
        }
        let end = load.log_end_offset;
        let behind = load.transactions_missing_from.map_or(end, |from| from.min(end));
        let usable: Vec<_> = load.snapshots.iter().copied().filter(|at| *at <= behind).collect();
        let snapshot =
            producer_state::load_newest_snapshot(self.disk, &self.directory, &usable).await?;
        // Below the log start, too: what is still there tells of producers.
        producers.reload(snapshot, load.segments[0].base_offset(), load.now_ms);
        load.end_cleaned_transactions(&mut producers).await?;
        let start = producers.end_offset();
        let (missing_snapshots, now_ms) = (Vec::new(), load.now_ms);
        let mut replay = Replay { producers, missing_snapshots, now_ms };
        for (index, segment) in load.segments.iter().enumerate() {
            let next = load.segments.get(index + 1);
            if next.is_some_and(|next| next.base_offset() <= start) {
                continue;
            }
            replay.begin_segment(segment.base_offset());
            if start < end {
                let replayed = replay.segment(segment, start, load).await;
                replayed.map_err(|error| LoadError::Scan(segment.clone(), error))?;
            }
        }
        replay.producers.advance_to(end);
        replay.recall_batches(load.segments, end).await?;
        Ok(replay)
    }
}

impl ProducersLoad<'_> {
    /// Ends the transactions of a snapshot whose records were cleaned away. Their markers may be
    /// gone too, and then they would stay open, or take in the next transaction of their producer.
    /// A marker that does follow ends only the batches behind the snapshot.
    async fn end_cleaned_transactions(
        &self,
        producers: &mut ProducerState,
    ) -> Result<(), DiskError> {
        for (producer_id, first_offset, last_offset) in producers.open_transactions() {
            // Aborted records go from the first one on; committed ones need no transaction.
            if self.is_cleaned(first_offset).await? && self.is_cleaned(last_offset).await? {
                producers.forget_transaction(producer_id);
            }
        }
        Ok(())
    }

    /// Whether a cleaning has removed the batch with this offset.
    async fn is_cleaned(&self, offset: Offset) -> Result<bool, DiskError> {
        if self.missing.iter().any(|missing| missing.contains(&offset)) {
            return Ok(false);
        }
        // Retention deletes records of open transactions too.
        let Some(index) = floor_index(self.segments, offset) else { return Ok(false) };
        let segment = &self.segments[index];
        match segment.locate(offset, segment.size()).await {
            Ok(batch) => Ok(batch.is_none_or(|batch| batch.base_offset() > offset)),
            Err(ScanError::Corrupt { .. }) => Ok(false),
            Err(ScanError::Disk(error)) => Err(error),
        }
    }
}

impl Replay {
    /// Has the last batches of producers recognised that their snapshot does not tell.
    async fn recall_batches(
        &mut self,
        segments: &[Arc<Segment>],
        mut end: Offset,
    ) -> Result<(), DiskError> {
        if self.producers.producers().len() == 0 {
            return Ok(());
        }
        let mut left = RECALLED_BYTES;
        for segment in segments.iter().rev() {
            let progress = segment.progress();
            let is_old = progress.appended_ms < self.now_ms.saturating_sub(RETRIES_MS_MAX);
            if left == 0 || is_old {
                return Ok(());
            }
            let start = segment.indexed_start(progress.size.saturating_sub(left)).await?;
            let mut recalled = Vec::new();
            // A start does this for every partition, and a batch that ends the segment hides none.
            let mut scan = segment.scan_headers(start, progress.size).ending_at(end);
            while let Some(batch) = scan.next_sound().await?.batch {
                if !batch.header.attributes.is_control() {
                    let seen_ms = batch.header.max_timestamp_ms;
                    recalled.extend(producers::of_records(&batch.header, seen_ms));
                }
            }
            recalled.iter().rev().for_each(|batch| self.producers.recall(batch));
            left = left.saturating_sub(progress.size - start);
            end = segment.base_offset();
        }
        Ok(())
    }

    /// Takes a snapshot where a segment begins, unless the newest one says it all.
    pub(super) fn begin_segment(&mut self, base_offset: Offset) {
        self.producers.advance_to(base_offset);
        if let Some((offset, bytes)) = self.producers.snapshot() {
            self.producers.on_snapshot_saved(offset);
            self.missing_snapshots.push((offset, bytes));
        }
    }

    /// Takes account of a batch; the bytes of a control batch are looked at, too. Returns the
    /// transaction that it completes.
    pub(super) fn note(
        &mut self,
        header: &BatchHeader,
        bytes: &[u8],
    ) -> Option<CompletedTransaction> {
        if !header.has_producer_id() {
            return None;
        }
        let seen_ms = header.max_timestamp_ms;
        let producer_batch = match header.attributes.is_control() {
            true => producers::of_batch(bytes, seen_ms),
            false => producers::of_records(header, seen_ms),
        };
        self.producers.update(&producer_batch?)
    }

    /// Takes account of the batches of a segment that begin at `start` or behind it.
    async fn segment(
        &mut self,
        segment: &Segment,
        start: Offset,
        load: &ProducersLoad<'_>,
    ) -> Result<(), ScanError> {
        let size = segment.size();
        let first = match segment.locate(start, size).await {
            Ok(Some(first)) => first.position,
            Ok(None) => return Ok(()),
            Err(ScanError::Corrupt { .. }) => 0,
            Err(error) => return Err(error),
        };
        let mut scan = segment.scan_headers(first, size);
        while let Some(batch) = scan.next_sound().await?.batch {
            if batch.last_offset() < start || !batch.header.has_producer_id() {
                continue;
            }
            let bytes = match batch.header.attributes.is_control() {
                true => scan.bytes(&batch).await?,
                false => &[],
            };
            let completed = self.note(&batch.header, bytes);
            let missing =
                load.transactions_missing_from.is_some_and(|from| batch.base_offset() >= from);
            if let Some(completed) = completed.filter(|_| missing) {
                note_completed(segment, completed);
            }
        }
        Ok(())
    }
}

/// Adds a completed transaction to the index of its segment if it was aborted.
pub(super) fn note_completed(segment: &Segment, completed: CompletedTransaction) {
    if completed.outcome == TransactionResult::Abort {
        segment.transactions().push(AbortedTransaction::from(completed));
    }
}
