//! The state that a partition keeps for one idempotent or transactional producer.
//!
//! Invariant: all cached batches belong to the producer's current epoch. A new epoch clears them.

use protocol::ids::{CoordinatorEpoch, Offset, ProducerEpoch};
use protocol::mutant;

use super::batch::{ProducerBatch, ProducerBatchContent, sequence_before};

/// The state of one producer in a partition: its epoch, its last batches and its open transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProducerEntry {
    producer_epoch: ProducerEpoch,
    coordinator_epoch: CoordinatorEpoch,
    last_timestamp_ms: i64,
    /// The time of the producer's last write, by this node's clock. Snapshots do not store this
    /// time, so `last_timestamp_ms` replaces it when a snapshot is loaded.
    seen_ms: i64,
    transaction_first_offset: Option<Offset>,
    /// The producer's most recent data batches, oldest first, for duplicate detection.
    batches: Vec<WrittenBatch>,
}

/// The metadata of an appended batch, which is cached to detect retries of the batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WrittenBatch {
    /// The sequence number of the batch's last record.
    pub last_sequence: i32,
    /// The offset of the batch's last record.
    pub last_offset: Offset,
    /// The difference between the batch's last and first offset, which equals the difference
    /// between its last and first sequence number.
    pub offset_delta: i32,
    /// The largest timestamp in the batch.
    pub timestamp_ms: i64,
}

impl WrittenBatch {
    const fn new(batch: &ProducerBatch, last_sequence: i32) -> Self {
        Self {
            last_sequence,
            last_offset: batch.last_offset,
            offset_delta: (batch.last_offset.0 - batch.base_offset.0) as i32,
            timestamp_ms: batch.timestamp_ms,
        }
    }

    /// Returns the offset of the batch's first record.
    pub fn base_offset(&self) -> Offset {
        self.last_offset.plus(-i64::from(self.offset_delta))
    }

    /// Returns the sequence number of the batch's first record.
    pub fn base_sequence(&self) -> i32 {
        sequence_before(self.last_sequence, self.offset_delta)
    }
}

impl ProducerEntry {
    /// The maximum number of batches cached per producer. An idempotent producer has at most this
    /// many requests in flight.
    pub const BATCH_COUNT_MAX: usize = 5;

    const NO_COORDINATOR_EPOCH: CoordinatorEpoch = CoordinatorEpoch(-1);

    /// Creates the state of a producer that has not written anything yet.
    pub(super) const fn new(producer_epoch: ProducerEpoch) -> Self {
        Self {
            producer_epoch,
            coordinator_epoch: Self::NO_COORDINATOR_EPOCH,
            last_timestamp_ms: -1,
            seen_ms: -1,
            transaction_first_offset: None,
            batches: Vec::new(),
        }
    }

    /// Creates the state of a producer from the fields of a snapshot entry.
    pub(super) fn from_snapshot(
        producer_epoch: ProducerEpoch,
        coordinator_epoch: CoordinatorEpoch,
        last_timestamp_ms: i64,
        transaction_first_offset: Option<Offset>,
        last_batch: Option<WrittenBatch>,
    ) -> Self {
        Self {
            producer_epoch,
            coordinator_epoch,
            last_timestamp_ms,
            seen_ms: last_timestamp_ms,
            transaction_first_offset,
            batches: last_batch.into_iter().collect(),
        }
    }

    /// Updates the producer's state with a batch or marker that is in the log.
    pub(super) fn update(&mut self, batch: &ProducerBatch) {
        if self.producer_epoch != batch.producer_epoch {
            self.producer_epoch = batch.producer_epoch;
            self.batches.clear();
        }
        self.last_timestamp_ms = batch.timestamp_ms;
        let seen_ms = batch.seen_ms;
        mutant!(markers_do_not_keep_producers: seen_ms = match batch.content {
            ProducerBatchContent::Data { .. } => seen_ms,
            ProducerBatchContent::EndTransaction(_) => -1,
        });
        self.seen_ms = self.seen_ms.max(seen_ms);
        match batch.content {
            ProducerBatchContent::Data { last_sequence, is_transactional, .. } => {
                self.remember(WrittenBatch::new(batch, last_sequence));
                if is_transactional && self.transaction_first_offset.is_none() {
                    self.transaction_first_offset = Some(batch.base_offset);
                }
            }
            ProducerBatchContent::EndTransaction(end) => {
                self.coordinator_epoch = end.coordinator_epoch;
                self.transaction_first_offset = None;
            }
        }
    }

