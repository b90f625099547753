//! The follower role of a partition: decides the next fetch, and handles the leader's responses.
//!
//! This module does not handle connections, fetch sessions or backoff timers.
//!
//! Invariants:
//! - A response is applied only if its request equals the fetch that the follower would send now,
//!   except for the log start offset.
//! - The follower adopts the leader's high watermark only after the records of the same response
//!   are in the log, and never from a response that requires a truncation (KAFKA-14704).
//! - The high watermark is lowered before the log is truncated below it, and the truncation effect
//!   reports the loss (KAFKA-19474).
//! - A follower saves a copy of the records that it truncates, with two exceptions. A follower that
//!   began the epoch in the ISR saves nothing if all truncated records are above its high
//!   watermark, because its leader was elected cleanly. A repeated truncation saves nothing,
//!   because the truncated records came from the current leader.
//! - After an unclean election, a replica outside the ISR may hold committed records even above its
//!   high watermark, so the replica saves them permanently.
//! - A fetch acknowledges all records below its offset, so the follower does not fetch while
//!   `flush.messages` requires an fsync.
//! - A reassignment to a single replica deletes the other replicas as soon as that replica joins
//!   the ISR. Such a follower therefore syncs its records before each fetch that could let it join.
//! - A replica that has lagged outside the ISR counts as catching up until it joins the ISR or the
//!   leader epoch ends, so that the partition does not switch fetchers with every response.

mod truncation;

use protocol::ids::{BrokerId, LeaderEpoch, Offset};
use protocol::{ErrorCode, mutant};

use crate::partition::ReplicaState;
use crate::read::{bounds, readable_end};
use crate::waiters::{Purpose, Waiters, Watched};
use crate::{
    Context, Effect, EpochEnd, Isolation, PartitionAssignment, ReadBounds, Saving, WaiterId,
    Waiting, Wake,
};

/// The state that only a follower has.
#[derive(Debug)]
pub(crate) struct Follower {
    /// The leader to fetch from, or `None` while the partition has no leader.
    leader: Option<BrokerId>,
    /// The policy for keeping a copy of truncated records, if all of them are above the high
    /// watermark.
    saving: Saving,
    /// The offset to which the log was last truncated.
    truncated_to: Option<Offset>,
    /// The offset of the last truncation after which records were fetched again. A second
    /// truncation to this offset is treated as a loop.
    refetched_from: Option<Offset>,
    step: Step,
    membership: Membership,
    /// True if the log ended below the high watermark of the leader's last response, so that the
    /// next fetch cannot let the follower join the ISR.
    is_behind: bool,
    /// True while a reassignment is under way that will delete all other replicas.
    becomes_sole_copy: bool,
    /// The waiting fetches of consumers that read from this follower.
    waiters: Waiters,
}

/// A follower's ISR membership according to the metadata.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Membership {
    InSync,
    /// The follower is outside the ISR, but is not known to lack committed records.
    Outside,
    /// The follower has lagged outside the ISR and has not rejoined since. Its fetches read old
    /// records and may wait for the leader's disk, so they must not share a request with partitions
    /// that producers are waiting for.
    CatchingUp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    /// The follower is ready to fetch, or is waiting for a fetch response.
    Fetching,
    /// The caller is appending the records of a response. The fields are the leader's offsets from
    /// that response, which the follower adopts after the append.
    Appending { high_watermark: Offset, log_start_offset: Offset },
    /// The caller is truncating the log. The field is the high watermark before the truncation,
    /// which is restored afterward as far as the log still reaches.
    Truncating { high_watermark: Offset },
    /// The fetch offset is outside the leader's log, so the follower is requesting the leader's log
    /// start and end offsets.
    OutOfRange,
    /// The leader has the records at the fetch offset only in remote storage, so the caller is
    /// looking for an offset at which to continue.
    ReadingTier,
    /// The leader has rejected the follower's leader epoch as stale, so the follower waits for
    /// newer metadata.
    Fenced,
}

