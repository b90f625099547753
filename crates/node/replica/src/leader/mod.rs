//! The leader role of a partition: tracks the followers, maintains the ISR and advances the high
//! watermark.
//!
//! This module does not handle role changes or check for stale epochs. [`crate::Partition`] does
//! both.
//!
//! Invariants:
//! - The high watermark advances to the lowest log end offset among the maximal ISR (committed or
//!   proposed), the followers that are caught up and eligible to join, and the followers that have
//!   been offered the leadership. The leader's own log counts only up to its committable end
//!   offset.
//! - While the leader is the only member of the committed ISR or the only target of a reassignment,
//!   the high watermark passes no volatile record, which is a record that a power failure could
//!   lose. The leader also syncs the records that were committed before. Kafka waits for no fsync
//!   here.
//! - The high watermark never decreases. While the ISR is smaller than `min.insync.replicas`, the
//!   high watermark advances only to keep up with the log start offset (KIP-966).
//! - Every event that can satisfy a waiter ends with `settle`, so that no satisfied waiter keeps
//!   waiting.

mod acks;
mod follower_fetch;
mod handover;
mod isr;
mod pacing;
mod parked;
mod proposal;
mod remote_replica;
mod slow_followers;

use std::collections::{BTreeMap, BTreeSet};

use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};
use protocol::{ErrorCode, mutant};

use crate::partition::ReplicaState;
use crate::read::{bounds, readable_end};
use crate::waiters::{Purpose, Reached, Waiters, Watched};
use crate::{
    Context, Effect, Isolation, PartitionAssignment, ReadBounds, ReadableReplica, WaiterId,
    Waiting, Wake,
};

pub use acks::{AckCondition, Acks, Admission};
pub use follower_fetch::FollowerFetch;
pub use proposal::AlterPartitionAnswer;
pub use slow_followers::SlowFollower;

use handover::Handover;
use isr::IsrState;
use pacing::Pacing;
use remote_replica::RemoteReplica;

/// The state that only a leader has. The state is kept in memory, and is dropped when the
/// leadership ends.
#[derive(Debug)]
pub(crate) struct Leader {
    /// The first leader epoch since which this broker has led without interruption.
    since: LeaderEpoch,
    /// The log end offset at the start of the current leader epoch.
    epoch_start: Offset,
    /// The leader's view of each other replica, whether or not the replica is in the ISR.
    followers: BTreeMap<BrokerId, RemoteReplica>,
    isr: IsrState,
    pacing: Pacing,
    handover: Handover,
    /// The offset below which the caller has reported the local log as flushed to disk.
    synced: Offset,
    waiters: Waiters,
    /// The waiter id of each follower that was parked as idle (see `parked`). An entry can be
    /// stale, because the waiter may have been woken since.
    parked: BTreeMap<BrokerId, WaiterId>,
    next_proposal: u64,
}

impl Leader {
    /// Creates the leader state. `waiters` is the empty waiter set of the previous role, which is
    /// reused so that waiter ids stay unique.
    pub(crate) fn new(
        context: &Context<'_>,
        state: &ReplicaState,
        assignment: &PartitionAssignment,
        waiters: Waiters,
    ) -> Self {
        let mut leader = Self {
            since: assignment.leader_epoch,
            epoch_start: context.log.log_end_offset(),
            followers: BTreeMap::new(),
            isr: IsrState::committed(BTreeSet::new()),
            pacing: Pacing::default(),
            handover: Handover::new(assignment),
            synced: Offset::ZERO,
            next_proposal: waiters.next_id(),
            waiters,
            parked: BTreeMap::new(),
        };
        leader.assign_replicas(state.local, &assignment.replicas);
        leader
    }

    /// Starts a leader epoch, either when this broker becomes the leader or when it stays the
    /// leader in a new epoch.
    pub(crate) fn begin_epoch(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        assignment: &PartitionAssignment,
        effects: &mut Vec<Effect>,
    ) {
        self.epoch_start = context.log.log_end_offset();
        effects.push(Effect::AssignEpochStart {
            epoch: assignment.leader_epoch,
            start: self.epoch_start,
        });
        self.assign_replicas(state.local, &assignment.replicas);
        self.handover.on_assignment(context, assignment);
        self.isr = IsrState::committed(assignment.isr.clone());
        for (broker, follower) in &mut self.followers {
            let is_in_sync = assignment.isr.contains(broker);
            follower.begin_epoch(context.now.monotonic_ms, self.epoch_start, is_in_sync);
        }
        // The waiting fetches were sent in the previous epoch, so wake them to let their senders
        // learn of the new epoch (KIP-320).
        effects.extend(Effect::satisfy(self.waiters.take_fetches()));
        self.settle(context, state, effects);
    }

