//! Partitions of topics by id, in sets and with the epoch of their assignment.

use std::collections::{BTreeMap, BTreeSet};

use protocol::topic::by_topic;
use protocol::{Collect, Uuid};

pub(crate) use protocol::topic::TopicIdPartition;

pub(crate) type PartitionSet = BTreeSet<TopicIdPartition>;

pub(crate) static NO_PARTITIONS: PartitionSet = PartitionSet::new();

/// Partitions with the member epoch in which each was assigned (KIP-1251).
pub(crate) type PartitionEpochs = BTreeMap<TopicIdPartition, i32>;

/// The partitions of each topic, in order, as messages and records list them.
pub(crate) fn indexes_by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a TopicIdPartition>,
) -> BTreeMap<Uuid, Vec<i32>> {
    by_topic(partitions.into_iter().map(|each| (each.topic_id, each.partition)))
}

/// The inverse of [`indexes_by_topic`].
pub(crate) fn from_topics<'a>(topics: impl Iterator<Item = (Uuid, &'a [i32])>) -> PartitionSet {
    let partitions = topics.flat_map(|(topic_id, partitions)| {
        partitions.iter().map(move |&partition| TopicIdPartition { topic_id, partition })
    });
    partitions.collect_set()
}

/// The partitions of one topic.
pub(crate) fn of_topic(
    partitions: &PartitionSet,
    topic_id: Uuid,
) -> impl Iterator<Item = &TopicIdPartition> {
    let bound = |partition| TopicIdPartition { topic_id, partition };
    partitions.range(bound(i32::MIN)..=bound(i32::MAX))
}
