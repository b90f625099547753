//! A transaction coordinator with a log and partitions beside it: records are committed and markers
//! written at once, or when the test says so.

use std::collections::BTreeMap;

use coordinator::transactions::{
    AbandonedTransaction, Answer, Producer, Refusal, TransactionConfig, TransactionCoordinator,
    TransactionEffects, TransactionMarkers, TransactionOperation, TransactionPartition,
    TransactionRequest,
};
use coordinator::{AppendId, Record, WaiterId};
use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, ProducerEpoch, ProducerId};
use protocol::records::TransactionResult;
use protocol::time::Now;

pub(crate) const ID: &str = "payments";
pub(crate) const TIMEOUT_MS: i32 = 60_000;
pub(crate) const MAX_WAIT_MS: u64 = 1_000;
const WALL_MS: i64 = 1_800_000_000_000;

pub(crate) struct Harness {
    pub(crate) coordinator: TransactionCoordinator,
    leader_epoch: LeaderEpoch,
    pub(crate) now: Now,
    /// Committed records in order.
    pub(crate) log: Vec<Record>,
    pub(crate) uncommitted: BTreeMap<AppendId, Vec<Record>>,
    pub(crate) commits_at_once: bool,
    /// Markers that are not written yet.
    pub(crate) unwritten: Vec<TransactionMarkers>,
    pub(crate) marks_at_once: bool,
    pub(crate) answers: BTreeMap<u64, Answer>,
    /// The transactions that the coordinator has aborted by itself.
    pub(crate) abandoned: Vec<AbandonedTransaction>,
    /// The transaction version of clients and of the cluster.
    pub(crate) version: i16,
    /// Another coordinator may have taken over.
    pub(crate) is_leadership_uncertain: bool,
    asked: u64,
    next_producer_id: i64,
}

pub(crate) fn config() -> TransactionConfig {
    TransactionConfig {
        id_expiration_ms: 7 * 24 * 3_600_000,
        id_expiration_check_interval_ms: 3_600_000,
        commit_timeout_ms: 30_000,
    }
}

pub(crate) fn producer(id: i64, epoch: i16) -> Producer {
    Producer { id: ProducerId(id), epoch: ProducerEpoch(epoch) }
}

pub(crate) fn partition(topic: &str, partition: i32) -> TransactionPartition {
    TransactionPartition { topic: topic.into(), partition }
}

pub(crate) fn error(error_code: ErrorCode) -> Answer {
    Err(Refusal::Error(error_code))
}

impl Harness {
    pub(crate) fn new(version: i16) -> Self {
        Self::load(version, &[], 0)
    }

    /// A coordinator of the next leadership, after `passed_ms`.
    pub(crate) fn load(version: i16, log: &[Record], passed_ms: i64) -> Self {
        let now = Now { monotonic_ms: 5_000, wall_ms: WALL_MS + passed_ms };
        let mut harness = Self {
            coordinator: TransactionCoordinator::new(config(), version),
            leader_epoch: LeaderEpoch(6),
            now,
            log: log.to_vec(),
            uncommitted: BTreeMap::new(),
            commits_at_once: true,
            unwritten: Vec::new(),
            marks_at_once: true,
            answers: BTreeMap::new(),
            abandoned: Vec::new(),
            version,
            is_leadership_uncertain: false,
            asked: 0,
            next_producer_id: 1_000,
        };
        harness.marks_at_once = false;
        harness.reload();
        harness.marks_at_once = true;
        harness
    }

    /// Has a coordinator of the next leadership take over, at the same time.
    pub(crate) fn reload(&mut self) {
        self.leader_epoch.0 += 1;
        self.coordinator = TransactionCoordinator::new(config(), self.version);
        for record in &self.log {
            self.coordinator.replay(record).unwrap();
        }
        let effects = self.coordinator.on_loaded(self.now, self.leader_epoch);
        self.carry_out(effects);
    }

    pub(crate) fn carry_out(&mut self, effects: TransactionEffects) {
        self.abandoned.extend(effects.abandoned);
        for answered in effects.answered {
            let before = self.answers.insert(answered.waiter.0, answered.answer);
            assert_eq!(before, None, "waiter {:?} has two answers", answered.waiter);
        }
        for append in effects.appends {
            self.uncommitted.insert(append.id, append.records);
            if self.commits_at_once {
                self.commit(append.id);
            }
        }
        for markers in effects.markers {
            self.unwritten.push(markers);
        }
        if self.marks_at_once {
            self.write_markers();
        }
    }

