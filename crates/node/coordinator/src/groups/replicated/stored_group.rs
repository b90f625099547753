//! A classic group in its last record: a generation with assignments, or an empty group.

use std::collections::{BTreeMap, BTreeSet};

use protocol::generated::group::GroupMetadataValue;
use protocol::generated::group::group_metadata_value::MemberMetadata;

use super::ReplayError;
use crate::names::{GroupId, MemberId};

/// The replicated part of a classic group; changed by its metadata records only.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct StoredGroup(GroupMetadataValue);

impl StoredGroup {
    /// Checks that the record is consistent.
    pub(crate) fn from_record(
        group: &GroupId,
        value: GroupMetadataValue,
    ) -> Result<Self, ReplayError> {
        let refuse = |reason| {
            let group = group.clone();
            Err(ReplayError::Group { group, reason })
        };
        if !value.members.is_empty() && value.protocol.is_none() {
            return refuse("it has members and no protocol");
        }
        let mut ids = BTreeSet::new();
        let mut instance_ids = BTreeSet::new();
        for member in &value.members {
            if !ids.insert(&member.member_id) {
                return refuse("two members have one id");
            }
            let instance_id = member.group_instance_id.as_ref();
            if instance_id.is_some_and(|instance_id| !instance_ids.insert(instance_id)) {
                return refuse("two members have one instance id");
            }
        }
        Ok(Self(value))
    }

    /// The record with the present ids of static members; none if it has them.
    pub(crate) fn renamed(
        &self,
        static_members: &BTreeMap<String, MemberId>,
    ) -> Option<GroupMetadataValue> {
        let present_id = |member: &MemberMetadata| {
            let id = static_members.get(member.group_instance_id.as_ref()?)?.as_str();
            (id != member.member_id).then_some(id)
        };
        if self.0.members.iter().all(|member| present_id(member).is_none()) {
            return None;
        }
        let mut renamed = self.0.clone();
        for member in &mut renamed.members {
            if let Some(id) = present_id(member) {
                if renamed.leader.as_ref() == Some(&member.member_id) {
                    renamed.leader = Some(id.to_owned());
                }
                member.member_id = id.to_owned();
            }
        }
        Some(renamed)
    }

    pub(crate) const fn generation(&self) -> i32 {
        self.0.generation
    }

    pub(crate) fn protocol_type(&self) -> Option<&str> {
        Some(self.0.protocol_type.as_str()).filter(|text| !text.is_empty())
    }

    pub(crate) fn protocol(&self) -> Option<&str> {
        self.0.protocol.as_deref()
    }

    pub(crate) fn leader(&self) -> Option<&str> {
        self.0.leader.as_deref()
    }

    /// Whether the group has members and no leader: it was a consumer group, and has partitions to
    /// assign. Kafka takes the first member of such a record as the leader of a stable group.
    pub(crate) fn is_rebalance_due(&self) -> bool {
        !self.0.members.is_empty() && self.0.leader.is_none()
    }

    pub(crate) fn state_since_ms(&self) -> Option<i64> {
        Some(self.0.current_state_timestamp).filter(|timestamp| *timestamp != -1)
    }

    pub(crate) fn members(&self) -> &[MemberMetadata] {
        &self.0.members
    }
}
