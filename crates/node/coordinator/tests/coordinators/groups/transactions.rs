//! Offsets that are committed in a transaction, and its marker.

use std::collections::BTreeMap;

use coordinator::transactions::Producer;
use coordinator::{
    Append, Caller, Coordinator, Effects, ReplicatedState, Response, TransactionMarker,
    TransactionPart, WaiterId,
};
use protocol::ErrorCode;
use protocol::generated::delete_groups_request::DeleteGroupsRequest;
use protocol::ids::{CoordinatorEpoch, LeaderEpoch, ProducerEpoch, ProducerId};
use protocol::records::TransactionResult;
use protocol::time::Now;

use crate::groups::harness::{GROUP, Harness, WALL_MS, commit_request, config, fetch_request};

pub(crate) const PRODUCER: Producer = Producer { id: ProducerId(9), epoch: ProducerEpoch(2) };
const NOW: Now = Now { monotonic_ms: 0, wall_ms: WALL_MS };

/// A coordinator whose appends are committed when the test says so.
struct Log {
    coordinator: Coordinator,
    appends: Vec<Append>,
    committed_count: usize,
    answers: BTreeMap<u64, Response>,
    asked: u64,
}

impl Log {
    fn new() -> Self {
        let mut coordinator = Coordinator::new(config());
        let _ = coordinator.on_loaded(NOW, LeaderEpoch(1));
        let (appends, answers) = (Vec::new(), BTreeMap::new());
        Self { coordinator, appends, committed_count: 0, answers, asked: 0 }
    }

    fn carry_out(&mut self, effects: Effects) {
        self.appends.extend(effects.appends);
        let completed = effects.completed.into_iter();
        self.answers.extend(completed.map(|it| (it.waiter.0, it.response)));
    }