    /// Applies the replicas and the ISR of an assignment with a newer partition epoch, which also
    /// ends any pending proposal.
    pub(crate) fn on_newer_assignment(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        assignment: &PartitionAssignment,
        effects: &mut Vec<Effect>,
    ) {
        self.assign_replicas(state.local, &assignment.replicas);
        self.handover.on_assignment(context, assignment);
        self.commit_isr(context, assignment.isr.clone());
        self.settle(context, state, effects);
    }

    /// Applies an assignment whose partition epoch is already known, usually from an AlterPartition
    /// response. That response omits the replica list, which the controller also changes when a
    /// reassignment completes. A pending proposal that is based on this partition epoch stays
    /// pending.
    pub(crate) fn on_same_assignment(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        assignment: &PartitionAssignment,
        effects: &mut Vec<Effect>,
    ) {
        self.assign_replicas(state.local, &assignment.replicas);
        self.handover.on_assignment(context, assignment);
        self.isr.committed.clone_from(&assignment.isr);
        self.settle(context, state, effects);
    }

    /// Runs the timed work that is due: expires waiters, resends a pending ISR proposal, and
    /// proposes to remove lagging followers from the ISR.
    pub(crate) fn on_deadline(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        effects: &mut Vec<Effect>,
    ) {
        for id in self.waiters.take_expired(context.now.monotonic_ms) {
            effects.push(Effect::Wake(id, Wake::Expired));
        }
        self.retry_proposal(context, effects);
        self.propose_shrink(context, state, effects);
        self.settle(context, state, effects);
    }

    pub(crate) fn on_append(&mut self, acks: Acks, end: Offset, bytes: usize) {
        self.pacing.on_append(acks, end, bytes);
    }

    pub(crate) fn on_follower_skipped(&mut self, broker: BrokerId) {
        if let Some(follower) = self.followers.get_mut(&broker) {
            follower.on_skipped();
        }
    }

    /// Records that the local log is flushed to disk below `offset`, and wakes the waiters for that
    /// flush.
    pub(crate) fn on_synced(&mut self, offset: Offset, effects: &mut Vec<Effect>) {
        self.synced = self.synced.max(offset);
        while let Some((reached, _)) = self.waiters.take_reached(Watched::Synced, self.synced) {
            effects.push(Effect::Wake(reached.id, Wake::Satisfied));
        }
    }

    /// Ends the leader role and fails all waiters with `error`, because from now on the high
    /// watermark may cover another leader's records at the same offsets. Returns the emptied waiter
    /// set, which the next role reuses so that waiter ids and proposal ids stay unique.
    pub(crate) fn end(mut self, error: ErrorCode, effects: &mut Vec<Effect>) -> Waiters {
        self.waiters.count_from(self.next_proposal);
        mutant!(truncated_commits_are_acknowledged { return self.waiters });
        for id in self.waiters.take_all() {
            effects.push(Effect::Wake(id, Wake::Failed(error)));
        }
        self.waiters
    }

    /// Makes a fetch wait until the offset that limits the reader advances past `seen`. For a
    /// consumer, `isolation` selects the high watermark or the last stable offset. For a follower,
    /// `isolation` is `None` and the limit is the log end.
    pub(crate) fn await_bytes(
        &mut self,
        context: &Context<'_>,
        state: &ReplicaState,
        isolation: Option<Isolation>,
        seen: Offset,
        deadline_ms: u64,
    ) -> Waiting {
        let watched = Watched::of_reader(isolation);
        let bound = readable_end(context.log, state.high_watermark, isolation);
        self.await_offset(watched, bound, seen.next(), Purpose::Fetch, deadline_ms)
    }

    /// Registers a waiter for a consumer's idle partition in a fetch session. The waiter is woken
    /// when the high watermark or the log start offset moves past its value in `bounds`, which
    /// holds the offsets of the last response.
    pub(crate) fn park_client(&mut self, bounds: ReadBounds) -> WaiterId {
        self.waiters.park(Watched::HighWatermark, bounds)
    }

