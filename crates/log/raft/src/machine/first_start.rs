//! A voter with an empty log, which is either part of a new quorum or has lost its disk.
//!
//! Its own disk cannot tell the two apart, so the other voters decide. Departure from Kafka, where
//! such a voter elects any candidate, and committed records can be lost.
//!
//! Invariants:
//! - It votes only for a candidate whose log is empty too. That vote makes it an ordinary voter, so
//!   the majority that elects the first leader never abstains.
//! - Any sign of an earlier leader starts a [recovery](super::recovery).
//! - It stands for election only if no voter denies its pre-vote, and waits an election timeout for
//!   silent voters. Emptied voters therefore start no new log beside a voter that they can reach.
//! - A sole voter that has been given other voters claims an empty log until one of them denies its
//!   vote, or a leader is elected. They never had a record, so they have lost none.

use protocol::ids::{LeaderEpoch, Offset};
use protocol::mutant;

use super::Raft;
use crate::context::Context;
use crate::messages::Vote;
use crate::role::RoleState;
use crate::snapshot_id::OffsetAndEpoch;
use crate::voters::KraftVersion;
use crate::votes::Votes;

impl Raft {
    /// Treats an empty log as a lost one if the quorum has had a leader. To be called before
    /// [`Self::start`].
    pub const fn abstain_if_emptied(&mut self) {
        self.may_be_emptied = true;
    }

    /// Whether this replica starts without knowing if its log was lost.
    pub(super) fn starts_as_new(&self, context: &Context<'_>) -> bool {
        // Of two static voters each has every committed record, and no leader works without both.
        let is_static = self.history.kraft_version() == KraftVersion::Zero;
        let needs_every_voter = self.is_only_voter() || is_static && self.voters().count() <= 2;
        let was_new = self.election.is_new;
        mutant!(a_restart_makes_an_emptied_voter_a_founder: was_new = false);
        self.may_be_emptied
            && context.log.end().offset == Offset::ZERO
            && (self.election.epoch == LeaderEpoch(0) || was_new)
            && !needs_every_voter
    }

    /// The log end in this replica's Vote requests. A shorter log than the true one can only cost
    /// votes, so the claim is safe.
    pub(super) fn claimed_log_end(&self, context: &Context<'_>) -> OffsetAndEpoch {
        mutant!(new_voters_abstain_beside_a_sole_voter { return context.log.end() });
        match self.election.was_sole_voter {
            true => OffsetAndEpoch { offset: Offset::ZERO, epoch: LeaderEpoch(0) },
            false => context.log.end(),
        }
    }

    /// Only a leader writes records, so a candidate that has any proves that there was one.
    pub(super) fn check_candidate_is_new(&mut self, vote: &Vote) {
        mutant!(an_emptied_voter_elects_a_lagging_one { return; });
        if self.is_new && vote.log_end.offset > Offset::ZERO {
            self.begin_recovery();
        }
    }

    /// Counts the pre-votes of a new replica. A voter denies one if it has records or a leader.
    pub(super) fn count_first_pre_votes(&mut self, context: &Context<'_>, votes: &Votes) {
        mutant!(emptied_voters_outvote_an_intact_one {
            if votes.are_enough(self.voters()) {
                return self.stand_for_election(context);
            }
        });
        if votes.has_rejection() {
            let deadline_ms = self.election_deadline_ms(context.now.monotonic_ms);
            self.role = RoleState::Unattached { deadline_ms };
        } else if self.others().all(|voter| !votes.is_missing(voter.key.id)) {
            self.stand_for_election(context);
        }
    }
}
