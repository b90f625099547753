//! The timers of the group coordinator.

use std::sync::Arc;

use crate::names::{GroupId, MemberId};

/// The purpose of a timer of groups.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// The session of a member, or of an id that has not joined yet.
    Session(GroupId, MemberId),
    /// The time to join.
    Rebalance(GroupId),
    /// The time to ask for assignments.
    Sync(GroupId),
    /// The session of a member of a consumer group, or of an id that has not joined yet.
    ConsumerSession(GroupId, MemberId),
    /// The time in which a member of a consumer group has to take its next step in a rebalance: to
    /// give up partitions, or to join or sync.
    RebalanceStep(GroupId, MemberId),
    /// The session of a member of a share group.
    ShareSession(GroupId, MemberId),
    /// The time in which a change of a share group's state has to finish.
    ShareStateChange(GroupId),
    /// The session of a member of a streams group.
    StreamsSession(GroupId, MemberId),
    /// The time in which a member of a streams group has to give up tasks.
    StreamsRevocation(GroupId, MemberId),
    /// The time that a streams group waits for more members before its first assignment.
    InitialDelay(GroupId),
    /// The time in which the replicas have to take records.
    Commits,
    /// The next step of the search for expired offsets.
    OffsetRetention,
    /// The next step of deleting the offsets of deleted topics.
    TopicCleanup,
    /// The next step of committing offsets for added partitions.
    AddedPartitions,
    /// The time in which a regular expression of a group is not refreshed again.
    PatternBackoff(GroupId, Arc<str>),
}
