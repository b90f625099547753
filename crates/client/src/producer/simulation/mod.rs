//! The cores of a producer against brokers that reject batches, lose responses and connections,
//! execute requests late, and move the leadership.
//!
//! Whatever happens:
//! - Each record completes once, and an acknowledged record is in its log at its offset.
//! - No log has a record twice, before an earlier record, or from another partition.
//! - A transaction's records and offsets are committed if its commit succeeded, and not if its
//!   abort succeeded. Otherwise all or none of them are.
//! - Only fencing is fatal.

mod brokers;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;

use protocol::ErrorCode;
use tokio::time::Instant;

use super::batches::tests::{EVER, PRODUCER, acknowledged, append_number, rules, seal};
use super::batches::{Completed, Leader, Mode, Request, RequestPart, Response};
use super::pipeline::Pipeline;
use super::transaction::{self, Offsets, Step, Version};
use crate::{Error, ErrorKind, GroupMetadata, Result, TopicPartition};
use brokers::Brokers;

const SEED_COUNT: u64 = 300;
const STEP_COUNT: usize = 600;

/// The requests and responses on their way between the producer and a broker, in order.
#[derive(Default)]
struct Connection {
    requests: VecDeque<Request>,
    responses: VecDeque<(Request, Response)>,
}

/// A request that is executed after the producer has lost its connection.
enum Delayed {
    Produce(i32, super::content::Content),
    Coordinator(transaction::Request),
}

/// A transaction as the application sees it.
#[derive(Debug, Default)]
struct Transaction {
    /// The numbers of its records and offsets.
    numbers: Vec<u32>,
    /// Whether the application is trying to commit or to abort.
    is_committing: Option<bool>,
    is_ended: bool,
}

struct World {
    random: fastrand::Rng,
    now: Instant,
    version: Option<Version>,
    may_fail: bool,
    pipeline: Pipeline,
    brokers: Brokers,
    /// The broker that leads both partitions.
    leader: i32,
    connections: BTreeMap<i32, Connection>,
    coordinator_request: Option<transaction::Request>,
    delayed: Vec<Delayed>,
    is_fenced: bool,
    /// The last number of a record or an offset.
    count: u32,
    /// The partition of each record.
    partitions: BTreeMap<u32, i32>,
    results: Arc<Mutex<BTreeMap<u32, Vec<Result<i64>>>>>,
    transactions: Vec<Transaction>,
}

#[test]
fn records_are_written_once_and_in_order_whatever_fails() {
    let (mut written_count, mut record_count) = (0, 0);
    for world in worlds(None) {
        let results = world.results.lock().unwrap();
        written_count += results.values().filter(|results| results[0].is_ok()).count();
        record_count += results.len();
    }
    // Most records get through, or this would show little.
    assert!(written_count * 3 > record_count * 2, "{written_count} of {record_count}");
}

#[test]
fn transactions_are_atomic_whatever_fails() {
    for version in [Version::One, Version::Two] {
        let (mut committed_count, mut aborted_count) = (0, 0);
        for transaction in worlds(Some(version)).flat_map(|world| world.transactions) {
            let counts = transaction.is_ended && !transaction.numbers.is_empty();
            committed_count += u64::from(counts && transaction.is_committing == Some(true));
            aborted_count += u64::from(counts && transaction.is_committing == Some(false));
        }
        let least = committed_count.min(aborted_count);
        assert!(least > SEED_COUNT, "{version:?}: {committed_count} and {aborted_count}");
    }
}

/// Runs and checks all seeds.
fn worlds(version: Option<Version>) -> impl Iterator<Item = World> {
    (0..SEED_COUNT).map(move |seed| {
        println!("seed {seed} with {version:?}");
        let mut world = World::new(seed, version);
        for _ in 0..STEP_COUNT {
            world.step();
        }
        world.settle();
        world.check_records();
        world.check_transactions();
        world
    })
}

impl World {
    fn new(seed: u64, version: Option<Version>) -> Self {
        let now = Instant::now();
        let mode = if version.is_some() { Mode::Transactional } else { Mode::Idempotent };
        let mut pipeline = Pipeline::new(rules(EVER, mode), now);
        pipeline.batches.set_producer(Some(PRODUCER).filter(|_| version.is_none()));
        let mut world = Self {
            random: fastrand::Rng::with_seed(seed),
            now,
            version,
            may_fail: false,
            pipeline,
            brokers: Brokers::new(version),
            leader: 1,
            connections: BTreeMap::from([(1, Connection::default()), (2, Connection::default())]),
            coordinator_request: None,
            delayed: Vec::new(),
            is_fenced: false,
            count: 0,
            partitions: BTreeMap::new(),
            results: Arc::default(),
            transactions: Vec::new(),
        };
        while world.pipeline.transaction.as_mut().is_some_and(|it| it.init().is_pending()) {
            world.poll();
            world.coordinate();
        }
        Self { may_fail: true, ..world }
    }