/// The parameters of a follower's next fetch from the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NextFetch {
    pub leader: BrokerId,
    /// The current leader epoch as known to the follower.
    pub current_leader_epoch: LeaderEpoch,
    /// The offset to fetch from, which is the follower's log end offset.
    pub fetch_offset: Offset,
    /// The latest epoch in the follower's leader epoch cache, which is normally the epoch of the
    /// follower's last record.
    pub last_fetched_epoch: Option<LeaderEpoch>,
    /// The follower's log start offset.
    pub log_start_offset: Offset,
}

/// The leader's response to a follower's fetch of one partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaderAnswer {
    /// The fetch request to which this response belongs.
    pub fetch: NextFetch,
    pub result: Result<LeaderData, ErrorCode>,
}

/// The fields of a successful fetch response, except the records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderData {
    /// True if the response contains records to append.
    pub has_records: bool,
    /// The diverging epoch and its end offset on the leader, if the follower's log has diverged
    /// from the leader's.
    pub diverging: Option<EpochEnd>,
    /// The leader's high watermark, below which records are committed.
    pub high_watermark: Offset,
    /// The leader's log start offset.
    pub log_start_offset: Offset,
}

/// The leader's log start and end offsets, from a ListOffsets response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderOffsets {
    /// The leader epoch that the follower sent in the ListOffsets request.
    pub current_leader_epoch: LeaderEpoch,
    /// The leader's log start offset.
    pub log_start_offset: Offset,
    /// The leader's log end offset.
    pub log_end_offset: Offset,
}

impl Follower {
    /// Starts following in a new leader epoch. `waiters` is the empty waiter set of the previous
    /// role, which is reused so that waiter ids stay unique.
    pub(crate) fn new(
        context: &Context<'_>,
        state: &mut ReplicaState,
        assignment: &PartitionAssignment,
        waiters: Waiters,
        effects: &mut Vec<Effect>,
    ) -> Self {
        let latest_epoch = context.log.latest_epoch().unwrap_or(LeaderEpoch(0));
        let is_in_sync = assignment.isr.contains(&state.local);
        let saving = if latest_epoch < assignment.clean_since {
            Saving::Permanent
        } else if latest_epoch < assignment.known_since {
            Saving::Undecided
        } else {
            Saving::Temporary
        };
        mutant!(unclean_elections_are_forgotten: saving = Saving::Temporary);
        let saving = if is_in_sync { Saving::None } else { saving };
        mutant!(only_known_committed_records_are_saved: saving = Saving::None);
        let mut follower = Self {
            leader: assignment.leader,
            saving,
            truncated_to: None,
            refetched_from: None,
            step: Step::Fetching,
            membership: if is_in_sync { Membership::InSync } else { Membership::Outside },
            is_behind: false,
            becomes_sole_copy: assignment.sole_target == Some(state.local),
            waiters,
        };
        let Some(leader) = assignment.leader else {
            effects.push(Effect::StopFetching);
            return follower;
        };
        let log_end = context.log.log_end_offset();
        let has_epochs = context.log.latest_epoch().is_some();
        mutant!(follower_truncates_to_its_high_watermark: has_epochs = false);
        if !has_epochs && log_end > state.high_watermark {
            // Records without leader epochs cannot be compared with the leader's log. Only
            // committed records are certain to be on the leader too, so truncate to the high
            // watermark.
            let committed = state.high_watermark;
            follower.truncate_to(state, committed, effects);
        }
        let epoch = assignment.leader_epoch;
        effects.push(Effect::FetchFrom { leader, epoch });
        follower
    }

    /// Applies an ISR change within the current leader epoch.
    pub(crate) fn on_assignment(
        &mut self,
        state: &ReplicaState,
        assignment: &PartitionAssignment,
        effects: &mut Vec<Effect>,
    ) {
        self.becomes_sole_copy = assignment.sole_target == Some(state.local);
        if assignment.isr.contains(&state.local) {
            if let (Some(leader), Membership::CatchingUp) = (self.leader, self.membership) {
                effects.push(Effect::FetchFrom { leader, epoch: state.leader_epoch });
            }
            self.membership = Membership::InSync;
        } else if self.membership == Membership::InSync {
            self.membership = Membership::Outside;
            effects.extend(Effect::satisfy(self.waiters.take_fetches()));
        }
    }

