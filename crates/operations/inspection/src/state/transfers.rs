//! The bytes that replicas have copied, to another broker or to another log directory.
//!
//! The size of a new replica is compared with that of its source. Both change with retention and
//! compaction, so the figures are estimates.

use std::collections::{BTreeMap, BTreeSet};

use client::TopicPartition;
use client::admin::Reassignment;
use client::probe::Probe;
use protocol::Collect;

use super::{LogDir, Topology, join_all, log_dirs};

/// A replica that is being created.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Destination {
    pub partition: TopicPartition,
    pub broker: i32,
    /// Whether the source is another log directory of this broker, instead of the leader.
    pub is_local: bool,
}

/// The progress of a new replica.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Transfer {
    /// Never more than the total.
    pub copied_bytes: u64,
    pub total_bytes: u64,
}

/// Measures these replicas; none for a replica whose broker or source does not respond.
pub async fn measure_transfers(
    probe: &Probe,
    topology: &Topology,
    destinations: Vec<Destination>,
) -> BTreeMap<Destination, Option<Transfer>> {
    let mut wanted: BTreeMap<i32, BTreeSet<&TopicPartition>> = BTreeMap::new();
    for destination in &destinations {
        for broker in source(topology, destination).into_iter().chain([destination.broker]) {
            wanted.entry(broker).or_default().insert(&destination.partition);
        }
    }
    let requests =
        topology.unfenced().filter_map(|(id, address)| {
            let partitions = wanted.get(&id)?;
            Some(async move {
                Some((id, log_dirs::describe(probe, address, partitions).await.ok()?.ok()?))
            })
        });
    let directories = join_all(requests).await.into_iter().flatten().collect_map();
    let transfers = destinations.into_iter().map(|destination| {
        let transfer = transfer(topology, &directories, &destination);
        (destination, transfer)
    });
    transfers.collect_map()
}

fn source(topology: &Topology, destination: &Destination) -> Option<i32> {
    if destination.is_local {
        return Some(destination.broker);
    }
    topology.partitions.get(&destination.partition)?.leader
}

fn transfer(
    topology: &Topology,
    directories: &BTreeMap<i32, Vec<LogDir>>,
    destination: &Destination,
) -> Option<Transfer> {
    let size = |directories: &[LogDir], is_future: bool| {
        directories.iter().find_map(|directory| {
            let sizes = if is_future { &directory.future_sizes } else { &directory.sizes };
            sizes.get(&destination.partition).copied()
        })
    };
    let total_bytes = size(directories.get(&source(topology, destination)?)?, false)?;
    // The new replica may not have created its log yet.
    let copied = size(directories.get(&destination.broker)?, destination.is_local).unwrap_or(0);
    Some(Transfer { copied_bytes: copied.min(total_bytes), total_bytes })
}

impl Destination {
    /// The replicas that these reassignments add.
    pub fn all_of(reassignments: &BTreeMap<TopicPartition, Reassignment>) -> Vec<Self> {
        let all = reassignments.iter().flat_map(|(partition, reassignment)| {
            let adding = reassignment.adding.iter();
            adding.map(|&broker| Self { partition: partition.clone(), broker, is_local: false })
        });
        all.collect()
    }
}

impl Transfer {
    /// The sum of the transfers that could be measured.
    pub fn sum<'a>(transfers: impl IntoIterator<Item = &'a Option<Self>>) -> Self {
        transfers.into_iter().flatten().fold(Self::default(), |sum, transfer| Self {
            copied_bytes: sum.copied_bytes.saturating_add(transfer.copied_bytes),
            total_bytes: sum.total_bytes.saturating_add(transfer.total_bytes),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::PartitionState;

    #[test]
    fn a_new_replica_is_compared_with_its_source() {
        let partition = TopicPartition::new("t", 0);
        let state = PartitionState { leader: Some(1), replicas: vec![1, 2, 3, 4], isr: vec![1] };
        let partitions = BTreeMap::from([(partition.clone(), state)]);
        let topology = Topology { partitions, ..Topology::default() };
        let sized = |size| BTreeMap::from([(partition.clone(), size)]);
        let current = |size| LogDir { sizes: sized(size), ..LogDir::default() };
        let future = LogDir { future_sizes: sized(70), ..LogDir::default() };
        let directories = BTreeMap::from([
            (1, vec![future, current(100)]),
            (2, vec![current(30)]),
            (3, vec![LogDir::default()]),
        ]);
        let check = |broker, is_local, expected: Option<u64>| {
            let destination = Destination { partition: partition.clone(), broker, is_local };
            let expected = expected.map(|copied_bytes| Transfer { copied_bytes, total_bytes: 100 });
            assert_eq!(transfer(&topology, &directories, &destination), expected);
        };
        check(2, false, Some(30));
        check(3, false, Some(0));
        check(4, false, None);
        check(1, true, Some(70));
    }
}
