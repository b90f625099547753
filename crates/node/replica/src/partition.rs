//! The partition: which role this broker has in it, and the transitions between roles.
//!
//! ```text
//!              we lead                    another leads, or nobody
//!   Offline ────────────▶ Leader ◀───────────────────────▶ Follower ◀──── Offline
//!   any ──── log dir failed, deleted, or not a replica any more ────▶ Offline
//! ```
//!
//! Not the job of this module: what a role does; see `leader` and `follower`.
//!
//! Invariants:
//! - Neither leader epoch nor partition epoch goes back.
//! - All that waits belongs to a role, and fails when it ends. At a follower only clients wait, for
//!   records.

use std::collections::BTreeSet;

use protocol::ids::{BrokerId, LeaderEpoch, Offset, PartitionEpoch};
use protocol::{ErrorCode, mutant};

use crate::follower::{Follower, Membership};
use crate::leader::Leader;
use crate::read::{bounds, check_epoch, divergence, readable_end};
use crate::waiters::Waiters;
use crate::{
    AckCondition, Acks, Admission, AlterPartitionAnswer, AppendInDoubt, AppendOutcome, ClientRead,
    Context, Effect, EpochEnd, FollowerFetch, InvalidAssignment, Isolation, LeaderAnswer,
    LeaderOffsets, LogView, NextFetch, PartitionAssignment, ProposalId, Read, ReadBounds,
    ReadableReplica, SlowFollower, WaiterId, Waiting,
};

/// One partition on this broker.
#[derive(Debug)]
pub struct Partition {
    state: ReplicaState,
    role: Role,
    /// The waiters of the next role. Nobody waits between two roles, but numbers go on: no id of
    /// an earlier leadership comes again.
    waiters: Waiters,
}

/// State that every role has.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ReplicaState {
    pub(crate) local: BrokerId,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) partition_epoch: PartitionEpoch,
    /// Written to a checkpoint now and then; records below it are committed.
    pub(crate) high_watermark: Offset,
}

#[derive(Debug)]
enum Role {
    Leader(Leader),
    Follower(Follower),
    Offline(OfflineReason),
}

/// Reasons why a broker takes no part in a partition that it has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OfflineReason {
    /// No assignment has come yet, or the log does not follow the last one yet.
    NotAssigned,
    /// Its log directory failed.
    LogDirectoryFailed,
    /// The topic was deleted, or the replica was taken away.
    Deleted,
}

/// An answer to a request, and what is to be done besides.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Handled<T> {
    pub answer: Result<T, ErrorCode>,
    pub effects: Vec<Effect>,
}

impl Partition {
    /// A partition without a role. `high_watermark` comes from the checkpoint; it may be too low.
    pub fn new(local: BrokerId, high_watermark: Offset) -> Self {
        Self {
            state: ReplicaState {
                local,
                leader_epoch: LeaderEpoch::NONE,
                partition_epoch: PartitionEpoch(-1),
                high_watermark,
            },
            role: Role::Offline(OfflineReason::NotAssigned),
            waiters: Waiters::default(),
        }
    }

    /// Takes what the metadata says of the partition. An assignment that is older than what is
    /// known changes nothing, and neither does one that is known.
    pub fn apply(
        &mut self,
        context: &Context<'_>,
        assignment: &PartitionAssignment,
    ) -> Result<Vec<Effect>, InvalidAssignment> {
        assignment.check()?;
        let state = self.state;
        let mut effects = Vec::new();
        let is_stale = assignment.partition_epoch < state.partition_epoch
            || assignment.leader_epoch < state.leader_epoch;
        if is_stale {
            return Ok(effects);
        }
        if !assignment.replicas.contains(&state.local) {
            self.note_epochs(assignment);
            return Ok(self.take_offline(OfflineReason::Deleted));
        }
        let is_new_epoch =
            assignment.leader_epoch > state.leader_epoch || matches!(self.role, Role::Offline(_));
        let is_newer = assignment.partition_epoch > state.partition_epoch;
        self.note_epochs(assignment);
        if is_new_epoch {
            self.state.bound_by(context.log);
            self.begin_epoch(context, assignment, &mut effects);
        } else if let Role::Leader(leader) = &mut self.role {
            let state = &mut self.state;
            if is_newer {
                leader.on_newer_assignment(context, state, assignment, &mut effects);
            } else {
                leader.on_same_assignment(context, state, assignment, &mut effects);
            }
        } else if let Role::Follower(follower) = &mut self.role {
            follower.on_assignment(&self.state, assignment, &mut effects);
        }
        Ok(effects)
    }

