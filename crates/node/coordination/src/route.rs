//! Finds the broker that coordinates a group, a transaction or a share partition.

use context::metadata_cache::Published;
use protocol::ids::BrokerId;
use protocol::topic::TopicIdPartition;

/// A partition of a coordinator's topic, and its leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Route {
    pub partition: i32,
    pub leader: BrokerId,
}

impl Route {
    /// Returns none if the topic does not exist yet, or the key's partition has no leader.
    pub fn find(published: &Published, topic: &str, key: &str) -> Option<Self> {
        let topic = published.image.topics().by_name(topic)?;
        let count = i32::try_from(topic.partitions.len()).ok().filter(|count| *count > 0)?;
        let partition = coordinator::partition_for(key, count);
        let leader = published.leader_of(TopicIdPartition { topic_id: topic.id, partition })?;
        Some(Self { partition, leader })
    }
}
