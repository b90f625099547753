//! Lists a log directory at startup, and classifies its entries by their names. A rename that a
//! crash has interrupted is completed first.
//!
//! Kafka refuses to start if a subdirectory is not named like a partition. Klamm reports and
//! ignores such a subdirectory, for example a file system's `lost+found`.

use std::path::Path;

use protocol::topic::METADATA_TOPIC;

use super::LOCK_FILE;
use super::checkpoints::Checkpoint;
use crate::checkpoint::{
    CleanShutdown, LogInventory, MetaProperties, ScrubCheckpoint, SegmentInventory,
};
use crate::directory_health::PROBE_FILE_NAME;
use crate::disk::{Disk, DiskError, finish_renames};
use crate::names::{PartitionDirectoryName, PartitionDirectoryStage, TopicPartition};

/// The expected entries of a log directory that other crates write: the metadata quorum's bootstrap
/// file, and the cache and snapshot of tiered storage.
const OTHERS: [&str; 3] = ["bootstrap.checkpoint", REMOTE_CACHE_NAME, REMOTE_SNAPSHOT_NAME];
/// The name of the subdirectory for downloads from remote storage. Kafka would refuse to start with
/// any other name.
pub const REMOTE_CACHE_NAME: &str = "remote-log-index-cache";
/// The name of the file that stores the replayed state of the `__remote_log_metadata` topic.
pub const REMOTE_SNAPSHOT_NAME: &str = "klamm-remote-log-snapshot";

/// The partition directories and unrecognized entries of a log directory at startup, grouped by
/// type. The metadata log is omitted. Each list is sorted by name.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Survey {
    /// The live partitions whose logs must be loaded.
    pub partitions: Vec<TopicPartition>,
    /// The partitions that were deleted at startup, because they never had a record and also exist
    /// in another log directory.
    pub superseded: Vec<TopicPartition>,
    /// The `-delete` directories, which hold the files of deleted partitions.
    pub deleted: Vec<String>,
    /// The `-future` directories, which hold the copies of partitions that were being moved here.
    pub future: Vec<String>,
    /// The `-stray` directories that this startup has made of the outdated copies of partitions.
    pub set_aside: Vec<String>,
    /// The unrecognized files and directories, which are left untouched.
    pub ignored: Vec<String>,
}

impl Survey {
    pub(super) async fn of(disk: &dyn Disk, directory: &Path) -> Result<Self, DiskError> {
        let mut survey = Self::default();
        for entry in finish_renames(disk, directory).await? {
            if !entry.is_directory {
                if !is_own_file(&entry.name) {
                    survey.ignored.push(entry.name);
                }
                continue;
            }
            let Some(name) = PartitionDirectoryName::parse(&entry.name) else {
                if !OTHERS.contains(&&*entry.name) {
                    survey.ignored.push(entry.name);
                }
                continue;
            };
            if name.topic_partition.topic.as_str() == METADATA_TOPIC {
                continue;
            }
            match name.stage {
                PartitionDirectoryStage::Live => survey.partitions.push(name.topic_partition),
                PartitionDirectoryStage::Delete(_) => survey.deleted.push(entry.name),
                PartitionDirectoryStage::Future(_) => survey.future.push(entry.name),
                // A partition that was set aside is neither loaded nor deleted.
                PartitionDirectoryStage::Stray(_) => {}
            }
        }
        survey.partitions.sort();
        Ok(survey)
    }
}

fn is_own_file(name: &str) -> bool {
    // Also accept the `.tmp` file that a crash during an atomic file replacement leaves behind.
    let name = name.strip_suffix(".tmp").unwrap_or(name);
    [LOCK_FILE, MetaProperties::FILE_NAME, CleanShutdown::FILE_NAME].contains(&name)
        || [LogInventory::FILE_NAME, SegmentInventory::FILE_NAME].contains(&name)
        || [ScrubCheckpoint::FILE_NAME, PROBE_FILE_NAME].contains(&name)
        || OTHERS.contains(&name)
        || Checkpoint::ALL.iter().any(|file| file.file_name() == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_scrub_checkpoint_belongs_in_a_log_directory() {
        assert!(is_own_file("klamm-scrub-checkpoint"));
        assert!(is_own_file("klamm-scrub-checkpoint.tmp"));
        assert!(!is_own_file("klamm-scrub-checkpoint.old"));
    }
}
