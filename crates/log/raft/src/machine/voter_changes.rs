//! Changes of the voters by the leader (KIP-853): one at a time, each as a record of the log that
//! is in force as soon as it is there.
//!
//! Invariants:
//! - A change begins only when the one before it is committed, and a record of the leader's own
//!   epoch as well. So the majorities before and after it overlap.
//! - A replica gets a vote only while it keeps up, so that nothing waits for it.
//! - No vote is taken if the voters that are left could not commit that. Departure from Kafka,
//!   where the quorum stops for good then.
//! - The last voter stays.
//!
//! Messages are in Kafka's words.

use std::fmt;

use protocol::ErrorCode;
use protocol::ids::LeaderEpoch;
use thiserror::Error;

use super::Raft;
use crate::batch::ControlRecord;
use crate::context::Context;
use crate::effect::{Effect, Handled};
use crate::messages::{Join, UpdateVoter, VoterAnswer};
use crate::role::RoleState;
use crate::voters::{KraftVersion, ReplicaKey, Voter, VoterSet};

/// A change of the voters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VoterChange {
    Add(Voter),
    Remove(ReplicaKey),
    /// A voter is reached at other addresses, or supports other versions.
    Update(UpdateVoter),
}

/// Reasons why the voters stay as they are.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum VoterChangeError {
    /// While `kraft.version` is 0 the voters are those of the configuration.
    #[error(
        "Cluster doesn't support {change} voter because the kraft.version feature is {}",
        KraftVersion::Zero.level()
    )]
    ConfiguredVoters {
        /// The change that was asked for, such as "adding".
        change: &'static str,
    },
    /// There is a voter with this id, in whichever directory.
    #[error("The voter id for {voter} is already part of the set of voters {voters}.")]
    Duplicate { voter: ReplicaKey, voters: VoterKeys },
    /// The majority would wait for a replica that does not have the leader's log.
    #[error("Aborted add voter operation for {voter} since it is lagging behind")]
    LagsBehind { voter: ReplicaKey },
    /// A majority of the voters that would be left does not follow the leader.
    #[error(
        "Aborted remove voter operation for {voter} since the remaining voters would need \
         {silent}, which {} not follow the leader",
        if silent.0.len() == 1 { "does" } else { "do" }
    )]
    LosesMajority { voter: ReplicaKey, silent: VoterKeys },
    /// The replica is no voter, or it is the last one.
    #[error("Cannot remove voter {voter} from the set of voters {voters}")]
    NotRemovable { voter: ReplicaKey, voters: VoterKeys },
}

/// The failure of a change.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum VoterChangeFailure {
    #[error(transparent)]
    Refused(#[from] VoterChangeError),
    #[error("change voters: this node is not the quorum leader")]
    NotLeader,
    /// It can be tried again: the start of the epoch or the last change is not committed.
    #[error("Request timed out waiting for voters to commit the latest voter change")]
    Unsettled,
    /// The voter does not support the `kraft.version` of the quorum.
    #[error("change voters: {voter} does not support the kraft.version of the quorum")]
    Unsupported { voter: ReplicaKey },
}

/// The voters as messages name them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VoterKeys(Vec<ReplicaKey>);

impl Raft {
    /// Changes the voters: by an effect that appends them to the log, or by none if there is
    /// nothing to change. It is done when the record is committed.
    ///
    /// # Errors
    /// When the voters stay as they are.
    pub fn change_voters(
        &mut self,
        context: &Context<'_>,
        change: &VoterChange,
    ) -> Result<Vec<Effect>, VoterChangeFailure> {
        if self.note_description(change) {
            return Ok(Vec::new());
        }
        let (epoch, voters) = self.plan_voters(context, change)?;
        if voters == *self.voters() {
            return Ok(Vec::new());
        }
        self.effects.push(Effect::Append { epoch, records: vec![ControlRecord::Voters(voters)] });
        Ok(self.take_effects())
    }

    /// Checks that [`Self::change_voters`] could make a change now.
    ///
    /// # Errors
    /// When it could not.
    pub fn check_voter_change(
        &self,
        context: &Context<'_>,
        change: &VoterChange,
    ) -> Result<(), VoterChangeFailure> {
        self.plan_voters(context, change).map(drop)
    }

