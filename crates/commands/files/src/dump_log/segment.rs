//! Reads and prints the batches of a log segment or a metadata snapshot, one batch at a time.
//!
//! The module `records` prints the records within a batch.

use anyhow::{Context, Result, bail};
use protocol::compression::Decompressor;
use protocol::records::legacy::LegacyMessage;
use protocol::records::{BatchHeader, TimestampType};
use terminal::Progress;
use terminal::output::Output;

use super::arguments::DumpArguments;
use super::file::{DumpedFile, OpenFile};
use super::findings::Findings;
use super::objects;
use super::records::RecordPrinter;

/// The size of a batch up to and including the magic byte, which determines the format of the rest.
const START_SIZE_BYTES: u64 = 17;
/// The size of the offset and length fields, which the length of a batch does not include.
const LENGTH_OVERHEAD: u64 = 12;
/// The smallest valid value of the length field, in any message format.
const LENGTH_MIN: i32 = 14;

/// A scan over the batches in a byte range of a segment.
#[derive(Debug)]
pub(super) struct BatchScan<'a> {
    log: &'a OpenFile,
    position: u64,
    end: u64,
}

/// The position of a batch, and the fields in its first bytes.
#[derive(Debug, Clone, Copy)]
pub(super) struct FoundBatch {
    pub(super) position: u64,
    /// The size of the whole batch in bytes. The file contains all of these bytes.
    pub(super) size: u64,
    pub(super) offset: i64,
    pub(super) magic: i8,
}

#[derive(Debug)]
pub(super) enum LoadedBatch<'b> {
    Legacy(LegacyMessage<'b>),
    Current(CurrentBatch<'b>),
}

/// A batch with a header of 61 bytes.
#[derive(Debug)]
pub(super) struct CurrentBatch<'b> {
    pub(super) header: BatchHeader,
    magic: i8,
    /// All bytes of the batch. If the batch is shorter than a header, later bytes fill the header.
    bytes: &'b [u8],
    size: usize,
}

/// Prints a log or a snapshot.
pub(super) fn dump(
    file: &DumpedFile,
    arguments: &DumpArguments,
    findings: &mut Findings,
    progress: Option<&Progress>,
    out: &mut dyn Output,
) -> Result<()> {
    out.heading(&beginning(file)?)?;
    let log = file.open()?;
    let end = arguments.log_bytes_max.unwrap_or(u64::MAX).min(log.size());
    let mut scan = BatchScan::new(&log, 0, end)?;
    let name = file.absolute()?;
    let mut records = arguments.records.as_ref().map(|shown| RecordPrinter::new(shown, &name));
    let mut buffer = Vec::new();
    let mut decompressor = Decompressor::new();
    while let Some(found) = scan.next()? {
        if found.is_legacy() && out.objects().is_none() {
            write!(out, "offset: {}", found.offset)?;
        }
        let batch = found.load(&log, &mut buffer)?;
        let printed = match out.objects() {
            Some(out) => {
                let object = objects::batch(&name, &batch, &found);
                object.and_then(|object| Ok(out.print(object)?))
            }
            None => print_batch(&batch, &found, out),
        };
        let printed = printed.and_then(|()| match &mut records {
            Some(records) => records.print(&batch, &mut decompressor, findings, out),
            None => Ok(()),
        });
        printed.with_context(|| found.place(&log))?;
        if let Some(progress) = progress {
            progress.advance(found.size);
        }
    }
    let trailing = end - scan.position;
    if trailing > 0 && arguments.log_bytes_max.is_none() {
        let name = file.file_name();
        writeln!(out, "Found {trailing} invalid bytes at the end of {name}")?;
    }
    Ok(())
}

/// Returns the first line of a file's output, which has the offset in the file's name.
fn beginning(file: &DumpedFile) -> Result<String> {
    let name = file.file_name();
    Ok(if name.ends_with(".log") {
        format!("Log starting offset: {}", file.base_offset()?)
    } else if name == "bootstrap.checkpoint" {
        "KRaft bootstrap snapshot".to_owned()
    } else {
        let id = name.get(..20).zip(name.get(21..31));
        let id = id.and_then(|(offset, epoch)| {
            Some((offset.parse::<i64>().ok()?, epoch.parse::<i32>().ok()?))
        });
        let (offset, epoch) =
            id.with_context(|| format!("read name of {file}: it is not that of a snapshot"))?;
        format!("Snapshot end offset: {offset}, epoch: {epoch}")
    })
}

fn print_batch(batch: &LoadedBatch<'_>, found: &FoundBatch, out: &mut dyn Output) -> Result<()> {
    let (codec, timestamp_type, max_timestamp_ms, crc, is_valid) = match batch {
        LoadedBatch::Legacy(message) => (
            message.codec()?,
            timestamp_type_name(message.timestamp_type()),
            message.timestamp_ms(),
            message.crc(),
            message.is_valid(),
        ),
        LoadedBatch::Current(batch) => {
            print_header(&batch.header, out)?;
            (
                batch.header.attributes.codec()?,
                timestamp_type_name(batch.header.attributes.timestamp_type()),
                batch.header.max_timestamp_ms,
                batch.header.crc,
                batch.is_valid(),
            )
        }
    };
    writeln!(
        out,
        " position: {} {timestamp_type}: {max_timestamp_ms} size: {} magic: {} compresscodec: \
         {codec} crc: {crc} isvalid: {is_valid}",
        found.position, found.size, found.magic,
    )?;
    Ok(())
}

