//! OffsetCommit: stores offsets of a member, or of a consumer without membership.

use protocol::ErrorCode;
use protocol::Uuid;
use protocol::generated::group::OffsetCommitValue;
use protocol::generated::offset_commit_request::{
    OffsetCommitRequest, OffsetCommitRequestPartition,
};
use protocol::generated::offset_commit_response::{
    OffsetCommitResponse, OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use protocol::time::Now;
use protocol::wire::EncodeError;

use crate::append::{Producer, TransactionPart};
use crate::groups::classic::ClassicGroup;
use crate::groups::classic::state::GroupState;
use crate::groups::coordinator::Coordinator;
use crate::groups::pending::Continuation;
use crate::groups::replicated::offsets::OffsetKey;
use crate::groups::response::{Caller, Effects, Response};
use crate::names::GroupId;
use crate::record::Record;

impl Coordinator {
    /// Commits offsets. The caller has resolved topic ids to names (version 10) or filled in the
    /// ids of names, and has left out partitions that do not exist.
    pub fn commit_offsets(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &OffsetCommitRequest,
    ) -> Effects {
        let id = GroupId::from(request.group_id.as_str());
        match self.check_commit(&id, caller.api_version, request) {
            Ok(()) => {
                self.commit(now, caller, request, None);
                self.restart_session_of_committer(now, &id, &request.member_id);
            }
            Err(error) => self.refuse_commit(now, caller, request, error),
        }
        self.take_effects()
    }

    pub(super) fn refuse_commit(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &OffsetCommitRequest,
        error: ErrorCode,
    ) {
        let response = Response::CommitOffsets(self.commit_response(request));
        self.reply_when_committed(now, caller.waiter(), response.with_error(error));
    }

    /// Commits offsets, in the transaction of a producer if there is one.
    pub(super) fn commit(
        &mut self,
        now: Now,
        caller: &Caller<'_>,
        request: &OffsetCommitRequest,
        producer: Option<Producer>,
    ) {
        let id = GroupId::from(request.group_id.as_str());
        let response = Response::CommitOffsets(self.commit_response(request));
        self.commit_added_partitions(now, &id, request.topics.iter().map(|it| it.name.as_str()));
        let records = self.commit_records(now, &id, request);
        self.events().committed_offsets += records.as_ref().map_or(0, Vec::len) as u64;
        if !self.groups.contains_key(&id) && self.uncommitted.modern_group(id.as_str()).is_none() {
            let group = ClassicGroup::new(Some(now.wall_ms));
            self.groups.insert(id.clone(), group);
        }
        if records.as_ref().is_ok_and(Vec::is_empty) {
            self.reply_when_committed(now, caller.waiter(), response);
            return;
        }
        let written = records.map(|records| (records, producer.map(TransactionPart::Records)));
        let parked = vec![(caller.waiter(), response)];
        self.write(now, vec![id], written, Continuation::Nothing, parked);
    }

    fn restart_session_of_committer(&mut self, now: Now, id: &GroupId, member_id: &str) {
        let state = self.groups.get(id).map(ClassicGroup::state);
        if let Some(GroupState::Stable | GroupState::PreparingRebalance) = state {
            self.restart_session(now, id, &member_id.into());
        }
    }

    fn check_commit(
        &self,
        id: &GroupId,
        api_version: i16,
        request: &OffsetCommitRequest,
    ) -> Result<(), ErrorCode> {
        self.check_active()?;
        let generation = request.generation_id_or_member_epoch;
        if let Some(group) = self.groups.get(id) {
            return group.check_commit(
                &request.member_id,
                request.group_instance_id.as_deref(),
                generation,
            );
        }
        if let Some(group) = self.uncommitted.modern_group(id.as_str()) {
            return group.check_commit(Some(api_version), request);
        }
        if generation < 0 {
            Ok(())
        } else if api_version >= 9 {
            Err(ErrorCode::GROUP_ID_NOT_FOUND)
        } else {
            Err(ErrorCode::ILLEGAL_GENERATION)
        }
    }

    fn commit_records(
        &self,
        now: Now,
        id: &GroupId,
        request: &OffsetCommitRequest,
    ) -> Result<Vec<Record>, EncodeError> {
        let expire_timestamp = match request.retention_time_ms {
            -1 => -1,
            retention_ms => now.wall_ms.saturating_add(retention_ms),
        };
        let mut records = Vec::new();
        for topic in &request.topics {
            let name = topic.name.as_str().into();
            let partition_count = self.stored_partition_count(&topic.name);
            for partition in &topic.partitions {
                if self.is_metadata_too_large(partition) {
                    continue;
                }
                let key = OffsetKey {
                    group: id.clone(),
                    topic: Clone::clone(&name),
                    partition: partition.partition_index,
                };
                let value = OffsetCommitValue {
                    partition_count,
                    first_commit_timestamp: self.stored_first_commit_ms(&key),
                    ..to_record(now, partition, topic.topic_id, expire_timestamp)
                };
                records.push(Record::offset_commit(&key, value)?);
            }
        }
        Ok(records)
    }

    fn commit_response(&self, request: &OffsetCommitRequest) -> OffsetCommitResponse<'static> {
        let topics = request.topics.iter().map(|topic| {
            let partitions = topic.partitions.iter().map(|partition| {
                let error_code = match self.is_metadata_too_large(partition) {
                    true => ErrorCode::OFFSET_METADATA_TOO_LARGE,
                    false => ErrorCode::NONE,
                };
                OffsetCommitResponsePartition {
                    partition_index: partition.partition_index,
                    error_code,
                }
            });
            OffsetCommitResponseTopic {
                name: topic.name.clone().into(),
                topic_id: topic.topic_id,
                partitions: partitions.collect(),
            }
        });
        OffsetCommitResponse { topics: topics.collect(), ..OffsetCommitResponse::default() }
    }

    /// As in Java, the limit counts UTF-16 units.
    fn is_metadata_too_large(&self, partition: &OffsetCommitRequestPartition) -> bool {
        let metadata = partition.committed_metadata.as_deref().unwrap_or("");
        metadata.encode_utf16().count() > self.config.offset_metadata_size_max
    }
}

