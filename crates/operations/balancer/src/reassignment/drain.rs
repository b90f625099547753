//! Proposes the moves that take all replicas off some brokers.
//!
//! Invariants:
//! - Only partitions with a replica on these brokers change, and their other replicas keep their
//!   brokers and their order.
//! - No partition changes its replication factor. If a partition would have to, nothing starts.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use balance::{BrokerState, Cause, Hold};
use client::TopicPartition;
use inspection::administration::Administration;

use super::{for_each_partition, replacements};
use crate::Survey;

/// The new replicas of partitions.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Proposal {
    pub targets: BTreeMap<TopicPartition, Vec<i32>>,
    /// The partitions that no running broker has, so that a new replica has nothing to copy.
    pub sourceless: Vec<TopicPartition>,
}

/// Returns the moves that empty these brokers.
///
/// # Errors
/// Fails if too few brokers remain, or the cluster rejects a request.
pub async fn proposal(cluster: &Administration, brokers: &[i32]) -> Result<Proposal> {
    propose(Survey::of_all(cluster).await?, brokers)
}

fn propose(survey: Survey, drained: &[i32]) -> Result<Proposal> {
    let Survey { mut cluster, reassignments, .. } = survey;
    let mut proposal = Proposal::default();
    for_each_partition(&mut cluster, |name, partition| {
        let planned = partition.brokers();
        let current = reassignments.get(&name).map_or(&planned, |running| &running.replicas);
        partition.hold = Hold::All;
        if !current.iter().any(|id| drained.contains(id)) {
            return;
        }
        if partition.leader.is_none() {
            return proposal.sourceless.push(name);
        }
        // A reassignment that already removes the replica is repeated, so that it gets the
        // throttle.
        partition.hold = Hold::None;
        proposal.targets.insert(name, planned);
    });
    for broker in cluster.brokers.iter_mut().filter(|broker| drained.contains(&broker.id)) {
        let is_live = broker.state == BrokerState::Live;
        broker.state = if is_live { BrokerState::Draining } else { BrokerState::Lost };
    }
    let (targets, shortfalls) = replacements(cluster);
    match shortfalls.first() {
        Some(shortfall) if shortfall.cause == Cause::TooFewBrokers => bail!(
            "Too few other brokers run to take the replicas of {}. Add a broker, or lower the \
             replication factor first with --replication-factor NUMBER --topic TOPIC.",
            shortfall.names()
        ),
        Some(shortfall) => bail!("{shortfall}"),
        None => proposal.targets.extend(targets),
    }
    Ok(proposal)
}

#[cfg(test)]
mod tests {
    use client::admin::Reassignment;

    use super::*;
    use crate::testing::{name, survey};

    #[test]
    fn only_the_replicas_of_the_broker_move_and_they_go_to_the_least_loaded() {
        let proposal = propose(survey(&[1, 2, 3, 4], &[&[4, 1], &[1, 2]]), &[4]).unwrap();
        assert_eq!(proposal.targets, [(name(0), vec![3, 1])].into());
    }

    #[test]
    fn a_running_reassignment_keeps_its_target() {
        let mut survey = survey(&[1, 2, 3, 4], &[&[3, 1]]);
        let moving = Reassignment { replicas: vec![3, 1, 4], adding: vec![3], removing: vec![4] };
        survey.reassignments.insert(name(0), moving);
        assert_eq!(propose(survey, &[4]).unwrap().targets, [(name(0), vec![3, 1])].into());
    }

    #[test]
    fn partitions_that_cannot_move_are_named() {
        let refusal = propose(survey(&[1, 4], &[&[4], &[1, 4]]), &[4]).unwrap_err().to_string();
        assert!(refusal.starts_with("Too few other brokers run to take the replicas of t-1."));
        let proposal = propose(survey(&[1, 2], &[&[1, 4], &[4]]), &[4]).unwrap();
        assert_eq!(proposal.targets, [(name(0), vec![1, 2])].into());
        assert_eq!(proposal.sourceless, [name(1)]);
    }
}
