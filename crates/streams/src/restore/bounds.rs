//! Lists the topic ids, log start offsets and high watermarks of changelog partitions, and the ends
//! of the leader epochs that their stores have reached.
//!
//! Invariants:
//! - Every request is sent after the call began, so no result comes from a cache.
//! - A topic id that differs from the id of a store or of a committed offset must be confirmed.
//! - Each leader is confirmed with its followers, because a former leader would report an end
//!   offset that omits committed records.

use std::collections::{BTreeMap, BTreeSet};

use client::admin::{ConfigResource, ListedOffset, OffsetSpec, Outcomes, api_timeout};
use client::consumer::TopicStamp;
use client::topics::topic_error;
use client::{Admin, Cluster, ErrorCode, OffsetAndMetadata, Properties, TopicPartition, Uuid};
use protocol::{Backoff, Collect};
use tokio::time::sleep;

use super::rules::Bounds;
use crate::error::{Error, ErrorKind, Result};
use crate::state::Position;
use crate::task::{Offsets, stamped_topic_id};

pub(super) const BACKOFF: Backoff = Backoff::from_millis(100, 5_000);
/// Kafka's default of `delete.retention.ms`.
const DEFAULT_TOMBSTONE_RETENTION_MS: i64 = 86_400_000;

#[derive(Clone)]
pub(super) struct Lister(Admin);

/// The input topics of a task that serve as changelogs, and the group that consumes them.
#[derive(Debug, Clone, Default)]
pub(super) struct SourceTopics {
    pub(super) group_id: String,
    pub(super) names: Vec<String>,
}

impl Lister {
    pub(super) fn new(cluster: &Cluster, properties: &Properties) -> Result<Self> {
        let timeout = api_timeout(properties).map_err(|it| Error::new(ErrorKind::Config, it))?;
        Ok(Self(Admin::new(cluster)?.with_timeout(timeout)))
    }

    /// The bounds in the order of `positions`. Timeouts and retriable errors are retried, which
    /// includes a topic that the brokers do not know yet, or whose id they have not confirmed.
    pub(super) async fn list(
        &self,
        positions: &[(TopicPartition, Position)],
    ) -> Result<Vec<Bounds>> {
        self.list_limited(positions, &SourceTopics::default()).await
    }

    /// As [`Self::list`], but a source topic ends at its committed offset.
    pub(super) async fn list_limited(
        &self,
        positions: &[(TopicPartition, Position)],
        sources: &SourceTopics,
    ) -> Result<Vec<Bounds>> {
        let mut failure_count = 0;
        loop {
            let error = match self.attempt(positions, sources).await {
                Ok(bounds) => return Ok(bounds),
                Err(error) => error,
            };
            let names: Vec<_> = positions.iter().map(|it| it.0.to_string()).collect();
            let names = names.join(", ");
            if !is_transient(&error) {
                let kind = error.code().map_or(ErrorKind::Client, |_| ErrorKind::Topic);
                return Err(Error::new(kind, format!("list the offsets of {names}: {error}")));
            }
            failure_count += 1;
            let backoff = BACKOFF.delay(failure_count);
            // A new topic is unknown for a moment, which is not worth a warning.
            if backoff == BACKOFF.max || error.kind() == client::ErrorKind::Timeout {
                tracing::warn!("Cannot list the offsets of {names}, retrying: {error}");
            }
            sleep(backoff).await;
        }
    }

    pub(super) fn wall_ms(&self) -> i64 {
        self.0.cluster().wall_ms()
    }

    /// The names of all topics; none if they cannot be listed.
    pub(super) async fn topics(&self) -> Vec<String> {
        let topics = self.0.list_topics().await.unwrap_or_default();
        topics.iter().map(|topic| topic.name.to_string()).collect()
    }

    async fn attempt(
        &self,
        positions: &[(TopicPartition, Position)],
        sources: &SourceTopics,
    ) -> client::Result<Vec<Bounds>> {
        let partitions = &Vec::from_iter(positions.iter().map(|it| it.0.clone()));
        let (mut committed, listed_at_ms) = (Offsets::new(), self.wall_ms());
        if !sources.names.is_empty() {
            committed = self.0.list_consumer_group_offsets(&sources.group_id).await?;
        }
        let cluster_id = self.0.cluster().metadata().cluster_id().unwrap_or("").to_owned();
        let expected = expected_ids(positions, &committed, &cluster_id);
        let metadata = self.0.cluster().refresh_confirmed(&expected).await?;
        metadata.check_confirmed()?;
        self.0.cluster().confirm_leaders(partitions).await;
        let latest = self.0.cluster().metadata();
        remove_former(&mut committed, &cluster_id, |name| metadata.topic(name).map(|it| it.id));
        let (mut topic_ids, mut past_epochs) = (Vec::new(), BTreeMap::new());
        let mut rolled_back = BTreeSet::new();
        for (partition @ TopicPartition { topic: name, partition: index }, position) in positions {
            let code = metadata.topic_error(name).unwrap_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            let topic = metadata.topic(name).ok_or_else(|| topic_error(name, code))?;
            topic_ids.push(u128::from_be_bytes(*topic.id.as_bytes()));
            let confirmed = latest.topic_by_id(topic.id).unwrap_or(topic);
            let current = confirmed.partition(*index).map(|it| it.leader_epoch);
            let next = position.offsets.get(index);
            let stored = next.and_then(|next| next.leader_epoch);
            // The brokers were restored from a backup.
            if stored.zip(current).is_some_and(|(stored, current)| (0..stored).contains(&current)) {
                rolled_back.insert(partition);
            }
            let past = next.filter(|_| stored < current);
            let past =
                past.map(|it| OffsetAndMetadata { leader_epoch: stored, ..it.offset.into() });
            past_epochs.extend(past.map(|next| (partition.clone(), next)));
        }
        // The admin client lists offsets with `read_uncommitted`.
        let (starts, ends, epoch_ends, retentions) = tokio::join!(
            self.0.list_offsets(partitions, OffsetSpec::Earliest),
            self.0.list_offsets(partitions, OffsetSpec::Latest),
            self.0.epoch_end_offsets(&past_epochs),
            self.tombstone_retentions(positions),
        );
        let retentions = retentions?;
        let bounds = positions.iter().zip(topic_ids).map(|((partition, position), topic_id)| {
            let (start, end) =
                (listed_offset(&starts, partition)?, listed_offset(&ends, partition)?);
            let epoch_end = epoch_ends.get(partition).cloned().transpose()?.flatten();
            let epoch_end = if rolled_back.contains(partition) { Some(0) } else { epoch_end };
            // The last record, often a transaction's marker, is in a segment that is not compacted.
            let is_behind = position.offset(partition.partition).is_some_and(|it| it + 1 < end);
            let tombstone_retention_ms = retentions.get(&partition.topic).copied();
            let bounds = Bounds {
                topic_id,
                start,
                end,
                epoch_end,
                listed_at_ms,
                tombstone_retention_ms,
                is_behind,
            };
            let limit = committed.get(partition).map(|next| next.offset);
            let is_source = sources.names.contains(&partition.topic);
            Ok(if is_source { bounds.limited_to(limit) } else { bounds })
        });
        bounds.collect()
    }

