//! Checks that the metadata log is where the configuration has it, before a node or a format uses
//! or begins one there. A new metadata log knows no topics, and the broker would set
//! every partition of the node aside.
//!
//! Departure from Kafka: it refuses a metadata log in another log directory too, but begins a new
//! one next to partitions that nothing knows.
//!
//! Invariant: nothing is changed. A directory that cannot be read is left to the caller's own
//! checks, and so are directories that belong to different nodes or clusters.

use std::path::{Path, PathBuf};

use protocol::topic::TopicPartition;
use raft::{OffsetAndEpoch, SnapshotFileKind, SnapshotFileName};
use storage::checkpoint::{MetaProperties, MetaPropertiesVersion};
use storage::directories::read_meta_properties;
use storage::disk::Disk;
use storage::names::{PartitionDirectoryName, PartitionDirectoryStage};
use thiserror::Error;

use super::identity::METADATA_DIRECTORY;

/// Reasons to neither use nor begin a metadata log where the configuration has it.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum LocationError {
    /// Another log directory has the metadata log: `log.dirs` has a new order, or
    /// `metadata.log.dir` has changed.
    #[error(
        "find metadata log in {}: it is in {}, and a new metadata log would contain none of the \
         topics; set metadata.log.dir={}",
        configured.display(),
        found.display(),
        found.display()
    )]
    Elsewhere {
        /// The directory of the configuration.
        configured: PathBuf,
        /// The directory that has the log.
        found: PathBuf,
    },
    /// Two log directories have a metadata log with records.
    #[error(
        "find metadata log in {}: found it, but a second metadata log is in {}; set \
         metadata.log.dir to the directory whose metadata log contains the topics, and move the \
         other {METADATA_DIRECTORY} out of the log directories",
        configured.display(),
        other.display()
    )]
    Two {
        /// The directory of the configuration.
        configured: PathBuf,
        /// The other directory.
        other: PathBuf,
    },
    /// There are partitions, but no metadata log that could know them.
    #[error(
        "find metadata log in {}: there is none, but {} has partitions such as {partition}, which \
         a new metadata log would not contain; perhaps its disk is not mounted, or \
         metadata.log.dir or log.dirs named another directory before; if its disk was replaced, \
         copy {METADATA_DIRECTORY} there from the active controller, or run `klamm storage \
         restore-metadata` if there is no active controller; to start a new cluster, move the \
         partitions elsewhere",
        configured.display(),
        directory.display()
    )]
    Missing {
        /// The directory of the configuration.
        configured: PathBuf,
        /// A log directory with partitions.
        directory: PathBuf,
        /// One of them.
        partition: TopicPartition,
    },
    /// The directory was written by Apache Kafka with ZooKeeper, which had the metadata.
    #[error(
        "use log directory {}: it was written by Apache Kafka with ZooKeeper, which had the \
         metadata of its topics; migrate that cluster to KRaft with Apache Kafka 3.9 first, or \
         name another directory in log.dirs to start a new cluster",
        directory.display()
    )]
    OfZookeeper { directory: PathBuf },
}

/// Content of `__cluster_metadata-0` in a log directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Content {
    Nothing,
    /// The first voters, which formatting writes.
    Voters,
    Records,
}

/// Checks that the metadata log is in `metadata_log_dir`, or in no log directory while there are no
/// partitions either.
///
/// # Errors
/// When it is elsewhere, or missing.
pub async fn check_metadata_location(
    disk: &dyn Disk,
    log_dirs: &[PathBuf],
    metadata_log_dir: &Path,
) -> Result<(), LocationError> {
    let Some(content) = content(disk, metadata_log_dir).await else {
        return Ok(());
    };
    let own = meta_properties(disk, metadata_log_dir).await;
    for other in log_dirs.iter().filter(|path| *path != metadata_log_dir) {
        let meta = meta_properties(disk, other).await;
        if let (Some(own), Some(meta)) = (&own, &meta) {
            let is_of_another = (own.node_id, &own.cluster_id) != (meta.node_id, &meta.cluster_id);
            let is_same_by_another_path =
                own.directory_id.is_some() && own.directory_id == meta.directory_id;
            if is_of_another || is_same_by_another_path {
                return Ok(());
            }
        }
        let found = self::content(disk, other).await;
        let (configured, other) = (metadata_log_dir.to_owned(), other.clone());
        match found {
            Some(found) if found > content => {
                let found = other;
                return Err(LocationError::Elsewhere { configured, found });
            }
            Some(Content::Records) => return Err(LocationError::Two { configured, other }),
            _ => {}
        }
    }
    match content {
        Content::Records => Ok(()),
        Content::Nothing | Content::Voters => {
            check_no_partitions(disk, log_dirs, metadata_log_dir).await
        }
    }
}

/// Whether there are partitions, and neither a metadata log nor initial voters.
pub async fn is_metadata_log_lost(
    disk: &dyn Disk,
    log_dirs: &[PathBuf],
    metadata_log_dir: &Path,
) -> bool {
    content(disk, metadata_log_dir).await == Some(Content::Nothing)
        && matches!(
            check_metadata_location(disk, log_dirs, metadata_log_dir).await,
            Err(LocationError::Missing { .. })
        )
}

async fn check_no_partitions(
    disk: &dyn Disk,
    log_dirs: &[PathBuf],
    metadata_log_dir: &Path,
) -> Result<(), LocationError> {
    for directory in log_dirs {
        let meta = meta_properties(disk, directory).await;
        if meta.is_some_and(|meta| meta.version == MetaPropertiesVersion::Zero) {
            let directory = directory.clone();
            return Err(LocationError::OfZookeeper { directory });
        }
        if let Some(partition) = any_partition(disk, directory).await {
            return Err(LocationError::Missing {
                configured: metadata_log_dir.to_owned(),
                directory: directory.clone(),
                partition,
            });
        }
    }
    Ok(())
}

async fn meta_properties(disk: &dyn Disk, log_dir: &Path) -> Option<MetaProperties> {
    read_meta_properties(disk, log_dir).await.ok().flatten()
}

/// Returns none when it cannot be read.
async fn content(disk: &dyn Disk, log_dir: &Path) -> Option<Content> {
    let entries = disk.list(&log_dir.join(METADATA_DIRECTORY)).await;
    let entries = storage::disk::if_there(entries).ok()?.unwrap_or_default();
    let contents = entries.iter().map(|entry| {
        let snapshot = entry.name.parse::<SnapshotFileName>().ok();
        match snapshot.filter(|name| name.kind == SnapshotFileKind::Complete) {
            Some(name) if name.id == OffsetAndEpoch::BOOTSTRAP => Content::Voters,
            Some(_) => Content::Records,
            None if entry.name.ends_with(".log") && entry.size > 0 => Content::Records,
            None => Content::Nothing,
        }
    });
    Some(contents.max().unwrap_or(Content::Nothing))
}

async fn any_partition(disk: &dyn Disk, log_dir: &Path) -> Option<TopicPartition> {
    let entries = disk.list(log_dir).await.ok()?;
    let directories = entries.iter().filter(|entry| entry.is_directory);
    let names = directories.filter_map(|entry| PartitionDirectoryName::parse(&entry.name));
    let mut live = names.filter(|name| {
        name.stage == PartitionDirectoryStage::Live
            && name.topic_partition.to_string() != METADATA_DIRECTORY
    });
    live.next().map(|name| name.topic_partition)
}
