//! The leader: who fetches gets the log and moves the high watermark (KIP-595).
//!
//! Invariants:
//! - The high watermark covers only what a majority of the voters has durably, and the leader as
//!   well. It moves by a record of the leader's own epoch first.
//! - A fetch counts only when it comes, not when it is answered later.

use std::cmp::Ordering;

use protocol::ids::{LeaderEpoch, Offset};
use protocol::{Collect, ErrorCode};

use super::{Raft, voters_in_force};
use crate::context::{Context, LogView};
use crate::effect::{Effect, Handled};
use crate::messages::{FetchContent, FetchPosition, Fetchable};
use crate::role::RoleState;
use crate::snapshot_id::OffsetAndEpoch;
use crate::voters::ReplicaKey;

impl Raft {
    /// Takes a Fetch, and says what its sender may have. One of an observer has no effects.
    pub fn on_fetch(
        &mut self,
        context: &Context<'_>,
        position: &FetchPosition,
    ) -> Handled<Result<Fetchable, ErrorCode>> {
        let fetchable = self.fetchable(context, position);
        if let (Ok(fetchable), Some(replica)) = (fetchable, position.replica) {
            self.note_fetch(context, replica, position.log_end.offset, &fetchable);
            if self.voters().has(replica) {
                self.advance_high_watermark(context);
            }
        }
        // It says how far records are committed now.
        let answer = self.fetchable(context, position);
        Handled { answer, effects: self.take_effects() }
    }

    /// Takes a FetchSnapshot: its sender follows, though it has none of the log yet.
    ///
    /// # Errors
    /// The code for the sender, if this replica does not lead the epoch.
    pub fn on_fetch_snapshot(
        &mut self,
        context: &Context<'_>,
        replica: Option<ReplicaKey>,
        epoch: LeaderEpoch,
    ) -> Result<(), ErrorCode> {
        self.check_leads(epoch)?;
        let voter = replica.filter(|replica| self.voters().has(*replica));
        if let (RoleState::Leader(leadership), Some(voter)) = (&mut self.role, voter) {
            leadership.note_voter(voter.id, context.now.monotonic_ms);
        }
        Ok(())
    }

    /// The part of the log that a replica may have at present. Changes nothing, so that a fetch can
    /// wait for something new.
    ///
    /// # Errors
    /// The code for the replica, if this one does not lead the epoch.
    pub fn fetchable(
        &self,
        context: &Context<'_>,
        position: &FetchPosition,
    ) -> Result<Fetchable, ErrorCode> {
        self.check_leads(position.epoch)?;
        let is_voter = position.replica.is_some_and(|replica| self.voters().has(replica));
        // What an earlier leader has said of it may be more than this one knows yet.
        let high_watermark = self.led_epoch().and(self.high_watermark);
        Ok(Fetchable {
            content: content_behind(position.log_end, context.log),
            upper_bound: match is_voter {
                true => context.log.end().offset,
                false => high_watermark.unwrap_or(Offset::ZERO),
            },
            high_watermark,
        })
    }

    /// Checks that this replica leads the epoch.
    ///
    /// # Errors
    /// The code for a node that takes it for the leader.
    pub(super) fn check_leads(&self, epoch: LeaderEpoch) -> Result<(), ErrorCode> {
        match epoch.cmp(&self.election.epoch) {
            Ordering::Less => Err(ErrorCode::FENCED_LEADER_EPOCH),
            Ordering::Greater => Err(ErrorCode::UNKNOWN_LEADER_EPOCH),
            Ordering::Equal if self.leadership().is_some() => Ok(()),
            Ordering::Equal => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        }
    }

    /// Takes note that more of the log is durable.
    pub fn on_flushed(&mut self, context: &Context<'_>) -> Vec<Effect> {
        self.advance_high_watermark(context);
        self.end_recovery_if_durable(context);
        self.take_effects()
    }

