//! Reads the current replicas of partitions.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use client::TopicPartition;
use client::exception::Exception;
use inspection::administration::Administration;
use protocol::Collect;

const UNKNOWN: &str = "UnknownTopicOrPartitionException";

/// Returns the replicas of each partition, with the preferred leader first. Skips unknown topics.
///
/// # Errors
/// Fails if the cluster rejects the request.
pub async fn current(
    cluster: &Administration,
    topics: &BTreeSet<&String>,
) -> Result<BTreeMap<TopicPartition, Vec<i32>>> {
    let described = cluster.admin.describe_topics(&Vec::from_iter(topics)).await;
    let mut replicas = BTreeMap::new();
    for (name, topic) in described {
        match topic {
            Ok(topic) => replicas.extend(topic.partitions.into_iter().map(|partition| {
                let key = TopicPartition::new(&name, partition.index);
                (key, partition.replicas)
            })),
            Err(error) if Exception::from(&error).class == UNKNOWN => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(replicas)
}

/// Returns the replicas of each partition of these topics.
///
/// # Errors
/// Fails if a topic does not exist, or the cluster rejects the request.
pub async fn of_topics(
    cluster: &Administration,
    topics: &BTreeSet<&String>,
) -> Result<BTreeMap<TopicPartition, Vec<i32>>> {
    let replicas = current(cluster, topics).await?;
    // Every topic has at least one partition, so a topic without an entry does not exist.
    let found: BTreeSet<&String> = replicas.keys().map(|it| &it.topic).collect_set();
    match topics.difference(&found).next() {
        None => Ok(replicas),
        Some(missing) => Err(unknown(format!("Topic {missing} not found."))),
    }
}

/// Returns the replicas of these partitions.
///
/// # Errors
/// Fails if a partition does not exist, or the cluster rejects the request.
pub async fn of_partitions<'a>(
    cluster: &Administration,
    partitions: impl Iterator<Item = &'a TopicPartition> + Clone,
) -> Result<BTreeMap<TopicPartition, Vec<i32>>> {
    let topics = partitions.clone().map(|it| &it.topic);
    let mut known = of_topics(cluster, &topics.collect_set()).await?;
    let missing = partitions.clone().filter(|each| !known.contains_key(each));
    let missing: Vec<String> = missing.map(ToString::to_string).collect();
    if missing.is_empty() {
        let wanted: BTreeSet<&TopicPartition> = partitions.collect_set();
        known.retain(|partition, _| wanted.contains(partition));
        return Ok(known);
    }
    let missing = missing.join(", ");
    Err(unknown(format!("Unable to find partition: {missing}")))
}

fn unknown(message: String) -> anyhow::Error {
    let class = UNKNOWN;
    Exception { class, message }.into()
}
