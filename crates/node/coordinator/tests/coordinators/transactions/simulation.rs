//! Instances of an application that take over from each other, with clients of both transaction
//! versions, while records, markers and answers come late or get lost, and coordinators fail. No
//! two instances have one producer, and a transaction ends in all partitions as its instance was
//! told.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use coordinator::Record;
use coordinator::transactions::{
    Answer, Producer, Refusal, TransactionMarkers, TransactionOperation,
};
use proptest::prelude::*;
use protocol::ErrorCode;
use protocol::ids::{ProducerEpoch, ProducerId};
use protocol::records::TransactionResult::{self, Abort, Commit};

use crate::transactions::harness::{Harness, TIMEOUT_MS, partition};

const PARTITION_COUNT: i32 = 2;
/// The next instance starts while one or two are at work.
const INSTANCE_COUNT: usize = 2;

#[derive(Debug, Clone)]
enum Step {
    /// The instance reads its answer, or asks for something.
    Act(usize),
    /// The connection breaks: the answer is lost.
    Lose(usize),
    /// An instance starts, whose client has this transaction version.
    Start(i16),
    /// The instance has failed to write, and asks for its next epoch.
    Recover(usize),
    /// The feature `transaction.version` gets another level.
    SetVersion(i16),
    Write,
    FailWrite,
    /// One of the partitions gets its marker, which the coordinator may not hear of.
    Mark {
        index: usize,
        is_reported: bool,
    },
    Pass(u64),
    /// Another coordinator takes over, with so many of the records that are not committed.
    Move(usize),
}

fn step() -> impl Strategy<Value = Step> {
    let mark = (0..4_usize, any::<bool>());
    prop_oneof![
        30 => (0..INSTANCE_COUNT).prop_map(Step::Act),
        2 => (0..INSTANCE_COUNT).prop_map(Step::Lose),
        1 => (1..3_i16).prop_map(Step::Start),
        1 => (0..INSTANCE_COUNT).prop_map(Step::Recover),
        1 => (0..3_i16).prop_map(Step::SetVersion),
        20 => Just(Step::Write),
        1 => Just(Step::FailWrite),
        10 => mark.prop_map(|(index, is_reported)| Step::Mark { index, is_reported }),
        2 => (0..2_000_u64).prop_map(Step::Pass),
        1 => (0..70_000_u64).prop_map(Step::Pass),
        1 => (0..3_usize).prop_map(Step::Move),
    ]
}

#[derive(Debug, Clone, Copy)]
enum Request {
    Init,
    /// Asks for the next epoch of its producer.
    Recover,
    /// Writes a record to a partition, which joins the transaction before.
    Write(i32),
    End(TransactionResult),
}

#[derive(Debug, Clone)]
struct Instance {
    number: usize,
    version: i16,
    producer: Option<Producer>,
    unused_id: Option<ProducerId>,
    request: Request,
    /// The request under way.
    asked: Option<u64>,
    /// Its transaction, as an index of all.
    transaction: usize,
    /// It was fenced, and ends.
    is_over: bool,
}

#[derive(Debug, Default)]
struct Transaction {
    written: BTreeSet<i32>,
    is_to_be_committed: bool,
    told: Option<TransactionResult>,
    outcomes: BTreeMap<i32, TransactionResult>,
}

/// The producers that the log of a partition knows.
#[derive(Debug, Default)]
struct Partition {
    epochs: BTreeMap<ProducerId, ProducerEpoch>,
    open: BTreeMap<ProducerId, BTreeSet<usize>>,
}

struct Simulation {
    harness: Harness,
    /// Partitions that lack a marker.
    markers: Vec<(TransactionMarkers, i32)>,
    partitions: Vec<Partition>,
    instances: Vec<Instance>,
    transactions: Vec<Transaction>,
    /// The instance that each producer was given to.
    given: BTreeMap<Producer, usize>,
    started_count: usize,
    /// Counts the producer ids.
    allocated_count: i64,
}

impl Simulation {
    /// The last producer of the id has this epoch.
    fn new(epoch: i16) -> Self {
        let mut simulation = Self {
            harness: Harness::load(2, &[last_record(epoch)], 0),
            markers: Vec::new(),
            partitions: (0..PARTITION_COUNT).map(|_| Partition::default()).collect(),
            instances: Vec::new(),
            transactions: Vec::new(),
            given: BTreeMap::new(),
            started_count: 0,
            allocated_count: 0,
        };
        simulation.harness.commits_at_once = false;
        simulation.harness.marks_at_once = false;
        simulation.start(2);
        simulation
    }

