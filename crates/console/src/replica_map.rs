//! The state of every replica, by topic and node: a pure function of the topology and the details.

use std::collections::{BTreeMap, BTreeSet};

use client::TopicPartition;
use client::admin::Reassignment;
use inspection::{PartitionState, Topology};
use serde::Serialize;

use crate::cluster::Details;
use crate::cluster::topics::Health;
use crate::timeline::Timeline;

pub(crate) struct ReplicaMap<'a> {
    pub topology: &'a Topology,
    pub details: &'a Details,
    pub timeline: &'a Timeline,
    pub live_brokers: BTreeSet<i32>,
}

/// The partitions of a topic, before their replicas are examined.
pub(crate) struct MappedTopic<'a> {
    pub name: &'a str,
    pub partitions: Vec<MappedPartition<'a>>,
    /// That of its worst partition.
    pub status: Status,
}

#[derive(Clone, Copy)]
pub(crate) struct MappedPartition<'a> {
    key: &'a TopicPartition,
    state: &'a PartitionState,
    pub status: Status,
}

/// Ordered with the most troubled first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Status {
    pub health: Health,
    /// False during a reassignment.
    pub is_settled: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
enum Role {
    Leader,
    InSync,
    Lagging,
    Moving,
    Offline,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TopicRow<'a> {
    name: &'a str,
    #[serde(flatten)]
    status: Status,
    partition_count: usize,
    /// The number of replicas by node and role.
    nodes: BTreeMap<i32, BTreeMap<Role, usize>>,
    /// Empty if the topic is folded.
    partitions: Vec<PartitionRow>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct PartitionRow {
    index: i32,
    #[serde(flatten)]
    status: Status,
    previous_leader: Option<i32>,
    /// The preferred leader is first.
    replicas: Vec<Replica>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Replica {
    node: i32,
    role: Role,
    /// A reassignment will remove it.
    is_leaving: bool,
    size_bytes: Option<u64>,
}

impl<'a> ReplicaMap<'a> {
    /// All topics, ordered by name.
    pub(crate) fn topics(&self) -> Vec<MappedTopic<'a>> {
        let mut topics: Vec<MappedTopic<'a>> = Vec::new();
        for (key, state) in &self.topology.partitions {
            let health = Health::of(self.details, key, state);
            let status = Status { health, is_settled: self.reassignment(key).is_none() };
            let partition = MappedPartition { key, state, status };
            match topics.last_mut().filter(|topic| topic.name == key.topic) {
                Some(topic) => {
                    topic.partitions.push(partition);
                    topic.status = topic.status.min(status);
                }
                None => topics.push(MappedTopic {
                    name: &key.topic,
                    partitions: vec![partition],
                    status,
                }),
            }
        }
        topics
    }

    /// A topic with rows for the partitions in `shown`.
    pub(crate) fn row(
        &self,
        topic: &MappedTopic<'a>,
        shown: &[MappedPartition<'_>],
    ) -> TopicRow<'a> {
        let mut nodes = BTreeMap::<_, BTreeMap<_, _>>::new();
        for partition in &topic.partitions {
            for &node in &partition.state.replicas {
                *nodes.entry(node).or_default().entry(self.role(partition, node)).or_default() += 1;
            }
        }
        TopicRow {
            name: topic.name,
            status: topic.status,
            partition_count: topic.partitions.len(),
            nodes,
            partitions: shown.iter().map(|partition| self.partition_row(partition)).collect(),
        }
    }

    fn partition_row(&self, partition: &MappedPartition<'_>) -> PartitionRow {
        let MappedPartition { key, state, status } = *partition;
        let replicas = state.replicas.iter().map(|&node| Replica {
            node,
            role: self.role(partition, node),
            is_leaving: self.reassignment(key).is_some_and(|it| it.removing.contains(&node)),
            size_bytes: self.details.replica_bytes(node, key),
        });
        let previous_leader = self.timeline.previous_leader(key);
        PartitionRow { index: key.partition, status, previous_leader, replicas: replicas.collect() }
    }

    fn role(&self, &MappedPartition { key, state, .. }: &MappedPartition<'_>, node: i32) -> Role {
        let mut directories = self.details.log_dirs.get(&node).into_iter().flatten();
        if !self.live_brokers.contains(&node) {
            Role::Offline
        } else if state.leader == Some(node) {
            Role::Leader
        } else if state.leader.is_some() && state.isr.contains(&node) {
            Role::InSync
        } else if self.reassignment(key).is_some_and(|it| it.adding.contains(&node)) {
            Role::Moving
        } else if directories.any(|it| it.is_offline)
            && self.details.replica_bytes(node, key).is_none()
        {
            // An offline log directory does not list its replicas.
            Role::Offline
        } else {
            Role::Lagging
        }
    }

    fn reassignment(&self, partition: &TopicPartition) -> Option<&Reassignment> {
        self.details.snapshot.reassignments.as_ref().ok()?.get(partition)
    }
}
