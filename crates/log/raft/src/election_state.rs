//! The state that a voter must remember across a crash: its epoch, the leader of it and its own
//! vote. The file `quorum-state` holds it.

use protocol::ids::LeaderEpoch;

use crate::voters::ReplicaKey;

/// The election as this replica knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ElectionState {
    /// The latest epoch known. It never goes back.
    pub epoch: LeaderEpoch,
    /// The leader of the epoch, if known.
    pub leader_id: Option<i32>,
    /// The vote of this replica in the epoch; a second one would make two leaders.
    pub voted: Option<ReplicaKey>,
    /// Whether the log may lack records that this replica has acknowledged. It must not vote then.
    pub is_recovering: bool,
    /// Whether this replica started with an empty log, and has neither voted nor heard of a leader
    /// since. It does not know yet whether the quorum is new or its log was lost.
    pub is_new: bool,
    /// Whether the last leader was the only voter of a static quorum, and no other voter has any of
    /// its records.
    pub was_sole_voter: bool,
}

impl ElectionState {
    /// The state of a replica that has never taken part in an election.
    pub const NONE: Self = Self {
        epoch: LeaderEpoch(0),
        leader_id: None,
        voted: None,
        is_recovering: false,
        is_new: false,
        was_sole_voter: false,
    };
}
