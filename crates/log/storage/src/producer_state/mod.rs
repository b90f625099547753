//! The state of a partition's idempotent and transactional producers.
//!
//! The state holds the last batches of each producer, so that the log can detect retries and reject
//! sequence gaps (KIP-98). It also holds the open transactions, which determine where
//! `read_committed` consumers stop. The caller assigns offsets, manages the log's files, and
//! verifies with the transaction coordinator that the partition is part of a transaction (KIP-890).
//!
//! The log uses the state as follows:
//! - Before an append, it calls [`ProducerState::check`] with all batches of the append.
//! - After an append, it calls [`ProducerState::update`] for each batch with a producer ID, and
//!   [`ProducerState::advance_to`]. The same applies to replicated and replayed batches.
//! - To load or truncate, it deletes the snapshots after the log end offset, calls
//!   [`ProducerState::reload`] with the result of [`load_newest_snapshot`], and replays all batches
//!   from [`ProducerState::end_offset`] on.
//!
//! Invariants:
//! - Only `update` applies new batches to the state. The same batches yield the same state,
//!   regardless of how they were grouped into appends.
//! - A producer with an open transaction is never removed, even if it has no cached batch.
//! - Retries of a producer's last five batches are detected. A snapshot stores only the last batch,
//!   so the log restores the earlier batches that a client may still retry with
//!   [`ProducerState::recall`]. Kafka does not restore them, so a retrying producer gets an
//!   out-of-order error, bumps its epoch, and writes duplicates.
//! - A transactional batch is never taken for a retry of a batch in an earlier transaction.
//! - Retention does not remove producer state (KIP-360). Producers stay until they expire.
//! - A producer expires based on the time of its last write by this node's clock. Kafka uses the
//!   record timestamps instead, so a retry of records with old timestamps can be duplicated. Klamm
//!   falls back to record timestamps only after a reload, and then delays expiration until clients
//!   have had time to retry unacknowledged batches.

mod batch;
mod check;
mod entry;
mod guards;
mod snapshot;
mod snapshot_files;
mod transactions;

use std::collections::BTreeMap;

use protocol::ids::{Offset, ProducerId};
use protocol::mutant;

use transactions::Transactions;

pub use batch::{AppendOrigin, EndTransaction, ProducerBatch, ProducerBatchContent};
pub use check::{AppendCheck, RefusedBatch};
pub use entry::{ProducerEntry, WrittenBatch};
pub(crate) use guards::TransactionGuards;
pub use guards::{GuardedTransaction, TransactionGuard, TransactionalWrite};
pub use snapshot::{CorruptSnapshot, ProducerSnapshot};
pub use snapshot_files::{
    load_newest_snapshot, save_snapshot, snapshots_out_of_range, stray_snapshots,
};
pub use transactions::CompletedTransaction;

/// An upper bound on how long a client with default settings retries a batch, in milliseconds.
pub(crate) const RETRIES_MS_MAX: i64 = 5 * 60 * 1000;

/// The state of all producers of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProducerState {
    producers: BTreeMap<ProducerId, ProducerEntry>,
    transactions: Transactions,
    /// The offset after the last batch that this state reflects.
    end_offset: Offset,
    /// The offset of the newest snapshot or, if there is none, normally the offset at which a
    /// replay would start. No new snapshot is needed until `end_offset` exceeds this offset.
    snapshot_offset: Offset,
    /// The time at which the state was last reloaded from disk, in milliseconds. No producer
    /// expires shortly after a reload.
    reloaded_ms: i64,
}

impl From<ProducerState> for ProducerSnapshot {
    fn from(state: ProducerState) -> Self {
        Self { producers: state.producers }
    }
}

impl ProducerState {
    /// Creates the producer state of an empty log that starts at `offset`. A log that is truncated
    /// completely also uses this state, and deletes its snapshots.
    pub fn starting_at(offset: Offset) -> Self {
        Self {
            producers: BTreeMap::new(),
            transactions: Transactions::default(),
            end_offset: offset,
            snapshot_offset: offset,
            reloaded_ms: i64::MIN,
        }
    }