    /// Gives up the role and answers all waiters.
    pub fn take_offline(&mut self, reason: OfflineReason) -> Vec<Effect> {
        let mut effects = Vec::new();
        match std::mem::replace(&mut self.role, Role::Offline(reason)) {
            Role::Leader(leader) => self.waiters = leader.end(reason.error(), &mut effects),
            Role::Follower(follower) => {
                self.waiters = follower.end(reason.error(), &mut effects);
                effects.push(Effect::StopFetching);
            }
            Role::Offline(_) => {}
        }
        effects
    }

    /// Gives up the role because another leader epoch has begun, before the log can follow.
    /// [`Partition::apply`] tells what the epoch brings.
    pub fn end_epoch(&mut self, next: LeaderEpoch) -> Vec<Effect> {
        self.state.leader_epoch = self.state.leader_epoch.max(next);
        self.take_offline(OfflineReason::NotAssigned)
    }

    /// Something moved that the partition only looks at: the log grew by a leader's append, its
    /// start moved up, a transaction ended, or brokers came, went or were fenced.
    pub fn on_moved(&mut self, context: &Context<'_>) -> Vec<Effect> {
        let mut effects = Vec::new();
        match &mut self.role {
            Role::Leader(leader) => leader.settle(context, &mut self.state, &mut effects),
            Role::Follower(follower) => follower.on_moved(context, &mut effects),
            Role::Offline(_) => {}
        }
        effects
    }

    /// Notes the size of a leader's append that ends at `end`, before [`Partition::on_moved`].
    pub fn on_append(&mut self, admission: Admission, end: Offset, bytes: usize) {
        if let Role::Leader(leader) = &mut self.role {
            leader.on_append(admission.acks, end, bytes);
        }
    }

    /// Notes that the response to a follower's fetch has no room for this partition's records.
    pub fn on_follower_skipped(&mut self, broker: BrokerId) {
        if let Role::Leader(leader) = &mut self.role {
            leader.on_follower_skipped(broker);
        }
    }

    /// Records below `offset` are on this broker's disk.
    pub fn on_synced(&mut self, offset: Offset) -> Vec<Effect> {
        let mut effects = Vec::new();
        if let Role::Leader(leader) = &mut self.role {
            leader.on_synced(offset, &mut effects);
        }
        effects
    }

    /// Does what is due: expires waiters, leaves slow followers out, asks the controller again.
    pub fn on_deadline(&mut self, context: &Context<'_>) -> Vec<Effect> {
        let mut effects = Vec::new();
        match &mut self.role {
            Role::Leader(leader) => leader.on_deadline(context, &mut self.state, &mut effects),
            Role::Follower(follower) => {
                follower.on_deadline(context.now.monotonic_ms, &mut effects);
            }
            Role::Offline(_) => {}
        }
        effects
    }

    /// Answers a follower's fetch, and notes how far the follower has got.
    pub fn on_follower_fetch(
        &mut self,
        context: &Context<'_>,
        fetch: &FollowerFetch,
    ) -> Handled<Read> {
        let mut effects = Vec::new();
        let epoch = Some(fetch.current_leader_epoch);
        mutant!(fetches_of_earlier_epochs_count: epoch = None);
        let answer = self.check_request(epoch).and_then(|()| match &mut self.role {
            Role::Leader(leader) => {
                leader.on_follower_fetch(context, &mut self.state, fetch, &mut effects)
            }
            _ => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        });
        Handled { answer, effects }
    }

    /// Answers a fetch again that [`Partition::on_follower_fetch`] has noted: one that has waited
    /// since, and says nothing new of the follower.
    pub fn read_for_follower(
        &self,
        context: &Context<'_>,
        fetch: &FollowerFetch,
    ) -> Result<Read, ErrorCode> {
        self.check_request(Some(fetch.current_leader_epoch))?;
        self.leader()?.read_for_follower(context, &self.state, fetch)
    }

    /// Takes the controller's answer to an [`Effect::AlterPartition`]; a request that was lost
    /// counts as [`ErrorCode::NETWORK_EXCEPTION`].
    pub fn on_alter_partition_answer(
        &mut self,
        context: &Context<'_>,
        proposal: ProposalId,
        answer: Result<AlterPartitionAnswer, ErrorCode>,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        if let Role::Leader(leader) = &mut self.role {
            let state = &mut self.state;
            leader.on_alter_partition_answer(context, state, proposal, answer, &mut effects);
        }
        effects
    }

