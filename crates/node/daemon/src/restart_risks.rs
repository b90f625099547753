//! Warns before a restart that would cause an outage because other nodes are down. Such a restart
//! leaves the quorum without a majority, or partitions below `min.insync.replicas` or without a
//! leader.
//!
//! There is no warning for an outage that no order of restarts could avoid, such as that of a
//! single voter or of a partition with one replica.
//!
//! Invariant: a node that cannot be queried is restarted without a warning.

use std::collections::BTreeMap;

use anyhow::Result;
use client::probe::Probe;
use client::{Cluster, Purpose};
use inspection::listed_offsets::some_names;
use inspection::quorum::{Quorum, QuorumState};
use inspection::{SILENCE, Topology};
use net::transport::Address;
use process::runtime;
use process::statement::{Phase, Statement};
use terminal::measures::{count_of, id_list};
use tokio::time::timeout;

use crate::own_access::OwnAccess;

/// Returns the risks of restarting this node now, based on the node's own view of the cluster.
pub(super) fn find(statement: &Statement, access: &OwnAccess) -> Vec<String> {
    let (Phase::Ready, Some(node), Some(serving)) =
        (statement.phase, &statement.node, &statement.serving)
    else {
        return Vec::new();
    };
    let Some(listener) = access.listeners(serving).next() else {
        return Vec::new();
    };
    let found = runtime::run(async {
        let cluster = timeout(SILENCE, access.builder(listener).connect()).await??;
        if listener.is_for_controllers {
            timeout(SILENCE, query_controller(&cluster, node.node_id)).await?
        } else {
            query_broker(&cluster, &listener.address, node.node_id).await
        }
    });
    found.unwrap_or_default()
}

async fn query_controller(cluster: &Cluster, id: i32) -> Result<Vec<String>> {
    let metadata = cluster.metadata();
    let state = match metadata.controller_id().and_then(|active| metadata.node(active)) {
        Some(active) if cluster.connection(active.id, Purpose::CONTROL).await.is_ok() => {
            QuorumState::describe(&Probe::new(cluster, SILENCE), &active.address).await
        }
        _ => QuorumState::Missing,
    };
    Ok(quorum_risk(&state, id).into_iter().collect())
}

async fn query_broker(cluster: &Cluster, address: &Address, id: i32) -> Result<Vec<String>> {
    let probe = Probe::new(cluster, SILENCE);
    let quorum = QuorumState::describe(&probe, address).await;
    let topology = Topology::collect(&probe, address).await?;
    let min_isr = topology.min_isr_of_degraded_topics(&probe, address).await?;
    Ok(quorum_risk(&quorum, id)
        .into_iter()
        .chain(partition_risks(&topology, &min_isr, id))
        .collect())
}

fn quorum_risk(state: &QuorumState, id: i32) -> Option<String> {
    match state {
        QuorumState::Active(quorum) => majority_risk(quorum, id),
        QuorumState::Missing => Some(format!(
            "there is no active controller, so node {id} will not be ready again until a majority \
             of the controllers runs"
        )),
        QuorumState::Unknown(_) => None,
    }
}

fn majority_risk(quorum: &Quorum, id: i32) -> Option<String> {
    let down: Vec<i32> = quorum.voters_down().map(|voter| voter.id).collect();
    let votes = quorum.voters.iter().any(|voter| voter.id == id) && !down.contains(&id);
    let up_count = quorum.voters.len() - down.len();
    (votes && !down.is_empty() && up_count <= quorum.majority()).then(|| {
        format!(
            "restarting node {id} leaves the controller quorum without a majority, with {} down: \
             there is no failover and no metadata change until it is back",
            id_list("voter", &down)
        )
    })
}

fn partition_risks(topology: &Topology, min_isr: &BTreeMap<String, usize>, id: i32) -> Vec<String> {
    let (mut offline, mut read_only) = (Vec::new(), Vec::new());
    for (partition, state) in &topology.partitions {
        if !state.is_degraded() || !state.isr.contains(&id) {
            continue;
        }
        if state.isr.len() == 1 {
            offline.push(partition.clone());
        } else if min_isr.get(&partition.topic) == Some(&state.isr.len()) {
            read_only.push(partition.clone());
        }
    }
    let effects = [
        (offline, "without a leader, since it is the last in-sync replica"),
        (read_only, "below min.insync.replicas, so writes with acks=all fail"),
    ];
    let effects = effects.into_iter().filter(|(partitions, _)| !partitions.is_empty());
    let risks = effects.map(|(partitions, effect)| {
        let (count, names) = (count_of(partitions.len(), "partition"), some_names(&partitions));
        format!("restarting node {id} leaves {count} {effect}: {names}")
    });
    risks.collect()
}

#[cfg(test)]
mod tests {
    use client::TopicPartition;
    use inspection::PartitionState;
    use inspection::quorum::QuorumReplica;
    use protocol::Uuid;

    use super::*;

    #[test]
    fn the_majority_is_at_risk_only_if_other_voters_are_down() {
        let is_at_risk = |voter_count: i32, down: &[i32], id| {
            let voters = (1..=voter_count).map(|id| QuorumReplica {
                id,
                directory_id: Uuid::ZERO,
                lag: Some(0),
                silent_ms: Some(if down.contains(&id) { 60_000 } else { 0 }),
            });
            let voters = voters.collect();
            let quorum = Quorum { leader_id: 1, leader_epoch: 1, voters, observers: Vec::new() };
            majority_risk(&quorum, id).is_some()
        };
        assert!(is_at_risk(3, &[3], 2));
        assert!(is_at_risk(5, &[4, 5], 1));
        assert!(!is_at_risk(5, &[5], 1));
        assert!(!is_at_risk(3, &[], 2));
        assert!(!is_at_risk(3, &[3], 3), "it is the voter that is down");
        assert!(!is_at_risk(3, &[3], 4), "it is only a broker");
        assert!(!is_at_risk(1, &[], 1));
    }

    #[test]
    fn partitions_are_at_risk_only_if_other_replicas_are_out_of_sync() {
        let states: [(&[i32], &[i32]); 5] = [
            (&[1], &[1]),
            (&[1, 2, 3], &[1, 2, 3]),
            (&[1, 2, 3], &[2, 3]),
            (&[1, 2, 3], &[1, 2]),
            (&[1, 2, 3], &[1]),
        ];
        let partitions = (0..).zip(states).map(|(index, (replicas, isr))| {
            let (replicas, isr) = (replicas.to_vec(), isr.to_vec());
            let state = PartitionState { leader: Some(isr[0]), replicas, isr };
            (TopicPartition::new("t", index), state)
        });
        let topology = Topology { partitions: partitions.collect(), ..Topology::default() };
        let risks = partition_risks(&topology, &BTreeMap::from([("t".to_owned(), 2)]), 1);
        let expected = [
            "restarting node 1 leaves 1 partition without a leader, since it is the last in-sync \
             replica: t-4",
            "restarting node 1 leaves 1 partition below min.insync.replicas, so writes with \
             acks=all fail: t-3",
        ];
        assert_eq!(risks, expected);
    }
}
