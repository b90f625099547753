//! A broker that leads the partition.
//!
//! Not the job of this module: becoming something else, and whose epochs are stale: that is
//! [`crate::Partition`]'s.
//!
//! Invariants:
//! - The high watermark moves to the lowest log end of the maximal in-sync replicas and of those
//!   that are caught up and may join; it does not move while fewer than `min.insync.replicas` are
//!   in sync (KIP-966), and never back. Of the leader's own log counts what it may show.
//! - Every event ends with `settle`, so no waiter is left behind that could go.

mod acks;
mod follower_fetch;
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

use isr::IsrState;
use pacing::Pacing;
use remote_replica::RemoteReplica;

/// The state that only a leader has. All of it is soft: lost with leadership.
#[derive(Debug)]
pub(crate) struct Leader {
    /// The first epoch of this unbroken leadership.
    since: LeaderEpoch,
    /// The log end when the current epoch began.
    epoch_start: Offset,
    /// The other replicas.
    followers: BTreeMap<BrokerId, RemoteReplica>,
    isr: IsrState,
    pacing: Pacing,
    /// Records below are on disk, as far as the shell has told.
    synced: Offset,
    waiters: Waiters,
    /// The waiter of each follower that was parked; it may have been woken since.
    parked: BTreeMap<BrokerId, WaiterId>,
    next_proposal: u64,
}

