//! The idempotent and transactional producers of a partition: what each wrote last, so that a
//! retry is recognised and a gap refused (KIP-98), and which transactions are open, so that
//! readers of committed records know where to stop.
//!
//! Not the job of this module: offsets, files of the log, and asking the transaction coordinator
//! whether a partition takes part in a transaction (KIP-890).
//!
//! Use by the log: [`ProducerState::check`] before an append, for all its batches;
//! [`ProducerState::update`] once for each batch that has a producer, after the append and equally
//! when a log is loaded or followed; [`ProducerState::advance_to`] for every append. To load or to
//! truncate: remove what [`snapshots_out_of_range`] names, [`ProducerState::reload`] from
//! [`load_newest_snapshot`], and update with all batches from [`ProducerState::end_offset`] on.
//!
//! Invariants:
//! - What the log says is changed by `update` alone; the same batches give the same state, however
//!   they were grouped into appends.
//! - A producer with an open transaction is never forgotten, also without a batch of its own.
//! - The last five batches of a producer are recognised. A snapshot holds the last one only, so the
//!   log has the others recalled ([`ProducerState::recall`]) that a client may still send again. In
//!   Kafka they are forgotten: the producer is told of a gap, goes on in its next epoch, and writes
//!   them twice.
//! - Records that retention removes take no state along (KIP-360): producers stay until they
//!   expire.
//! - A producer expires when this node has not heard of it for long, by the node's clock. In Kafka
//!   the timestamps of its records say when, so that a retry of old records can be written twice.
//!   Here they do after a restart only, which does not know better, and not before clients have had
//!   time to send again what was not answered.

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

/// Clients give up sending a batch again sooner than this, in milliseconds, unless they are told
/// otherwise.
pub(crate) const RETRIES_MS_MAX: i64 = 5 * 60 * 1000;

/// The state of all producers of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProducerState {
    producers: BTreeMap<ProducerId, ProducerEntry>,
    transactions: Transactions,
    /// The log up to here is accounted for.
    end_offset: Offset,
    /// The end offset when the newest snapshot was taken; a new one at the same offset would hold
    /// the same.
    snapshot_offset: Offset,
    /// When the producers were last read from the disk, in milliseconds.
    reloaded_ms: i64,
}

impl From<ProducerState> for ProducerSnapshot {
    fn from(state: ProducerState) -> Self {
        Self { producers: state.producers }
    }
}

impl ProducerState {
    /// The state of an empty log that begins at `offset`; also what is left when a log is emptied,
    /// whose snapshots go as well.
    pub fn starting_at(offset: Offset) -> Self {
        Self {
            producers: BTreeMap::new(),
            transactions: Transactions::default(),
            end_offset: offset,
            snapshot_offset: offset,
            reloaded_ms: i64::MIN,
        }
    }

    /// Takes account of a batch of the log that has a producer, and returns the transaction that
    /// it completes, if any.
    ///
    /// It never fails: what is in the log is true. A marker that ends no records of this
    /// partition completes nothing.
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

    /// Has an earlier batch recognised, if its producer is known and has no other epoch by now. Of
    /// several batches the last one comes first.
    pub fn recall(&mut self, batch: &ProducerBatch) {
        if let Some(entry) = self.producers.get_mut(&batch.producer_id) {
            entry.recall(batch);
        }
    }

    /// Notes that the log now ends at `end_offset`, also when its last batches have no producer.
    pub fn advance_to(&mut self, end_offset: Offset) {
        self.end_offset = self.end_offset.max(end_offset);
    }

    /// Forgets the completed transactions whose markers are replicated: they hold the last stable
    /// offset back no more.
    pub fn on_high_watermark(&mut self, high_watermark: Offset) {
        self.transactions.forget_completed_before(high_watermark);
    }

    /// Notes that the log now starts at `log_start_offset`. Producers stay, also those whose
    /// batches are gone; `newest_snapshot` is what is left of the snapshots.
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

