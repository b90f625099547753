//! Rebuilds the producer state of a log by replaying the log's batches on top of a snapshot.
//!
//! The replay does not validate batches or decide where the log ends. Loading and recovery do that.

use std::ops::Range;
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::records::{BatchHeader, TransactionResult};

use super::producers;
use super::startup::recovery::{LoadError, Loader};
use super::state::floor_index;
use crate::disk::DiskError;
use crate::producer_state::{self, CompletedTransaction, ProducerState, RETRIES_MS_MAX};
use crate::segment::{ScanError, Segment};
use crate::transaction_index::AbortedTransaction;

/// The number of bytes at the end of a log that are scanned for batches that producers may still
/// retry, so that such retries are recognized as duplicates.
const RECALLED_BYTES: u64 = 1 << 20;

/// The arguments for loading the producer state of a log.
pub(super) struct ProducersLoad<'a> {
    pub(super) segments: &'a [Arc<Segment>],
    /// The offset ranges whose segment files are missing, and may still be restored by a repair.
    pub(super) missing: &'a [Range<Offset>],
    /// The offsets of the log's producer snapshots.
    pub(super) snapshots: &'a [Offset],
    /// The offset up to which the state is loaded. This offset must be at or after the end of the
    /// last segment in `segments`.
    pub(super) log_end_offset: Offset,
    /// The offset from which the replay must also rebuild the aborted transactions in the segments'
    /// transaction indexes, if any.
    pub(super) transactions_missing_from: Option<Offset>,
    /// The current wall-clock time in milliseconds.
    pub(super) now_ms: i64,
}

/// The producer state during a replay of a log's batches.
pub(super) struct Replay {
    pub(super) producers: ProducerState,
    /// The encoded snapshots that the replay has taken at segment boundaries. The next flush writes
    /// them to disk.
    pub(super) missing_snapshots: Vec<(Offset, Vec<u8>)>,
    /// The current wall-clock time in milliseconds.
    pub(super) now_ms: i64,
}

impl Loader<'_> {
    /// Loads the producer state up to `load.log_end_offset`. Starts from the newest usable
    /// snapshot, or from an empty state at the first segment, and replays the batches after that
    /// point.
    pub(super) async fn load_producers(
        &self,
        load: &ProducersLoad<'_>,
    ) -> Result<Replay, LoadError> {
        let first = load.segments[0].base_offset();
        self.reload_producers(ProducerState::starting_at(first), load).await
    }

    /// Loads the producer state like [`Self::load_producers`], but keeps one part of the existing
    /// `producers`: the completed transactions whose markers are not replicated yet, which
    /// snapshots do not store.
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
        // Without a snapshot, replay from the start of the first segment, because batches below the
        // log start offset still carry producer state.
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
    /// Forgets the transactions that are open in the loaded snapshot but whose first and last
    /// batches compaction has removed. Their markers may have been removed too, in which case such
    /// a transaction would stay open forever, or absorb the producer's next transaction. If a
    /// marker does follow, the marker ends only the batches after the snapshot.
    async fn end_cleaned_transactions(
        &self,
        producers: &mut ProducerState,
    ) -> Result<(), DiskError> {
        for (producer_id, first_offset, last_offset) in producers.open_transactions() {
            // Forget the transaction only if its first and last records are both gone. Compaction
            // removes aborted records from the first one on, and surviving committed records need
            // no open transaction.
            if self.is_cleaned(first_offset).await? && self.is_cleaned(last_offset).await? {
                producers.forget_transaction(producer_id);
            }
        }
        Ok(())
    }

    /// Returns whether compaction has removed the batch that contained `offset`.
    async fn is_cleaned(&self, offset: Offset) -> Result<bool, DiskError> {
        if self.missing.iter().any(|missing| missing.contains(&offset)) {
            return Ok(false);
        }
        // An offset below the first segment was deleted by retention, not by compaction. Retention
        // also deletes records of transactions that are still open.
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
    /// Scans the end of the log for each producer's recent batches, so that retries of those
    /// batches are recognized as duplicates. A snapshot stores only the last batch of each
    /// producer.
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
            // Startup runs this for every partition, so skip the checksum of a last batch that ends
            // at `end`. A wrong length in such a batch cannot hide further batches.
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

    /// Advances the producer state to the segment that starts at `base_offset`, and takes a
    /// snapshot there, unless the newest snapshot is already up to date.
    pub(super) fn begin_segment(&mut self, base_offset: Offset) {
        self.producers.advance_to(base_offset);
        if let Some((offset, bytes)) = self.producers.snapshot() {
            self.producers.on_snapshot_saved(offset);
            self.missing_snapshots.push((offset, bytes));
        }
    }

    /// Applies a batch to the producer state, and returns the transaction that the batch completes,
    /// if any. `bytes` is needed only for control batches.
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

    /// Replays the batches of `segment` from the offset `start` on, and rebuilds missing entries of
    /// the segment's transaction index.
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

/// Adds the `completed` transaction to the segment's transaction index if the transaction was
/// aborted.
pub(super) fn note_completed(segment: &Segment, completed: CompletedTransaction) {
    if completed.outcome == TransactionResult::Abort {
        segment.transactions().push(AbortedTransaction::from(completed));
    }
}