    /// Makes a DeleteRecords request wait until every live replica has deleted the records below
    /// `offset`.
    pub(crate) fn await_low_watermark(
        &mut self,
        context: &Context<'_>,
        offset: Offset,
        deadline_ms: u64,
    ) -> Waiting {
        let low = self.low_watermark(context);
        let purpose = Purpose::DeleteRecords;
        self.await_offset(Watched::LowWatermark, low, offset, purpose, deadline_ms)
    }

    pub(crate) fn cancel(&mut self, id: WaiterId) -> bool {
        self.waiters.remove(id)
    }

    /// Advances the high watermark as far as possible, and wakes the waiters that are now
    /// satisfied.
    pub(crate) fn settle(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        effects: &mut Vec<Effect>,
    ) {
        assert!(self.isr.committed.contains(&state.local), "the leader is in sync with itself");
        // Call `committed_offset` first, and read the log end afterward. A concurrent append may
        // finish between the two reads, and only this order guarantees that `committed` is not
        // above `log_end`.
        let mut committed = self.committed_offset(context);
        // For the same reason, look for volatile records only now, so that none is overlooked.
        if let Some(volatile) = self.first_endangered_offset(context, state) {
            committed = committed.min(volatile);
            effects.push(Effect::SyncRecords);
        }
        let log_end = context.log.log_end_offset();
        let moved = committed.max(context.log.log_start_offset());
        if moved > state.high_watermark {
            state.high_watermark = moved;
            self.pacing.on_committed(moved);
            effects.push(Effect::HighWatermarkMoved(moved));
        }
        assert!(
            state.high_watermark <= log_end,
            "the high watermark {} is inside the log, which ends at {log_end}",
            state.high_watermark
        );
        let bounds = bounds(context.log, state.high_watermark);
        self.wake(context, Watched::LowWatermark, self.low_watermark(context), effects);
        self.wake(context, Watched::HighWatermark, bounds.high_watermark, effects);
        self.wake(context, Watched::LastStableOffset, bounds.last_stable_offset, effects);
        self.wake(context, Watched::LogEnd, log_end, effects);
        effects.extend(Effect::satisfy(self.waiters.take_outdated(bounds.log_start_offset)));
        self.unpark_outside_isr(effects);
        self.settle_handover(context, state, effects);
    }

    /// Returns the in-sync followers whose log range includes `offset`, as candidates for a
    /// consumer to read from. Followers outside the ISR are excluded, because they and their
    /// consumers might lag indefinitely.
    pub(crate) fn readable_replicas(&self, offset: Offset) -> Vec<ReadableReplica> {
        let in_sync = self.followers.iter().filter(|(id, _)| self.isr.committed.contains(id));
        let readable = in_sync.filter_map(|(broker, follower)| {
            let (start, end) = (follower.log_start_offset?, follower.log_end_offset?);
            let last_caught_up_ms = follower.last_caught_up_ms();
            (start..=end).contains(&offset).then_some(ReadableReplica {
                broker: *broker,
                log_end_offset: end,
                last_caught_up_ms,
            })
        });
        readable.collect()
    }

    /// Returns the low watermark, which is the lowest log start offset among the live replicas.
    pub(crate) fn low_watermark(&self, context: &Context<'_>) -> Offset {
        let mut low = context.log.log_start_offset();
        for (broker, follower) in &self.followers {
            let state = context.brokers.state_of(*broker);
            if state.is_some_and(|state| state.is_alive()) {
                // A follower that has not fetched in this leader epoch may still have all records,
                // so its unknown log start offset counts as -1.
                low = low.min(follower.log_start_offset.unwrap_or(Offset(-1)));
            }
        }
        low
    }

    /// Returns the lowest log end among the followers that have fetched in this leader epoch
    /// and since `then_ms`.
    pub(crate) fn lowest_end_since(&self, then_ms: u64) -> Option<Offset> {
        mutant!(tombstones_expire_during_copies { return None });
        let recent = self.followers.values().filter(|it| it.has_fetched_since(then_ms));
        recent.filter_map(|follower| follower.log_end_offset).min()
    }

