//! Requests about groups and offsets, each within the timeout of the tool.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use client::admin::{
    ConsumerGroupDescription, GroupListing, GroupType, OffsetSpec, Outcomes, Rebalance,
    TopicDescription,
};
use client::{Admin, OffsetAndMetadata, TopicPartition};
use protocol::{Collect, ErrorCode};

use crate::Warn;
use crate::failure::{execution_failure, plain_failure};
use crate::listed_offsets;

/// Returns the next offset that a group reads in each partition: the committed offset of a consumer
/// group, or the start offset of a share group.
///
/// # Errors
/// When the group's coordinator does not respond, or rejects the request.
pub async fn positions(
    admin: &Admin,
    group: &str,
    is_share_group: bool,
) -> Result<BTreeMap<TopicPartition, i64>, client::Error> {
    if is_share_group {
        let offsets = admin.list_share_group_offsets(group).await?.into_iter();
        return Ok(offsets
            .filter_map(|(it, offset)| Some((it, offset.start_offset?)))
            .collect_map());
    }
    let offsets = admin.list_consumer_group_offsets(group).await?.into_iter();
    Ok(offsets.map(|(partition, committed)| (partition, committed.offset)).collect_map())
}

/// Returns the topics that the members of a group read, or are about to read.
pub(crate) fn assigned_topics(group: ConsumerGroupDescription) -> BTreeSet<String> {
    let assigned = group.members.into_iter().flat_map(|it| [it.assignment, it.target_assignment]);
    assigned.flatten().flatten().map(|partition| partition.topic).collect_set()
}

/// A client for the groups of a cluster.
pub struct ClusterGroups {
    admin: Admin,
    warn: Warn,
}

impl ClusterGroups {
    pub const fn new(admin: Admin, warn: Warn) -> Self {
        Self { admin, warn }
    }

    /// The cluster of the groups.
    pub fn cluster(&self) -> &client::Cluster {
        self.admin.cluster()
    }

    /// The consumer groups of these types and states, ordered by id; all if none are named.
    pub async fn list(
        &self,
        types: &[GroupType],
        states: &[&str],
    ) -> client::Result<Vec<GroupListing>> {
        let mut groups = self.admin.list_groups(types, states).await?;
        groups.retain(|group| {
            matches!(&*group.protocol_type, "" | "consumer")
                && matches!(group.group_type, None | Some(GroupType::Classic | GroupType::Consumer))
        });
        Ok(groups)
    }

    /// The ids of the named groups, or of all.
    pub async fn ids<'a>(
        &self,
        named: Option<impl Iterator<Item = &'a str>>,
    ) -> Result<Vec<String>> {
        match named {
            Some(named) => Ok(named.map(str::to_owned).collect()),
            None => {
                let groups = self.all().await?.into_iter();
                Ok(groups.map(|group| group.group_id).collect())
            }
        }
    }

    /// All groups with consumers, ordered by id.
    pub async fn all(&self) -> Result<Vec<GroupListing>> {
        let types = [GroupType::Classic, GroupType::Consumer];
        Ok(self.list(&types, &[]).await.map_err(execution_failure)?)
    }

    /// The description of each group, or the error.
    pub async fn describe(&self, ids: &[String]) -> Outcomes<String, ConsumerGroupDescription> {
        self.admin.describe_consumer_groups(ids).await
    }

    /// The rebalance history of each group; none if its coordinator keeps no history.
    pub async fn rebalances(&self, ids: &[String]) -> Outcomes<String, Option<Vec<Rebalance>>> {
        self.admin.describe_rebalances(ids).await
    }

    /// The committed offsets of a group.
    pub async fn committed_offsets(
        &self,
        group: &str,
    ) -> Result<BTreeMap<TopicPartition, OffsetAndMetadata>> {
        let committed = self.admin.list_consumer_group_offsets(group).await;
        Ok(committed.map_err(execution_failure)?)
    }

    /// Descriptions of topics. If one of several does not exist, a warning names it.
    pub async fn topics(
        &self,
        names: &BTreeSet<String>,
    ) -> client::Result<BTreeMap<String, TopicDescription>> {
        let described = self.admin.describe_topics(&Vec::from_iter(names)).await;
        let topics = described.into_iter().map(|(name, topic)| {
            // The message of Kafka's clients names no topic.
            let code = topic.as_ref().err().and_then(client::Error::code);
            if code == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) && names.len() > 1 {
                (self.warn)(format_args!("topic {name} does not exist"));
            }
            Ok((name, topic?))
        });
        topics.collect()
    }

    /// Offsets of partitions; none where there is no such offset.
    pub async fn offsets(
        &self,
        partitions: impl IntoIterator<Item = &TopicPartition>,
        spec: OffsetSpec,
    ) -> Result<BTreeMap<TopicPartition, Option<i64>>> {
        let offsets = listed_offsets::list(&self.admin, partitions, spec).await.into_iter();
        let offsets =
            offsets.map(|(partition, offset)| Ok((partition, offset.map_err(execution_failure)?)));
        offsets.collect()
    }

    /// Commits offsets for a group without members.
    pub async fn commit(&self, group: &str, offsets: &BTreeMap<TopicPartition, i64>) -> Result<()> {
        let offsets = offsets.iter().map(|(it, offset)| (it.clone(), (*offset).into()));
        let outcomes = self.admin.alter_consumer_group_offsets(group, &offsets.collect_map()).await;
        outcomes.into_values().try_for_each(|outcome| Ok(outcome.map_err(plain_failure)?))
    }

    /// Deletes groups.
    pub async fn delete(&self, ids: &[String]) -> Outcomes<String> {
        self.admin.delete_consumer_groups(ids).await
    }

    /// Deletes the committed offsets of these partitions.
    pub async fn delete_offsets(
        &self,
        group: &str,
        partitions: &BTreeSet<TopicPartition>,
    ) -> Outcomes<TopicPartition> {
        let partitions: Vec<_> = partitions.iter().cloned().collect();
        self.admin.delete_consumer_group_offsets(group, &partitions).await
    }
}
