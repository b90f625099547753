//! Decides whether compaction keeps a batch unchanged, rewrites it, or drops it.
//!
//! This module performs no I/O. Legacy messages (magic 0 and 1) are rewritten as record batches, as
//! in Kafka 4.
//!
//! Invariants:
//! - Record offsets never change. A retained batch keeps its base offset, last offset, producer,
//!   sequence numbers and leader epoch.
//! - The records of aborted transactions are removed. Among the other records, the latest record of
//!   a key is retained, unless it is a tombstone whose delete horizon (the time after which it may
//!   be removed) has passed. The first cleaning that retains the tombstone sets the horizon
//!   (KIP-534), and the horizon never changes. A transaction marker gets a horizon once no batch of
//!   its transaction remains.
//! - No tombstone expires after a segment that the cleaner skipped, because the skipped segment may
//!   contain a record that the tombstone deletes.
//! - No tombstone or marker expires before a follower that is copying the log has it.
//! - The batch with the last sequence number of an active producer is retained, even if it becomes
//!   empty. The last batch of the cleanable range is also retained, to preserve the last offset.

use std::collections::BTreeMap;

use protocol::compression::{Compression, Compressor, Decompressor};
use protocol::ids::Offset;
use protocol::mutant;
use protocol::records::{
    BatchBuilder, BatchError, BatchHeader, BatchTemplate, BuildError, ControlRecordError,
    ControlRecordKey, ControlRecordType, ProducerFields, RecordView, StoredBatch, TimestampType,
    Timestamps, empty_batch,
};

use super::offset_map::OffsetMap;
use super::transactions::TransactionTracker;
use crate::segment::BatchFault;
use protocol::records::INFLATED_BYTES_MAX;

/// An error that prevents the cleaner from filtering a batch.
#[derive(Debug, thiserror::Error)]
pub enum FilterError {
    /// The batch is corrupt.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// The segment has no valid batch at the position where the scan expects the next batch.
    #[error(transparent)]
    Missing(#[from] BatchFault),
    /// The batch's control record cannot be decoded.
    #[error(transparent)]
    Control(#[from] ControlRecordError),
    /// The retained records cannot be encoded as a new batch.
    #[error(transparent)]
    Build(#[from] BuildError),
}

/// Identifies the last batch of an active producer. Compaction must retain that batch, so that the
/// producer's state can be rebuilt from the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LastRecord {
    /// The last offset of the producer's last data batch. `None` if the producer has written only
    /// transaction markers in its current epoch.
    pub(crate) last_data_offset: Option<Offset>,
    pub(crate) producer_epoch: i16,
}

/// The inputs that determine which batches and records a cleaning retains.
#[derive(Debug, Clone, Copy)]
pub(super) struct Rules<'a> {
    pub(super) map: &'a OffsetMap,
    /// The last record of each active producer, by producer ID.
    pub(super) producers: &'a BTreeMap<i64, LastRecord>,
    /// The exclusive end offset of the cleanable range.
    pub(super) end: Offset,
    pub(super) now_ms: i64,
    /// The log's `delete.retention.ms`.
    pub(super) delete_retention_ms: i64,
    /// True if the cleaning has skipped an earlier segment. Tombstones then do not expire at their
    /// delete horizon, because the skipped segment may contain the records that they delete. A
    /// later record with the same key still replaces a tombstone.
    pub(super) keeps_tombstones: bool,
    /// The offset from which a follower still needs the tombstones and markers.
    pub(super) copied_to: Option<Offset>,
}

/// The decompressor and compressor, which are reused for all batches.
#[derive(Default)]
pub(super) struct Codecs {
    pub(super) decompressor: Decompressor,
    pub(super) compressor: Compressor,
}

/// The cleaner's decision to keep, rewrite or drop a batch.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The batch is copied unchanged.
    Keep,
    /// The batch is replaced with this encoded batch.
    Rewrite(Vec<u8>),
    /// The whole batch is removed.
    Drop,
}

/// A summary of the records that compaction retains in a batch.
struct Survivors {
    count: usize,
    /// True if every record of the batch is retained.
    is_all: bool,
    has_tombstone: bool,
}

/// Returns the type of a control batch's record, or `None` if compaction has emptied the batch.
pub(super) fn control_type(
    batch: &StoredBatch<'_>,
    decompressor: &mut Decompressor,
) -> Result<Option<ControlRecordType>, FilterError> {
    match batch.records(decompressor, INFLATED_BYTES_MAX)?.next() {
        Some(record) => Ok(Some(ControlRecordKey::decode(record?.key)?.record_type)),
        None => Ok(None),
    }
}

