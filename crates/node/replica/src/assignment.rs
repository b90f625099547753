//! The leader, ISR and replicas of a partition, as recorded in the metadata log.

use std::collections::BTreeSet;

use protocol::ids::{BrokerId, LeaderEpoch, PartitionEpoch};

/// The leader, ISR and replicas of a partition, as recorded in the cluster metadata.
///
/// The leader recovery state is not included. As in Kafka, a leader counts as recovered as soon as
/// it leads, and every AlterPartition request reports the state RECOVERED.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionAssignment {
    /// The partition's leader, or `None` while no electable replica is alive.
    pub leader: Option<BrokerId>,
    /// The leader epoch, which increases with each change of leader.
    pub leader_epoch: LeaderEpoch,
    /// The leader epoch after which this broker has seen every leader election in the metadata log.
    pub known_since: LeaderEpoch,
    /// The epoch of the last leader that may have lacked committed records when it was elected, for
    /// example in an unclean election. Only the elections that this broker has seen count, and the
    /// value is 0 if there was no such leader.
    pub clean_since: LeaderEpoch,
    /// The partition epoch, which increases with each change to the partition's metadata.
    pub partition_epoch: PartitionEpoch,
    /// The in-sync replicas that the controller has committed.
    pub isr: BTreeSet<BrokerId>,
    /// All replicas, including the replicas that a reassignment is adding or removing.
    pub replicas: BTreeSet<BrokerId>,
    /// The preferred leader, if that is not the current leader.
    pub successor: Option<BrokerId>,
    /// True while a reassignment adds or removes replicas.
    pub is_reassigning: bool,
    /// The only replica that the reassignment will leave, if it leaves one.
    pub sole_target: Option<BrokerId>,
    /// The partition epoch in which the controller last announced that it will replace the leader,
    /// if it has done so in this leader epoch.
    pub handover_epoch: Option<PartitionEpoch>,
}

/// The error for an assignment that contradicts itself. Such an assignment is not applied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidAssignment {
    /// The ISR contains a broker that is not a replica of the partition.
    #[error("apply assignment of epoch {epoch}: broker {broker} is in the ISR but not a replica")]
    InSyncButNoReplica {
        /// The partition epoch of the invalid assignment.
        epoch: PartitionEpoch,
        broker: BrokerId,
    },
    /// The leader is not in the ISR.
    #[error("apply assignment of epoch {epoch}: leader {leader} is not in the ISR")]
    LeaderNotInSync {
        /// The partition epoch of the invalid assignment.
        epoch: PartitionEpoch,
        leader: BrokerId,
    },
}

impl PartitionAssignment {
    pub(crate) fn check(&self) -> Result<(), InvalidAssignment> {
        let epoch = self.partition_epoch;
        if let Some(&broker) = self.isr.difference(&self.replicas).next() {
            return Err(InvalidAssignment::InSyncButNoReplica { epoch, broker });
        }
        match self.leader {
            Some(leader) if !self.isr.contains(&leader) => {
                Err(InvalidAssignment::LeaderNotInSync { epoch, leader })
            }
            _ => Ok(()),
        }
    }
}