    /// Waits until an append may be acknowledged. Only after [`Partition::on_moved`] for the
    /// append.
    pub fn await_ack(
        &mut self,
        context: &Context<'_>,
        admission: Admission,
        condition: AckCondition,
    ) -> Result<Waiting, ErrorCode> {
        let state = self.state;
        self.leader_mut()?.await_ack(context, &state, admission, condition)
    }

    /// Waits for records behind `seen`, the bound up to which the reader has looked; the bound is
    /// the log end for a replica (no isolation). `deadline_ms` is on the monotonic clock.
    pub fn await_bytes(
        &mut self,
        context: &Context<'_>,
        isolation: Option<Isolation>,
        seen: Offset,
        deadline_ms: u64,
    ) -> Result<Waiting, ErrorCode> {
        let state = self.state;
        match (&mut self.role, isolation) {
            (Role::Follower(follower), Some(isolation)) => {
                Ok(follower.await_bytes(context, &state, isolation, seen, deadline_ms))
            }
            _ => {
                let leader = self.leader_mut()?;
                Ok(leader.await_bytes(context, &state, isolation, seen, deadline_ms))
            }
        }
    }

    /// Parks a client's fetch that found nothing and whose response had `sent`: the waiter is woken
    /// as soon as the same fetch could get another response. None if it could already.
    pub fn park_client(
        &mut self,
        context: &Context<'_>,
        read: &ClientRead,
        sent: ReadBounds,
    ) -> Option<WaiterId> {
        let is_unchanged = matches!(
            self.read(context, read),
            Ok(Read::Records { bounds, .. }) if bounds == sent
        );
        if !is_unchanged || read.fetch_offset < sent.high_watermark {
            return None;
        }
        match &mut self.role {
            Role::Leader(leader) => Some(leader.park_client(sent)),
            Role::Follower(follower) => Some(follower.park_client(sent)),
            Role::Offline(_) => None,
        }
    }

    /// Parks a follower's fetch, like [`Partition::park_client`]. From now on the follower's
    /// session tells that it is alive, by [`Partition::on_session_fetch`].
    pub fn park_follower(
        &mut self,
        context: &Context<'_>,
        fetch: &FollowerFetch,
        sent: ReadBounds,
    ) -> Option<WaiterId> {
        match self.read_for_follower(context, fetch) {
            Ok(Read::Records { end_offset, bounds }) if bounds == sent => {
                self.leader_mut().ok()?.park_follower(fetch, end_offset, sent)
            }
            _ => None,
        }
    }

    /// Notes the time of the latest request of the session in which a follower is parked.
    pub fn on_session_fetch(&mut self, waiter: WaiterId, at_ms: u64) {
        if let Role::Leader(leader) = &mut self.role {
            leader.on_session_fetch(waiter, at_ms);
        }
    }

    /// Waits until every live replica has deleted the records below `offset`.
    pub fn await_low_watermark(
        &mut self,
        context: &Context<'_>,
        offset: Offset,
        deadline_ms: u64,
    ) -> Result<Waiting, ErrorCode> {
        let leader = self.leader_mut()?;
        Ok(leader.await_low_watermark(context, offset, deadline_ms))
    }

    /// Removes a waiter that is not needed any more, and returns whether it was there.
    pub fn cancel(&mut self, id: WaiterId) -> bool {
        match &mut self.role {
            Role::Leader(leader) => leader.cancel(id),
            Role::Follower(follower) => follower.cancel(id),
            Role::Offline(_) => false,
        }
    }

    /// Takes the leader's answer to a fetch.
    pub fn on_leader_answer(
        &mut self,
        context: &Context<'_>,
        answer: &LeaderAnswer,
    ) -> Vec<Effect> {
        self.as_follower(|follower, state, effects| {
            follower.on_leader_answer(context, state, answer, effects);
        })
    }

    /// The records of the last answer are in the log, or were refused by it.
    pub fn on_append_ended(&mut self, context: &Context<'_>) -> Vec<Effect> {
        self.as_follower(|follower, state, effects| {
            follower.on_append_ended(context, state, effects);
        })
    }

    /// Has the log copied from the beginning, instead of appending the records of the last answer.
    /// Only for a replica that is in neither the ISR nor the ELR.
    pub(crate) fn start_over(&mut self, context: &Context<'_>) -> Vec<Effect> {
        self.as_follower(|follower, state, effects| follower.start_over(context, state, effects))
    }

