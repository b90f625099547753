//! The records with which the first controller of a cluster begins its metadata.
//!
//! They are in `bootstrap.checkpoint` in every log directory, in the format of a snapshot. Kafka
//! 4.4 writes them into the first snapshot of the metadata log instead, where earlier releases do
//! not look for them, and reads both.

use std::path::{Path, PathBuf};

use raft::{OffsetAndEpoch, SnapshotBuilder, SnapshotError, SnapshotStart};
use storage::disk::{self, Disk, DiskError};
use thiserror::Error;

use super::identity::METADATA_DIRECTORY;
use super::stored_log::StoredLog;
use crate::snapshot_files::{self, SnapshotFileError};
use crate::snapshot_reader;

pub const BOOTSTRAP_FILE: &str = "bootstrap.checkpoint";

/// Reasons why the bootstrap records were not read.
#[derive(Debug, Clone, Error)]
pub enum BootstrapError {
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotFileError),
    /// `bootstrap.checkpoint` of a cluster that has metadata.
    #[error(
        "read {}: {source}; the cluster is already bootstrapped and does not need the file any \
         more: remove it",
        path.display()
    )]
    Spent { path: PathBuf, source: SnapshotError },
    /// `bootstrap.checkpoint` of a cluster that is still to begin.
    #[error(
        "read {}: {source}; the cluster has no metadata yet and is bootstrapped from this file: \
         remove meta.properties beside it and format the log directory again, which writes both",
        path.display()
    )]
    Needed { path: PathBuf, source: SnapshotError },
}

/// Reads the bootstrap records of a log directory, each in its frame; none if it has no file with
/// them.
///
/// # Errors
/// When the disk fails or the file is malformed.
pub async fn read_bootstrap(
    disk: &dyn Disk,
    log_dir: &Path,
) -> Result<Option<Vec<Vec<u8>>>, BootstrapError> {
    let path = log_dir.join(BOOTSTRAP_FILE);
    match snapshot_reader::read_whole(disk, &path, OffsetAndEpoch::BOOTSTRAP).await {
        Ok(snapshot) => Ok(Some(snapshot.records)),
        Err(SnapshotFileError::NotFound { .. }) => read_first_snapshot(disk, log_dir).await,
        Err(SnapshotFileError::Malformed { path, source }) => {
            match StoredLog::read(disk, log_dir).await?.has_metadata {
                true => Err(BootstrapError::Spent { path, source }),
                false => Err(BootstrapError::Needed { path, source }),
            }
        }
        Err(error) => Err(error.into()),
    }
}

/// The records of the snapshot that the metadata log was formatted with. A cluster that has begun
/// does without a damaged one.
async fn read_first_snapshot(
    disk: &dyn Disk,
    log_dir: &Path,
) -> Result<Option<Vec<Vec<u8>>>, BootstrapError> {
    let id = OffsetAndEpoch::BOOTSTRAP;
    let path = snapshot_files::path(&log_dir.join(METADATA_DIRECTORY), id);
    match snapshot_reader::read_whole(disk, &path, id).await {
        Ok(snapshot) => Ok(Some(snapshot.records).filter(|records| !records.is_empty())),
        Err(SnapshotFileError::NotFound { .. }) => Ok(None),
        Err(SnapshotFileError::Malformed { .. })
            if StoredLog::read(disk, log_dir).await?.has_metadata =>
        {
            Ok(None)
        }
        Err(error) => Err(error.into()),
    }
}

/// Makes the files of a log directory that can have SCRAM credentials and passwords private. Kafka
/// and earlier releases create them readable by all users.
///
/// # Errors
/// The first failure, such as a file that belongs to another user. All files are tried.
pub async fn make_metadata_private(disk: &dyn Disk, log_dir: &Path) -> Result<(), DiskError> {
    let bootstrap = log_dir.join(BOOTSTRAP_FILE);
    let temporary = disk::with_suffix(&bootstrap, ".tmp");
    let mut result = Ok(());
    for path in [log_dir.join(METADATA_DIRECTORY), bootstrap, temporary] {
        result = result.and(disk::if_there(disk.make_private(&path).await).map(drop));
    }
    result
}

/// Writes the bootstrap records of a log directory, durably. They may have SCRAM credentials.
pub(crate) async fn write_bootstrap(
    disk: &dyn Disk,
    log_dir: &Path,
    records: &[Vec<u8>],
    now_ms: i64,
) -> Result<(), SnapshotFileError> {
    let start = SnapshotStart {
        id: OffsetAndEpoch::BOOTSTRAP,
        last_contained_log_timestamp_ms: 0,
        voters: None,
    };
    let (mut builder, mut bytes) = SnapshotBuilder::begin(start, now_ms)?;
    for record in records {
        bytes.extend(builder.push(record, now_ms)?.unwrap_or_default());
    }
    bytes.extend(builder.finish(now_ms)?);
    // Otherwise than a snapshot it stays writable.
    let path = log_dir.join(BOOTSTRAP_FILE);
    Ok(disk::replace_private(disk, &path, &bytes).await?)
}
