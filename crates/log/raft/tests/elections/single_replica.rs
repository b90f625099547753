//! These tests drive one replica by itself. They check what it writes first, which quorums it
//! refuses, and how it follows a leader.

use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use protocol::{ErrorCode, Uuid};
use raft::{
    BatchContent, Context, ControlRecord, Effect, ElectionState, Endpoint, FetchAnswer,
    FetchContent, KraftVersion, LeaderAndEpoch, LogBatch, LogView, OffsetAndEpoch, Raft, Replica,
    ReplicaKey, SnapshotHeader, SoleVoterError, Timeouts, Vote, Voter, VoterHistory, VoterSet,
};

/// A log that ends at an offset, all of it durable.
struct Ends(i64);

impl LogView for Ends {
    fn log_start_offset(&self) -> Offset {
        Offset::ZERO
    }

    fn end(&self) -> OffsetAndEpoch {
        OffsetAndEpoch { offset: Offset(self.0), epoch: LeaderEpoch(0) }
    }

    fn durable_end_offset(&self) -> Offset {
        Offset(self.0)
    }

    fn end_of_epoch(&self, _: LeaderEpoch) -> Option<OffsetAndEpoch> {
        None
    }

    fn has_snapshot(&self, _: OffsetAndEpoch) -> bool {
        false
    }

    fn first_snapshot(&self) -> Option<OffsetAndEpoch> {
        None
    }

    fn last_snapshot(&self) -> Option<OffsetAndEpoch> {
        None
    }
}

const fn context(log: &Ends) -> Context<'_> {
    Context { now: Now { monotonic_ms: 5, wall_ms: 7 }, log }
}

fn voter(id: i32, port: u16) -> Voter {
    let key = ReplicaKey { id, directory_id: Some(Uuid::from_u128(id as u128)) };
    let endpoint = Endpoint { name: "CONTROLLER".to_owned(), host: "127.0.0.1".to_owned(), port };
    Voter::new(key, vec![endpoint])
}

/// The voters of a formatted directory.
fn formatted(voters: &[Voter]) -> VoterHistory {
    let mut history = VoterHistory::default();
    history.load_snapshot(&SnapshotHeader {
        id: OffsetAndEpoch::BOOTSTRAP,
        last_contained_log_timestamp_ms: 0,
        kraft_version: Some(KraftVersion::One),
        voters: Some(VoterSet::new(voters.iter().cloned())),
    });
    history
}

fn replica(history: VoterHistory, configured: &[Voter]) -> Replica {
    Replica {
        local: voter(1, 9093),
        election: ElectionState::NONE,
        last_epoch: None,
        committed: Offset::ZERO,
        history,
        configured_voters: VoterSet::new(configured.iter().cloned()),
        is_observer: false,
        joins: false,
        timeouts: Timeouts::DEFAULT,
        seed: 1,
    }
}

/// The epoch of the only voter, and the kinds of the records that begin it.
fn begun(replica: Replica) -> (i32, Vec<&'static str>) {
    let effects = Raft::new(replica).start(&context(&Ends(0)));
    let [Effect::Persist(election), Effect::Append { epoch, records }] = &effects[..] else {
        panic!("{effects:?}");
    };
    let expected = ElectionState { epoch: *epoch, leader_id: Some(1), ..ElectionState::NONE };
    assert_eq!(*election, expected);
    let kind = |record: &ControlRecord| match record {
        ControlRecord::LeaderChange(_) => "LeaderChange",
        ControlRecord::KraftVersion(_) => "KRaftVersion",
        ControlRecord::Voters(_) => "Voters",
        other => panic!("{other:?}"),
    };
    (epoch.0, records.iter().map(kind).collect())
}

#[test]
fn the_first_epoch_of_a_log_begins_with_version_and_voters() {
    let first = replica(formatted(&[voter(1, 9093)]), &[]);
    assert_eq!(begun(first), (1, vec!["LeaderChange", "KRaftVersion", "Voters"]));
    let with_static_voters = replica(VoterHistory::default(), &[voter(1, 9093)]);
    assert_eq!(begun(with_static_voters), (1, vec!["LeaderChange"]));
}