    /// Notes that the snapshot of this offset is in its file.
    pub fn on_snapshot_saved(&mut self, offset: Offset) {
        self.snapshot_offset = offset;
    }

    /// The same state for a log that has no snapshot of it yet.
    pub fn without_snapshot(&self) -> Self {
        Self { snapshot_offset: Offset(-1), ..self.clone() }
    }

    /// Forgets the producers that have written nothing, markers included, for `expiration_ms`
    /// (`producer.id.expiration.ms`), unless they have a transaction open.
    pub fn expire(&mut self, now_ms: i64, expiration_ms: i64) {
        // A time ahead of the clock counts as now.
        self.reloaded_ms = self.reloaded_ms.min(now_ms);
        if now_ms.saturating_sub(self.reloaded_ms) < expiration_ms.min(RETRIES_MS_MAX) {
            return;
        }
        self.producers.retain(|_, entry| {
            entry.transaction_first_offset().is_some() || !entry.is_silent(now_ms, expiration_ms)
        });
    }

    /// Starts over from a snapshot, or from nothing at the start of the log. The caller updates
    /// with what the log holds behind the snapshot.
    ///
    /// Completed transactions are not in a snapshot: those whose markers are before it are kept
    /// until they are replicated, the others are seen again.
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

    /// The snapshot to save, with its offset; none if the newest one still says it all.
    pub fn snapshot(&self) -> Option<(Offset, Vec<u8>)> {
        if self.end_offset <= self.snapshot_offset {
            return None;
        }
        Some((self.end_offset, ProducerSnapshot::encode(&self.producers)))
    }

    /// The log up to here is accounted for.
    pub const fn end_offset(&self) -> Offset {
        self.end_offset
    }

    /// The first offset of the earliest transaction that is open, or whose marker is not
    /// replicated yet; the last stable offset is not above it. It can lie before the start of the
    /// log.
    pub fn first_unstable_offset(&self) -> Option<Offset> {
        self.transactions.first_unstable_offset()
    }

    /// The producers that have a transaction open, with the offsets of its first and last record.
    pub(crate) fn open_transactions(&self) -> Vec<(ProducerId, Offset, Offset)> {
        let open = self.producers().filter_map(|(producer_id, entry)| {
            let first_offset = entry.transaction_first_offset()?;
            let last_offset = entry.batches().last().map_or(first_offset, |it| it.last_offset);
            Some((producer_id, first_offset, last_offset))
        });
        open.collect()
    }

    /// Whether a snapshot of the same offset agrees with this state, which was replayed from the
    /// records. Either may lack producers that have expired.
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

    /// Ends an open transaction without a marker, because the log has no record of it.
    pub(crate) fn forget_transaction(&mut self, producer_id: ProducerId) {
        let entry = self.producers.get_mut(&producer_id);
        if let Some(first_offset) = entry.and_then(ProducerEntry::forget_transaction) {
            self.transactions.forget(first_offset);
        }
    }

    /// The last write of the producer whose open transaction is the earliest, in milliseconds since
    /// 1970.
    pub fn open_transaction_ms(&self) -> Option<i64> {
        // Looks at all producers only if there is such a transaction.
        self.first_unstable_offset()?;
        let open = self.producers.values().filter_map(|producer| {
            Some((producer.transaction_first_offset()?, producer.last_timestamp_ms()))
        });
        open.min().map(|(_, last_timestamp_ms)| last_timestamp_ms)
    }

    /// The state of a producer.
    pub fn producer(&self, producer_id: ProducerId) -> Option<&ProducerEntry> {
        self.producers.get(&producer_id)
    }

    /// All producers, in the order of their ids.
    pub fn producers(&self) -> impl ExactSizeIterator<Item = (ProducerId, &ProducerEntry)> {
        self.producers.iter().map(|(id, entry)| (*id, entry))
    }
}

#[cfg(test)]
mod tests;
