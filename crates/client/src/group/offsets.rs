//! The requests that commit and fetch the offsets of a group. Each function makes one attempt, so
//! the caller must retry commits and keep them in order.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use net::BoxFuture;
use protocol::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use protocol::generated::{MetadataResponse, OffsetCommitRequest, OffsetFetchRequest};
use protocol::{ApiKey, Collect, ErrorCode, Uuid};

use super::assignor::Partitions;
use super::coordinator::Coordinator;
use crate::cluster::{Connection, METADATA_VERSION, Scope, metadata_request};
use crate::error::{Error, Result};
use crate::record::{GroupMetadata, OffsetAndMetadata, TopicPartition};
use crate::record::{by_topic, index};
use crate::topics::topic_error;

/// The first version with topic ids, and the last one with names.
const OFFSET_COMMIT: i16 = 10;
const OFFSET_COMMIT_BY_NAME: i16 = 9;
/// The first version with topic ids, and the first one with `require_stable`.
const OFFSET_FETCH: i16 = 10;
const OFFSET_FETCH_BY_NAME: i16 = 7;

/// Offsets by partition.
pub(crate) type Offsets = BTreeMap<TopicPartition, OffsetAndMetadata>;

/// The ids of the topics that offsets belong to. They are kept by partition, because those of one
/// name differ until the consumer has confirmed that the topic was recreated.
pub(crate) type TopicIds = BTreeMap<TopicPartition, Uuid>;

/// The errors of a commit for a topic that was deleted.
pub(crate) const DELETED_TOPIC: [ErrorCode; 2] =
    [ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, ErrorCode::UNKNOWN_TOPIC_ID];

impl Coordinator {
    /// Fetches committed offsets. Partitions without one are left out. An offset in an open
    /// transaction is a retriable error at every isolation level, because the previous owner of the
    /// partition may be about to commit it (KIP-447).
    pub(crate) async fn committed(&self, partitions: &Partitions) -> Result<Offsets> {
        Ok(self.committed_with_ids(partitions).await?.0)
    }

