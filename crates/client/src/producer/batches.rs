//! Records that wait to be sent: batches by partition, when they are due, and what follows from the
//! answer to each. A pure core: it is given the time, the leaders and the answers.
//!
//! Departure from Kafka's producer: without idempotence a partition has one batch under way at a
//! time, so that records keep their order when one is sent again.
//!
//! Invariants:
//! - Each record ends once: with its offset or with an error.
//! - A batch is sent once and `retries` times more at most, and not after `delivery.timeout.ms`.
//! - An idempotent batch keeps its producer id, epoch and sequence while it may have been written.

mod queue;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use krafka::Record;
use protocol::ErrorCode;
use protocol::records::ProducerFields;
use tokio::time::Instant;

use super::refusal::Refusal;
use crate::backoff::Backoff;
use crate::exception::Exception;
use crate::reader::Partition;
use queue::{Batch, Queue};

/// The properties of a producer that its batches depend on.
#[derive(Debug, Clone)]
pub(super) struct Rules {
    pub(super) batch_bytes: usize,
    pub(super) request_bytes_max: usize,
    pub(super) linger: Duration,
    pub(super) delivery_timeout: Duration,
    /// Number of repetitions of a batch.
    pub(super) retry_count: u32,
    pub(super) backoff: Backoff,
    /// Requests to one node that are under way at a time.
    pub(super) in_flight_max: usize,
    pub(super) is_idempotent: bool,
}

/// Batches for one node.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) id: u64,
    pub(super) node: i32,
    pub(super) parts: Vec<RequestPart>,
}

/// A batch as it is sent.
#[derive(Debug)]
pub(super) struct RequestPart {
    pub(super) partition: Partition,
    pub(super) records: Arc<Vec<Record>>,
    pub(super) producer: Option<ProducerFields>,
}

/// The offset of the first record of each batch, -1 if it is not known, or why it was refused.
pub(super) type Answer = BTreeMap<Partition, Result<i64, Refusal>>;

/// The node that leads a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Leader {
    Unknown,
    /// It is known, and not connected yet.
    Connecting,
    Connected(i32),
}

/// Records that have ended.
#[derive(Debug)]
pub(super) struct Ended<D> {
    pub(super) partition: Partition,
    pub(super) kept: Vec<D>,
    /// The offset of the first, or -1.
    pub(super) outcome: Result<i64, Exception>,
    pub(super) generation: u64,
}

/// All batches that have not ended. `D` is what is kept of each record for its end.
#[derive(Debug)]
pub(super) struct Batches<D> {
    rules: Rules,
    queues: BTreeMap<Partition, Queue<D>>,
    /// Requests under way, by node.
    in_flight: BTreeMap<i32, usize>,
    request_count: u64,
    identity: Identity,
    /// Counted up by each flush.
    generation: u64,
    /// Batches of earlier generations do not wait for more records.
    open_generation: u64,
    /// Batches that have not ended, by generation.
    unended: BTreeMap<u64, usize>,
}

/// The producer id and epoch of an idempotent producer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Identity {
    /// Asked for from this time on.
    Due(Instant),
    Asked,
    Known(i64, i16),
}

/// The consequences of an answer.
#[derive(Debug)]
pub(super) struct Taken<D> {
    pub(super) ended: Vec<Ended<D>>,
    /// Refusals after which a batch is sent again.
    pub(super) warnings: Vec<String>,
}

impl<D> Batches<D> {
    pub(super) const fn new(rules: Rules, now: Instant) -> Self {
        Self {
            rules,
            queues: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            request_count: 0,
            identity: Identity::Due(now),
            generation: 0,
            open_generation: 0,
            unended: BTreeMap::new(),
        }
    }

    /// Adds a record that takes so many bytes on the wire. Returns whether something may be due
    /// earlier than before.
    pub(super) fn append(
        &mut self,
        partition: Partition,
        (record, kept): (Record, D),
        bytes: usize,
        now: Instant,
    ) -> bool {
        let queue = self.queues.entry(partition).or_insert_with(|| Queue::new(now));
        queue.note_append(now);
        if let Some(batch) = queue.open_batch(bytes, self.generation, &self.rules) {
            batch.push(record, kept, bytes);
            return batch.bytes >= self.rules.batch_bytes;
        }
        queue.begin_batch(self.generation, now).push(record, kept, bytes);
        *self.unended.entry(self.generation).or_default() += 1;
        true
    }

    /// Sends all records so far without waiting for more. Returns the number that
    /// [`Self::is_flushed`] takes.
    pub(super) const fn flush(&mut self) -> u64 {
        self.generation += 1;
        self.generation - 1
    }

    /// Notes that the records of an ended batch have been reported.
    pub(super) fn forget(&mut self, generation: u64) {
        if let Some(count) = self.unended.get_mut(&generation) {
            *count -= 1;
            if *count == 0 {
                self.unended.remove(&generation);
            }
        }
    }

