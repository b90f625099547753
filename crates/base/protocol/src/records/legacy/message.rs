//! One message, and its records: itself, or the compressed messages in its value.

use super::{CODEC, CRC_END, LOG_APPEND_TIME, LegacyError, SIZE_MIN, SIZE_OVERHEAD};
use crate::compression::{Codec, Decompressor};
use crate::records::{NO_TIMESTAMP, TimestampType};
use crate::wire::{DecodeError, Reader};

/// A message with its offset. Its checksum is checked only on request.
#[derive(Debug, Clone, Copy)]
pub struct LegacyMessage<'b> {
    offset: i64,
    bytes: &'b [u8],
    crc: u32,
    magic: i8,
    attributes: i8,
    timestamp_ms: i64,
    /// Key and value with their lengths.
    content: &'b [u8],
}

/// A message that is not compressed, or one of those in a compressed one.
#[derive(Debug, Clone, Copy)]
pub struct LegacyRecord<'b> {
    /// The offset in the partition.
    pub offset: i64,
    /// In milliseconds since 1970; -1 for none.
    pub timestamp_ms: i64,
    /// The key.
    pub key: Option<&'b [u8]>,
    /// The value; null is a tombstone.
    pub value: Option<&'b [u8]>,
    /// Bytes of its message, offset and size included.
    pub size: usize,
    /// The stored checksum.
    pub crc: u32,
    /// Whether the stored checksum matches the bytes.
    pub is_valid: bool,
}

impl<'b> LegacyMessage<'b> {
    /// The message in `bytes`, which begin with its checksum.
    ///
    /// # Errors
    /// When its magic is neither 0 nor 1, or the bytes end before the key.
    pub fn new(offset: i64, bytes: &'b [u8]) -> Result<Self, LegacyError> {
        let mut reader = Reader::new(bytes);
        let (crc, magic, attributes) = (reader.u32()?, reader.i8()?, reader.i8()?);
        let timestamp_ms = match magic {
            0 => NO_TIMESTAMP,
            1 => reader.i64()?,
            unknown => return Err(LegacyError::UnknownMagic(unknown)),
        };
        Ok(Self { offset, bytes, crc, magic, attributes, timestamp_ms, content: reader.rest() })
    }

