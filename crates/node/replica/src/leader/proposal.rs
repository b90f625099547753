//! Proposes ISR changes to the controller, and handles the controller's responses (KIP-497).
//!
//! This module does not batch proposals into requests or locate the controller.
//!
//! Invariant: a proposal ends only with a successful response, with an error that proves the change
//! was not applied, or with a newer assignment. Any other error leaves the proposal pending,
//! because the controller may have applied the change.

use std::collections::BTreeSet;

use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, PartitionEpoch};
use protocol::{ErrorCode, mutant};

use super::isr::Pending;
use super::{Leader, is_eligible};
use crate::partition::ReplicaState;
use crate::{AlterPartition, Context, Effect, ProposalId};

/// The backoff before a failed proposal is resent, or before a new proposal follows a rejected
/// proposal.
const RETRY_MS: u64 = 50;
/// The longer backoff before a proposal is resent after an error that indicates stale metadata.
/// Newer metadata usually arrives first and makes the retry unnecessary.
const UNEXPECTED_RETRY_MS: u64 = 1_000;

/// The state of a partition in a successful AlterPartition response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlterPartitionAnswer {
    /// The partition's leader epoch on the controller.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch after the change.
    pub partition_epoch: PartitionEpoch,
    /// The ISR that the controller has committed.
    pub isr: BTreeSet<BrokerId>,
}

impl Leader {
    /// Handles the controller's response to a proposed ISR change.
    pub(crate) fn on_alter_partition_answer(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        proposal: ProposalId,
        answer: Result<AlterPartitionAnswer, ErrorCode>,
        effects: &mut Vec<Effect>,
    ) {
        let now_ms = context.now.monotonic_ms;
        let Some(pending) = &mut self.isr.pending else {
            return;
        };
        // Ignore responses to earlier proposals. A response to any attempt of the pending proposal
        // is valid, even if it arrives during the backoff before a retry.
        if pending.request.proposal != proposal {
            return;
        }
        match answer {
            Ok(answer) => {
                let is_ours = answer.leader_epoch == state.leader_epoch
                    && answer.partition_epoch >= state.partition_epoch
                    && answer.isr.contains(&state.local);
                if is_ours {
                    if answer.isr == self.isr.committed {
                        self.handover.on_confirmed(answer.partition_epoch);
                    }
                    state.partition_epoch = answer.partition_epoch;
                    self.commit_isr(context, answer.isr);
                    self.settle(context, state, effects);
                }
            }
            // These errors prove that the partition epoch was current and that the controller
            // changed nothing, so drop the proposal.
            Err(ErrorCode::INELIGIBLE_REPLICA | ErrorCode::OPERATION_NOT_ATTEMPTED) => {
                self.isr.pending = None;
                self.isr.quiet_until_ms = now_ms + RETRY_MS;
                self.settle(context, state, effects);
            }
            // These errors suggest that this leader's metadata is stale and newer metadata will
            // arrive. Retry later anyway, because the error may come from a deposed controller
            // whose own metadata is stale.
            Err(
                ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::UNKNOWN_TOPIC_ID
                | ErrorCode::FENCED_LEADER_EPOCH
                | ErrorCode::INVALID_UPDATE_VERSION
                | ErrorCode::INVALID_REQUEST
                | ErrorCode::NEW_LEADER_ELECTED,
            ) => {
                pending.retry_at_ms = Some(now_ms + UNEXPECTED_RETRY_MS);
                mutant!(leader_believes_a_stale_controller { pending.retry_at_ms = None });
            }
            // Any other error, such as a network failure, leaves the outcome unknown, so retry
            // soon.
            Err(_) => pending.retry_at_ms = Some(now_ms + RETRY_MS),
        }
    }

    /// Proposes to add a follower to the ISR, if the follower has all committed records and is
    /// eligible. Does nothing while another proposal is pending, or during the backoff after a
    /// rejected proposal.
    pub(super) fn propose_expand(
        &mut self,
        context: &Context<'_>,
        state: &ReplicaState,
        broker: BrokerId,
        effects: &mut Vec<Effect>,
    ) {
        let may_propose = self.isr.may_propose(context.now.monotonic_ms);
        let is_new = !self.isr.committed.contains(&broker);
        let Some(follower) = self.followers.get(&broker) else {
            return;
        };
        // The follower must also have reached the start of this leader's epoch, because records
        // below that offset may be committed even if the high watermark does not show it yet.
        let least = state.high_watermark.max(self.epoch_start);
        let has_enough = follower.log_end_offset.is_some_and(|end| end >= least);
        // The follower must also have deleted the records below the leader's log start offset.
        // Those records can no longer be checked for divergence, and the follower would serve them
        // if it became the leader. The next fetch response makes the follower delete them.
        let has_deleted = follower.log_start_offset >= Some(context.log.log_start_offset());
        let has_ours = has_enough && has_deleted;
        let must_wait = |end| self.delays_joining(context, state, end);
        if may_propose
            && is_new
            && has_ours
            && !follower.log_end_offset.is_some_and(must_wait)
            && is_eligible(context, broker, follower)
        {
            let mut isr = self.isr.committed.clone();
            isr.insert(broker);
            self.propose(context, state, &isr, effects);
        }
    }

