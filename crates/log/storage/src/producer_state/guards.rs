//! Guards of transactional writes (KIP-890): a batch belongs to the transaction that it was sent
//! in, and to no later one.
//!
//! The first batch of a transaction waits until the transaction coordinator has said that the
//! partition takes part. Meanwhile the transaction may end, and the next may begin. So a write asks
//! for a guard before it waits, and brings it to the append. A guard is valid from then on until
//! the marker of the transaction is in the log.
//!
//! Not the job of this file: asking the coordinator.
//!
//! Departs from Kafka, which forgets a guard with the first batch and asks for none while a
//! transaction is open: a batch that comes late joins the next one there if its sequence number
//! fits.

use std::collections::BTreeMap;

use protocol::ids::{ProducerEpoch, ProducerId};
use protocol::mutant;

use super::{AppendOrigin, ProducerBatch, ProducerBatchContent, ProducerState, RefusedBatch};

/// Names a transaction of a producer as one log knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TransactionGuard(u64);

/// A transactional batch that is about to be appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TransactionalWrite {
    /// The producer.
    pub producer_id: ProducerId,
    /// Its incarnation.
    pub producer_epoch: ProducerEpoch,
    /// The sequence number of the first record.
    pub base_sequence: i32,
    /// Whether each transaction has an epoch of its own (`transaction.version` 2).
    pub bumps_epoch: bool,
}

/// The transaction that a write belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GuardedTransaction {
    /// Goes with the append.
    pub guard: TransactionGuard,
    /// Whether the log has a batch of it: then its coordinator knows of the partition.
    pub is_ongoing: bool,
}

/// The guards of a log. They do not outlive it.
#[derive(Debug, Default)]
pub(crate) struct TransactionGuards {
    guarded: BTreeMap<ProducerId, Guarded>,
    /// Counts the guards.
    drawn: u64,
}

#[derive(Debug)]
struct Guarded {
    guard: TransactionGuard,
    producer_epoch: ProducerEpoch,
    bumps_epoch: bool,
    /// The lowest sequence number that a guard was asked for with; none once a batch is written.
    lowest_sequence: Option<i32>,
    /// When a guard was last asked for, in milliseconds.
    asked_ms: i64,
}

impl TransactionGuards {
    /// The guard of the transaction that a batch belongs to if it is sent now.
    ///
    /// # Errors
    /// When a later incarnation of the producer has written already.
    pub(crate) fn guard(
        &mut self,
        write: &TransactionalWrite,
        producers: &ProducerState,
        now_ms: i64,
    ) -> Result<GuardedTransaction, RefusedBatch> {
        let TransactionalWrite { producer_id, producer_epoch, base_sequence, .. } = *write;
        let entry = producers.producer(producer_id);
        if let Some(entry) = entry.filter(|entry| producer_epoch < entry.producer_epoch()) {
            let current_epoch = entry.producer_epoch();
            return Err(RefusedBatch::InvalidProducerEpoch {
                producer_id,
                producer_epoch,
                current_epoch,
            });
        }
        let is_ongoing = entry.is_some_and(|entry| {
            entry.transaction_first_offset().is_some() && entry.producer_epoch() == producer_epoch
        });
        let guarded = self.guarded.entry(producer_id).or_insert_with(|| {
            self.drawn += 1;
            Guarded {
                guard: TransactionGuard(self.drawn),
                producer_epoch,
                bumps_epoch: write.bumps_epoch,
                lowest_sequence: None,
                asked_ms: now_ms,
            }
        });
        if producer_epoch > guarded.producer_epoch {
            guarded.producer_epoch = producer_epoch;
            guarded.bumps_epoch = write.bumps_epoch;
            guarded.lowest_sequence = None;
        }
        // A repetition that comes late is answered, and never appended.
        let is_written = entry.is_some_and(|entry| entry.has_passed(producer_epoch, base_sequence));
        if !is_ongoing && !is_written && producer_epoch == guarded.producer_epoch {
            // In an epoch of its own a transaction begins with 0 (KAFKA-18202). That of a known
            // producer is checked against its last epoch.
            let first = if write.bumps_epoch && entry.is_none() { 0 } else { base_sequence };
            let lowest = guarded.lowest_sequence.unwrap_or(first);
            guarded.lowest_sequence = Some(lowest.min(base_sequence));
        }
        guarded.asked_ms = now_ms;
        Ok(GuardedTransaction { guard: guarded.guard, is_ongoing })
    }

    /// Whether batches that have passed [`ProducerState::check`] may be appended with this guard.
    ///
    /// # Errors
    /// When the transaction is over; also when an earlier batch was to begin it. That one comes
    /// again, and would be out of order for ever behind this one.
    pub(crate) fn check(
        &self,
        guard: TransactionGuard,
        batches: &[ProducerBatch],
        origin: AppendOrigin,
    ) -> Result<(), RefusedBatch> {
        mutant!(late_batches_join_the_next_transaction { return Ok(()) });
        for batch in batches {
            let producer_id = batch.producer_id;
            let guarded = self.guarded.get(&producer_id).filter(|guarded| guarded.guard == guard);
            let guarded = guarded.ok_or(RefusedBatch::TransactionOver { producer_id })?;
            let ProducerBatchContent::Data { base_sequence, .. } = batch.content else {
                continue;
            };
            if origin == AppendOrigin::Client
                && batch.producer_epoch == guarded.producer_epoch
                && let Some(expected_sequence) = guarded.lowest_sequence
                && base_sequence > expected_sequence
            {
                return Err(RefusedBatch::OutOfOrderSequence {
                    producer_id,
                    base_sequence,
                    expected_sequence,
                });
            }
        }
        Ok(())
    }

    /// Takes account of a batch that was appended.
    pub(crate) fn on_appended(&mut self, batch: &ProducerBatch) {
        let Some(guarded) = self.guarded.get_mut(&batch.producer_id) else {
            return;
        };
        match batch.content {
            ProducerBatchContent::Data { .. } => guarded.lowest_sequence = None,
            ProducerBatchContent::EndTransaction(_) => {
                // A marker that bumps the epoch has that of the next transaction, which may have
                // asked for its guard already.
                let is_of_the_last = guarded.bumps_epoch
                    && guarded.producer_epoch == batch.producer_epoch
                    && guarded.lowest_sequence.is_some();
                if !is_of_the_last {
                    self.guarded.remove(&batch.producer_id);
                }
            }
        }
    }

    /// Forgets guards that were asked for `expiration_ms` ago, unless the transaction is open.
    pub(crate) fn expire(&mut self, producers: &ProducerState, now_ms: i64, expiration_ms: i64) {
        self.guarded.retain(|id, guarded| {
            let entry = producers.producer(*id);
            entry.is_some_and(|entry| entry.transaction_first_offset().is_some())
                || now_ms.saturating_sub(guarded.asked_ms) < expiration_ms
        });
    }
}
