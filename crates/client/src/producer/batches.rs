//! Decides when the batches of each partition are sent, and handles their responses. This module
//! does no I/O: the caller passes in the time, the leaders and the responses.
//!
//! Difference from Kafka's producer: without idempotence a partition has one batch in flight at a
//! time, so that retries do not reorder records.
//!
//! Invariants:
//! - Each record completes once: with its offset or with an error.
//! - A batch is sent once and retried at most `retries` times, and not after `delivery.timeout.ms`.
//! - An idempotent batch keeps its producer id, epoch and sequence while it may have been written.
//! - The epoch of a transactional producer changes only through [`Batches::set_producer`].

mod queue;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use protocol::compression::Compression;
use protocol::records::{NewRecord, ProducerFields};
use protocol::{Collect, ErrorCode};
use tokio::time::Instant;

use super::content::Content;
use super::delivery::{Acknowledgement, Completion, Failure, Slot};
use super::failure;
use crate::backoff::RetryBackoff;
use crate::{Error, Result, TopicPartition};
use queue::{Batch, Queue};

/// The properties of a producer that its batches depend on.
#[derive(Debug, Clone)]
pub(super) struct Rules {
    pub(super) batch_bytes: usize,
    pub(super) request_bytes_max: usize,
    pub(super) compression: Compression,
    pub(super) linger: Duration,
    pub(super) delivery_timeout: Duration,
    pub(super) retry_count: u32,
    pub(super) backoff: RetryBackoff,
    /// Requests that may be in flight to one node.
    pub(super) in_flight_max: usize,
    pub(super) mode: Mode,
}

/// The guarantee of a producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    Plain,
    Idempotent,
    Transactional,
}

/// A producer id with its epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ProducerEpoch {
    pub(super) id: i64,
    pub(super) epoch: i16,
}

/// A record to append.
#[derive(Debug)]
pub(super) struct Entry<'a> {
    pub(super) topic: &'a Arc<str>,
    pub(super) partition: i32,
    pub(super) record: NewRecord<'a>,
    /// The expected size on the wire.
    pub(super) bytes: usize,
    /// The share of `buffer.memory`.
    pub(super) buffer_bytes: usize,
}

/// An appended record.
#[derive(Debug)]
pub(super) struct Appended<'a> {
    pub(super) completion: &'a Arc<Completion>,
    pub(super) slot: Slot,
    /// Whether something is now due before the time that [`Batches::next_due`] last returned.
    pub(super) is_due_earlier: bool,
}

/// Batches for one node.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) id: u64,
    pub(super) node: i32,
    pub(super) parts: Vec<RequestPart>,
}

/// A batch in a request, which owns its bytes until the response is handled.
#[derive(Debug)]
pub(super) struct RequestPart {
    pub(super) partition: TopicPartition,
    pub(super) content: Content,
    pub(super) record_count: usize,
    pub(super) producer: Option<ProducerFields>,
}

/// The result of each batch of a request.
pub(super) type Response = BTreeMap<TopicPartition, Result<Acknowledgement>>;

/// The leader of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Leader {
    Unknown,
    /// It is known, but cannot be sent the partition's batches yet.
    NotReady,
    Ready(i32),
}

/// A batch whose result is final. Report it, then pass it to [`Batches::forget`].
#[derive(Debug)]
pub(super) struct Completed {
    pub(super) result: Result<Acknowledgement>,
    pub(super) buffer_bytes: usize,
    completion: Arc<Completion>,
    /// The indexes of its records in the completion.
    records: Range<usize>,
    generation: u64,
}

/// The consequences of a response.
#[derive(Debug, Default)]
pub(super) struct Handled {
    pub(super) completed: Vec<Completed>,
    /// Failures after which a batch is retried.
    pub(super) warnings: Vec<String>,
}