    /// Gives up the lead, if this replica has it. The only voter stands for election again at once:
    /// nobody else can lead.
    pub fn resign(&mut self, context: &Context<'_>) -> Vec<Effect> {
        match &self.role {
            RoleState::Leader(_) if self.is_only_voter() => self.stand_for_election(context),
            RoleState::Leader(_) => self.resign_now(context.now.monotonic_ms),
            _ => {}
        }
        self.take_effects()
    }

    pub(super) fn resign_now(&mut self, now_ms: u64) {
        let leadership = self.leadership();
        let successors = leadership.map(|it| it.successors(self.voters(), self.local.key));
        self.resign_as(successors.unwrap_or_default(), now_ms);
    }

    /// Stays in the epoch, without leading it, until the others have had time to elect another.
    pub(super) fn resign_as(&mut self, successors: Vec<ReplicaKey>, now_ms: u64) {
        let untold = self.others().map(|voter| voter.key.id).collect_set();
        let deadline_ms = self.election_deadline_ms(now_ms);
        self.role = RoleState::Resigned { successors, untold, deadline_ms };
    }

    fn note_fetch(
        &mut self,
        context: &Context<'_>,
        replica: ReplicaKey,
        end_offset: Offset,
        fetchable: &Fetchable,
    ) {
        let voters = voters_in_force(&self.history, &self.configured_voters);
        let RoleState::Leader(leadership) = &mut self.role else {
            return;
        };
        if voters.has(replica) {
            leadership.note_voter(replica.id, context.now.monotonic_ms);
        }
        if fetchable.content == FetchContent::Records {
            // An observer gets no records until the start of the epoch is committed. Measured
            // against that bound of 0, an empty observer would count as caught up and get a vote.
            let leader_end = match fetchable.high_watermark {
                Some(_) => fetchable.upper_bound,
                None => context.log.end().offset,
            };
            leadership.replicas.note_fetch(replica, voters, end_offset, leader_end, context.now);
        }
    }

    fn advance_high_watermark(&mut self, context: &Context<'_>) {
        let durable = context.log.durable_end_offset();
        let voters = voters_in_force(&self.history, &self.configured_voters);
        let RoleState::Leader(leadership) = &mut self.role else {
            return;
        };
        let of_majority = leadership.majority_end(voters, self.local.key, durable);
        let (log_end, now_ms) = (context.log.end().offset, context.now.monotonic_ms);
        leadership.note_durable(durable, log_end, of_majority.unwrap_or(durable), now_ms);
        // What earlier leaders wrote is committed by a record of this epoch only (Raft, 5.4.2).
        if let (Some(start), Some(of_majority)) = (leadership.epoch_start, of_majority)
            && of_majority.min(durable) > start
        {
            self.commit(of_majority.min(durable));
            self.leave_if_removed(now_ms);
        }
    }

    /// Resigns when the record that takes this replica out of the voters is committed.
    fn leave_if_removed(&mut self, now_ms: u64) {
        let changed_at = self.history.voters().map(|(offset, _)| offset);
        if !self.is_voter() && changed_at < self.high_watermark {
            self.resign_now(now_ms);
        }
    }
}

/// The content for a follower whose log ends at `asked`.
fn content_behind(asked: OffsetAndEpoch, log: &dyn LogView) -> FetchContent {
    let start = log.log_start_offset();
    let is_new = start == Offset::ZERO && asked == OffsetAndEpoch::BOOTSTRAP;
    if is_new || log.has_snapshot(asked) && asked.offset >= start {
        return FetchContent::Records;
    }
    if let (Some(first), Some(last)) = (log.first_snapshot(), log.last_snapshot()) {
        let is_before = asked.offset < start || asked.epoch < first.epoch;
        if is_before || asked.offset == start && asked.epoch != first.epoch {
            return FetchContent::Snapshot(last);
        }
    }
    // The follower may have an epoch that this log does not.
    let end = log.end_of_epoch(asked.epoch).unwrap_or_else(|| log.end());
    match end.epoch == asked.epoch && asked.offset <= end.offset {
        true => FetchContent::Records,
        false => FetchContent::Parted(end),
    }
}