    /// Returns the time at which [`Leader::on_deadline`] must be called next.
    pub(crate) fn next_deadline_ms(&self, context: &Context<'_>) -> Option<u64> {
        let now_ms = context.now.monotonic_ms;
        let retry = self.isr.pending.as_ref().and_then(|pending| pending.retry_at_ms);
        let log_end = context.log.log_end_offset();
        let lags = self.followers.iter().filter_map(|(broker, follower)| {
            let lag = follower.falls_behind_ms(log_end, context.replica_lag_time_max_ms)?;
            let is_to_shrink = self.isr.pending.is_none() && self.isr.committed.contains(broker);
            if is_to_shrink {
                return Some(lag.max(self.isr.quiet_until_ms));
            }
            // The follower cannot be removed from the ISR now, but it may hold back the high
            // watermark until it stops counting as caught up. Check again at that time.
            (lag > now_ms).then_some(lag)
        });
        let others = [self.waiters.next_deadline_ms(), retry];
        lags.chain(others.into_iter().flatten()).min()
    }

    /// Returns whether the high watermark has reached the start of this leader's epoch. Until then,
    /// the high watermark may be lower than an offset that the previous leader has already returned
    /// to clients (KIP-207).
    pub(crate) fn knows_latest_offset(&self, state: &ReplicaState) -> bool {
        state.high_watermark >= self.epoch_start
    }

    /// Returns whether the ISR has at least one follower, and no follower in the ISR has fetched
    /// since `then_ms`.
    pub(crate) fn is_deserted_since(&self, then_ms: u64) -> bool {
        let in_sync = self.followers.iter().filter(|(id, _)| self.isr.committed.contains(id));
        let mut fetched = in_sync.map(|(_, it)| it.has_fetched_since(then_ms)).peekable();
        fetched.peek().is_some() && !fetched.any(|has_fetched| has_fetched)
    }

    /// Returns whether the fetches after `then_ms` prove that no other leader had committed records
    /// by that time. The proof holds if the followers that have not fetched since are fewer than
    /// `min.insync.replicas`, or if none of those followers could have been elected.
    pub(crate) fn is_confirmed_after(&self, context: &Context<'_>, then_ms: u64) -> bool {
        mutant!(replaced_coordinators_serve_offsets { return true });
        let mut silent = self.followers.iter().filter(|(_, follower)| {
            follower.log_end_offset.is_none() || !follower.has_fetched_since(then_ms + 1)
        });
        let minimum = self.min_insync_replicas(context);
        // While the ISR is smaller than `min.insync.replicas`, replicas outside the ISR can be
        // elected too (KIP-966).
        let is_electable = |id| self.isr.may_contain(id) || self.isr.committed.len() < minimum;
        silent.clone().count() < minimum || !silent.any(|(id, _)| is_electable(*id))
    }

    pub(crate) const fn committed_isr(&self) -> &BTreeSet<BrokerId> {
        &self.isr.committed
    }

    /// Applies an ISR that the controller has committed within the current leader epoch, and ends
    /// any pending proposal.
    fn commit_isr(&mut self, context: &Context<'_>, isr: BTreeSet<BrokerId>) {
        for (broker, follower) in &mut self.followers {
            match (self.isr.committed.contains(broker), isr.contains(broker)) {
                // The follower has left the ISR, for example because it is slow or its log
                // directory has failed. Forget that it was caught up, so that it does not hold back
                // the high watermark until it catches up again.
                (true, false) => follower.forget_caught_up(),
                (false, true) => follower.on_joined(context.now.monotonic_ms),
                _ => {}
            }
        }
        self.isr = IsrState::committed(isr);
    }

    fn assign_replicas(&mut self, local: BrokerId, replicas: &BTreeSet<BrokerId>) {
        self.followers.retain(|broker, _| replicas.contains(broker));
        for broker in replicas.iter().filter(|broker| **broker != local) {
            self.followers.entry(*broker).or_default();
        }
    }

    fn await_offset(
        &mut self,
        watched: Watched,
        current: Offset,
        awaited: Offset,
        purpose: Purpose,
        deadline_ms: u64,
    ) -> Waiting {
        if current >= awaited {
            return Waiting::Ready;
        }
        Waiting::Until(self.waiters.add(watched, awaited, purpose, deadline_ms))
    }

    fn wake(
        &mut self,
        context: &Context<'_>,
        watched: Watched,
        offset: Offset,
        effects: &mut Vec<Effect>,
    ) {
        while let Some((reached, deadline_ms)) = self.waiters.take_reached(watched, offset) {
            if let Some(wake) = self.satisfy(context, reached, deadline_ms) {
                effects.push(Effect::Wake(reached.id, wake));
            }
        }
    }

