//! A share group (KIP-932), as its records make it up.
//!
//! As in a consumer group, a change of members, subscriptions or topics raises the group epoch, and
//! the assignor then computes a target assignment for it. Members may have the same partition, so
//! each gets its target immediately.
//!
//! ```text
//! file           decides on
//! heartbeat      a heartbeat of a member
//! assignor       the target assignment
//! backlog        the partitions that idle members share
//! state_topics   the share partitions whose state exists, is being created or is being deleted
//! members        requests and deadlines of members
//! offsets        requests that create, reset or delete that state
//! ```
//!
//! Not the job of this module: the state itself ([`crate::share_state`]).
//!
//! Invariants:
//! - The group changes by [`ShareGroup::replay`] only.
//! - A partition is assigned only after its state is initialized.

mod assignor;
pub(crate) mod backlog;
mod describe;
pub(crate) mod draft;
mod heartbeat;
mod members;
pub(crate) mod offsets;
mod state_topics;

use std::sync::Arc;

use imbl::OrdMap;
use protocol::generated::group::{GroupKey, GroupValue, ShareGroupMemberMetadataValue};

use crate::groups::topic_partition::{PartitionSet, from_topics};
use crate::names::{MemberId, TopicName};
use state_topics::StateTopics;

/// The name of the group, if the key is that of a record of a share group.
pub(crate) fn group_of(key: &GroupKey) -> Option<&str> {
    match key {
        GroupKey::ShareGroupMetadata(key) => Some(&key.group_id),
        GroupKey::ShareGroupMemberMetadata(key) => Some(&key.group_id),
        GroupKey::ShareGroupTargetAssignmentMetadata(key) => Some(&key.group_id),
        GroupKey::ShareGroupTargetAssignmentMember(key) => Some(&key.group_id),
        GroupKey::ShareGroupCurrentMemberAssignment(key) => Some(&key.group_id),
        GroupKey::ShareGroupStatePartitionMetadata(key) => Some(&key.group_id),
        _ => None,
    }
}

/// A group with everything that its records say. Correctness depends on every field.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ShareGroup {
    epoch: i32,
    /// Hash of the topics that the group subscribed to in this epoch.
    metadata_hash: i64,
    members: OrdMap<MemberId, Member>,
    /// The number of members that subscribe to each topic.
    subscriptions: OrdMap<TopicName, usize>,
    /// The group epoch that the target assignment was computed for.
    target_epoch: i32,
    /// The time of that computation, in milliseconds since 1970; 0 if there is none.
    target_timestamp_ms: i64,
    targets: OrdMap<MemberId, Arc<PartitionSet>>,
    state_topics: Arc<StateTopics>,
}

#[derive(Debug, Clone, Default, PartialEq)]
struct Member {
    details: Arc<ShareGroupMemberMetadataValue>,
    current: Arc<CurrentAssignment>,
}

#[derive(Debug, Clone, Default, PartialEq)]
struct CurrentAssignment {
    epoch: i32,
    /// Still accepted, because the response with the new epoch may have been lost.
    previous_epoch: i32,
    partitions: PartitionSet,
}

/// A group before its first record. As in Kafka it is in epoch 1, with an empty target assignment.
impl Default for ShareGroup {
    fn default() -> Self {
        Self {
            epoch: 1,
            metadata_hash: 0,
            members: OrdMap::new(),
            subscriptions: OrdMap::new(),
            target_epoch: 1,
            target_timestamp_ms: 0,
            targets: OrdMap::new(),
            state_topics: Arc::default(),
        }
    }
}

impl ShareGroup {
    /// Applies a record of the group. Records of one key replace each other, whatever the order of
    /// the keys, since a compacted log lacks some.
    pub(crate) fn replay(&mut self, key: &GroupKey, value: Option<&GroupValue>) {
        match (key, value) {
            (_, Some(GroupValue::ShareGroupMetadata(value))) => {
                (self.epoch, self.metadata_hash) = (value.epoch, value.metadata_hash);
            }
            (_, Some(GroupValue::ShareGroupTargetAssignmentMetadata(value))) => {
                self.target_epoch = value.assignment_epoch;
                self.target_timestamp_ms = value.assignment_timestamp;
            }
            (GroupKey::ShareGroupTargetAssignmentMetadata(_), _) => {
                (self.target_epoch, self.target_timestamp_ms) = (0, 0);
            }
            (_, Some(GroupValue::ShareGroupStatePartitionMetadata(value))) => {
                self.state_topics = Arc::new(StateTopics::from_record(value));
            }
            (GroupKey::ShareGroupStatePartitionMetadata(_), _) => {
                self.state_topics = Arc::default()
            }
            (GroupKey::ShareGroupMemberMetadata(key), value) => {
                self.replay_member(key.member_id.as_str().into(), value);
            }
            (
                GroupKey::ShareGroupTargetAssignmentMember(key),
                Some(GroupValue::ShareGroupTargetAssignmentMember(value)),
            ) => {
                let topics = value.topic_partitions.iter().map(|it| (it.topic_id, &*it.partitions));
                self.targets.insert(key.member_id.as_str().into(), Arc::new(from_topics(topics)));
            }
            (GroupKey::ShareGroupTargetAssignmentMember(key), _) => {
                self.targets.remove(key.member_id.as_str());
            }
            (
                GroupKey::ShareGroupCurrentMemberAssignment(key),
                Some(GroupValue::ShareGroupCurrentMemberAssignment(value)),
            ) => {
                let topics = value.assigned_partitions.iter();
                let member = self.members.entry(key.member_id.as_str().into()).or_default();
                member.current = Arc::new(CurrentAssignment {
                    epoch: value.member_epoch,
                    previous_epoch: value.previous_member_epoch,
                    partitions: from_topics(topics.map(|it| (it.topic_id, &*it.partitions))),
                });
            }
            (GroupKey::ShareGroupCurrentMemberAssignment(key), _) => {
                if let Some(member) = self.members.get_mut(key.member_id.as_str()) {
                    member.current = Arc::default();
                }
            }
            _ => {}
        }
    }

    fn replay_member(&mut self, id: MemberId, value: Option<&GroupValue>) {
        let before = self.members.remove(&id).unwrap_or_default();
        for name in &before.details.subscribed_topic_names {
            match self.subscriptions.get_mut(name.as_str()) {
                Some(count) if *count > 1 => *count -= 1,
                _ => {
                    self.subscriptions.remove(name.as_str());
                }
            }
        }
        if let Some(GroupValue::ShareGroupMemberMetadata(details)) = value {
            for name in &details.subscribed_topic_names {
                *self.subscriptions.entry(name.as_str().into()).or_default() += 1;
            }
            self.members.insert(id, Member { details: Arc::new(details.clone()), ..before });
        }
    }

    pub(crate) fn has_members(&self) -> bool {
        !self.members.is_empty()
    }

    /// Whether a share coordinator may have state of the group.
    pub(crate) fn has_state(&self) -> bool {
        *self.state_topics != StateTopics::default()
    }

    pub(crate) fn state_name(&self) -> &'static str {
        if self.has_members() { "Stable" } else { "Empty" }
    }
}