/// All incomplete batches.
#[derive(Debug)]
pub(super) struct Batches {
    rules: Rules,
    queues: BTreeMap<Arc<str>, BTreeMap<i32, Queue>>,
    /// Requests in flight, by node.
    in_flight: BTreeMap<i32, usize>,
    request_count: u64,
    identity: Identity,
    /// Incremented by each flush.
    generation: u64,
    /// Batches of earlier generations do not linger.
    open_generation: u64,
    /// The number of incomplete batches, by generation.
    incomplete: BTreeMap<u64, usize>,
    /// The last result of [`Self::next_due`], lowered by later appends.
    next_due: Option<Instant>,
    /// Whether a batch with an invalid record is split instead of failing as a whole.
    pub(super) isolates_invalid_records: bool,
}

/// The producer id and epoch of new batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Identity {
    /// To be requested from this time on.
    Due(Instant),
    /// Requested, or not needed.
    Absent,
    Known(ProducerEpoch),
}

impl Batches {
    pub(super) const fn new(rules: Rules, now: Instant) -> Self {
        let identity = match rules.mode {
            Mode::Idempotent => Identity::Due(now),
            Mode::Plain | Mode::Transactional => Identity::Absent,
        };
        Self {
            rules,
            queues: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            request_count: 0,
            identity,
            generation: 0,
            open_generation: 0,
            incomplete: BTreeMap::new(),
            next_due: None,
            isolates_invalid_records: false,
        }
    }