    /// The log is truncated as the last effect asked.
    pub fn on_truncated(&mut self, context: &Context<'_>) -> Vec<Effect> {
        self.as_follower(|follower, state, effects| follower.on_truncated(context, state, effects))
    }

    /// Takes the result of [`Effect::ReadTier`] in `epoch`: the offset at which the log can
    /// continue, if one was found. Returns whether the log is to start over there; then call
    /// [`Self::on_truncated`].
    pub fn on_tier_read(
        &mut self,
        context: &Context<'_>,
        epoch: LeaderEpoch,
        end: Option<Offset>,
    ) -> bool {
        match &mut self.role {
            Role::Follower(follower) if epoch == self.state.leader_epoch => {
                follower.on_tier_read(context, &self.state, end)
            }
            _ => false,
        }
    }

    /// Takes the leader's answer to [`Effect::AskLeaderOffsets`].
    pub fn on_leader_offsets(
        &mut self,
        context: &Context<'_>,
        answer: Result<LeaderOffsets, ErrorCode>,
    ) -> Vec<Effect> {
        self.as_follower(|follower, state, effects| {
            follower.on_leader_offsets(context, state, answer, effects);
        })
    }

    /// Whether a producer may append, and in which epoch.
    pub fn admit(&self, context: &Context<'_>, acks: Acks) -> Result<Admission, ErrorCode> {
        self.leader()?.admit(context, &self.state, acks)
    }

    /// The outcome of an append that this broker made as leader, whatever its role is now.
    pub fn outcome_of(&self, context: &Context<'_>, append: AppendInDoubt) -> AppendOutcome {
        let has_leader = match &self.role {
            Role::Leader(_) | Role::Offline(OfflineReason::NotAssigned) => true,
            Role::Follower(follower) => follower.has_leader(),
            Role::Offline(_) => false,
        };
        let broker = context.brokers.state_of(self.state.local);
        let is_running = broker.is_some_and(|broker| !broker.is_in_controlled_shutdown);
        append.outcome(context.log, self.state.high_watermark, has_leader && is_running)
    }

    /// Up to where a consumer may read, or where its log parts from this one.
    pub fn read(&self, context: &Context<'_>, read: &ClientRead) -> Result<Read, ErrorCode> {
        self.check_request(read.current_leader_epoch)?;
        let is_served_here = matches!(&self.role, Role::Follower(follower)
            if read.from_follower && (read.is_repair || follower.serves_consumers()));
        if !is_served_here {
            self.leader()?;
        }
        let bounds = bounds(context.log, self.state.high_watermark);
        let parts_at = divergence(context.log, read.fetch_offset, read.last_fetched_epoch);
        let parts_at = parts_at.map_err(|error| match self.role {
            // Only the leader knows what is out of range. Clients that read from a follower on
            // purpose ask it after this error. One that names no epoch may take this replica for
            // the leader, and would give up its position.
            Role::Follower(_) if read.current_leader_epoch.is_none() && !read.is_repair => {
                ErrorCode::NOT_LEADER_OR_FOLLOWER
            }
            _ => error,
        })?;
        if let Some(end) = parts_at {
            return Ok(Read::Diverging { end, bounds });
        }
        let end_offset = bounds.end(read.isolation);
        Ok(Read::Records { end_offset, bounds })
    }

    /// The replicas that a client could read from at `offset` instead of this one; none if it does
    /// not lead.
    pub fn readable_replicas(&self, offset: Offset) -> Vec<ReadableReplica> {
        self.leader().map_or_else(|_| Vec::new(), |leader| leader.readable_replicas(offset))
    }

    /// The log start offset, as ListOffsets answers it for the earliest record.
    pub fn earliest_offset(
        &self,
        context: &Context<'_>,
        current_leader_epoch: Option<LeaderEpoch>,
    ) -> Result<Offset, ErrorCode> {
        self.check_request(current_leader_epoch)?;
        self.leader()?;
        Ok(context.log.log_start_offset())
    }

    /// The latest offset, as ListOffsets answers it (KIP-207); without isolation a replica asks,
    /// and gets the log end.
    pub fn latest_offset(
        &self,
        context: &Context<'_>,
        current_leader_epoch: Option<LeaderEpoch>,
        isolation: Option<Isolation>,
    ) -> Result<Offset, ErrorCode> {
        self.check_request(current_leader_epoch)?;
        let knows = self.leader()?.knows_latest_offset(&self.state);
        if isolation.is_some() && !knows {
            return Err(ErrorCode::OFFSET_NOT_AVAILABLE);
        }
        Ok(readable_end(context.log, self.state.high_watermark, isolation))
    }

