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
