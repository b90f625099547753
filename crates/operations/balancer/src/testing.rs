//! Small clusters for the tests of this crate.

use balance::{Broker, Cluster, DirectoryState, Partition, Replica, ReplicaState, Space, Topic};
use client::TopicPartition;
use protocol::Uuid;

use crate::Survey;

pub(crate) const GIB: u64 = 1 << 30;

pub(crate) fn name(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

/// Returns brokers with an empty disk of 100 GiB, and the topic `t` with partitions of 1 GiB.
pub(crate) fn survey(running: &[i32], partitions: &[&[i32]]) -> Survey {
    let broker = |&id: &i32| {
        let mut broker = Broker { id, ..Broker::default() };
        let space = Space { total_bytes: 100 * GIB, used_bytes: 0 };
        broker.add_directory("/data", Some(space), DirectoryState::Open);
        broker
    };
    let replica =
        |&broker: &i32| Replica { broker, directory: Some(0), state: ReplicaState::InSync };
    let partition = |(index, brokers): (i32, &&[i32])| Partition {
        index,
        replicas: brokers.iter().map(replica).collect(),
        leader: brokers.iter().copied().find(|id| running.contains(id)),
        size_bytes: Some(GIB),
        ..Partition::default()
    };
    let topic =
        Topic { name: "t".into(), partitions: (0..).zip(partitions).map(partition).collect() };
    let topic_ids = [(topic.name.clone(), Uuid::from_u128(7))].into();
    let cluster = Cluster { brokers: running.iter().map(broker).collect(), topics: vec![topic] };
    Survey { cluster, topic_ids, running: running.iter().copied().collect(), ..Survey::default() }
}
