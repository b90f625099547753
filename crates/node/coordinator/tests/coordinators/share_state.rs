//! The share coordinator with a log beside it.

use std::collections::BTreeMap;

use coordinator::share_state::{
    ShareCoordinator, ShareCoordinatorConfig, ShareEffects, SharePartitionKey, ShareState,
    StateBatch, StateRequest, StateResult, StateUpdate,
};
use coordinator::{Append, Record, WaiterId};
use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use protocol::{ErrorCode, Uuid};

const CONFIG: ShareCoordinatorConfig = ShareCoordinatorConfig {
    updates_per_snapshot: 3,
    write_timeout_ms: 50,
    prune_interval_ms: 1_000,
};
const ACKNOWLEDGED: i8 = 2;

struct Harness {
    coordinator: ShareCoordinator,
    now: Now,
    log: Vec<Record>,
    log_start: usize,
    unwritten: Vec<Append>,
    responses: BTreeMap<WaiterId, Vec<StateResult>>,
    last_waiter: u64,
}

fn key(topic: u8) -> SharePartitionKey {
    let topic_id = Uuid::from_random_bytes([topic; 16]);
    SharePartitionKey { group: "g".into(), topic_id, partition: 0 }
}

const fn initialize(state_epoch: i32, start_offset: i64) -> StateRequest {
    StateRequest::Initialize { state_epoch, start_offset }
}

const fn accepted(first_offset: i64, last_offset: i64) -> StateBatch {
    StateBatch { first_offset, last_offset, delivery_state: ACKNOWLEDGED, delivery_count: 1 }
}

/// A write in state epoch 2 and leader epoch 0.
fn write(start_offset: i64, batches: &[StateBatch]) -> StateRequest {
    StateRequest::Write(StateUpdate {
        state_epoch: 2,
        leader_epoch: 0,
        start_offset,
        delivery_complete_count: 0,
        batches: batches.to_vec(),
        lineage: Vec::new(),
    })
}

impl Harness {
    fn new() -> Self {
        let mut harness = Self {
            coordinator: ShareCoordinator::new(CONFIG),
            now: Now { monotonic_ms: 0, wall_ms: 0 },
            log: Vec::new(),
            log_start: 0,
            unwritten: Vec::new(),
            responses: BTreeMap::new(),
            last_waiter: 0,
        };
        harness.reload();
        harness.call(1, initialize(2, -1)).unwrap();
        harness
    }

    fn reload(&mut self) {
        self.coordinator = ShareCoordinator::new(CONFIG);
        for record in &self.log[self.log_start..] {
            self.coordinator.replay(record).unwrap();
        }
        self.coordinator.on_loaded(self.now, LeaderEpoch(1));
    }

    fn send(&mut self, requests: Vec<(SharePartitionKey, StateRequest)>) -> WaiterId {
        self.last_waiter += 1;
        let effects = self.coordinator.handle(self.now, WaiterId(self.last_waiter), requests);
        self.carry_out(effects);
        WaiterId(self.last_waiter)
    }

    fn call(&mut self, topic: u8, request: StateRequest) -> Result<ShareState, ErrorCode> {
        let waiter = self.send(vec![(key(topic), request)]);
        self.commit();
        self.responses[&waiter][0].as_deref().cloned().map_err(|error| *error)
    }

    fn state(&mut self, topic: u8) -> ShareState {
        self.call(topic, StateRequest::Summarize).unwrap()
    }

    fn commit(&mut self) {
        for append in std::mem::take(&mut self.unwritten) {
            self.coordinator.on_appended(append.id, Offset(self.log.len() as i64));
            self.log.extend(append.records);
            let effects = self.coordinator.on_committed(self.now, append.id);
            self.carry_out(effects);
        }
    }

    fn fail_appends(&mut self) {
        let id = std::mem::take(&mut self.unwritten)[0].id;
        let error = ErrorCode::NOT_ENOUGH_REPLICAS;
        let effects = self.coordinator.on_append_failed(self.now, id, error);
        self.carry_out(effects);
    }

    fn pass(&mut self, ms: u64) {
        self.now.monotonic_ms += ms;
        let effects = self.coordinator.expire(self.now);
        self.carry_out(effects);
    }

    fn carry_out(&mut self, effects: ShareEffects) {
        self.unwritten.extend(effects.appends);
        for (waiter, results) in effects.responses {
            assert_eq!(self.responses.insert(waiter, results), None);
        }
        self.log_start = effects.obsolete_end.map_or(self.log_start, |end| end.0 as usize);
    }
}

#[test]
fn snapshots_and_updates_load_as_they_were_written() {
    let mut harness = Harness::new();
    for round in 0..10 {
        harness.call(1, write(round, &[accepted(20 + 2 * round, 20 + 2 * round)])).unwrap();
        let before = harness.state(1);
        assert_eq!((before.start_offset, before.batches.len() as i64), (round, round + 1));
        harness.reload();
        assert_eq!(harness.state(1), before);
    }
    let snapshots = harness.log.iter().filter(|record| record.key.starts_with(&[0, 0]));
    assert_eq!(snapshots.count(), 3);
}

