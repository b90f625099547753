//! A decision on a share group: the group as it will be, and the records that make it so.
//!
//! Each record is replayed when it is added, so that the next step of a decision sees it.

use protocol::generated::group::{
    GroupKey, GroupValue, ShareGroupCurrentMemberAssignmentKey,
    ShareGroupCurrentMemberAssignmentValue, ShareGroupMemberMetadataKey,
    ShareGroupMemberMetadataValue, ShareGroupMetadataKey, ShareGroupMetadataValue,
    ShareGroupStatePartitionMetadataKey, ShareGroupTargetAssignmentMemberKey,
    ShareGroupTargetAssignmentMemberValue, ShareGroupTargetAssignmentMetadataKey,
    ShareGroupTargetAssignmentMetadataValue, share_group_current_member_assignment_value,
    share_group_target_assignment_member_value,
};
use protocol::wire::EncodeError;

use super::state_topics::StateTopics;
use super::{CurrentAssignment, ShareGroup};
use crate::groups::modern::metadata_hash::metadata_hash;
use crate::groups::topic_partition::{PartitionSet, indexes_by_topic};
use crate::groups::topics::Topics;
use crate::names::{GroupId, MemberId, TopicName};
use crate::record::Record;

/// The only state that a member of a share group has.
const STABLE: i8 = 0;

#[derive(Debug)]
pub(crate) struct ShareDraft {
    pub(super) id: GroupId,
    pub(super) group: ShareGroup,
    records: Vec<Result<Record, EncodeError>>,
}

impl ShareDraft {
    pub(crate) const fn new(id: GroupId, group: ShareGroup) -> Self {
        Self { id, group, records: Vec::new() }
    }

    pub(crate) fn into_records(self) -> Result<Vec<Record>, EncodeError> {
        self.records.into_iter().collect()
    }

    /// Deletes a group without members, in Kafka's order.
    pub(crate) fn delete(&mut self) {
        self.change(self.target_epoch_key(), None);
        self.change(self.state_topics_key(), None);
        self.change(self.epoch_key(), None);
    }

    pub(super) fn put_epoch(&mut self, epoch: i32, topics: &Topics) {
        let value = ShareGroupMetadataValue { epoch, metadata_hash: self.metadata_hash(topics) };
        self.change(self.epoch_key(), Some(GroupValue::ShareGroupMetadata(value)));
    }

    pub(super) fn put_member(&mut self, id: &MemberId, details: ShareGroupMemberMetadataValue) {
        self.change(self.member_key(id), Some(GroupValue::ShareGroupMemberMetadata(details)));
    }

    pub(super) fn put_target(&mut self, id: &MemberId, partitions: &PartitionSet) {
        let topics = indexes_by_topic(partitions).into_iter().map(|(topic_id, partitions)| {
            share_group_target_assignment_member_value::TopicPartition { topic_id, partitions }
        });
        let value = ShareGroupTargetAssignmentMemberValue { topic_partitions: topics.collect() };
        self.change(self.target_key(id), Some(GroupValue::ShareGroupTargetAssignmentMember(value)));
    }

    pub(super) fn put_target_epoch(&mut self, assignment_timestamp: i64) {
        let assignment_epoch = self.group.epoch;
        let value =
            ShareGroupTargetAssignmentMetadataValue { assignment_epoch, assignment_timestamp };
        let value = GroupValue::ShareGroupTargetAssignmentMetadata(value);
        self.change(self.target_epoch_key(), Some(value));
    }

    pub(super) fn put_assignment(&mut self, id: &MemberId, current: &CurrentAssignment) {
        let topics =
            indexes_by_topic(&current.partitions).into_iter().map(|(topic_id, partitions)| {
                share_group_current_member_assignment_value::TopicPartitions {
                    topic_id,
                    partitions,
                }
            });
        let value = ShareGroupCurrentMemberAssignmentValue {
            member_epoch: current.epoch,
            previous_member_epoch: current.previous_epoch,
            state: STABLE,
            assigned_partitions: topics.collect(),
        };
        let value = GroupValue::ShareGroupCurrentMemberAssignment(value);
        self.change(self.assignment_key(id), Some(value));
    }

    pub(super) fn change_state_topics(
        &mut self,
        topics: &Topics,
        change: impl FnOnce(&mut StateTopics),
    ) {
        let mut state_topics = StateTopics::clone(&self.group.state_topics);
        change(&mut state_topics);
        let value = GroupValue::ShareGroupStatePartitionMetadata(state_topics.to_record(topics));
        self.change(self.state_topics_key(), Some(value));
    }

    /// Removes a member. Kafka refuses to load a log that deletes it before its assignments.
    pub(super) fn remove_member(&mut self, id: &MemberId, topics: &Topics) {
        self.change(self.assignment_key(id), None);
        self.change(self.target_key(id), None);
        self.change(self.member_key(id), None);
        self.put_epoch(self.group.epoch.saturating_add(1), topics);
        // No heartbeat will compute the target of an empty group (KAFKA-20442).
        if self.group.members.is_empty() {
            self.put_target_epoch(0);
        }
    }

    pub(super) fn metadata_hash(&self, topics: &Topics) -> i64 {
        metadata_hash(self.group.subscriptions.keys().map(TopicName::as_str), topics)
    }

    fn change(&mut self, key: GroupKey, value: Option<GroupValue>) {
        self.group.replay(&key, value.as_ref());
        self.records.push(Record::of_modern_group(&key, value.as_ref()));
    }

    fn epoch_key(&self) -> GroupKey {
        GroupKey::ShareGroupMetadata(ShareGroupMetadataKey { group_id: self.id.to_string() })
    }

    fn target_epoch_key(&self) -> GroupKey {
        let key = ShareGroupTargetAssignmentMetadataKey { group_id: self.id.to_string() };
        GroupKey::ShareGroupTargetAssignmentMetadata(key)
    }

    fn state_topics_key(&self) -> GroupKey {
        let key = ShareGroupStatePartitionMetadataKey { group_id: self.id.to_string() };
        GroupKey::ShareGroupStatePartitionMetadata(key)
    }

    fn member_key(&self, id: &MemberId) -> GroupKey {
        let (group_id, member_id) = (self.id.to_string(), id.to_string());
        GroupKey::ShareGroupMemberMetadata(ShareGroupMemberMetadataKey { group_id, member_id })
    }

    fn target_key(&self, id: &MemberId) -> GroupKey {
        let (group_id, member_id) = (self.id.to_string(), id.to_string());
        let key = ShareGroupTargetAssignmentMemberKey { group_id, member_id };
        GroupKey::ShareGroupTargetAssignmentMember(key)
    }

    fn assignment_key(&self, id: &MemberId) -> GroupKey {
        let (group_id, member_id) = (self.id.to_string(), id.to_string());
        let key = ShareGroupCurrentMemberAssignmentKey { group_id, member_id };
        GroupKey::ShareGroupCurrentMemberAssignment(key)
    }
}
