//! Verifies the files of a partition without changing them: batches, and what can be made again
//! from them (indexes, leader epochs, producer snapshots, aborted transactions).
//!
//! Not the job of this module: which partitions there are, and mending. What a sound batch is, and
//! what producers and indexes follow from batches, is what the loading of a log goes by, too.
//!
//! A node may be at work on the files. What it has written last need not be whole yet, nor told of
//! in the other files; that is no fault. When segments come and go meanwhile, all begins again.
//!
//! Invariants:
//! - Files are opened for reading only.
//! - Each batch is read once, unless the log changes under the reader.

mod fault;
mod producers;
mod walk;

use std::path::{Path, PathBuf};

use protocol::ids::Offset;

use crate::disk::{Disk, DiskError, DiskErrorKind};
use crate::names::{LogFileKind, LogFileName, LogFileStage};

pub use fault::{Fault, Finding};

/// Attempts at reading a log that changes all the time.
const ATTEMPTS_MAX: usize = 5;

/// Arguments for verifying the files of a partition.
#[derive(Debug, Clone)]
pub struct VerifyOptions {
    /// The partition's directory.
    pub directory: PathBuf,
    /// From the checkpoint; 0 if it has none for this partition.
    pub log_start_offset: Offset,
    /// From the checkpoint: everything below is on the disk. 0 if it has none for this partition.
    pub recovery_point: Offset,
    /// Whether the log directory was closed. If not, a node is at work on it, or has crashed.
    pub clean_stop: bool,
    /// Whether offsets may be missing because the log was compacted.
    pub is_compacted: bool,
}

/// Content and faults of the files of a partition.
#[derive(Debug, Clone)]
pub struct Verified {
    /// The number of segments.
    pub segment_count: usize,
    /// The number of batches read.
    pub batch_count: u64,
    /// The bytes of the segments.
    pub size_bytes: u64,
    /// So many bytes at the end are no whole batch yet: an append is under way, or was when the
    /// node died. The next start cuts them off.
    pub unfinished_bytes: u64,
    /// The faults, in the order of segments.
    pub findings: Vec<Finding>,
}

/// Reads all files of a partition; none if there is no such directory any more.
///
/// # Errors
/// When the disk fails.
pub async fn verify(
    disk: &dyn Disk,
    options: &VerifyOptions,
) -> Result<Option<Verified>, DiskError> {
    let mut attempt = 1;
    loop {
        let Some(before) = Files::list(disk, &options.directory).await? else {
            return Ok(None);
        };
        let verified = walk::verify(disk, options, &before).await;
        let is_good = verified.as_ref().is_ok_and(|verified| verified.findings.is_empty());
        if is_good || attempt == ATTEMPTS_MAX {
            return verified.map(Some);
        }
        // What looks like a fault may be the work of a node.
        match Files::list(disk, &options.directory).await? {
            None => return Ok(None),
            Some(after) if after.continues(&before) => match verified {
                Err(error) if error.kind() == DiskErrorKind::NotFound => {}
                verified => return verified.map(Some),
            },
            Some(_) => {}
        }
        attempt += 1;
    }
}

/// The files in use.
struct Files {
    /// The segments with the sizes of their logs, ascending.
    segments: Vec<(Offset, u64)>,
    /// The producer snapshots, ascending.
    snapshots: Vec<Offset>,
}

impl Files {
    /// None if there is no such directory.
    async fn list(disk: &dyn Disk, directory: &Path) -> Result<Option<Self>, DiskError> {
        let Some(entries) = crate::disk::if_there(disk.list(directory).await)? else {
            return Ok(None);
        };
        let mut files = Self { segments: Vec::new(), snapshots: Vec::new() };
        // Names are in order, and so are the offsets in them.
        for entry in entries {
            match LogFileName::parse(&entry.name) {
                Some(name) if name.stage != LogFileStage::Live => {}
                Some(name) if name.kind == LogFileKind::Records => {
                    files.segments.push((name.offset, entry.size));
                }
                Some(name) if name.kind == LogFileKind::ProducerSnapshot => {
                    files.snapshots.push(name.offset);
                }
                _ => {}
            }
        }
        Ok(Some(files))
    }

    /// Whether nothing but appends has happened since.
    fn continues(&self, before: &Self) -> bool {
        let Some(((last_offset, last_size), full)) = before.segments.split_last() else {
            return true;
        };
        let (same, rest) = self.segments.split_at_checked(full.len()).unwrap_or_default();
        let next = rest.first();
        same == full
            && next.is_some_and(|(offset, size)| offset == last_offset && size >= last_size)
    }
}
