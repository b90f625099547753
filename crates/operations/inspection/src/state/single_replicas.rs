//! Finds the topics that have one replica, although the cluster has more brokers.

use protocol::Collect;
use protocol::health_checks::{SINGLE_REPLICA_TOPICS, Severity};
use terminal::measures::count_of;

use crate::listed_offsets::some_names;
use crate::state::Topology;
use crate::state::findings::Finding;

/// The most topics that the suggested command names. The finding returns for the others.
const COMMAND_TOPICS_MAX: usize = 100;

/// `connection` has the options that connect the suggested command to the cluster.
pub(super) fn finding(topology: &Topology, connection: &str) -> Option<Finding> {
    // An offline partition has a finding of its own, and cannot be copied.
    let single = topology.partitions.iter();
    let single = single.filter(|(_, state)| state.replicas.len() == 1 && state.leader.is_some());
    let partitions = Vec::from_iter(single.map(|(partition, _)| partition.clone()));
    let factor = topology.unfenced().count().min(3);
    if partitions.is_empty() || factor < 2 {
        return None;
    }
    let topics = Vec::from_iter(partitions.iter().map(|it| it.topic.as_str()).collect_set());
    let message = format!(
        "{} with only one replica, which the loss of one disk destroys: {}.",
        count_of(topics.len(), "topic"),
        some_names(&partitions)
    );
    let next_step = match factor {
        2 => "Add a replica, unless you can afford to lose the records.",
        _ => {
            "Add replicas, unless you can afford to lose the records. Then set \
              min.insync.replicas=2."
        }
    };
    let named = topics[..topics.len().min(COMMAND_TOPICS_MAX)].join(",");
    Some(Finding {
        severity: Severity::of(SINGLE_REPLICA_TOPICS),
        check: SINGLE_REPLICA_TOPICS.to_owned(),
        message,
        next_step: next_step.to_owned(),
        command: Some(format!(
            "klamm reassign-partitions {connection} --replication-factor {factor} --topic {named} \
             --wait"
        )),
        nodes: Vec::new(),
        partitions,
    })
}