    /// Ends the producer's open transaction without a marker, and returns the transaction's first
    /// offset.
    pub(super) const fn forget_transaction(&mut self) -> Option<Offset> {
        self.transaction_first_offset.take()
    }

    /// Returns true if the producer has not written for `expiration_ms`. If the time of its last
    /// write is in the future, that time is first reset to `now_ms`.
    pub(super) fn is_silent(&mut self, now_ms: i64, expiration_ms: i64) -> bool {
        self.seen_ms = self.seen_ms.min(now_ms);
        now_ms.saturating_sub(self.seen_ms) >= expiration_ms
    }

    /// Adds an older batch to the front of the cached batches, if the batch has the current epoch,
    /// precedes the cached batches, and the cache is neither empty nor full.
    pub(super) fn recall(&mut self, batch: &ProducerBatch) {
        let ProducerBatchContent::Data { last_sequence, .. } = batch.content else {
            return;
        };
        let first = self.batches.first();
        let is_before = first.is_some_and(|first| batch.last_offset < first.base_offset());
        let is_current = batch.producer_epoch == self.producer_epoch;
        if is_before && is_current && self.batches.len() < Self::BATCH_COUNT_MAX {
            self.batches.insert(0, WrittenBatch::new(batch, last_sequence));
        }
    }

    fn remember(&mut self, batch: WrittenBatch) {
        if self.batches.len() == Self::BATCH_COUNT_MAX {
            self.batches.remove(0);
        }
        // Grow by exactly one element to save memory. There may be very many producers, and after a
        // restart most have a single cached batch.
        self.batches.reserve_exact(1);
        self.batches.push(batch);
    }

    /// Returns the producer's current epoch.
    pub const fn producer_epoch(&self) -> ProducerEpoch {
        self.producer_epoch
    }

    /// Returns the epoch of the coordinator that wrote the producer's last marker, or -1 if there
    /// was no marker.
    pub const fn coordinator_epoch(&self) -> CoordinatorEpoch {
        self.coordinator_epoch
    }

    /// Returns the timestamp of the producer's last batch or marker, or -1 if there was none.
    pub const fn last_timestamp_ms(&self) -> i64 {
        self.last_timestamp_ms
    }

    /// Returns the first offset of the producer's open transaction in this partition, if any.
    pub const fn transaction_first_offset(&self) -> Option<Offset> {
        self.transaction_first_offset
    }

    /// Returns the producer's epoch if the producer has an open transaction.
    pub fn open_epoch(&self) -> Option<ProducerEpoch> {
        self.transaction_first_offset.map(|_| self.producer_epoch)
    }

    /// Returns the producer's cached batches of the current epoch, oldest first.
    pub fn batches(&self) -> &[WrittenBatch] {
        &self.batches
    }

    /// Returns the sequence number of the producer's last record in the current epoch, or -1 if
    /// there is no such record.
    pub fn last_sequence(&self) -> i32 {
        self.batches.last().map_or(-1, |batch| batch.last_sequence)
    }

    /// Returns true if `producer_epoch` is the current epoch and the producer has already written
    /// `sequence` or a later sequence number.
    pub(super) fn has_passed(&self, producer_epoch: ProducerEpoch, sequence: i32) -> bool {
        // Sequence numbers wrap around, so `sequence` counts as written if it is less than half of
        // the number range behind the last sequence number.
        let distance = self.last_sequence().wrapping_sub(sequence) & i32::MAX;
        producer_epoch == self.producer_epoch && distance <= i32::MAX / 2
    }

    /// Returns the cached batch that has the same epoch and sequence numbers as `batch`, if `batch`
    /// is a retry.
    pub(super) fn find_duplicate(&self, batch: &ProducerBatch) -> Option<WrittenBatch> {
        let ProducerBatchContent::Data { base_sequence, last_sequence, is_transactional } =
            batch.content
        else {
            return None;
        };
        if batch.producer_epoch != self.producer_epoch {
            return None;
        }
        let written = self.batches();
        mutant!(only_the_last_batch_is_recognized:
            written = &written[written.len().saturating_sub(1)..]);
        let written = written.iter().copied().find(|written| {
            written.base_sequence() == base_sequence && written.last_sequence == last_sequence
        })?;
        // If librdkafka aborts while a batch is in flight, it can reuse that batch's sequence
        // numbers in its next transaction. Treating the new batch as a retry would acknowledge
        // records that are never written, so a retry must belong to the open transaction.
        let open = self.transaction_first_offset;
        let is_retry = !is_transactional || open.is_some_and(|it| it <= written.base_offset());
        mutant!(aborted_batches_have_retries: is_retry = true);
        is_retry.then_some(written)
    }
}
