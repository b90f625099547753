//! OffsetDelete (KIP-496): deletes committed offsets on request.

use protocol::ErrorCode;
use protocol::generated::offset_delete_request::{OffsetDeleteRequest, OffsetDeleteRequestTopic};
use protocol::generated::offset_delete_response::{
    OffsetDeleteResponse, OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use protocol::time::Now;
use protocol::wire::EncodeError;

use crate::groups::classic::state::GroupState;
use crate::groups::coordinator::Coordinator;
use crate::groups::pending::Continuation;
use crate::groups::replicated::modern::ModernGroupType;
use crate::groups::replicated::offsets::OffsetKey;
use crate::groups::response::{Caller, Effects, Response};
use crate::names::GroupId;
use crate::record::Record;

impl Coordinator {
    /// Deletes committed offsets of topics that the group does not consume.
    pub fn delete_offsets(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &OffsetDeleteRequest,
    ) -> Effects {
        let id = GroupId::from(request.group_id.as_str());
        let mut response = OffsetDeleteResponse::default();
        let mut keys = Vec::new();
        match self.check_delete_offsets(&id) {
            Err(error) => response.error_code = error,
            Ok(()) => {
                let names = request.topics.iter().map(|topic| topic.name.as_str());
                self.commit_added_partitions(now, &id, names);
                for topic in &request.topics {
                    let deleted = self.delete_offsets_of_topic(&id, topic, &mut keys);
                    response.topics.push(deleted);
                }
                self.preserve_partition_counts(now, &keys);
            }
        }
        let parked = vec![(caller.waiter(), Response::DeleteOffsets(response))];
        self.append_offset_tombstones(now, keys, parked);
        self.take_effects()
    }

    pub(super) fn append_offset_tombstones(
        &mut self,
        now: Now,
        keys: Vec<OffsetKey>,
        parked: Vec<(crate::groups::response::Waiter, Response)>,
    ) {
        if keys.is_empty() {
            for (waiter, response) in parked {
                self.reply_when_committed(now, waiter, response);
            }
            return;
        }
        self.events().deleted_offsets += keys.len() as u64;
        let records: Result<Vec<Record>, EncodeError> =
            keys.iter().map(Record::offset_tombstone).collect();
        let mut groups: Vec<GroupId> = keys.into_iter().map(|key| key.group).collect();
        groups.dedup();
        self.append(now, groups, records, Continuation::Nothing, parked);
    }

    fn delete_offsets_of_topic(
        &self,
        id: &GroupId,
        topic: &OffsetDeleteRequestTopic,
        keys: &mut Vec<OffsetKey>,
    ) -> OffsetDeleteResponseTopic<'static> {
        let group = self.groups.get(id);
        let modern_group = self.uncommitted.modern_group(id.as_str());
        let is_subscribed = group.is_some_and(|group| group.is_subscribed(&topic.name))
            || modern_group.is_some_and(|group| group.is_subscribed(&topic.name));
        let offsets = &self.uncommitted.offsets;
        let mut partitions = Vec::new();
        for partition in &topic.partitions {
            let key = OffsetKey {
                group: id.clone(),
                topic: topic.name.as_str().into(),
                partition: partition.partition_index,
            };
            let error_code = match is_subscribed {
                true => ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC,
                false => ErrorCode::NONE,
            };
            let is_there = offsets.committed(&key).is_some() || offsets.is_unstable(&key);
            if !is_subscribed && is_there {
                keys.push(key);
            }
            partitions.push(OffsetDeleteResponsePartition {
                partition_index: partition.partition_index,
                error_code,
            });
        }
        OffsetDeleteResponseTopic { name: topic.name.clone().into(), partitions }
    }

    /// Checks that offsets can be deleted. A classic group with a protocol of its own may consume
    /// any topic while it has members.
    fn check_delete_offsets(&self, id: &GroupId) -> Result<(), ErrorCode> {
        if id.as_str().is_empty() {
            return Err(ErrorCode::INVALID_GROUP_ID);
        }
        self.check_known(id.as_str())?;
        if let Some(group) = self.uncommitted.modern_group(id.as_str()) {
            return match group.group_type() {
                ModernGroupType::Share => Err(ErrorCode::GROUP_ID_NOT_FOUND),
                ModernGroupType::Consumer | ModernGroupType::Streams => Ok(()),
            };
        }
        let group = self.groups.get(id).ok_or(ErrorCode::GROUP_ID_NOT_FOUND)?;
        match group.state() == GroupState::Empty || group.is_consumer_group() {
            true => Ok(()),
            false => Err(ErrorCode::NON_EMPTY_GROUP),
        }
    }
}