    /// Applies a batch of the log to its producer's state. Returns the transaction that the batch
    /// completes, if any.
    ///
    /// This never fails, because the log is authoritative. A marker completes no transaction if its
    /// producer has no open transaction in this partition.
    pub fn update(&mut self, batch: &ProducerBatch) -> Option<CompletedTransaction> {
        self.advance_to(batch.last_offset.next());
        let entry = self
            .producers
            .entry(batch.producer_id)
            .or_insert_with(|| ProducerEntry::new(batch.producer_epoch));
        let open_before = entry.transaction_first_offset();
        entry.update(batch);
        match (open_before, batch.content) {
            (None, _) => {
                if let Some(first_offset) = entry.transaction_first_offset() {
                    self.transactions.begin(first_offset, batch.producer_id);
                }
                None
            }
            (Some(first_offset), ProducerBatchContent::EndTransaction(end)) => {
                Some(self.transactions.complete(first_offset, batch, end.outcome))
            }
            (Some(_), ProducerBatchContent::Data { .. }) => None,
        }
    }

    /// Adds an older batch to its producer's cached batches, so that a retry of the batch is
    /// detected. Does nothing if the producer is unknown, has a different epoch, or has an empty or
    /// full cache, or if the batch does not precede the cached batches. Batches must be passed
    /// newest first.
    pub fn recall(&mut self, batch: &ProducerBatch) {
        if let Some(entry) = self.producers.get_mut(&batch.producer_id) {
            entry.recall(batch);
        }
    }

    /// Advances the state's end offset to the log end offset. This also covers batches without a
    /// producer ID, which `update` does not see.
    pub fn advance_to(&mut self, end_offset: Offset) {
        self.end_offset = self.end_offset.max(end_offset);
    }

    /// Removes the completed transactions whose markers are below the high watermark, because they
    /// no longer hold back the last stable offset.
    pub fn on_high_watermark(&mut self, high_watermark: Offset) {
        self.transactions.forget_completed_before(high_watermark);
    }

    /// Records that the log start offset has advanced. Producers are kept even if all their batches
    /// were deleted. `newest_snapshot` is the offset from which this state could be rebuilt,
    /// normally the offset of the newest remaining snapshot. It defaults to `log_start_offset`.
    pub fn on_log_start_offset(
        &mut self,
        log_start_offset: Offset,
        newest_snapshot: Option<Offset>,
    ) {
        mutant!(producers_go_with_their_records {
            self.producers.retain(|_, entry| {
                let last = entry.batches().last();
                last.is_some_and(|batch| batch.last_offset >= log_start_offset)
            });
        });
        self.transactions.forget_completed_before(log_start_offset);
        self.advance_to(log_start_offset);
        self.snapshot_offset = newest_snapshot.unwrap_or(log_start_offset);
    }

    /// Records that a snapshot has been taken at `offset`, so that [`Self::snapshot`] does not
    /// produce it again. The snapshot's file may be written later.
    pub fn on_snapshot_saved(&mut self, offset: Offset) {
        self.snapshot_offset = offset;
    }

    /// Returns a copy of this state for a log that has no snapshot file yet, so that
    /// [`Self::snapshot`] produces one.
    pub fn without_snapshot(&self) -> Self {
        Self { snapshot_offset: Offset(-1), ..self.clone() }
    }

    /// Removes the producers that have written neither a batch nor a marker for `expiration_ms`
    /// (`producer.id.expiration.ms`), unless they have an open transaction. Does nothing shortly
    /// after a [`Self::reload`].
    pub fn expire(&mut self, now_ms: i64, expiration_ms: i64) {
        // Expire nothing shortly after a reload, so that clients have time to retry. If the clock
        // has moved back, treat the reload as having happened now.
        self.reloaded_ms = self.reloaded_ms.min(now_ms);
        if now_ms.saturating_sub(self.reloaded_ms) < expiration_ms.min(RETRIES_MS_MAX) {
            return;
        }
        self.producers.retain(|_, entry| {
            entry.transaction_first_offset().is_some() || !entry.is_silent(now_ms, expiration_ms)
        });
    }

    /// Resets the state to a snapshot, or to an empty state at `log_start` if there is no snapshot.
    /// The caller must then replay the batches after that offset with [`Self::update`].
    ///
    /// Snapshots do not store completed transactions. A completed transaction whose marker precedes
    /// the snapshot is therefore kept until the marker is replicated. The replay restores the
    /// others.
    pub fn reload(
        &mut self,
        snapshot: Option<(Offset, ProducerSnapshot)>,
        log_start: Offset,
        now_ms: i64,
    ) {
        let (offset, snapshot) =
            snapshot.unwrap_or_else(|| (log_start, ProducerSnapshot::default()));
        self.producers = snapshot.producers;
        self.transactions.rewind(offset);
        for (producer_id, entry) in &mut self.producers {
            if let Some(first_offset) = entry.transaction_first_offset() {
                self.transactions.begin(first_offset, *producer_id);
            }
        }
        self.end_offset = offset;
        self.snapshot_offset = offset;
        self.reloaded_ms = now_ms;
    }

