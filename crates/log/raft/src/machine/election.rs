//! Elections: pre-votes (KIP-996), votes, and their answers.
//!
//! Invariants:
//! - A replica votes once in an epoch. A vote that is given again is the same one.
//! - A candidate has at least the records of everyone that votes for it.
//! - A pre-vote changes nothing but the epoch, and is not given by who follows a leader that
//!   answers.

use std::cmp::Reverse;

use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, Offset};

use super::{EPOCH_END, Raft};
use crate::context::Context;
use crate::effect::{Effect, Handled};
use crate::election_state::ElectionState;
use crate::leadership::Leadership;
use crate::messages::{Vote, VoterAnswer, VoterRequest};
use crate::role::{Following, Presence, RoleState};
use crate::snapshot_id::OffsetAndEpoch;
use crate::start_of_epoch::StartOfEpoch;
use crate::voters::ReplicaKey;
use crate::votes::Votes;

impl Raft {
    /// Denies votes to candidates with an empty log. For a log that starts with imported state on
    /// one voter: a majority of the other voters would start without that state.
    pub const fn reject_empty_candidates(&mut self) {
        self.candidate_offset_min = Offset(1);
    }

    /// Answers a Vote. A replica votes whether or not it finds itself among the voters: its log may
    /// not say so yet (KIP-853). Departure from Kafka: one that knows of no voters at all has no
    /// vote.
    pub fn on_vote(&mut self, context: &Context<'_>, asked: &Vote) -> Handled<VoterAnswer> {
        let now_ms = context.now.monotonic_ms;
        // A candidate has never seen a record of the epoch that it wants to lead.
        let has_led = match asked.is_pre_vote {
            true => asked.log_end.epoch > asked.epoch,
            false => asked.log_end.epoch >= asked.epoch,
        };
        let OffsetAndEpoch { offset, epoch } = asked.log_end;
        if offset < Offset::ZERO || epoch < LeaderEpoch(0) || has_led {
            return self.answer(ErrorCode::INVALID_REQUEST, false);
        }
        self.check_candidate_is_new(asked);
        if let Err(refused) = self.check_epoch(asked.epoch, asked.candidate.id) {
            return self.answer(refused, false);
        }
        if asked.epoch > self.election.epoch {
            self.become_unattached(asked.epoch, now_ms);
        }
        if !self.is_addressed(asked.voter) {
            return self.answer(ErrorCode::INVALID_VOTER_KEY, false);
        }
        // Two recovering voters must not confirm an epoch to each other.
        if self.is_epoch_unconfirmed() && !asked.is_pre_vote && epoch == LeaderEpoch(0) {
            return self.answer(ErrorCode::BROKER_NOT_AVAILABLE, false);
        }
        // It has lost its log, and would vote for one that lacks what it had (KAFKA-14205).
        if self.voters().count() == 0 || self.abstains() || offset < self.candidate_offset_min {
            return self.answer(ErrorCode::NONE, false);
        }
        let is_up_to_date = asked.log_end >= context.log.end();
        let is_granted = match asked.is_pre_vote {
            true => {
                self.meet_rival(asked, context);
                is_up_to_date && !self.is_led()
            }
            false => self.grant_vote(asked.candidate, is_up_to_date, now_ms),
        };
        self.answer(ErrorCode::NONE, is_granted)
    }

