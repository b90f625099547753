//! Errors of record batches of magic 2 and of their records.

use super::legacy::LegacyError;
use crate::compression::DecompressError;
use crate::wire::DecodeError;
use thiserror::Error;

/// Reasons why bytes are not a valid record batch.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum BatchError {
    /// The bytes end within the batch: a write or a fetch was cut off.
    #[error("read record batch: {needed} bytes are needed and {remaining} remain")]
    Truncated {
        /// Bytes needed.
        needed: usize,
        /// Bytes left.
        remaining: usize,
    },
    /// Only zeros up to the end: preallocated space, or a file that lost its last pages.
    #[error("read record batch: the remaining {0} bytes are zero")]
    ZeroFilled(usize),
    /// A batch length, possibly negative, that is smaller than the header.
    #[error("read record batch: batch length {0} is too small")]
    LengthTooSmall(i32),
    /// A message set of Kafka before 0.11.
    #[error("read record batch: message format {0} is not supported")]
    UnsupportedMagic(i8),
    /// A format that does not exist.
    #[error("read record batch: magic {0} is unknown")]
    UnknownMagic(i8),
    /// The content does not match the checksum.
    #[error("check record batch: checksum is {computed:#010x} and {stored:#010x} is stored")]
    CrcMismatch {
        /// The checksum in the batch.
        stored: u32,
        /// The checksum of its bytes.
        computed: u32,
    },
    /// A codec id that is not assigned.
    #[error("read record batch: compression type {0} is unknown")]
    UnknownCodec(u8),
    /// The records cannot be decompressed.
    #[error("read record batch: records cannot be inflated")]
    Decompress(#[from] DecompressError),
    /// A record count below zero.
    #[error("read record batch: record count {0} is negative")]
    NegativeCount(i32),
    /// More bytes of records than the record count accounts for.
    #[error("read record batch: {0} bytes are left over after the last record")]
    Surplus(usize),
    /// A malformed message of magic 0 or 1.
    #[error(transparent)]
    Message(#[from] LegacyError),
    /// A malformed record.
    #[error("read record {index} of the batch: {fault}")]
    Record {
        /// Index of the record in the batch, from 0 on.
        index: i32,
        /// The cause.
        fault: RecordFault,
    },
}

/// Reasons why bytes are not a record.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum RecordFault {
    /// A field reaches past the end of the record, or the record past the end of the batch.
    #[error(transparent)]
    Field(#[from] DecodeError),
    /// Bytes left in the record after its fields.
    #[error("{0} bytes are left over after its last field")]
    Surplus(usize),
    /// A negative length of the record, or of a header's key.
    #[error("length {0} is negative")]
    NegativeLength(i32),
    /// A number of headers that is negative or does not fit into the record.
    #[error("{0} headers do not fit")]
    HeaderCount(i32),
}
