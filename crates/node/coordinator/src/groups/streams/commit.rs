//! Members that commit or fetch offsets: only those that have the task may (KIP-1251).

use std::cmp::Ordering;

use protocol::ErrorCode;
use protocol::generated::offset_commit_request::OffsetCommitRequest;

use super::StreamsGroup;
use super::tasks::Task;

/// The first version of OffsetCommit that has an error for an outdated epoch.
const COMMIT_VERSION_MIN: i16 = 9;

impl StreamsGroup {
    /// Checks that the sender may commit these offsets; `api_version` is none in a transaction.
    /// Anybody may while the group has no members, and so may a producer that names no member.
    pub(crate) fn check_commit(
        &self,
        api_version: Option<i16>,
        request: &OffsetCommitRequest,
    ) -> Result<(), ErrorCode> {
        let epoch = request.generation_id_or_member_epoch;
        let is_anonymous = request.member_id.is_empty() && request.group_instance_id.is_none();
        if epoch < 0 && (!self.has_members() || is_anonymous && api_version.is_none()) {
            return Ok(());
        }
        let member = self.members.get(request.member_id.as_str());
        let current = &member.ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?.current;
        if api_version.is_some_and(|version| version < COMMIT_VERSION_MIN) {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        let had_all = || {
            request.topics.iter().all(|topic| {
                topic.partitions.iter().all(|partition| {
                    let task = self.task_of(&topic.name, partition.partition_index);
                    task.and_then(|it| current.since.get(&it)).is_some_and(|since| epoch >= *since)
                })
            })
        };
        match epoch.cmp(&current.epoch) {
            Ordering::Equal => Ok(()),
            Ordering::Less if had_all() => Ok(()),
            _ => Err(ErrorCode::STALE_MEMBER_EPOCH),
        }
    }

    /// Checks the member that a request for offsets names, if it does.
    pub(crate) fn check_fetch(&self, member_id: Option<&str>, epoch: i32) -> Result<(), ErrorCode> {
        match member_id.and_then(|id| self.members.get(id)) {
            None if member_id.is_none() && epoch < 0 => Ok(()),
            None => Err(ErrorCode::UNKNOWN_MEMBER_ID),
            Some(member) if member.current.epoch == epoch => Ok(()),
            Some(_) => Err(ErrorCode::STALE_MEMBER_EPOCH),
        }
    }

    fn task_of(&self, topic: &str, partition: i32) -> Option<Task> {
        let topology = self.topology.as_ref()?;
        let id = &topology.subtopologies()[topology.reader_of(topic)?].subtopology_id;
        Some(Task { subtopology: id.as_str().into(), partition })
    }
}
