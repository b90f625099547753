//! Sets and removes the throttles of reassignments, which are broker and topic configurations.
//!
//! A broker's configuration has the rates, and a topic's configuration lists the throttled
//! replicas. The leader throttle applies to the source replicas, and the follower throttle to the
//! new replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

use anyhow::Result;
use client::TopicPartition;
use client::admin::{ConfigEntry, ConfigOp, ConfigResource, Reassignment};
use inspection::administration::Administration;
use protocol::Collect;
use terminal::measures::{join, plural};

use crate::{DIRECTORIES_RATE, FOLLOWER_RATE, FOLLOWER_REPLICAS, LEADER_RATE, LEADER_REPLICAS};

/// The brokers that a partition moves from and to.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Move {
    sources: BTreeSet<i32>,
    destinations: BTreeSet<i32>,
}

/// Throttles the moves between brokers, including the reassignments that are already in flight.
///
/// # Errors
/// Fails if the cluster rejects a request.
pub async fn limit_brokers(
    cluster: &Administration,
    (in_flight, current): (
        &BTreeMap<TopicPartition, Reassignment>,
        &BTreeMap<TopicPartition, Vec<i32>>,
    ),
    targets: &BTreeMap<TopicPartition, Vec<i32>>,
    bytes_per_second: i64,
    out: &mut (impl Write + ?Sized),
) -> Result<()> {
    let moves = moves(in_flight, current, targets);
    cluster.configure(throttled_topics(&moves)).await?;
    let brokers = moves.values();
    let brokers = brokers.flat_map(|each| each.sources.iter().chain(&each.destinations));
    let brokers = cluster.answering(brokers.copied().collect_set()).await;
    let rate = bytes_per_second.to_string();
    let changes = brokers.into_iter().map(|broker| {
        let rates = [LEADER_RATE, FOLLOWER_RATE].map(|name| ConfigOp::set(name, &rate));
        (ConfigResource::broker(broker), rates.to_vec())
    });
    cluster.configure(changes).await?;
    writeln!(out, "The inter-broker throttle limit was set to {rate} B/s")?;
    Ok(())
}

/// Throttles the moves between the log directories of these brokers.
///
/// # Errors
/// Fails if the cluster rejects a request.
pub async fn limit_directories(
    cluster: &Administration,
    brokers: BTreeSet<i32>,
    bytes_per_second: i64,
    out: &mut dyn Write,
) -> Result<()> {
    let brokers = cluster.answering(brokers).await;
    let rate = bytes_per_second.to_string();
    let changes = brokers.into_iter().map(|broker| {
        let operation = ConfigOp::set(DIRECTORIES_RATE, &rate);
        (ConfigResource::broker(broker), vec![operation])
    });
    cluster.configure(changes).await?;
    writeln!(out, "The replica-alter-dir throttle limit was set to {rate} B/s")?;
    Ok(())
}

/// Like [`clear`], for all brokers and every topic that lists throttled replicas. A topic that
/// throttles all its replicas (`*`) was not configured by a reassignment, and keeps that setting.
///
/// # Errors
/// Fails if the cluster rejects a request.
pub async fn clear_all(cluster: &Administration, out: &mut (impl Write + ?Sized)) -> Result<()> {
    let throttled = topics(cluster).await?;
    clear(cluster, cluster.node_ids().await?, throttled.iter().collect_set(), out).await
}

/// Returns the topics that list throttled replicas.
///
/// # Errors
/// Fails if the cluster rejects a request.
pub async fn topics(cluster: &Administration) -> Result<Vec<String>> {
    let lists_replicas = |entry: &ConfigEntry| {
        [LEADER_REPLICAS, FOLLOWER_REPLICAS].contains(&entry.name.as_str())
            && !matches!(entry.value.as_deref(), None | Some("" | "*"))
    };
    cluster.topics_configured(|entries| entries.iter().any(lists_replicas)).await
}