    pub(crate) fn commit(&mut self, id: AppendId) {
        let records = self.uncommitted.remove(&id).unwrap();
        self.log.extend(records);
        let effects = self.coordinator.on_committed(self.now, id);
        self.carry_out(effects);
    }

    pub(crate) fn commit_all(&mut self) {
        while let Some(id) = self.uncommitted.keys().next().copied() {
            self.commit(id);
        }
    }

    pub(crate) fn fail(&mut self, error: ErrorCode) {
        let (id, _) = self.uncommitted.pop_first().unwrap();
        let effects = self.coordinator.on_append_failed(self.now, id, error);
        self.carry_out(effects);
    }

    pub(crate) fn write_markers(&mut self) {
        for markers in std::mem::take(&mut self.unwritten) {
            let effects = self.coordinator.on_marked(
                self.now,
                &markers.transactional_id,
                markers.producer,
                &markers.partitions,
            );
            self.carry_out(effects);
        }
    }

    /// Asks something, and returns the number under which the answer comes.
    pub(crate) fn ask(&mut self, operation: TransactionOperation) -> u64 {
        let waiter = self.asked;
        self.asked += 1;
        let request = TransactionRequest {
            transactional_id: ID.into(),
            operation,
            is_leadership_uncertain: self.is_leadership_uncertain,
        };
        let effects = self.coordinator.ask(self.now, WaiterId(waiter), request, MAX_WAIT_MS);
        self.carry_out(effects);
        waiter
    }

    pub(crate) fn answer(&self, waiter: u64) -> Option<Answer> {
        self.answers.get(&waiter).copied()
    }

    fn answered(&mut self, operation: TransactionOperation) -> Answer {
        let waiter = self.ask(operation);
        self.answer(waiter).expect("the answer is there at once")
    }

    pub(crate) fn init_operation(&mut self, expected: Option<Producer>) -> TransactionOperation {
        self.next_producer_id += 1;
        let unused_id = Some(ProducerId(self.next_producer_id));
        TransactionOperation::Init { timeout_ms: TIMEOUT_MS, expected, unused_id }
    }

    pub(crate) fn init(&mut self, expected: Option<Producer>) -> Answer {
        let operation = self.init_operation(expected);
        self.answered(operation)
    }

    pub(crate) fn add_operation(&self, producer: Producer, index: i32) -> TransactionOperation {
        let partitions = [partition("t", index)].into();
        let client_version = self.version;
        TransactionOperation::AddPartitions { producer, partitions, client_version }
    }

    pub(crate) fn add(&mut self, producer: Producer, index: i32) -> Answer {
        self.answered(self.add_operation(producer, index))
    }

    pub(crate) fn end_operation(
        &self,
        producer: Producer,
        result: TransactionResult,
    ) -> TransactionOperation {
        let unused_id = Some(ProducerId(77));
        let client_version = self.version;
        TransactionOperation::End { producer, result, client_version, unused_id }
    }

    pub(crate) fn end(&mut self, producer: Producer, result: TransactionResult) -> Answer {
        self.answered(self.end_operation(producer, result))
    }

    pub(crate) fn pass(&mut self, ms: u64) {
        let end = self.now.monotonic_ms + ms;
        while let Some(deadline) = self.coordinator.next_deadline_ms().filter(|due| *due <= end) {
            self.advance(deadline.saturating_sub(self.now.monotonic_ms));
            let effects = self.coordinator.expire(self.now);
            self.carry_out(effects);
        }
        self.advance(end - self.now.monotonic_ms);
    }

    fn advance(&mut self, ms: u64) {
        self.now.monotonic_ms += ms;
        self.now.wall_ms += i64::try_from(ms).unwrap();
    }

    /// The state of the id and its partitions, as they are described.
    pub(crate) fn described(&self) -> String {
        match self.coordinator.describe(ID) {
            Ok(it) => {
                let partitions = it.partitions.iter();
                let partitions = partitions.map(|it| format!(" {}-{}", it.topic, it.partition));
                let partitions: String = partitions.collect();
                format!("{} {}/{}{partitions}", it.state.name(), it.producer.id, it.producer.epoch)
            }
            Err(error_code) => format!("{error_code:?}"),
        }
    }
}
