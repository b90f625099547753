//! The state machine itself. It is told what happened, and returns what is to be done.
//!
//! Invariants:
//! - The election state changes only together with an effect that makes it durable. Nothing else
//!   says which epoch, leader and vote are in force.
//! - A call that is repeated changes nothing more.

mod election;
mod first_start;
mod follower;
mod leader;
mod missing_vote;
mod recovery;
mod requests;
mod sole_voter;
mod voter_changes;

use protocol::ids::{LeaderEpoch, Offset};
use protocol::random::SplitMix64;

use self::recovery::Recovery;
use crate::batch::{BatchContent, ControlRecord, LogBatch};
use crate::context::Context;
use crate::effect::Effect;
use crate::election_state::ElectionState;
use crate::leadership::Leadership;
use crate::messages::LeaderAndEpoch;
use crate::replicas::Replicas;
use crate::role::{Candidate, Follower, Following, Leader, Presence, Role, RoleState, Unattached};
use crate::snapshot_decoder::SnapshotHeader;
use crate::timeouts::Timeouts;
use crate::voter_history::VoterHistory;
use crate::voters::{KraftVersion, Voter, VoterSet};

pub use missing_vote::MissingVote;
pub use sole_voter::SoleVoterError;
pub use voter_changes::{VoterChange, VoterChangeError, VoterChangeFailure, VoterKeys};

/// No epoch is as late as this one. Behind it there would be none for another leader.
const EPOCH_END: LeaderEpoch = LeaderEpoch(i32::MAX);

/// The state that a replica starts with: its own description and the contents of its disk.
#[derive(Debug, Clone)]
pub struct Replica {
    /// This node as its configuration describes it.
    pub local: Voter,
    /// The contents of `quorum-state`.
    pub election: ElectionState,
    /// Epoch of the last record in the log or of the latest snapshot; none if there is neither.
    pub last_epoch: Option<LeaderEpoch>,
    /// The offset below which records are known to have been committed.
    pub committed: Offset,
    /// The voters by log and snapshots.
    pub history: VoterHistory,
    /// `controller.quorum.voters`; it counts while `kraft.version` is 0.
    pub configured_voters: VoterSet,
    /// Whether it only copies the log, as that of a broker does.
    pub is_observer: bool,
    /// `controller.quorum.auto.join.enable`: whether it gets itself a vote.
    pub joins: bool,
    pub timeouts: Timeouts,
    /// The seed of its random numbers, another one for each node and each start.
    pub seed: u64,
}

/// One replica of the quorum.
#[derive(Debug)]
pub struct Raft {
    local: Voter,
    is_observer: bool,
    joins: bool,
    /// Whether the log was known to be lost at the start.
    has_lost_log: bool,
    /// Whether an empty log may be a lost one.
    may_be_emptied: bool,
    /// See [`ElectionState::is_new`].
    is_new: bool,
    recovery: Option<Recovery>,
    /// The shortest log for which this replica votes.
    candidate_offset_min: Offset,
    timeouts: Timeouts,
    random: SplitMix64,
    election: ElectionState,
    role: RoleState,
    history: VoterHistory,
    configured_voters: VoterSet,
    high_watermark: Option<Offset>,
    /// The number of elections in a row that this replica has lost.
    loss_count: u32,
    /// Everything below was committed, in this life or an earlier one.
    committed: Offset,
    /// The effects of the call under way.
    effects: Vec<Effect>,
}

impl Raft {
    /// A replica that is not started yet.
    pub fn new(replica: Replica) -> Self {
        let Replica { election, last_epoch, is_observer, .. } = replica;
        let election = match last_epoch {
            // A log that is ahead of the election state was written in a later epoch.
            Some(epoch) if epoch > election.epoch => {
                ElectionState { epoch, leader_id: None, voted: None, ..election }
            }
            // An observer looks for the leader anew.
            _ if is_observer => ElectionState { leader_id: None, ..election },
            _ => election,
        };
        // A broker's file, or a copy of the sole voter's, has the same contents.
        let is_own = replica.election.leader_id.is_none_or(|id| id == replica.local.key.id);
        let was_sole_voter = election.was_sole_voter && is_own && !is_observer;
        let election = ElectionState { was_sole_voter, ..election };
        Self {
            local: replica.local,
            is_observer,
            joins: replica.joins && !is_observer,
            has_lost_log: false,
            may_be_emptied: false,
            is_new: false,
            recovery: None,
            candidate_offset_min: Offset::ZERO,
            timeouts: replica.timeouts,
            random: SplitMix64::new(replica.seed),
            election,
            role: RoleState::Unattached { deadline_ms: u64::MAX },
            history: replica.history,
            configured_voters: replica.configured_voters,
            high_watermark: None,
            loss_count: 0,
            committed: replica.committed,
            effects: Vec::new(),
        }
    }