    /// Proposes to remove from the ISR the followers that have not caught up within
    /// `replica.lag.time.max.ms`, and the slow followers that the ISR can spare. Does nothing while
    /// another proposal is pending, or during the backoff after a rejected proposal.
    pub(super) fn propose_shrink(
        &mut self,
        context: &Context<'_>,
        state: &ReplicaState,
        effects: &mut Vec<Effect>,
    ) {
        let now_ms = context.now.monotonic_ms;
        if !self.isr.may_propose(now_ms) {
            return;
        }
        let log_end = context.log.log_end_offset();
        let mut isr = self.isr.committed.clone();
        isr.retain(|broker| {
            let follower = self.followers.get(broker);
            let is_caught_up = follower.is_some_and(|follower| {
                follower.is_caught_up(log_end, now_ms, context.replica_lag_time_max_ms)
            });
            *broker == state.local || is_caught_up
        });
        self.remove_slow_followers(context, &mut isr);
        if isr.len() < self.isr.committed.len() {
            self.propose(context, state, &isr, effects);
        }
    }

    /// Resends the pending ISR proposal if its retry backoff has expired.
    pub(super) fn retry_proposal(&mut self, context: &Context<'_>, effects: &mut Vec<Effect>) {
        let epoch_if_alone = self.epoch_if_alone(context);
        if let Some(pending) = &mut self.isr.pending
            && pending.retry_at_ms.is_some_and(|at| at <= context.now.monotonic_ms)
        {
            pending.retry_at_ms = None;
            if let [(_, epoch)] = &mut pending.request.isr[..] {
                *epoch = epoch_if_alone;
            }
            effects.push(Effect::AlterPartition(pending.request.clone()));
        }
    }

    pub(super) fn propose(
        &mut self,
        context: &Context<'_>,
        state: &ReplicaState,
        isr: &BTreeSet<BrokerId>,
        effects: &mut Vec<Effect>,
    ) {
        let with_epoch = isr.iter().map(|broker| {
            let epoch = if isr.len() == 1 {
                self.epoch_if_alone(context)
            } else if *broker == state.local {
                context.local_broker_epoch
            } else {
                let follower = self.followers.get(broker);
                let epoch = follower.and_then(|follower| follower.broker_epoch);
                // A follower that has not fetched from this leader has no known broker epoch.
                // Omitting the epoch is safe: if the follower restarts, the controller removes it
                // from the ISR and then rejects this proposal's stale partition epoch.
                epoch.unwrap_or(BrokerEpoch::NONE)
            };
            (*broker, epoch)
        });
        let request = AlterPartition {
            proposal: ProposalId(self.next_proposal),
            leader_epoch: state.leader_epoch,
            partition_epoch: state.partition_epoch,
            isr: with_epoch.collect(),
        };
        self.next_proposal += 1;
        effects.push(Effect::AlterPartition(request.clone()));
        self.isr.pending = Some(Pending { request, retry_at_ms: None });
    }

    /// Returns the broker epoch that the leader reports for itself when it proposes an ISR with no
    /// other member.
    ///
    /// If no follower is fetching, returns `BrokerEpoch::NONE`, which tells the controller that the
    /// leader may be isolated. The controller may then elect another ISR member instead. If
    /// followers are fetching but too slowly, returns the real epoch, because those followers lack
    /// records and should not lead.
    fn epoch_if_alone(&self, context: &Context<'_>) -> BrokerEpoch {
        let (now_ms, lag_max_ms) = (context.now.monotonic_ms, context.replica_lag_time_max_ms);
        let mut followers = self.followers.values();
        match followers.any(|follower| follower.is_fetching(now_ms, lag_max_ms)) {
            true => context.local_broker_epoch,
            false => BrokerEpoch::NONE,
        }
    }
}