    /// Encodes a record into its partition's open batch, or into a new one. `now` is called only
    /// when a batch begins or becomes full.
    pub(super) fn append(
        &mut self,
        entry: &Entry<'_>,
        now: impl Fn() -> Instant,
    ) -> Result<Appended<'_>> {
        let Entry { topic, partition, .. } = *entry;
        let queue = self.queues.entry(Arc::clone(topic)).or_default().entry(partition);
        let queue =
            queue.or_insert_with(|| Queue::new(TopicPartition::new(&**topic, partition), now()));
        let has_begun = queue.append(entry, self.generation, &self.rules, &now)?;
        if has_begun {
            *self.incomplete.entry(self.generation).or_default() += 1;
        }
        let batch = queue.last().expect("a record was appended");
        let mut is_due_earlier = false;
        // Behind a complete batch, the queue is waiting for a response, a backoff or a leader.
        let waiting_count = queue.waiting_count() - usize::from(has_begun);
        if (has_begun || batch.bytes >= self.rules.batch_bytes) && waiting_count <= 1 {
            let due = queue.due(&self.rules, self.open_generation);
            is_due_earlier = self.next_due.is_none() || due < self.next_due;
            if is_due_earlier {
                self.next_due = due;
            }
        }
        let timestamp = entry.record.timestamp_ms;
        let slot = Slot { partition, index: batch.records.end - 1, timestamp };
        Ok(Appended { completion: &batch.completion, slot, is_due_earlier })
    }

    /// Makes all records so far due. Returns the argument for [`Self::is_flushed`].
    pub(super) const fn flush(&mut self) -> u64 {
        self.generation += 1;
        self.generation - 1
    }

    /// Notes that the result of a batch has been reported.
    pub(super) fn forget(&mut self, batch: &Completed) {
        if let Some(count) = self.incomplete.get_mut(&batch.generation) {
            *count -= 1;
            if *count == 0 {
                self.incomplete.remove(&batch.generation);
            }
        }
    }

    /// Whether an idempotent producer has to request a producer id now. The response goes to
    /// [`Self::handle_producer_id`].
    pub(super) fn wants_producer_id(&mut self, now: Instant) -> bool {
        let is_wanted = matches!(self.identity, Identity::Due(due) if due <= now);
        if is_wanted && !self.is_empty() {
            self.identity = Identity::Absent;
            return true;
        }
        false
    }

    /// Nothing can be sent without a producer id, so a permanent error fails all waiting records.
    pub(super) fn handle_producer_id(
        &mut self,
        response: Result<ProducerEpoch>,
        now: Instant,
    ) -> Vec<Completed> {
        match response {
            Ok(producer) => self.identity = Identity::Known(producer),
            Err(error) => {
                self.identity = Identity::Due(now + self.rules.backoff.range.initial);
                if !error.is_retriable() {
                    return self.fail_waiting(&failure::of_idempotence(error), |_| true, now);
                }
            }
        }
        Vec::new()
    }

    /// Sets the epoch of a transactional producer. Nothing is sent without one.
    pub(super) fn set_producer(&mut self, producer: Option<ProducerEpoch>) {
        self.identity = producer.map_or(Identity::Absent, Identity::Known);
    }

    /// Fails the batches that are not in flight, in the affected partitions.
    pub(super) fn fail_waiting(
        &mut self,
        error: &Error,
        is_affected: impl Fn(&TopicPartition) -> bool,
        now: Instant,
    ) -> Vec<Completed> {
        let mut completed = Vec::new();
        for queue in queues(&mut self.queues).filter(|queue| is_affected(&queue.partition)) {
            for batch in queue.take_waiting() {
                self.identity.bump(batch.producer, &self.rules, now);
                completed.push(batch.fail(error.clone(), &queue.partition));
            }
        }
        completed
    }

    /// Fails all batches, in flight or not. The producer must not send afterwards.
    pub(super) fn fail_all(&mut self, error: &Error) -> Vec<Completed> {
        let mut completed = Vec::new();
        for queue in queues(&mut self.queues) {
            let partition = queue.partition.clone();
            completed.extend(queue.take_all().map(|batch| batch.fail(error.clone(), &partition)));
        }
        completed
    }

    /// The requests that are due, at most one for each node, and the topics that have a due batch
    /// without a leader. No batch lingers while the buffer is exhausted.
    pub(super) fn requests(
        &mut self,
        now: Instant,
        is_exhausted: bool,
        mut leader_of: impl FnMut(&TopicPartition) -> Leader,
    ) -> (Vec<Request>, Vec<String>) {
        let mut leaderless = Vec::new();
        self.open_generation = self.generation + u64::from(is_exhausted);
        let producer = match self.identity {
            Identity::Known(producer) => Some(producer),
            _ if self.rules.mode == Mode::Plain => None,
            _ => return (Vec::new(), leaderless),
        };
        let due = queues(&mut self.queues).filter(|queue| {
            queue.due(&self.rules, self.open_generation).is_some_and(|due| due <= now)
        });
        let mut due: Vec<_> = due.collect();
        // The oldest first, so that no partition starves when requests are full.
        due.sort_by_key(|queue| queue.first().map(|batch| batch.created_at));
        let mut requests = BTreeMap::<i32, (usize, Request)>::new();
        for queue in due {
            let node = match leader_of(&queue.partition) {
                Leader::Unknown => None,
                Leader::NotReady => continue,
                Leader::Ready(node) => Some(node),
            };
            if queue.is_backing_off(node, now) {
                continue;
            }
            let Some(node) = node else {
                queue.back_off(None, &self.rules, now);
                leaderless.push(queue.partition.topic.clone());
                continue;
            };
            let is_busy = self.in_flight.get(&node) >= Some(&self.rules.in_flight_max);
            if is_busy || !queue.may_send(node, producer) {
                continue;
            }
            let (bytes, request) = requests.entry(node).or_insert_with(|| {
                self.request_count += 1;
                (0, Request { id: self.request_count, node, parts: Vec::new() })
            });
            let size = queue.first().map_or(0, |batch| batch.bytes);
            if *bytes > 0 && *bytes + size > self.rules.request_bytes_max {
                continue;
            }
            *bytes += size;
            request.parts.extend(queue.send(request.id, node, producer));
        }
        for node in requests.keys() {
            *self.in_flight.entry(*node).or_default() += 1;
        }
        let requests = requests.into_values().map(|(_, request)| request);
        (requests.collect(), leaderless)
    }

    pub(super) fn handle_response(
        &mut self,
        request: Request,
        mut response: Response,
        now: Instant,
    ) -> Handled {
        if let Some(count) = self.in_flight.get_mut(&request.node) {
            *count -= 1;
        }
        let mut handled = Handled::default();
        for RequestPart { partition, content, .. } in request.parts {
            let topic = self.queues.get_mut(partition.topic.as_str());
            let Some(queue) = topic.and_then(|topic| topic.get_mut(&partition.partition)) else {
                continue;
            };
            // The batch may have expired meanwhile.
            let Some(batch) = queue.take_sent(request.id, content) else {
                continue;
            };
            match response.remove(&partition).unwrap_or_else(|| Err(failure::missing(&partition))) {
                Ok(acknowledgement) => {
                    queue.note_success(batch.producer);
                    handled.completed.push(batch.complete(Ok(acknowledgement)));
                }
                Err(error) => {
                    self.handle_error(&partition, (request.node, batch), error, now, &mut handled);
                }
            }
        }
        handled
    }

    /// Retries, splits or fails a batch.
    fn handle_error(
        &mut self,
        partition: &TopicPartition,
        (node, mut batch): (i32, Batch),
        error: Error,
        now: Instant,
        handled: &mut Handled,
    ) {
        let topic = self.queues.get_mut(partition.topic.as_str());
        let queue = topic.and_then(|topic| topic.get_mut(&partition.partition));
        let queue = queue.expect("the batch came from this queue");
        let code = error.code().unwrap_or(ErrorCode::NONE);
        let retries_left = self.rules.retry_count.saturating_sub(batch.attempt_count);
        if code == ErrorCode::DUPLICATE_SEQUENCE_NUMBER {
            // An earlier attempt was written, and the broker no longer knows its offset.
            return handled.completed.push(batch.complete(Ok(Acknowledgement::UNKNOWN)));
        }
        let is_invalid = matches!(code, ErrorCode::INVALID_RECORD | ErrorCode::INVALID_TIMESTAMP);
        if (code == ErrorCode::MESSAGE_TOO_LARGE || (is_invalid && self.isolates_invalid_records))
            && let Some(halves) = batch.split(&self.rules)
        {
            *self.incomplete.entry(batch.generation).or_default() += 1;
            protocol::mutant!(flushes_do_not_wait_for_split_batches {
                self.incomplete.remove(&batch.generation);
            });
            halves.into_iter().for_each(|half| queue.put_back(half));
            return handled.warnings.push(failure::warning(&error, partition, retries_left));
        }
        let is_out_of_order = batch.producer.is_some()
            && matches!(
                code,
                ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER | ErrorCode::UNKNOWN_PRODUCER_ID
            );
        let is_old = batch.producer.is_some_and(|producer| !self.identity.is_of(producer));
        if is_out_of_order && (is_old || queue.has_before(&batch)) {
            // An earlier batch was rejected or has expired, so this batch could not be written.
            batch.attempt_count -= 1;
            batch.producer = batch.producer.filter(|_| !is_old);
            return queue.put_back(batch);
        }
        // A transaction cannot restart its sequences: earlier records may have been lost.
        let is_restarted = is_out_of_order && self.rules.mode == Mode::Idempotent;
        let is_retriable = error.is_retriable() || is_restarted;
        let is_expired = batch.deadline(&self.rules) <= now;
        let is_retried =
            is_retriable && !is_expired && batch.attempt_count <= self.rules.retry_count;
        if is_restarted || !is_retried {
            // The next batch cannot continue this batch's sequence.
            self.identity.bump(batch.producer, &self.rules, now);
        }
        if !is_retried {
            let has_timed_out = is_retriable && is_expired;
            let error = if has_timed_out { batch.expiry(partition, now) } else { error };
            return handled.completed.push(batch.fail(error, partition));
        }
        if is_restarted {
            // The broker has lost the state of this producer.
            batch.producer = None;
        }
        handled.warnings.push(failure::warning(&error, partition, retries_left));
        if !queue.has_before(&batch) {
            queue.back_off(Some(node), &self.rules, now);
        }
        queue.put_back(batch);
    }

    /// Fails the batches that have reached `delivery.timeout.ms`, in flight or not.
    pub(super) fn expire(&mut self, now: Instant) -> Vec<Completed> {
        let mut completed = Vec::new();
        for queue in queues(&mut self.queues) {
            for batch in queue.take_expired(&self.rules, now) {
                self.identity.bump(batch.producer, &self.rules, now);
                let error = batch.expiry(&queue.partition, now);
                completed.push(batch.fail(error, &queue.partition));
            }
        }
        completed
    }

    /// The next time after `now` at which work is due, unless a response arrives first.
    pub(super) fn next_due(&mut self, now: Instant) -> Option<Instant> {
        let identity = match self.identity {
            Identity::Due(due) => Some(due),
            Identity::Absent | Identity::Known(..) => None,
        };
        let due = queues(&mut self.queues)
            .flat_map(|queue| queue.next_due(&self.rules, self.open_generation));
        self.next_due = due.chain([identity]).flatten().filter(|due| *due > now).min();
        self.next_due
    }

    /// Whether all records from before that flush have completed.
    pub(super) fn is_flushed(&self, flush: u64) -> bool {
        self.incomplete.range(..=flush).next().is_none()
    }

    /// Whether all records have completed.
    pub(super) fn is_empty(&self) -> bool {
        self.incomplete.is_empty()
    }

    /// The number of a partition's batches that wait to be sent.
    pub(super) fn waiting_count(&self, topic: &str, partition: i32) -> usize {
        let queue = self.queues.get(topic).and_then(|topic| topic.get(&partition));
        queue.map_or(0, Queue::waiting_count)
    }

    /// The topics with batches that are incomplete, or were begun since that time.
    pub(super) fn topics(&self, since: Instant) -> Vec<String> {
        let topics = self.queues.iter();
        let used = topics.filter(|(_, queues)| queues.values().any(|queue| queue.is_used(since)));
        used.map(|(topic, _)| topic.to_string()).collect()
    }
}

