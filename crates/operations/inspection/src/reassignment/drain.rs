//! The moves that take all replicas off some brokers.
//!
//! Invariants:
//! - Only replicas on these brokers move; all others keep their brokers and their order.
//! - No partition changes its replication factor. If one would have to, nothing starts.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use client::TopicPartition;
use client::admin::Reassignment;
use protocol::Collect;

use super::replicas;
use super::spread::Spread;
use crate::administration::Administration;
use crate::listed_offsets::some_names;

/// The new replicas of partitions.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Proposal {
    pub targets: BTreeMap<TopicPartition, Vec<i32>>,
    /// Partitions without a replica on a running broker, from which a new one could copy.
    pub sourceless: Vec<TopicPartition>,
}

/// The moves that empty these brokers.
///
/// # Errors
/// When too few brokers remain, or the cluster rejects a request.
pub async fn proposal(cluster: &Administration, brokers: &[i32]) -> Result<Proposal> {
    let running = cluster.reassignments().await?;
    let current = replicas::of_all_topics(cluster).await?;
    let described = cluster.admin.describe_cluster().await?;
    let racks = described.nodes.iter().map(|it| (it.id, it.rack.as_deref())).collect_map();
    propose(brokers, &racks, &current, &running)
}

/// Replaces the replicas on the `drained` brokers. `racks` has the brokers that run.
fn propose(
    drained: &[i32],
    racks: &BTreeMap<i32, Option<&str>>,
    current: &BTreeMap<TopicPartition, Vec<i32>>,
    running: &BTreeMap<TopicPartition, Reassignment>,
) -> Result<Proposal> {
    // A partition that is being reassigned counts with the replicas that it will have.
    let mut planned = current.clone();
    for (partition, reassignment) in running {
        let kept = reassignment.replicas.iter().filter(|id| !reassignment.removing.contains(id));
        planned.insert(partition.clone(), kept.copied().collect());
    }
    let remaining = racks.iter().filter(|(id, _)| !drained.contains(id));
    let mut spread = Spread::new(remaining.map(|(id, rack)| (*id, *rack)), &planned);
    let mut proposal = Proposal::default();
    let mut too_wide = Vec::new();
    for (partition, replicas) in current {
        if !replicas.iter().any(|id| drained.contains(id)) {
            continue;
        }
        if !replicas.iter().any(|id| racks.contains_key(id)) {
            proposal.sourceless.push(partition.clone());
        } else if let Some(target) = spread.replace(&partition.topic, &planned[partition], drained)
        {
            proposal.targets.insert(partition.clone(), target);
        } else {
            too_wide.push(partition.clone());
        }
    }
    if !too_wide.is_empty() {
        bail!(
            "Too few other brokers run to take the replicas of {}. Add a broker, or lower the \
             replication factor first with --replication-factor NUMBER --topic TOPIC.",
            some_names(&too_wide)
        );
    }
    Ok(proposal)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partitions(replicas: &[&[i32]]) -> BTreeMap<TopicPartition, Vec<i32>> {
        let names = (0..).map(|index| TopicPartition::new("t", index));
        names.zip(replicas.iter().map(|replicas| replicas.to_vec())).collect()
    }

    /// Drains broker 4 while these brokers run, without racks.
    fn drain(brokers: &[i32], current: &[&[i32]]) -> Result<Proposal> {
        let racks = brokers.iter().map(|id| (*id, None)).collect();
        propose(&[4], &racks, &partitions(current), &BTreeMap::new())
    }

    #[test]
    fn only_the_replicas_of_the_broker_move_and_they_go_to_the_least_loaded() {
        let proposal = drain(&[1, 2, 3, 4], &[&[4, 1], &[1, 4], &[1, 2]]).unwrap();
        assert_eq!(proposal.targets, partitions(&[&[3, 1], &[1, 2]]));
    }

    #[test]
    fn a_replacement_goes_to_a_rack_without_a_replica() {
        let racks = BTreeMap::from([(1, Some("a")), (2, Some("a")), (3, Some("b"))]);
        let current = partitions(&[&[1, 4], &[3], &[3]]);
        let proposal = propose(&[4], &racks, &current, &BTreeMap::new()).unwrap();
        assert_eq!(proposal.targets, partitions(&[&[1, 3]]));
    }

    #[test]
    fn a_running_reassignment_keeps_its_target() {
        let racks = [1, 2, 3, 4].map(|id| (id, None)).into();
        let moving = Reassignment { replicas: vec![3, 1, 4], adding: vec![3], removing: vec![4] };
        let running = BTreeMap::from([(TopicPartition::new("t", 0), moving)]);
        let proposal = propose(&[4], &racks, &partitions(&[&[3, 1, 4]]), &running).unwrap();
        assert_eq!(proposal.targets, partitions(&[&[3, 1]]));
    }

    #[test]
    fn partitions_that_cannot_move_are_named() {
        let refusal = drain(&[1, 4], &[&[4], &[1, 4]]).unwrap_err().to_string();
        assert!(refusal.starts_with("Too few other brokers run to take the replicas of t-1."));
        let proposal = drain(&[1, 2], &[&[1, 4], &[4]]).unwrap();
        assert_eq!(proposal.targets, partitions(&[&[1, 2]]));
        assert_eq!(proposal.sourceless, [TopicPartition::new("t", 1)]);
    }
}
