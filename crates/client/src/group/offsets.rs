//! The requests that commit and fetch the offsets of a group, one attempt each.
//!
//! Not the job of this module: retries, and the order of commits.

use std::collections::BTreeMap;
use std::time::Duration;

use protocol::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::generated::offset_fetch_request::OffsetFetchRequestTopic;
use protocol::generated::{OffsetCommitRequest, OffsetFetchRequest};
use protocol::{ApiKey, ErrorCode, Uuid};

use super::assignor::Partitions;
use super::coordinator::Coordinator;
use crate::cluster::{Connection, METADATA_VERSION, Scope, metadata_request};
use crate::error::Result;
use crate::record::{GroupMetadata, OffsetAndMetadata, TopicPartition};
use crate::record::{by_topic, index};
use crate::topics::topic_error;

/// The first version with topic ids, and the last one with names.
const OFFSET_COMMIT: i16 = 10;
const OFFSET_COMMIT_BY_NAME: i16 = 9;
/// The first version with `require_stable`. Later versions fetch several groups at once.
const OFFSET_FETCH: i16 = 7;

/// Offsets by partition.
pub(crate) type Offsets = BTreeMap<TopicPartition, OffsetAndMetadata>;

/// The ids of topics, by name.
pub(crate) type TopicIds = BTreeMap<String, Uuid>;

/// The errors of a commit for a topic that was deleted.
pub(crate) const DELETED_TOPIC: [ErrorCode; 2] =
    [ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::UNKNOWN_TOPIC_ID];

impl Coordinator {
    /// Fetches committed offsets. Partitions without one are left out. An offset in an open
    /// transaction is a retriable error at every isolation level, because the previous owner of the
    /// partition may be about to commit it (KIP-447).
    pub(crate) async fn committed(&self, partitions: &Partitions) -> Result<Offsets> {
        self.committed_on(&self.connection().await?, partitions).await
    }

    /// Also fetches the ids of the topics that the offsets belong to, as far as they are known.
    /// Both requests use one connection, because a stale broker may report a deleted topic's id.
    /// Metadata is requested first, so a recreation between them leaves the offsets the former id.
    pub(crate) async fn committed_with_ids(
        &self,
        partitions: &Partitions,
    ) -> Result<(Offsets, TopicIds)> {
        let connection = self.connection().await?;
        let names = partitions.iter().map(|partition| partition.topic.clone()).collect();
        let request = metadata_request(Scope::Named, &names);
        let response =
            self.send_on(&connection, &request, METADATA_VERSION, Duration::ZERO).await?;
        let topics = response.decode()?.topics.into_iter();
        let known = topics.filter(|topic| !topic.topic_id.is_zero());
        let ids = known.filter_map(|it| Some((it.name?.into_owned(), it.topic_id))).collect();
        Ok((self.committed_on(&connection, partitions).await?, ids))
    }

    async fn committed_on(
        &self,
        connection: &Connection,
        partitions: &Partitions,
    ) -> Result<Offsets> {
        let version = connection.version(ApiKey::OffsetFetch, OFFSET_FETCH)?;
        let topics = by_topic(partitions, index, |name, partition_indexes| {
            OffsetFetchRequestTopic { name: name.into(), partition_indexes }
        });
        let request = OffsetFetchRequest {
            group_id: self.group_id().into(),
            topics: Some(topics),
            require_stable: version == OFFSET_FETCH,
            ..OffsetFetchRequest::default()
        };
        let response = self.send_on(connection, &request, version, Duration::ZERO).await?;
        let response = response.decode()?;
        self.check(response.error_code, None)?;
        let mut committed = Offsets::new();
        for topic in &response.topics {
            for partition in &topic.partitions {
                self.check_partition(&topic.name, partition.error_code)?;
                if partition.committed_offset < 0 {
                    continue;
                }
                let offset = OffsetAndMetadata {
                    offset: partition.committed_offset,
                    leader_epoch: Some(partition.committed_leader_epoch).filter(|it| *it >= 0),
                    metadata: partition.metadata.as_deref().unwrap_or_default().to_owned(),
                };
                let partition = TopicPartition::new(&*topic.name, partition.partition_index);
                committed.insert(partition, offset);
            }
        }
        Ok(committed)
    }

    /// Commits offsets as this member. If all topic ids are known and the broker supports them, the
    /// offsets of a deleted topic cannot end up on a new topic with the same name.
    pub(crate) async fn commit(
        &self,
        member: &GroupMetadata,
        offsets: &Offsets,
        topic_ids: &TopicIds,
    ) -> Result<()> {
        let committed = |partition: &TopicPartition| {
            let offset = &offsets[partition];
            OffsetCommitRequestPartition {
                partition_index: partition.partition,
                committed_offset: offset.offset,
                committed_leader_epoch: offset.leader_epoch.unwrap_or(-1),
                committed_metadata: Some(offset.metadata.clone()),
                ..OffsetCommitRequestPartition::default()
            }
        };
        let topics = by_topic(offsets.keys(), committed, |name, partitions| {
            let topic_id = topic_ids.get(name).copied().unwrap_or_default();
            OffsetCommitRequestTopic { name: name.into(), topic_id, partitions }
        });
        let request = OffsetCommitRequest {
            group_id: self.group_id().into(),
            generation_id_or_member_epoch: member.generation_id,
            member_id: member.member_id.clone(),
            group_instance_id: member.group_instance_id.clone(),
            topics,
            ..OffsetCommitRequest::default()
        };
        let has_ids = request.topics.iter().all(|topic| !topic.topic_id.is_zero());
        let version_max = if has_ids { OFFSET_COMMIT } else { OFFSET_COMMIT_BY_NAME };
        let response = self.send(&request, version_max).await?;
        let response = response.decode()?;
        let names: BTreeMap<_, _> = topic_ids.iter().map(|(name, id)| (id, &**name)).collect();
        let mut codes = Vec::new();
        for topic in &response.topics {
            // A response has either names or ids.
            let name = names.get(&topic.topic_id).filter(|_| topic.name.is_empty());
            let name = name.copied().unwrap_or(&*topic.name);
            codes.extend(topic.partitions.iter().map(|partition| (name, partition.error_code)));
        }
        // A deleted topic must not hide the errors of other partitions.
        codes.sort_by_key(|(_, code)| DELETED_TOPIC.contains(code));
        codes.into_iter().try_for_each(|(name, code)| self.check_partition(name, code))
    }

    fn check_partition(&self, topic: &str, code: ErrorCode) -> Result<()> {
        match code {
            ErrorCode::TOPIC_AUTHORIZATION_FAILED => Err(topic_error(topic, code)),
            _ => self.check(code, None),
        }
    }
}
