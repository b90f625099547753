//! Decides whether a produce request may append, and when the leader may acknowledge the append.

use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, Offset};

use super::Leader;
use crate::partition::ReplicaState;
use crate::waiters::{Purpose, Watched};
use crate::{Context, Waiting};

/// The `acks` setting of a produce request, which selects the replicas that the producer waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Acks {
    /// The producer does not wait for an acknowledgment (`acks=0`).
    None,
    /// The producer waits until the records are in the leader's log (`acks=1`).
    Leader,
    /// The producer waits until all in-sync replicas have the records (`acks=-1`).
    All,
}

/// The permission to append, which the caller obtains before an append. The caller passes the
/// permission back after the append, so that the leader can check that it has led without
/// interruption in between.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Admission {
    /// The leader epoch in which to append the records.
    pub leader_epoch: LeaderEpoch,
    pub(crate) acks: Acks,
}

/// The condition that must hold before the leader acknowledges an append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AckCondition {
    /// The offset after the last appended record.
    pub required_offset: Offset,
    /// True if the acknowledgment must also wait until the leader has flushed the records to disk.
    /// The flag is ignored for `acks=0`.
    pub is_synced: bool,
    /// The time at which the produce request times out, on the monotonic clock.
    pub deadline_ms: u64,
}

impl Leader {
    /// Permits a producer to append, unless the producer uses `acks=all` and the ISR is smaller
    /// than `min.insync.replicas`.
    pub(crate) fn admit(
        &self,
        context: &Context<'_>,
        state: &ReplicaState,
        acks: Acks,
    ) -> Result<Admission, ErrorCode> {
        let is_under_min = self.isr.committed.len() < self.min_insync_replicas(context);
        if acks == Acks::All && is_under_min {
            return Err(ErrorCode::NOT_ENOUGH_REPLICAS);
        }
        Ok(Admission { leader_epoch: state.leader_epoch, acks })
    }

    /// Returns whether an append can be acknowledged immediately, and otherwise registers a waiter
    /// for the acknowledgment. Fails if this broker has not led without interruption since the
    /// admission, or if an `acks=all` append is committed but the ISR has become too small.
    pub(crate) fn await_ack(
        &mut self,
        context: &Context<'_>,
        state: &ReplicaState,
        admission: Admission,
        condition: AckCondition,
    ) -> Result<Waiting, ErrorCode> {
        if admission.leader_epoch < self.since || admission.leader_epoch > state.leader_epoch {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let AckCondition { required_offset, is_synced, deadline_ms } = condition;
        let is_committed = state.high_watermark >= required_offset;
        let purpose = Purpose::Ack { then_synced: is_synced };
        if admission.acks != Acks::All && !self.handover.is_ahead(context) {
            self.handover.on_acknowledged(required_offset);
        } else if admission.acks == Acks::Leader {
            let awaited = (required_offset, is_synced);
            return Ok(self.await_replicas(context, state, awaited, deadline_ms));
        }
        match admission.acks {
            Acks::All if !is_committed => {
                self.pacing.on_wait(required_offset, context.now.monotonic_ms);
                let watched = Watched::HighWatermark;
                let id = self.waiters.add(watched, required_offset, purpose, deadline_ms);
                return Ok(Waiting::Until(id));
            }
            Acks::All if self.isr.maximal_count() < self.min_insync_replicas(context) => {
                return Err(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND);
            }
            Acks::None => return Ok(Waiting::Ready),
            Acks::All | Acks::Leader => {}
        }
        if !is_synced {
            return Ok(Waiting::Ready);
        }
        let synced = self.synced;
        Ok(self.await_offset(Watched::Synced, synced, required_offset, purpose, deadline_ms))
    }
}