impl Request {
    /// The response in which all batches have the same result.
    pub(super) fn response(&self, result: &Result<Acknowledgement>) -> Response {
        self.parts.iter().map(|part| (part.partition.clone(), result.clone())).collect_map()
    }
}

impl Completed {
    pub(super) fn failure(&self) -> Option<Failure> {
        let error = self.result.as_ref().err()?.clone();
        Some(Failure {
            completion: Arc::clone(&self.completion),
            records: self.records.clone(),
            error,
        })
    }

    /// Calls the callbacks and wakes the futures of the batch's records.
    pub(super) fn report(&self) {
        self.completion.complete(self.records.clone(), &self.result);
    }
}

impl ProducerEpoch {
    const fn of(ProducerFields { id, epoch, .. }: ProducerFields) -> Self {
        Self { id, epoch }
    }
}

impl Identity {
    /// Moves an idempotent producer to the next epoch (KIP-360), unless the failed batch had an
    /// earlier epoch or none. Each partition then restarts at sequence 0.
    fn bump(&mut self, failed: Option<ProducerFields>, rules: &Rules, now: Instant) {
        if let Some(producer) = failed
            && self.is_of(producer)
            && rules.mode == Mode::Idempotent
        {
            *self = match producer.epoch.checked_add(1) {
                Some(epoch) => Self::Known(ProducerEpoch { id: producer.id, epoch }),
                None => Self::Due(now),
            };
        }
    }

    fn is_of(self, producer: ProducerFields) -> bool {
        self == Self::Known(ProducerEpoch::of(producer))
    }
}

fn queues(
    topics: &mut BTreeMap<Arc<str>, BTreeMap<i32, Queue>>,
) -> impl Iterator<Item = &mut Queue> {
    topics.values_mut().flat_map(BTreeMap::values_mut)
}

#[cfg(test)]
pub(super) mod tests;