    /// Takes up the role that the election state tells of.
    ///
    /// Departure from Kafka: the first time-out is short. Pre-votes keep a leader that is there in
    /// office, and where there is none nobody has to wait.
    pub fn start(&mut self, context: &Context<'_>) -> Vec<Effect> {
        if self.is_observer {
            return Vec::new();
        }
        self.start_recovery(context);
        let now_ms = context.now.monotonic_ms;
        let deadline_ms = now_ms + self.random.below(self.timeouts.election_ms);
        match self.election.leader_id {
            _ if self.is_only_voter() && !self.abstains() => self.stand_for_election(context),
            // The new voters must not hear of a leader, or they would abstain.
            Some(_) if self.election.was_sole_voter => {
                self.become_unattached(self.next_epoch(), now_ms);
                self.role = RoleState::Unattached { deadline_ms: now_ms };
            }
            // Followers that hear of the restart elect another leader at once. This one may have
            // lost the last records that it wrote in the epoch, and must not write others there.
            Some(leader_id) if leader_id == self.local.key.id => {
                let successors = self.others().map(|voter| voter.key).collect();
                self.resign_as(successors, now_ms);
            }
            Some(leader_id) => {
                self.role = RoleState::Follower(self.following(leader_id, deadline_ms, now_ms));
            }
            // One that stood for election does not go on: it may have lost records since it got
            // votes for them.
            None => self.role = RoleState::Unattached { deadline_ms },
        }
        self.take_effects()
    }

    /// Does what is due. To be called when [`Self::next_deadline_ms`] is over; earlier calls do no
    /// harm.
    pub fn on_deadline(&mut self, context: &Context<'_>) -> Vec<Effect> {
        let now_ms = context.now.monotonic_ms;
        if self.time_out_ms().is_some_and(|deadline_ms| deadline_ms <= now_ms) {
            match &self.role {
                RoleState::Unattached { .. }
                | RoleState::Follower(_)
                | RoleState::Candidate { .. } => self.ask_for_pre_votes(context),
                RoleState::Prospective { votes, .. }
                    if self.is_new && votes.are_enough(self.voters()) =>
                {
                    self.stand_for_election(context);
                }
                RoleState::Prospective { .. } => self.give_up_election(context, true),
                RoleState::Leader(_) => self.resign_now(now_ms),
                RoleState::Resigned { .. } => {
                    // In its epoch nobody else can lead, and this replica must not do so again.
                    self.become_unattached(self.next_epoch(), now_ms);
                }
            }
        }
        self.take_effects()
    }

    /// Takes note that the effects of a call have taken time, on a slow disk, say. It does not
    /// count for the time-out under way: a candidate that needs longer than that to write its vote
    /// down would otherwise give up before it has asked anybody.
    pub fn on_waited(&mut self, waited_ms: u64) {
        let deadline_ms = match &mut self.role {
            RoleState::Unattached { deadline_ms }
            | RoleState::Prospective { deadline_ms, .. }
            | RoleState::Candidate { deadline_ms, .. }
            | RoleState::Resigned { deadline_ms, .. }
            | RoleState::Follower(Following { deadline_ms, .. }) => deadline_ms,
            RoleState::Leader(_) => return,
        };
        *deadline_ms = deadline_ms.saturating_add(waited_ms);
    }

    /// The next time, on the monotonic clock, at which something is due by itself: a time-out, or a
    /// request to another voter.
    pub fn next_deadline_ms(&self, now_ms: u64) -> Option<u64> {
        self.time_out_ms().into_iter().chain(self.next_request_ms(now_ms)).min()
    }

    fn time_out_ms(&self) -> Option<u64> {
        match &self.role {
            RoleState::Leader(leadership) => {
                leadership.resignation_ms(self.voters(), self.local.key, &self.timeouts)
            }
            RoleState::Resigned { deadline_ms, .. } => Some(*deadline_ms),
            _ if !self.may_lead() => None,
            RoleState::Unattached { deadline_ms }
            | RoleState::Prospective { deadline_ms, .. }
            | RoleState::Candidate { deadline_ms, .. }
            | RoleState::Follower(Following { deadline_ms, .. }) => Some(*deadline_ms),
        }
    }

