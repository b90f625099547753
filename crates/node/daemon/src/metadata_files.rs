//! Reads the cluster metadata from a snapshot, a log segment, or a directory that has both.
//!
//! This module only reads files and takes no lock, so a node may be running on the same files.
//! Kafka's metadata shell locks the directory, so that shell and a node cannot run at the same
//! time.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Context, Result, bail};
use context::metadata_records::{read_snapshot, replay_batch};
use metadata::image::MetadataReader;
use process::failure::is_io_error;
use protocol::ids::Offset;
use protocol::records::{BatchError, Batches};
use quorum::METADATA_DIRECTORY;
use raft::{Snapshot, SnapshotFileKind, SnapshotFileName, read_batches};
use storage::names::{LogFileKind, LogFileName, LogFileStage};

/// The number of attempts when files disappear while they are read.
const ATTEMPTS_MAX: usize = 10;

/// The handling of a record that contradicts earlier records, as can happen if records are missing.
#[derive(Debug, Clone, Copy)]
pub enum Contradictions {
    /// Skips the record with a warning.
    Skip,
    /// Fails, as a node does.
    Fail,
}

/// Replays the records of one file.
///
/// # Errors
/// Fails if the file cannot be read, or does not contain metadata batches.
pub fn of_file(path: &Path) -> Result<MetadataReader> {
    let bytes = fs::read(path).with_context(|| format!("read {}", path.display()))?;
    let mut reader = MetadataReader::default();
    replay(path, &bytes, Offset::ZERO, &mut reader, Contradictions::Skip)?;
    Ok(reader)
}

/// Replays the newest snapshot and all later records, including uncommitted records. `path` is
/// either a log directory or the directory of the metadata log itself.
///
/// # Errors
/// Fails if a file cannot be read, or the directory has no metadata log.
pub fn of_directory(path: &Path, contradictions: Contradictions) -> Result<MetadataReader> {
    let below = path.join(METADATA_DIRECTORY);
    let directory = if below.is_dir() { &below } else { path };
    let mut attempt = 1;
    loop {
        match of_log(directory, contradictions) {
            // A running node has taken a snapshot, and deleted the files that the snapshot covers.
            Err(error)
                if is_io_error(&error, io::ErrorKind::NotFound) && attempt < ATTEMPTS_MAX =>
            {
                attempt += 1
            }
            outcome => return outcome,
        }
    }
}

fn of_log(directory: &Path, contradictions: Contradictions) -> Result<MetadataReader> {
    let (mut snapshots, mut segments) = (Vec::new(), Vec::new());
    let reading = || format!("read {}", directory.display());
    for entry in fs::read_dir(directory).with_context(reading)? {
        let path = entry.with_context(reading)?.path();
        let name = path.file_name().and_then(OsStr::to_str).unwrap_or_default();
        if let Ok(name) = name.parse::<SnapshotFileName>() {
            if name.kind == SnapshotFileKind::Complete {
                snapshots.push((name.id, path));
            }
        } else if let Some(name) = LogFileName::parse(name)
            && (name.kind, name.stage) == (LogFileKind::Records, LogFileStage::Live)
        {
            segments.push((name.offset, path));
        }
    }
    if snapshots.is_empty() && segments.is_empty() {
        bail!("read {}: there is no metadata log", directory.display());
    }
    let mut reader = MetadataReader::default();
    let mut start = Offset::ZERO;
    if let Some((id, path)) = snapshots.into_iter().max_by_key(|(id, _)| *id) {
        let reading = || format!("read {}", path.display());
        let bytes = fs::read(&path).with_context(reading)?;
        let snapshot = Snapshot::decode(id, &bytes).with_context(reading)?;
        reader = read_snapshot(&snapshot)?;
        start = id.offset;
    }
    for path in behind(segments, start) {
        let bytes = fs::read(&path).with_context(|| format!("read {}", path.display()))?;
        replay(&path, &bytes, start, &mut reader, contradictions)?;
    }
    Ok(reader)
}

/// Returns the segments that have records at or after `start`, in the order of their offsets.
fn behind(mut segments: Vec<(Offset, PathBuf)>, start: Offset) -> Vec<PathBuf> {
    segments.sort_unstable();
    let first = segments.partition_point(|(base_offset, _)| *base_offset <= start);
    let segments = segments.into_iter().skip(first.saturating_sub(1));
    segments.map(|(_, path)| path).collect()
}

/// Replays the batches at or after the offset `start`.
fn replay(
    path: &Path,
    bytes: &[u8],
    start: Offset,
    reader: &mut MetadataReader,
    contradictions: Contradictions,
) -> Result<()> {
    let reading = || format!("read {}", path.display());
    for batch in Batches::new(bytes) {
        let batch = match batch {
            Ok(batch) => batch,
            // An append is in progress, or the file is preallocated.
            Err(BatchError::Truncated { .. } | BatchError::ZeroFilled(_)) => return Ok(()),
            Err(error) => return Err(error).with_context(reading),
        };
        if batch.header().base_offset < start.0 {
            continue;
        }
        for batch in read_batches(batch.bytes()).with_context(reading)? {
            let replayed = replay_batch(&batch, |record, provenance| {
                match (reader.replay(record, provenance), contradictions) {
                    (Err(error), Contradictions::Skip) => {
                        terminal::warn(format_args!("skip offset {}: {error}", provenance.offset));
                        Ok(())
                    }
                    (replayed, _) => replayed,
                }
            });
            replayed?;
        }
    }
    Ok(())
}