#[test]
fn a_later_epoch_has_the_voters_again_only_if_the_leader_has_moved() {
    let mut history = formatted(&[voter(1, 9093)]);
    let set = VoterSet::new([voter(1, 9093)]);
    history.replay(&LogBatch {
        base_offset: Offset(1),
        end_offset: Offset(3),
        epoch: LeaderEpoch(6),
        timestamp_ms: 0,
        size: 0,
        content: BatchContent::Control(vec![
            ControlRecord::KraftVersion(KraftVersion::One),
            ControlRecord::Voters(set),
        ]),
    });
    // The log knows of a later epoch than the election state.
    let mut later = replica(history, &[]);
    later.election.epoch = LeaderEpoch(4);
    later.last_epoch = Some(LeaderEpoch(6));
    assert_eq!(begun(later.clone()), (7, vec!["LeaderChange"]));
    let moved = Replica { local: voter(1, 9999), ..later };
    assert_eq!(begun(moved), (7, vec!["LeaderChange", "KRaftVersion", "Voters"]));
}

#[test]
fn what_is_not_a_quorum_of_this_one_voter_is_refused() {
    let check = |replica: Replica, message: &str| {
        let error = Raft::new(replica).check_sole_voter().unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    };
    let (one, two) = (voter(1, 9093), voter(2, 9094));
    check(replica(VoterHistory::default(), &[]), "controller.quorum.voters is empty");
    check(
        replica(formatted(&[one.clone(), two.clone()]), &[]),
        "it has 2 voters, and an election needs connections",
    );
    check(replica(formatted(&[two]), &[]), "is not the voter");
    let mut elsewhere = one;
    elsewhere.key.directory_id = Some(Uuid::from_u128(77));
    check(replica(formatted(&[elsewhere]), &[]), "the metadata log knows it as ");
    let mut no_voters = VoterHistory::default();
    no_voters.load_snapshot(&SnapshotHeader {
        id: OffsetAndEpoch::BOOTSTRAP,
        last_contained_log_timestamp_ms: 0,
        kraft_version: Some(KraftVersion::One),
        voters: None,
    });
    check(replica(no_voters, &[]), "neither the log nor a snapshot");
}

#[test]
fn the_log_of_a_candidate_ends_where_a_log_can_end() {
    let candidate = Vote {
        epoch: LeaderEpoch(3),
        candidate: voter(2, 9094).key,
        voter: None,
        log_end: OffsetAndEpoch { offset: Offset(0), epoch: LeaderEpoch(0) },
        is_pre_vote: false,
    };
    let check = |offset, epoch, expect| {
        let mut raft = Raft::new(replica(formatted(&[voter(1, 9093), voter(2, 9094)]), &[]));
        let log_end = OffsetAndEpoch { offset: Offset(offset), epoch: LeaderEpoch(epoch) };
        let handled = raft.on_vote(&context(&Ends(0)), &Vote { log_end, ..candidate });
        assert_eq!(handled.answer.error, expect, "{log_end:?}");
    };
    check(0, 0, ErrorCode::NONE);
    check(0, 2, ErrorCode::NONE);
    check(0, 3, ErrorCode::INVALID_REQUEST);
    check(0, -1, ErrorCode::INVALID_REQUEST);
    check(-1, 0, ErrorCode::INVALID_REQUEST);
}

#[test]
fn an_observer_that_is_the_only_voter_itself_is_refused() {
    let check = |voters: &[Voter]| {
        let observer = Replica { is_observer: true, ..replica(formatted(voters), &[]) };
        Raft::new(observer).check_sole_voter()
    };
    assert_eq!(check(&[voter(1, 9093)]), Err(SoleVoterError::NotAController));
    assert_eq!(check(&[voter(2, 9093)]), Ok(()));
    assert_eq!(check(&[voter(1, 9093), voter(2, 9094)]), Ok(()));
}

