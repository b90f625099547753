//! Batches of any format that a log may hold: record batches, and the messages that Kafka wrote
//! before 0.11 ([`legacy`](super::legacy)), each of which counts as a batch of its own.
//!
//! Not the job of this module: requests of producers, which are checked by the format they may
//! have.
//!
//! Departure from Kafka: the first offset in a compressed message is known only when it is
//! inflated. Its header begins where the batch before it ends, and no record of another batch lies
//! between.

use super::batch::{BatchView, compute_crc};
use super::error::BatchError;
use super::header::{Attributes, BatchHeader};
use super::legacy::{
    CRC_END, LegacyMessage, LegacyRecord, compute_crc as message_crc, is_message_set,
};
use super::record::{RecordView, RecordWalk};
use super::{NO_PARTITION_LEADER_EPOCH, NO_PRODUCER_EPOCH, NO_PRODUCER_ID, NO_SEQUENCE};
use crate::compression::{Codec, Decompressor};
use crate::wire::{DecodeError, Reader};
use crc_fast::{CrcAlgorithm, Digest};
use std::vec;

impl BatchHeader {
    /// Reads the header at the start of `bytes`, which is that of a record batch or stands for a
    /// message. The batch before it ends at `next_offset`.
    ///
    /// # Errors
    /// When the bytes end within the header, its length is too small or its magic is unknown.
    pub fn decode_stored(bytes: &[u8], next_offset: i64) -> Result<Self, BatchError> {
        match Self::decode(bytes) {
            Err(BatchError::UnsupportedMagic(_)) => {
                let truncated = |_: DecodeError| BatchError::Truncated {
                    needed: Self::SIZE,
                    remaining: bytes.len(),
                };
                Self::of_message(&mut Reader::new(bytes), next_offset).map_err(truncated)
            }
            decoded => decoded,
        }
    }

    fn of_message(reader: &mut Reader<'_>, next_offset: i64) -> Result<Self, DecodeError> {
        let last_offset = reader.i64()?;
        let batch_length = reader.i32()?;
        let crc = reader.u32()?;
        let magic = reader.i8()?;
        let attributes = Attributes::of_message(magic, reader.i8()?);
        let timestamp_ms = match magic {
            0 => super::NO_TIMESTAMP,
            _ => reader.i64()?,
        };
        let base_offset = match attributes.codec() {
            Ok(Codec::None) => last_offset,
            _ => next_offset
                .max(last_offset.saturating_sub(i64::from(i32::MAX - 1)))
                .min(last_offset),
        };
        let last_offset_delta = last_offset.wrapping_sub(base_offset) as i32;
        Ok(Self {
            base_offset,
            batch_length,
            partition_leader_epoch: NO_PARTITION_LEADER_EPOCH,
            crc,
            attributes,
            last_offset_delta,
            base_timestamp_ms: timestamp_ms,
            max_timestamp_ms: timestamp_ms,
            producer_id: NO_PRODUCER_ID,
            producer_epoch: NO_PRODUCER_EPOCH,
            base_sequence: NO_SEQUENCE,
            record_count: last_offset_delta + 1,
        })
    }
}

/// One whole batch of any format. Its checksum and records are checked only on request.
#[derive(Debug, Clone, Copy)]
pub struct StoredBatch<'a> {
    header: BatchHeader,
    bytes: &'a [u8],
}

impl<'a> StoredBatch<'a> {
    /// The batch at the start of `bytes`; more may follow it. The one before it ends at
    /// `next_offset`.
    ///
    /// # Errors
    /// When there is no header, or the bytes end within the batch.
    pub fn parse(bytes: &'a [u8], next_offset: i64) -> Result<Self, BatchError> {
        let header = BatchHeader::decode_stored(bytes, next_offset)?;
        let Some(bytes) = bytes.get(..header.size()) else {
            return Err(BatchError::Truncated { needed: header.size(), remaining: bytes.len() });
        };
        Ok(Self { header, bytes })
    }

    /// The header.
    pub const fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// The whole batch.
    pub const fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Whether it is a message of magic 0 or 1.
    pub fn is_message(&self) -> bool {
        is_message_set(self.bytes)
    }