    /// Takes the answer of a voter to a request of [`Self::requests`]. A node that does not know
    /// the request answers UNSUPPORTED_VERSION.
    pub fn on_answer(
        &mut self,
        context: &Context<'_>,
        voter_id: i32,
        request: &VoterRequest,
        answer: &VoterAnswer,
    ) -> Vec<Effect> {
        let now_ms = context.now.monotonic_ms;
        self.learn(answer.current, now_ms);
        self.note_confirmation(request, answer);
        let is_current = request.epoch() == self.election.epoch;
        match (request, &mut self.role) {
            (VoterRequest::Vote(vote), RoleState::Prospective { .. })
                if vote.is_pre_vote
                    && answer.error == ErrorCode::UNSUPPORTED_VERSION
                    && is_current
                    && !self.is_new =>
            {
                self.stand_for_election(context);
            }
            (
                VoterRequest::UpdateVoter(_) | VoterRequest::Join(_),
                RoleState::Follower(following),
            ) => {
                following.update_ms = now_ms + self.timeouts.fetch_ms;
                following.is_described |=
                    matches!(answer.error, ErrorCode::NONE | ErrorCode::UNSUPPORTED_VERSION);
            }
            // One that refuses knows as well, and is told again as late as the others.
            (VoterRequest::BeginEpoch(_), RoleState::Leader(leadership)) if is_current => {
                leadership.acknowledged_ms.insert(voter_id, now_ms);
            }
            _ if answer.error != ErrorCode::NONE || !is_current => {}
            (VoterRequest::Vote(vote), _) => {
                self.count_vote(context, voter_id, vote.is_pre_vote, answer.is_granted);
            }
            (VoterRequest::EndEpoch(_), RoleState::Resigned { untold, .. }) => {
                untold.remove(&voter_id);
            }
            _ => {}
        }
        self.take_effects()
    }

    /// Asks the others whether they would vote for this replica, which leaves a leader that they
    /// follow in office.
    pub(super) fn ask_for_pre_votes(&mut self, context: &Context<'_>) {
        if self.is_only_voter() {
            return self.stand_for_election(context);
        }
        let deadline_ms = self.election_deadline_ms(context.now.monotonic_ms);
        self.role = RoleState::Prospective { votes: Votes::of(self.local.key.id), deadline_ms };
    }

    /// Takes note that another replica looks for pre-votes while this one does. Only one of the two
    /// goes on, or both would get them, and then share the votes.
    fn meet_rival(&mut self, rival: &Vote, context: &Context<'_>) {
        let now_ms = context.now.monotonic_ms;
        let own = (context.log.end(), Reverse(self.local.key.id));
        let is_behind = (rival.log_end, Reverse(rival.candidate.id)) > own;
        let wait_ms = self.timeouts.election_ms / 8;
        let wait_ms = wait_ms + self.random.below(2 * wait_ms);
        let leader_id = self.election.leader_id;
        match (&mut self.role, leader_id) {
            (RoleState::Prospective { votes, .. }, _) if !is_behind => {
                // It may have refused as long as it followed the leader.
                votes.forget(rival.candidate.id);
            }
            (RoleState::Prospective { .. }, Some(leader_id)) => {
                let following = self.following(leader_id, now_ms + wait_ms, now_ms);
                self.role = RoleState::Follower(following);
            }
            (RoleState::Prospective { .. }, None) => {
                self.role = RoleState::Unattached { deadline_ms: now_ms + wait_ms };
            }
            _ => {}
        }
    }

    /// Ends the search for pre-votes without a majority.
    pub(super) fn give_up_election(&mut self, context: &Context<'_>, has_timed_out: bool) {
        let now_ms = context.now.monotonic_ms;
        match self.election.leader_id {
            Some(leader_id) => {
                self.become_follower(self.election.epoch, leader_id, now_ms);
                if let RoleState::Follower(following) = &mut self.role {
                    following.is_confirmed = !has_timed_out;
                }
            }
            None if has_timed_out => self.ask_for_pre_votes(context),
            None => {
                let deadline_ms = self.election_deadline_ms(now_ms);
                self.role = RoleState::Unattached { deadline_ms };
            }
        }
    }

    /// Votes for itself in the next epoch.
    pub(super) fn stand_for_election(&mut self, context: &Context<'_>) {
        let local = self.local.key;
        let epoch = self.next_epoch();
        self.set_election(ElectionState { epoch, voted: Some(local), ..ElectionState::NONE });
        let deadline_ms = self.election_deadline_ms(context.now.monotonic_ms);
        self.role = RoleState::Candidate { votes: Votes::of(local.id), deadline_ms };
        if self.is_only_voter() {
            self.lead(context, &[local.id]);
        }
    }