    /// Applies the control records of a batch that was appended.
    pub fn replay(&mut self, batch: &LogBatch) {
        self.history.replay(batch);
        let (BatchContent::Control(records), RoleState::Leader(leadership)) =
            (&batch.content, &mut self.role)
        else {
            return;
        };
        if matches!(records.first(), Some(ControlRecord::LeaderChange(_))) {
            leadership.epoch_start = Some(batch.base_offset);
        }
        if let Some((_, voters)) = self.history.voters() {
            leadership.replicas.rename(voters);
        }
    }

    /// Takes a snapshot that was fetched, which replaces the log.
    pub fn load_snapshot(&mut self, snapshot: &SnapshotHeader) -> Vec<Effect> {
        self.history = VoterHistory::default();
        self.history.load_snapshot(snapshot);
        // Only what is committed gets into a snapshot.
        self.commit(snapshot.id.offset);
        self.take_effects()
    }

    /// Forgets the voters of records that the log does not have any more.
    pub fn truncate(&mut self, end_offset: Offset) {
        self.history.truncate(end_offset);
    }

    /// Forgets voters that no snapshot from `offset` on needs.
    pub fn forget_before(&mut self, offset: Offset) {
        self.history.forget_before(offset);
    }

    /// This node as its configuration describes it.
    pub const fn local(&self) -> &Voter {
        &self.local
    }

    pub fn role(&self) -> Role {
        let epoch = self.election.epoch;
        match &self.role {
            RoleState::Unattached { .. } | RoleState::Resigned { .. } => {
                Role::Unattached(Unattached { epoch })
            }
            RoleState::Prospective { .. } | RoleState::Candidate { .. } => {
                Role::Candidate(Candidate { epoch })
            }
            RoleState::Leader(Leadership { epoch_start, .. }) => {
                Role::Leader(Leader { epoch, epoch_start: *epoch_start })
            }
            RoleState::Follower(Following { leader_id, .. }) => {
                Role::Follower(Follower { epoch, leader_id: *leader_id })
            }
        }
    }

    /// The epoch, and its leader as far as this replica knows.
    pub const fn leader_and_epoch(&self) -> LeaderAndEpoch {
        let ElectionState { epoch, leader_id, .. } = self.election;
        LeaderAndEpoch { epoch, leader_id }
    }

    /// The offset below which everything is committed; none before it is known in this life.
    pub const fn high_watermark(&self) -> Option<Offset> {
        self.high_watermark
    }

    /// The epoch that this replica leads, as soon as its start is committed: everything that
    /// earlier leaders have left in the log is committed then.
    pub fn led_epoch(&self) -> Option<LeaderEpoch> {
        let start = self.leadership()?.epoch_start?;
        self.high_watermark.filter(|committed| *committed > start).map(|_| self.election.epoch)
    }

    /// The replicas that fetch from this one, if it leads.
    pub fn replicas(&self) -> Option<&Replicas> {
        self.leadership().map(|leadership| &leadership.replicas)
    }

    /// The offset below which this replica has everything durably, if it leads; it may have more
    /// since it last counted.
    pub fn durable_end_offset(&self) -> Option<Offset> {
        self.leadership().map(|leadership| leadership.durable)
    }

    pub const fn history(&self) -> &VoterHistory {
        &self.history
    }

    /// The voters in force: those of the log as soon as they are in it, committed or not.
    pub fn voters(&self) -> &VoterSet {
        voters_in_force(&self.history, &self.configured_voters)
    }

    /// Whether this replica votes.
    pub fn is_voter(&self) -> bool {
        !self.is_observer && self.voters().has(self.local.key)
    }

    /// Whether this replica never votes, as that of a broker.
    pub const fn is_observer(&self) -> bool {
        self.is_observer
    }

    /// Whether this replica stands for election: as a voter, or as one that the last record takes
    /// out. Before that is committed the others may need this log, which has the record, and could
    /// not elect anyone (Raft dissertation, 4.2.2). Departure from Kafka, where such a quorum
    /// stops.
    fn may_lead(&self) -> bool {
        let is_leaving = || {
            let (changed_at, _) = self.history.voters()?;
            let before = self.history.voters_before(changed_at)?;
            Some(changed_at >= self.committed && before.has(self.local.key))
        };
        !self.abstains() && (self.is_voter() || !self.is_observer && is_leaving() == Some(true))
    }

    fn is_only_voter(&self) -> bool {
        self.is_voter() && self.voters().count() == 1
    }

    /// The voters on other nodes.
    fn others(&self) -> impl Iterator<Item = &Voter> {
        self.voters().iter().filter(|voter| voter.key.id != self.local.key.id)
    }

