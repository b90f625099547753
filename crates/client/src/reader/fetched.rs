//! The batches of a partition in a fetch response. Records are decoded as they are taken.
//!
//! Record batches and messages of formats 0 and 1 may follow one another, as they do in the log of
//! a topic that is older than Kafka 0.11.
//!
//! Invariants:
//! - Keys and values are slices of the response, or of the decompressed batch. A record allocates
//!   only for its headers.
//! - At most one batch is decompressed at a time.
//! - After an error nothing is lost: the next call fails in the same way.

use std::collections::{BTreeSet, VecDeque};
use std::fmt::Display;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::vec;

use bytes::{Buf, Bytes};
use protocol::compression::{Codec, Decompressor};
use protocol::generated::fetch_response::AbortedTransaction;
use protocol::records::legacy::{LegacyError, LegacyMessage};
use protocol::records::{
    self, BatchError, BatchHeader, BatchView, EndTransactionMarker, INFLATED_BYTES_MAX, RecordWalk,
    TransactionResult,
};

use super::messages::Position;
use crate::error::{Error, ErrorKind, Result};
use crate::record::{ConsumerRecord, Header, TimestampType};

/// The advice of Kafka's consumer for corrupt records.
pub(super) const SEEK_PAST: &str =
    "If needed, please seek past the record to continue consumption.";

/// The position of the format in a batch or message.
const MAGIC_POSITION: usize = 16;
/// The size of a record without key, value and headers.
const RECORD_SIZE_MIN: usize = 7;
/// The number of records for which space is reserved at once.
const RESERVED_RECORDS_MAX: usize = 1_024;

/// The batches of one partition that were not taken yet.
#[derive(Debug)]
pub(super) struct Fetched {
    topic: Arc<str>,
    partition: i32,
    /// The batches after the open one. The last may be truncated.
    bytes: Bytes,
    /// After the last record that was taken.
    position: Position,
    /// Aborted transactions by their first offset. Empty unless only committed records are read.
    aborted: VecDeque<AbortedTransaction>,
    /// Producers whose transactional records are skipped until their abort marker.
    aborting: BTreeSet<i64>,
    /// The batch whose records are being taken, and the position after it.
    open: Option<(OpenBatch, Position)>,
    /// Whether there was a complete batch.
    has_batch: bool,
}

/// The remaining records of a batch.
#[derive(Debug)]
enum OpenBatch {
    /// Encoded records. The header counts only those that remain.
    Encoded(BatchHeader, Bytes),
    Decoded(vec::IntoIter<ConsumerRecord>),
}

impl Fetched {
    /// The batches in `bytes`, which were fetched from `position`. `aborted` is sorted.
    pub(super) fn new(
        (topic, partition): (Arc<str>, i32),
        bytes: Bytes,
        position: Position,
        aborted: Vec<AbortedTransaction>,
    ) -> Self {
        Self {
            topic,
            partition,
            bytes,
            position,
            aborted: aborted.into(),
            aborting: BTreeSet::new(),
            open: None,
            has_batch: false,
        }
    }

    /// The position after the last record that was taken.
    pub(super) const fn position(&self) -> Position {
        self.position
    }

    /// The position after the last complete batch that is not open yet, according to its header.
    pub(super) fn end(&self) -> Option<Position> {
        let (mut rest, mut last) = (&self.bytes[..], None);
        while let Some(size) = whole_size(rest) {
            last = Some(&rest[..size]);
            rest = &rest[size..];
        }
        self.end_of(last?)
    }

    /// Appends records until `out` has `count`. Returns whether there may be more.
    ///
    /// # Errors
    /// If the next batch or record is corrupt.
    pub(super) fn take(
        &mut self,
        count: usize,
        decompressor: &mut Decompressor,
        out: &mut Vec<ConsumerRecord>,
    ) -> Result<bool> {
        loop {
            if self.take_open(count, out)? {
                return Ok(true);
            }
            if out.len() >= count {
                return Ok(whole_size(&self.bytes).is_some());
            }
            if !self.open_next(decompressor)? {
                return Ok(false);
            }
        }
    }

    /// Appends records of the open batch. Returns whether it has more.
    fn take_open(&mut self, count: usize, out: &mut Vec<ConsumerRecord>) -> Result<bool> {
        let Some((open, end)) = &mut self.open else {
            return Ok(false);
        };
        let (end, taken_before) = (*end, out.len());
        let room = count.saturating_sub(taken_before);
        let has_more = match open {
            OpenBatch::Decoded(records) => {
                out.extend(records.by_ref().take(room));
                Ok(records.len() > 0)
            }
            OpenBatch::Encoded(header, bytes) => {
                let records_max = (bytes.len() + self.bytes.len()) / RECORD_SIZE_MIN;
                out.reserve(room.min(records_max).min(RESERVED_RECORDS_MAX));
                let source = (&self.topic, self.partition, self.position.offset);
                decode(source, header, bytes, count, out)
            }
        };
        if let Some(last) = out[taken_before..].last() {
            // The epoch of the previous batch would look like a truncation to the next owner.
            self.position = Position { offset: last.offset.saturating_add(1), ..end };
        }
        let has_more = has_more.map_err(|reason| self.invalid(&reason, Some(end)))?;
        if !has_more {
            self.position = end;
            self.open = None;
        }
        Ok(has_more)
    }

