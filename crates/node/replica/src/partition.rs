//! The role of this broker in a partition, and the transitions between roles.
//!
//! ```text
//! New role  Event
//! Leader    an assignment names this broker as the leader
//! Follower  an assignment names another broker as the leader, or names no leader
//! Offline   the log directory fails, the topic is deleted, the replica is reassigned, or the
//!           caller ends the current role before the next assignment is applied
//! ```
//!
//! The behavior of each role is in the `leader` and `follower` modules.
//!
//! Invariants:
//! - The leader epoch and the partition epoch never decrease.
//! - Every waiting request belongs to a role, and fails when that role ends. The only requests that
//!   wait on a follower are consumer fetches.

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

/// The time for which a full copy of the log may stall even if `delete.retention.ms` is shorter.
/// Otherwise a copy could never finish on a topic with a very short tombstone retention.
const STALL_MS_MIN: u64 = 30_000;

/// Returns the time without progress after which a full copy starts over. The leader keeps the
/// tombstones for a silent follower just as long.
pub(crate) fn stall_limit_ms(delete_retention_ms: u64) -> u64 {
    delete_retention_ms.max(STALL_MS_MIN)
}

/// The replication state machine of one partition on this broker.
#[derive(Debug)]
pub struct Partition {
    state: ReplicaState,
    role: Role,
    /// The empty waiter set that is handed from one role to the next. The set carries the id
    /// counter, so that no waiter id of an earlier role is reused.
    waiters: Waiters,
}

/// The state of the local replica that is common to all roles.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ReplicaState {
    pub(crate) local: BrokerId,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) partition_epoch: PartitionEpoch,
    /// The offset below which records are committed. The caller periodically writes this offset to
    /// a checkpoint file.
    pub(crate) high_watermark: Offset,
}

#[derive(Debug)]
#[allow(clippy::large_enum_variant, reason = "each partition has one, and any may become leader")]
enum Role {
    Leader(Leader),
    Follower(Follower),
    Offline(OfflineReason),
}

/// The reason why this broker is neither leader nor follower of a partition that it hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OfflineReason {
    /// No assignment has been applied yet, or the previous role has ended and the next assignment
    /// is still to be applied.
    NotAssigned,
    /// The partition's log directory has failed.
    LogDirectoryFailed,
    /// The topic was deleted, or the replica was reassigned to another broker.
    Deleted,
}

/// The response to a request, and the effects that the caller must also execute.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Handled<T> {
    pub answer: Result<T, ErrorCode>,
    pub effects: Vec<Effect>,
}

impl Partition {
    /// Creates a partition that has no role yet. `high_watermark` comes from the checkpoint file,
    /// and may be lower than the true value.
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

    /// Applies the partition's assignment from the cluster metadata, and changes the role if
    /// necessary. An assignment with an older leader epoch or partition epoch is ignored, and
    /// applying the same assignment twice has no further effect. Fails, and changes nothing, if the
    /// assignment contradicts itself.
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

    /// Ends the current role, and fails all waiting requests with the error code for `reason`.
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

    /// Ends the current role because the leader epoch `next` has begun, before the caller is ready
    /// to start the new role. The partition stays offline until the caller passes the new
    /// assignment to [`Partition::apply`].
    pub fn end_epoch(&mut self, next: LeaderEpoch) -> Vec<Effect> {
        self.state.leader_epoch = self.state.leader_epoch.max(next);
        self.take_offline(OfflineReason::NotAssigned)
    }

    /// Updates the high watermark and wakes waiters after the log or the brokers have changed. Call
    /// this method after a leader's append, an advance of the log start offset, the end of a
    /// transaction, or a change to a broker's registration or fencing.
    pub fn on_moved(&mut self, context: &Context<'_>) -> Vec<Effect> {
        let mut effects = Vec::new();
        match &mut self.role {
            Role::Leader(leader) => leader.settle(context, &mut self.state, &mut effects),
            Role::Follower(follower) => follower.on_moved(context, &mut effects),
            Role::Offline(_) => {}
        }
        effects
    }