    /// Compares the content with the checksum.
    ///
    /// # Errors
    /// When they differ.
    pub fn check_crc(&self) -> Result<(), BatchError> {
        let computed = match self.is_message() {
            true => message_crc(&self.bytes[BatchHeader::LENGTH_OVERHEAD..]),
            false => compute_crc(self.bytes),
        };
        check_crc(&self.header, computed)
    }

    /// Walks the records. Compressed ones are inflated first, to at most `inflated_bytes_max`.
    ///
    /// # Errors
    /// When the codec is unknown, inflating fails, the record count is negative or a message is not
    /// sound. Records of a record batch that are not sound are found by the walk.
    pub fn records<'b>(
        &self,
        decompressor: &'b mut Decompressor,
        inflated_bytes_max: usize,
    ) -> Result<StoredRecords<'b>, BatchError>
    where
        'a: 'b,
    {
        if self.is_message() {
            let bytes = &self.bytes[BatchHeader::LENGTH_OVERHEAD..];
            let message = LegacyMessage::new(self.header.last_offset(), bytes)?;
            let records = message.records(decompressor, inflated_bytes_max)?;
            return Ok(StoredRecords(Walk::Messages {
                base_offset: self.header.base_offset,
                records: records.into_iter(),
            }));
        }
        let batch = BatchView::of(self.header, self.bytes);
        let walk = batch.records(decompressor, inflated_bytes_max)?;
        Ok(StoredRecords(Walk::Batch(walk)))
    }
}

/// The checksum of a batch of any format whose bytes are not in memory at once.
#[derive(Debug)]
pub struct StoredChecksum(Digest);

impl StoredChecksum {
    /// Begins with the first bytes of the batch, those of a header at least.
    pub fn new(first: &[u8]) -> Self {
        let (algorithm, covered_from) = match is_message_set(first) {
            true => (CrcAlgorithm::Crc32IsoHdlc, BatchHeader::LENGTH_OVERHEAD + CRC_END),
            false => (CrcAlgorithm::Crc32Iscsi, BatchHeader::ATTRIBUTES_POSITION),
        };
        let mut digest = Digest::new(algorithm);
        digest.update(first.get(covered_from..).unwrap_or_default());
        Self(digest)
    }

    /// Adds the bytes that follow.
    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    /// Compares the checksum of the bytes added so far with that of the header.
    ///
    /// # Errors
    /// When they differ.
    pub fn check(&self, header: &BatchHeader) -> Result<(), BatchError> {
        check_crc(header, self.0.finalize() as u32)
    }
}

fn check_crc(header: &BatchHeader, computed: u32) -> Result<(), BatchError> {
    let stored = header.crc;
    if stored == computed { Ok(()) } else { Err(BatchError::CrcMismatch { stored, computed }) }
}

/// Steps over the records of a batch of any format. After an error there is nothing more.
#[derive(Debug, Clone)]
pub struct StoredRecords<'a>(Walk<'a>);

#[derive(Debug, Clone)]
enum Walk<'a> {
    Batch(RecordWalk<'a>),
    Messages { base_offset: i64, records: vec::IntoIter<LegacyRecord<'a>> },
}

impl<'a> Iterator for StoredRecords<'a> {
    type Item = Result<RecordView<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        match &mut self.0 {
            Walk::Batch(walk) => walk.next(),
            Walk::Messages { base_offset, records } => {
                Some(Ok(RecordView::of_message(&records.next()?, *base_offset)))
            }
        }
    }
}

/// Steps over the batches of any format in a slice of bytes. After an error there is nothing more.
#[derive(Debug, Clone)]
pub struct StoredBatches<'a> {
    bytes: &'a [u8],
    next_offset: i64,
}

impl<'a> StoredBatches<'a> {
    /// The batches in `bytes`. What comes before them ends at `next_offset`, or earlier.
    pub const fn new(bytes: &'a [u8], next_offset: i64) -> Self {
        Self { bytes, next_offset }
    }
}

impl<'a> Iterator for StoredBatches<'a> {
    type Item = Result<StoredBatch<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.bytes.is_empty() {
            return None;
        }
        let batch = StoredBatch::parse(self.bytes, self.next_offset);
        match &batch {
            Ok(batch) => {
                self.next_offset = batch.header.next_offset();
                self.bytes = &self.bytes[batch.bytes.len()..];
            }
            Err(_) => self.bytes = &[],
        }
        Some(batch)
    }
}

#[cfg(test)]
mod tests;
