//! Keeps a planned change of leader from losing records that were acknowledged with `acks=1`.
//!
//! A new leader lacks the records that it has not fetched yet. Before a planned change, the leader
//! therefore acknowledges `acks=1` records only once they are *replicated*, which means that every
//! follower that could be elected has them. Unlike a commit, that requires neither an fsync nor
//! `min.insync.replicas`. The change itself waits until the earlier records are replicated too:
//!
//! | change | how the leader learns of it | what waits for the earlier records |
//! |---|---|---|
//! | shutdown | from its caller | the caller, with [`crate::Partition::await_replicas`] |
//! | election | the controller announces it | the controller, for the leader's confirmation |
//! | reassignment | it gets another preferred leader | the new replicas, before they join the ISR |
//!
//! The leader confirms an announcement by proposing the ISR that it already has. Kafka's controller
//! announces nothing, so a new preferred leader also counts as the sign of an election.
//!
//! A reassignment to one member of the ISR waits for a confirmation too, which the leader sends
//! only when that replica has synced the committed records.
//!
//! Invariant: while a change is ahead, a replica joins the ISR only if that replica and all members
//! have every acknowledged record.

use protocol::ids::{BrokerId, Offset, PartitionEpoch};
use protocol::mutant;

use super::Leader;
use crate::partition::ReplicaState;
use crate::waiters::{Purpose, Watched};
use crate::{Context, Effect, PartitionAssignment, Waiting, Wake};

/// The time for which the leader expects an election. The controller acts on an announcement for a
/// shorter time.
const ELECTION_WAIT_MS: u64 = 30_000;

#[derive(Debug)]
pub(super) struct Handover {
    successor: Option<BrokerId>,
    /// The time until which `successor` is expected to take over, which is `u64::MAX` during a
    /// reassignment.
    until_ms: u64,
    announcement: Option<Announcement>,
    /// The only replica that a reassignment will leave.
    pub(super) sole_target: Option<BrokerId>,
    /// The partition epoch of the last confirmation that the controller has received.
    confirmed_epoch: Option<PartitionEpoch>,
    /// The offset after the last record that a producer has written without waiting for the
    /// followers. The records of earlier leaders count too. The value is `None` until the first
    /// assignment.
    acknowledged_end: Option<Offset>,
}

/// The controller's latest announcement of a change of leader.
#[derive(Debug)]
struct Announcement {
    epoch: PartitionEpoch,
    until_ms: u64,
    is_confirmed: bool,
}

impl Handover {
    pub(super) const fn new(assignment: &PartitionAssignment) -> Self {
        let successor = assignment.successor;
        Self {
            successor,
            until_ms: 0,
            announcement: None,
            sole_target: None,
            confirmed_epoch: None,
            acknowledged_end: None,
        }
    }

    pub(super) fn on_assignment(
        &mut self,
        context: &Context<'_>,
        assignment: &PartitionAssignment,
    ) {
        self.acknowledged_end.get_or_insert_with(|| context.log.log_end_offset());
        self.sole_target = assignment.sole_target;
        let until_ms = context.now.monotonic_ms + ELECTION_WAIT_MS;
        let is_new = std::mem::replace(&mut self.successor, assignment.successor) != self.successor;
        self.until_ms = match self.successor {
            None => 0,
            Some(_) if assignment.is_reassigning => u64::MAX,
            Some(_) if is_new || self.until_ms == u64::MAX => until_ms,
            Some(_) => self.until_ms,
        };
        if assignment.handover_epoch != self.announcement.as_ref().map(|known| known.epoch) {
            let announce = |epoch| Announcement { epoch, until_ms, is_confirmed: false };
            self.announcement = assignment.handover_epoch.map(announce);
        }
    }

    pub(super) fn on_acknowledged(&mut self, end: Offset) {
        self.acknowledged_end = self.acknowledged_end.max(Some(end));
    }

    /// Records that the controller has received the leader's confirmation.
    pub(super) const fn on_confirmed(&mut self, epoch: PartitionEpoch) {
        self.confirmed_epoch = Some(epoch);
        if let Some(announcement) = &mut self.announcement {
            announcement.is_confirmed = true;
        }
    }

    pub(super) fn is_ahead(&self, context: &Context<'_>) -> bool {
        mutant!(leaders_hand_over_unreplicated_records { return false });
        let now_ms = context.now.monotonic_ms;
        now_ms < self.until_ms
            || self.announcement.as_ref().is_some_and(|it| now_ms < it.until_ms)
            || context.brokers.is_local_stopping()
    }

