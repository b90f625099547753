//! Topics and partitions with their figures: a pure function of the topology and the details.
//!
//! Invariant: a total is absent unless all its partitions were measured.

use client::TopicPartition;
use inspection::findings::{Condition, condition};
use inspection::topic_owner::TopicOwner;
use inspection::{PartitionState, Topology};
use serde::Serialize;

use super::Details;
use crate::json::Long;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TopicRow<'a> {
    pub name: &'a str,
    pub is_internal: bool,
    /// The content of the topic, if the platform or a Streams application manages it.
    pub content: Option<&'static str>,
    /// That of its worst partition.
    pub health: Health,
    pub partition_count: usize,
    pub replication_factor: usize,
    /// The span of the offsets, which includes transaction markers and compacted records.
    pub record_count: Option<Long>,
    /// The size of the leaders' logs.
    pub size_bytes: Option<u64>,
    /// The size in the object store; none for a topic without tiered storage.
    pub remote_bytes: Option<u64>,
    /// Records per second, oldest first.
    pub rates: &'a [f32],
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PartitionRow<'a> {
    pub index: i32,
    pub health: Health,
    pub leader: Option<i32>,
    pub replicas: &'a [i32],
    pub isr: &'a [i32],
    pub start_offset: Option<Long>,
    pub end_offset: Option<Long>,
    pub record_count: Option<Long>,
    pub size_bytes: Option<u64>,
}

/// A [`Condition`] in the API, the worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Health {
    Offline,
    UnderMinIsr,
    UnderReplicated,
    InSync,
}

/// The names of all topics, in order.
pub(crate) fn names(topology: &Topology) -> Vec<&str> {
    let mut names: Vec<_> = topology.partitions.keys().map(|it| it.topic.as_str()).collect();
    names.dedup();
    names
}

/// The partitions of a topic, in order.
pub(crate) fn partitions<'a>(
    topology: &'a Topology,
    details: &Details,
    topic: &str,
) -> Vec<PartitionRow<'a>> {
    let [first, last] = [0, i32::MAX].map(|index| TopicPartition::new(topic, index));
    let range = topology.partitions.range(first..=last);
    range.map(|(partition, state)| PartitionRow::of(details, partition, state)).collect()
}

impl Health {
    pub(crate) fn of(
        details: &Details,
        partition: &TopicPartition,
        state: &PartitionState,
    ) -> Self {
        match condition(&details.snapshot, partition, state) {
            Condition::Offline => Self::Offline,
            Condition::UnderMinIsr => Self::UnderMinIsr,
            Condition::UnderReplicated => Self::UnderReplicated,
            Condition::InSync => Self::InSync,
        }
    }
}

impl<'a> TopicRow<'a> {
    /// None if the topic does not exist.
    pub(crate) fn of(topology: &Topology, details: &'a Details, name: &'a str) -> Option<Self> {
        let partitions = partitions(topology, details, name);
        let all = || partitions.iter();
        Some(Self {
            name,
            is_internal: TopicOwner::of(name) == Some(TopicOwner::Brokers),
            content: TopicOwner::of(name).map(TopicOwner::content),
            health: all().map(|it| it.health).min()?,
            partition_count: partitions.len(),
            // A reassignment adds replicas to a partition until it is complete.
            replication_factor: all().map(|it| it.replicas.len()).min()?,
            record_count: all()
                .try_fold(0, |sum, it| it.record_count?.0.checked_add(sum))
                .map(Long),
            size_bytes: all().try_fold(0, |sum, it| it.size_bytes?.checked_add(sum)),
            remote_bytes: details.snapshot.remote_bytes(name),
            rates: details.rates.topics.get(name).map_or(&[], Vec::as_slice),
        })
    }
}

impl<'a> PartitionRow<'a> {
    fn of(details: &Details, partition: &TopicPartition, state: &'a PartitionState) -> Self {
        let offsets = details.offsets.get(partition);
        Self {
            index: partition.partition,
            health: Health::of(details, partition, state),
            leader: state.leader,
            replicas: &state.replicas,
            isr: &state.isr,
            start_offset: offsets.map(|it| Long(it.start)),
            end_offset: offsets.map(|it| Long(it.end)),
            record_count: offsets.map(|it| Long(it.end - it.start)),
            size_bytes: state.leader.and_then(|leader| details.replica_bytes(leader, partition)),
        }
    }
}