    /// Also fetches the ids of the topics that the offsets belong to, as far as they are known.
    /// Offsets of a deleted topic, which the coordinator has yet to remove, are left out.
    ///
    /// All requests use one connection, because a stale broker may report a deleted topic's id.
    /// Metadata is requested first, so a recreation between them leaves the offsets the former id.
    pub(crate) fn committed_with_ids<'a>(
        &'a self,
        partitions: &'a Partitions,
    ) -> BoxFuture<'a, Result<(Offsets, TopicIds)>> {
        Box::pin(async move {
            let connection = self.connection().await?;
            let ids = self.existing_topics(&connection, partitions.iter()).await?;
            let topic_ids =
                partitions.iter().filter_map(|it| Some((it.clone(), *ids.get(&it.topic)?)));
            let topic_ids: TopicIds = topic_ids.filter(|(_, id)| !id.is_zero()).collect_map();
            let has_ids = connection.version(ApiKey::OffsetFetch, OFFSET_FETCH)? == OFFSET_FETCH;
            let (by_id, by_name) =
                partitions.iter().cloned().partition(|it| has_ids && topic_ids.contains_key(it));
            let named = self.committed_by_name(&connection, &by_name).await?;
            let (mut committed, orphaned): (Offsets, Offsets) =
                named.into_iter().partition(|(it, _)| ids.contains_key(&it.topic));
            // If the topic exists by now, the offsets may be its own.
            if !orphaned.is_empty()
                && !self.existing_topics(&connection, orphaned.keys()).await?.is_empty()
            {
                return Err(Error::broker(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, None));
            }
            for partition in orphaned.keys() {
                tracing::warn!(
                    "Ignoring the committed offset of {partition}: the topic was deleted"
                );
            }
            committed.extend(self.committed_by_id(&connection, &by_id, &ids).await?);
            Ok((committed, topic_ids))
        })
    }

    /// The coordinator's [`reported_ids`] for the topics of these partitions.
    async fn existing_topics(
        &self,
        connection: &Connection,
        partitions: impl Iterator<Item = &TopicPartition>,
    ) -> Result<BTreeMap<String, Uuid>> {
        let names = partitions.map(|partition| partition.topic.clone()).collect_set();
        let request = metadata_request(Scope::Named, &names);
        let response = self.send_on(connection, &request, METADATA_VERSION, Duration::ZERO).await?;
        Ok(reported_ids(&names, response.decode()?))
    }

    async fn committed_by_name(
        &self,
        connection: &Connection,
        partitions: &Partitions,
    ) -> Result<Offsets> {
        let mut committed = Offsets::new();
        if partitions.is_empty() {
            return Ok(committed);
        }
        let version = connection.version(ApiKey::OffsetFetch, OFFSET_FETCH_BY_NAME)?;
        let topics = by_topic(partitions, index, |name, partition_indexes| {
            OffsetFetchRequestTopic { name: name.into(), partition_indexes }
        });
        let request = OffsetFetchRequest {
            group_id: self.group_id().into(),
            topics: Some(topics),
            require_stable: version == OFFSET_FETCH_BY_NAME,
            ..OffsetFetchRequest::default()
        };
        let response = self.send_on(connection, &request, version, Duration::ZERO).await?;
        let response = response.decode()?;
        self.check(response.error_code, None)?;
        for topic in &response.topics {
            for it in &topic.partitions {
                self.check_partition(&topic.name, it.error_code)?;
                let partition = TopicPartition::new(&*topic.name, it.partition_index);
                let next =
                    fetched(it.committed_offset, it.committed_leader_epoch, it.metadata.as_deref());
                committed.extend(next.map(|next| (partition, next)));
            }
        }
        Ok(committed)
    }

    /// By id, Kafka leaves out the offsets that it has failed to delete with their topic.
    async fn committed_by_id(
        &self,
        connection: &Connection,
        partitions: &Partitions,
        ids: &BTreeMap<String, Uuid>,
    ) -> Result<Offsets> {
        let mut committed = Offsets::new();
        if partitions.is_empty() {
            return Ok(committed);
        }
        let topics = by_topic(partitions, index, |name, partition_indexes| {
            OffsetFetchRequestTopics { name: name.into(), topic_id: ids[name], partition_indexes }
        });
        let group = OffsetFetchRequestGroup {
            group_id: self.group_id().into(),
            topics: Some(topics),
            ..OffsetFetchRequestGroup::default()
        };
        let request =
            OffsetFetchRequest { groups: vec![group], require_stable: true, ..Default::default() };
        let response = self.send_on(connection, &request, OFFSET_FETCH, Duration::ZERO).await?;
        let names = ids.iter().map(|(name, id)| (id, name.as_str())).collect_map();
        for group in &response.decode()?.groups {
            self.check(group.error_code, None)?;
            for topic in &group.topics {
                let name = names.get(&topic.topic_id).copied().unwrap_or_default();
                for it in &topic.partitions {
                    self.check_partition(name, it.error_code)?;
                    let partition = TopicPartition::new(name, it.partition_index);
                    let next = fetched(
                        it.committed_offset,
                        it.committed_leader_epoch,
                        it.metadata.as_deref(),
                    );
                    committed.extend(next.map(|next| (partition, next)));
                }
            }
        }
        Ok(committed)
    }

    /// Commits offsets as this member. If an offset's topic id is known and the broker supports
    /// ids, the offset of a deleted topic cannot end up on a new topic with the same name.
    pub(crate) async fn commit(
        &self,
        member: &GroupMetadata,
        offsets: &Offsets,
        topic_ids: &TopicIds,
    ) -> Result<()> {
        let connection = self.connection().await?;
        let has_ids = connection.version(ApiKey::OffsetCommit, OFFSET_COMMIT)? == OFFSET_COMMIT;
        let no_ids = TopicIds::new();
        let topics = commit_topics(offsets, if has_ids { topic_ids } else { &no_ids })?;
        let (by_name, by_id): (Vec<_>, _) =
            topics.into_iter().partition(|it| it.topic_id.is_zero());
        let mut codes = Vec::new();
        // A request and its response have either ids or names.
        for (topics, version) in [(by_id, OFFSET_COMMIT), (by_name, OFFSET_COMMIT_BY_NAME)] {
            if topics.is_empty() {
                continue;
            }
            let request = OffsetCommitRequest {
                group_id: self.group_id().into(),
                generation_id_or_member_epoch: member.generation_id,
                member_id: member.member_id.clone(),
                group_instance_id: member.group_instance_id.clone(),
                topics,
                ..OffsetCommitRequest::default()
            };
            let response = self.send_on(&connection, &request, version, Duration::ZERO).await?;
            let names = request.topics.iter().map(|it| (it.topic_id, &*it.name)).collect_map();
            for topic in &response.decode()?.topics {
                let name = names.get(&topic.topic_id).filter(|_| topic.name.is_empty());
                let name = name.copied().unwrap_or(&topic.name);
                let failed = topic.partitions.iter().filter(|it| it.error_code != ErrorCode::NONE);
                codes.extend(failed.map(|it| (name.to_string(), it.error_code)));
            }
        }
        // A deleted topic must not hide the errors of other partitions.
        codes.sort_by_key(|(_, code)| DELETED_TOPIC.contains(code));
        codes.into_iter().try_for_each(|(name, code)| self.check_partition(&name, code))
    }

    fn check_partition(&self, topic: &str, code: ErrorCode) -> Result<()> {
        match code {
            ErrorCode::TOPIC_AUTHORIZATION_FAILED => Err(topic_error(topic, code)),
            _ => self.check(code, None),
        }
    }
}

