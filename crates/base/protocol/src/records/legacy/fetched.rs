//! Converts what a log holds to message sets, for consumers that support nothing else.
//!
//! - Control batches and headers cannot be converted and are left out, as are records below the
//!   requested offset: some clients would not skip them.
//! - Compressed records stay compressed, those of each batch in one message. Codecs that the format
//!   does not have become gzip, which every client reads; lz4 is one of them with magic 0, where
//!   its frames had a wrong checksum. Kafka refuses to convert zstd.
//! - The set has at least one message, however large, if there is any.

use super::message::compute_crc;
use super::{CRC_END, LOG_APPEND_TIME, SIZE_OVERHEAD};
use crate::compression::{Codec, Compression, Compressor, Decompressor};
use crate::records::{
    BatchError, BuildError, RecordView, StoredBatch, StoredBatches, TimestampType,
};
use thiserror::Error;

/// The format of messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageFormat {
    /// Magic 0: without timestamps.
    Zero,
    /// Magic 1.
    One,
}

/// The requested form of a set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DownConversion {
    /// The format of its messages.
    pub format: MessageFormat,
    /// The first offset that it may contain.
    pub first_offset: i64,
    /// The intended size, in bytes.
    pub size_max: usize,
    /// The largest decompressed size of one batch's records.
    pub inflated_bytes_max: usize,
}

/// The result of a conversion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MessageSet {
    /// The messages.
    pub bytes: Vec<u8>,
    /// The offset after the last converted batch if no message resulted; none if there is a message
    /// or there was no whole batch.
    pub skipped_to: Option<i64>,
}

/// Reasons why batches cannot be converted.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum DownConversionError {
    /// The batches are damaged.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// The messages cannot be written.
    #[error(transparent)]
    Build(#[from] BuildError),
}

/// A message to be written.
struct Message<'a> {
    format: MessageFormat,
    codec: Codec,
    timestamp_type: TimestampType,
    timestamp_ms: i64,
    key: Option<&'a [u8]>,
    value: Option<&'a [u8]>,
}

impl DownConversion {
    /// Converts the batches in `bytes`, of which the last one may be cut off, up to the intended
    /// size.
    ///
    /// # Errors
    /// When the first batch to convert is damaged.
    pub fn convert(
        &self,
        bytes: &[u8],
        decompressor: &mut Decompressor,
        compressor: &mut Compressor,
    ) -> Result<MessageSet, DownConversionError> {
        let mut set = MessageSet { bytes: Vec::new(), skipped_to: None };
        for batch in StoredBatches::new(bytes, 0) {
            let size = set.bytes.len();
            let added = match batch {
                Err(BatchError::Truncated { .. }) => break,
                Err(error) => Err(error.into()),
                Ok(batch) if batch.header().attributes.is_control() => {
                    set.skip(&batch);
                    continue;
                }
                Ok(batch) if size > 0 && size + batch.bytes().len() > self.size_max => break,
                Ok(batch) => self
                    .add(&batch, &mut set.bytes, decompressor, compressor)
                    .inspect(|_| set.skip(&batch)),
            };
            match added {
                Ok(true) => {}
                Ok(false) => break,
                Err(error) if size == 0 => return Err(error),
                // The messages before it are returned; the next fetch reports the error.
                Err(_) => {
                    set.bytes.truncate(size);
                    break;
                }
            }
        }
        Ok(set)
    }