#[test]
fn later_epochs_fence_writers_also_after_a_reload() {
    let mut harness = Harness::new();
    assert_eq!(harness.call(2, write(0, &[])), Err(ErrorCode::INVALID_REQUEST));
    harness.call(2, initialize(1, 0)).unwrap();
    assert_eq!(harness.call(2, write(9, &[])), Err(ErrorCode::FENCED_STATE_EPOCH));
    harness.call(1, initialize(3, 7)).unwrap();
    harness.reload();
    assert_eq!(harness.call(1, write(9, &[])), Err(ErrorCode::FENCED_STATE_EPOCH));
    assert_eq!(harness.call(1, initialize(2, 0)), Err(ErrorCode::FENCED_STATE_EPOCH));
    harness.call(1, StateRequest::Read { leader_epoch: 1 }).unwrap();
    harness.reload();
    assert_eq!(harness.call(1, write(9, &[])), Err(ErrorCode::FENCED_LEADER_EPOCH));
    assert_eq!(harness.state(1).start_offset, 7);
}

#[test]
fn a_delayed_request_does_not_undo_progress() {
    let mut harness = Harness::new();
    harness.call(1, write(10, &[accepted(12, 13)])).unwrap();
    let before = harness.state(1);
    let released = StateBatch { delivery_state: 0, delivery_count: 3, ..accepted(12, 12) };
    harness.call(1, write(5, &[released])).unwrap();
    harness.call(1, initialize(2, -1)).unwrap();
    assert_eq!(harness.state(1), before);
}

#[test]
fn responses_wait_for_the_commit_and_a_failed_append_is_undone() {
    let mut harness = Harness::new();
    let both = harness.send(vec![(key(1), write(5, &[])), (key(2), initialize(1, 0))]);
    let read = harness.send(vec![(key(1), StateRequest::Read { leader_epoch: 0 })]);
    assert_eq!(harness.unwritten.len(), 1, "the records share an append");
    assert!(!harness.responses.contains_key(&both) && !harness.responses.contains_key(&read));
    harness.fail_appends();
    assert_eq!(harness.responses[&read], [Err(ErrorCode::COORDINATOR_NOT_AVAILABLE)]);
    assert_eq!(harness.responses[&both].len(), 2);
    assert_eq!((harness.state(1).start_offset, harness.state(2)), (-1, ShareState::default()));

    let slow = harness.send(vec![(key(1), write(5, &[]))]);
    harness.pass(50);
    assert_eq!(harness.responses[&slow], [Err(ErrorCode::COORDINATOR_NOT_AVAILABLE)]);
    assert_eq!(harness.state(1).start_offset, 5, "its record is in the log");
}

#[test]
fn pruning_keeps_idle_partitions_and_waits_for_a_committed_checkpoint() {
    let mut harness = Harness::new();
    harness.call(2, initialize(1, 42)).unwrap();
    harness.call(1, write(5, &[accepted(7, 8)])).unwrap();
    let before = (harness.state(1), harness.state(2));
    harness.pass(1_000);
    harness.fail_appends();
    harness.pass(1_000);
    harness.pass(1_000);
    harness.commit();
    harness.pass(999);
    assert_eq!(harness.log_start, 0);
    harness.pass(1);
    assert_eq!((harness.log_start, harness.log.len()), (3, 5));
    assert_eq!(harness.coordinator.next_deadline_ms(), None, "an idle coordinator has no timer");
    harness.reload();
    assert_eq!((harness.state(1), harness.state(2)), before);
}

#[test]
fn the_state_of_a_deleted_topic_is_deleted() {
    let mut harness = Harness::new();
    harness.call(2, initialize(1, 42)).unwrap();
    let effects = harness.coordinator.retain_topics(harness.now, |id| id == key(1).topic_id);
    harness.carry_out(effects);
    harness.commit();
    harness.pass(1_000);
    harness.commit();
    harness.pass(1_000);
    assert_eq!(harness.log_start, 3, "the tombstone is pruned too");
    harness.reload();
    assert_eq!((harness.state(1).state_epoch, harness.state(2)), (2, ShareState::default()));
}

/// A Kafka leader's writes may overtake each other.
#[test]
fn a_delayed_write_does_not_lower_the_number_of_finished_records() {
    let mut harness = Harness::new();
    for delivery_complete_count in [2, 1] {
        let StateRequest::Write(update) = write(0, &[]) else { unreachable!() };
        let update = StateUpdate { delivery_complete_count, ..update };
        harness.call(1, StateRequest::Write(update)).unwrap();
    }
    assert_eq!(harness.state(1).delivery_complete_count, 2);
}
