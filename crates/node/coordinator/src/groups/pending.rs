//! Records that were returned for writing and are not committed yet, and the steps that follow when
//! they are.
//!
//! Not the job of this module: writing.
//!
//! Invariants: appends are committed in the order in which they were returned, and when one fails,
//! all after it fail with it, because they were based on its records.

use std::collections::{BTreeMap, VecDeque};

use crate::append::AppendId;
use crate::groups::classic::member_details::MemberDetails;
use crate::groups::replicated::ReplicatedState;
use crate::groups::response::{Response, Waiter};
use crate::names::{GroupId, MemberId};
use crate::waiter::WaiterId;

/// An append that is not committed yet.
#[derive(Debug)]
pub(crate) struct PendingAppend {
    pub(crate) id: AppendId,
    /// The replicated state with these records.
    pub(crate) view: ReplicatedState,
    pub(crate) then: Continuation,
    /// The time at which soft state stops waiting for the records, on the monotonic clock.
    pub(crate) deadline_ms: u64,
    pub(crate) parked: Vec<ParkedResponse>,
    /// Groups to reconcile with the log when the append fails.
    pub(crate) groups: Vec<GroupId>,
}

/// A response that leaves when the append before it is committed.
#[derive(Debug)]
pub(crate) struct ParkedResponse {
    pub(crate) waiter: Waiter,
    pub(crate) response: Response,
    /// The time at which the waiter gets an error instead, on the monotonic clock.
    pub(crate) deadline_ms: u64,
}

/// The change of soft state when records are committed or failed.
#[derive(Debug)]
pub(crate) enum Continuation {
    Nothing,
    /// The first join of a new group; its waiter fails with the record.
    NewGroup {
        group: GroupId,
        waiter: WaiterId,
    },
    /// The leader's assignment becomes the group's.
    Assignment {
        group: GroupId,
        generation: i32,
        assignments: BTreeMap<MemberId, Vec<u8>>,
    },
    /// A static member came back under a new id and keeps its assignment (KIP-345).
    StaticMember(StaticReplacement),
}

/// The data for answering a static member that came back, or for undoing it.
#[derive(Debug)]
pub(crate) struct StaticReplacement {
    pub(crate) group: GroupId,
    pub(crate) generation: i32,
    pub(crate) old_id: MemberId,
    pub(crate) old_details: MemberDetails,
    pub(crate) new_id: MemberId,
    /// The leader before the replacement. Versions before KIP-814 get it in the answer, so that a
    /// leader that came back does not assign again.
    pub(crate) old_leader: Option<MemberId>,
    pub(crate) waiter: WaiterId,
}

/// Oldest first.
pub(crate) type PendingAppends = VecDeque<PendingAppend>;
