//! The offsets that a reset leads to, for `--reset-offsets` and for the web console.
//!
//! Not the job of this module: committing them, and output.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail};
use client::TopicPartition;
use client::admin::OffsetSpec;
use client::exception::Exception;
use protocol::Collect;
use terminal::measures::join;

use crate::failure::execution_failure;
use crate::groups::ClusterGroups;

/// The place to which offsets are reset.
#[derive(Debug)]
pub enum ResetTarget {
    Earliest,
    Latest,
    Current,
    Offset(i64),
    /// An offset for each of these partitions.
    Offsets(BTreeMap<TopicPartition, i64>),
    /// A distance from the committed offset.
    Shift(i64),
    /// Milliseconds since 1970.
    Timestamp(i64),
}

/// A partition in which the target does not exist.
#[derive(Debug)]
pub enum Adjustment {
    /// All records are older than the timestamp, so the end offset is used.
    NoLaterRecord(TopicPartition),
    OutOfRange {
        partition: TopicPartition,
        offset: i64,
        nearest: i64,
    },
}

impl ResetTarget {
    /// The new offsets of a group.
    ///
    /// # Errors
    /// When a partition does not exist or has no leader, or the cluster rejects a request.
    pub async fn resolve(
        self,
        groups: &ClusterGroups,
        group: &str,
        partitions: &BTreeSet<TopicPartition>,
    ) -> Result<(BTreeMap<TopicPartition, i64>, Vec<Adjustment>)> {
        let mut adjustments = Vec::new();
        check_partitions(groups, partitions).await?;
        Ok((self.offsets(groups, group, partitions, &mut adjustments).await?, adjustments))
    }

    pub async fn offsets(
        self,
        groups: &ClusterGroups,
        group: &str,
        partitions: &BTreeSet<TopicPartition>,
        adjustments: &mut Vec<Adjustment>,
    ) -> Result<BTreeMap<TopicPartition, i64>> {
        match self {
            Self::Earliest => {
                all(groups, partitions, OffsetSpec::Earliest, "starting offset").await
            }
            Self::Latest => all(groups, partitions, OffsetSpec::Latest, "ending offset").await,
            Self::Current => current(groups, group, partitions).await,
            Self::Timestamp(at_ms) => since(groups, partitions, at_ms, adjustments).await,
            Self::Offsets(wanted) => within_range(groups, wanted, adjustments).await,
            Self::Offset(offset) => {
                let wanted = partitions.iter().map(|it| (it.clone(), offset)).collect_map();
                within_range(groups, wanted, adjustments).await
            }
            Self::Shift(count) => {
                let wanted = shift(groups, group, partitions, count).await?;
                within_range(groups, wanted, adjustments).await
            }
        }
    }
}

/// Checks that each partition exists and has a leader.
pub async fn check_partitions(
    groups: &ClusterGroups,
    partitions: &BTreeSet<TopicPartition>,
) -> Result<()> {
    let names = partitions.iter().map(|it| it.topic.clone()).collect_set();
    let topics = groups.topics(&names).await.map_err(execution_failure)?;
    let mut leaders = BTreeMap::new();
    for (name, topic) in topics {
        let of_topic = topic.partitions.into_iter().map(|it| (it.index, it.leader));
        leaders.extend(of_topic.map(|(id, leader)| (TopicPartition::new(&name, id), leader)));
    }
    let listed = |is_listed: &dyn Fn(&TopicPartition) -> bool| {
        join(partitions.iter().filter(|partition| is_listed(partition)))
    };
    let missing = listed(&|partition| !leaders.contains_key(partition));
    if !missing.is_empty() {
        bail!("The partitions \"{missing}\" do not exist");
    }
    let leaderless = listed(&|partition| matches!(leaders.get(partition), Some(None)));
    if !leaderless.is_empty() {
        bail!("The partitions \"{leaderless}\" have no leader");
    }
    Ok(())
}

/// An offset for each partition; `what` names it in the error.
pub async fn all(
    groups: &ClusterGroups,
    partitions: &BTreeSet<TopicPartition>,
    spec: OffsetSpec,
    what: &str,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let listed = groups.offsets(partitions, spec).await?;
    let offsets = partitions.iter().map(|partition| {
        let offset = listed.get(partition).copied().flatten();
        let offset = offset.ok_or_else(|| {
            Exception::illegal_argument(format!(
                "Error getting {what} of topic partition: {partition}"
            ))
        })?;
        Ok((partition.clone(), offset))
    });
    offsets.collect()
}

async fn shift(
    groups: &ClusterGroups,
    group: &str,
    partitions: &BTreeSet<TopicPartition>,
    count: i64,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let committed = groups.committed_offsets(group).await?;
    let wanted = partitions.iter().map(|partition| {
        let offset = committed.get(partition).map(|committed| committed.offset);
        let offset = offset.ok_or_else(|| {
            Exception::illegal_argument(format!(
                "Cannot shift offset for partition {partition} since there is no current \
                 committed offset"
            ))
        })?;
        Ok((partition.clone(), offset.saturating_add(count)))
    });
    wanted.collect()
}

/// The offset of the first record with this timestamp or a later one; the end offset if there is
/// none.
async fn since(
    groups: &ClusterGroups,
    partitions: &BTreeSet<TopicPartition>,
    timestamp_ms: i64,
    adjustments: &mut Vec<Adjustment>,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let listed = groups.offsets(partitions, OffsetSpec::Timestamp(timestamp_ms)).await?;
    let mut offsets = BTreeMap::new();
    let mut without = BTreeSet::new();
    for (partition, offset) in listed {
        if let Some(offset) = offset {
            offsets.insert(partition, offset);
            continue;
        }
        adjustments.push(Adjustment::NoLaterRecord(partition.clone()));
        without.insert(partition);
    }
    let what = "offset by timestamp";
    offsets.extend(all(groups, &without, OffsetSpec::Latest, what).await?);
    Ok(offsets)
}

/// The committed offsets; the end offset where there is none.
async fn current(
    groups: &ClusterGroups,
    group: &str,
    partitions: &BTreeSet<TopicPartition>,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let committed = groups.committed_offsets(group).await?;
    let mut offsets = BTreeMap::new();
    let mut without = BTreeSet::new();
    for partition in partitions {
        match committed.get(partition).map(|committed| committed.offset) {
            Some(offset) => {
                offsets.insert(partition.clone(), offset);
            }
            None => {
                without.insert(partition.clone());
            }
        }
    }
    offsets.extend(all(groups, &without, OffsetSpec::Latest, "ending offset").await?);
    Ok(offsets)
}

/// The given offsets, limited to the range of each partition.
async fn within_range(
    groups: &ClusterGroups,
    wanted: BTreeMap<TopicPartition, i64>,
    adjustments: &mut Vec<Adjustment>,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let starts = groups.offsets(wanted.keys(), OffsetSpec::Earliest).await?;
    let ends = groups.offsets(wanted.keys(), OffsetSpec::Latest).await?;
    let offsets = wanted.into_iter().map(|(partition, offset)| {
        let end = ends.get(&partition).copied().flatten().filter(|end| offset > *end);
        let start = starts.get(&partition).copied().flatten().filter(|start| offset < *start);
        let Some(nearest) = end.or(start) else {
            return (partition, offset);
        };
        adjustments.push(Adjustment::OutOfRange { partition: partition.clone(), offset, nearest });
        (partition, nearest)
    });
    Ok(offsets.collect_map())
}
