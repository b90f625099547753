//! Errors of messages of magic 0 or 1, and their error codes.

use crate::ErrorCode;
use crate::compression::DecompressError;
use crate::wire::DecodeError;
use thiserror::Error;

/// Reasons why bytes are not valid messages.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum LegacyError {
    /// A field reaches past the end of the message.
    #[error("read message: {0}")]
    Field(#[from] DecodeError),
    /// Another format.
    #[error("read message: magic {0} is unknown")]
    UnknownMagic(i8),
    /// A size that is smaller than an empty message.
    #[error("read message: size {0} is too small")]
    SizeTooSmall(i32),
    /// The content does not match the checksum.
    #[error("check message: checksum {0:#010x} does not match")]
    CrcMismatch(u32),
    /// A codec id that is not assigned.
    #[error("read message: compression type {0} is unknown")]
    UnknownCodec(u8),
    /// A codec that the format does not have.
    #[error("read message: it cannot be zstd")]
    Zstd,
    /// A compressed message without a value.
    #[error("read compressed message: it has no value")]
    NoValue,
    /// A compressed message without messages.
    #[error("read compressed message: there is none in it")]
    Empty,
    /// A compressed message in another one.
    #[error("read compressed message: one in it is compressed, too")]
    Nested,
    /// The offset of a compressed message is smaller than that of its last one allows.
    #[error("read compressed message: offset {0} is below those in it")]
    OffsetTooSmall(i64),
    /// Messages that may not be in one set: several compressed ones, or of two formats.
    #[error("read message set: its messages do not belong together")]
    Mixed,
    /// The value cannot be decompressed.
    #[error("read compressed message: it cannot be inflated")]
    Decompress(#[from] DecompressError),
}

impl LegacyError {
    /// The error code for the producer that sent it.
    pub(in crate::records) const fn error_code(&self) -> ErrorCode {
        match self {
            Self::UnknownMagic(_) | Self::SizeTooSmall(_) | Self::CrcMismatch(_) => {
                ErrorCode::CORRUPT_MESSAGE
            }
            Self::UnknownCodec(_) => ErrorCode::UNSUPPORTED_COMPRESSION_TYPE,
            Self::Decompress(DecompressError::TooLarge { .. }) => ErrorCode::MESSAGE_TOO_LARGE,
            Self::Field(_)
            | Self::Zstd
            | Self::NoValue
            | Self::Empty
            | Self::Nested
            | Self::OffsetTooSmall(_)
            | Self::Mixed
            | Self::Decompress(DecompressError::Corrupt { .. }) => ErrorCode::INVALID_RECORD,
        }
    }
}