impl ClassicGroup {
    /// Checks that the sender may commit: a member of this generation, or anybody without a
    /// generation while the group is empty. Members that wait for their assignment do not own any
    /// partition yet.
    fn check_commit(
        &self,
        member_id: &str,
        instance_id: Option<&str>,
        generation: i32,
    ) -> Result<(), ErrorCode> {
        if generation < 0 && self.state() == GroupState::Empty {
            return Ok(());
        }
        if generation < 0 && member_id.is_empty() && instance_id.is_none() {
            return Err(ErrorCode::UNKNOWN_MEMBER_ID);
        }
        self.validate_member(member_id, instance_id)?;
        if generation != self.generation() {
            return Err(ErrorCode::ILLEGAL_GENERATION);
        }
        match self.state() {
            GroupState::CompletingRebalance => Err(ErrorCode::REBALANCE_IN_PROGRESS),
            _ => Ok(()),
        }
    }
}

fn to_record(
    now: Now,
    partition: &OffsetCommitRequestPartition,
    topic_id: Uuid,
    expire_timestamp: i64,
) -> OffsetCommitValue {
    OffsetCommitValue {
        offset: partition.committed_offset,
        leader_epoch: partition.committed_leader_epoch,
        metadata: partition.committed_metadata.as_deref().unwrap_or("").to_owned(),
        // Version 1 can have a timestamp of its own.
        commit_timestamp: match partition.commit_timestamp {
            -1 => now.wall_ms,
            timestamp_ms => timestamp_ms,
        },
        expire_timestamp,
        topic_id,
        ..OffsetCommitValue::default()
    }
}