    /// The voters with a change, and the epoch in which they are appended.
    fn plan_voters(
        &self,
        context: &Context<'_>,
        change: &VoterChange,
    ) -> Result<(LeaderEpoch, VoterSet), VoterChangeFailure> {
        let epoch = match self.leadership() {
            Some(_) => self.led_epoch().ok_or(VoterChangeFailure::Unsettled)?,
            None => return Err(VoterChangeFailure::NotLeader),
        };
        let voters = self.changed_voters(context, change)?;
        let is_change = voters != *self.voters();
        if is_change && self.history.voters().map(|(offset, _)| offset) >= self.high_watermark {
            return Err(VoterChangeFailure::Unsettled);
        }
        Ok((epoch, voters))
    }

    /// Answers an UpdateRaftVoter. It does not wait for the record to be committed.
    pub fn on_update_voter(
        &mut self,
        context: &Context<'_>,
        update: &UpdateVoter,
    ) -> Handled<VoterAnswer> {
        self.answer_change(context, update.epoch, &VoterChange::Update(update.clone()))
    }

    /// Answers a controller that wants to vote, likewise.
    pub fn on_join(&mut self, context: &Context<'_>, join: &Join) -> Handled<VoterAnswer> {
        let change = match join.former {
            Some(former) => VoterChange::Remove(former),
            None => VoterChange::Add(join.voter.clone()),
        };
        self.answer_change(context, join.epoch, &change)
    }

    fn answer_change(
        &mut self,
        context: &Context<'_>,
        epoch: LeaderEpoch,
        change: &VoterChange,
    ) -> Handled<VoterAnswer> {
        let changed = match self.check_leads(epoch) {
            Ok(()) => self.change_voters(context, change),
            Err(error) => return self.answer(error, false),
        };
        let error = changed.as_ref().map_or_else(VoterChangeFailure::code, |_| ErrorCode::NONE);
        Handled { effects: changed.unwrap_or_default(), ..self.answer(error, false) }
    }

    /// Keeps the description of a voter while the log has no place for it.
    fn note_description(&mut self, change: &VoterChange) -> bool {
        match (change, &mut self.role) {
            (VoterChange::Update(UpdateVoter { epoch, voter }), RoleState::Leader(leadership))
                if self.history.kraft_version() == KraftVersion::Zero
                    && *epoch == self.election.epoch =>
            {
                leadership.described.insert(voter.key.id, voter.clone());
                true
            }
            _ => false,
        }
    }

    fn changed_voters(
        &self,
        context: &Context<'_>,
        change: &VoterChange,
    ) -> Result<VoterSet, VoterChangeFailure> {
        let (voters, kraft_version) = (self.voters(), self.history.kraft_version());
        let is_fixed = kraft_version == KraftVersion::Zero;
        let described = match change {
            VoterChange::Add(voter) => {
                if is_fixed
                    || voters.voter(voter.key.id).is_some()
                    || !self.keeps_up(voter, context)
                {
                    return Err(self.add_voter_refusal(voter.key).into());
                }
                voter
            }
            VoterChange::Remove(voter) => {
                if is_fixed || !voters.has(*voter) || voters.count() == 1 {
                    return Err(self.remove_voter_refusal(*voter).into());
                }
                let left = voters.without(voter.id);
                self.check_has_majority(*voter, &left, context)?;
                return Ok(left);
            }
            VoterChange::Update(UpdateVoter { voter, .. }) => {
                if !voters.has(voter.key) {
                    return Err(self.remove_voter_refusal(voter.key).into());
                }
                voter
            }
        };
        match described.kraft_versions.has(kraft_version) {
            true => Ok(voters.with(described.clone())),
            false => Err(VoterChangeFailure::Unsupported { voter: described.key }),
        }
    }

    /// Whether a replica that is no voter has the leader's log, and fetches.
    fn keeps_up(&self, replica: &Voter, context: &Context<'_>) -> bool {
        let lag_ms_max = self.timeouts.fetch_ms;
        let replicas = self.replicas();
        replicas.is_some_and(|it| it.has_caught_up(replica.key, context.now, lag_ms_max))
    }