impl Leader {
    /// Begins to lead. `waiters` come from the role before, for their numbers.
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
            synced: Offset::ZERO,
            next_proposal: waiters.next_id(),
            waiters,
            parked: BTreeMap::new(),
        };
        leader.assign_replicas(state.local, &assignment.replicas);
        leader
    }

    /// Begins a leader epoch, the first one or a further one without a break.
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
        self.isr = IsrState::committed(assignment.isr.clone());
        for (broker, follower) in &mut self.followers {
            let is_in_sync = assignment.isr.contains(broker);
            follower.begin_epoch(context.now.monotonic_ms, self.epoch_start, is_in_sync);
        }
        // Those who fetch did so under the epoch before; they must be told (KIP-320).
        effects.extend(Effect::satisfy(self.waiters.take_fetches()));
        self.settle(context, state, effects);
    }

    /// Takes the assignment and in-sync replicas of a newer partition epoch.
    pub(crate) fn on_newer_assignment(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        assignment: &PartitionAssignment,
        effects: &mut Vec<Effect>,
    ) {
        self.assign_replicas(state.local, &assignment.replicas);
        self.commit_isr(context, assignment.isr.clone());
        self.settle(context, state, effects);
    }

    /// Takes what an AlterPartition answer of the same partition epoch did not tell: the replicas,
    /// which the controller changes along when a reassignment completes. A proposal that is based
    /// on this epoch stays open.
    pub(crate) fn on_same_assignment(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        assignment: &PartitionAssignment,
        effects: &mut Vec<Effect>,
    ) {
        self.assign_replicas(state.local, &assignment.replicas);
        self.isr.committed.clone_from(&assignment.isr);
        self.settle(context, state, effects);
    }

    /// Does what is due by now.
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

    /// Notes that records below `offset` are on disk.
    pub(crate) fn on_synced(&mut self, offset: Offset, effects: &mut Vec<Effect>) {
        self.synced = self.synced.max(offset);
        while let Some((reached, _)) = self.waiters.take_reached(Watched::Synced, self.synced) {
            effects.push(Effect::Wake(reached.id, Wake::Satisfied));
        }
    }

    /// Fails everybody who waits, because the broker does not lead any more: from now on the high
    /// watermark is about another leader's records. The next role counts waiters and proposals on
    /// from the waiters returned, of whom there are none.
    pub(crate) fn end(mut self, error: ErrorCode, effects: &mut Vec<Effect>) -> Waiters {
        self.waiters.count_from(self.next_proposal);
        mutant!(truncated_commits_are_acknowledged { return self.waiters });
        for id in self.waiters.take_all() {
            effects.push(Effect::Wake(id, Wake::Failed(error)));
        }
        self.waiters
    }

    /// Waits for the bound of `isolation` to pass `seen`; none stands for the log end, a replica's
    /// bound.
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

    /// Parks a client's fetch whose last response had `bounds`.
    pub(crate) fn park_client(&mut self, bounds: ReadBounds) -> WaiterId {
        self.waiters.park(Watched::HighWatermark, bounds)
    }

    /// Waits for every live replica to have deleted the records below `offset`.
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

    /// Moves the high watermark as far as it goes, and wakes who waited for what is reached now.
    pub(crate) fn settle(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        effects: &mut Vec<Effect>,
    ) {
        assert!(self.isr.committed.contains(&state.local), "the leader is in sync with itself");
        // In this order: an append may end in between, and what is committed is in the log.
        let committed = self.committed_offset(context);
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
    }

    /// The in-sync followers that have what is at `offset`. Others might lag behind for good, and
    /// their readers with them.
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

    /// The lowest log start offset of all live replicas.
    pub(crate) fn low_watermark(&self, context: &Context<'_>) -> Offset {
        let mut low = context.log.log_start_offset();
        for (broker, follower) in &self.followers {
            let state = context.brokers.state_of(*broker);
            if state.is_some_and(|state| state.is_alive()) {
                // One that has not fetched yet may still have everything.
                low = low.min(follower.log_start_offset.unwrap_or(Offset(-1)));
            }
        }
        low
    }

    /// The latest time to call [`Leader::on_deadline`].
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
            // It may hold back the high watermark until then.
            (lag > now_ms).then_some(lag)
        });
        let others = [self.waiters.next_deadline_ms(), retry];
        lags.chain(others.into_iter().flatten()).min()
    }

    /// Whether the high watermark has reached the start of the epoch: before that, it may be lower
    /// than what the leader before has shown to clients (KIP-207).
    pub(crate) fn knows_latest_offset(&self, state: &ReplicaState) -> bool {
        state.high_watermark >= self.epoch_start
    }

    /// Whether there are other replicas in sync, and none of them has fetched since then.
    pub(crate) fn is_deserted_since(&self, then_ms: u64) -> bool {
        let in_sync = self.followers.iter().filter(|(id, _)| self.isr.committed.contains(id));
        let mut fetched = in_sync.map(|(_, it)| it.has_fetched_since(then_ms)).peekable();
        fetched.peek().is_some() && !fetched.any(|has_fetched| has_fetched)
    }

    /// Whether the fetches after `then_ms` rule out that another leader had committed records: the
    /// silent followers are too few to commit, or none of them can be elected.
    pub(crate) fn is_confirmed_after(&self, context: &Context<'_>, then_ms: u64) -> bool {
        mutant!(replaced_coordinators_serve_offsets { return true });
        let mut silent = self.followers.iter().filter(|(_, follower)| {
            follower.log_end_offset.is_none() || !follower.has_fetched_since(then_ms + 1)
        });
        let minimum = self.min_insync_replicas(context);
        // Below the minimum, replicas outside the ISR are eligible too (KIP-966).
        let is_electable = |id| self.isr.may_contain(id) || self.isr.committed.len() < minimum;
        silent.clone().count() < minimum || !silent.any(|(id, _)| is_electable(*id))
    }

    pub(crate) const fn committed_isr(&self) -> &BTreeSet<BrokerId> {
        &self.isr.committed
    }

    /// Takes an ISR that the controller has committed within the leader epoch.
    fn commit_isr(&mut self, context: &Context<'_>, isr: BTreeSet<BrokerId>) {
        for (broker, follower) in &mut self.followers {
            match (self.isr.committed.contains(broker), isr.contains(broker)) {
                // The follower may be slow, or its log directory may have failed. It holds nothing
                // back until it has caught up again.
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

    /// The result for a waiter whose offset is reached; none if it goes on waiting for the disk.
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

    /// The offset below which every replica that counts has everything.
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

    /// Whether records are committed only when this replica has them.
    pub(crate) fn is_waited_for(&self, context: &Context<'_>, broker: BrokerId) -> bool {
        let is_about_to_join =
            |follower: &RemoteReplica| self.is_about_to_join(context, broker, follower);
        self.isr.may_contain(broker)
            || context.successors.contains(&broker)
            || self.followers.get(&broker).is_some_and(is_about_to_join)
    }

    /// Whether to wait for a replica that is not in sync yet, because it will be at its next fetch,
    /// and then must not lack what was committed in between.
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

/// Whether the controller would let the replica into the in-sync set (KIP-841, KIP-903): it is
/// neither fenced nor shutting down, and fetched in the incarnation that is registered.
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
