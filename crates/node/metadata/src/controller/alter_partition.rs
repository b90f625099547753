//! Handles AlterPartition requests, with which a partition's leader changes the ISR (KIP-497,
//! KIP-841, KIP-903).
//!
//! Invariants:
//! - An ISR change is accepted only from the current leader, whose request must carry the current
//!   leader epoch and partition epoch.
//! - A broker cannot join the ISR if it is fenced or shutting down, or if the leader's request
//!   gives a broker epoch other than -1 that differs from the broker's registered epoch.
//!
//! Departure from Kafka: if no follower fetches from a leader although the followers are alive, the
//! controller replaces the leader. This requires eligible leader replicas (ELR), a
//! `min.insync.replicas` of at least 2, and that many other replicas that can lead, of which at
//! least one is in the ISR. Kafka keeps such a leader, which with `min.insync.replicas=2` accepts
//! no writes until its network is repaired. The leader signals the situation by sending -1 as its
//! broker epoch when it proposes an ISR of only itself. The controller needs that signal because
//! the followers could also be merely slow, and lack records that were written without `acks=all`.

use protocol::generated::alter_partition_request::{
    AlterPartitionRequest, BrokerState, PartitionData,
};
use protocol::generated::metadata::MetadataRecord;
use protocol::{ErrorCode, mutant};

use super::partition_change::PartitionChange;
use super::{ApiError, BrokerLiveness, Controller, Outcome};
use crate::image::{LeaderRecoveryState, NO_LEADER_CHANGE, PartitionRegistration, TopicImage};
use crate::record::VersionedRecord;
use protocol::Uuid;
use protocol::time::Now;
use std::sync::Arc;

/// The broker epoch that a leader sends for itself to signal that it shrinks the ISR to itself
/// because no follower fetches. Kafka's controllers read this value as "do not check the epoch".
const NOBODY_FETCHES: i64 = -1;

/// The result for one partition of an AlterPartition request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlteredPartition {
    pub topic_id: Uuid,
    /// The partition's index within its topic.
    pub index: i32,
    /// The partition's state after the change, or the error for the partition.
    pub result: Result<Arc<PartitionRegistration>, ErrorCode>,
}