    fn ask(&mut self, call: impl FnOnce(&mut Coordinator, &Caller<'_>) -> Effects) -> u64 {
        self.asked += 1;
        let waiter = WaiterId(self.asked);
        let caller = Caller { waiter, api_version: 5, client_id: "c", client_host: "/127.0.0.1" };
        let effects = call(&mut self.coordinator, &caller);
        self.carry_out(effects);
        self.asked
    }

    fn commit_offset(&mut self, offset: i64, producer: Option<Producer>) -> u64 {
        let request = commit_request("", -1, offset);
        self.ask(|coordinator, caller| match producer {
            Some(producer) => {
                coordinator.commit_offsets_in_transaction(NOW, caller, producer, &request)
            }
            None => coordinator.commit_offsets(NOW, caller, &request),
        })
    }

    fn end(&mut self, result: TransactionResult) -> u64 {
        self.ask(|coordinator, caller| coordinator.write_marker(NOW, caller, marker(result)))
    }

    /// Everything that was appended is committed.
    fn commit_all(&mut self) {
        while let Some(append) = self.appends.get(self.committed_count) {
            let id = append.id;
            self.committed_count += 1;
            let effects = self.coordinator.on_committed(NOW, id);
            self.carry_out(effects);
        }
        assert_eq!(self.replayed(), *self.coordinator.committed_state());
    }

    /// The offset, or the error with which readers are to wait for a transaction.
    fn stable_offset(&mut self) -> Result<i64, ErrorCode> {
        let asked = self.ask(|coordinator, caller| {
            coordinator.fetch_stable_offsets(NOW, caller, &fetch_request())
        });
        let Some(Response::FetchOffsets(response)) = self.answers.get(&asked) else {
            panic!("no answer");
        };
        let partition = &response.topics[0].partitions[0];
        match partition.error_code {
            ErrorCode::NONE => Ok(partition.committed_offset),
            error => Err(error),
        }
    }

    fn offset(&self) -> i64 {
        self.coordinator.fetch_offsets(&fetch_request()).topics[0].partitions[0].committed_offset
    }

    /// The state that a new coordinator would load.
    fn replayed(&self) -> ReplicatedState {
        let mut state = ReplicatedState::default();
        for append in &self.appends {
            let producer_id = match append.transaction {
                Some(TransactionPart::End(end)) => {
                    state.end_transaction(end.producer.id, end.result);
                    continue;
                }
                Some(TransactionPart::Records(producer)) => producer.id,
                None => ProducerId::NONE,
            };
            for record in &append.records {
                state.replay(record, producer_id).unwrap();
            }
        }
        state
    }
}

pub(crate) const fn marker(result: TransactionResult) -> TransactionMarker {
    TransactionMarker {
        producer: PRODUCER,
        result,
        coordinator_epoch: CoordinatorEpoch(1),
        transaction_version: 0,
    }
}

#[test]
fn offsets_of_a_transaction_count_when_its_marker_is_committed() {
    for (result, expected) in [(TransactionResult::Commit, 6), (TransactionResult::Abort, 5)] {
        let mut log = Log::new();
        log.commit_offset(5, None);
        let asked = log.commit_offset(6, Some(PRODUCER));
        assert!(!log.answers.contains_key(&asked), "the offset may be lost yet");
        log.commit_all();
        assert!(log.answers.contains_key(&asked));
        assert_eq!(log.stable_offset(), Err(ErrorCode::UNSTABLE_OFFSET_COMMIT));
        assert_eq!(log.offset(), 5);
        let asked = log.end(result);
        assert_eq!(log.offset(), 5, "the marker may be lost yet");
        assert!(!log.answers.contains_key(&asked));
        log.commit_all();
        assert_eq!(log.answers.get(&asked), Some(&Response::WriteMarker(ErrorCode::NONE)));
        assert_eq!((log.offset(), log.stable_offset()), (expected, Ok(expected)));
    }
}

#[test]
fn a_marker_that_cannot_be_written_leaves_the_transaction_open() {
    let mut log = Log::new();
    log.commit_offset(6, Some(PRODUCER));
    log.commit_all();
    let asked = log.end(TransactionResult::Commit);
    let id = log.appends.pop().unwrap().id;
    let fenced = ErrorCode::TRANSACTION_COORDINATOR_FENCED;
    let effects = log.coordinator.on_append_failed(NOW, id, fenced);
    log.carry_out(effects);
    assert_eq!(log.answers.get(&asked), Some(&Response::WriteMarker(fenced)));
    assert_eq!(log.stable_offset(), Err(ErrorCode::UNSTABLE_OFFSET_COMMIT));
    log.end(TransactionResult::Commit);
    log.commit_all();
    assert_eq!(log.stable_offset(), Ok(6));
}

#[test]
fn a_deleted_group_gets_no_offsets_from_a_transaction_that_was_open() {
    let mut log = Log::new();
    log.commit_offset(6, Some(PRODUCER));
    let request = DeleteGroupsRequest { groups_names: vec![GROUP.into()] };
    log.ask(|coordinator, caller| coordinator.delete_groups(NOW, caller, &request));
    log.end(TransactionResult::Commit);
    log.commit_all();
    assert_eq!(log.stable_offset(), Ok(-1));
}

#[test]
fn members_commit_in_transactions_while_the_group_rebalances() {
    // KIP-447: the generation fences, the state of the group does not.
    let mut harness = Harness::new();
    let (leader, _) = harness.stable_pair();
    let cases = [
        ("", -1, ErrorCode::NONE),
        (&*leader, 1, ErrorCode::NONE),
        (&*leader, 0, ErrorCode::ILLEGAL_GENERATION),
        (&*leader, -1, ErrorCode::ILLEGAL_GENERATION),
        ("nobody", 1, ErrorCode::UNKNOWN_MEMBER_ID),
    ];
    for state in ["Stable", "PreparingRebalance"] {
        assert_eq!(harness.state(), state);
        for (member_id, generation, expected) in cases {
            let request = commit_request(member_id, generation, 7);
            let asked = harness.ask(|coordinator, now, caller| {
                coordinator.commit_offsets_in_transaction(now, caller, PRODUCER, &request)
            });
            assert_eq!(harness.commit_error(asked), expected, "{member_id} {generation}");
        }
        harness.join_new();
    }
}

#[test]
fn a_generation_of_no_group_and_a_group_without_a_name_are_refused() {
    let mut harness = Harness::new();
    let mut request = commit_request("m", 3, 7);
    for (api_version, expected) in [
        (5, ErrorCode::ILLEGAL_GENERATION),
        (6, ErrorCode::GROUP_ID_NOT_FOUND),
        (6, ErrorCode::INVALID_GROUP_ID),
    ] {
        if expected == ErrorCode::INVALID_GROUP_ID {
            request.group_id.clear();
        }
        harness.api_version = api_version;
        let asked = harness.ask(|coordinator, now, caller| {
            coordinator.commit_offsets_in_transaction(now, caller, PRODUCER, &request)
        });
        assert_eq!(harness.commit_error(asked), expected);
    }
}