    fn take(&mut self, step: &Step) {
        match *step {
            Step::Act(index) if index < self.instances.len() => self.act(index),
            Step::Lose(index) if index < self.instances.len() => self.instances[index].asked = None,
            Step::Recover(index) if index < self.instances.len() => self.recover(index),
            Step::Act(_) | Step::Lose(_) | Step::Recover(_) => {}
            Step::SetVersion(version) => {
                self.harness.version = version;
                self.harness.coordinator.set_version(version);
            }
            Step::Start(version) => self.start(version),
            Step::Write => self.write(),
            Step::FailWrite if !self.harness.uncommitted.is_empty() => {
                self.harness.fail(ErrorCode::NOT_ENOUGH_REPLICAS);
            }
            Step::FailWrite => {}
            Step::Mark { index, is_reported } => self.mark(index, is_reported),
            Step::Pass(duration_ms) => self.harness.pass(duration_ms),
            Step::Move(written_count) => self.move_coordinator(written_count),
        }
        self.collect_markers();
        self.check();
    }

    fn start(&mut self, version: i16) {
        if self.instances.len() == INSTANCE_COUNT {
            self.instances.remove(0);
        }
        self.started_count += 1;
        self.transactions.push(Transaction::default());
        self.instances.push(Instance {
            number: self.started_count,
            version,
            producer: None,
            unused_id: None,
            request: Request::Init,
            asked: None,
            transaction: self.transactions.len() - 1,
            is_over: false,
        });
    }

    fn act(&mut self, index: usize) {
        let mut instance = self.instances[index].clone();
        match instance.asked {
            _ if instance.is_over => return,
            None => instance.asked = Some(self.ask(&instance)),
            Some(asked) => {
                if let Some(answer) = self.harness.answer(asked) {
                    instance.asked = None;
                    self.go_on(&mut instance, answer);
                }
            }
        }
        self.instances[index] = instance;
    }

    fn recover(&mut self, index: usize) {
        let instance = &mut self.instances[index];
        if matches!(instance.request, Request::Write(_)) {
            (instance.request, instance.asked) = (Request::Recover, None);
        }
    }

    fn ask(&mut self, instance: &Instance) -> u64 {
        let (unused_id, client_version) = (instance.unused_id, instance.version);
        let producer = || instance.producer.unwrap();
        let operation = match instance.request {
            Request::Init => {
                TransactionOperation::Init { timeout_ms: TIMEOUT_MS, expected: None, unused_id }
            }
            Request::Recover => TransactionOperation::Init {
                timeout_ms: TIMEOUT_MS,
                expected: instance.producer,
                unused_id,
            },
            Request::Write(index) => TransactionOperation::AddPartitions {
                producer: producer(),
                partitions: [partition("t", index)].into(),
                client_version,
            },
            Request::End(result) => {
                self.transactions[instance.transaction].is_to_be_committed |= result == Commit;
                let producer = producer();
                TransactionOperation::End { producer, result, client_version, unused_id }
            }
        };
        self.harness.ask(operation)
    }

    fn go_on(&mut self, instance: &mut Instance, answer: Answer) {
        match (instance.request, answer) {
            (_, Err(Refusal::NeedsProducerId)) => {
                self.allocated_count += 1;
                instance.unused_id = Some(ProducerId(self.allocated_count + 5_000_000));
            }
            (_, Err(Refusal::Error(error_code))) if is_retriable(error_code) => {}
            (Request::Write(_), Err(_)) => instance.request = Request::End(Abort),
            (_, Err(_)) => instance.is_over = true,
            (Request::Init | Request::Recover, Ok(producer)) => self.begin(instance, producer),
            (Request::Write(index), Ok(producer)) => {
                let known = &mut self.partitions[index as usize];
                let epoch = known.epochs.entry(producer.id).or_insert(producer.epoch);
                if producer.epoch < *epoch {
                    instance.request = Request::End(Abort);
                    return;
                }
                *epoch = producer.epoch;
                known.open.entry(producer.id).or_default().insert(instance.transaction);
                self.transactions[instance.transaction].written.insert(index);
                let is_last = index + 1 == PARTITION_COUNT;
                let result = if self.transactions.len().is_multiple_of(4) { Abort } else { Commit };
                instance.request =
                    if is_last { Request::End(result) } else { Request::Write(index + 1) };
            }
            (Request::End(result), Ok(producer)) => {
                self.transactions[instance.transaction].told = Some(result);
                self.begin(instance, producer);
            }
        }
    }

    fn begin(&mut self, instance: &mut Instance, producer: Producer) {
        let owner = *self.given.entry(producer).or_insert(instance.number);
        assert_eq!(owner, instance.number, "{producer:?} belongs to one instance");
        assert!(producer.epoch < ProducerEpoch(i16::MAX), "the last epoch is left for fencing");
        instance.producer = Some(producer);
        instance.unused_id = None;
        instance.transaction = self.transactions.len();
        // Some do not write to all partitions.
        instance.request = Request::Write(i32::from(self.transactions.len().is_multiple_of(3)));
        self.transactions.push(Transaction::default());
    }