    /// Records the end offset and the size of a leader's append. Call this method before
    /// [`Partition::on_moved`].
    pub fn on_append(&mut self, admission: Admission, end: Offset, bytes: usize) {
        if let Role::Leader(leader) = &mut self.role {
            leader.on_append(admission.acks, end, bytes);
        }
    }

    /// Records that other partitions filled the response to a follower's fetch, so that the leader
    /// does not consider the follower stuck when it fetches the same offset again.
    pub fn on_follower_skipped(&mut self, broker: BrokerId) {
        if let Role::Leader(leader) = &mut self.role {
            leader.on_follower_skipped(broker);
        }
    }

    /// Records that the local log is flushed to disk below `offset`, and wakes the produce requests
    /// that wait for that flush. Does nothing if this broker is not the leader.
    pub fn on_synced(&mut self, offset: Offset) -> Vec<Effect> {
        let mut effects = Vec::new();
        if let Role::Leader(leader) = &mut self.role {
            leader.on_synced(offset, &mut effects);
        }
        effects
    }

    /// Expires the waiters whose deadline has passed. A leader also proposes to remove lagging
    /// followers from the ISR, and resends a pending ISR proposal whose backoff has ended.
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

    /// Handles a follower's fetch: records the follower's progress, and returns the range that the
    /// follower may read. If the follower's log has diverged, returns the point of divergence
    /// instead, and records no progress.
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

    /// Recomputes the response to a follower's fetch that has been waiting for records.
    /// [`Partition::on_follower_fetch`] has already recorded the fetch, so this method does not
    /// update the follower's progress.
    pub fn read_for_follower(
        &self,
        context: &Context<'_>,
        fetch: &FollowerFetch,
    ) -> Result<Read, ErrorCode> {
        self.check_request(Some(fetch.current_leader_epoch))?;
        self.leader()?.read_for_follower(context, &self.state, fetch)
    }

    /// Handles the controller's response to an [`Effect::AlterPartition`]. The caller reports a
    /// lost request as [`ErrorCode::NETWORK_EXCEPTION`].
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

    /// Returns whether an append can be acknowledged immediately, and otherwise registers a waiter
    /// for the acknowledgment. The caller must first call [`Partition::on_moved`] for the append.
    /// Fails if this broker has not led without interruption since the admission, or if an
    /// `acks=all` append is committed but the ISR has become too small.
    pub fn await_ack(
        &mut self,
        context: &Context<'_>,
        admission: Admission,
        condition: AckCondition,
    ) -> Result<Waiting, ErrorCode> {
        let state = self.state;
        self.leader_mut()?.await_ack(context, &state, admission, condition)
    }

    /// Makes a request wait until every follower that could be elected has the records below
    /// `offset`. Fails if this broker is not the leader.
    pub fn await_replicas(
        &mut self,
        context: &Context<'_>,
        offset: Offset,
        deadline_ms: u64,
    ) -> Result<Waiting, ErrorCode> {
        let state = self.state;
        Ok(self.leader_mut()?.await_replicas(context, &state, (offset, false), deadline_ms))
    }

    /// Makes a fetch wait until records beyond `seen` become readable. `seen` is the limit that the
    /// reader saw last: the high watermark or the last stable offset for a consumer, or the log end
    /// for a follower (`isolation` is `None`). `deadline_ms` is on the monotonic clock.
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

    /// Parks a consumer's fetch that found no records, so that the fetch session can skip this idle
    /// partition. `sent` holds the offsets in the last response. The returned waiter is woken as
    /// soon as the same fetch could get a different response. Returns `None` if the response could
    /// already differ, or if the fetch offset is below the high watermark.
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

