//! The queue of a partition's incomplete batches, which are either in flight or waiting to be sent.
//! The parent module decides when and where batches are sent, and handles the responses.
//!
//! Invariants:
//! - Batches are sent in the order of their records, even when they are retried.
//! - Within an epoch, sequence numbers have no gaps. A batch that may have been written keeps its
//!   sequence number.

use std::collections::VecDeque;
use std::mem;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use protocol::records::ProducerFields;
use tokio::time::Instant;

use super::{Completed, Entry, Mode, ProducerEpoch, RequestPart, Rules};
use crate::producer::content::Content;
use crate::producer::delivery::{Acknowledgement, Completion};
use crate::producer::failure;
use crate::{Error, Result, TopicPartition};

#[derive(Debug)]
pub(super) struct Queue {
    pub(super) partition: TopicPartition,
    /// Retries come first. The last batch may take new records.
    waiting: VecDeque<Batch>,
    sent: VecDeque<Sent>,
    backoff: QueueBackoff,
    /// Consecutive failures.
    failure_count: u32,
    /// When the last batch was begun.
    used_at: Instant,
    /// The number of records appended so far.
    record_count: u64,
    /// The epoch that the next sequence belongs to.
    producer: Option<ProducerEpoch>,
    next_sequence: i32,
    /// The producer id of the last batch that was acknowledged.
    acknowledged_id: Option<i64>,
}

#[derive(Debug)]
struct Sent {
    request: u64,
    node: i32,
    batch: Batch,
}

/// The backoff after a failure. It ends early when the leader changes.
#[derive(Debug)]
struct QueueBackoff {
    /// The leader that has failed; none if no leader was known.
    node: Option<i32>,
    until: Instant,
}

#[derive(Debug)]
pub(super) struct Batch {
    /// The number of records that were appended to the queue before this batch.
    position: u64,
    content: Content,
    /// Whether records may still be appended: it has never been sent.
    is_open: bool,
    pub(super) completion: Arc<Completion>,
    /// The indexes of the records in the completion, which the halves of a split batch share.
    pub(super) records: Range<usize>,
    pub(super) producer: Option<ProducerFields>,
    /// The expected size on the wire.
    pub(super) bytes: usize,
    buffer_bytes: usize,
    pub(super) created_at: Instant,
    pub(super) generation: u64,
    /// Attempts that count towards `retries`.
    pub(super) attempt_count: u32,
}

impl Queue {
    pub(super) const fn new(partition: TopicPartition, now: Instant) -> Self {
        Self {
            partition,
            waiting: VecDeque::new(),
            sent: VecDeque::new(),
            backoff: QueueBackoff { node: None, until: now },
            failure_count: 0,
            used_at: now,
            record_count: 0,
            producer: None,
            next_sequence: 0,
            acknowledged_id: None,
        }
    }

    /// Appends a record. Returns whether it has begun a new batch. A flushed batch still takes
    /// records until it is sent; otherwise every flush would cost a round trip.
    pub(super) fn append(
        &mut self,
        entry: &Entry<'_>,
        generation: u64,
        rules: &Rules,
        now: impl Fn() -> Instant,
    ) -> Result<bool> {
        if let Some(batch) = self.waiting.back_mut()
            && batch.is_open
            && batch.bytes + entry.bytes <= rules.batch_bytes
        {
            batch.content.append(&entry.record)?;
            batch.records.end += 1;
            batch.bytes += entry.bytes;
            batch.buffer_bytes += entry.buffer_bytes;
            self.record_count += 1;
            return Ok(false);
        }
        let mut content = Content::new(rules.compression, rules.mode == Mode::Transactional);
        content.append(&entry.record)?;
        self.used_at = now();
        self.waiting.push_back(Batch {
            position: self.record_count,
            content,
            is_open: true,
            completion: Arc::default(),
            records: 0..1,
            producer: None,
            bytes: entry.bytes,
            buffer_bytes: entry.buffer_bytes,
            created_at: self.used_at,
            generation,
            attempt_count: 0,
        });
        self.record_count += 1;
        Ok(true)
    }