    /// Handles the leader's response to a fetch.
    pub(crate) fn on_leader_answer(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        answer: &LeaderAnswer,
        effects: &mut Vec<Effect>,
    ) {
        let asked = NextFetch { log_start_offset: context.log.log_start_offset(), ..answer.fetch };
        // Drop a response whose request differs from the fetch that the follower would send now.
        // The comparison includes the epoch of the last record, because the log may end at the same
        // offset again, but with different records than the leader checked for divergence.
        if self.position(context, state) != Some(asked) {
            return;
        }
        let leader = asked.leader;
        let data = match &answer.result {
            Ok(data) => data,
            Err(ErrorCode::OFFSET_OUT_OF_RANGE) => {
                self.step = Step::OutOfRange;
                let epoch = state.leader_epoch;
                effects.push(Effect::AskLeaderOffsets { leader, epoch });
                return;
            }
            Err(ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE) => {
                self.step = Step::ReadingTier;
                effects.push(Effect::ReadTier { leader, epoch: state.leader_epoch });
                return;
            }
            Err(ErrorCode::FENCED_LEADER_EPOCH) => {
                self.step = Step::Fenced;
                return;
            }
            Err(_) => {
                effects.push(Effect::BackOff);
                return;
            }
        };
        if let Some(end) = data.diverging {
            mutant!(high_watermark_moves_before_truncation {
                let (high_watermark, start) = (data.high_watermark, data.log_start_offset);
                self.follow_bounds(context, state, high_watermark, start, effects);
            });
            let to = truncation::target(context.log, end);
            mutant!(epochs_without_records_are_not_truncated {
                if to >= context.log.log_end_offset() { return; }
            });
            self.truncate_to(state, to, effects);
        } else if data.has_records {
            self.refetched_from = self.truncated_to;
            self.step = Step::Appending {
                high_watermark: data.high_watermark,
                log_start_offset: data.log_start_offset,
            };
            effects.push(Effect::AppendFetched);
        } else {
            let (high_watermark, start) = (data.high_watermark, data.log_start_offset);
            self.follow_bounds(context, state, high_watermark, start, effects);
        }
    }

    /// Adopts the leader's high watermark and log start offset after the caller has tried to append
    /// the records of the last response. If the append failed, the records are fetched again. The
    /// log start offset advances even then, because deleting old records may free the disk space
    /// that the append needs.
    pub(crate) fn on_append_ended(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        effects: &mut Vec<Effect>,
    ) {
        if let Step::Appending { high_watermark, log_start_offset } = self.step {
            self.step = Step::Fetching;
            self.follow_bounds(context, state, high_watermark, log_start_offset, effects);
        }
    }

    /// Discards the whole log, so that it is replicated again, instead of appending the records of
    /// the last response.
    pub(crate) fn start_over(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        effects: &mut Vec<Effect>,
    ) {
        if let Step::Appending { .. } = self.step {
            let start = context.log.log_start_offset();
            state.high_watermark = start;
            self.step = Step::Truncating { high_watermark: start };
            effects.push(Effect::TruncateFullyAndStartAt(start));
        }
    }

    /// Resumes fetching after the caller has tried to truncate the log. If the truncation failed,
    /// the committed records are still in the log, so the previous high watermark is restored.
    pub(crate) fn on_truncated(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        effects: &mut Vec<Effect>,
    ) {
        if let Step::Truncating { high_watermark } = self.step {
            effects.extend(Effect::satisfy(self.waiters.take_parked()));
            self.step = Step::Fetching;
            mutant!(high_watermark_stays_when_the_log_starts_over { return });
            state.high_watermark = high_watermark;
        }
        // Clamp the high watermark to the log, because a log that was restarted at a later offset
        // has no records below its new start (KAFKA-9491). Clamp even if the step was not
        // `Truncating`, because one response may cause two truncations.
        state.bound_by(context.log);
    }