    /// Parks a follower's fetch, so that the fetch session can skip this idle partition. Returns
    /// `None` if the fetch cannot be parked, for example because the follower is not fully up to
    /// date. While the fetch is parked, the caller reports the session's requests with
    /// [`Partition::on_session_fetch`], which keeps the follower in the ISR.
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

    /// Records the time of the latest request in the fetch session of an idle follower that is
    /// parked as `waiter`. The request counts as a fetch of this partition.
    pub fn on_session_fetch(&mut self, waiter: WaiterId, at_ms: u64) {
        if let Role::Leader(leader) = &mut self.role {
            leader.on_session_fetch(waiter, at_ms);
        }
    }

    /// Makes a DeleteRecords request wait until every live replica has deleted the records below
    /// `offset`.
    pub fn await_low_watermark(
        &mut self,
        context: &Context<'_>,
        offset: Offset,
        deadline_ms: u64,
    ) -> Result<Waiting, ErrorCode> {
        let leader = self.leader_mut()?;
        Ok(leader.await_low_watermark(context, offset, deadline_ms))
    }

    /// Removes a waiter that is no longer needed. Returns whether the waiter existed.
    pub fn cancel(&mut self, id: WaiterId) -> bool {
        match &mut self.role {
            Role::Leader(leader) => leader.cancel(id),
            Role::Follower(follower) => follower.cancel(id),
            Role::Offline(_) => false,
        }
    }

    /// Handles the leader's response to this follower's fetch.
    pub fn on_leader_answer(
        &mut self,
        context: &Context<'_>,
        answer: &LeaderAnswer,
    ) -> Vec<Effect> {
        self.as_follower(|follower, state, effects| {
            follower.on_leader_answer(context, state, answer, effects);
        })
    }

    /// Resumes fetching after the caller has appended the records of the last fetch response, or
    /// the append has failed.
    pub fn on_append_ended(&mut self, context: &Context<'_>) -> Vec<Effect> {
        self.as_follower(|follower, state, effects| {
            follower.on_append_ended(context, state, effects);
        })
    }

    /// Discards the log so that it is replicated again from the start, instead of appending the
    /// records of the last response. The replica must be in neither the ISR nor the ELR (the
    /// eligible leader replicas).
    pub(crate) fn start_over(&mut self, context: &Context<'_>) -> Vec<Effect> {
        self.as_follower(|follower, state, effects| follower.start_over(context, state, effects))
    }

    /// Resumes fetching after the caller has executed a truncation effect.
    pub fn on_truncated(&mut self, context: &Context<'_>) -> Vec<Effect> {
        self.as_follower(|follower, state, effects| follower.on_truncated(context, state, effects))
    }

    /// Handles the result of an [`Effect::ReadTier`] that was issued in `epoch`. `end` is the
    /// offset at which the local log can continue, if the caller found one. Returns `true` if the
    /// caller must restart the log at `end` and then call [`Self::on_truncated`].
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

    /// Handles the leader's response to an [`Effect::AskLeaderOffsets`].
    pub fn on_leader_offsets(
        &mut self,
        context: &Context<'_>,
        answer: Result<LeaderOffsets, ErrorCode>,
    ) -> Vec<Effect> {
        self.as_follower(|follower, state, effects| {
            follower.on_leader_offsets(context, state, answer, effects);
        })
    }

    /// Checks that a producer may append now, and returns the permission with the leader epoch to
    /// append in.
    pub fn admit(&self, context: &Context<'_>, acks: Acks) -> Result<Admission, ErrorCode> {
        self.leader()?.admit(context, &self.state, acks)
    }

    /// Returns the outcome, as far as this replica knows it, of an append that this broker made as
    /// leader but did not acknowledge. The broker may have any role by now.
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

    /// Returns the offset up to which a consumer may read, or the point at which the consumer's
    /// position diverges from this log.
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
            // Only the leader can decide that an offset is out of range. A consumer that
            // deliberately reads from a follower checks with the leader after that error. But a
            // consumer that sends no leader epoch may mistake this replica for the leader and would
            // reset its position, so redirect that consumer instead.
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

