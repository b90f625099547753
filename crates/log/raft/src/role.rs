//! The roles of a replica, each with the state that only it has.
//!
//! A voter that is not alone (KIP-595, KIP-853, KIP-996):
//!
//! ```text
//! from          by                                       to           effects
//! (start)       it led the last epoch that it knows      Resigned
//! (start)       it knows another leader of its epoch     Follower
//! (start)       it knows none                            Unattached
//! Unattached    the election time-out                    Prospective
//! Follower      the fetch time-out, of which little is   Prospective
//!               left when its leader resigns or is gone
//! Prospective   a majority would vote for it, or a       Candidate    persist epoch + 1, and
//!               voter knows no pre-votes                              its own vote
//! Prospective   a majority would not                     Unattached
//! Prospective   the election time-out                    Prospective
//! Prospective   another has at least as good a chance    Unattached
//! Prospective   any of these, and it knows a leader      Follower
//! Candidate     votes of a majority                      Leader       persist that it leads,
//!                                                                     append the start
//! Candidate     the election time-out, of which little   Prospective
//!               is left when a majority refuses
//! Leader        no majority fetches any more, its disk   Resigned
//!               holds up what a majority has, it is no
//!               voter by a committed record, or by wish
//! Resigned      the election time-out                    Unattached   persist epoch + 1
//! Unattached,   another asks for its vote                Unattached   persist the vote
//! Prospective
//! any           a later epoch without a leader           Unattached   persist the epoch
//! any           the leader of a later epoch, or of its   Follower     persist both
//!               own if it knew none
//! ```
//!
//! The only voter needs no time-out: at its start, and when it resigns, it is Candidate and then
//! Leader of the next epoch at once.
//!
//! A voter with an empty log needs the pre-votes of all voters, or at the election timeout those
//! of a majority and no refusal; see `machine/first_start.rs`.
//!
//! A replica that is no voter is Unattached or Follower. Its time-outs do not count: it copies the
//! log of whichever leader it finds. Only one that the last record takes out of the voters can
//! still be elected, as long as that record may not be committed.

use std::collections::BTreeSet;

use protocol::ids::{LeaderEpoch, Offset};

use crate::leadership::Leadership;
use crate::voters::ReplicaKey;
use crate::votes::Votes;

/// The role of a replica in its epoch, as other parts of its node see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// No leader is known, and the replica does not stand for election. A leader that has resigned
    /// is unattached as well.
    Unattached(Unattached),
    /// The replica asks for votes, or whether it would get them.
    Candidate(Candidate),
    Leader(Leader),
    /// The replica copies the log of a leader.
    Follower(Follower),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Unattached {
    pub epoch: LeaderEpoch,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Candidate {
    pub epoch: LeaderEpoch,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Leader {
    pub epoch: LeaderEpoch,
    /// Start of the epoch, once its first batch is in the log. Nothing is committed before a record
    /// of this epoch is.
    pub epoch_start: Option<Offset>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Follower {
    pub epoch: LeaderEpoch,
    pub leader_id: i32,
}

impl Role {
    pub const fn epoch(&self) -> LeaderEpoch {
        match self {
            Self::Unattached(Unattached { epoch })
            | Self::Candidate(Candidate { epoch })
            | Self::Leader(Leader { epoch, .. })
            | Self::Follower(Follower { epoch, .. }) => *epoch,
        }
    }
}

/// The role with its state. Epoch, leader and vote are the same for all roles and stand in the
/// election state.
#[derive(Debug, Clone)]
pub(crate) enum RoleState {
    Unattached {
        /// The end of the election time-out. Deadlines of all roles are milliseconds of the
        /// monotonic clock.
        deadline_ms: u64,
    },
    Prospective {
        votes: Votes,
        deadline_ms: u64,
    },
    Candidate {
        votes: Votes,
        deadline_ms: u64,
    },
    Leader(Leadership),
    Resigned {
        /// The other voters, those with the most records first.
        successors: Vec<ReplicaKey>,
        /// Voters that do not know yet.
        untold: BTreeSet<i32>,
        deadline_ms: u64,
    },
    Follower(Following),
}

/// The leader as its follower sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Presence {
    /// It has not answered yet.
    Expected,
    /// It answers. The follower grants no pre-vote.
    Seen,
    /// It has resigned, or is gone.
    Left,
}

/// The state of a follower.
#[derive(Debug, Clone)]
pub(crate) struct Following {
    pub(crate) leader_id: i32,
    /// The end of the fetch time-out.
    pub(crate) deadline_ms: u64,
    pub(crate) presence: Presence,
    /// Whether the others follow the leader, though this replica cannot reach it.
    pub(crate) is_confirmed: bool,
    /// The high watermark of the leader, with its last answer.
    pub(crate) high_watermark: Option<Offset>,
    /// The time from which on the leader may be told how this voter is reached.
    pub(crate) update_ms: u64,
    /// Whether the leader knows that while `kraft.version` is 0, when the log cannot say so.
    pub(crate) is_described: bool,
}
