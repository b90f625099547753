//! A decision on a group: the group as it will be, and the records that make it so.
//!
//! Each record is replayed when it is added, so that the next step of a decision sees it. The log
//! gets either all of them, as one batch, or, when the decision ends with an error, none.

use protocol::generated::group::{
    ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupMemberMetadataKey,
    ConsumerGroupMemberMetadataValue, ConsumerGroupMetadataKey, ConsumerGroupMetadataValue,
    ConsumerGroupPartitionMetadataKey, ConsumerGroupRegularExpressionKey,
    ConsumerGroupRegularExpressionValue, ConsumerGroupTargetAssignmentMemberKey,
    ConsumerGroupTargetAssignmentMetadataKey, ConsumerGroupTargetAssignmentMetadataValue, GroupKey,
    GroupValue,
};

use super::ConsumerGroup;
use super::member::CurrentAssignment;
use super::target;
use crate::groups::history::{Cause, Trigger};
use crate::groups::topic_partition::PartitionSet;
use crate::names::{GroupId, MemberId};

/// The key and the value of a record, or none for a tombstone.
pub(crate) type Change = (GroupKey, Option<GroupValue>);

#[derive(Debug)]
pub(crate) struct Draft {
    pub(super) id: GroupId,
    pub(super) group: ConsumerGroup,
    changes: Vec<Change>,
    /// The causes of the new group epoch, if the decision has one.
    pub(crate) triggers: Vec<Trigger>,
}

impl Draft {
    pub(crate) const fn new(id: GroupId, group: ConsumerGroup) -> Self {
        Self { id, group, changes: Vec::new(), triggers: Vec::new() }
    }

    pub(crate) const fn group(&self) -> &ConsumerGroup {
        &self.group
    }

    pub(crate) fn into_changes(self) -> Vec<Change> {
        self.changes
    }

    /// Notes that a member causes a new group epoch.
    pub(super) fn add_trigger(&mut self, id: &MemberId, cause: Cause, reason: Option<&str>) {
        if let Some(details) = self.group.members.get(id).map(|member| &member.details) {
            let trigger = Trigger::new(cause).with_reason(reason);
            self.triggers.push(trigger.with_member(id, &details.client_id, &details.client_host));
        }
    }

    pub(super) fn put_epoch(&mut self, epoch: i32, metadata_hash: i64) {
        let value = ConsumerGroupMetadataValue { epoch, metadata_hash };
        self.change(self.epoch_key(), Some(GroupValue::ConsumerGroupMetadata(value)));
        if self.group.has_topic_list {
            self.change(self.topic_list_key(), None);
        }
    }

    pub(super) fn put_member(&mut self, id: &MemberId, details: ConsumerGroupMemberMetadataValue) {
        let value = GroupValue::ConsumerGroupMemberMetadata(details);
        self.change(self.member_key(id), Some(value));
    }

    pub(super) fn put_target(&mut self, id: &MemberId, partitions: &PartitionSet) {
        let value = GroupValue::ConsumerGroupTargetAssignmentMember(target::to_record(partitions));
        self.change(self.target_key(id), Some(value));
    }

    pub(super) fn put_target_epoch(&mut self, epoch: i32, timestamp_ms: i64) {
        let value = ConsumerGroupTargetAssignmentMetadataValue {
            assignment_epoch: epoch,
            assignment_timestamp: timestamp_ms,
        };
        let value = GroupValue::ConsumerGroupTargetAssignmentMetadata(value);
        self.change(self.target_epoch_key(), Some(value));
    }

    pub(super) fn put_assignment(&mut self, id: &MemberId, current: &CurrentAssignment) {
        let value = GroupValue::ConsumerGroupCurrentMemberAssignment(current.to_record());
        self.change(self.assignment_key(id), Some(value));
    }

    pub(super) fn put_pattern(
        &mut self,
        pattern: &str,
        resolved: ConsumerGroupRegularExpressionValue,
    ) {
        let value = GroupValue::ConsumerGroupRegularExpression(resolved);
        self.change(self.pattern_key(pattern), Some(value));
    }

    pub(super) fn remove_pattern(&mut self, pattern: &str) {
        self.change(self.pattern_key(pattern), None);
    }

    /// Removes a member. Kafka refuses to load a log that deletes it before its assignments.
    pub(super) fn remove_member(&mut self, id: &MemberId) {
        self.change(self.assignment_key(id), None);
        self.change(self.target_key(id), None);
        self.change(self.member_key(id), None);
    }

    /// Deletes the group with its members, in Kafka's order.
    pub(crate) fn delete(&mut self) {
        let members: Vec<MemberId> = self.group.members.keys().cloned().collect();
        let patterns: Vec<_> = self.group.subscriptions.resolved_patterns().cloned().collect();
        for id in &members {
            self.change(self.assignment_key(id), None);
        }
        for id in &members {
            self.change(self.target_key(id), None);
        }
        self.change(self.target_epoch_key(), None);
        for id in &members {
            self.change(self.member_key(id), None);
        }
        for pattern in &patterns {
            self.remove_pattern(pattern);
        }
        self.change(self.topic_list_key(), None);
        self.change(self.epoch_key(), None);
    }

    fn change(&mut self, key: GroupKey, value: Option<GroupValue>) {
        self.group.replay(&key, value.as_ref());
        self.changes.push((key, value));
    }

    fn epoch_key(&self) -> GroupKey {
        GroupKey::ConsumerGroupMetadata(ConsumerGroupMetadataKey { group_id: self.group_id() })
    }

    fn topic_list_key(&self) -> GroupKey {
        let key = ConsumerGroupPartitionMetadataKey { group_id: self.group_id() };
        GroupKey::ConsumerGroupPartitionMetadata(key)
    }

    fn target_epoch_key(&self) -> GroupKey {
        let key = ConsumerGroupTargetAssignmentMetadataKey { group_id: self.group_id() };
        GroupKey::ConsumerGroupTargetAssignmentMetadata(key)
    }

    fn pattern_key(&self, pattern: &str) -> GroupKey {
        GroupKey::ConsumerGroupRegularExpression(ConsumerGroupRegularExpressionKey {
            group_id: self.group_id(),
            regular_expression: pattern.to_owned(),
        })
    }

    fn member_key(&self, id: &MemberId) -> GroupKey {
        let (group_id, member_id) = (self.group_id(), id.as_str().to_owned());
        let key = ConsumerGroupMemberMetadataKey { group_id, member_id };
        GroupKey::ConsumerGroupMemberMetadata(key)
    }

    fn target_key(&self, id: &MemberId) -> GroupKey {
        let (group_id, member_id) = (self.group_id(), id.as_str().to_owned());
        let key = ConsumerGroupTargetAssignmentMemberKey { group_id, member_id };
        GroupKey::ConsumerGroupTargetAssignmentMember(key)
    }

    fn assignment_key(&self, id: &MemberId) -> GroupKey {
        let (group_id, member_id) = (self.group_id(), id.as_str().to_owned());
        let key = ConsumerGroupCurrentMemberAssignmentKey { group_id, member_id };
        GroupKey::ConsumerGroupCurrentMemberAssignment(key)
    }

    fn group_id(&self) -> String {
        self.id.as_str().to_owned()
    }
}