    /// Adds the records of a batch, and returns whether there was room for all of them.
    fn add(
        &self,
        batch: &StoredBatch<'_>,
        set: &mut Vec<u8>,
        decompressor: &mut Decompressor,
        compressor: &mut Compressor,
    ) -> Result<bool, DownConversionError> {
        let header = batch.header();
        let codec = header.attributes.codec()?;
        let outer = Message {
            format: self.format,
            codec: self.codec(codec),
            timestamp_type: header.attributes.timestamp_type(),
            timestamp_ms: header.max_timestamp_ms,
            key: None,
            value: None,
        };
        let records = batch.records(decompressor, self.inflated_bytes_max)?;
        let is_below = |offset| offset < self.first_offset;
        let mut wanted =
            records.filter(|record| !matches!(record, Ok(record) if is_below(record.offset)));
        if codec == Codec::None {
            for record in wanted {
                let record = record?;
                let message = outer.of_record(&record);
                if !set.is_empty() && set.len() + message.size() > self.size_max {
                    return Ok(false);
                }
                message.put(record.offset, set)?;
            }
            return Ok(true);
        }
        let Some(first) = wanted.next().transpose()? else {
            return Ok(true);
        };
        // With magic 1 offsets in a message count from its first one.
        let base_offset = match self.format {
            MessageFormat::Zero => 0,
            MessageFormat::One => first.offset,
        };
        let (mut inner, mut last_offset) = (Vec::new(), first.offset);
        for record in std::iter::once(Ok(first)).chain(wanted) {
            let record = record?;
            last_offset = record.offset;
            let message = outer.of_record(&record);
            message.put(last_offset.wrapping_sub(base_offset), &mut inner)?;
        }
        let mut value = Vec::new();
        let compression = Compression::with_default_level(outer.codec);
        let compressed = compressor.compress(compression, &inner, &mut value);
        compressed.map_err(BuildError::Compress)?;
        let outer = Message { value: Some(&value), ..outer };
        outer.put(last_offset, set)?;
        Ok(true)
    }

    /// The codec of messages for the records of a batch.
    const fn codec(&self, codec: Codec) -> Codec {
        match (codec, self.format) {
            (Codec::Zstd, _) | (Codec::Lz4, MessageFormat::Zero) => Codec::Gzip,
            (codec, _) => codec,
        }
    }
}

impl MessageSet {
    const fn skip(&mut self, batch: &StoredBatch<'_>) {
        self.skipped_to = match self.bytes.is_empty() {
            true => Some(batch.header().next_offset()),
            false => None,
        };
    }
}

impl Message<'_> {
    /// An uncompressed message, otherwise like this one.
    const fn of_record<'r>(&self, record: &RecordView<'r>) -> Message<'r> {
        Message {
            format: self.format,
            codec: Codec::None,
            timestamp_type: self.timestamp_type,
            timestamp_ms: record.timestamp_ms,
            key: record.key,
            value: record.value,
        }
    }

    fn put(&self, offset: i64, set: &mut Vec<u8>) -> Result<(), BuildError> {
        let size = self.size() - SIZE_OVERHEAD;
        let size = i32::try_from(size).map_err(|_| BuildError::TooLarge(size))?;
        set.extend(offset.to_be_bytes());
        set.extend(size.to_be_bytes());
        let start = set.len();
        set.extend([0; CRC_END]);
        let codec = self.codec.id() as i8;
        match (self.format, self.timestamp_type) {
            (MessageFormat::Zero, _) => set.extend([0, codec as u8]),
            (MessageFormat::One, timestamp_type) => {
                let flag = match timestamp_type {
                    TimestampType::CreateTime => 0,
                    TimestampType::LogAppendTime => LOG_APPEND_TIME,
                };
                set.extend([1, (codec | flag) as u8]);
                set.extend(self.timestamp_ms.to_be_bytes());
            }
        }
        for field in [self.key, self.value] {
            // It fits because the message does.
            let length = field.map_or(-1, |bytes| bytes.len() as i32);
            set.extend(length.to_be_bytes());
            set.extend_from_slice(field.unwrap_or_default());
        }
        let crc = compute_crc(&set[start..]);
        set[start..start + CRC_END].copy_from_slice(&crc.to_be_bytes());
        Ok(())
    }

    /// Size in bytes, offset and size field included.
    fn size(&self) -> usize {
        let fixed = match self.format {
            MessageFormat::Zero => 14,
            MessageFormat::One => 22,
        };
        let length = |field: Option<&[u8]>| field.map_or(0, <[u8]>::len);
        SIZE_OVERHEAD + fixed + length(self.key) + length(self.value)
    }
}