    fn step(&mut self) {
        let node = 1 + self.random.u64(..2) as i32;
        match self.random.u64(..52) {
            0..10 => self.append(),
            10..20 => drop(self.poll()),
            20..28 => self.read(node),
            28..36 => self.respond(node),
            36..42 => self.coordinate(),
            42..46 => self.drive_transaction(),
            46 => self.disconnect(node),
            47 if self.random.u64(..4) == 0 => self.leader = node,
            48 if self.random.u64(..60) == 0 && self.version.is_some() => {
                self.brokers.bump(None);
                self.is_fenced = true;
            }
            49 if self.random.u64(..2) == 0 => self.execute_delayed(),
            _ => {
                // Now and then long enough for batches to expire, also in flight.
                let ms = if self.random.u64(..60) == 0 { 2_000 } else { self.random.u64(..100) };
                self.now += Duration::from_millis(ms);
            }
        }
    }

    /// Continues without failures until all records and the last transaction have ended.
    fn settle(&mut self) {
        self.may_fail = false;
        for _ in 0..10_000 {
            let is_open = self.transactions.last().is_some_and(|last| !last.is_ended);
            if is_open {
                self.drive_transaction();
            }
            if self.pipeline.batches.is_empty() && (!is_open || self.is_fenced) {
                return;
            }
            let next = self.poll();
            let is_idle = self.coordinator_request.is_none()
                && self.connections.values().all(|it| it.requests.len() + it.responses.len() == 0);
            self.coordinate();
            for node in [1, 2] {
                self.read(node);
                self.respond(node);
            }
            self.now = next.filter(|_| is_idle).unwrap_or(self.now);
        }
        panic!("the producer makes no progress: {:?}", self.pipeline);
    }

    fn append(&mut self) {
        if self.pipeline.check_send().is_err() {
            return;
        }
        let (partition, bytes) = (self.random.u64(..2) as i32, self.random.u64(..60) as usize);
        let (number, results, now) = (self.next_number(), Arc::clone(&self.results), self.now);
        self.partitions.insert(number, partition);
        append_number(number, partition, bytes, |entry| {
            let appended = self.pipeline.append(entry, || now).unwrap();
            let callback = move |result: Result<super::RecordMetadata>| {
                let offset = result.map(|written| written.offset);
                results.lock().unwrap().entry(number).or_default().push(offset);
            };
            appended.completion.add_callback(appended.slot, Box::new(callback));
        });
    }

    fn next_number(&mut self) -> u32 {
        self.count += 1;
        if let Some(transaction) = self.transactions.last_mut() {
            transaction.numbers.push(self.count);
        }
        self.count
    }

    /// The application makes or repeats its next transactional call.
    fn drive_transaction(&mut self) {
        let choice = self.random.u64(..8);
        let Some(core) = &mut self.pipeline.transaction else {
            return;
        };
        let Some(transaction) = self.transactions.last_mut().filter(|it| !it.is_ended) else {
            match core.begin() {
                Ok(()) => self.transactions.push(Transaction::default()),
                Err(error) => assert!(self.is_fenced, "{error}"),
            }
            return;
        };
        if choice < 3 && core.check_send().is_ok() {
            let offset = i64::from(self.next_number());
            let offsets = [(TopicPartition::new("input", 0), offset.into())].into();
            let offsets = Offsets { topic_ids: Default::default(), offsets, group: group() };
            return self.pipeline.transaction().unwrap().add_offsets(offsets).unwrap();
        }
        let is_commit = *transaction.is_committing.get_or_insert(choice < 7);
        match self.pipeline.end_transaction(is_commit) {
            Poll::Pending => {}
            Poll::Ready(Ok(())) => transaction.is_ended = true,
            Poll::Ready(Err(error)) if error.is_abortable() && is_commit => {
                transaction.is_committing = Some(false);
            }
            Poll::Ready(Err(error)) => assert!(self.is_fenced && error.is_fatal(), "{error}"),
        }
    }

    /// Returns when more is due.
    fn poll(&mut self) -> Option<Instant> {
        let due = self.pipeline.poll(self.now, false, |_| Leader::Ready(self.leader));
        self.report(&due.completed);
        for mut request in due.requests {
            seal(&mut request);
            self.connection(request.node).requests.push_back(request);
        }
        if let Some(request) = due.coordinator_request {
            assert!(self.coordinator_request.replace(request).is_none());
        }
        due.next
    }

    /// A coordinator handles the request in flight.
    fn coordinate(&mut self) {
        let Some(request) = self.coordinator_request.take() else {
            return;
        };
        let fate = if self.may_fail { self.random.u64(..24) } else { 24 };
        let lost = Error::new(ErrorKind::Network, "lost");
        let of_code = |code| Error::broker(code, None);
        let response = match fate {
            0 => Err(of_code(ErrorCode::NOT_COORDINATOR)),
            1 => Err(of_code(ErrorCode::CONCURRENT_TRANSACTIONS)),
            2 | 3 => {
                let _ = self.brokers.coordinate(&request);
                Err(if fate == 2 { lost } else { of_code(ErrorCode::COORDINATOR_NOT_AVAILABLE) })
            }
            4 => {
                self.delayed.push(Delayed::Coordinator(request));
                Err(lost)
            }
            5 if matches!(request.step, Step::CommitOffsets(_)) => {
                Err(of_code(ErrorCode::ILLEGAL_GENERATION))
            }
            _ => self.brokers.coordinate(&request).map_err(of_code),
        };
        self.pipeline.transaction().unwrap().handle_response(response, self.now);
    }