    /// Handles the leader's log start and end offsets, which the follower requested after an
    /// OFFSET_OUT_OF_RANGE error. Truncates or restarts the log if the local log end is outside
    /// that range.
    pub(crate) fn on_leader_offsets(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        answer: Result<LeaderOffsets, ErrorCode>,
        effects: &mut Vec<Effect>,
    ) {
        if self.step != Step::OutOfRange {
            return;
        }
        self.step = Step::Fetching;
        let offsets = match answer {
            Ok(offsets) if offsets.current_leader_epoch == state.leader_epoch => offsets,
            _ => {
                effects.push(Effect::BackOff);
                return;
            }
        };
        let log_end = context.log.log_end_offset();
        if offsets.log_end_offset < log_end {
            // The leader's log is shorter than this log, and the leader reported no diverging
            // epoch. That happens only after an unclean election.
            self.truncate_to(state, offsets.log_end_offset, effects);
        } else if offsets.log_start_offset > log_end {
            self.step = Step::Truncating { high_watermark: state.high_watermark };
            self.note_lag();
            let start = offsets.log_start_offset;
            effects.push(Effect::TruncateFullyAndStartAt(start));
        }
    }

    /// Handles the result of the search in remote storage, and returns whether the log must restart
    /// at `end`. See [`crate::Partition::on_tier_read`].
    pub(crate) fn on_tier_read(
        &mut self,
        context: &Context<'_>,
        state: &ReplicaState,
        end: Option<Offset>,
    ) -> bool {
        if self.step != Step::ReadingTier {
            return false;
        }
        let starts_over = end > Some(context.log.log_end_offset());
        self.step = match starts_over {
            true => Step::Truncating { high_watermark: state.high_watermark },
            false => Step::Fetching,
        };
        self.note_lag();
        starts_over
    }

    /// Returns the next fetch. Returns `None` if there is no leader, if the leader has rejected the
    /// follower's epoch, or if another step, such as an append, a truncation or an fsync, must
    /// finish first.
    pub(crate) fn next_fetch(
        &self,
        context: &Context<'_>,
        state: &ReplicaState,
    ) -> Option<NextFetch> {
        self.position(context, state).filter(|_| !self.must_sync(context))
    }

    /// Returns whether the log must be synced before the next fetch reports its end to the leader.
    pub(crate) fn must_sync(&self, context: &Context<'_>) -> bool {
        let may_become_sole_copy = self.becomes_sole_copy && !self.is_behind;
        context.log.is_flush_required()
            || may_become_sole_copy && context.log.first_volatile_offset().is_some()
    }

    /// Returns the fetch that continues at the log end. Unlike `next_fetch`, this method ignores a
    /// pending fsync, which delays the fetch but does not change it.
    fn position(&self, context: &Context<'_>, state: &ReplicaState) -> Option<NextFetch> {
        let leader = self.leader.filter(|_| self.step == Step::Fetching)?;
        let last_fetched_epoch = context.log.latest_epoch();
        mutant!(follower_truncates_to_its_high_watermark: last_fetched_epoch = None);
        Some(NextFetch {
            leader,
            current_leader_epoch: state.leader_epoch,
            fetch_offset: context.log.log_end_offset(),
            last_fetched_epoch,
            log_start_offset: context.log.log_start_offset(),
        })
    }

    /// Makes a consumer's fetch wait until the high watermark or the last stable offset, depending
    /// on `isolation`, advances past `seen`. Returns `Waiting::Ready` if that has already happened.
    pub(crate) fn await_bytes(
        &mut self,
        context: &Context<'_>,
        state: &ReplicaState,
        isolation: Isolation,
        seen: Offset,
        deadline_ms: u64,
    ) -> Waiting {
        if readable_end(context.log, state.high_watermark, Some(isolation)) > seen {
            return Waiting::Ready;
        }
        let (watched, purpose) = (Watched::of_reader(Some(isolation)), Purpose::Fetch);
        Waiting::Until(self.waiters.add(watched, seen.next(), purpose, deadline_ms))
    }

    /// Registers a waiter for a consumer's idle partition in a fetch session. `bounds` holds the
    /// offsets of the last response. The waiter is woken when the high watermark passes the one in
    /// `bounds`, or the log start offset changes.
    pub(crate) fn park_client(&mut self, bounds: ReadBounds) -> WaiterId {
        self.waiters.park(Watched::HighWatermark, bounds)
    }