    /// Whether a look-up by timestamp that came to `found` may be answered (none: nothing found). A
    /// record that is not readable yet counts as not found, once the epoch's start is committed.
    pub fn offset_for_timestamp(
        &self,
        context: &Context<'_>,
        current_leader_epoch: Option<LeaderEpoch>,
        isolation: Option<Isolation>,
        found: Option<Offset>,
    ) -> Result<Option<Offset>, ErrorCode> {
        self.check_request(current_leader_epoch)?;
        let knows = self.leader()?.knows_latest_offset(&self.state);
        let readable_end = readable_end(context.log, self.state.high_watermark, isolation);
        match found.filter(|found| *found < readable_end) {
            None if isolation.is_some() && !knows => Err(ErrorCode::OFFSET_NOT_AVAILABLE),
            found => Ok(found),
        }
    }

    /// The end of an epoch, as OffsetForLeaderEpoch answers it; none is Kafka's undefined answer.
    pub fn end_offset_of(
        &self,
        context: &Context<'_>,
        current_leader_epoch: Option<LeaderEpoch>,
        epoch: LeaderEpoch,
    ) -> Result<Option<EpochEnd>, ErrorCode> {
        self.check_request(current_leader_epoch)?;
        self.leader()?;
        Ok(context.log.end_offset_of(epoch))
    }

    /// Below which offset DeleteRecords may delete; none asks for the high watermark.
    pub fn delete_records_target(&self, offset: Option<Offset>) -> Result<Offset, ErrorCode> {
        self.leader()?;
        let high_watermark = self.state.high_watermark;
        let target = offset.unwrap_or(high_watermark);
        (Offset::ZERO..=high_watermark)
            .contains(&target)
            .then_some(target)
            .ok_or(ErrorCode::OFFSET_OUT_OF_RANGE)
    }

    /// The lowest log start offset of all live replicas.
    pub fn low_watermark(&self, context: &Context<'_>) -> Result<Offset, ErrorCode> {
        Ok(self.leader()?.low_watermark(context))
    }

    /// The next fetch from the leader; none if this broker does not follow, or has to do something
    /// else first.
    pub fn next_fetch(&self, context: &Context<'_>) -> Option<NextFetch> {
        match &self.role {
            Role::Follower(follower) => follower.next_fetch(context, &self.state),
            Role::Leader(_) | Role::Offline(_) => None,
        }
    }

    /// The time to call [`Partition::on_deadline`], on the monotonic clock.
    pub fn next_deadline_ms(&self, context: &Context<'_>) -> Option<u64> {
        match &self.role {
            Role::Leader(leader) => leader.next_deadline_ms(context),
            Role::Follower(follower) => follower.next_deadline_ms(),
            Role::Offline(_) => None,
        }
    }

    /// For the checkpoint, and for readers of committed records on this broker.
    pub const fn high_watermark(&self) -> Offset {
        self.state.high_watermark
    }

    /// The leader epoch.
    pub const fn leader_epoch(&self) -> LeaderEpoch {
        self.state.leader_epoch
    }

    /// The partition epoch.
    pub const fn partition_epoch(&self) -> PartitionEpoch {
        self.state.partition_epoch
    }

    /// The error for all requests while this broker takes no part in the partition.
    pub const fn offline_error(&self) -> Option<ErrorCode> {
        match self.role {
            Role::Offline(reason) => Some(reason.error()),
            Role::Leader(_) | Role::Follower(_) => None,
        }
    }

    /// Whether this broker leads, as far as it knows.
    pub const fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Whether this broker follows a leader, even if it has no fetch to send at the moment.
    pub const fn is_following(&self) -> bool {
        matches!(&self.role, Role::Follower(follower) if follower.has_leader())
    }

    /// None unless this broker is a follower.
    pub const fn membership(&self) -> Option<Membership> {
        match &self.role {
            Role::Follower(follower) => Some(follower.membership()),
            _ => None,
        }
    }

    /// The committed in-sync replicas, which only the leader keeps.
    pub fn isr(&self) -> Option<&BTreeSet<BrokerId>> {
        self.leader().ok().map(Leader::committed_isr)
    }

    /// Whether this broker leads, others are in sync, and none of them has fetched since then (on
    /// the monotonic clock).
    pub fn is_deserted_since(&self, then_ms: u64) -> bool {
        self.leader().is_ok_and(|leader| leader.is_deserted_since(then_ms))
    }

