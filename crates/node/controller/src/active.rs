//! The state of the active controller, and the one way to change it.

use super::ControllerParts;
use super::broker_changes::FencingReason;
use config::{DynamicConfig, layers};
use context::authorisation::Change;
use metadata::VersionedRecord;
use metadata::controller::{
    ActivationError, BrokerLiveness, BrokerSession, Controller, ControllerState, DamageReports,
    LogReports, TokenController, TokenIndex,
};
use metadata::image::{ConfigResource, MetadataImage, Provenance, ReplayError};
use protocol::ErrorCode;
use protocol::generated::metadata::MetadataRecord;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::BuildError;
use protocol::time::Now;
use protocol::wire::EncodeError;
use quorum::QuorumError;
use raft::{Voter, VoterChange, VoterChangeFailure};
use storage::log::AppendError;
use thiserror::Error;

/// An error for which a controller cannot go on.
#[derive(Debug, Error)]
pub(super) enum ControllerError {
    /// The first records of its epoch cannot be written.
    #[error("activate controller: {0}")]
    FirstRecords(QuorumError),
    /// It cannot become active.
    #[error(transparent)]
    Activation(#[from] ActivationError),
    /// A decision that the state it was taken on refuses.
    #[error("replay decision: {0}")]
    Replay(#[from] ReplayError),
    /// A decision that cannot be written.
    #[error("write decision: {0}")]
    Encode(#[from] EncodeError),
}

/// An error for which nothing was written.
#[derive(Debug, Error)]
pub(super) enum WriteError {
    /// The records do not fit, or the disk is full; the controller goes on.
    #[error(transparent)]
    Refused(QuorumError),
    /// The records of a request cannot be encoded or replayed; the controller continues.
    #[error("append decision: its records are invalid")]
    InvalidRecords,
    /// The voters cannot be changed at present; the controller goes on.
    #[error(transparent)]
    SameVoters(VoterChangeFailure),
    /// The quorum has written records of its own since; the decision has to be taken again.
    #[error("append decision: the log has grown")]
    LogHasGrown,
    /// Another controller may be active by now.
    #[error("append decision: leadership was lost")]
    LeadLost,
    /// There is no quorum any more; it has reported why.
    #[error("append decision: the quorum has shut down")]
    Ended,
    /// The controller cannot go on.
    #[error(transparent)]
    Fatal(#[from] ControllerError),
}

/// The way in which records are appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Batching {
    /// All in one batch, or none.
    Whole,
    /// In as many batches as they need. Each leaves a valid state, and the rest can be decided
    /// again.
    Divisible,
}

/// The result of a request.
pub(super) struct Decision {
    /// To be appended; may be none.
    pub(super) records: Vec<VersionedRecord>,
    pub(super) batching: Batching,
    /// The answer when they are committed.
    pub(super) response: Vec<u8>,
    /// A broker that is in controlled shutdown.
    pub(super) shutting_down: Option<BrokerSession>,
    /// For the log, if the records fence a broker.
    pub(super) fencing_reason: FencingReason,
    /// To be changed before the records are appended.
    pub(super) of_quorum: Option<QuorumChange>,
    /// A replica to probe first; the request is then decided again, and the rest is ignored.
    pub(super) probe: Option<Voter>,
    /// Whether the request is decided again shortly, and the rest is ignored.
    pub(super) is_deferred: bool,
    /// Whether the answer leaves before the records are committed.
    pub(super) is_answered_at_once: bool,
    /// For the audit log, once the records are committed.
    pub(super) changes: Vec<Change>,
}

/// A change that the quorum makes by records of its own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum QuorumChange {
    /// `kraft.version` becomes 1.
    KraftVersion,
    Voters(VoterChange),
}

/// An active controller.
pub(super) struct Active {
    pub(super) parts: ControllerParts,
    /// The configuration of this node with everything that was appended.
    pub(super) config: DynamicConfig,
    pub(super) state: ControllerState,
    pub(super) liveness: BrokerLiveness,
    pub(super) log_reports: LogReports,
    pub(super) damage_reports: DamageReports,
    pub(super) token_index: TokenIndex,
    pub(super) next_offset: Offset,
    pub(super) epoch: LeaderEpoch,
}

impl Decision {
    pub(super) fn new(records: Vec<VersionedRecord>, response: Vec<u8>) -> Self {
        Self {
            records,
            batching: Batching::Whole,
            response,
            shutting_down: None,
            fencing_reason: FencingReason::Asked,
            of_quorum: None,
            probe: None,
            is_deferred: false,
            is_answered_at_once: false,
            changes: Vec::new(),
        }
    }

    /// A decision whose records may be appended in parts.
    pub(super) fn divisible(records: Vec<VersionedRecord>, response: Vec<u8>) -> Self {
        Self { batching: Batching::Divisible, ..Self::new(records, response) }
    }

    pub(super) fn answer_only(response: Vec<u8>) -> Self {
        Self::new(Vec::new(), response)
    }
}

impl Active {
    /// Appends records and takes them into the state; returns where they end.
    ///
    /// # Errors
    /// When they were not appended. If they are divisible, some may have been; the state has what
    /// was appended.
    pub(super) async fn write(
        &mut self,
        records: &[VersionedRecord],
        batching: Batching,
        now: Now,
    ) -> Result<Offset, WriteError> {
        let (mut rest, mut count) = (records, records.len());
        while !rest.is_empty() {
            let (part, behind) = rest.split_at(count.min(rest.len()));
            match self.write_batch(part, now).await {
                Err(error)
                    if batching == Batching::Divisible && error.is_for_size() && count > 1 =>
                {
                    count = count.div_ceil(2);
                }
                written => {
                    written?;
                    rest = behind;
                }
            }
        }
        Ok(self.next_offset)
    }

    async fn write_batch(
        &mut self,
        records: &[VersionedRecord],
        now: Now,
    ) -> Result<(), WriteError> {
        let mut next = self.state.clone();
        let mut frames = Vec::with_capacity(records.len());
        for (offset, each) in (self.next_offset.0..).zip(records) {
            let provenance =
                Provenance { offset, epoch: self.epoch.0, appended_wall_ms: now.wall_ms };
            next.replay(&each.record, provenance).map_err(ControllerError::Replay)?;
            frames.push(each.to_frame().map_err(ControllerError::Encode)?);
        }
        let appended = self.parts.quorum.append(self.epoch, self.next_offset, &frames, now).await;
        self.advance(appended)?;
        self.state = next;
        self.refresh_config(|resource| records.iter().any(|each| changes(&each.record, resource)));
        Ok(())
    }

    /// Has the quorum change itself.
    ///
    /// # Errors
    /// When nothing was appended.
    pub(super) async fn change_quorum(
        &mut self,
        change: &QuorumChange,
        now: Now,
    ) -> Result<(), WriteError> {
        let quorum = &self.parts.quorum;
        match change {
            QuorumChange::KraftVersion => {
                let raised = quorum.raise_kraft_version(self.epoch, self.next_offset, now).await;
                self.advance(raised)
            }
            QuorumChange::Voters(change) => match quorum.change_voters(change.clone()).await {
                Ok((epoch, end_offset)) if epoch == self.epoch => {
                    self.next_offset = end_offset;
                    Ok(())
                }
                Ok(_) | Err(VoterChangeFailure::NotLeader) => Err(WriteError::LeadLost),
                Err(failure) => Err(WriteError::SameVoters(failure)),
            },
        }
    }

    fn advance(&mut self, appended: Result<Offset, QuorumError>) -> Result<(), WriteError> {
        let (next_offset, result) = match appended {
            Ok(end_offset) => (end_offset, Ok(())),
            Err(QuorumError::LogHasGrown { log_end_offset, .. }) => {
                (log_end_offset, Err(WriteError::LogHasGrown))
            }
            Err(QuorumError::NotLeader { .. }) => (self.next_offset, Err(WriteError::LeadLost)),
            Err(QuorumError::Ended) => (self.next_offset, Err(WriteError::Ended)),
            Err(refused) => (self.next_offset, Err(WriteError::Refused(refused))),
        };
        self.next_offset = next_offset;
        result
    }

    /// Takes over the dynamic values of the node that have changed.
    pub(super) fn refresh_config(&mut self, has_changed: impl Fn(&ConfigResource) -> bool) {
        for (scope, resource) in layers(self.parts.settings.decisions.node_id) {
            if has_changed(&resource) {
                let values = self.state.reader().latest().configs().of(&resource);
                // Values that cannot be count as not set, as they do for brokers.
                self.config.replace(scope, values.into_iter().flatten());
            }
        }
    }

    /// The core that decides, with everything that was appended.
    pub(super) fn controller(&self) -> Controller<'_> {
        let settings = &self.parts.settings.decisions;
        Controller::new(&self.state, settings, &self.config)
    }

    /// The core that decides on delegation tokens.
    ///
    /// # Errors
    /// When they are not enabled.
    pub(super) fn token_controller(&mut self, now: Now) -> Result<TokenController<'_>, ErrorCode> {
        let config = self.parts.config.security.delegation_tokens.as_ref();
        let controller = Controller::new(&self.state, &self.parts.settings.decisions, &self.config);
        controller.delegation_tokens(config, &mut self.token_index, now.wall_ms)
    }

    /// The metadata with everything that was appended.
    pub(super) fn image(&self) -> &MetadataImage {
        self.state.reader().latest()
    }
}

impl WriteError {
    /// Whether the records are too many for one batch.
    fn is_for_size(&self) -> bool {
        matches!(self, Self::Refused(QuorumError::Build(BuildError::TooLarge(_))))
    }

    /// The code of the answer.
    pub(super) fn error_code(&self) -> ErrorCode {
        match self {
            Self::Refused(QuorumError::Append(AppendError::Log(_))) => {
                ErrorCode::KAFKA_STORAGE_ERROR
            }
            Self::Refused(_) | Self::InvalidRecords => ErrorCode::UNKNOWN_SERVER_ERROR,
            Self::SameVoters(failure) => failure.code(),
            Self::LogHasGrown | Self::LeadLost | Self::Ended | Self::Fatal(_) => {
                ErrorCode::NOT_CONTROLLER
            }
        }
    }
}

/// Whether a record changes what is set for this resource.
fn changes(record: &MetadataRecord, resource: &ConfigResource) -> bool {
    match record {
        MetadataRecord::Config(record) => {
            record.resource_type == resource.kind.0 && record.resource_name == resource.name
        }
        _ => false,
    }
}