    fn count_vote(
        &mut self,
        context: &Context<'_>,
        voter_id: i32,
        is_pre_vote: bool,
        is_granted: bool,
    ) {
        let votes = match &mut self.role {
            RoleState::Prospective { votes, .. } if is_pre_vote => votes,
            RoleState::Candidate { votes, .. } if !is_pre_vote => votes,
            _ => return,
        };
        votes.record(voter_id, is_granted);
        let votes = votes.clone();
        // A voter with records denies a candidate that claims an empty log.
        self.election.was_sole_voter &= is_granted;
        if self.is_new {
            self.count_first_pre_votes(context, &votes);
        } else if votes.are_enough(self.voters()) {
            match is_pre_vote {
                true => self.stand_for_election(context),
                false => self.lead(context, &votes.granted().collect::<Vec<_>>()),
            }
        } else if votes.are_refused(self.voters()) {
            match is_pre_vote {
                true => self.give_up_election(context, false),
                false => self.back_off(context.now.monotonic_ms),
            }
        }
    }

    /// Has a candidate that cannot win any more try again soon.
    fn back_off(&mut self, now_ms: u64) {
        self.loss_count = self.loss_count.saturating_add(1);
        let wait_ms = self.random.below(self.timeouts.back_off_ms(self.loss_count));
        if let RoleState::Candidate { deadline_ms, .. } = &mut self.role {
            *deadline_ms = (*deadline_ms).min(now_ms + wait_ms);
        }
    }

    /// Begins to lead the epoch. Nothing is committed before a record of the epoch is, so it gets
    /// one at once.
    fn lead(&mut self, context: &Context<'_>, granting: &[i32]) {
        let ElectionState { epoch, .. } = self.election;
        let leader_id = Some(self.local.key.id);
        // The leader of an epoch grants no vote in it.
        self.set_election(ElectionState { epoch, leader_id, ..ElectionState::NONE });
        self.loss_count = 0;
        self.role = RoleState::Leader(Leadership::new(context.now.monotonic_ms));
        let start = StartOfEpoch {
            local: &self.local,
            voters: self.voters(),
            history: &self.history,
            granting,
        };
        let records = start.records();
        self.effects.push(Effect::Append { epoch, records });
    }

    fn grant_vote(&mut self, candidate: ReplicaKey, is_up_to_date: bool, now_ms: u64) -> bool {
        if let Some(voted) = self.election.voted {
            // The file of `kraft.version` 0 has no directories.
            let is_same = voted.directory_id.is_none() || voted == candidate;
            return voted.id == candidate.id && is_same;
        }
        let is_free = self.election.leader_id.is_none() && candidate.id != self.local.key.id;
        if is_free && is_up_to_date {
            self.set_election(ElectionState { voted: Some(candidate), ..self.election });
            // The candidate has at least as good a chance as this replica.
            let deadline_ms = self.election_deadline_ms(now_ms);
            self.role = RoleState::Unattached { deadline_ms };
            return true;
        }
        false
    }

    /// Whether there is a leader for all that this replica sees.
    const fn is_led(&self) -> bool {
        matches!(
            self.role,
            RoleState::Leader(_) | RoleState::Follower(Following { presence: Presence::Seen, .. })
        )
    }

    /// Checks the sender of a request that begins or ends an epoch.
    pub(super) fn check_epoch(&self, epoch: LeaderEpoch, sender_id: i32) -> Result<(), ErrorCode> {
        match sender_id {
            _ if epoch < self.election.epoch => Err(ErrorCode::FENCED_LEADER_EPOCH),
            _ if epoch >= EPOCH_END => Err(ErrorCode::INVALID_REQUEST),
            ..0 => Err(ErrorCode::INVALID_REQUEST),
            _ => Ok(()),
        }
    }

    /// Whether a request is meant for this replica; another one may have its address by now.
    pub(super) fn is_addressed(&self, replica: Option<ReplicaKey>) -> bool {
        let local = self.local.key;
        replica.is_none_or(|key| key.id == local.id && (key.directory_id.is_none() || key == local))
    }

    pub(super) fn answer(&mut self, error: ErrorCode, is_granted: bool) -> Handled<VoterAnswer> {
        let answer = VoterAnswer { error, current: self.leader_and_epoch(), is_granted };
        Handled { answer, effects: self.take_effects() }
    }
}