    /// Whether enough followers have fetched after `then_ms` to confirm this broker's leadership.
    pub fn is_confirmed_after(&self, context: &Context<'_>, then_ms: u64) -> bool {
        self.leader().is_ok_and(|leader| leader.is_confirmed_after(context, then_ms))
    }

    /// Whether this broker leads and commits records only when that replica has them: it is in
    /// sync, or about to be.
    pub fn is_waited_for(&self, context: &Context<'_>, broker: BrokerId) -> bool {
        self.leader().is_ok_and(|leader| leader.is_waited_for(context, broker))
    }

    /// The followers that have held producers back and have not caught up; none unless this broker
    /// leads.
    pub fn slow_followers(&self, context: &Context<'_>) -> Vec<SlowFollower> {
        self.leader().map_or_else(|_| Vec::new(), |leader| leader.slow_followers(context))
    }

    fn note_epochs(&mut self, assignment: &PartitionAssignment) {
        self.state.leader_epoch = assignment.leader_epoch;
        self.state.partition_epoch = assignment.partition_epoch;
    }

    /// The role of a new leader epoch.
    fn begin_epoch(
        &mut self,
        context: &Context<'_>,
        assignment: &PartitionAssignment,
        effects: &mut Vec<Effect>,
    ) {
        let before = std::mem::replace(&mut self.role, Role::Offline(OfflineReason::NotAssigned));
        let leads = assignment.leader == Some(self.state.local);
        let mut unbroken = None;
        match before {
            Role::Leader(leader) if leads => unbroken = Some(leader),
            Role::Leader(leader) => {
                self.waiters = leader.end(ErrorCode::NOT_LEADER_OR_FOLLOWER, effects);
            }
            Role::Follower(follower) => {
                self.waiters = follower.end(ErrorCode::NOT_LEADER_OR_FOLLOWER, effects);
                if leads {
                    effects.push(Effect::StopFetching);
                }
            }
            Role::Offline(_) => {}
        }
        let (state, waiters) = (&mut self.state, std::mem::take(&mut self.waiters));
        self.role = if leads {
            let new = || Leader::new(context, state, assignment, waiters);
            let mut leader = unbroken.unwrap_or_else(new);
            leader.begin_epoch(context, state, assignment, effects);
            Role::Leader(leader)
        } else {
            Role::Follower(Follower::new(context, state, assignment, waiters, effects))
        };
    }

    fn as_follower(
        &mut self,
        act: impl FnOnce(&mut Follower, &mut ReplicaState, &mut Vec<Effect>),
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        if let Role::Follower(follower) = &mut self.role {
            act(follower, &mut self.state, &mut effects);
        }
        effects
    }

    fn leader_mut(&mut self) -> Result<&mut Leader, ErrorCode> {
        match &mut self.role {
            Role::Leader(leader) => Ok(leader),
            Role::Follower(_) => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            Role::Offline(reason) => Err(reason.error()),
        }
    }

    fn leader(&self) -> Result<&Leader, ErrorCode> {
        match &self.role {
            Role::Leader(leader) => Ok(leader),
            Role::Follower(_) => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            Role::Offline(reason) => Err(reason.error()),
        }
    }

    /// A partition that is offline says why before it compares epochs, unless it only waits for its
    /// next role and the reader has missed an epoch.
    fn check_request(&self, current_leader_epoch: Option<LeaderEpoch>) -> Result<(), ErrorCode> {
        let checked = check_epoch(self.state.leader_epoch, current_leader_epoch);
        match (&self.role, checked) {
            (
                Role::Offline(OfflineReason::NotAssigned),
                Err(fenced @ ErrorCode::FENCED_LEADER_EPOCH),
            ) => Err(fenced),
            (Role::Offline(reason), _) => Err(reason.error()),
            (Role::Leader(_) | Role::Follower(_), checked) => checked,
        }
    }
}

impl OfflineReason {
    const fn error(self) -> ErrorCode {
        match self {
            Self::NotAssigned => ErrorCode::NOT_LEADER_OR_FOLLOWER,
            Self::LogDirectoryFailed => ErrorCode::KAFKA_STORAGE_ERROR,
            Self::Deleted => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        }
    }
}

impl ReplicaState {
    /// Keeps the high watermark inside the log: a checkpoint may be older than the log's start, or
    /// newer than what a crash left.
    pub(crate) fn bound_by(&mut self, log: &dyn LogView) {
        let inside = self.high_watermark.min(log.log_end_offset());
        self.high_watermark = inside.max(log.local_start_offset());
    }
}