    const fn leadership(&self) -> Option<&Leadership> {
        match &self.role {
            RoleState::Leader(leadership) => Some(leadership),
            _ => None,
        }
    }

    fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    fn set_election(&mut self, election: ElectionState) {
        self.is_new &= election.voted.is_none();
        let (is_recovering, is_new) = (self.abstains(), self.is_new);
        let has_new_leader = election.leader_id.is_some()
            && (election.epoch, election.leader_id)
                != (self.election.epoch, self.election.leader_id);
        let was_sole_voter = self.election.was_sole_voter && !has_new_leader;
        let election = ElectionState { is_recovering, is_new, was_sole_voter, ..election };
        if election == self.election {
            return;
        }
        self.election = election;
        // Nobody has seen a state that is replaced at once.
        if matches!(self.effects.last(), Some(Effect::Persist(_))) {
            self.effects.pop();
        }
        self.effects.push(Effect::Persist(election));
    }

    fn commit(&mut self, high_watermark: Offset) {
        if self.high_watermark.is_none_or(|committed| high_watermark > committed) {
            self.high_watermark = Some(high_watermark);
            self.committed = self.committed.max(high_watermark);
            self.effects.push(Effect::Commit { high_watermark });
        }
    }

    fn next_epoch(&self) -> LeaderEpoch {
        LeaderEpoch(self.election.epoch.0.saturating_add(1))
    }

    /// An election time-out that begins now.
    fn election_deadline_ms(&mut self, now_ms: u64) -> u64 {
        let election_ms = self.timeouts.election_ms;
        now_ms + election_ms + self.random.below(election_ms)
    }

    /// A fetch time-out that begins now. It is a little random, because a leader that answers all
    /// of its followers at once would have them all look for another at once.
    fn fetch_deadline_ms(&mut self, now_ms: u64) -> u64 {
        let fetch_ms = self.timeouts.fetch_ms;
        now_ms + fetch_ms + self.random.below(fetch_ms / 8)
    }

    /// Takes note of an epoch and its leader, which another node has named. An epoch has one leader
    /// at most; a node that names a second one is wrong, and so is one that names this replica.
    fn learn(&mut self, named: LeaderAndEpoch, now_ms: u64) {
        self.check_memory_of(named);
        let leader_id = named.leader_id.filter(|id| *id != self.local.key.id);
        let is_later = named.epoch > self.election.epoch && named.epoch < EPOCH_END;
        let is_news = named.epoch == self.election.epoch && self.election.leader_id.is_none();
        match leader_id {
            Some(leader_id) if is_later || is_news => {
                self.become_follower(named.epoch, leader_id, now_ms);
            }
            None if is_later => self.become_unattached(named.epoch, now_ms),
            _ => {}
        }
    }

    fn become_follower(&mut self, epoch: LeaderEpoch, leader_id: i32, now_ms: u64) {
        let voted = self.election.voted.filter(|_| epoch == self.election.epoch);
        self.set_election(ElectionState {
            epoch,
            leader_id: Some(leader_id),
            voted,
            ..self.election
        });
        self.loss_count = 0;
        let deadline_ms = self.fetch_deadline_ms(now_ms);
        self.role = RoleState::Follower(self.following(leader_id, deadline_ms, now_ms));
    }

    /// Enters a later epoch without a leader. A time-out under way goes on, or a voter that never
    /// wins could hold up the others.
    fn become_unattached(&mut self, epoch: LeaderEpoch, now_ms: u64) {
        let deadline_ms = match &self.role {
            RoleState::Unattached { deadline_ms }
            | RoleState::Prospective { deadline_ms, .. }
            | RoleState::Candidate { deadline_ms, .. } => *deadline_ms,
            RoleState::Leader(_) | RoleState::Resigned { .. } | RoleState::Follower(_) => {
                self.election_deadline_ms(now_ms)
            }
        };
        self.set_election(ElectionState { epoch, ..ElectionState::NONE });
        self.role = RoleState::Unattached { deadline_ms };
    }

    const fn following(&self, leader_id: i32, deadline_ms: u64, now_ms: u64) -> Following {
        Following {
            leader_id,
            deadline_ms,
            presence: Presence::Expected,
            is_confirmed: false,
            high_watermark: None,
            update_ms: now_ms + self.timeouts.fetch_ms,
            is_described: false,
        }
    }
}

fn voters_in_force<'a>(history: &'a VoterHistory, configured: &'a VoterSet) -> &'a VoterSet {
    match (history.kraft_version(), history.voters()) {
        (KraftVersion::One, Some((_, voters))) => voters,
        (KraftVersion::Zero, _) | (KraftVersion::One, None) => configured,
    }
}
