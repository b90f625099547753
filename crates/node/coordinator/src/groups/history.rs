//! The causes of each group's last rebalances, for operators. Kafka only logs them.
//!
//! The history is soft state: no decision depends on it, and it starts empty when the coordinator
//! moves. It survives a change of the group's protocol, and ends with the group.
//!
//! Invariants:
//! - A group has at most [`CAUSE_COUNT_MAX`] entries, and each text in them is bounded.
//! - Entries without an outcome are the newest ones: the causes of the rebalance in progress.

use std::collections::{BTreeMap, VecDeque};

use protocol::generated::describe_groups_response::Rebalance;
use protocol::time::Now;

use crate::groups::removed_member::RemovalCause;
use crate::names::{GroupId, MemberId};

const CAUSE_COUNT_MAX: usize = 32;
/// The length at which Java's client truncates a reason (KIP-800).
const TEXT_BYTES_MAX: usize = 255;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    MemberJoined,
    MemberLeft,
    /// A member of a classic group requested a rebalance without changing its topics.
    MemberRejoined,
    Removed(RemovalCause),
    SubscriptionChanged,
    AssignorChanged,
    TopicsChanged,
    /// The leader's assignment could not be written.
    AssignmentFailed,
    /// A consumer group became a classic group.
    ProtocolChanged,
    GroupTooLarge,
}

/// A cause with the member that is responsible, if there is one.
#[derive(Debug)]
pub(crate) struct Trigger(Rebalance<'static>);

#[derive(Debug, Default)]
pub(crate) struct Histories(BTreeMap<GroupId, History>);

#[derive(Debug, Default)]
pub(crate) struct History {
    /// Oldest first, each with its time on the monotonic clock.
    entries: VecDeque<(u64, Rebalance<'static>)>,
    /// The member of a consumer group that was last found unreconciled.
    pub(crate) awaited: Option<MemberId>,
}

impl Cause {
    /// The name in responses.
    const fn name(self) -> &'static str {
        match self {
            Self::MemberJoined => "MemberJoined",
            Self::MemberLeft => "MemberLeft",
            Self::MemberRejoined => "MemberRejoined",
            Self::Removed(RemovalCause::Silence) => "SessionTimeout",
            Self::Removed(RemovalCause::Delay) => "RebalanceTimeout",
            Self::Removed(RemovalCause::Replacement) => "MemberReplaced",
            Self::SubscriptionChanged => "SubscriptionChanged",
            Self::AssignorChanged => "AssignorChanged",
            Self::TopicsChanged => "TopicsChanged",
            Self::AssignmentFailed => "AssignmentFailed",
            Self::ProtocolChanged => "ProtocolChanged",
            Self::GroupTooLarge => "GroupTooLarge",
        }
    }
}

impl Trigger {
    pub(crate) fn new(cause: Cause) -> Self {
        Self(Rebalance { cause: cause.name().into(), ..Rebalance::default() })
    }

    pub(crate) fn with_member(mut self, id: &MemberId, client_id: &str, host: &str) -> Self {
        self.0.member_id = bounded(id.as_str()).into();
        self.0.client_id = bounded(client_id).into();
        self.0.client_host = bounded(host).into();
        self
    }

    /// Adds the reason from a JoinGroup or LeaveGroup request.
    pub(crate) fn with_reason(mut self, reason: Option<&str>) -> Self {
        self.0.reason = bounded(reason.unwrap_or_default()).into();
        self
    }
}

impl Histories {
    pub(crate) fn record(&mut self, now: Now, id: &GroupId, Trigger(entry): Trigger) {
        let entries = &mut self.0.entry(id.clone()).or_default().entries;
        if entries.len() == CAUSE_COUNT_MAX {
            entries.pop_front();
        }
        entries.push_back((now.monotonic_ms, Rebalance { timestamp_ms: now.wall_ms, ..entry }));
    }

    /// Ends the rebalance in progress: the group is stable or empty in this generation or epoch.
    pub(crate) fn complete(&mut self, now: Now, id: &GroupId, epoch: i32) {
        let entries = self.0.get_mut(id).into_iter().flat_map(|it| it.entries.iter_mut().rev());
        for (began_ms, entry) in entries.take_while(|(_, entry)| entry.duration_ms < 0) {
            let duration_ms = now.monotonic_ms.saturating_sub(*began_ms);
            entry.duration_ms = i64::try_from(duration_ms).unwrap_or(i64::MAX);
            entry.epoch = epoch;
        }
    }

    /// The history of a group whose rebalance is in progress.
    pub(crate) fn in_progress(&mut self, id: &GroupId) -> Option<&mut History> {
        let history = self.0.get_mut(id)?;
        (history.entries.back()?.1.duration_ms < 0).then_some(history)
    }

    pub(crate) fn remove(&mut self, id: &GroupId) {
        self.0.remove(id);
    }

    pub(crate) fn describe(&self, id: &str) -> Vec<Rebalance<'static>> {
        let entries = self.0.get(id).into_iter().flat_map(|history| &history.entries);
        entries.map(|(_, entry)| entry.clone()).collect()
    }
}

fn bounded(text: &str) -> String {
    text[..text.floor_char_boundary(TEXT_BYTES_MAX)].to_owned()
}
