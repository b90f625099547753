//! Supports partition reassignments: reads the current replicas, proposes new replicas, and sets
//! throttles.

pub mod drain;
pub mod factor;
pub mod replicas;
pub mod throttles;

use std::collections::BTreeMap;

use balance::{BrokerState, Cause, Cluster, Partition, Scope, Settings, Shortfall};
use client::TopicPartition;
use protocol::Collect;

/// Calls `visit` for each partition. A partition without a leader first gets any running replica as
/// its leader, because an operator may move such a partition by hand.
fn for_each_partition(
    cluster: &mut Cluster,
    mut visit: impl FnMut(TopicPartition, &mut Partition),
) {
    let live = cluster.brokers.iter().filter(|broker| broker.state == BrokerState::Live);
    let live = live.map(|broker| broker.id).collect_set();
    for topic in &mut cluster.topics {
        for partition in &mut topic.partitions {
            let running = partition.brokers().into_iter().find(|id| live.contains(id));
            partition.leader = partition.leader.or(running);
            visit(TopicPartition::new(&*topic.name, partition.index), partition);
        }
    }
}

/// Returns the new replicas of the partitions that lack a replica or must leave a broker, and the
/// obstacles to any such move. The moves may fill a disk, because the operator has requested them.
fn replacements(cluster: Cluster) -> (BTreeMap<TopicPartition, Vec<i32>>, Vec<Shortfall>) {
    let (scope, disk_limit) = (Scope::Replacements, 1.0);
    let settings =
        Settings { scope, disk_limit, healing_disk_limit: disk_limit, ..Settings::default() };
    let mut plan = balance::plan(cluster, &settings);
    plan.shortfalls.retain(|it| !matches!(it.cause, Cause::Held | Cause::NoLeader));
    let targets =
        plan.moves.iter().map(|it| (TopicPartition::new(&*it.topic, it.partition), it.brokers()));
    (targets.collect_map(), plan.shortfalls)
}
