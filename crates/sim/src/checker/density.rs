//! Invariant: the offsets of a partition are dense and in order (none of the written topics is
//! compacted), a fetch begins at the requested record, and every record was written by a producer
//! or ends a transaction, in a batch with a valid checksum.

use super::{Checker, Known, PartitionId};
use crate::value::{Content, Marker, Value};
use protocol::compression::Decompressor;
use protocol::records::{BatchError, BatchHeader, Batches, EndTransactionMarker, RecordView};

const NAME: &str = "density";
const INFLATED_BYTES_MAX: usize = 1 << 20;

/// A record of a fetch.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SeenRecord {
    pub(crate) offset: i64,
    pub(crate) content: Content,
    /// The producer whose transaction it belongs to.
    pub(crate) transaction: Option<i64>,
}

impl Checker {
    /// Parses the records of a fetch; returns those from `fetch_offset` on.
    pub(crate) fn fetched(
        &mut self,
        id: PartitionId,
        fetch_offset: i64,
        high_watermark: i64,
        bytes: &[u8],
    ) -> Vec<SeenRecord> {
        let seen = match self.walk(id, fetch_offset, bytes) {
            Ok(seen) => seen,
            Err(message) => {
                let name = self.name_of(id);
                let message = format!("fetch from {fetch_offset}: {message}");
                self.violate(NAME, &name, &message);
                return Vec::new();
            }
        };
        self.counters.read += seen.len() as u64;
        if let (Some(first), Some(last)) = (seen.first(), seen.last()) {
            let name = self.name_of(id);
            let (first_value, from, to) = (first.content, first.offset, last.offset);
            self.record(&name, &format!("read {from} to {to}, first {first_value}"));
            if to >= high_watermark {
                let message =
                    format!("offset {to} was read above the high watermark {high_watermark}");
                self.violate("high_watermark", &name, &message);
            }
        }
        for record in &seen {
            self.agree(id, record.offset, Known::read(record.content));
        }
        seen
    }

    fn walk(
        &self,
        id: PartitionId,
        fetch_offset: i64,
        bytes: &[u8],
    ) -> Result<Vec<SeenRecord>, String> {
        let mut decompressor = Decompressor::new();
        let mut seen = Vec::new();
        let mut expected = None;
        for batch in Batches::new(bytes) {
            let batch = match batch {
                // The answer may end within a batch.
                Err(BatchError::Truncated { .. }) => break,
                batch => batch.map_err(|error| error.to_string())?,
            };
            batch.check_crc().map_err(|error| error.to_string())?;
            let records = batch.records(&mut decompressor, INFLATED_BYTES_MAX);
            for record in records.map_err(|error| error.to_string())? {
                let record = record.map_err(|error| error.to_string())?;
                let offset = record.offset;
                if expected.is_some_and(|expected| expected != offset) {
                    return Err(format!(
                        "offset {offset} follows {:?}",
                        expected.map(|next| next - 1)
                    ));
                }
                expected = Some(offset + 1);
                let content = content(batch.header(), &record);
                let content = content.ok_or_else(|| format!("nobody wrote what is at {offset}"))?;
                let producer_id = batch.header().producer_id;
                let transaction =
                    batch.header().attributes.is_transactional().then_some(producer_id);
                if offset >= fetch_offset {
                    seen.push(SeenRecord { offset, content, transaction });
                }
            }
        }
        match seen.first() {
            Some(first) if first.offset != fetch_offset => {
                Err(format!("the first record is at {} of {}", first.offset, self.name_of(id)))
            }
            _ => Ok(seen),
        }
    }
}

fn content(header: &BatchHeader, record: &RecordView<'_>) -> Option<Content> {
    if !header.attributes.is_control() {
        return record.value.and_then(Value::from_bytes).map(Content::Value);
    }
    let marker = EndTransactionMarker::decode(record).ok()?;
    let (producer_id, epoch) = (header.producer_id, header.producer_epoch);
    Some(Content::Marker(Marker { producer_id, epoch, result: marker.result }))
}
