//! Warns before the user unregisters a broker that has the only in-sync replica of a partition.

use anyhow::{Context, Result};
use client::Cluster;
use client::probe::Probe;
use inspection::listed_offsets::some_names;
use inspection::{SILENCE, Topology};
use target::Target;
use terminal::measures::count_of;

/// Describes the risk of unregistering broker `id`. Returns `None` if there is no risk, or if the
/// state of the partitions cannot be read.
pub(super) async fn risk(cluster: &Cluster, target: &Target, id: i32) -> Option<String> {
    let risk = risk_in(&topology(cluster).await.ok()?, id)?;
    Some(format!(
        "{risk} To move them first, while it runs: klamm reassign-partitions {} \
         --drain-broker {id} --wait",
        target.options()
    ))
}

async fn topology(cluster: &Cluster) -> Result<Topology> {
    let probe = Probe::new(cluster, SILENCE);
    let address = probe.responding_broker().await.context("no broker responds")?;
    Topology::collect(&probe, &address).await
}

fn risk_in(topology: &Topology, id: i32) -> Option<String> {
    let sole = topology.partitions.iter().filter(|(_, state)| {
        state.replicas.contains(&id) && state.isr.iter().all(|member| *member == id)
    });
    let sole: Vec<_> = sole.map(|(partition, _)| partition.clone()).collect();
    (!sole.is_empty()).then(|| {
        format!(
            "no broker other than {id} has an in-sync replica of {}: {}. Without it they are \
             offline, and their records may be lost.",
            count_of(sole.len(), "partition"),
            some_names(&sole)
        )
    })
}

#[cfg(test)]
mod tests {
    use client::TopicPartition;
    use inspection::PartitionState;

    use super::*;

    #[test]
    fn a_broker_is_needed_where_no_other_replica_is_in_sync() {
        let is_needed = |replicas: &[i32], isr: &[i32]| {
            let (replicas, isr) = (replicas.to_vec(), isr.to_vec());
            let state = PartitionState { leader: isr.first().copied(), replicas, isr };
            let partitions = [(TopicPartition::new("t", 0), state)].into();
            risk_in(&Topology { partitions, ..Topology::default() }, 4).is_some()
        };
        assert!(is_needed(&[4], &[4]));
        assert!(is_needed(&[4], &[]), "it is down, and may come back");
        assert!(is_needed(&[4, 1], &[4]));
        assert!(!is_needed(&[4, 1], &[4, 1]));
        assert!(!is_needed(&[1], &[]));
    }
}