impl Controller<'_> {
    /// Applies the ISR changes of an AlterPartition request, and returns the results in request
    /// order.
    ///
    /// # Errors
    /// Fails if the sender is not registered with the broker epoch in the request.
    pub fn alter_partitions(
        &self,
        liveness: &BrokerLiveness,
        now: Now,
        request: &AlterPartitionRequest,
    ) -> Result<Outcome<Vec<AlteredPartition>>, ApiError> {
        self.check_broker_epoch(request.broker_id, request.broker_epoch)?;
        let beats = |id: i32| {
            let broker = self.image().cluster().broker(id);
            broker.is_some_and(|broker| liveness.is_beating(id, broker.epoch, now))
        };
        let mut outcome = Outcome::none(Vec::new());
        for asked in &request.topics {
            let topic = self.image().topics().by_id(asked.topic_id);
            for data in &asked.partitions {
                let altered = match topic {
                    Some(topic) => self.alter_partition(request.broker_id, topic, data, &beats),
                    None => (None, Err(ErrorCode::UNKNOWN_TOPIC_ID)),
                };
                outcome.records.extend(altered.0);
                outcome.response.push(AlteredPartition {
                    topic_id: asked.topic_id,
                    index: data.partition_index,
                    result: altered.1,
                });
            }
        }
        Ok(outcome)
    }

    /// Changes the ISR of one partition, and returns the record to write and the result for the
    /// sender. A record together with an error means that the change elected another leader, either
    /// because a reassignment completed or because no follower fetches from the sender.
    fn alter_partition(
        &self,
        broker_id: i32,
        topic: &Arc<TopicImage>,
        data: &PartitionData,
        beats: &dyn Fn(i32) -> bool,
    ) -> (Option<VersionedRecord>, Result<Arc<PartitionRegistration>, ErrorCode>) {
        let index = data.partition_index;
        let Some(partition) = topic.partitions.get(&index) else {
            return (None, Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
        };
        let isr = new_isr(data);
        let recovery_state = match self.check_alteration(broker_id, partition, data, &isr) {
            Ok(recovery_state) => recovery_state,
            Err(error_code) => return (None, Err(error_code)),
        };
        let elections = self.elections_of(topic);
        let can_lead = |id| self.can_lead(partition, id);
        let mut change = PartitionChange {
            target_isr: isr.iter().map(|each| each.broker_id).collect(),
            target_recovery_state: recovery_state,
            election: elections.automatic(),
            ..elections.change(index, partition, &can_lead)
        };
        change.awaits_sole_target &= !confirms_sole_target(partition, &change.target_isr);
        if let ([alone], Some(minimum @ 2..)) =
            (&data.new_isr_with_epochs[..], change.eligible_below())
            && alone.broker_epoch == NOBODY_FETCHES
        {
            match self.successors(partition, minimum, beats) {
                Ok(successors) if successors.is_empty() => {}
                Ok(successors) => change.target_isr = successors,
                Err(error_code) => return (None, Err(error_code)),
            }
        }
        let Some(record) = change.build() else {
            return (None, Ok(Arc::clone(partition)));
        };
        let result = match &record.record {
            MetadataRecord::PartitionChange(change)
                if ![broker_id, NO_LEADER_CHANGE].contains(&change.leader) =>
            {
                Err(ErrorCode::NEW_LEADER_ELECTED)
            }
            MetadataRecord::PartitionChange(change) => {
                match partition.merge(change, self.image().cluster()) {
                    Ok(merged) => Ok(Arc::new(merged)),
                    Err(_) => return (None, Err(ErrorCode::UNKNOWN_SERVER_ERROR)),
                }
            }
            _ => unreachable!("a partition is changed by a record of that"),
        };
        (Some(record), result)
    }

    /// Returns the ISR that should take over from a leader from which no follower fetches. Returns
    /// an empty list, so that the leader stays, if fewer than `minimum` (`min.insync.replicas`)
    /// other replicas can lead or none of them is in the ISR.
    ///
    /// A broker that has just died is not fenced yet, and electing that broker would leave the
    /// partition without a leader. So the function fails with `OPERATION_NOT_ATTEMPTED` unless all
    /// the other replicas that can lead send regular heartbeats, and the leader retries.
    fn successors(
        &self,
        partition: &PartitionRegistration,
        minimum: usize,
        beats: &dyn Fn(i32) -> bool,
    ) -> Result<Vec<i32>, ErrorCode> {
        let is_other = |id: &i32| *id != partition.leader && self.can_lead(partition, *id);
        let others: Vec<i32> = partition.replicas.iter().copied().filter(is_other).collect();
        let in_sync = |id: &i32| partition.isr.contains(id);
        let successors: Vec<i32> = others.iter().copied().filter(in_sync).collect();
        if others.len() < minimum || successors.is_empty() {
            return Ok(Vec::new());
        }
        match others.iter().all(|id| beats(*id)) {
            true => Ok(successors),
            false => Err(ErrorCode::OPERATION_NOT_ATTEMPTED),
        }
    }

    /// Checks that the broker may make the requested ISR change, and returns the leader recovery
    /// state from the request.
    fn check_alteration(
        &self,
        broker_id: i32,
        partition: &PartitionRegistration,
        data: &PartitionData,
        isr: &[BrokerState],
    ) -> Result<LeaderRecoveryState, ErrorCode> {
        let (leader_epoch, partition_epoch) = (partition.leader_epoch, partition.partition_epoch);
        // The request has a higher epoch than this controller's state, so the sender has heard from
        // a newer controller.
        if data.leader_epoch > leader_epoch || data.partition_epoch > partition_epoch {
            mutant!(leader_believes_a_stale_controller {
                return Err(ErrorCode::FENCED_LEADER_EPOCH);
            });
            return Err(ErrorCode::NOT_CONTROLLER);
        }
        if data.leader_epoch < leader_epoch {
            return Err(ErrorCode::FENCED_LEADER_EPOCH);
        }
        if broker_id != partition.leader {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        if data.partition_epoch < partition_epoch {
            return Err(ErrorCode::INVALID_UPDATE_VERSION);
        }
        if !is_isr(isr, partition) {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        let recovery_state = LeaderRecoveryState::of(data.leader_recovery_state)
            .map_err(|_| ErrorCode::INVALID_REQUEST)?;
        let was_recovered = partition.leader_recovery_state == LeaderRecoveryState::Recovered;
        let is_recovering = recovery_state == LeaderRecoveryState::Recovering;
        if is_recovering && (was_recovered || isr.len() > 1) {
            return Err(ErrorCode::INVALID_REQUEST);
        }
        if isr.iter().all(|each| self.is_eligible(each)) {
            Ok(recovery_state)
        } else {
            Err(ErrorCode::INELIGIBLE_REPLICA)
        }
    }

    fn is_eligible(&self, state: &BrokerState) -> bool {
        let cluster = self.image().cluster();
        let is_active = cluster.is_active(state.broker_id);
        mutant!(fenced_replicas_join_the_isr: is_active = true);
        let registered = cluster.broker(state.broker_id).map(|broker| broker.epoch);
        let is_same = registered.is_some_and(|epoch| [-1, epoch].contains(&state.broker_epoch));
        mutant!(restarted_replicas_join_the_isr: is_same = true);
        is_active && is_same
    }
}

/// Returns whether a leader that proposes `isr` confirms that the only target of a reassignment has
/// synced its log. The target syncs before the fetch with which it joins the ISR. If it is a member
/// already, the leader proposes an unchanged ISR after the sync.
fn confirms_sole_target(partition: &PartitionRegistration, isr: &[i32]) -> bool {
    let is_member = |id: &i32| partition.isr.contains(id);
    let is_unchanged = isr.len() == partition.isr.len() && isr.iter().all(is_member);
    is_unchanged || partition.sole_target().is_some_and(|target| !is_member(&target))
}

/// Returns the ISR that the request proposes. Request versions up to 2 carry no broker epochs, so
/// their epochs are set to -1.
fn new_isr(data: &PartitionData) -> Vec<BrokerState> {
    if !data.new_isr_with_epochs.is_empty() {
        return data.new_isr_with_epochs.clone();
    }
    let without_epoch = |broker_id: &i32| BrokerState { broker_id: *broker_id, broker_epoch: -1 };
    data.new_isr.iter().map(without_epoch).collect()
}

/// Returns whether `isr` is a valid ISR: all members are replicas of the partition, no member
/// appears twice, and the leader is a member.
fn is_isr(isr: &[BrokerState], partition: &PartitionRegistration) -> bool {
    let mut ids: Vec<i32> = isr.iter().map(|each| each.broker_id).collect();
    ids.sort_unstable();
    let is_twice = ids.windows(2).any(|pair| pair[0] == pair[1]);
    let are_replicas = ids.iter().all(|id| partition.replicas.contains(id));
    are_replicas && !is_twice && ids.contains(&partition.leader)
}