    /// Returns the offset and bytes of a snapshot of the current state, or `None` if the state's
    /// end offset has not advanced beyond the newest snapshot.
    pub fn snapshot(&self) -> Option<(Offset, Vec<u8>)> {
        if self.end_offset <= self.snapshot_offset {
            return None;
        }
        Some((self.end_offset, ProducerSnapshot::encode(&self.producers)))
    }

    /// Returns the offset after the last batch that this state reflects.
    pub const fn end_offset(&self) -> Offset {
        self.end_offset
    }

    /// Returns the first offset of the earliest transaction that is open or whose marker is not
    /// replicated yet. This offset limits the last stable offset, and can be below the log start
    /// offset.
    pub fn first_unstable_offset(&self) -> Option<Offset> {
        self.transactions.first_unstable_offset()
    }

    /// Returns the producer ID, first offset and last data offset of each open transaction. If the
    /// producer has no cached batch, the first offset also stands in for the last data offset.
    pub(crate) fn open_transactions(&self) -> Vec<(ProducerId, Offset, Offset)> {
        let open = self.producers().filter_map(|(producer_id, entry)| {
            let first_offset = entry.transaction_first_offset()?;
            let last_offset = entry.batches().last().map_or(first_offset, |it| it.last_offset);
            Some((producer_id, first_offset, last_offset))
        });
        open.collect()
    }

    /// Returns true if `snapshot` and this state agree on each producer's epoch, last sequence
    /// number and open transaction. This state must have been replayed from the records up to the
    /// snapshot's offset. Either side may lack producers that could have expired.
    pub(crate) fn confirms(&self, snapshot: &ProducerSnapshot, now_ms: i64) -> bool {
        let essentials = |entry: &ProducerEntry| {
            let last_sequence = entry.batches().last().map(|batch| batch.last_sequence);
            (entry.producer_epoch(), last_sequence, entry.transaction_first_offset())
        };
        let may_have_expired = |entry: &ProducerEntry| {
            entry.transaction_first_offset().is_none()
                && entry.last_timestamp_ms() < now_ms.saturating_sub(RETRIES_MS_MAX)
        };
        let mut ids = self.producers.keys().chain(snapshot.producers.keys());
        ids.all(|id| match (self.producers.get(id), snapshot.producers.get(id)) {
            (Some(replayed), Some(stored)) => essentials(replayed) == essentials(stored),
            (replayed, stored) => replayed.or(stored).is_none_or(may_have_expired),
        })
    }

    /// Ends the producer's open transaction without a marker. The log calls this after loading a
    /// snapshot, if compaction has removed the transaction's first and last batches.
    pub(crate) fn forget_transaction(&mut self, producer_id: ProducerId) {
        let entry = self.producers.get_mut(&producer_id);
        if let Some(first_offset) = entry.and_then(ProducerEntry::forget_transaction) {
            self.transactions.forget(first_offset);
        }
    }

    /// Returns the timestamp of the last write in the earliest open transaction, in milliseconds
    /// since the Unix epoch.
    pub fn open_transaction_ms(&self) -> Option<i64> {
        // Skip the scan of all producers in the common case that no transaction is unstable.
        self.first_unstable_offset()?;
        let open = self.producers.values().filter_map(|producer| {
            Some((producer.transaction_first_offset()?, producer.last_timestamp_ms()))
        });
        open.min().map(|(_, last_timestamp_ms)| last_timestamp_ms)
    }

    /// Returns the state of the given producer, or `None` if the producer is unknown.
    pub fn producer(&self, producer_id: ProducerId) -> Option<&ProducerEntry> {
        self.producers.get(&producer_id)
    }

    /// Returns all producers, ordered by producer ID.
    pub fn producers(&self) -> impl ExactSizeIterator<Item = (ProducerId, &ProducerEntry)> {
        self.producers.iter().map(|(id, entry)| (*id, entry))
    }
}

#[cfg(test)]
mod tests;