    /// Opens the next batch. Returns false if there is none.
    fn open_next(&mut self, decompressor: &mut Decompressor) -> Result<bool> {
        let Some(size) = whole_size(&self.bytes) else {
            // Another fetch would return the same truncated batch.
            let is_stuck = !self.bytes.is_empty() && !self.has_batch;
            return if is_stuck { Err(self.no_progress()) } else { Ok(false) };
        };
        let batch = self.bytes.slice(..size);
        let end = self.end_of(&batch);
        let open = if is_legacy(&batch) {
            self.open_messages(&batch, decompressor).map_err(|it| self.invalid(&it, None))?
        } else {
            self.open_batch(&batch, decompressor).map_err(|it| self.invalid(&it, end))?
        };
        self.open = Some((open, end.unwrap_or(self.position)));
        self.bytes.advance(size);
        self.has_batch = true;
        Ok(true)
    }

    /// The position after a complete batch or message, or none if its header is corrupt.
    fn end_of(&self, batch: &[u8]) -> Option<Position> {
        let (offset, leader_epoch) = if is_legacy(batch) {
            (i64::from_be_bytes(*batch.first_chunk()?).saturating_add(1), -1)
        } else {
            let header = BatchHeader::decode(batch).ok()?;
            (header.next_offset(), header.partition_leader_epoch)
        };
        Some(Position { offset: offset.max(self.position.offset), leader_epoch })
    }

    fn open_batch(
        &mut self,
        bytes: &Bytes,
        decompressor: &mut Decompressor,
    ) -> Result<OpenBatch, BatchError> {
        let batch = BatchView::parse(bytes)?;
        batch.check_crc()?;
        let header = *batch.header();
        while let Some(transaction) = self.aborted.front()
            && transaction.first_offset <= header.last_offset()
        {
            self.aborting.insert(transaction.producer_id);
            self.aborted.pop_front();
        }
        if header.attributes.is_control() {
            let mut records = batch.records(decompressor, INFLATED_BYTES_MAX)?;
            let marker = records.next().transpose()?;
            let marker = marker.and_then(|record| EndTransactionMarker::decode(&record).ok());
            if marker.is_some_and(|marker| marker.result == TransactionResult::Abort) {
                self.aborting.remove(&header.producer_id);
            }
        }
        let is_aborted =
            header.attributes.is_transactional() && self.aborting.contains(&header.producer_id);
        if header.attributes.is_control() || is_aborted {
            return Ok(OpenBatch::Decoded(vec::IntoIter::default()));
        }
        let payload = bytes.slice(BatchHeader::SIZE..);
        let records = match header.attributes.codec()? {
            Codec::None => payload,
            // Compaction leaves batches without records, whatever their codec was.
            _ if header.record_count == 0 => payload,
            codec => {
                let inflated = decompressor.decompress(codec, &payload, INFLATED_BYTES_MAX)?;
                Bytes::copy_from_slice(inflated)
            }
        };
        Ok(OpenBatch::Encoded(header, records))
    }

    /// Decodes a message of format 0 or 1, or those that are compressed in it.
    fn open_messages(
        &self,
        bytes: &Bytes,
        decompressor: &mut Decompressor,
    ) -> Result<OpenBatch, LegacyError> {
        let (offset, message) = bytes.split_at(BatchHeader::LENGTH_OVERHEAD);
        let offset = offset.first_chunk().copied().map_or(0, i64::from_be_bytes);
        let message = LegacyMessage::new(offset, message)?;
        if !message.is_valid() {
            return Err(LegacyError::CrcMismatch(message.crc()));
        }
        let timestamp_type = message.timestamp_type().map_or(TimestampType::None, type_of);
        let mut records = Vec::new();
        for record in message.records(decompressor, INFLATED_BYTES_MAX)? {
            if !record.is_valid {
                return Err(LegacyError::CrcMismatch(record.crc));
            }
            if record.offset >= self.position.offset {
                records.push(ConsumerRecord {
                    topic: Arc::clone(&self.topic),
                    partition: self.partition,
                    offset: record.offset,
                    leader_epoch: None,
                    timestamp: record.timestamp_ms,
                    timestamp_type,
                    key: record.key.map(Bytes::copy_from_slice),
                    value: record.value.map(Bytes::copy_from_slice),
                    headers: Vec::new(),
                });
            }
        }
        Ok(OpenBatch::Decoded(records.into_iter()))
    }