    /// Wakes the idle (parked) consumer fetches if the log start offset has changed, for example
    /// because of retention.
    pub(crate) fn on_moved(&mut self, context: &Context<'_>, effects: &mut Vec<Effect>) {
        effects.extend(Effect::satisfy(self.waiters.take_outdated(context.log.log_start_offset())));
    }

    pub(crate) const fn has_leader(&self) -> bool {
        self.leader.is_some()
    }

    /// Returns whether consumers may read from this follower. A follower outside the ISR may lag
    /// indefinitely, so it sends consumers back to the leader, if there is one. This departs from
    /// Kafka, where consumers stay with the follower for `metadata.max.age.ms`.
    pub(crate) fn serves_consumers(&self) -> bool {
        self.membership == Membership::InSync || !self.has_leader()
    }

    pub(crate) const fn membership(&self) -> Membership {
        self.membership
    }

    pub(crate) fn cancel(&mut self, id: WaiterId) -> bool {
        self.waiters.remove(id)
    }

    pub(crate) fn next_deadline_ms(&self) -> Option<u64> {
        self.waiters.next_deadline_ms()
    }

    pub(crate) fn on_deadline(&mut self, now_ms: u64, effects: &mut Vec<Effect>) {
        for id in self.waiters.take_expired(now_ms) {
            effects.push(Effect::Wake(id, Wake::Expired));
        }
    }

    /// Ends the follower role and fails all waiters with `error`. Returns the emptied waiter set,
    /// which the next role reuses so that waiter ids stay unique.
    pub(crate) fn end(mut self, error: ErrorCode, effects: &mut Vec<Effect>) -> Waiters {
        for id in self.waiters.take_all() {
            effects.push(Effect::Wake(id, Wake::Failed(error)));
        }
        self.waiters
    }

    /// Records that the log lacks committed records. A follower outside the ISR then counts as
    /// catching up.
    fn note_lag(&mut self) {
        if self.membership == Membership::Outside {
            self.membership = Membership::CatchingUp;
        }
    }

    fn truncate_to(&mut self, state: &mut ReplicaState, to: Offset, effects: &mut Vec<Effect>) {
        let before = state.high_watermark;
        state.high_watermark = before.min(to);
        mutant!(lost_records_are_looked_for_after_truncation: before = state.high_watermark);
        self.step = Step::Truncating { high_watermark: before };
        self.truncated_to = Some(to);
        let is_repeated = self.refetched_from == Some(to);
        mutant!(repeated_truncations_fill_the_disk: is_repeated = false);
        if is_repeated {
            // The leader requires the same truncation again, so its leader epoch cache contradicts
            // its own batches. Save no further copy of the records, and back off.
            effects.extend([
                Effect::Truncate { to, lost_below: None, saving: Saving::None },
                Effect::BackOff,
            ]);
            return;
        }
        let lost_below = (to < before).then_some(before);
        let saving = if lost_below.is_some() { Saving::Permanent } else { self.saving };
        effects.push(Effect::Truncate { to, lost_below, saving });
    }

    /// Advances the high watermark to the leader's value, but not past the local log end. Advances
    /// the log start offset to the leader's value, but not past the high watermark. Wakes the
    /// consumer fetches that were waiting for these changes.
    fn follow_bounds(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        high_watermark: Offset,
        log_start_offset: Offset,
        effects: &mut Vec<Effect>,
    ) {
        let reached = high_watermark.min(context.log.log_end_offset());
        self.is_behind = reached < high_watermark;
        if self.is_behind {
            self.note_lag();
        }
        if reached > state.high_watermark {
            state.high_watermark = reached;
            effects.push(Effect::HighWatermarkMoved(reached));
        }
        let start = log_start_offset.min(state.high_watermark);
        if start > context.log.log_start_offset() {
            effects.push(Effect::AdvanceLogStart(start));
            effects.extend(Effect::satisfy(self.waiters.take_parked()));
        }
        let bounds = bounds(context.log, state.high_watermark);
        for (watched, offset) in [
            (Watched::HighWatermark, bounds.high_watermark),
            (Watched::LastStableOffset, bounds.last_stable_offset),
        ] {
            while let Some((reached, _)) = self.waiters.take_reached(watched, offset) {
                effects.push(Effect::Wake(reached.id, Wake::Satisfied));
            }
        }
    }
}
