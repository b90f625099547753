//! The content of a log directory, sorted by name.
//!
//! Kafka does not start when there is a directory of another name than a partition's. Here such a
//! directory, for example the `lost+found` of a file system, is left alone and reported.

use std::path::Path;

use protocol::topic::METADATA_TOPIC;

use super::LOCK_FILE;
use super::checkpoints::Checkpoint;
use crate::checkpoint::{
    CleanShutdown, LogInventory, MetaProperties, ScrubCheckpoint, SegmentInventory,
};
use crate::directory_health::PROBE_FILE_NAME;
use crate::disk::{Disk, DiskError};
use crate::names::{PartitionDirectoryName, PartitionDirectoryStage, TopicPartition};

/// Kafka's other names in a log directory, beside partitions and the files written by this crate:
/// the start of a quorum's log, and the indexes of segments in the remote tier.
const OTHERS: [&str; 3] = ["bootstrap.checkpoint", REMOTE_CACHE_NAME, REMOTE_SNAPSHOT_NAME];
/// The directory for downloads from remote storage. Kafka refuses any other name.
pub const REMOTE_CACHE_NAME: &str = "remote-log-index-cache";
/// The file with the replayed state of `__remote_log_metadata`.
pub const REMOTE_SNAPSHOT_NAME: &str = "klamm-remote-log-snapshot";

/// The contents of a log directory. All names are in order.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Survey {
    /// The partitions to load.
    pub partitions: Vec<TopicPartition>,
    /// Partitions that never had a record, removed because another directory has them as well.
    pub superseded: Vec<TopicPartition>,
    /// `-delete` directories: what is left of deleted partitions.
    pub deleted: Vec<String>,
    /// `-future` directories: copies of partitions that were being moved.
    pub future: Vec<String>,
    /// `-stray` directories, left alone.
    pub stray: Vec<String>,
    /// Everything that does not belong in a log directory, left alone.
    pub ignored: Vec<String>,
}

impl Survey {
    pub(super) async fn of(disk: &dyn Disk, directory: &Path) -> Result<Self, DiskError> {
        let mut survey = Self::default();
        for entry in disk.list(directory).await? {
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
                PartitionDirectoryStage::Stray(_) => survey.stray.push(entry.name),
            }
        }
        survey.partitions.sort();
        Ok(survey)
    }
}

fn is_own_file(name: &str) -> bool {
    // What a crash has left of a replacement.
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