/// Decides whether to keep, rewrite or drop a batch, and advances `tracker` past the batch. Batches
/// must be passed in offset order.
pub(super) fn judge(
    batch: &StoredBatch<'_>,
    rules: &Rules<'_>,
    tracker: &mut TransactionTracker,
    codecs: &mut Codecs,
) -> Result<Verdict, FilterError> {
    let header = batch.header();
    let is_control = header.attributes.is_control();
    let horizon_ms = header.delete_horizon_ms();
    mutant!(tombstones_go_by_the_age_of_their_records:
        horizon_ms = Some(header.max_timestamp_ms.saturating_add(rules.delete_retention_ms)));
    let is_over = if is_control {
        let record_type = control_type(batch, &mut codecs.decompressor)?;
        tracker.on_control(header, record_type)
    } else {
        tracker.on_records(header)
    };
    let has_expired = horizon_ms.is_some_and(|horizon| horizon <= rules.now_ms)
        && rules.copied_to.is_none_or(|end| header.next_offset() <= end.0);
    let drops_all = is_over && (!is_control || has_expired);
    let is_needed = rules.needs(header);
    if drops_all {
        return Ok(match is_needed {
            true => Verdict::Rewrite(empty_batch(header)),
            false => Verdict::Drop,
        });
    }
    mutant!(markers_replace_each_other: is_control = false);
    let survives = |record: &RecordView<'_>| is_control || rules.survives(has_expired, record);
    let mut survivors = Survivors { count: 0, is_all: true, has_tombstone: false };
    for record in batch.records(&mut codecs.decompressor, INFLATED_BYTES_MAX)? {
        let record = record?;
        if survives(&record) {
            survivors.count += 1;
            survivors.has_tombstone |= record.value.is_none();
        } else {
            survivors.is_all = false;
        }
    }
    if survivors.count == 0 {
        return Ok(match is_needed {
            true if header.record_count == 0 => Verdict::Keep,
            true => Verdict::Rewrite(empty_batch(header)),
            false => Verdict::Drop,
        });
    }
    let awaits_horizon = survivors.has_tombstone || is_over && is_control;
    let sets_horizon = awaits_horizon && horizon_ms.is_none();
    if survivors.is_all && !sets_horizon && !batch.is_message() {
        return Ok(Verdict::Keep);
    }
    let horizon_ms = match sets_horizon {
        true => Some(rules.now_ms.saturating_add(rules.delete_retention_ms)),
        false => horizon_ms,
    };
    let mut builder = BatchBuilder::new(template(header, horizon_ms)?);
    for record in batch.records(&mut codecs.decompressor, INFLATED_BYTES_MAX)? {
        let record = record?;
        if survives(&record) {
            builder.append_view(record.offset_delta, &record)?;
        }
    }
    builder.keep_last_offset(header.last_offset_delta)?;
    Ok(Verdict::Rewrite(builder.finish(&mut codecs.compressor)?))
}

impl Rules<'_> {
    /// Returns true if the batch must be retained even when it has no records left, because it is
    /// the last batch of an active producer or of the cleanable range.
    fn needs(&self, header: &BatchHeader) -> bool {
        let last = self.producers.get(&header.producer_id);
        let last = last.filter(|_| header.has_producer_id());
        let is_last = last.is_some_and(|last| match last.last_data_offset {
            Some(offset) => offset.0 == header.last_offset(),
            None => {
                let is_same = header.producer_epoch == last.producer_epoch;
                header.attributes.is_control() && is_same
            }
        });
        is_last || header.next_offset() == self.end.0
    }

    /// Returns true if compaction retains this data record. `has_expired` says whether the
    /// tombstones of the record's batch may be removed.
    fn survives(&self, has_expired: bool, record: &RecordView<'_>) -> bool {
        if record.offset > self.map.latest_offset().0 {
            return true;
        }
        // Drop a record without a key. No later record could replace it, and it means nothing in a
        // compacted log.
        let Some(key) = record.key else { return false };
        let later = self.map.last_offset(key);
        if later.is_some_and(|later| later.0 > record.offset) {
            return false;
        }
        record.value.is_some() || self.keeps_tombstones || !has_expired
    }
}

fn template(header: &BatchHeader, horizon_ms: Option<i64>) -> Result<BatchTemplate, FilterError> {
    let attributes = header.attributes;
    Ok(BatchTemplate {
        base_offset: header.base_offset,
        partition_leader_epoch: header.partition_leader_epoch,
        compression: Compression::with_default_level(attributes.codec()?),
        timestamps: match attributes.timestamp_type() {
            TimestampType::CreateTime => Timestamps::Create,
            TimestampType::LogAppendTime => {
                Timestamps::LogAppend { time_ms: header.max_timestamp_ms }
            }
        },
        producer: Some(ProducerFields {
            id: header.producer_id,
            epoch: header.producer_epoch,
            base_sequence: header.base_sequence,
        }),
        transactional: attributes.is_transactional(),
        control: attributes.is_control(),
        delete_horizon_ms: horizon_ms,
    })
}
