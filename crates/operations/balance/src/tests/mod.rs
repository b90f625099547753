//! Plans for small clusters that are written out, and for many generated clusters.

mod examples;
mod generated;

use crate::*;

const GIB: u64 = 1 << 30;

/// Returns a broker with one directory for each capacity.
fn broker(id: i32, rack: Option<&str>, capacities: &[u64]) -> Broker {
    let mut broker = Broker { id, rack: rack.map(str::to_owned), ..Broker::default() };
    for (volume, &total_bytes) in capacities.iter().enumerate() {
        broker.volumes.push(Some(Space { total_bytes, used_bytes: 0 }));
        let path = format!("/data{volume}");
        broker.directories.push(Directory { path, volume, state: DirectoryState::Open });
    }
    broker
}

/// Returns a healthy partition in the first directories of its brokers.
fn partition(brokers: &[i32], size_bytes: u64) -> Partition {
    let state = ReplicaState::InSync;
    let replicas = brokers.iter().map(|&broker| Replica { broker, directory: Some(0), state });
    Partition {
        replicas: replicas.collect(),
        leader: brokers.first().copied(),
        size_bytes: Some(size_bytes),
        ..Partition::default()
    }
}

/// Adds a topic, and counts its replicas on their volumes.
fn add_topic(cluster: &mut Cluster, name: &str, partitions: impl IntoIterator<Item = Partition>) {
    let partitions = partitions.into_iter().zip(0..).map(|(it, index)| Partition { index, ..it });
    let partitions = Vec::from_iter(partitions);
    for partition in &partitions {
        for replica in &partition.replicas {
            let broker = cluster.brokers.iter_mut().find(|broker| broker.id == replica.broker);
            if let Some(space) = broker.and_then(|broker| broker.space_mut(replica.directory)) {
                space.used_bytes += partition.size_bytes.unwrap_or(0);
            }
        }
    }
    cluster.topics.push(Topic { name: name.into(), partitions });
}

/// Takes a broker down, and fails its partitions over as the controller would.
fn stop(cluster: &mut Cluster, id: i32, state: BrokerState) {
    cluster.brokers.iter_mut().filter(|it| it.id == id).for_each(|it| it.state = state);
    set_replicas(cluster, |replica| replica.broker == id, ReplicaState::Lagging);
}

fn set_replicas(cluster: &mut Cluster, is_hit: impl Fn(&Replica) -> bool, state: ReplicaState) {
    for partition in cluster.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
        partition.replicas.iter_mut().filter(|it| is_hit(it)).for_each(|it| it.state = state);
        let mut in_sync = partition.replicas.iter().filter(|it| it.state == ReplicaState::InSync);
        partition.leader = in_sync.next().map(|replica| replica.broker);
    }
}
