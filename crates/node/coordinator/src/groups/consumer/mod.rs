//! A consumer group (KIP-848), as its records make it up, and the decisions on it.
//!
//! The group moves in three steps, each with an epoch of its own that follows the one before. A
//! change of members, subscriptions or topics raises the *group epoch*. An assignor then computes
//! the *target assignment* for that epoch. Each member goes there at its own pace (`reconcile`) and
//! has the epoch that it has reached.
//!
//! ```text
//! file             decides on
//! heartbeat        a heartbeat of a member: runs the steps below, in this order
//! membership       who sends it: new, known, static or fenced
//! patterns         the topics that regular expressions match
//! target           the target assignment
//! reconcile        what a member has to give up, and what it can get already
//! leave            members that leave or are removed
//! commit           whether a member may commit an offset
//! describe         the group in responses
//! classic_members  members that still use the classic protocol
//! ```
//!
//! Not the job of this module: the log, waiters and deadlines, which `requests` has.
//!
//! Invariants:
//! - The group changes by [`ConsumerGroup::replay`] only, while the log loads as in operation: a
//!   decision is a [`Draft`], which replays each record that it adds.
//! - A partition has one owner. It gets another when the one before has said that it gave it up, or
//!   is not in the group any more. What a member has to give up stays its own until then.

pub(crate) mod assignors;
pub(crate) mod classic_members;
pub(crate) mod commit;
mod counts;
pub(crate) mod describe;
pub(crate) mod draft;
pub(crate) mod heartbeat;
pub(crate) mod leave;
pub(crate) mod member;
mod membership;
mod pattern_matcher;
pub(crate) mod patterns;
mod reconcile;
mod requests;
pub(crate) mod state;
mod subscription;
mod target;

use std::sync::Arc;

use imbl::OrdMap;
use protocol::generated::group::{GroupKey, GroupValue};

use crate::groups::topic_partition::{PartitionSet, TopicIdPartition};
use crate::names::MemberId;
use counts::MemberCounts;
use member::{CurrentAssignment, Member};
use subscription::Subscriptions;

/// The name of the group, if the key is that of a record of a consumer group.
pub(crate) fn group_of(key: &GroupKey) -> Option<&str> {
    match key {
        GroupKey::ConsumerGroupMetadata(key) => Some(&key.group_id),
        GroupKey::ConsumerGroupPartitionMetadata(key) => Some(&key.group_id),
        GroupKey::ConsumerGroupMemberMetadata(key) => Some(&key.group_id),
        GroupKey::ConsumerGroupTargetAssignmentMetadata(key) => Some(&key.group_id),
        GroupKey::ConsumerGroupTargetAssignmentMember(key) => Some(&key.group_id),
        GroupKey::ConsumerGroupCurrentMemberAssignment(key) => Some(&key.group_id),
        GroupKey::ConsumerGroupRegularExpression(key) => Some(&key.group_id),
        _ => None,
    }
}

/// A group with everything that its records say. Correctness depends on every field.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ConsumerGroup {
    epoch: i32,
    /// Hash of the topics that the group subscribed to in this epoch.
    metadata_hash: i64,
    members: OrdMap<MemberId, Member>,
    counts: MemberCounts,
    /// The subscriptions of all members, with the topics that their regular expressions match.
    subscriptions: Subscriptions,
    /// The member of each instance id.
    static_members: OrdMap<String, MemberId>,
    /// The group epoch that the target assignment was computed for.
    target_epoch: i32,
    /// The time of that, or at which the last member left, in milliseconds since 1970; 0 if there
    /// is none.
    target_timestamp_ms: i64,
    targets: OrdMap<MemberId, Arc<PartitionSet>>,
    /// Members by the partitions that they have, or have not given up yet.
    owners: OrdMap<TopicIdPartition, MemberId>,
    /// A record of Kafka before 4.1 lists the topics.
    has_topic_list: bool,
}

/// A group before its first record. As in Kafka it is in epoch 1, with an empty target assignment,
/// so the first subscription gives epoch 2.
impl Default for ConsumerGroup {
    fn default() -> Self {
        Self {
            epoch: 1,
            metadata_hash: 0,
            members: OrdMap::new(),
            counts: MemberCounts::default(),
            subscriptions: Subscriptions::default(),
            static_members: OrdMap::new(),
            target_epoch: 1,
            target_timestamp_ms: 0,
            targets: OrdMap::new(),
            owners: OrdMap::new(),
            has_topic_list: false,
        }
    }
}