    /// A broker handles its next Produce request.
    fn read(&mut self, node: i32) {
        let Some(request) = self.connection(node).requests.pop_front() else {
            return;
        };
        let results = request
            .parts
            .iter()
            .map(|part| (part.partition.clone(), acknowledged(self.write(part, node))));
        let response = results.collect();
        self.connection(node).responses.push_back((request, response));
    }

    fn write(&mut self, part: &RequestPart, node: i32) -> Result<i64, ErrorCode> {
        if self.leader != node {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let fate = if self.may_fail { self.random.u64(..20) } else { 20 };
        let (partition, content) = (part.partition.partition, &part.content);
        let is_new = self.brokers.known_offset(partition, content).is_none();
        match fate {
            0 => Err(ErrorCode::NOT_ENOUGH_REPLICAS),
            1 => self.brokers.produce(partition, content).and(Err(ErrorCode::REQUEST_TIMED_OUT)),
            2 if is_new => Err(ErrorCode::INVALID_RECORD),
            3 if is_new && part.record_count > 1 => Err(ErrorCode::MESSAGE_TOO_LARGE),
            _ => self.brokers.produce(partition, content),
        }
    }

    /// The producer receives a broker's next response.
    fn respond(&mut self, node: i32) {
        if let Some((request, response)) = self.connection(node).responses.pop_front() {
            let handled = self.pipeline.handle_response(request, response, self.now);
            self.report(&handled.completed);
        }
    }

    /// A connection is lost with all responses, after the broker has read some of the requests.
    fn disconnect(&mut self, node: i32) {
        for _ in 0..self.random.u64(..4) {
            self.read(node);
        }
        let Connection { requests, responses } = std::mem::take(self.connection(node));
        for part in requests.iter().flat_map(|it| &it.parts).filter(|_| self.version.is_some()) {
            let content = super::content::Content::Sealed(part.content.bytes().to_vec());
            self.delayed.push(Delayed::Produce(part.partition.partition, content));
        }
        for request in responses.into_iter().map(|(request, _)| request).chain(requests) {
            let response = request.response(&acknowledged(Err(ErrorCode::NETWORK_EXCEPTION)));
            let handled = self.pipeline.handle_response(request, response, self.now);
            self.report(&handled.completed);
        }
    }

    fn execute_delayed(&mut self) {
        match self.delayed.pop() {
            Some(Delayed::Produce(index, content)) => drop(self.brokers.produce(index, &content)),
            Some(Delayed::Coordinator(request)) => drop(self.brokers.coordinate(&request)),
            None => {}
        }
    }

    fn report(&mut self, completed: &[Completed]) {
        for batch in completed {
            batch.report();
            self.pipeline.batches.forget(batch);
        }
    }

    fn connection(&mut self, node: i32) -> &mut Connection {
        self.connections.get_mut(&node).unwrap()
    }

    fn check_records(&self) {
        let results = self.results.lock().unwrap();
        assert!(results.keys().eq(self.partitions.keys()));
        for (log, partition) in self.brokers.logs[..2].iter().zip(0..) {
            assert!(log.records.is_sorted_by(|one, next| one.0 < next.0), "{log:?}");
            assert!(log.records.iter().all(|(number, _)| self.partitions[number] == partition));
        }
        for (number, results) in results.iter() {
            let log = &self.brokers.logs[self.partitions[number] as usize];
            match &results[..] {
                [Ok(offset)] => assert_eq!(log.records[*offset as usize].0, *number),
                [Err(error)] if self.version.is_some() => assert!(!error.is_retriable()),
                [Err(error)] if error.kind() == ErrorKind::Timeout => {}
                [Err(error)] if error.code() == Some(ErrorCode::INVALID_RECORD) => {}
                _ => panic!("record {number}: {results:?}"),
            }
        }
    }

    fn check_transactions(&self) {
        let records = self.brokers.logs.iter().flat_map(|log| &log.records);
        let committed = records.filter(|(_, result)| *result == Some(true));
        let committed: BTreeSet<_> = committed.map(|(number, _)| number).collect();
        for transaction in &self.transactions {
            let Transaction { numbers, is_committing, is_ended } = transaction;
            let count = numbers.iter().filter(|number| committed.contains(number)).count();
            let allowed = match (is_committing, is_ended) {
                (Some(true), true) => [numbers.len(); 2],
                (Some(true), false) => [0, numbers.len()],
                _ => [0; 2],
            };
            assert!(allowed.contains(&count), "{count} committed of {transaction:?}");
        }
    }
}

pub(super) fn group() -> GroupMetadata {
    GroupMetadata {
        group_id: "group".to_owned(),
        generation_id: 1,
        member_id: "member".to_owned(),
        group_instance_id: None,
    }
}