    /// Its records, all of them valid.
    ///
    /// # Errors
    /// When one is not, or the decompressed records exceed `inflated_bytes_max`.
    pub fn records(
        &self,
        decompressor: &'b mut Decompressor,
        inflated_bytes_max: usize,
    ) -> Result<Vec<LegacyRecord<'b>>, LegacyError> {
        if self.codec()? == Codec::None {
            return Ok(vec![self.record()?]);
        }
        let inflated = self.inflate(decompressor, inflated_bytes_max)?;
        let messages: Result<Vec<_>, _> = Messages::new(inflated).collect();
        let messages = messages?;
        let last = messages.last().ok_or(LegacyError::Empty)?;
        let base_offset = match (self.magic, self.offset) {
            // Some producers did not set the outer offset.
            (0, _) | (_, 0) => 0,
            (_, offset) if offset < last.offset => {
                return Err(LegacyError::OffsetTooSmall(offset));
            }
            (_, offset) => offset.wrapping_sub(last.offset),
        };
        let records = messages.iter().map(|message| {
            let mut record = self.inner_record(message)?;
            record.offset = record.offset.wrapping_add(base_offset);
            Ok(record)
        });
        records.collect()
    }

    /// The message set in a compressed message.
    pub(super) fn inflate<'i>(
        &self,
        decompressor: &'i mut Decompressor,
        inflated_bytes_max: usize,
    ) -> Result<&'i [u8], LegacyError>
    where
        'b: 'i,
    {
        let codec = self.codec()?;
        if codec == Codec::Zstd {
            return Err(LegacyError::Zstd);
        }
        let value = self.record()?.value.ok_or(LegacyError::NoValue)?;
        let inflated = match self.magic {
            0 => decompressor.decompress_format_0(codec, value, inflated_bytes_max),
            _ => decompressor.decompress(codec, value, inflated_bytes_max),
        };
        Ok(inflated?)
    }

    /// The record of a message in this one, with its offset in the partition.
    pub(super) fn inner_record<'i>(
        &self,
        inner: &LegacyMessage<'i>,
    ) -> Result<LegacyRecord<'i>, LegacyError> {
        if inner.codec()? != Codec::None {
            return Err(LegacyError::Nested);
        }
        let mut record = inner.record()?;
        if inner.magic == 1 && self.has_log_append_time() {
            record.timestamp_ms = self.timestamp_ms;
        }
        Ok(record)
    }

    /// The message itself as a record, as if it were not compressed.
    pub(super) fn record(&self) -> Result<LegacyRecord<'b>, LegacyError> {
        let mut reader = Reader::new(self.content);
        Ok(LegacyRecord {
            offset: self.offset,
            timestamp_ms: self.timestamp_ms,
            key: nullable(&mut reader)?,
            value: nullable(&mut reader)?,
            size: SIZE_OVERHEAD + self.bytes.len(),
            crc: self.crc,
            is_valid: self.is_valid(),
        })
    }

    /// The compression of the value.
    ///
    /// # Errors
    /// When the id is not assigned.
    pub fn codec(&self) -> Result<Codec, LegacyError> {
        let id = (self.attributes & CODEC) as u8;
        Codec::from_id(id).ok_or(LegacyError::UnknownCodec(id))
    }

    /// The format, 0 or 1.
    pub const fn magic(&self) -> i8 {
        self.magic
    }

    /// The source of its timestamp; none with magic 0, which has no timestamps.
    pub const fn timestamp_type(&self) -> Option<TimestampType> {
        if self.magic == 0 {
            None
        } else if self.has_log_append_time() {
            Some(TimestampType::LogAppendTime)
        } else {
            Some(TimestampType::CreateTime)
        }
    }

    /// In milliseconds since 1970, -1 if there is none.
    pub const fn timestamp_ms(&self) -> i64 {
        self.timestamp_ms
    }

    /// The stored checksum.
    pub const fn crc(&self) -> u32 {
        self.crc
    }

    /// Whether the stored checksum matches the bytes.
    pub fn is_valid(&self) -> bool {
        compute_crc(self.bytes) == self.crc
    }

    const fn has_log_append_time(&self) -> bool {
        self.attributes & LOG_APPEND_TIME != 0
    }
}

/// The checksum of a message that begins with one.
pub(in crate::records) fn compute_crc(message: &[u8]) -> u32 {
    crc_fast::crc32_iso_hdlc(&message[CRC_END..])
}

/// Iterates over the messages of a set; a last one that is cut off is ignored.
#[derive(Debug, Clone)]
pub(super) struct Messages<'b>(Reader<'b>);

impl<'b> Messages<'b> {
    pub(super) const fn new(set: &'b [u8]) -> Self {
        Self(Reader::new(set))
    }
}

impl<'b> Iterator for Messages<'b> {
    type Item = Result<LegacyMessage<'b>, LegacyError>;

    fn next(&mut self) -> Option<Self::Item> {
        let (offset, size) = (self.0.i64().ok()?, self.0.i32().ok()?);
        if size < SIZE_MIN {
            return Some(Err(LegacyError::SizeTooSmall(size)));
        }
        let bytes = self.0.take(size as usize).ok()?;
        Some(LegacyMessage::new(offset, bytes))
    }
}

fn nullable<'b>(reader: &mut Reader<'b>) -> Result<Option<&'b [u8]>, DecodeError> {
    match usize::try_from(reader.i32()?) {
        Ok(size) => reader.take(size).map(Some),
        Err(_) => Ok(None),
    }
}