    /// Takes the first batch for a request, and assigns its sequence if it needs one.
    pub(super) fn send(
        &mut self,
        request: u64,
        node: i32,
        producer: Option<ProducerEpoch>,
    ) -> Option<RequestPart> {
        let mut batch = self.waiting.pop_front()?;
        if let (Some(ProducerEpoch { id, epoch }), None) = (producer, batch.producer) {
            if self.producer != producer {
                (self.producer, self.next_sequence) = (producer, 0);
            }
            batch.producer = Some(ProducerFields { id, epoch, base_sequence: self.next_sequence });
            self.next_sequence = sequence_after(self.next_sequence, batch.records.len());
        }
        batch.is_open = false;
        batch.attempt_count += 1;
        let part = RequestPart {
            partition: self.partition.clone(),
            content: mem::take(&mut batch.content),
            record_count: batch.records.len(),
            producer: batch.producer,
        };
        self.sent.push_back(Sent { request, node, batch });
        Some(part)
    }

    /// Takes the batch of a request and gives it its bytes back; none if it has expired.
    pub(super) fn take_sent(&mut self, request: u64, content: Content) -> Option<Batch> {
        let index = self.sent.iter().position(|sent| sent.request == request)?;
        self.sent.remove(index).map(|sent| Batch { content, ..sent.batch })
    }

    pub(super) fn take_waiting(&mut self) -> VecDeque<Batch> {
        mem::take(&mut self.waiting)
    }

    pub(super) fn take_all(&mut self) -> impl Iterator<Item = Batch> {
        self.sent.drain(..).map(|sent| sent.batch).chain(self.waiting.drain(..))
    }

    pub(super) fn take_expired(&mut self, rules: &Rules, now: Instant) -> Vec<Batch> {
        let is_expired = |batch: &Batch| batch.deadline(rules) <= now;
        let mut expired = Vec::new();
        while let Some(sent) = self.sent.pop_front_if(|sent| is_expired(&sent.batch)) {
            expired.push(sent.batch);
        }
        while let Some(batch) = self.waiting.pop_front_if(|batch| is_expired(batch)) {
            expired.push(batch);
        }
        expired
    }

    /// Puts a batch back, to be retried in its turn.
    pub(super) fn put_back(&mut self, batch: Batch) {
        let index = self.waiting.partition_point(|other| other.position < batch.position);
        self.waiting.insert(index, batch);
        // A batch loses its sequence only if it was not written, so no later batch was written.
        for batch in self.waiting.iter_mut().skip_while(|batch| batch.producer.is_some()) {
            batch.producer = None;
        }
    }

    /// Backs off after a failure, longer each time.
    pub(super) fn back_off(&mut self, node: Option<i32>, rules: &Rules, now: Instant) {
        self.failure_count = self.failure_count.saturating_add(1);
        self.backoff = QueueBackoff { node, until: now + rules.backoff.delay(self.failure_count) };
    }

    pub(super) fn note_success(&mut self, producer: Option<ProducerFields>) {
        self.acknowledged_id = producer.map(|producer| producer.id);
        self.failure_count = 0;
    }

    pub(super) fn is_backing_off(&self, node: Option<i32>, now: Instant) -> bool {
        self.backoff.node == node && self.backoff.until > now
    }

    /// Whether the first batch may be sent to this node. It may follow batches in flight on the
    /// same connection, because a broker that rejects one has to reject the rest. Nothing follows a
    /// retry: a broker recognizes duplicates only among the last five batches. Nothing follows the
    /// first batch either: a broker accepts any sequence from a producer that it does not know.
    pub(super) fn may_send(&self, node: i32, producer: Option<ProducerEpoch>) -> bool {
        let is_new = self.waiting.front().is_some_and(|batch| batch.producer.is_none());
        self.sent.back().is_none_or(|last| {
            let has_sequence =
                producer.is_some() && last.batch.producer.map(ProducerEpoch::of) == producer;
            let is_known = producer.map(|producer| producer.id) == self.acknowledged_id;
            is_new && has_sequence && is_known && last.node == node && last.batch.attempt_count == 1
        })
    }

