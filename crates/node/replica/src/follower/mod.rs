//! A broker that follows the partition's leader: what to fetch next, and what the answers do.
//!
//! Not the job of this module: connections, fetch sessions and back-off times.
//!
//! Invariants:
//! - An answer counts only if its fetch is the one that would be sent now.
//! - The high watermark follows the leader's only after the records of the same answer are in the
//!   log, and never in an answer that asks for truncation (KAFKA-14704).
//! - It is lowered before the log is truncated below it, and the effect says so (KAFKA-19474).
//! - Only a member of the ISR truncates records without saving them: its leader was elected
//!   cleanly. After an unclean election, a replica may hold committed records even above its high
//!   watermark, so it saves them permanently. A repeated truncation saves nothing, because its
//!   records have come from this leader.
//! - A fetch acknowledges everything below its offset, so there is none while `flush.messages`
//!   requires an fsync.
//! - A replica that has lagged outside the ISR is catching up until it has joined or the leader
//!   epoch ends, so it does not change fetchers with every response.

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
    /// None while the partition has no leader.
    leader: Option<BrokerId>,
    /// The saving of truncated records above the high watermark.
    saving: Saving,
    /// The offset of the last truncation.
    truncated_to: Option<Offset>,
    /// The same, once records have been fetched after it.
    refetched_from: Option<Offset>,
    step: Step,
    membership: Membership,
    /// Clients that read from this replica.
    waiters: Waiters,
}

/// A follower's relation to the ISR in the metadata.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Membership {
    InSync,
    /// Outside the ISR, and not known to lack committed records.
    Outside,
    /// It has lagged outside the ISR, and has not joined since. Its fetches may wait for the
    /// leader's disk, so they must not carry partitions that producers wait for.
    CatchingUp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    /// Fetch, or wait for the answer.
    Fetching,
    /// The records of an answer are being appended; then this is known.
    Appending { high_watermark: Offset, log_start_offset: Offset },
    /// The log is being truncated; the high watermark was this before.
    Truncating { high_watermark: Offset },
    /// The leader does not have our log end; it is asked what it has.
    OutOfRange,
    /// The leader has the records at our log end only in remote storage.
    ReadingTier,
    /// The leader is of a later epoch than we know of; metadata will tell.
    Fenced,
}

/// The next fetch from the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NextFetch {
    pub leader: BrokerId,
    /// The leader epoch that the asker knows.
    pub current_leader_epoch: LeaderEpoch,
    /// From where on.
    pub fetch_offset: Offset,
    /// The epoch of the last record that the asker has.
    pub last_fetched_epoch: Option<LeaderEpoch>,
    /// The first offset of the log.
    pub log_start_offset: Offset,
}

/// The leader's answer to a fetch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeaderAnswer {
    /// The fetch that is answered.
    pub fetch: NextFetch,
    pub result: Result<LeaderData, ErrorCode>,
}

/// The fields of a successful answer besides the records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderData {
    /// Whether there are records to append.
    pub has_records: bool,
    /// End of the common history, if the logs diverge.
    pub diverging: Option<EpochEnd>,
    /// Below it records are committed.
    pub high_watermark: Offset,
    /// The first offset of the log.
    pub log_start_offset: Offset,
}

/// The leader's offsets, by ListOffsets under `current_leader_epoch`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderOffsets {
    /// The leader epoch that the asker knows.
    pub current_leader_epoch: LeaderEpoch,
    /// The first offset of the log.
    pub log_start_offset: Offset,
    /// The offset behind the last record.
    pub log_end_offset: Offset,
}

