//! Prints a producer snapshot, which holds the state of a partition's producers.

use std::io::Write as _;

use anyhow::Result;
use protocol::generated::producer_snapshot::ProducerSnapshot;
use protocol::generated::producer_snapshot::producer_snapshot::ProducerEntry;
use protocol::wire::{Message, Reader};
use terminal::json_line::Object;
use terminal::output::Output;

use super::file::DumpedFile;
use super::segment::optional;

/// The size of the version and the checksum. The checksum covers all later bytes.
const CHECKSUM_END: usize = 6;

/// Prints a snapshot. A corrupt snapshot is reported on standard error, but is not a failure.
pub(super) fn dump(file: &DumpedFile, out: &mut dyn Output) -> Result<()> {
    let bytes = file.open()?.read_all()?;
    match decode(&bytes) {
        Ok(snapshot) => {
            let name = file.absolute()?;
            for entry in &snapshot.producer_entries {
                match out.objects() {
                    Some(objects) => objects.print(object(&name, entry))?,
                    None => print(entry, out)?,
                }
            }
        }
        Err(fault) => {
            out.flush()?;
            writeln!(std::io::stderr(), "{fault}")?;
        }
    }
    Ok(())
}

fn decode(bytes: &[u8]) -> Result<ProducerSnapshot, String> {
    let reader = &mut Reader::new(bytes);
    let version = reader.i16();
    let snapshot = version.and_then(|version| ProducerSnapshot::decode(reader, version));
    let snapshot =
        snapshot.map_err(|error| format!("Snapshot failed schema validation: {error}"))?;
    let computed = crc_fast::crc32_iscsi(bytes.get(CHECKSUM_END..).unwrap_or_default());
    if snapshot.crc == computed {
        return Ok(snapshot);
    }
    Err(format!(
        "Snapshot is corrupt (CRC is no longer valid). Stored crc: {}. Computed crc: {computed}",
        snapshot.crc
    ))
}

fn print(entry: &ProducerEntry, out: &mut dyn Output) -> Result<()> {
    let first_offset = entry.current_txn_first_offset;
    write!(
        out,
        "producerId: {} producerEpoch: {} coordinatorEpoch: {} currentTxnFirstOffset: {} \
         lastTimestamp: {}",
        entry.producer_id,
        entry.epoch,
        entry.coordinator_epoch,
        optional((first_offset >= 0).then_some(first_offset)),
        entry.timestamp,
    )?;
    // The producer may have written no batch in its current epoch.
    if entry.last_offset >= 0 {
        write!(
            out,
            " firstSequence: {} lastSequence: {} lastOffset: {} offsetDelta: {} timestamp: {}",
            first_sequence(entry),
            entry.last_sequence,
            entry.last_offset,
            entry.offset_delta,
            entry.timestamp,
        )?;
    }
    writeln!(out)?;
    Ok(())
}

fn object(file: &str, entry: &ProducerEntry) -> Object {
    // The producer may have no batch in its current epoch, and no open transaction.
    let known = |offset: i64| Some(offset).filter(|offset| *offset >= 0);
    let has_batch = known(entry.last_offset).is_some();
    Object::new()
        .with("file", file)
        .with("producerId", entry.producer_id)
        .with("producerEpoch", entry.epoch)
        .with("coordinatorEpoch", entry.coordinator_epoch)
        .with("currentTxnFirstOffset", known(entry.current_txn_first_offset))
        .with("lastTimestamp", entry.timestamp)
        .with("firstSequence", has_batch.then(|| first_sequence(entry)))
        .with("lastSequence", has_batch.then_some(entry.last_sequence))
        .with("lastOffset", known(entry.last_offset))
}

/// Returns the first sequence number of the last batch. The number before 0 is `i32::MAX`.
const fn first_sequence(entry: &ProducerEntry) -> i32 {
    let first = entry.last_sequence.wrapping_sub(entry.offset_delta);
    if entry.last_sequence < entry.offset_delta {
        first.wrapping_add(i32::MAX).wrapping_add(1)
    } else {
        first
    }
}
