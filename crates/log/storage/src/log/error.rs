//! Errors of operations on logs.

use std::path::PathBuf;

use protocol::ErrorCode;
use protocol::ids::Offset;

use super::LogPlace;
use crate::disk::{DiskError, DiskErrorKind};
use crate::segment::BatchFault;

/// Reasons why an operation on a log failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum LogError {
    /// The disk refused this operation. If anything but space was missing, the log directory has
    /// been marked as failed as well.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The log directory has failed before; nothing is written to it any more.
    #[error("use log directory: it failed")]
    Offline(#[source] DiskError),
    /// The log is closed, or an operation that changes its files was given up half-way.
    #[error("change log: it is closed")]
    Closed,
    /// Bytes in a segment are no sound batch.
    #[error("read log {}: segment {base_offset}: position {position}", directory.display())]
    Corrupt {
        /// The partition's directory.
        directory: PathBuf,
        /// The base offset of the segment.
        base_offset: Offset,
        /// Where in the segment, in bytes.
        position: u64,
        /// The fault there.
        source: BatchFault,
    },
    /// A read of a segment or its indexes has failed. The log directory stays online, because the
    /// cause may be a single bad sector.
    #[error("{error}")]
    Unreadable {
        /// The base offset of the segment.
        base_offset: Offset,
        /// The failed read.
        error: DiskError,
    },
    /// A segment file is missing, and another replica may still have its records.
    #[error("read log: the records before offset {end} are missing")]
    Missing {
        /// The base offset of the next segment.
        end: Offset,
    },
    /// The offset is not one of the log.
    #[error("find offset {offset}: the log has {log_start_offset} to {log_end_offset}")]
    OffsetOutOfRange {
        /// The offset asked for.
        offset: Offset,
        /// The first offset of the log.
        log_start_offset: Offset,
        /// The offset after the last record.
        log_end_offset: Offset,
    },
}

impl LogError {
    /// Whether the disk was only full: the operation can succeed when there is space again.
    pub fn is_disk_full(&self) -> bool {
        matches!(self, Self::Disk(error) if error.kind() == DiskErrorKind::NoSpace)
    }

    /// The place to verify and repair, if the error indicates damage.
    pub const fn damaged_place(&self) -> Option<LogPlace> {
        match *self {
            Self::Corrupt { base_offset: segment, position, .. } => {
                Some(LogPlace::Position { segment, position })
            }
            Self::Unreadable { base_offset, .. } => Some(LogPlace::Segment(base_offset)),
            Self::Missing { end } => Some(LogPlace::Segment(Offset(end.0 - 1))),
            _ => None,
        }
    }

    /// The error code of a response.
    pub const fn error_code(&self) -> ErrorCode {
        match self {
            Self::OffsetOutOfRange { .. } => ErrorCode::OFFSET_OUT_OF_RANGE,
            // Clients ask for the leader again and come back.
            Self::Disk(_)
            | Self::Offline(_)
            | Self::Closed
            | Self::Unreadable { .. }
            | Self::Missing { .. } => ErrorCode::KAFKA_STORAGE_ERROR,
            Self::Corrupt { .. } => ErrorCode::CORRUPT_MESSAGE,
        }
    }
}