    /// Checks that the voters without `removed` can commit something. The record is in force as
    /// soon as it is in the log, so it could not be taken back.
    fn check_has_majority(
        &self,
        removed: ReplicaKey,
        left: &VoterSet,
        context: &Context<'_>,
    ) -> Result<(), VoterChangeError> {
        let since_ms = context.now.monotonic_ms.saturating_sub(self.timeouts.fetch_ms);
        let leadership = self.leadership();
        let silent = leadership.map(|it| it.silent_voters(left, self.local.key, since_ms));
        let silent = silent.unwrap_or_default();
        if silent.len() + left.majority() <= left.count() {
            return Ok(());
        }
        let silent = VoterKeys(silent.into_iter().map(|voter| voter.key).collect());
        Err(VoterChangeError::LosesMajority { voter: removed, silent })
    }

    /// The records with which the leader raises `kraft.version` to 1: from then on the log names
    /// the voters, by id and directory.
    ///
    /// # Errors
    /// When the directory of a voter is not known; its id is given.
    pub fn raised_kraft_version(&self) -> Result<Vec<ControlRecord>, i32> {
        let described = self.leadership().map(|leadership| &leadership.described);
        let described = |id| described.and_then(|described| described.get(&id));
        let voters = self.voters().iter().map(|voter| {
            let id = voter.key.id;
            let voter = match id == self.local.key.id {
                true => &self.local,
                false => described(id).unwrap_or(voter),
            };
            voter.key.directory_id.map(|_| voter.clone()).ok_or(id)
        });
        let voters = VoterSet::new(voters.collect::<Result<Vec<_>, _>>()?);
        Ok(vec![ControlRecord::KraftVersion(KraftVersion::One), ControlRecord::Voters(voters)])
    }

    /// The reason why a replica cannot become a voter at present.
    pub fn add_voter_refusal(&self, voter: ReplicaKey) -> VoterChangeError {
        let voters = self.voters();
        if self.history.kraft_version() == KraftVersion::Zero {
            VoterChangeError::ConfiguredVoters { change: "adding" }
        } else if voters.voter(voter.id).is_some() {
            let voters = VoterKeys::of(voters);
            VoterChangeError::Duplicate { voter, voters }
        } else {
            VoterChangeError::LagsBehind { voter }
        }
    }

    /// The reason why a replica cannot be removed from the voters.
    pub fn remove_voter_refusal(&self, voter: ReplicaKey) -> VoterChangeError {
        if self.history.kraft_version() == KraftVersion::Zero {
            return VoterChangeError::ConfiguredVoters { change: "removing" };
        }
        let voters = VoterKeys::of(self.voters());
        VoterChangeError::NotRemovable { voter, voters }
    }
}

impl VoterChangeFailure {
    /// The code for the client that has asked.
    pub const fn code(&self) -> ErrorCode {
        match self {
            Self::Refused(VoterChangeError::ConfiguredVoters { .. }) => {
                ErrorCode::UNSUPPORTED_VERSION
            }
            Self::Refused(VoterChangeError::Duplicate { .. }) => ErrorCode::DUPLICATE_VOTER,
            Self::Refused(VoterChangeError::NotRemovable { .. }) => ErrorCode::VOTER_NOT_FOUND,
            Self::Refused(
                VoterChangeError::LagsBehind { .. } | VoterChangeError::LosesMajority { .. },
            )
            | Self::Unsettled => ErrorCode::REQUEST_TIMED_OUT,
            Self::NotLeader => ErrorCode::NOT_LEADER_OR_FOLLOWER,
            Self::Unsupported { .. } => ErrorCode::INVALID_REQUEST,
        }
    }
}

impl VoterKeys {
    fn of(voters: &VoterSet) -> Self {
        Self(voters.iter().map(|voter| voter.key).collect())
    }
}

impl fmt::Display for VoterKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys: Vec<_> = self.0.iter().map(ToString::to_string).collect();
        write!(f, "[{}]", keys.join(", "))
    }
}

impl fmt::Display for ReplicaKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, directory_id } = self;
        match directory_id {
            Some(directory_id) => write!(f, "ReplicaKey(id={id}, directoryId={directory_id})"),
            None => write!(f, "ReplicaKey(id={id}, directoryId=<undefined>)"),
        }
    }
}