impl Follower {
    /// Begins to follow in a new leader epoch. `waiters` come from the role before, for their
    /// numbers.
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
            // Records without epochs cannot be compared with the leader's; only committed ones are
            // sure to be there as well.
            let committed = state.high_watermark;
            follower.truncate_to(state, committed, effects);
        }
        let epoch = assignment.leader_epoch;
        effects.push(Effect::FetchFrom { leader, epoch });
        follower
    }

    /// Takes a change of the ISR within the leader epoch.
    pub(crate) fn on_assignment(
        &mut self,
        state: &ReplicaState,
        assignment: &PartitionAssignment,
        effects: &mut Vec<Effect>,
    ) {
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

    /// Takes the leader's answer to a fetch.
    pub(crate) fn on_leader_answer(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        answer: &LeaderAnswer,
        effects: &mut Vec<Effect>,
    ) {
        let asked = NextFetch { log_start_offset: context.log.log_start_offset(), ..answer.fetch };
        // Late answers are dropped. The epoch of the last record belongs to the question: our log
        // may end at the same offset again, but with other records than were found to part.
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

    /// The records of the last answer are in the log, or could not be appended and are fetched
    /// again. What the leader has deleted goes in any case: it may be what makes room for them.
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

    /// Discards the log instead of appending the records of the last answer.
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

    /// The truncation has ended. If it failed, the committed records are still there, and the high
    /// watermark covers them again.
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
        // A log that starts over has nothing below its start (KAFKA-9491). One response may cause
        // two truncations.
        state.bound_by(context.log);
    }

    /// Takes what the leader has, after it did not have our log end.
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
            // Only an unclean election gives a leader less than its followers and no epoch in
            // common.
            self.truncate_to(state, offsets.log_end_offset, effects);
        } else if offsets.log_start_offset > log_end {
            self.step = Step::Truncating { high_watermark: state.high_watermark };
            self.note_lag();
            let start = offsets.log_start_offset;
            effects.push(Effect::TruncateFullyAndStartAt(start));
        }
    }

    /// See [`crate::Partition::on_tier_read`].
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

    /// The next fetch; none while something else has to happen first.
    pub(crate) fn next_fetch(
        &self,
        context: &Context<'_>,
        state: &ReplicaState,
    ) -> Option<NextFetch> {
        self.position(context, state).filter(|_| !context.log.is_flush_required())
    }

    /// The fetch that continues the log. A pending flush delays it, but does not change it.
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

    /// Waits for the bound of `isolation` to pass `seen`, for a client that reads here.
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

    /// Parks a client's fetch whose last response had `bounds`.
    pub(crate) fn park_client(&mut self, bounds: ReadBounds) -> WaiterId {
        self.waiters.park(Watched::HighWatermark, bounds)
    }

    /// Notes that retention may have moved the log start offset.
    pub(crate) fn on_moved(&mut self, context: &Context<'_>, effects: &mut Vec<Effect>) {
        effects.extend(Effect::satisfy(self.waiters.take_outdated(context.log.log_start_offset())));
    }

    pub(crate) const fn has_leader(&self) -> bool {
        self.leader.is_some()
    }

    /// Whether consumers may read here. Outside the ISR, the replica may lag for good, so it sends
    /// them back to the leader. Departure from Kafka, where they stay for `metadata.max.age.ms`.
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

    /// Fails everybody who waits. The next role counts on from the waiters returned, of whom there
    /// are none.
    pub(crate) fn end(mut self, error: ErrorCode, effects: &mut Vec<Effect>) -> Waiters {
        for id in self.waiters.take_all() {
            effects.push(Effect::Wake(id, Wake::Failed(error)));
        }
        self.waiters
    }

    /// Notes that the log lacks committed records.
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
            // The leader's epoch history contradicts its own batches.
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

    /// Moves the high watermark and the log start offset up as the leader has, inside our log.
    fn follow_bounds(
        &mut self,
        context: &Context<'_>,
        state: &mut ReplicaState,
        high_watermark: Offset,
        log_start_offset: Offset,
        effects: &mut Vec<Effect>,
    ) {
        let reached = high_watermark.min(context.log.log_end_offset());
        if reached < high_watermark {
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
