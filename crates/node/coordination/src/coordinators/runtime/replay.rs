//! Replays batches of a coordinator's partition to the coordinator that takes it over.
//!
//! Not the job of this module: reading the log (`load`), and the meaning of records (crate
//! `coordinator`).
//!
//! Invariant: a batch is replayed whole or not at all, which the caller hears of; only control
//! records that end no transaction are ignored.

use coordinator::Record;
use protocol::compression::Decompressor;
use protocol::ids::{Offset, ProducerId};
use protocol::records::{
    BatchError, ControlRecordError, ControlRecordKey, ControlRecordType, INFLATED_BYTES_MAX,
    RecordView, StoredBatch, StoredBatches, TransactionResult,
};
use thiserror::Error;

/// Size of the batches that are replayed without a pause, a few milliseconds of work.
const BYTES_AT_ONCE: usize = 256 << 10;

/// A coordinator whose state is in records.
pub(crate) trait Replays {
    type Error: std::error::Error + Send + Sync + 'static;

    fn replay(&mut self, record: &Record, producer_id: ProducerId) -> Result<(), Self::Error>;

    /// The records that are replayed from now on may not be committed. A shard that opens only
    /// when all records are committed ignores this call.
    fn begin_uncommitted_tail(&mut self) {}

    /// A shard without transactional records ignores this call.
    fn end_transaction(&mut self, _producer_id: ProducerId, _result: TransactionResult) {}
}

/// Reasons why the log of a partition cannot be replayed.
#[derive(Debug, Clone, PartialEq, Error)]
pub(crate) enum ReplayFailure<E: std::error::Error + 'static> {
    #[error("replay batch at offset {offset}: {source}")]
    Batch { offset: Offset, source: BatchError },
    #[error("replay batch at offset {offset}: {expected} is expected")]
    Offset { offset: Offset, expected: Offset },
    #[error("replay record at offset {offset}: it has no key")]
    NoKey { offset: Offset },
    #[error("replay control record at offset {offset}: {source}")]
    Control { offset: Offset, source: ControlRecordError },
    #[error("replay record at offset {offset}: {source}")]
    Record { offset: Offset, source: E },
}

impl<E: std::error::Error> ReplayFailure<E> {
    /// Whether the bytes end within the batch.
    pub(crate) const fn is_truncated(&self) -> bool {
        matches!(self, Self::Batch { source: BatchError::Truncated { .. }, .. })
    }
}

/// The progress of a replay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Replayed {
    /// The offset after the last batch.
    pub next: Offset,
    /// Size of the batches; 0 if there is none.
    pub size: usize,
}

/// Replays complete batches at the start of `bytes`, from the offset `from` on, as many as fit into
/// one go, up to the first one that is damaged or cut off. The coordinator is told where those
/// begin that reach beyond the high watermark.
///
/// # Errors
/// When that is the first batch, or a record cannot be replayed: then the coordinator cannot be
/// used.
pub(crate) fn replay<C: Replays>(
    coordinator: &mut C,
    bytes: &[u8],
    from: Offset,
    high_watermark: Offset,
    decompressor: &mut Decompressor,
) -> Result<Replayed, ReplayFailure<C::Error>> {
    let mut replayed = Replayed { next: from, size: 0 };
    for batch in StoredBatches::new(bytes, from.0) {
        let unsound = |source| ReplayFailure::Batch { offset: replayed.next, source };
        let replay = |batch: StoredBatch<'_>| {
            let (offset, expected) = (Offset(batch.header().base_offset), replayed.next);
            // No checksum covers offsets.
            if batch.header().next_offset() <= expected.0 {
                return Err(ReplayFailure::Offset { offset, expected });
            }
            if batch.header().next_offset() > high_watermark.0 {
                coordinator.begin_uncommitted_tail();
            }
            replay_batch(coordinator, &batch, from, decompressor)?;
            Ok((batch.header().next_offset(), batch.bytes().len()))
        };
        match batch.map_err(unsound).and_then(replay) {
            Ok((next, size)) => {
                replayed.next = Offset(next);
                replayed.size += size;
            }
            // The next call begins with this batch, and fails.
            Err(ReplayFailure::Batch { .. } | ReplayFailure::Offset { .. })
                if replayed.size > 0 =>
            {
                break;
            }
            Err(failure) => return Err(failure),
        }
        if replayed.size >= BYTES_AT_ONCE {
            break;
        }
    }
    Ok(replayed)
}

fn replay_batch<C: Replays>(
    coordinator: &mut C,
    batch: &StoredBatch<'_>,
    from: Offset,
    decompressor: &mut Decompressor,
) -> Result<(), ReplayFailure<C::Error>> {
    let header = batch.header();
    let unsound = |source| ReplayFailure::Batch { offset: Offset(header.base_offset), source };
    batch.check_crc().map_err(unsound)?;
    let producer_id = ProducerId(header.producer_id);
    let records = batch.records(decompressor, INFLATED_BYTES_MAX);
    for record in records.map_err(unsound)? {
        let record = record.map_err(unsound)?;
        if Offset(record.offset) < from {
            continue;
        }
        if header.attributes.is_control() {
            replay_control(coordinator, &record, producer_id)?;
        } else {
            replay_record(coordinator, &record, producer_id)?;
        }
    }
    Ok(())
}

fn replay_record<C: Replays>(
    coordinator: &mut C,
    record: &RecordView<'_>,
    producer_id: ProducerId,
) -> Result<(), ReplayFailure<C::Error>> {
    let offset = Offset(record.offset);
    let key = record.key.ok_or(ReplayFailure::NoKey { offset })?;
    let record = Record { key: key.to_vec(), value: record.value.map(<[u8]>::to_vec) };
    let replayed = coordinator.replay(&record, producer_id);
    replayed.map_err(|source| ReplayFailure::Record { offset, source })
}

fn replay_control<C: Replays>(
    coordinator: &mut C,
    record: &RecordView<'_>,
    producer_id: ProducerId,
) -> Result<(), ReplayFailure<C::Error>> {
    let key = ControlRecordKey::decode(record.key)
        .map_err(|source| ReplayFailure::Control { offset: Offset(record.offset), source })?;
    match key.record_type {
        ControlRecordType::Commit => {
            coordinator.end_transaction(producer_id, TransactionResult::Commit);
        }
        ControlRecordType::Abort => {
            coordinator.end_transaction(producer_id, TransactionResult::Abort);
        }
        _ => {}
    }
    Ok(())
}
