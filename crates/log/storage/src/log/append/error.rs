//! Errors of appends.

use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::records::{BatchError, ProduceError};

use crate::log::LogError;
use crate::producer_state::RefusedBatch;
use crate::segment::BatchFault;

/// The reason why nothing was appended.
#[derive(Debug, Clone, thiserror::Error)]
pub enum AppendError {
    /// A client sent something that the topic does not take.
    #[error(transparent)]
    Produce(#[from] ProduceError),
    /// The batches are not sound.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// The producer's epoch or sequence number is wrong.
    #[error(transparent)]
    Producer(#[from] RefusedBatch),
    /// A batch is larger than `max.message.bytes`.
    #[error("append batch: it has {size_bytes} bytes, the maximum is {size_bytes_max}")]
    RecordTooLarge {
        /// The size of the batch.
        size_bytes: usize,
        /// The largest size allowed.
        size_bytes_max: usize,
    },
    /// Batches that are to be appended together are larger than `segment.bytes`.
    #[error("append batches: they have {size_bytes} bytes, the segment size is {segment_bytes}")]
    RecordListTooLarge {
        /// The size of the batches.
        size_bytes: usize,
        /// The size of a segment.
        segment_bytes: usize,
    },
    /// Batches from a leader do not continue the log.
    #[error("append batches: offset {base_offset} where {log_end_offset} or more is expected")]
    UnexpectedOffset {
        /// The first offset of the batch that does not fit.
        base_offset: Offset,
        /// The offset it must not be below.
        log_end_offset: Offset,
    },
    /// The first batch from a leader has a later epoch than the follower knows of.
    #[error(
        "append batches: offset {base_offset} has leader epoch {batch_epoch}, but the partition \
         is at leader epoch {leader_epoch}; if this persists, the cluster metadata is older than \
         the records (see `klamm storage restore-metadata`)"
    )]
    LaterLeaderEpoch { base_offset: Offset, batch_epoch: LeaderEpoch, leader_epoch: LeaderEpoch },
    /// The first batch from a leader has a header that cannot be right.
    #[error(
        "append batches: offset {base_offset} in leader epoch {leader_epoch} cannot continue the \
         log; the leader's segment is probably corrupt"
    )]
    Impossible { base_offset: Offset, leader_epoch: LeaderEpoch },
    /// Batches that are copied from another log are not sound there.
    #[error("copy records: those at offset {offset} are corrupt: {source}")]
    Damaged {
        /// The first offset that is not sound.
        offset: Offset,
        /// The fault there.
        source: BatchFault,
    },
    /// The log cannot be changed.
    #[error(transparent)]
    Log(#[from] LogError),
}

impl AppendError {
    /// The error code of the response.
    pub fn error_code(&self) -> ErrorCode {
        match self {
            Self::Produce(error) => error.error_code(),
            Self::Producer(error) => error.error_code(),
            Self::Log(error) => error.error_code(),
            Self::LaterLeaderEpoch { .. } => ErrorCode::FENCED_LEADER_EPOCH,
            Self::RecordTooLarge { .. } => ErrorCode::MESSAGE_TOO_LARGE,
            Self::RecordListTooLarge { .. } => ErrorCode::RECORD_LIST_TOO_LARGE,
            Self::Batch(_)
            | Self::UnexpectedOffset { .. }
            | Self::Impossible { .. }
            | Self::Damaged { .. } => ErrorCode::CORRUPT_MESSAGE,
        }
    }
}