    /// Returns the result for a waiter whose offset is reached. Returns `None` if the waiter is a
    /// produce request that must now wait for the local flush.
    fn satisfy(
        &mut self,
        context: &Context<'_>,
        reached: Reached,
        deadline_ms: u64,
    ) -> Option<Wake> {
        let Purpose::Ack { then_synced } = reached.purpose else {
            return Some(Wake::Satisfied);
        };
        if self.isr.maximal_count() < self.min_insync_replicas(context) {
            return Some(Wake::Failed(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND));
        }
        if then_synced && self.synced < reached.offset {
            self.waiters.wait_on(reached, Watched::Synced, deadline_ms);
            return None;
        }
        Some(Wake::Satisfied)
    }

    /// Returns the offset up to which the high watermark may advance: the lowest log end among the
    /// replicas that commits wait for. Returns 0 while the ISR is smaller than
    /// `min.insync.replicas`.
    fn committed_offset(&self, context: &Context<'_>) -> Offset {
        if self.isr.committed.len() < self.min_insync_replicas(context) {
            return Offset::ZERO;
        }
        let own_end = context.log.committable_end_offset();
        let counted = self.followers.iter();
        let counted = counted.filter(|(broker, _)| self.is_waited_for(context, **broker));
        let ends = counted.map(|(_, follower)| follower.log_end_offset.unwrap_or(Offset::ZERO));
        ends.fold(own_end, Offset::min)
    }

    /// Returns the offset of the first record that a power failure of this machine alone could
    /// lose. A follower that is only proposed for the ISR does not count, because the controller
    /// might not elect that follower.
    fn first_endangered_offset(
        &self,
        context: &Context<'_>,
        state: &ReplicaState,
    ) -> Option<Offset> {
        mutant!(sole_copies_are_committed_without_fsync { return None });
        match self.isr.committed.len() == 1 || self.handover.sole_target == Some(state.local) {
            true => context.log.first_volatile_offset(),
            false => None,
        }
    }

    /// Returns whether the high watermark waits for `broker`. That is the case if the replica is in
    /// the committed or the proposed ISR, is about to join the ISR, or has been offered the
    /// leadership.
    pub(crate) fn is_waited_for(&self, context: &Context<'_>, broker: BrokerId) -> bool {
        let is_about_to_join =
            |follower: &RemoteReplica| self.is_about_to_join(context, broker, follower);
        self.isr.may_contain(broker)
            || context.successors.contains(&broker)
            || self.followers.get(&broker).is_some_and(is_about_to_join)
    }

    /// Returns whether a follower outside the ISR is caught up and eligible to join. Commits wait
    /// for such a follower, because it may join at its next fetch and must then have all committed
    /// records.
    fn is_about_to_join(
        &self,
        context: &Context<'_>,
        broker: BrokerId,
        follower: &RemoteReplica,
    ) -> bool {
        let log_end = context.log.log_end_offset();
        let (now_ms, lag_max_ms) = (context.now.monotonic_ms, context.replica_lag_time_max_ms);
        let is_caught_up = follower.is_caught_up(log_end, now_ms, lag_max_ms);
        mutant!(replicas_that_may_not_join_are_waited_for { return is_caught_up });
        is_caught_up && is_eligible(context, broker, follower)
    }

    fn min_insync_replicas(&self, context: &Context<'_>) -> usize {
        context.min_insync_replicas.min(self.followers.len() + 1)
    }
}

/// Returns whether the controller would admit the follower to the ISR (KIP-841, KIP-903). The
/// broker must be neither fenced nor shutting down, and its last fetch must have carried either its
/// currently registered broker epoch or no broker epoch.
fn is_eligible(context: &Context<'_>, broker: BrokerId, follower: &RemoteReplica) -> bool {
    let Some(state) = context.brokers.state_of(broker) else {
        return false;
    };
    let is_same_incarnation = follower
        .broker_epoch
        .is_some_and(|epoch| epoch == BrokerEpoch::NONE || epoch == state.epoch);
    mutant!(restarted_replicas_join_the_isr: is_same_incarnation = true);
    state.is_alive() && !state.is_in_controlled_shutdown && is_same_incarnation
}