    /// Whether all records from before that flush have ended.
    pub(super) fn is_flushed(&self, flush: u64) -> bool {
        self.unended.range(..=flush).next().is_none()
    }

    /// Number of batches that wait to be sent to a partition.
    pub(super) fn waiting_count(&self, partition: &Partition) -> usize {
        self.queues.get(partition).map_or(0, Queue::waiting_count)
    }

    /// The topics of the records that came since then or have not ended.
    pub(super) fn topics(&self, since: Instant) -> Vec<String> {
        let queues = self.queues.iter();
        let used = queues.filter(|(_, queue)| queue.is_used(since));
        let mut topics: Vec<_> = used.map(|((topic, _), _)| topic.clone()).collect();
        topics.dedup();
        topics
    }

    /// Whether a producer id is to be asked for now. [`Self::take_identity`] takes the answer.
    pub(super) fn wants_identity(&mut self, now: Instant) -> bool {
        let is_due = matches!(self.identity, Identity::Due(due) if due <= now);
        let is_wanted = is_due && self.rules.is_idempotent && !self.unended.is_empty();
        if is_wanted {
            self.identity = Identity::Asked;
        }
        is_wanted
    }

    /// Takes the producer id and epoch. Without one nothing can be sent: all waiting records end
    /// with a refusal that is final.
    pub(super) fn take_identity(
        &mut self,
        answer: Result<(i64, i16), Refusal>,
        now: Instant,
    ) -> Vec<Ended<D>> {
        let refusal = match answer {
            Ok((id, epoch)) => {
                self.identity = Identity::Known(id, epoch);
                return Vec::new();
            }
            Err(refusal) => refusal,
        };
        self.identity = Identity::Due(now + self.rules.backoff.first);
        match refusal.code.is_retriable() {
            true => Vec::new(),
            false => self.refuse(&refusal, |_| true, now),
        }
    }

    /// Ends the waiting records of partitions that cannot be written to.
    pub(super) fn refuse(
        &mut self,
        refusal: &Refusal,
        is_concerned: impl Fn(&Partition) -> bool,
        now: Instant,
    ) -> Vec<Ended<D>> {
        let mut ended = Vec::new();
        for (partition, queue) in &mut self.queues {
            if !is_concerned(partition) {
                continue;
            }
            for batch in queue.take_waiting() {
                renew(&mut self.identity, batch.producer, now);
                ended.push(batch.end(partition, Err(refusal.exception(&partition.0))));
            }
        }
        ended
    }

