//! Verifies the snapshots of the metadata log, and the bootstrap records of a new cluster. Both
//! consist of batches that are stored outside the log's segments.

use std::path::Path;

use anyhow::Result;
use quorum::{METADATA_DIRECTORY, read_bootstrap};
use raft::{Snapshot, SnapshotFileKind, SnapshotFileName};
use storage::disk::{self, Disk};

use super::report::Report;

/// The size limit of a snapshot, which exceeds the metadata of any cluster.
const SIZE_MAX: usize = 2 << 30;

/// Checks the snapshots and bootstrap records in a log directory. Most directories have none.
/// Returns an error only if the disk fails.
pub(super) async fn verify(disk: &dyn Disk, log_dir: &Path, report: &mut Report) -> Result<()> {
    if let Err(error) = read_bootstrap(disk, log_dir).await {
        report.add_fault(log_dir.display().to_string(), error.to_string(), true);
    }
    let directory = log_dir.join(METADATA_DIRECTORY);
    let entries = disk::if_there(disk.list(&directory).await)?;
    for entry in entries.unwrap_or_default() {
        let Ok(name) = entry.name.parse::<SnapshotFileName>() else {
            continue;
        };
        let path = directory.join(&entry.name);
        // A running node may have deleted the snapshot since the directory was listed.
        let bytes = match name.kind {
            SnapshotFileKind::Complete => disk::read_whole(disk, &path, SIZE_MAX).await?,
            SnapshotFileKind::Partial | SnapshotFileKind::Deleted => None,
        };
        let Some(bytes) = bytes else { continue };
        if let Err(error) = Snapshot::decode(name.id, &bytes) {
            report.add_fault(path.display().to_string(), error.to_string(), true);
        }
    }
    Ok(())
}
