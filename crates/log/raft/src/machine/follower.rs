//! The follower: it finds its leader and copies the log of it (KIP-595).
//!
//! Invariants:
//! - A replica that may vote says in a fetch only what it has durably: the leader counts on it.
//! - What was committed is never removed.

use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, Offset};

use super::Raft;
use super::recovery::Recovery;
use crate::context::{Context, LogView};
use crate::effect::{Effect, Handled};
use crate::messages::{
    BeginEpoch, EndEpoch, FetchAnswer, FetchContent, LeaderAndEpoch, NextFetch, VoterAnswer,
};
use crate::role::{Presence, RoleState};
use crate::snapshot_id::OffsetAndEpoch;

impl Raft {
    /// Answers a BeginQuorumEpoch.
    pub fn on_begin_epoch(
        &mut self,
        context: &Context<'_>,
        told: &BeginEpoch,
    ) -> Handled<VoterAnswer> {
        if let Err(refused) = self.check_epoch(told.epoch, told.leader_id) {
            return self.answer(refused, false);
        }
        let now_ms = context.now.monotonic_ms;
        let named = LeaderAndEpoch { epoch: told.epoch, leader_id: Some(told.leader_id) };
        let is_known = self.leader_and_epoch() == named;
        match self.role {
            // The leader is there after all.
            RoleState::Prospective { .. } if is_known => {
                self.become_follower(told.epoch, told.leader_id, now_ms);
            }
            _ => self.learn(named, now_ms),
        }
        match self.is_addressed(told.voter) {
            true => self.answer(ErrorCode::NONE, false),
            false => self.answer(ErrorCode::INVALID_VOTER_KEY, false),
        }
    }

    /// Answers an EndQuorumEpoch. The first successor stands for election at once, others give it
    /// time.
    ///
    /// Departure from Kafka: whoever has got this grants pre-votes, as nobody leads any more.
    pub fn on_end_epoch(&mut self, context: &Context<'_>, told: &EndEpoch) -> Handled<VoterAnswer> {
        if let Err(refused) = self.check_epoch(told.epoch, told.leader_id) {
            return self.answer(refused, false);
        }
        let now_ms = context.now.monotonic_ms;
        let leader_id = Some(told.leader_id);
        self.learn(LeaderAndEpoch { epoch: told.epoch, leader_id }, now_ms);
        let mut successors = told.successors.iter();
        let position = successors.position(|successor| self.is_addressed(Some(*successor)));
        let count = told.successors.len();
        let wait_ms = self.timeouts.succession_ms(position.unwrap_or(count), count);
        if let RoleState::Follower(following) = &mut self.role
            && following.leader_id == told.leader_id
        {
            following.deadline_ms = now_ms + wait_ms;
            following.presence = Presence::Left;
        }
        self.answer(ErrorCode::NONE, false)
    }

    /// The next Fetch; none while this replica leads or stands for election, or when it has to make
    /// its log durable first. One that looks for pre-votes goes on looking for a leader.
    ///
    /// Departure from Kafka: one whose disk takes long asks for what it has already, so that it and
    /// its leader know of each other. An election would only have more to write.
    pub fn next_fetch(&self, context: &Context<'_>) -> Option<NextFetch> {
        let leader_id = match &self.role {
            RoleState::Follower(following) => Some(following.leader_id),
            RoleState::Unattached { .. } => None,
            // The voters that it knows may be gone, and others may have a leader (KAFKA-17030).
            RoleState::Prospective { .. } if self.election.leader_id.is_none() => None,
            _ => return None,
        };
        let from = match self.is_observer || is_durable(context.log) {
            true => context.log.end(),
            false if self.sign_of_life_ms(context)? <= context.now.monotonic_ms => {
                durable_end(context.log)
            }
            false => return None,
        };
        // Without a high watermark the leader responds at once.
        let high_watermark =
            self.high_watermark.filter(|_| self.recovery != Some(Recovery::Fetching));
        Some(NextFetch { leader_id, epoch: self.election.epoch, from, high_watermark })
    }

