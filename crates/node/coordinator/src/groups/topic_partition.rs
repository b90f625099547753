//! Partitions of topics by id, in sets and with the epoch of their assignment.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Uuid;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TopicPartition {
    pub(crate) topic_id: Uuid,
    pub(crate) partition: i32,
}

pub(crate) type PartitionSet = BTreeSet<TopicPartition>;

pub(crate) static NO_PARTITIONS: PartitionSet = PartitionSet::new();

/// Partitions with the member epoch in which each was assigned (KIP-1251).
pub(crate) type PartitionEpochs = BTreeMap<TopicPartition, i32>;

/// The partitions of each topic, in order, as messages and records list them.
pub(crate) fn by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
) -> BTreeMap<Uuid, Vec<i32>> {
    let mut topics: BTreeMap<Uuid, Vec<i32>> = BTreeMap::new();
    for each in partitions {
        topics.entry(each.topic_id).or_default().push(each.partition);
    }
    topics
}

/// The inverse of [`by_topic`].
pub(crate) fn from_topics<'a>(topics: impl Iterator<Item = (Uuid, &'a [i32])>) -> PartitionSet {
    let partitions = topics.flat_map(|(topic_id, partitions)| {
        partitions.iter().map(move |&partition| TopicPartition { topic_id, partition })
    });
    partitions.collect()
}

/// The partitions of one topic.
pub(crate) fn of_topic(
    partitions: &PartitionSet,
    topic_id: Uuid,
) -> impl Iterator<Item = &TopicPartition> {
    let bound = |partition| TopicPartition { topic_id, partition };
    partitions.range(bound(i32::MIN)..=bound(i32::MAX))
}