#[test]
fn an_observer_follows_the_leader_of_the_latest_epoch_and_commits_what_both_have() {
    let observer = Replica { is_observer: true, ..replica(VoterHistory::default(), &[]) };
    let mut raft = Raft::new(observer);
    assert_eq!(raft.start(&context(&Ends(0))), []);
    let mut check = |epoch, leader_id: Option<i32>, log_end, committed, expect: &[Effect]| {
        let log = Ends(log_end);
        let answer = FetchAnswer {
            from: log.end(),
            error: ErrorCode::NONE,
            current: LeaderAndEpoch { epoch: LeaderEpoch(epoch), leader_id },
            high_watermark: Some(Offset(committed)),
            content: FetchContent::Records,
        };
        let mut effects = raft.on_fetch_answer(&context(&log), &answer);
        if effects.last() == Some(&Effect::AppendFetched) {
            effects.pop();
            effects.extend(raft.on_copied(&context(&log)));
        }
        assert_eq!(effects, expect, "epoch {epoch}, leader {leader_id:?}");
    };
    let persist = |epoch, leader_id| {
        Effect::Persist(ElectionState {
            epoch: LeaderEpoch(epoch),
            leader_id,
            ..ElectionState::NONE
        })
    };
    let commit = |offset| Effect::Commit { high_watermark: Offset(offset) };
    check(4, None, 0, 0, &[persist(4, None)]);
    check(4, Some(9), 5, 7, &[persist(4, Some(9)), commit(5)]);
    check(4, Some(9), 6, 3, &[]);
    check(4, None, 6, 9, &[]);
    check(3, Some(8), 6, 9, &[]);
    // A node that takes this one for the leader is wrong.
    check(5, Some(1), 6, 9, &[persist(5, None)]);
    check(5, Some(8), 9, 8, &[persist(5, Some(8)), commit(8)]);
    assert_eq!(raft.next_deadline_ms(0), None);
}

#[test]
fn a_snapshot_without_records_that_were_committed_is_not_fetched() {
    let known = Replica {
        is_observer: true,
        committed: Offset(100),
        ..replica(VoterHistory::default(), &[])
    };
    let mut raft = Raft::new(known);
    let current = LeaderAndEpoch { epoch: LeaderEpoch(4), leader_id: Some(9) };
    let mut effect_of = |offset| {
        let id = OffsetAndEpoch { offset: Offset(offset), epoch: LeaderEpoch(4) };
        let log = Ends(120);
        let answer = FetchAnswer {
            from: log.end(),
            error: ErrorCode::NONE,
            current,
            high_watermark: None,
            content: FetchContent::Snapshot(id),
        };
        raft.on_fetch_answer(&context(&log), &answer).pop()
    };
    assert_eq!(effect_of(99), Some(Effect::ReportLoss { offset: Offset(99) }));
    let whole = OffsetAndEpoch { offset: Offset(100), epoch: LeaderEpoch(4) };
    assert_eq!(effect_of(100), Some(Effect::FetchSnapshot(whole)));
}

#[test]
fn the_time_in_which_a_vote_is_written_down_does_not_count() {
    let mut raft = Raft::new(replica(formatted(&[voter(1, 9093), voter(2, 9094)]), &[]));
    raft.start(&context(&Ends(0)));
    let deadline_ms = raft.next_deadline_ms(5).unwrap();
    raft.on_waited(60_000);
    assert_eq!(raft.next_deadline_ms(5), Some(deadline_ms + 60_000));
}

#[test]
fn a_stored_recovery_continues_only_with_a_partial_log() {
    for (end, abstains) in [(0, false), (1, true)] {
        let mut stored = replica(formatted(&[voter(1, 9093)]), &[]);
        (stored.election.epoch, stored.election.is_recovering) = (LeaderEpoch(3), true);
        let mut raft = Raft::new(stored);
        raft.start(&context(&Ends(end)));
        assert_eq!((raft.abstains(), raft.replicas().is_none()), (abstains, abstains));
    }
}
