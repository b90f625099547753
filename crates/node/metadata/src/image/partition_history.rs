//! The history of a partition's elections, which a node learns by replaying its changes.
//!
//! No record stores this knowledge, so a node that starts from a snapshot has none. It is not
//! replicated state either: all values compare as equal.

use super::{ClusterImage, LeaderRecoveryState, NO_LEADER, PartitionRegistration};

/// The elections of a partition that this node has seen.
#[derive(Debug, Clone, Default, Eq)]
pub struct PartitionHistory {
    /// The leader epoch from which on this node has seen every election.
    pub known_since: i32,
    /// The epoch of the last leader that may have lacked committed records; 0 if none was seen.
    pub clean_since: i32,
    absences: Vec<AbsentReplica>,
}

/// A replica whose broker was down or stopping at an election, and has not been in the ISR since.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct AbsentReplica {
    broker_id: i32,
    broker_epoch: i64,
    leader_epoch: i32,
}

impl PartitionHistory {
    pub(super) const fn starting_at(leader_epoch: i32) -> Self {
        Self { known_since: leader_epoch, clean_since: 0, absences: Vec::new() }
    }

    /// The history after the partition has changed from `before` to `after`.
    pub(super) fn after(
        &self,
        before: &PartitionRegistration,
        after: &PartitionRegistration,
        cluster: &ClusterImage,
    ) -> Self {
        let mut history = self.clone();
        let is_complete =
            |id| after.isr.contains(&id) || after.eligible_leader_replicas.contains(&id);
        history.absences.retain(|absence| {
            let broker = cluster.broker(absence.broker_id);
            broker.is_some_and(|broker| broker.epoch == absence.broker_epoch)
                && after.replicas.contains(&absence.broker_id)
                && !is_complete(absence.broker_id)
        });
        if after.leader == before.leader || after.leader == NO_LEADER {
            return history;
        }
        if may_lack_records(before, after) {
            history.clean_since = after.leader_epoch;
        }
        for broker in after.replicas.iter().filter_map(|id| cluster.broker(*id)) {
            // The record that fences a leader follows the elections of its successors.
            let is_down = broker.id == before.leader || !cluster.is_active(broker.id);
            let is_known = history.absences.iter().any(|known| known.broker_id == broker.id);
            if is_down && !is_complete(broker.id) && !is_known {
                let (broker_id, broker_epoch) = (broker.id, broker.epoch);
                let leader_epoch = after.leader_epoch;
                history.absences.push(AbsentReplica { broker_id, broker_epoch, leader_epoch });
            }
        }
        history
    }

    /// Whether a broker has been absent since `leader_epoch` began, and has not restarted. A log
    /// with a record of that epoch then has every record that the broker's replica has vouched for.
    pub(crate) fn was_absent_in(
        &self,
        broker_id: i32,
        leader_epoch: i32,
        cluster: &ClusterImage,
    ) -> bool {
        let broker = cluster.broker(broker_id).filter(|broker| broker.fenced);
        self.absences.iter().any(|absence| {
            absence.broker_id == broker_id
                && absence.leader_epoch <= leader_epoch
                && broker.is_some_and(|broker| broker.epoch == absence.broker_epoch)
        })
    }
}

impl PartialEq for PartitionHistory {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

/// Whether a new leader may lack records that were committed `before` its election. Without ELR,
/// the last member of the ISR is elected even after a crash.
fn may_lack_records(before: &PartitionRegistration, after: &PartitionRegistration) -> bool {
    after.leader_recovery_state == LeaderRecoveryState::Recovering
        || before.leader == NO_LEADER && !before.eligible_leader_replicas.contains(&after.leader)
}
