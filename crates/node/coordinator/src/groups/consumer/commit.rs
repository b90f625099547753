//! Members that commit or fetch offsets: only those that have the partition may (KIP-1251).

use std::cmp::Ordering;

use protocol::generated::offset_commit_request::OffsetCommitRequest;
use protocol::{ErrorCode, mutant};

use super::ConsumerGroup;
use super::member::{CurrentAssignment, Member};
use crate::groups::topic_partition::TopicIdPartition;

impl ConsumerGroup {
    /// The first version of OffsetCommit that has an answer for an outdated epoch.
    const COMMIT_VERSION_MIN: i16 = 9;

    /// Checks that the sender of OffsetCommit may commit these offsets. Anybody may while the group
    /// has no members.
    pub(crate) fn check_commit(
        &self,
        api_version: i16,
        request: &OffsetCommitRequest,
    ) -> Result<(), ErrorCode> {
        if request.generation_id_or_member_epoch < 0 && !self.has_members() {
            return Ok(());
        }
        let member = self.member(&request.member_id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        if !member.uses_classic_protocol() && api_version < Self::COMMIT_VERSION_MIN {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        member.check_commit(request)
    }

    /// The same for offsets in a transaction, also of a producer that names no member, as clients
    /// did before KIP-447.
    pub(crate) fn check_commit_in_transaction(
        &self,
        request: &OffsetCommitRequest,
    ) -> Result<(), ErrorCode> {
        let is_anybody = request.member_id.is_empty() && request.group_instance_id.is_none();
        if request.generation_id_or_member_epoch < 0 && (is_anybody || !self.has_members()) {
            return Ok(());
        }
        let member = self.member(&request.member_id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        member.check_commit(request)
    }

    /// Checks the member that a request for offsets names, if it does.
    pub(crate) fn check_fetch(&self, member_id: Option<&str>, epoch: i32) -> Result<(), ErrorCode> {
        if member_id.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = member_id.and_then(|id| self.member(id));
        let member = member.ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        if epoch == member.current.epoch { Ok(()) } else { Err(member.outdated_epoch()) }
    }
}

impl CurrentAssignment {
    /// Whether the member has these partitions. One that has moved on to another epoch meanwhile
    /// may commit what it already had in the one that it names; a single other partition refuses
    /// the request, as in Kafka.
    fn may_commit(&self, request: &OffsetCommitRequest) -> bool {
        let epoch = request.generation_id_or_member_epoch;
        let had = |partition: TopicIdPartition| {
            mutant!(members_commit_what_they_have_given_up { return true });
            let since = self.assigned.get(&partition).or_else(|| self.revoking.get(&partition));
            since.is_some_and(|since| epoch >= *since)
        };
        let mut partitions = request.topics.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.map(|partition| TopicIdPartition {
                topic_id: topic.topic_id,
                partition: partition.partition_index,
            })
        });
        match epoch.cmp(&self.epoch) {
            Ordering::Equal => true,
            Ordering::Greater => false,
            Ordering::Less => partitions.all(had),
        }
    }
}

impl Member {
    fn check_commit(&self, request: &OffsetCommitRequest) -> Result<(), ErrorCode> {
        match self.current.may_commit(request) {
            true => Ok(()),
            false => Err(self.outdated_epoch()),
        }
    }

    fn outdated_epoch(&self) -> ErrorCode {
        match self.uses_classic_protocol() {
            true => ErrorCode::ILLEGAL_GENERATION,
            false => ErrorCode::STALE_MEMBER_EPOCH,
        }
    }
}
