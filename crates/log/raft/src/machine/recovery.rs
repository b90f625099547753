//! A voter that has lost its log and election state, and has kept its identity.
//!
//! It has forgotten records that it acknowledged, and leaders that it helped to depose. Departure
//! from Kafka, where such a voter counts at once and committed records can be lost.
//!
//! Invariants:
//! - Its fetches count for no leader until a majority without it has confirmed the epoch. That
//!   majority includes a voter of every earlier election.
//! - It does not vote until it has that leader's committed records durably, also after a restart.

use protocol::ids::{LeaderEpoch, Offset};
use protocol::{ErrorCode, mutant};

use super::Raft;
use crate::context::Context;
use crate::messages::{LeaderAndEpoch, Vote, VoterAnswer, VoterRequest};
use crate::role::RoleState;
use crate::snapshot_id::OffsetAndEpoch;
use crate::voters::{ReplicaKey, Voter};

/// The log end in a confirmation request. Epoch 0 has no records, so it is no candidate's log. It
/// is not empty either, or a new voter would take the request for the first election.
const NO_CANDIDATE: OffsetAndEpoch = OffsetAndEpoch { offset: Offset(1), epoch: LeaderEpoch(0) };

/// The steps of a recovery, in order.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Recovery {
    /// Fetches anonymously, because only the whole log has the current voters. These voters have
    /// confirmed the epoch.
    Confirming(Vec<ReplicaKey>),
    /// Fetches as a voter, so that the leader no longer counts the lost records.
    Fetching,
    /// Waits until the log is durable up to this offset.
    Flushing(Offset),
}

impl Raft {
    /// Starts a recovery, for a node that is known to have lost its log. To be called before
    /// [`Self::start`].
    pub const fn abstain_until_caught_up(&mut self) {
        self.has_lost_log = true;
    }

    /// An empty log without voters may be a lost one. A stored recovery does not apply to an
    /// empty sole voter, so that such a node can still be configured as a new cluster.
    pub(super) fn start_recovery(&mut self, context: &Context<'_>) {
        let may_lack_records = match context.log.end().offset {
            Offset::ZERO if self.voters().count() == 0 => true,
            Offset::ZERO if self.is_only_voter() => false,
            _ => self.election.is_recovering,
        };
        if self.has_lost_log || may_lack_records {
            self.recovery = Some(Recovery::Confirming(Vec::new()));
        } else {
            self.is_new = self.starts_as_new(context);
        }
        // In epoch 0, the first leader is persisted before any record.
        if self.election.epoch.0 > 0 {
            self.set_election(self.election);
        }
    }

    /// Starts a recovery if another node names a leader that this replica must have forgotten: any
    /// leader for a new replica, and otherwise itself in an epoch that it has not stored. That
    /// happens when its volume was rolled back.
    pub(super) fn check_memory_of(&mut self, named: LeaderAndEpoch) {
        let is_rolled_back = named.leader_id == Some(self.local.key.id)
            && (self.next_epoch()..super::EPOCH_END).contains(&named.epoch)
            && self.is_voter()
            && self.voters().count() > 2;
        mutant!(a_rolled_back_leader_votes: is_rolled_back = false);
        let is_emptied = self.is_new && named.leader_id.is_some();
        mutant!(an_emptied_voter_counts_for_a_deposed_leader: is_emptied = false);
        if is_emptied || is_rolled_back && !self.abstains() {
            self.begin_recovery();
        }
    }

    pub(super) fn begin_recovery(&mut self) {
        (self.is_new, self.recovery) = (false, Some(Recovery::Confirming(Vec::new())));
        if matches!(self.role, RoleState::Prospective { .. }) {
            self.role = RoleState::Unattached { deadline_ms: 0 };
        }
        self.set_election(self.election);
    }

    /// Only the response to a confirmation request counts. A pre-vote may still be in flight when
    /// the recovery starts, and other emptied voters grant it.
    pub(super) fn note_confirmation(&mut self, request: &VoterRequest, response: &VoterAnswer) {
        if let Some(Recovery::Confirming(confirmed)) = &mut self.recovery
            && let (VoterRequest::Vote(vote), ErrorCode::NONE) = (request, response.error)
            && vote.log_end == NO_CANDIDATE
        {
            confirmed.extend(vote.voter);
        }
    }

    /// Called between two fetches, so that each fetch belongs to one step.
    pub(super) fn advance_recovery(&mut self, context: &Context<'_>) {
        match &self.recovery {
            _ if !self.has_caught_up() => {}
            Some(_) if !self.is_voter() => self.end_recovery(),
            Some(Recovery::Confirming(confirmed)) => {
                let needed = self.voters().majority().min(self.others().count());
                if self.others().filter(|it| confirmed.contains(&it.key)).count() >= needed {
                    self.recovery = Some(Recovery::Fetching);
                }
            }
            Some(Recovery::Fetching) => self.recovery = Some(Recovery::Flushing(self.committed)),
            Some(Recovery::Flushing(_)) | None => {}
        }
        self.end_recovery_if_durable(context);
    }

    pub(super) fn end_recovery_if_durable(&mut self, context: &Context<'_>) {
        if let Some(Recovery::Flushing(end)) = self.recovery
            && context.log.durable_end_offset() >= end
        {
            self.end_recovery();
        }
    }

    fn end_recovery(&mut self) {
        (self.has_lost_log, self.recovery) = (false, None);
        self.set_election(self.election);
    }

    /// Whether this replica is recovering, so that it neither votes nor stands for election.
    pub const fn abstains(&self) -> bool {
        self.recovery.is_some()
    }

    /// Whether Fetch and FetchSnapshot must leave out the node id.
    pub fn fetches_anonymously(&self) -> bool {
        self.is_epoch_unconfirmed() && self.is_voter()
    }

    pub(super) const fn is_epoch_unconfirmed(&self) -> bool {
        matches!(self.recovery, Some(Recovery::Confirming(_)))
    }

    /// A Vote in an epoch that already has a leader. It starts no election, and a voter in a later
    /// epoch fences it. A pre-vote would not reach Kafka 3.9.
    pub(super) fn confirmation_request(&self, voter: &Voter) -> Option<VoterRequest> {
        let (Some(Recovery::Confirming(confirmed)), RoleState::Follower(_)) =
            (&self.recovery, &self.role)
        else {
            return None;
        };
        (self.is_voter() && !confirmed.contains(&voter.key)).then_some(VoterRequest::Vote(Vote {
            epoch: self.election.epoch,
            candidate: self.local.key,
            voter: Some(voter.key),
            log_end: NO_CANDIDATE,
            is_pre_vote: false,
        }))
    }
}
