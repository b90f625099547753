//! Reads directories of saved segments one batch at a time, and decides which batches a replay
//! produces: all except markers and the records of transactions that are not known to be committed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{BufReader, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use protocol::compression::Decompressor;
use protocol::ids::Offset;
use protocol::records::{
    BatchHeader, EndTransactionMarker, INFLATED_BYTES_MAX, RecordView, StoredBatch,
    TransactionResult,
};
use storage::names::{LogFileKind, LogFileName};

/// Segments whose batches are intact and do not overlap.
pub(super) struct SavedSegments {
    paths: Vec<PathBuf>,
    /// The base offsets of the batches that are not replayed.
    skipped: BTreeSet<i64>,
    counts: Counts,
    record_bytes_max: usize,
}

/// Numbers of records.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Counts {
    pub(super) replayed: usize,
    pub(super) aborted: usize,
    /// Records of transactions whose marker was not saved.
    pub(super) undecided: usize,
    /// Records with a header key that is not UTF-8, which no producer may send.
    pub(super) invalid_header_keys: usize,
}

/// The batches of all segments, in the order of their offsets.
pub(super) struct Batches<'a> {
    paths: &'a [PathBuf],
    skipped: &'a BTreeSet<i64>,
    file: Option<(&'a Path, BufReader<File>)>,
    next_offset: i64,
    header: Option<BatchHeader>,
    buffer: Vec<u8>,
    decompressor: Decompressor,
}

impl SavedSegments {
    /// Reads every batch once. Fails if a directory has no segment, a batch is damaged, or an
    /// offset was saved twice.
    pub(super) fn open(directories: &[&Path]) -> Result<Self> {
        let mut segments = Vec::new();
        for directory in directories {
            let listed =
                list(directory).with_context(|| format!("list {}", directory.display()))?;
            ensure!(!listed.is_empty(), "{} has no segment files", directory.display());
            segments.extend(listed);
        }
        segments.sort();
        let paths = Vec::from_iter(segments.into_iter().map(|(_, path)| path));
        let (mut skipped, mut counts, mut record_bytes_max) =
            (BTreeSet::new(), Counts::default(), 0);
        // The base offsets and record counts of each producer's open transaction.
        let mut open = BTreeMap::<i64, Vec<(i64, usize)>>::new();
        let none = BTreeSet::new();
        let mut batches = Batches::new(&paths, &none);
        let summary = |view: &RecordView<'_>| {
            let has_invalid_key = view.headers().any(|header| str::from_utf8(header.key).is_err());
            (view.size, EndTransactionMarker::decode(view).ok(), has_invalid_key)
        };
        while let Some(records) = batches.next(summary)? {
            let header = batches.header.expect("a batch was just read");
            record_bytes_max = records.iter().fold(record_bytes_max, |max, it| max.max(it.0));
            counts.invalid_header_keys += records.iter().filter(|it| it.2).count();
            if header.attributes.is_control() {
                skipped.insert(header.base_offset);
                let Some(marker) = records.first().and_then(|it| it.1) else { continue };
                for (base_offset, count) in open.remove(&header.producer_id).unwrap_or_default() {
                    if marker.result == TransactionResult::Commit {
                        counts.replayed += count;
                    } else {
                        counts.aborted += count;
                        skipped.insert(base_offset);
                    }
                }
            } else if header.attributes.is_transactional() {
                let transaction = open.entry(header.producer_id).or_default();
                transaction.push((header.base_offset, records.len()));
            } else {
                counts.replayed += records.len();
            }
        }
        for (base_offset, count) in open.into_values().flatten() {
            counts.undecided += count;
            skipped.insert(base_offset);
        }
        Ok(Self { paths, skipped, counts, record_bytes_max })
    }

    pub(super) const fn counts(&self) -> Counts {
        self.counts
    }

    /// The size of the largest record, uncompressed.
    pub(super) const fn record_bytes_max(&self) -> usize {
        self.record_bytes_max
    }

    pub(super) fn replayed_batches(&self) -> Batches<'_> {
        Batches::new(&self.paths, &self.skipped)
    }
}

impl<'a> Batches<'a> {
    fn new(paths: &'a [PathBuf], skipped: &'a BTreeSet<i64>) -> Self {
        let (buffer, decompressor) = (Vec::new(), Decompressor::new());
        Self { paths, skipped, file: None, next_offset: 0, header: None, buffer, decompressor }
    }

    /// Maps the records of the next batch that is not skipped. Fails if a file cannot be read or a
    /// batch is damaged.
    pub(super) fn next<T>(&mut self, map: impl Fn(&RecordView<'_>) -> T) -> Result<Option<Vec<T>>> {
        while let Some(path) = self.read_batch()? {
            let records = self.decode(&map).with_context(|| format!("read {}", path.display()))?;
            if self.header.is_some_and(|header| !self.skipped.contains(&header.base_offset)) {
                return Ok(Some(records));
            }
        }
        Ok(None)
    }

    fn decode<T>(&mut self, map: impl Fn(&RecordView<'_>) -> T) -> Result<Vec<T>> {
        let batch = StoredBatch::parse(&self.buffer, self.next_offset)?;
        batch.check_crc()?;
        let base_offset = batch.header().base_offset;
        ensure!(base_offset >= self.next_offset, "another segment has offset {base_offset} too");
        (self.header, self.next_offset) = (Some(*batch.header()), batch.header().next_offset());
        let records = batch.records(&mut self.decompressor, INFLATED_BYTES_MAX)?;
        records.map(|record| Ok(map(&record?))).collect()
    }

    /// Fills the buffer with the bytes of the next batch, and returns its file.
    fn read_batch(&mut self) -> Result<Option<&'a Path>> {
        loop {
            if let Some((path, file)) = &mut self.file {
                let read = read_batch(file, &mut self.buffer);
                read.with_context(|| format!("read {}", path.display()))?;
                if !self.buffer.is_empty() {
                    return Ok(Some(*path));
                }
            }
            let Some(path) = self.paths.split_off_first() else { return Ok(None) };
            let file = File::open(path).with_context(|| format!("open {}", path.display()))?;
            self.file = Some((path, BufReader::new(file)));
        }
    }
}

/// Reads as many bytes as the batch announces, or as the file has.
fn read_batch(file: &mut BufReader<File>, buffer: &mut Vec<u8>) -> std::io::Result<()> {
    buffer.clear();
    file.take(BatchHeader::LENGTH_OVERHEAD as u64).read_to_end(buffer)?;
    let length = buffer.last_chunk().map_or(0, |length| u32::from_be_bytes(*length));
    file.take(length.into()).read_to_end(buffer).map(drop)
}

/// The segments of a directory, with their base offsets.
fn list(directory: &Path) -> std::io::Result<Vec<(Offset, PathBuf)>> {
    let mut segments = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name().to_str().and_then(LogFileName::parse);
        if let Some(name) =
            name.filter(|it| *it == LogFileName::live(it.offset, LogFileKind::Records))
        {
            segments.push((name.offset, entry.path()));
        }
    }
    Ok(segments)
}