    /// When the first batch has lingered long enough.
    pub(super) fn due(&self, rules: &Rules, open_generation: u64) -> Option<Instant> {
        let batch = self.waiting.front()?;
        let is_complete = self.waiting.len() > 1
            || batch.bytes >= rules.batch_bytes
            || !batch.is_open
            || batch.generation < open_generation;
        let linger = if is_complete { Duration::ZERO } else { rules.linger };
        Some(batch.created_at + linger)
    }

    /// The times at which something may be due.
    pub(super) fn next_due(&self, rules: &Rules, open_generation: u64) -> [Option<Instant>; 3] {
        let due = self.due(rules, open_generation).map(|due| due.max(self.backoff.until));
        let sent = self.sent.front().map(|sent| sent.batch.deadline(rules));
        [due, sent, self.first().map(|batch| batch.deadline(rules))]
    }

    pub(super) fn waiting_count(&self) -> usize {
        self.waiting.len()
    }

    /// The first waiting batch.
    pub(super) fn first(&self) -> Option<&Batch> {
        self.waiting.front()
    }

    /// The last waiting batch.
    pub(super) fn last(&self) -> Option<&Batch> {
        self.waiting.back()
    }

    /// Whether an earlier batch is incomplete.
    pub(super) fn has_before(&self, batch: &Batch) -> bool {
        let sent = self.sent.front().map(|sent| &sent.batch);
        self.first().into_iter().chain(sent).any(|other| other.position < batch.position)
    }

    /// Whether a batch is incomplete, or was begun since that time.
    pub(super) fn is_used(&self, since: Instant) -> bool {
        self.used_at >= since || !self.waiting.is_empty() || !self.sent.is_empty()
    }
}

impl Batch {
    /// Two batches that together have this batch's records and sequences; none for a single record.
    /// The rejected attempt does not count.
    pub(super) fn split(&self, rules: &Rules) -> Option<[Self; 2]> {
        let count = Some(self.records.len() / 2).filter(|count| *count > 0)?;
        let [first, second] = self.content.split(count, rules.compression).ok()?;
        let half = |content, records: Range<usize>, share: fn(usize) -> usize| {
            let skipped = records.start - self.records.start;
            Self {
                position: self.position + skipped as u64,
                content,
                completion: Arc::clone(&self.completion),
                records,
                producer: self.producer.map(|producer| ProducerFields {
                    base_sequence: sequence_after(producer.base_sequence, skipped),
                    ..producer
                }),
                bytes: share(self.bytes),
                buffer_bytes: share(self.buffer_bytes),
                attempt_count: self.attempt_count - 1,
                ..*self
            }
        };
        let middle = self.records.start + count;
        Some([
            half(first, self.records.start..middle, |bytes| bytes / 2),
            half(second, middle..self.records.end, |bytes| bytes.div_ceil(2)),
        ])
    }

    pub(super) fn deadline(&self, rules: &Rules) -> Instant {
        self.created_at + rules.delivery_timeout
    }

    pub(super) fn expiry(&self, partition: &TopicPartition, now: Instant) -> Error {
        failure::expired(partition, self.records.len(), now - self.created_at)
    }

    pub(super) fn fail(self, error: Error, partition: &TopicPartition) -> Completed {
        self.complete(Err(error.at(partition, None)))
    }

    pub(super) fn complete(self, result: Result<Acknowledgement>) -> Completed {
        let Self { completion, records, buffer_bytes, generation, .. } = self;
        Completed { result, buffer_bytes, completion, records, generation }
    }
}

/// The largest sequence is followed by 0.
const fn sequence_after(sequence: i32, count: usize) -> i32 {
    sequence.wrapping_add(count as i32) & i32::MAX
}