impl ConsumerGroup {
    /// Applies a record of the group. Records of one key replace each other, whatever the order of
    /// the keys, since a compacted log lacks some.
    pub(crate) fn replay(&mut self, key: &GroupKey, value: Option<&GroupValue>) {
        match (key, value) {
            (_, Some(GroupValue::ConsumerGroupMetadata(value))) => {
                self.epoch = value.epoch;
                self.metadata_hash = value.metadata_hash;
            }
            (_, Some(GroupValue::ConsumerGroupTargetAssignmentMetadata(value))) => {
                self.target_epoch = value.assignment_epoch;
                self.target_timestamp_ms = value.assignment_timestamp;
            }
            (GroupKey::ConsumerGroupTargetAssignmentMetadata(_), _) => {
                self.target_epoch = 0;
                self.target_timestamp_ms = 0;
            }
            (GroupKey::ConsumerGroupPartitionMetadata(_), value) => {
                self.has_topic_list = value.is_some();
            }
            (GroupKey::ConsumerGroupRegularExpression(key), value) => {
                let resolved = match value {
                    Some(GroupValue::ConsumerGroupRegularExpression(value)) => Some(value),
                    _ => None,
                };
                self.subscriptions.replay_pattern(&key.regular_expression, resolved);
            }
            (GroupKey::ConsumerGroupMemberMetadata(key), value) => {
                self.replay_member(&key.member_id.as_str().into(), value);
            }
            (GroupKey::ConsumerGroupTargetAssignmentMember(key), value) => {
                let member_id = MemberId::from(key.member_id.as_str());
                match value {
                    Some(GroupValue::ConsumerGroupTargetAssignmentMember(value)) => {
                        self.targets.insert(member_id, Arc::new(target::from_record(value)));
                    }
                    _ => {
                        self.targets.remove(&member_id);
                    }
                }
            }
            (GroupKey::ConsumerGroupCurrentMemberAssignment(key), value) => {
                let current = match value {
                    Some(GroupValue::ConsumerGroupCurrentMemberAssignment(value)) => {
                        Some(CurrentAssignment::from_record(value))
                    }
                    _ => None,
                };
                self.replay_assignment(&key.member_id.as_str().into(), current);
            }
            _ => {}
        }
    }

    fn replay_member(&mut self, id: &MemberId, value: Option<&GroupValue>) {
        if let Some(before) = self.members.get(id) {
            self.counts.remove(before);
        }
        let before = self.members.get(id).and_then(|member| member.details.instance_id.clone());
        if let Some(instance_id) = before
            && self.static_members.get(&instance_id) == Some(id)
        {
            self.static_members.remove(&instance_id);
        }
        if let Some(GroupValue::ConsumerGroupMemberMetadata(details)) = value {
            if let Some(instance_id) = &details.instance_id {
                self.static_members.insert(instance_id.clone(), id.clone());
            }
            let subscription = self.subscriptions.add(details);
            let member = self.members.entry(id.clone()).or_default();
            member.details = Arc::new(details.clone());
            self.counts.add(member);
            if let Some(before) = member.subscription.replace(subscription) {
                self.subscriptions.remove(&before);
            }
        } else {
            self.replay_assignment(id, None);
            let removed = self.members.remove(id);
            if let Some(before) = removed.and_then(|member| member.subscription) {
                self.subscriptions.remove(&before);
            }
        }
    }

    /// Applies the assignment that a member has now; none when its record was deleted. Only its own
    /// partitions lose their owner (KAFKA-16147).
    fn replay_assignment(&mut self, id: &MemberId, current: Option<CurrentAssignment>) {
        if current.is_none() && !self.members.contains_key(id) {
            return;
        }
        let member = self.members.entry(id.clone()).or_default();
        let after = Arc::new(current.unwrap_or_default());
        let before = std::mem::replace(&mut member.current, Arc::clone(&after));
        for partition in before.owned() {
            if self.owners.get(partition) == Some(id) {
                self.owners.remove(partition);
            }
        }
        for partition in after.owned() {
            self.owners.insert(*partition, id.clone());
        }
    }

    pub(crate) fn has_members(&self) -> bool {
        !self.members.is_empty()
    }

    /// The time since which the group has no members, in milliseconds since 1970. In records of
    /// Kafka it is that of the last assignment.
    pub(crate) fn empty_since_ms(&self) -> Option<i64> {
        (!self.has_members() && self.target_timestamp_ms > 0).then_some(self.target_timestamp_ms)
    }

    /// Whether a member subscribes to the topic, by name or by a regular expression.
    pub(crate) fn is_subscribed(&self, topic: &str) -> bool {
        self.subscriptions.has_topic(topic)
    }

    pub(crate) fn member_count(&self) -> usize {
        self.members.len()
    }

    pub(crate) fn member_ids(&self) -> impl Iterator<Item = &MemberId> {
        self.members.keys()
    }

    pub(crate) fn member(&self, id: &str) -> Option<&Member> {
        self.members.get(id)
    }
}