    fn write(&mut self) {
        if let Some(id) = self.harness.uncommitted.keys().next().copied() {
            self.harness.commit(id);
        }
    }

    fn collect_markers(&mut self) {
        for markers in std::mem::take(&mut self.harness.unwritten) {
            let partitions = markers.partitions.iter().map(|it| it.partition);
            self.markers.extend(partitions.map(|index| (markers.clone(), index)));
        }
    }

    fn mark(&mut self, at: usize, is_reported: bool) {
        let Some((markers, index)) = self.markers.get(at).cloned() else {
            return;
        };
        let TransactionMarkers { producer, result, transaction_version, .. } = markers;
        let known = &mut self.partitions[index as usize];
        let epoch = known.epochs.get(&producer.id).copied().unwrap_or(producer.epoch);
        let has_open = known.open.contains_key(&producer.id);
        let is_late = transaction_version >= 2
            && producer.epoch == epoch
            && has_open
            && epoch != ProducerEpoch(i16::MAX);
        if producer.epoch >= epoch && !is_late {
            known.epochs.insert(producer.id, producer.epoch);
            for transaction in known.open.remove(&producer.id).into_iter().flatten() {
                self.transactions[transaction].outcomes.insert(index, result);
            }
        }
        if is_reported {
            self.markers.remove(at);
            let (id, partitions) = (&markers.transactional_id, [partition("t", index)].into());
            let (now, coordinator) = (self.harness.now, &mut self.harness.coordinator);
            let effects = coordinator.on_marked(now, id, producer, &partitions);
            self.harness.carry_out(effects);
        }
    }

    fn move_coordinator(&mut self, written_count: usize) {
        let effects = self.harness.coordinator.on_unloaded();
        self.harness.carry_out(effects);
        let written = std::mem::take(&mut self.harness.uncommitted).into_values();
        self.harness.log.extend(written.take(written_count).flatten());
        self.markers.clear();
        self.harness.reload();
    }

    fn check(&self) {
        for transaction in &self.transactions {
            let mut outcomes = transaction.outcomes.values();
            let first = transaction.told.or(transaction.outcomes.values().next().copied());
            assert!(outcomes.all(|outcome| Some(*outcome) == first), "{transaction:?}");
            let is_committed = transaction.outcomes.values().any(|outcome| *outcome == Commit);
            assert!(!is_committed || transaction.is_to_be_committed, "{transaction:?}");
        }
    }

    /// Faults end: nothing stays open, and the next instances work.
    fn settle(&mut self) {
        for _ in 0..20 {
            self.work();
            self.take(&Step::Pass(10_000));
        }
        for partition in &self.partitions {
            assert_eq!(partition.open, BTreeMap::new());
        }
        for transaction in self.transactions.iter().filter(|it| it.told.is_some()) {
            assert!(transaction.written.iter().eq(transaction.outcomes.keys()), "{transaction:?}");
        }
        for version in [1, 2] {
            self.start(version);
            let (index, begun) = (self.instances.len() - 1, self.transactions.len());
            for _ in 0..40 {
                self.act(index);
                self.work();
            }
            assert!(self.transactions.len() > begun + 2, "{:?}", self.instances[index]);
        }
    }

    fn work(&mut self) {
        while !self.harness.uncommitted.is_empty() || !self.markers.is_empty() {
            self.take(&Step::Write);
            self.take(&Step::Mark { index: 0, is_reported: true });
        }
    }
}

fn last_record(epoch: i16) -> Record {
    static RECORDS: LazyLock<Vec<Record>> = LazyLock::new(|| {
        let mut harness = Harness::new(2);
        for _ in 0..i16::MAX {
            harness.init(None).unwrap();
        }
        harness.log
    });
    RECORDS[epoch as usize].clone()
}

const fn is_retriable(error_code: ErrorCode) -> bool {
    matches!(
        error_code,
        ErrorCode::CONCURRENT_TRANSACTIONS
            | ErrorCode::NOT_COORDINATOR
            | ErrorCode::COORDINATOR_NOT_AVAILABLE
    )
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 300,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn instances_that_take_over_from_each_other_keep_transactions_whole(
        epoch in prop_oneof![Just(0), i16::MAX - 9..i16::MAX],
        steps in prop::collection::vec(step(), 1..300),
    ) {
        let mut simulation = Simulation::new(epoch);
        for step in &steps {
            simulation.take(step);
        }
        simulation.settle();
    }
}