    /// Returns the in-sync followers from which a consumer could read at `offset` instead of the
    /// leader. The result is empty if this broker is not the leader.
    pub fn readable_replicas(&self, offset: Offset) -> Vec<ReadableReplica> {
        self.leader().map_or_else(|_| Vec::new(), |leader| leader.readable_replicas(offset))
    }

    /// Returns the log start offset, for a ListOffsets request for the earliest offset.
    pub fn earliest_offset(
        &self,
        context: &Context<'_>,
        current_leader_epoch: Option<LeaderEpoch>,
    ) -> Result<Offset, ErrorCode> {
        self.check_request(current_leader_epoch)?;
        self.leader()?;
        Ok(context.log.log_start_offset())
    }

    /// Returns the latest readable offset, for a ListOffsets request. A follower passes no
    /// `isolation` and gets the log end. A consumer gets OFFSET_NOT_AVAILABLE until a new leader's
    /// high watermark has reached the start of its epoch (KIP-207).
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

    /// Filters the result of a ListOffsets lookup by timestamp. `found` is the offset that the
    /// lookup found, if any. A record that is not readable yet counts as not found. A consumer gets
    /// OFFSET_NOT_AVAILABLE instead of "not found" until a new leader's high watermark has reached
    /// the start of its epoch.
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

    /// Returns the log's largest leader epoch that is not above `epoch`, with its end offset, for
    /// an OffsetForLeaderEpoch request. `None` corresponds to Kafka's undefined epoch and offset.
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

    /// Validates the offset of a DeleteRecords request, and returns the offset below which to
    /// delete. An `offset` of `None` selects the high watermark.
    pub fn delete_records_target(&self, offset: Option<Offset>) -> Result<Offset, ErrorCode> {
        self.leader()?;
        let high_watermark = self.state.high_watermark;
        let target = offset.unwrap_or(high_watermark);
        (Offset::ZERO..=high_watermark)
            .contains(&target)
            .then_some(target)
            .ok_or(ErrorCode::OFFSET_OUT_OF_RANGE)
    }

    /// Returns the low watermark, which is the lowest log start offset among the live replicas.
    pub fn low_watermark(&self, context: &Context<'_>) -> Result<Offset, ErrorCode> {
        Ok(self.leader()?.low_watermark(context))
    }

    /// Returns the offset from which this leader must keep expired tombstones and transaction
    /// markers for its followers. A follower that has been silent for so long that it copies the
    /// log again does not count. Returns `None` if no follower counts.
    pub fn copied_to(&self, context: &Context<'_>, delete_retention_ms: u64) -> Option<Offset> {
        let limit_ms = stall_limit_ms(delete_retention_ms);
        self.leader().ok()?.lowest_end_since(context.now.monotonic_ms.saturating_sub(limit_ms))
    }

    /// Returns the next fetch to send to the leader. Returns `None` if this broker does not follow
    /// a leader, or if another step, such as an append, a truncation or an fsync, must finish
    /// first.
    pub fn next_fetch(&self, context: &Context<'_>) -> Option<NextFetch> {
        match &self.role {
            Role::Follower(follower) => follower.next_fetch(context, &self.state),
            Role::Leader(_) | Role::Offline(_) => None,
        }
    }

    /// Returns whether this broker is a follower that must sync its log before its next fetch.
    pub fn must_sync_before_fetch(&self, context: &Context<'_>) -> bool {
        matches!(&self.role, Role::Follower(follower) if follower.must_sync(context))
    }

    /// Returns the monotonic time at which [`Partition::on_deadline`] must be called next.
    pub fn next_deadline_ms(&self, context: &Context<'_>) -> Option<u64> {
        match &self.role {
            Role::Leader(leader) => leader.next_deadline_ms(context),
            Role::Follower(follower) => follower.next_deadline_ms(),
            Role::Offline(_) => None,
        }
    }