/// Removes the throttles of these topics, and of those `brokers` that respond. Throttles that
/// others have set look the same, and are removed too. A rate that remains on a broker has no
/// effect while no topic lists throttled replicas.
///
/// # Errors
/// Fails if the cluster rejects a request.
pub async fn clear(
    cluster: &Administration,
    brokers: BTreeSet<i32>,
    topics: BTreeSet<&String>,
    out: &mut (impl Write + ?Sized),
) -> Result<()> {
    let brokers = cluster.answering(brokers).await;
    writeln!(
        out,
        "Clearing broker-level throttles on broker{} {}",
        plural(brokers.len()),
        join(&brokers)
    )?;
    let unset = |names: &[&str]| names.iter().copied().map(ConfigOp::delete).collect();
    let changes = brokers.into_iter().map(|broker| {
        let rates = unset(&[LEADER_RATE, FOLLOWER_RATE, DIRECTORIES_RATE]);
        (ConfigResource::broker(broker), rates)
    });
    let of_brokers = cluster.configure(changes).await;
    writeln!(
        out,
        "Clearing topic-level throttles on topic{} {}",
        plural(topics.len()),
        join(topics.iter().copied())
    )?;
    let changes = topics.into_iter().map(|topic| {
        let replicas = unset(&[LEADER_REPLICAS, FOLLOWER_REPLICAS]);
        (ConfigResource::topic(topic), replicas)
    });
    cluster.configure(Vec::from_iter(changes)).await?;
    of_brokers
}

fn moves(
    in_flight: &BTreeMap<TopicPartition, Reassignment>,
    current: &BTreeMap<TopicPartition, Vec<i32>>,
    targets: &BTreeMap<TopicPartition, Vec<i32>>,
) -> BTreeMap<TopicPartition, Move> {
    let in_flight = in_flight.iter().map(|(partition, reassignment)| {
        let destinations: BTreeSet<i32> = reassignment.adding.iter().copied().collect_set();
        let replicas = reassignment.replicas.iter().copied();
        let sources = replicas.filter(|broker| !destinations.contains(broker));
        let sources = sources.collect_set();
        let of_partition = Move { sources, destinations };
        (partition.clone(), of_partition)
    });
    let mut moves: BTreeMap<TopicPartition, Move> = in_flight.collect_map();
    for (partition, replicas) in targets {
        let sources = match moves.get(partition) {
            Some(in_flight) => in_flight.sources.clone(),
            None => current.get(partition).into_iter().flatten().copied().collect_set(),
        };
        let new = replicas.iter().copied();
        let destinations = new.filter(|broker| !sources.contains(broker)).collect_set();
        let of_partition = Move { sources, destinations };
        moves.insert(partition.clone(), of_partition);
    }
    moves
}

/// Returns the changes that list the throttled replicas as sorted `partition:broker` strings.
fn throttled_topics(
    moves: &BTreeMap<TopicPartition, Move>,
) -> Vec<(ConfigResource, Vec<ConfigOp>)> {
    let mut topics: BTreeMap<&str, [BTreeSet<String>; 2]> = BTreeMap::new();
    for (TopicPartition { topic, partition: id }, of_partition) in moves {
        let [leaders, followers] = topics.entry(topic).or_default();
        let texts = |brokers: &BTreeSet<i32>| -> Vec<String> {
            let brokers = brokers.iter();
            brokers.map(|broker| format!("{id}:{broker}")).collect()
        };
        leaders.extend(texts(&of_partition.sources));
        followers.extend(texts(&of_partition.destinations));
    }
    let topics = topics.into_iter().map(|(topic, [leaders, followers])| {
        let operations = vec![
            ConfigOp::set(LEADER_REPLICAS, join(&leaders)),
            ConfigOp::set(FOLLOWER_REPLICAS, join(&followers)),
        ];
        (ConfigResource::topic(topic), operations)
    });
    topics.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_are_throttled_where_they_are_read_and_where_they_are_new() {
        let partition = |id| TopicPartition::new("t", id);
        // Partition 10 is already moving from brokers 1 and 2 to 3, and now gets the target 4.
        let in_flight = BTreeMap::from([(
            partition(10),
            Reassignment { replicas: vec![3, 1, 2], adding: vec![3], removing: vec![1, 2] },
        )]);
        let current = BTreeMap::from([(partition(2), vec![1, 2]), (partition(10), vec![3, 1, 2])]);
        let targets = BTreeMap::from([(partition(2), vec![2, 3]), (partition(10), vec![4])]);
        let topics = throttled_topics(&moves(&in_flight, &current, &targets));
        let expected = vec![
            ConfigOp::set(LEADER_REPLICAS, "10:1,10:2,2:1,2:2"),
            ConfigOp::set(FOLLOWER_REPLICAS, "10:4,2:3"),
        ];
        assert_eq!(topics, [(ConfigResource::topic("t"), expected)]);
    }
}