    /// The `delete.retention.ms` of the compacted topics. A topic that may not be described is
    /// assumed to have the default, because the permission is optional.
    async fn tombstone_retentions(
        &self,
        positions: &[(TopicPartition, Position)],
    ) -> client::Result<BTreeMap<String, i64>> {
        let topics = positions.iter().map(|(partition, _)| &partition.topic).collect_set();
        let resources = Vec::from_iter(topics.into_iter().map(ConfigResource::topic));
        let mut retentions = BTreeMap::new();
        for (topic, entries) in self.0.describe_configs(&resources, false).await {
            let entries = match entries {
                Err(error) if is_transient(&error) => return Err(error),
                entries => entries.unwrap_or_default(),
            };
            let value = |name| entries.iter().find(|entry| entry.name == name)?.value.as_deref();
            if value("cleanup.policy").is_none_or(|policy| policy.contains("compact")) {
                let retention_ms = value("delete.retention.ms").and_then(|it| it.parse().ok());
                retentions
                    .insert(topic.name, retention_ms.unwrap_or(DEFAULT_TOMBSTONE_RETENTION_MS));
            }
        }
        Ok(retentions)
    }
}

/// The topics of `positions`, with the ids that the stores and the committed offsets belong to.
fn expected_ids<'a>(
    positions: &'a [(TopicPartition, Position)],
    committed: &Offsets,
    cluster_id: &str,
) -> Vec<(&'a str, Uuid)> {
    let mut expected = Vec::new();
    for (partition, position) in positions {
        let name = partition.topic.as_str();
        expected.push((name, Uuid::from_u128(position.topic_id)));
        let next = committed.get(partition);
        let stamped = next.and_then(|next| stamped_topic_id(cluster_id, partition, next));
        expected.extend(stamped.map(|id| (name, id)));
    }
    expected
}

/// Removes the offsets of deleted topics, which cover no record of their successors.
fn remove_former(
    offsets: &mut Offsets,
    cluster_id: &str,
    current_id: impl Fn(&str) -> Option<Uuid>,
) {
    offsets.retain(|partition, next| {
        let stamped = stamped_topic_id(cluster_id, partition, next);
        !TopicStamp::is_former(stamped, current_id(&partition.topic))
    });
}

/// Whether the same request may succeed later.
pub(super) fn is_transient(error: &client::Error) -> bool {
    use client::ErrorKind::{Network, Timeout};
    error.is_retriable() || matches!(error.kind(), Network | Timeout)
}

/// The offset of a partition in the result of a `ListOffsets` request.
pub(crate) fn listed_offset(
    listed: &Outcomes<TopicPartition, Option<ListedOffset>>,
    partition: &TopicPartition,
) -> client::Result<i64> {
    let found = listed.get(partition).cloned().transpose()?.flatten();
    let missing = || client::Error::broker(ErrorCode::OFFSET_NOT_AVAILABLE, None);
    found.map(|found| found.offset).ok_or_else(missing)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::task::stamped_offset;

    #[test]
    fn the_ids_of_stores_and_of_their_committed_offsets_are_expected() {
        let [source, changelog, other] = ["s", "c", "o"].map(|name| TopicPartition::new(name, 0));
        let [stored, stamped] = [1, 2].map(Uuid::from_u128);
        let committed = [&source, &other].map(|it| (it.clone(), stamped_offset(it, 5, stamped)));
        let position = Position { topic_id: 1, ..Position::default() };
        let positions = [(source, Position::default()), (changelog, position)];
        let expected = expected_ids(&positions, &Offsets::from(committed), "east");
        assert_eq!(expected, [("s", Uuid::ZERO), ("s", stamped), ("c", stored)]);
    }

    #[test]
    fn an_offset_of_a_former_source_topic_is_no_limit() {
        let (partition, id) = (TopicPartition::new("t", 0), Uuid::from_u128(1));
        let is_kept = |current: Uuid| {
            let next = stamped_offset(&partition, 5, id);
            let mut offsets = Offsets::from([(partition.clone(), next)]);
            remove_former(&mut offsets, "east", |_| Some(current));
            !offsets.is_empty()
        };
        assert_eq!([id, Uuid::ZERO, Uuid::from_u128(2)].map(is_kept), [true, true, false]);
    }
}