    /// The message is that of Kafka's consumer.
    fn no_progress(&self) -> Error {
        let (topic, partition, offset) = (&self.topic, self.partition, self.position.offset);
        unreadable(format!(
            "Failed to make progress reading messages at {topic}-{partition}={offset}. Received a \
             non-empty fetch response from the server, but no complete records were found."
        ))
    }

    /// The message is that of Kafka's consumer and of its cause. The rest of the batch is
    /// unreadable, so it also names the offset of the next batch.
    fn invalid(&self, reason: &dyn Display, end: Option<Position>) -> Error {
        let (topic, partition, offset) = (&self.topic, self.partition, self.position.offset);
        let mut message = format!(
            "Received exception when fetching the next record from {topic}-{partition}. \
             {SEEK_PAST} Record batch for partition {topic}-{partition} at offset {offset} is \
             invalid, cause: {reason}"
        );
        if let Some(next) = end.map(|end| end.offset).filter(|next| *next > offset) {
            message +=
                &format!(". According to its header, the next batch begins at offset {next}");
        }
        unreadable(message)
    }
}

/// Decodes the records with these offsets. After an error, it has those before the corrupt one.
pub(crate) fn decode_range(
    partition: (Arc<str>, i32),
    batches: Bytes,
    offsets: RangeInclusive<i64>,
    decompressor: &mut Decompressor,
) -> (Vec<ConsumerRecord>, Result<()>) {
    let position = Position { offset: *offsets.start(), leader_epoch: -1 };
    let mut fetched = Fetched::new(partition, batches, position, Vec::new());
    let (mut records, mut has_more) = (Vec::new(), Ok(true));
    while has_more == Ok(true) && fetched.position.offset <= *offsets.end() {
        let left = offsets.end().abs_diff(fetched.position.offset).min(RESERVED_RECORDS_MAX as u64);
        has_more = fetched.take(records.len() + left as usize + 1, decompressor, &mut records);
    }
    records.retain(|record| offsets.contains(&record.offset));
    (records, has_more.map(drop))
}

/// Decodes the records from `first_offset` on until `out` has `count`, and removes them from
/// `header` and `bytes`. Returns whether records remain.
fn decode(
    (topic, partition, first_offset): (&Arc<str>, i32, i64),
    header: &mut BatchHeader,
    bytes: &mut Bytes,
    count: usize,
    out: &mut Vec<ConsumerRecord>,
) -> Result<bool, BatchError> {
    let timestamp_type = type_of(header.attributes.timestamp_type());
    let leader_epoch = Some(header.partition_leader_epoch).filter(|epoch| *epoch >= 0);
    let mut walk = RecordWalk::new(header, bytes)?;
    let slice = |part: &[u8]| bytes.slice_ref(part);
    let (mut size, mut outcome) = (0, Ok(()));
    while out.len() < count
        && let Some(record) = walk.next()
    {
        let record = match record {
            Ok(record) => record,
            Err(error) => {
                outcome = Err(error);
                break;
            }
        };
        size += record.size;
        header.record_count -= 1;
        if record.offset < first_offset {
            continue;
        }
        let headers = record.headers().map(|header| Header {
            key: String::from_utf8_lossy(header.key).into_owned(),
            value: header.value.map(slice),
        });
        out.push(ConsumerRecord {
            topic: Arc::clone(topic),
            partition,
            offset: record.offset,
            leader_epoch,
            timestamp: record.timestamp_ms,
            timestamp_type,
            key: record.key.map(slice),
            value: record.value.map(slice),
            headers: if headers.len() == 0 { Vec::new() } else { headers.collect() },
        });
    }
    bytes.advance(size);
    outcome.map(|()| header.record_count > 0)
}

/// The error for records that are corrupt in the log, so that a retry does not help.
pub(super) fn unreadable(message: String) -> Error {
    Error::new(ErrorKind::Malformed, message)
}

/// The size of the first batch or message, or none if it is truncated.
fn whole_size(bytes: &[u8]) -> Option<usize> {
    let length = bytes.get(8..BatchHeader::LENGTH_OVERHEAD)?.first_chunk().copied()?;
    // An invalid length yields a batch that fails to parse.
    let length = usize::try_from(i32::from_be_bytes(length)).unwrap_or_default();
    let size = length.saturating_add(BatchHeader::LENGTH_OVERHEAD).max(MAGIC_POSITION + 1);
    (size <= bytes.len()).then_some(size)
}

/// Whether a complete batch is a message of format 0 or 1.
const fn is_legacy(batch: &[u8]) -> bool {
    matches!(batch[MAGIC_POSITION], 0 | 1)
}

const fn type_of(timestamp_type: records::TimestampType) -> TimestampType {
    match timestamp_type {
        records::TimestampType::CreateTime => TimestampType::CreateTime,
        records::TimestampType::LogAppendTime => TimestampType::LogAppendTime,
    }
}

#[cfg(test)]
pub(super) mod tests;