/// The requested topics that a response does not report as unknown. An id is zero if the response
/// has none.
pub(crate) fn reported_ids(
    names: &BTreeSet<String>,
    response: MetadataResponse<'_>,
) -> BTreeMap<String, Uuid> {
    let mut ids = names.iter().map(|name| (name.clone(), Uuid::ZERO)).collect_map();
    for topic in response.topics {
        let name = topic.name.unwrap_or_default().into_owned();
        match topic.error_code {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => ids.remove(&name),
            _ => ids.insert(name, topic.topic_id),
        };
    }
    ids
}

/// The committed offset in a response, if there is one.
pub(crate) fn fetched(
    offset: i64,
    leader_epoch: i32,
    metadata: Option<&str>,
) -> Option<OffsetAndMetadata> {
    (offset >= 0).then(|| OffsetAndMetadata {
        offset,
        leader_epoch: Some(leader_epoch).filter(|it| *it >= 0),
        metadata: metadata.unwrap_or_default().to_owned(),
    })
}

/// The entry of a commit request for this offset.
pub(crate) fn commit_of(
    partition_index: i32,
    offset: &OffsetAndMetadata,
) -> OffsetCommitRequestPartition {
    OffsetCommitRequestPartition {
        partition_index,
        committed_offset: offset.offset,
        committed_leader_epoch: offset.leader_epoch.unwrap_or(-1),
        committed_metadata: Some(offset.metadata.clone()),
        ..OffsetCommitRequestPartition::default()
    }
}

/// Groups offsets by topic name and id. A partition without an id takes that of its topic's other
/// partitions. If theirs differ, the offset may belong to the deleted topic, which is an error.
pub(crate) fn commit_topics(
    offsets: &Offsets,
    topic_ids: &TopicIds,
) -> Result<Vec<OffsetCommitRequestTopic>> {
    let mut common_ids = BTreeMap::new();
    for (partition, &id) in topic_ids {
        common_ids.entry(&partition.topic).or_insert(Some(id)).take_if(|common| *common != id);
    }
    let mut topics = BTreeMap::<_, Vec<_>>::new();
    for (partition, offset) in offsets {
        let common_id = common_ids.get(&partition.topic).copied().unwrap_or(Some(Uuid::ZERO));
        let Some(topic_id) = topic_ids.get(partition).copied().or(common_id) else {
            return Err(Error::broker(ErrorCode::UNKNOWN_TOPIC_ID, None));
        };
        let key = (partition.topic.as_str(), topic_id);
        topics.entry(key).or_default().push(commit_of(partition.partition, offset));
    }
    let topics = topics.into_iter().map(|((name, topic_id), partitions)| {
        OffsetCommitRequestTopic { name: name.into(), topic_id, partitions }
    });
    Ok(topics.collect())
}