fn print_header(header: &BatchHeader, out: &mut dyn Output) -> Result<()> {
    let delete_horizon = optional(header.delete_horizon_ms());
    write!(
        out,
        "baseOffset: {} lastOffset: {} count: {} baseSequence: {} lastSequence: {} producerId: {} \
         producerEpoch: {} partitionLeaderEpoch: {} isTransactional: {} isControl: {} \
         deleteHorizonMs: {delete_horizon}",
        header.base_offset,
        header.last_offset(),
        header.record_count,
        header.base_sequence,
        header.last_sequence(),
        header.producer_id,
        header.producer_epoch,
        header.partition_leader_epoch,
        header.attributes.is_transactional(),
        header.attributes.is_control(),
    )?;
    Ok(())
}

/// Formats a number as Java prints an `OptionalLong`.
pub(super) fn optional(number: Option<i64>) -> String {
    number
        .map_or_else(|| "OptionalLong.empty".to_owned(), |number| format!("OptionalLong[{number}]"))
}

pub(super) fn timestamp_type_name(kind: impl Into<Option<TimestampType>>) -> &'static str {
    match kind.into() {
        None => "NoTimestampType",
        Some(TimestampType::CreateTime) => "CreateTime",
        Some(TimestampType::LogAppendTime) => "LogAppendTime",
    }
}

impl<'a> BatchScan<'a> {
    /// The batches of `log` that lie between `position` and `end`.
    pub(super) fn new(log: &'a OpenFile, position: u64, end: u64) -> Result<Self> {
        let path = log.path().display();
        if log.size() > i32::MAX as u64 {
            bail!("read {path}: {} bytes are too many for a log", log.size());
        }
        let end = end.min(log.size());
        if position > end {
            bail!("read {path}: position {position} is beyond its {end} bytes");
        }
        Ok(Self { log, position, end })
    }

    /// Returns the next batch, or `None` if no complete batch remains.
    pub(super) fn next(&mut self) -> Result<Option<FoundBatch>> {
        let Some(remaining) = self.end.checked_sub(self.position + START_SIZE_BYTES) else {
            return Ok(None);
        };
        // As in Kafka, bytes that end with the magic byte do not count as a batch.
        if remaining == 0 {
            return Ok(None);
        }
        let mut start = [0; START_SIZE_BYTES as usize];
        self.log.read_at(&mut start, self.position)?;
        let [a, b, c, d, e, f, g, h, length @ .., _, _, _, _, magic] = start;
        let length = i32::from_be_bytes(length);
        if length < LENGTH_MIN {
            bail!(
                "read {} at position {}: the batch has a length of {length}",
                self.log.path().display(),
                self.position
            );
        }
        let found = FoundBatch {
            position: self.position,
            size: LENGTH_OVERHEAD + length as u64,
            offset: i64::from_be_bytes([a, b, c, d, e, f, g, h]),
            magic: magic as i8,
        };
        if found.size > self.end - self.position {
            return Ok(None);
        }
        self.position += found.size;
        Ok(Some(found))
    }
}

impl FoundBatch {
    pub(super) fn load<'b>(
        &self,
        log: &OpenFile,
        buffer: &'b mut Vec<u8>,
    ) -> Result<LoadedBatch<'b>> {
        let size = usize::try_from(self.size).context("read batch: it is larger than memory")?;
        if self.is_legacy() {
            buffer.resize(size, 0);
            log.read_at(buffer, self.position)?;
            let message = LegacyMessage::new(self.offset, &buffer[LENGTH_OVERHEAD as usize..]);
            return message.map(LoadedBatch::Legacy).with_context(|| self.place(log));
        }
        // Kafka reads a whole header even if the length of the batch is too small for a header.
        buffer.resize(size.max(BatchHeader::SIZE), 0);
        log.read_at(buffer, self.position)?;
        Ok(LoadedBatch::Current(CurrentBatch {
            header: header(buffer)?,
            magic: self.magic,
            bytes: buffer,
            size,
        }))
    }

    pub(super) fn last_offset(&self, log: &OpenFile) -> Result<i64> {
        if self.is_legacy() {
            return Ok(self.offset);
        }
        let mut bytes = [0; BatchHeader::SIZE];
        log.read_at(&mut bytes, self.position)?;
        Ok(header(&bytes)?.last_offset())
    }

    /// Whether this is a legacy message, from before Kafka 0.11.
    const fn is_legacy(&self) -> bool {
        self.magic < BatchHeader::MAGIC
    }

    /// Describes the location of the batch for an error message.
    pub(super) fn place(&self, log: &OpenFile) -> String {
        format!("read {} at position {}", log.path().display(), self.position)
    }
}

/// Decodes the header at the start of `bytes`, and ignores its magic byte and its length.
fn header(bytes: &[u8]) -> Result<BatchHeader> {
    let mut bytes = *bytes
        .first_chunk::<{ BatchHeader::SIZE }>()
        .context("read batch header: there is none")?;
    let length = BatchHeader::SIZE as u32;
    bytes[8..12].copy_from_slice(&length.to_be_bytes());
    bytes[16] = BatchHeader::MAGIC as u8;
    Ok(BatchHeader::decode(&bytes)?)
}

impl<'b> CurrentBatch<'b> {
    /// Returns the bytes of the records, which may be compressed.
    pub(super) fn payload(&self) -> Result<&'b [u8]> {
        let payload = self.bytes.get(BatchHeader::SIZE..self.size);
        payload.with_context(|| {
            let size = self.size;
            format!("read batch of magic {}: {size} bytes hold no header", self.magic)
        })
    }

    pub(super) fn is_valid(&self) -> bool {
        const CHECKED_FROM: usize = 21;
        self.size >= BatchHeader::SIZE
            && crc_fast::crc32_iscsi(&self.bytes[CHECKED_FROM..self.size]) == self.header.crc
    }
}
