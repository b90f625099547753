//! Holds the state of the active controller. The metadata changes only through records that are
//! appended to the metadata log. Broker sessions and the brokers' reports are kept only in memory.

use super::ControllerParts;
use super::broker_changes::FencingReason;
use config::{DynamicConfig, layers};
use context::authorization::Change;
use metadata::VersionedRecord;
use metadata::controller::{
    ActivationError, BrokerLiveness, BrokerSession, Controller, ControllerState, DamageReports,
    LogReports, TokenController, TokenIndex,
};
use metadata::handovers::Handovers;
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

/// A fatal error, which stops the controller.
#[derive(Debug, Error)]
pub(super) enum ControllerError {
    /// The first records of the controller's epoch could not be appended.
    #[error("activate controller: {0}")]
    FirstRecords(QuorumError),
    /// The controller could not produce the records that activate it.
    #[error(transparent)]
    Activation(#[from] ActivationError),
    /// The controller produced a record that cannot be applied to its own state.
    #[error("replay decision: {0}")]
    Replay(#[from] ReplayError),
    /// The controller produced a record that cannot be serialized.
    #[error("write decision: {0}")]
    Encode(#[from] EncodeError),
}

/// A reason why the controller could not append records to the metadata log.
#[derive(Debug, Error)]
pub(super) enum WriteError {
    /// The log rejected the records, because they are too large or the disk is full. The controller
    /// stays active.
    #[error(transparent)]
    Refused(QuorumError),
    /// The records for a request cannot be encoded or replayed. The request fails, and the
    /// controller stays active.
    #[error("append decision: its records are invalid")]
    InvalidRecords,
    /// The quorum rejected a change of the voter set, or a full disk has left the outcome of the
    /// change open. The controller stays active.
    #[error(transparent)]
    SameVoters(VoterChangeFailure),
    /// The quorum has appended its own control records in the meantime, so the records must be
    /// computed again for the new offset.
    #[error("append decision: the log has grown")]
    LogHasGrown,
    /// This node has lost the leadership of the quorum, so another controller may be active by now.
    #[error("append decision: leadership was lost")]
    LeadLost,
    /// The quorum has shut down, and has already reported the reason.
    #[error("append decision: the quorum has shut down")]
    Ended,
    /// A fatal error occurred, and the controller must stop.
    #[error(transparent)]
    Fatal(#[from] ControllerError),
}

/// The rule for whether a list of records may be split across batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Batching {
    /// The records are appended atomically in one batch, or not at all.
    Whole,
    /// The records may be split into several batches. Each batch leaves a valid state, so records
    /// that were not appended can be computed again later.
    Divisible,
}

/// The outcome of handling a request: the records to append, the response, and any follow-up
/// actions.
pub(super) struct Decision {
    /// The records to append to the metadata log. The list may be empty.
    pub(super) records: Vec<VersionedRecord>,
    pub(super) batching: Batching,
    /// The encoded response, which is normally sent once the records are committed.
    pub(super) response: Vec<u8>,
    /// The requesting broker's session, if that broker is in controlled shutdown.
    pub(super) shutting_down: Option<BrokerSession>,
    /// The reason to give in the log message if the records fence a broker.
    pub(super) fencing_reason: FencingReason,
    /// A change of the voters or of `kraft.version`, which is applied before the records are
    /// appended.
    pub(super) of_quorum: Option<QuorumChange>,
    /// A prospective voter whose reachability must be probed first. If set, the other fields are
    /// ignored, and the request is handled again with the probe's result.
    pub(super) probe: Option<Voter>,
    /// True if the request must be handled again after a short delay. The records are then
    /// appended first, and the other fields are ignored.
    pub(super) is_deferred: bool,
    /// True if the response is sent without waiting for the commit.
    pub(super) is_answered_at_once: bool,
    /// The audit log entries to write once the records are committed.
    pub(super) changes: Vec<Change>,
}

/// A change that the quorum makes with its own control records, instead of with metadata records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum QuorumChange {
    /// Raises `kraft.version` to 1.
    KraftVersion,
    Voters(VoterChange),
}

/// The state of the controller while it is active in one leader epoch.
pub(super) struct Active {
    pub(super) parts: ControllerParts,
    /// This node's configuration, including dynamic changes that are appended but not committed
    /// yet.
    pub(super) config: DynamicConfig,
    pub(super) state: ControllerState,
    pub(super) liveness: BrokerLiveness,
    pub(super) log_reports: LogReports,
    pub(super) handovers: Handovers,
    pub(super) damage_reports: DamageReports,
    pub(super) token_index: TokenIndex,
    pub(super) next_offset: Offset,
    pub(super) epoch: LeaderEpoch,
    pub(super) activated_wall_ms: i64,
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

    /// Creates a decision whose records may be split across several batches.
    pub(super) fn divisible(records: Vec<VersionedRecord>, response: Vec<u8>) -> Self {
        Self { batching: Batching::Divisible, ..Self::new(records, response) }
    }

    pub(super) fn answer_only(response: Vec<u8>) -> Self {
        Self::new(Vec::new(), response)
    }
}

impl Active {
    /// Appends records to the metadata log and applies them to the controller's state. Returns the
    /// end offset of the records.
    ///
    /// # Errors
    /// Fails if not all records were appended. With `Batching::Divisible`, some batches may have
    /// been appended, and the state includes exactly those batches.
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

    /// Makes the quorum raise `kraft.version` or change its voters, and advances `next_offset` past
    /// the control records.
    ///
    /// # Errors
    /// Fails if the quorum rejects the change or cannot append it, or if this node is no longer the
    /// leader. A voter change that fails on a full disk may still take effect later.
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

    /// Reloads this node's dynamic configuration from the metadata, for each resource that
    /// `has_changed` selects.
    pub(super) fn refresh_config(&mut self, has_changed: impl Fn(&ConfigResource) -> bool) {
        for (scope, resource) in layers(self.parts.settings.decisions.node_id) {
            if has_changed(&resource) {
                let values = self.state.reader().latest().configs().of(&resource);
                // Invalid values are treated as unset, as they are on brokers.
                self.config.replace(scope, values.into_iter().flatten());
            }
        }
    }

    /// Returns the controller logic of the `metadata` crate, which computes records from the
    /// current state, including uncommitted records.
    pub(super) fn controller(&self) -> Controller<'_> {
        let settings = &self.parts.settings.decisions;
        Controller::new(&self.state, settings, &self.config)
    }

    /// Returns the controller logic that creates, renews and expires delegation tokens.
    ///
    /// # Errors
    /// Fails if delegation tokens are not enabled, or if `metadata.version` does not support them.
    pub(super) fn token_controller(&mut self, now: Now) -> Result<TokenController<'_>, ErrorCode> {
        let config = self.parts.config.security.delegation_tokens.as_ref();
        let controller = Controller::new(&self.state, &self.parts.settings.decisions, &self.config);
        controller.delegation_tokens(config, &mut self.token_index, now.wall_ms)
    }

    /// Returns the latest metadata image, including records that are appended but not committed
    /// yet.
    pub(super) fn image(&self) -> &MetadataImage {
        self.state.reader().latest()
    }
}

impl WriteError {
    /// Returns true if the records were too large for one batch.
    fn is_for_size(&self) -> bool {
        matches!(self, Self::Refused(QuorumError::Build(BuildError::TooLarge(_))))
    }

    /// Returns the error code with which to fail the request.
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

/// Returns true if `record` changes the configuration of `resource`.
fn changes(record: &MetadataRecord, resource: &ConfigResource) -> bool {
    match record {
        MetadataRecord::Config(record) => {
            record.resource_type == resource.kind.0 && record.resource_name == resource.name
        }
        _ => false,
    }
}