    /// Returns the high watermark, below which records are committed.
    pub const fn high_watermark(&self) -> Offset {
        self.state.high_watermark
    }

    /// Returns the latest leader epoch that this partition has seen.
    pub const fn leader_epoch(&self) -> LeaderEpoch {
        self.state.leader_epoch
    }

    /// Returns the latest partition epoch that this partition has seen.
    pub const fn partition_epoch(&self) -> PartitionEpoch {
        self.state.partition_epoch
    }

    /// Returns the error code that corresponds to the reason why the partition is offline on this
    /// broker, or `None` if the broker is leader or follower.
    pub const fn offline_error(&self) -> Option<ErrorCode> {
        match self.role {
            Role::Offline(reason) => Some(reason.error()),
            Role::Leader(_) | Role::Follower(_) => None,
        }
    }

    /// Returns whether this broker has the leader role. The controller may already have elected
    /// another leader.
    pub const fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns whether this broker follows a leader, even if it has no fetch to send at the moment.
    pub const fn is_following(&self) -> bool {
        matches!(&self.role, Role::Follower(follower) if follower.has_leader())
    }

    /// Returns this follower's ISR membership, or `None` if this broker is not a follower.
    pub const fn membership(&self) -> Option<Membership> {
        match &self.role {
            Role::Follower(follower) => Some(follower.membership()),
            _ => None,
        }
    }

    /// Returns the committed ISR, or `None` if this broker is not the leader.
    pub fn isr(&self) -> Option<&BTreeSet<BrokerId>> {
        self.leader().ok().map(Leader::committed_isr)
    }

    /// Returns whether this broker is the leader, the ISR has at least one follower, and no
    /// follower in the ISR has fetched since the monotonic time `then_ms`.
    pub fn is_deserted_since(&self, then_ms: u64) -> bool {
        self.leader().is_ok_and(|leader| leader.is_deserted_since(then_ms))
    }

    /// Returns whether this broker is the leader, and enough followers have fetched after `then_ms`
    /// to prove that no other leader had committed records by that time.
    pub fn is_confirmed_after(&self, context: &Context<'_>, then_ms: u64) -> bool {
        self.leader().is_ok_and(|leader| leader.is_confirmed_after(context, then_ms))
    }

    /// Returns whether this broker is the leader and the high watermark waits for `broker`, for
    /// example because that replica is in the ISR or is about to join.
    pub fn is_waited_for(&self, context: &Context<'_>, broker: BrokerId) -> bool {
        self.leader().is_ok_and(|leader| leader.is_waited_for(context, broker))
    }

    /// Returns the followers that have held producers back for a long time, and are still fetching
    /// without catching up. The result is empty if this broker is not the leader.
    pub fn slow_followers(&self, context: &Context<'_>) -> Vec<SlowFollower> {
        self.leader().map_or_else(|_| Vec::new(), |leader| leader.slow_followers(context))
    }

    fn note_epochs(&mut self, assignment: &PartitionAssignment) {
        self.state.leader_epoch = assignment.leader_epoch;
        self.state.partition_epoch = assignment.partition_epoch;
    }

    /// Switches to the role that `assignment` gives this broker in a new leader epoch. A leader
    /// that stays the leader keeps its waiting produce requests, but forgets the progress of its
    /// followers.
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

    /// Checks that the partition is online and that the request's leader epoch is current. An
    /// offline partition returns its offline error regardless of the epoch, with one exception: a
    /// partition that is only waiting for its next role returns FENCED_LEADER_EPOCH for a stale
    /// epoch.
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
    /// Clamps the high watermark to the range of the local log. A checkpointed high watermark may
    /// be below the log's start, or beyond the records that survived a crash.
    pub(crate) fn bound_by(&mut self, log: &dyn LogView) {
        let inside = self.high_watermark.min(log.log_end_offset());
        self.high_watermark = inside.max(log.local_start_offset());
    }
}
