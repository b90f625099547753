//! Tracks the history of a partition's elections, which a node learns by replaying the partition's
//! changes.
//!
//! No record stores the history, so a node that starts from a snapshot knows nothing about the
//! elections before the snapshot. The history is therefore not replicated state, and all histories
//! compare as equal.

use super::{ClusterImage, LeaderRecoveryState, NO_LEADER, PartitionRegistration};

/// The facts that this node has learned from the elections of one partition.
#[derive(Debug, Clone, Default, Eq)]
pub struct PartitionHistory {
    /// The leader epoch since which this node has seen every election.
    pub known_since: i32,
    /// The epoch of the most recent leader that may have lacked committed records when elected, or
    /// 0 if this node has seen no such election.
    pub clean_since: i32,
    /// The partition epoch in which the controller last announced that it will replace the current
    /// leader (see [`crate::handovers`]), if it has done so in this leader epoch.
    pub handover_epoch: Option<i32>,
    absences: Vec<AbsentReplica>,
}

/// A replica that missed an election: its broker was fenced, shutting down or being replaced as the
/// leader. Since that election, the replica has been in neither the ISR nor the eligible leader
/// replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct AbsentReplica {
    broker_id: i32,
    broker_epoch: i64,
    leader_epoch: i32,
}

impl PartitionHistory {
    pub(super) const fn starting_at(leader_epoch: i32) -> Self {
        Self {
            known_since: leader_epoch,
            clean_since: 0,
            handover_epoch: None,
            absences: Vec::new(),
        }
    }

    /// Returns the updated history after the partition has changed from `before` to `after`, which
    /// still has the old partition epoch.
    pub(super) fn after(
        &self,
        before: &PartitionRegistration,
        after: &PartitionRegistration,
        cluster: &ClusterImage,
    ) -> Self {
        let mut history = self.clone();
        if after.leader_epoch != before.leader_epoch {
            history.handover_epoch = None;
        } else if after == before {
            history.handover_epoch = before.partition_epoch.checked_add(1);
        }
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
            // The record that fences a leader comes after the elections that replace the leader, so
            // count the previous leader as down even if it still looks active.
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

    /// Returns whether a broker is fenced, missed the election that started `leader_epoch` or an
    /// earlier epoch, and has neither restarted nor rejoined the ISR since. If so, any log with a
    /// record of `leader_epoch` contains every record that the broker's replica has acknowledged.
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

/// Returns whether the new leader in `after` may lack records that were committed before its
/// election. That is the case after an unclean election, and if the partition was leaderless and
/// the new leader is not an eligible leader replica (ELR). Without ELR, the last ISR member is
/// elected even if it has crashed.
fn may_lack_records(before: &PartitionRegistration, after: &PartitionRegistration) -> bool {
    after.leader_recovery_state == LeaderRecoveryState::Recovering
        || before.leader == NO_LEADER && !before.eligible_leader_replicas.contains(&after.leader)
}
