//! A decision on a streams group: the group as it will be, and the records that make it so.
//!
//! Each record is replayed when it is added, so that the next step of a decision sees it.

use protocol::generated::group::{
    GroupKey, GroupValue, StreamsGroupCurrentMemberAssignmentKey, StreamsGroupMemberMetadataKey,
    StreamsGroupMemberMetadataValue, StreamsGroupMetadataKey, StreamsGroupMetadataValue,
    StreamsGroupTargetAssignmentMemberKey, StreamsGroupTargetAssignmentMetadataKey,
    StreamsGroupTargetAssignmentMetadataValue, StreamsGroupTopologyKey, StreamsGroupTopologyValue,
};
use protocol::wire::EncodeError;

use super::tasks::{Tasks, to_target_record};
use super::{CurrentAssignment, StreamsGroup};
use crate::groups::history::Trigger;
use crate::names::{GroupId, MemberId};
use crate::record::Record;

#[derive(Debug)]
pub(crate) struct StreamsDraft {
    pub(super) id: GroupId,
    pub(super) group: StreamsGroup,
    /// The causes of a rebalance, for the history.
    pub(super) triggers: Vec<Trigger>,
    /// The members whose deadlines end.
    pub(super) removed: Vec<MemberId>,
    records: Vec<Result<Record, EncodeError>>,
}

impl StreamsDraft {
    pub(crate) const fn new(id: GroupId, group: StreamsGroup) -> Self {
        Self { id, group, triggers: Vec::new(), removed: Vec::new(), records: Vec::new() }
    }

    /// A new group in the place of an empty classic one, whose offsets it keeps.
    pub(super) fn replacing_classic_group(id: GroupId) -> Self {
        let records = vec![Record::group_tombstone(&id)];
        Self { records, ..Self::new(id, StreamsGroup::default()) }
    }

    pub(crate) fn into_records(self) -> Result<Vec<Record>, EncodeError> {
        self.records.into_iter().collect()
    }

    /// Deletes a group without members, in Kafka's order.
    pub(crate) fn delete(&mut self) {
        self.change(self.target_epoch_key(), None);
        self.change(self.metadata_key(), None);
        self.change(self.topology_key(), None);
    }

    /// Begins the next group epoch.
    pub(super) fn bump_epoch(&mut self, mut metadata: StreamsGroupMetadataValue) {
        metadata.epoch = self.group.metadata.epoch.saturating_add(1);
        self.change(self.metadata_key(), Some(GroupValue::StreamsGroupMetadata(metadata)));
    }

    pub(super) fn put_topology(&mut self, topology: StreamsGroupTopologyValue) {
        self.change(self.topology_key(), Some(GroupValue::StreamsGroupTopology(topology)));
    }

    pub(super) fn put_member(&mut self, id: &MemberId, details: StreamsGroupMemberMetadataValue) {
        self.change(self.member_key(id), Some(GroupValue::StreamsGroupMemberMetadata(details)));
    }

    pub(super) fn put_target(&mut self, id: &MemberId, tasks: &Tasks) {
        let value = GroupValue::StreamsGroupTargetAssignmentMember(to_target_record(tasks));
        self.change(self.target_key(id), Some(value));
    }

    pub(super) fn put_target_epoch(&mut self, assignment_timestamp: i64) {
        let assignment_epoch = self.group.metadata.epoch;
        let value =
            StreamsGroupTargetAssignmentMetadataValue { assignment_epoch, assignment_timestamp };
        let value = GroupValue::StreamsGroupTargetAssignmentMetadata(value);
        self.change(self.target_epoch_key(), Some(value));
    }

    pub(super) fn put_assignment(&mut self, id: &MemberId, current: &CurrentAssignment) {
        let value = GroupValue::StreamsGroupCurrentMemberAssignment(current.to_record());
        self.change(self.assignment_key(id), Some(value));
    }

    /// Kafka refuses to load a log that deletes a member before its assignments.
    pub(super) fn delete_member(&mut self, id: &MemberId) {
        self.change(self.assignment_key(id), None);
        self.change(self.target_key(id), None);
        self.change(self.member_key(id), None);
        self.removed.push(id.clone());
    }

    fn change(&mut self, key: GroupKey, value: Option<GroupValue>) {
        self.group.replay(&key, value.as_ref());
        self.records.push(Record::of_modern_group(&key, value.as_ref()));
    }

    fn metadata_key(&self) -> GroupKey {
        GroupKey::StreamsGroupMetadata(StreamsGroupMetadataKey { group_id: self.id.to_string() })
    }

    fn topology_key(&self) -> GroupKey {
        GroupKey::StreamsGroupTopology(StreamsGroupTopologyKey { group_id: self.id.to_string() })
    }

    fn target_epoch_key(&self) -> GroupKey {
        let key = StreamsGroupTargetAssignmentMetadataKey { group_id: self.id.to_string() };
        GroupKey::StreamsGroupTargetAssignmentMetadata(key)
    }

    fn member_key(&self, id: &MemberId) -> GroupKey {
        let (group_id, member_id) = (self.id.to_string(), id.to_string());
        GroupKey::StreamsGroupMemberMetadata(StreamsGroupMemberMetadataKey { group_id, member_id })
    }

    fn target_key(&self, id: &MemberId) -> GroupKey {
        let (group_id, member_id) = (self.id.to_string(), id.to_string());
        let key = StreamsGroupTargetAssignmentMemberKey { group_id, member_id };
        GroupKey::StreamsGroupTargetAssignmentMember(key)
    }

    fn assignment_key(&self, id: &MemberId) -> GroupKey {
        let (group_id, member_id) = (self.id.to_string(), id.to_string());
        let key = StreamsGroupCurrentMemberAssignmentKey { group_id, member_id };
        GroupKey::StreamsGroupCurrentMemberAssignment(key)
    }
}
