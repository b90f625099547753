//! Errors of a quorum that is open.

use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::BuildError;
use storage::disk::{DiskError, DiskErrorKind};
use storage::log::{AppendError, LogError};
use thiserror::Error;

use crate::identity::LogIdentity;
use crate::log::ReadLogError;
use crate::snapshot_files::SnapshotFileError;

/// Reasons why an operation of the quorum failed.
#[derive(Debug, Clone, Error)]
pub enum QuorumError {
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Read(#[from] ReadLogError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotFileError),
    /// The records do not fit into a batch, or there are none.
    #[error(transparent)]
    Build(#[from] BuildError),
    /// This node does not lead the epoch any more, or not yet.
    #[error("append records: this node is not the leader in epoch {epoch}")]
    NotLeader { epoch: LeaderEpoch },
    /// The log has grown since the records were made: the quorum writes records of its own.
    #[error("append records at offset {expected}: the log ends at {log_end_offset}")]
    LogHasGrown { expected: Offset, log_end_offset: Offset },
    /// A snapshot can only end at the end of a batch that is committed and in the log.
    #[error("take snapshot at offset {offset}: no committed batch ends there")]
    SnapshotOffset { offset: Offset },
    /// `kraft.version` cannot be raised yet.
    #[error("raise kraft.version: the directory id of node {voter_id} is not known")]
    UnknownDirectory { voter_id: i32 },
    /// The leader of the quorum has lost records that were committed.
    #[error(
        "replicate {} log: records from offset {offset} on were committed, and {}",
        identity.content,
        identity.advice.leader_lacks_records
    )]
    LeaderLacksRecords { identity: &'static LogIdentity, offset: Offset },
    /// The quorum was closed, or has failed and said why.
    #[error("use quorum: it has shut down")]
    Ended,
}

impl QuorumError {
    /// Whether the disk was only full: the operation can succeed when there is space again.
    pub fn is_disk_full(&self) -> bool {
        match self {
            Self::Disk(error) => error.kind() == DiskErrorKind::NoSpace,
            Self::Append(AppendError::Log(error)) | Self::Log(error) => error.is_disk_full(),
            _ => false,
        }
    }

    /// Whether an append was refused with the log as it was before, so that others can follow.
    pub(crate) fn is_refusal(&self) -> bool {
        let is_too_large = matches!(
            self,
            Self::Append(
                AppendError::RecordTooLarge { .. } | AppendError::RecordListTooLarge { .. }
            )
        );
        is_too_large || self.is_disk_full()
    }
}
