//! The primitive types of Kafka's protocol: fixed integers, variable-length integers, strings,
//! bytes, arrays and tagged fields, in their classic and their flexible (KIP-482) form.
//!
//! `flexible` chooses between the two: classic lengths are an `int16` (strings) or `int32` (bytes,
//! arrays) with -1 for null; flexible lengths are an unsigned varint of length plus one, with 0 for
//! null.

mod error;
mod error_counts;
mod reader;
mod varint;
mod writer;

pub use error::{DecodeError, EncodeError};
pub use error_counts::ErrorCounts;
pub use reader::{Reader, TaggedFields};
pub use varint::{unsigned_varint_size, varint_size, varlong_size};

/// The longest string in either form: KIP-482 keeps the limit of the classic one.
const STRING_BYTES_MAX: usize = i16::MAX as usize;
pub use writer::{ExternalRecords, Writer};

/// The records of a partition inside a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Records<'a> {
    /// Bytes in memory.
    Inline(&'a [u8]),
    /// `size` bytes that the connection takes from elsewhere (such as a slice of a log segment)
    /// when it sends the message.
    External {
        /// Identifies the bytes for the sender.
        token: usize,
        /// Size in bytes.
        size: usize,
    },
}

impl Default for Records<'_> {
    fn default() -> Self {
        Self::Inline(&[])
    }
}

impl Records<'_> {
    /// Size in bytes.
    pub const fn size(&self) -> usize {
        match self {
            Self::Inline(bytes) => bytes.len(),
            Self::External { size, .. } => *size,
        }
    }
}

/// A request, response, header or stored record: its versions, and how to read and write each.
pub trait Message<'a>: Sized {
    /// Kafka's name.
    const NAME: &'static str;
    /// The versions this type can read and write.
    const VERSIONS: std::ops::RangeInclusive<i16>;
    /// The first version with tagged fields and compact lengths, if any has them.
    const FIRST_FLEXIBLE: Option<i16>;

    /// Reads one message and leaves what follows it in `reader`.
    ///
    /// # Errors
    /// When the version is not in [`Self::VERSIONS`] or the bytes do not hold such a message.
    fn decode(reader: &mut Reader<'a>, version: i16) -> Result<Self, DecodeError>;

    /// Writes the message.
    ///
    /// # Errors
    /// When the version is not in [`Self::VERSIONS`], a field that this version lacks is set and
    /// must not be dropped, or a length does not fit its field.
    fn encode(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError>;

    /// The size of the encoded message.
    ///
    /// # Errors
    /// As [`Self::encode`].
    fn size(&self, version: i16) -> Result<usize, EncodeError> {
        let mut writer = Writer::counting();
        self.encode(&mut writer, version)?;
        Ok(writer.size())
    }
}

#[cfg(test)]
mod tests;
