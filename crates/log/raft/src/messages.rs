//! The requests of the quorum among its voters, and their answers, without the fields that only say
//! which cluster and which partition is meant.

use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, Offset};

use crate::snapshot_id::OffsetAndEpoch;
use crate::voters::{ReplicaKey, Voter};

/// An epoch, and its leader if there is one that is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderAndEpoch {
    pub epoch: LeaderEpoch,
    pub leader_id: Option<i32>,
}

/// A request that one voter sends to another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VoterRequest {
    Vote(Vote),
    BeginEpoch(BeginEpoch),
    EndEpoch(EndEpoch),
    UpdateVoter(UpdateVoter),
    Join(Join),
}

/// Vote: a candidate asks for a vote, or whether it would get one (KIP-996).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Vote {
    /// The epoch that the candidate wants to lead; for a pre-vote the one that it is in.
    pub epoch: LeaderEpoch,
    pub candidate: ReplicaKey,
    /// The replica that is asked; another one behind its address is not to answer.
    pub voter: Option<ReplicaKey>,
    /// The end of the candidate's log.
    pub log_end: OffsetAndEpoch,
    pub is_pre_vote: bool,
}

/// BeginQuorumEpoch: a leader announces itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BeginEpoch {
    pub epoch: LeaderEpoch,
    pub leader_id: i32,
    /// The replica that is told, likewise.
    pub voter: Option<ReplicaKey>,
}

/// EndQuorumEpoch: a leader resigns.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EndEpoch {
    pub epoch: LeaderEpoch,
    pub leader_id: i32,
    /// The voters that should stand for election, in this order.
    pub successors: Vec<ReplicaKey>,
}

/// UpdateRaftVoter: a voter tells the leader how it is reached and what it supports (KIP-853).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UpdateVoter {
    pub epoch: LeaderEpoch,
    pub voter: Voter,
}

/// AddRaftVoter: a controller gets itself a vote (KIP-1186).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Join {
    pub epoch: LeaderEpoch,
    pub voter: Voter,
    /// The voter that the node was with another directory. It is removed first, by RemoveRaftVoter.
    pub former: Option<ReplicaKey>,
}

/// The answer to each of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VoterAnswer {
    pub error: ErrorCode,
    pub current: LeaderAndEpoch,
    /// Whether the vote is granted, or would be.
    pub is_granted: bool,
}

/// Fetch, as its leader sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FetchPosition {
    /// The replica that asks; tools have no id.
    pub replica: Option<ReplicaKey>,
    /// The epoch in which it takes this replica for the leader.
    pub epoch: LeaderEpoch,
    /// The end of its log.
    pub log_end: OffsetAndEpoch,
}

/// The part of the log that a replica may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fetchable {
    pub content: FetchContent,
    /// Voters get what is in the log, others only what is committed: they never have to drop a
    /// record.
    pub upper_bound: Offset,
    /// None before the leader knows it in its epoch.
    pub high_watermark: Option<Offset>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FetchContent {
    /// The records behind the end of the follower's log, if there are any.
    Records,
    /// The logs have parted: the leader's records of this epoch, or of the last one before the
    /// follower's, end here.
    Parted(OffsetAndEpoch),
    /// The log begins later, and this snapshot has what came before.
    Snapshot(OffsetAndEpoch),
}

/// The next Fetch of a follower.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NextFetch {
    /// The node to ask; without a leader any voter may know one.
    pub leader_id: Option<i32>,
    pub epoch: LeaderEpoch,
    /// The end of its log, or of the durable part of it.
    pub from: OffsetAndEpoch,
    pub high_watermark: Option<Offset>,
}

/// The answer to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FetchAnswer {
    /// The position that was asked for.
    pub from: OffsetAndEpoch,
    pub error: ErrorCode,
    pub current: LeaderAndEpoch,
    pub high_watermark: Option<Offset>,
    pub content: FetchContent,
}
