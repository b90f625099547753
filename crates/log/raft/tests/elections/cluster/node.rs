//! One node: a disk that stays, and a life that ends with each crash.

use protocol::Uuid;
use protocol::ids::Offset;
use protocol::time::Now;
use raft::{
    Context, ElectionState, Endpoint, FetchPosition, KraftVersion, LogView, OffsetAndEpoch, Raft,
    Replica, ReplicaKey, SnapshotHeader, Timeouts, Voter, VoterHistory, VoterSet,
};

use super::network::Request;
use crate::toy_log::ToyLog;

pub(crate) struct Node {
    pub(crate) key: ReplicaKey,
    /// The snapshot that formatting writes.
    pub(crate) bootstrap: Option<SnapshotHeader>,
    pub(crate) log: ToyLog,
    pub(crate) election: ElectionState,
    /// `controller.quorum.voters`.
    configured: VoterSet,
    /// Whether it gets itself a vote.
    pub(crate) joins: bool,
    /// Whether an empty log is known to be a lost one.
    pub(crate) has_partitions: bool,
    /// The durable end offset of the log that this node has lost. It is reset to zero when the node
    /// may vote again.
    pub(crate) lost_end_offset: Offset,
    pub(crate) life: Option<Life>,
    pub(crate) life_count: u64,
}

pub(crate) struct Life {
    pub(crate) raft: Raft,
    /// Requests without an answer.
    pub(crate) calls: Vec<Call>,
    /// Fetches that wait for something new.
    pub(crate) parked: Vec<Parked>,
    /// The time for which the node has set its clock.
    pub(crate) wakes_ms: Option<u64>,
    pub(crate) is_flushing: bool,
    /// The role that was told of last.
    pub(crate) told: String,
}

pub(crate) struct Call {
    pub(crate) id: u64,
    pub(crate) to: i32,
    pub(crate) request: Request,
}

pub(crate) struct Parked {
    pub(crate) from: i32,
    pub(crate) call: u64,
    pub(crate) position: FetchPosition,
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) until_ms: u64,
}

/// A voter in its first directory.
fn voter(id: i32) -> Voter {
    let directory_id = u128::try_from(id).unwrap();
    let key = ReplicaKey { id, directory_id: Some(Uuid::from_u128(directory_id)) };
    let endpoint =
        Endpoint { name: "CONTROLLER".to_owned(), host: format!("node-{id}"), port: 9093 };
    Voter::new(key, vec![endpoint])
}

impl Life {
    /// Whether a request for the log or a snapshot is under way.
    pub(crate) fn is_copying(&self) -> bool {
        self.calls.iter().any(|call| !matches!(call.request, Request::Voter(_)))
    }
}

impl Node {
    /// A node that is formatted for a quorum of these voters; they stand in its log if the version
    /// is 1. Without voters it only knows other nodes.
    pub(crate) fn new(id: i32, version: KraftVersion, voters: &[i32]) -> Self {
        let mut log = ToyLog::new();
        let mut configured = VoterSet::default();
        match version {
            KraftVersion::Zero => {
                configured = VoterSet::new(voters.iter().map(|id| {
                    let voter = voter(*id);
                    Voter { key: ReplicaKey { directory_id: None, ..voter.key }, ..voter }
                }));
            }
            KraftVersion::One if voters.is_empty() => {}
            KraftVersion::One => log.snapshots.push(SnapshotHeader {
                id: OffsetAndEpoch::BOOTSTRAP,
                last_contained_log_timestamp_ms: 0,
                kraft_version: Some(version),
                voters: Some(VoterSet::new(voters.iter().map(|id| voter(*id)))),
            }),
        }
        Self {
            key: voter(id).key,
            bootstrap: log.snapshots.first().cloned(),
            log,
            election: ElectionState::NONE,
            configured,
            joins: false,
            has_partitions: false,
            lost_end_offset: Offset::ZERO,
            life: None,
            life_count: 0,
        }
    }

    /// Formats the disk again, with the same directory id and the same initial voters.
    pub(crate) fn empty(&mut self) {
        self.lost_end_offset = self.lost_end_offset.max(self.log.durable_end_offset());
        (self.log, self.election) = (ToyLog::new(), ElectionState::NONE);
        self.log.snapshots.extend(self.bootstrap.clone());
    }

    pub(crate) fn begin_life(&mut self, seed: u64) {
        let history = self.voter_history();
        let mut raft = Raft::new(Replica {
            local: self.description(),
            election: self.election,
            last_epoch: Some(self.log.end().epoch),
            committed: Offset::ZERO,
            history,
            configured_voters: self.configured.clone(),
            is_observer: false,
            joins: self.joins,
            timeouts: Timeouts::DEFAULT,
            seed,
        });
        raft.abstain_if_emptied();
        if self.has_partitions && self.log.log_end_offset() == Offset::ZERO {
            raft.abstain_until_caught_up();
        }
        self.life_count += 1;
        self.life = Some(Life {
            raft,
            calls: Vec::new(),
            parked: Vec::new(),
            wakes_ms: None,
            is_flushing: false,
            told: "is unattached".to_owned(),
        });
    }

    /// The voters as snapshots and log have them.
    pub(crate) fn voter_history(&self) -> VoterHistory {
        let mut history = VoterHistory::default();
        self.log.snapshots.iter().for_each(|snapshot| history.load_snapshot(snapshot));
        for batch in self.log.read(self.log.log_start_offset(), self.log.log_end_offset()) {
            history.replay(batch);
        }
        history
    }

    /// The replica that the node names in its fetches.
    pub(crate) fn fetching_key(&self) -> Option<ReplicaKey> {
        let is_anonymous = self.life.as_ref().is_some_and(|it| it.raft.fetches_anonymously());
        (!is_anonymous).then_some(self.key)
    }

    /// The node as a voter.
    pub(crate) fn description(&self) -> Voter {
        Voter { key: self.key, ..voter(self.key.id) }
    }

    /// Calls the state machine; does nothing if the node is down.
    pub(crate) fn call<T>(
        &mut self,
        now_ms: u64,
        call: impl FnOnce(&mut Raft, &Context<'_>) -> T,
    ) -> Option<T> {
        let context = Context { now: at(now_ms), log: &self.log };
        self.life.as_mut().map(|life| call(&mut life.raft, &context))
    }
}

pub(crate) fn at(now_ms: u64) -> Now {
    Now { monotonic_ms: now_ms, wall_ms: i64::try_from(now_ms).unwrap() }
}
