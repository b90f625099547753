//! Proposes the moves that change the replication factor of topics.
//!
//! Invariant: a partition keeps its replicas, or its first replicas if it has too many. Only
//! replicas on brokers that were removed from the cluster are replaced.

use std::collections::BTreeMap;
use std::io::Write;

use anyhow::{Result, bail};
use balance::{BrokerState, Cluster, Hold};
use client::TopicPartition;
use inspection::administration::Administration;
use protocol::Collect;
use terminal::measures::join;

use super::{for_each_partition, replacements, replicas};
use crate::Survey;

/// Returns new replicas for the partitions that do not have `count` replicas. An empty `topics`
/// selects all topics. Partitions that have lost all their replicas are reported to `out`.
///
/// # Errors
/// Fails if there are too few brokers, a broker with replicas is down, or the cluster rejects a
/// request.
pub async fn proposal(
    cluster: &Administration,
    topics: &[String],
    count: usize,
    out: &mut (impl Write + ?Sized),
) -> Result<BTreeMap<TopicPartition, Vec<i32>>> {
    if !topics.is_empty() {
        replicas::of_topics(cluster, &topics.iter().collect_set()).await?;
    }
    let Survey { mut cluster, running, .. } = Survey::of_all(cluster).await?;
    // A broker that is unreachable only for this client does not count as down.
    for broker in cluster.brokers.iter_mut().filter(|broker| running.contains(&broker.id)) {
        broker.state = BrokerState::Live;
    }
    propose(cluster, topics, count, out)
}

fn propose(
    mut cluster: Cluster,
    topics: &[String],
    count: usize,
    out: &mut (impl Write + ?Sized),
) -> Result<BTreeMap<TopicPartition, Vec<i32>>> {
    let states = cluster.brokers.iter().map(|broker| (broker.id, broker.state)).collect_map();
    let (mut lost, mut away) = (Vec::new(), None);
    for_each_partition(&mut cluster, |name, partition| {
        partition.hold = Hold::All;
        if !topics.is_empty() && !topics.contains(&name.topic) {
            return;
        }
        let brokers = partition.brokers();
        away =
            away.or(brokers.iter().copied().find(|id| states.get(id) == Some(&BrokerState::Down)));
        if partition.leader.is_none() {
            lost.push(name);
        } else if brokers.len() != count || brokers.iter().any(|id| !states.contains_key(id)) {
            (partition.new_factor, partition.hold) = (Some(count), Hold::None);
        }
    });
    if let Some(away) = away {
        bail!(
            "Broker {away} has replicas and is not running. Start it first; or if it is gone for \
             good, remove it with `klamm cluster unregister --id {away}`, and they are replaced."
        );
    }
    if !lost.is_empty() {
        writeln!(out, "No broker is left that has a replica of {}", join(&lost))?;
    }
    let live_count = states.values().filter(|state| **state == BrokerState::Live).count();
    if live_count < count {
        bail!(
            "The target replication factor of {count} cannot be reached because only {live_count} \
             broker(s) are registered."
        );
    }
    let (targets, shortfalls) = replacements(cluster);
    shortfalls.first().map_or(Ok(targets), |shortfall| bail!("{shortfall}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{name, survey};

    #[test]
    fn replicas_on_removed_brokers_are_replaced_but_not_those_on_brokers_that_are_away() {
        for (count, replicas) in [(1, vec![2]), (2, vec![2, 3])] {
            let (cluster, mut out) = (survey(&[2, 3], &[&[2, 1], &[1]]).cluster, Vec::new());
            assert_eq!(
                propose(cluster, &[], count, &mut out).unwrap(),
                [(name(0), replicas)].into()
            );
            assert_eq!(out, b"No broker is left that has a replica of t-1\n");
        }
        let mut cluster = survey(&[1, 2, 3], &[&[2, 1]]).cluster;
        cluster.brokers[0].state = BrokerState::Down;
        let refused = propose(cluster, &[], 1, &mut Vec::new()).unwrap_err().to_string();
        assert!(refused.contains("unregister --id 1"), "{refused}");
    }

    #[test]
    fn partitions_of_other_topics_and_with_the_right_factor_stay() {
        let cluster = survey(&[1, 2], &[&[1, 2], &[1, 2], &[1]]).cluster;
        let changed = |topic: &str| propose(cluster.clone(), &[topic.into()], 2, &mut Vec::new());
        assert_eq!(changed("t").unwrap(), [(name(2), vec![2, 1])].into());
        assert_eq!(changed("other").unwrap(), [].into());
    }
}