    /// The requests that are due, and the topics of partitions that should be sent to and have no
    /// leader. There may be more when there are some. While the buffer is exhausted no batch waits
    /// for more records.
    pub(super) fn requests(
        &mut self,
        now: Instant,
        is_exhausted: bool,
        mut leader_of: impl FnMut(&Partition) -> Leader,
    ) -> (Vec<Request>, Vec<String>) {
        let mut leaderless = Vec::new();
        if self.rules.is_idempotent && !matches!(self.identity, Identity::Known(..)) {
            return (Vec::new(), leaderless);
        }
        self.open_generation = self.generation + u64::from(is_exhausted);
        let queues = self.queues.iter_mut();
        let due = queues.filter(|(_, queue)| {
            queue.due(&self.rules, self.open_generation).is_some_and(|due| due <= now)
        });
        let mut due: Vec<_> = due.collect();
        // The oldest first: where not all have room, none is passed over for ever.
        due.sort_by_key(|(_, queue)| queue.first().map(Batch::created_at));
        let mut requests = BTreeMap::<i32, (usize, Request)>::new();
        for (partition, queue) in due {
            let node = match leader_of(partition) {
                Leader::Unknown => None,
                Leader::Connecting => continue,
                Leader::Connected(node) => Some(node),
            };
            if queue.is_paused(node, now) {
                continue;
            }
            let Some(node) = node else {
                queue.pause(None, &self.rules, now);
                leaderless.push(partition.0.clone());
                continue;
            };
            let is_busy = self.in_flight.get(&node) >= Some(&self.rules.in_flight_max);
            if is_busy || !queue.may_send(node, self.identity) {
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
            request.parts.extend(queue.send(partition, (request.id, node), self.identity));
        }
        for node in requests.keys() {
            *self.in_flight.entry(*node).or_default() += 1;
        }
        let requests = requests.into_values().map(|(_, request)| request);
        (requests.collect(), leaderless)
    }

    /// Takes the answer to a request.
    pub(super) fn take_answer(
        &mut self,
        request: Request,
        mut answer: Answer,
        now: Instant,
    ) -> Taken<D> {
        if let Some(count) = self.in_flight.get_mut(&request.node) {
            *count -= 1;
        }
        let mut taken = Taken { ended: Vec::new(), warnings: Vec::new() };
        for RequestPart { partition, .. } in request.parts {
            let Some(queue) = self.queues.get_mut(&partition) else {
                continue;
            };
            // None if the batch has expired meanwhile.
            let Some(batch) = queue.take_sent(request.id) else {
                continue;
            };
            let missing = || Err(Refusal::from(ErrorCode(-1)));
            match answer.remove(&partition).unwrap_or_else(missing) {
                Ok(offset) => {
                    queue.note_success();
                    taken.ended.push(batch.end(&partition, Ok(offset)));
                }
                Err(refusal) => {
                    let batch = (request.node, batch);
                    self.take_refusal(&partition, batch, &refusal, now, &mut taken);
                }
            }
        }
        taken
    }

    /// Decides what becomes of a batch that a node has refused.
    fn take_refusal(
        &mut self,
        partition: &Partition,
        (node, mut batch): (i32, Batch<D>),
        refusal: &Refusal,
        now: Instant,
        taken: &mut Taken<D>,
    ) {
        let Some(queue) = self.queues.get_mut(partition) else {
            return;
        };
        let code = refusal.code;
        let retries_left = self.rules.retry_count.saturating_sub(batch.attempt_count);
        if code == ErrorCode::DUPLICATE_SEQUENCE_NUMBER {
            // It was written the first time, and the node does not know any more where.
            return taken.ended.push(batch.end(partition, Ok(-1)));
        }
        if code == ErrorCode::MESSAGE_TOO_LARGE && batch.records.len() > 1 {
            *self.unended.entry(batch.generation).or_default() += 1;
            queue.put_back_halves(batch);
            return taken.warnings.push(refusal.warning(partition, retries_left));
        }
        let is_out_of_order = batch.producer.is_some()
            && matches!(
                code,
                ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER | ErrorCode::UNKNOWN_PRODUCER_ID
            );
        let is_old = batch.producer.is_some_and(|producer| !self.identity.is_of(producer));
        if is_out_of_order && (is_old || queue.has_before(&batch)) {
            // An earlier batch was refused or has expired, so that this one could not be written.
            batch.attempt_count -= 1;
            batch.producer = batch.producer.filter(|_| !is_old);
            return queue.put_back(batch);
        }
        let is_retriable = code.is_retriable() || is_out_of_order;
        let is_over = batch.deadline(&self.rules) <= now;
        let is_sent_again =
            is_retriable && !is_over && batch.attempt_count <= self.rules.retry_count;
        if is_out_of_order || !is_sent_again {
            // The next batch cannot follow the sequence of this one.
            renew(&mut self.identity, batch.producer, now);
        }
        if !is_sent_again {
            let exception = match is_retriable && is_over {
                true => batch.expiry(partition, now),
                false => refusal.exception(&partition.0),
            };
            return taken.ended.push(batch.end(partition, Err(exception)));
        }
        if is_out_of_order {
            // The node has lost what it knew of this producer.
            batch.producer = None;
        }
        taken.warnings.push(refusal.warning(partition, retries_left));
        if !queue.has_before(&batch) {
            queue.pause(Some(node), &self.rules, now);
        }
        queue.put_back(batch);
    }

    /// Ends the records whose time is over, whether they were sent or not.
    pub(super) fn expire(&mut self, now: Instant) -> Vec<Ended<D>> {
        let mut ended = Vec::new();
        for (partition, queue) in &mut self.queues {
            for batch in queue.take_expired(&self.rules, now) {
                renew(&mut self.identity, batch.producer, now);
                let exception = batch.expiry(partition, now);
                ended.push(batch.end(partition, Err(exception)));
            }
        }
        ended
    }

    /// When something is due if there is no answer before. What was due at `now` is done.
    pub(super) fn next_due(&self, now: Instant) -> Option<Instant> {
        let identity = match self.identity {
            Identity::Due(due) => Some(due),
            Identity::Asked | Identity::Known(..) => None,
        };
        let queues = self.queues.values();
        let due = queues.flat_map(|queue| queue.next_due(&self.rules, self.open_generation));
        due.chain([identity]).flatten().filter(|due| *due > now).min()
    }
}

impl Identity {
    fn is_of(self, ProducerFields { id, epoch, .. }: ProducerFields) -> bool {
        self == Self::Known(id, epoch)
    }
}

/// Takes the next epoch, as Kafka's producer does (KIP-360), unless the batch had an earlier one.
/// Each partition begins with sequence 0 then.
fn renew(identity: &mut Identity, producer: Option<ProducerFields>, now: Instant) {
    if let Some(producer) = producer.filter(|producer| identity.is_of(*producer)) {
        *identity = match producer.epoch.checked_add(1) {
            Some(epoch) => Identity::Known(producer.id, epoch),
            None => Identity::Due(now),
        };
    }
}

#[cfg(test)]
mod tests;
