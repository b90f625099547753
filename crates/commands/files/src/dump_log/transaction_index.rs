//! Prints a transaction index, which lists the aborted transactions of a segment.
//!
//! An entry consists of a version (i16) and four i64 values: the producer id, the first offset, the
//! last offset, and the last stable offset at the end of the transaction.

use std::io::ErrorKind;

use anyhow::{Result, ensure};
use process::failure::is_io_error;
use protocol::wire::Reader;
use terminal::json_line::Object;
use terminal::output::Output;

use super::file::DumpedFile;
use super::slots::Slots;

const ENTRY_SIZE: usize = 34;

/// Prints an index. A missing file counts as empty, because a segment without aborts has none.
pub(super) fn dump(file: &DumpedFile, out: &mut dyn Output) -> Result<()> {
    file.base_offset()?;
    let slots: Slots<ENTRY_SIZE> = match file.open() {
        Ok(open) => Slots::new(open),
        Err(error) if is_io_error(&error, ErrorKind::NotFound) => return Ok(()),
        Err(error) => return Err(error),
    };
    // As in Kafka, nothing is printed unless all entries are valid.
    let mut entries = Vec::new();
    for slot in 0..slots.count() {
        let entry = slots.read(slot)?;
        let mut reader = Reader::new(&entry);
        // Kafka reads only the first of the two bytes as the version.
        let version = reader.i8()?;
        reader.i8()?;
        ensure!(version <= 0, "read {file}: entry {slot} has the unknown version {version}");
        let mut number = || reader.i64();
        entries.push((version, [number()?, number()?, number()?, number()?]));
    }
    let name = file.absolute()?;
    for (version, [producer_id, first_offset, last_offset, last_stable_offset]) in entries {
        match out.objects() {
            Some(objects) => {
                let object = Object::new()
                    .with("file", &*name)
                    .with("producerId", producer_id)
                    .with("firstOffset", first_offset)
                    .with("lastOffset", last_offset)
                    .with("lastStableOffset", last_stable_offset);
                objects.print(object)?;
            }
            None => writeln!(
                out,
                "version: {version} producerId: {producer_id} firstOffset: {first_offset} \
                 lastOffset: {last_offset} lastStableOffset: {last_stable_offset}"
            )?,
        }
    }
    Ok(())
}