    fn needs_confirmation(&self, now_ms: u64) -> bool {
        self.announcement.as_ref().is_some_and(|it| !it.is_confirmed && now_ms < it.until_ms)
    }

    fn is_covered_by(&self, end: Offset) -> bool {
        self.acknowledged_end <= Some(end)
    }
}

impl Leader {
    /// Makes a request wait until the records below `offset` are replicated, and then until they
    /// are flushed if `then_synced` is true.
    pub(crate) fn await_replicas(
        &mut self,
        context: &Context<'_>,
        state: &ReplicaState,
        (offset, then_synced): (Offset, bool),
        deadline_ms: u64,
    ) -> Waiting {
        let purpose = Purpose::Ack { then_synced };
        if self.replicated_end(context, state) < offset {
            let id = self.waiters.add(Watched::Replicated, offset, purpose, deadline_ms);
            return Waiting::Until(id);
        }
        self.handover.on_acknowledged(offset);
        match then_synced {
            true => self.await_offset(Watched::Synced, self.synced, offset, purpose, deadline_ms),
            false => Waiting::Ready,
        }
    }

    /// Wakes the requests whose records are now replicated, and confirms an announced change of
    /// leader once all acknowledged records are replicated.
    pub(super) fn settle_handover(
        &mut self,
        context: &Context<'_>,
        state: &ReplicaState,
        effects: &mut Vec<Effect>,
    ) {
        let now_ms = context.now.monotonic_ms;
        // The controller takes any confirmation as that of the reassignment too.
        let is_due = match self.handover.sole_target.filter(|it| self.isr.committed.contains(it)) {
            Some(target) => {
                self.handover.confirmed_epoch != Some(state.partition_epoch)
                    && self.has_synced(context, state, target)
            }
            None => self.handover.needs_confirmation(now_ms) && self.isr.committed.len() > 1,
        };
        let may_confirm = is_due && self.isr.may_propose(now_ms);
        if !may_confirm && !self.waiters.watches(Watched::Replicated) {
            return;
        }
        let end = self.replicated_end(context, state);
        while let Some((reached, deadline_ms)) = self.waiters.take_reached(Watched::Replicated, end)
        {
            self.handover.on_acknowledged(reached.offset);
            let must_sync = reached.purpose == Purpose::Ack { then_synced: true };
            if must_sync && self.synced < reached.offset {
                self.waiters.wait_on(reached, Watched::Synced, deadline_ms);
            } else {
                effects.push(Effect::Wake(reached.id, Wake::Satisfied));
            }
        }
        if may_confirm && self.handover.is_covered_by(end) {
            self.propose(context, state, &self.isr.committed.clone(), effects);
        }
    }

    /// Returns whether `target`, the only target of a reassignment and a member of the ISR, has
    /// synced all committed records.
    fn has_synced(&self, context: &Context<'_>, state: &ReplicaState, target: BrokerId) -> bool {
        match self.followers.get(&target) {
            // The target syncs before each fetch of this leader epoch.
            Some(follower) => follower.log_end_offset.is_some(),
            // An earlier leader may have committed records above the high watermark.
            None => context
                .log
                .first_volatile_offset()
                .is_none_or(|volatile| volatile >= state.high_watermark.max(self.epoch_start)),
        }
    }

    /// Returns whether a follower whose log ends at `end` must stay out of the ISR for now, because
    /// its joining could lead to an election that loses acknowledged records.
    pub(super) fn delays_joining(
        &self,
        context: &Context<'_>,
        state: &ReplicaState,
        end: Offset,
    ) -> bool {
        self.handover.is_ahead(context)
            && !self.handover.is_covered_by(end.min(self.replicated_end(context, state)))
    }

    /// Returns the offset below which every follower that could be elected has all records.
    fn replicated_end(&self, context: &Context<'_>, state: &ReplicaState) -> Offset {
        let followers = self.followers.iter();
        let counted = followers.filter(|(broker, _)| self.is_waited_for(context, **broker));
        let ends = counted.map(|(_, follower)| follower.log_end_offset.unwrap_or(Offset::ZERO));
        ends.fold(context.log.log_end_offset(), Offset::min).max(state.high_watermark)
    }
}