    /// The time from which on there is a [`Self::next_fetch`] though the log is not durable yet;
    /// none if it is, or the leader has left. To be waited for while no fetch is under way.
    pub fn sign_of_life_ms(&self, context: &Context<'_>) -> Option<u64> {
        let RoleState::Follower(following) = &self.role else {
            return None;
        };
        let is_due =
            following.presence != Presence::Left && !self.is_observer && !is_durable(context.log);
        is_due.then(|| following.deadline_ms.saturating_sub(self.timeouts.fetch_ms / 4 * 3))
    }

    /// Takes the answer to the last [`Self::next_fetch`].
    pub fn on_fetch_answer(&mut self, context: &Context<'_>, answer: &FetchAnswer) -> Vec<Effect> {
        let now_ms = context.now.monotonic_ms;
        self.learn(answer.current, now_ms);
        let follows = answer.error == ErrorCode::NONE && self.note_leader(answer.current, now_ms);
        // The answer to a sign of life says nothing of the end of the log.
        if follows && answer.from == context.log.end() {
            match answer.content {
                FetchContent::Records => {
                    if let RoleState::Follower(following) = &mut self.role {
                        following.high_watermark = answer.high_watermark;
                    }
                    self.effects.push(Effect::AppendFetched);
                }
                FetchContent::Parted(end) => self.truncate_to(end, context.log),
                FetchContent::Snapshot(id) => {
                    let lacks = id.offset < self.committed.min(context.log.end().offset);
                    self.effects.push(match lacks {
                        true => Effect::ReportLoss { offset: id.offset },
                        false => Effect::FetchSnapshot(id),
                    });
                }
            }
        }
        self.take_effects()
    }

    /// Takes note that the leader has answered: with a part of a snapshot, say. Returns whether
    /// this replica follows it.
    pub fn note_leader(&mut self, named: LeaderAndEpoch, now_ms: u64) -> bool {
        let is_current = named == self.leader_and_epoch();
        let deadline_ms = self.fetch_deadline_ms(now_ms);
        match &mut self.role {
            RoleState::Follower(following) if is_current => {
                following.deadline_ms = deadline_ms;
                following.presence = Presence::Seen;
                following.is_confirmed = false;
                true
            }
            _ => false,
        }
    }

    /// Takes note that nobody is there any more at the address of the leader: its process has
    /// ended. Departure from Kafka: a voter does not wait for the fetch time-out then, unless the
    /// others have said just before that they do reach the leader.
    pub fn on_leader_gone(&mut self, now_ms: u64) {
        let wait_ms = self.random.below(self.timeouts.election_ms / 4);
        if let RoleState::Follower(following) = &mut self.role
            && !following.is_confirmed
        {
            following.deadline_ms = following.deadline_ms.min(now_ms + wait_ms);
            following.presence = Presence::Left;
        }
    }

    /// Takes note that the log has the records of the last answer.
    pub fn on_copied(&mut self, context: &Context<'_>) -> Vec<Effect> {
        if let RoleState::Follower(following) = &self.role
            && let Some(high_watermark) = following.high_watermark
        {
            self.commit(high_watermark.min(context.log.end().offset));
        }
        self.advance_recovery(context);
        self.take_effects()
    }

    /// Removes what the leader does not have. Its records of the epoch of `end` end there.
    fn truncate_to(&mut self, end: OffsetAndEpoch, log: &dyn LogView) {
        let to = match log.end_of_epoch(end.epoch) {
            Some(own) if own.epoch == end.epoch => own.offset.min(end.offset),
            Some(own) => own.offset,
            None => log.log_start_offset(),
        };
        let committed: Offset = self.committed.min(log.end().offset);
        self.effects.push(match to < committed {
            true => Effect::ReportLoss { offset: to },
            false => Effect::Truncate { to },
        });
    }
}

fn is_durable(log: &dyn LogView) -> bool {
    log.durable_end_offset() >= log.end().offset
}

/// The end of what is durable, and the epoch of the last record there.
fn durable_end(log: &dyn LogView) -> OffsetAndEpoch {
    let (offset, mut epoch) = (log.durable_end_offset(), log.end().epoch);
    while let Some(before) = log.end_of_epoch(LeaderEpoch(epoch.0.saturating_sub(1)))
        && before.offset >= offset
        && before.offset > log.log_start_offset()
        && before.epoch < epoch
    {
        epoch = before.epoch;
    }
    OffsetAndEpoch { offset, epoch }
}
