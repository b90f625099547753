//! Resolves partitions that exist in more than one log directory at startup.
//!
//! While a log directory is missing from the configuration, its partitions are recreated empty in
//! another directory. When the directory returns, a copy that never had a record is deleted.
//!
//! While a directory has failed, a reassignment can also give the node one of that directory's
//! partitions again. If the cluster metadata names the directory of the current replica, any other
//! copy is renamed to a `-stray` name and kept. Otherwise only the operator can choose between two
//! copies with records, so the node changes nothing and refuses to start.
//!
//! Partitions with the same name but different topic IDs are not duplicates. They occur if a topic
//! was deleted and recreated while a directory was offline. The first metadata image determines
//! which of them is a stray, that is, no longer assigned to this node.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::Uuid;
use protocol::ids::Offset;

use super::load::ReplicatedLogs;
use super::survey::Survey;
use super::{LogDirectory, incomplete};
use crate::checkpoint::{self, PartitionMetadata};
use crate::disk::{Disk, DiskError};
use crate::leader_epochs::LeaderEpochs;
use crate::names::{
    LogFileKind, LogFileName, LogFileStage, PartitionDirectoryName, PartitionDirectoryStage,
    TopicPartition,
};

/// A partition that has, or had, records in two log directories.
#[derive(Debug, Clone)]
pub struct Duplicate {
    /// The partition that exists in both log directories.
    pub topic_partition: TopicPartition,
    /// The log directory that comes first in the configuration.
    pub first: PathBuf,
    /// The log directory that comes later in the configuration.
    pub second: PathBuf,
}

impl fmt::Display for Duplicate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (first, second) = (self.first.display(), self.second.display());
        write!(formatter, "{} is in {first} and in {second}", self.topic_partition)
    }
}

/// One copy of a duplicated partition, with the facts that are known before its log is opened.
struct Found {
    /// The index of the copy's log directory in the `surveys` argument of `settle`.
    index: usize,
    /// The topic ID from `partition.metadata`, or `None` if that file is missing or unreadable.
    topic_id: Option<Uuid>,
    is_unused: bool,
    /// True if the cluster metadata assigns the replica to this copy's log directory.
    is_assigned: bool,
}

/// Removes each copy of a partition that another copy supersedes. If any partition has two copies
/// of which neither supersedes the other, changes nothing and returns all such partitions.
pub(super) async fn settle(
    disk: &dyn Disk,
    surveys: &mut [(Arc<LogDirectory>, Survey)],
    replicas: ReplicatedLogs<'_>,
    now_ms: i64,
) -> Vec<Duplicate> {
    let mut places: BTreeMap<TopicPartition, Vec<usize>> = BTreeMap::new();
    for (index, (_, survey)) in surveys.iter().enumerate() {
        for topic_partition in &survey.partitions {
            places.entry(topic_partition.clone()).or_default().push(index);
        }
    }
    places.retain(|_, directories| directories.len() > 1);
    let mut duplicates = Vec::new();
    let mut superseded = Vec::new();
    for (topic_partition, directories) in places {
        let mut found = Vec::new();
        let assigned = replicas(&topic_partition).and_then(|replica| replica.directory);
        for index in directories {
            let path = surveys[index].0.path().join(topic_partition.to_string());
            let topic_id = topic_id_in(disk, &path).await;
            let (is_unused, is_assigned) = (
                is_unused(disk, &path).await,
                assigned.is_some() && assigned == surveys[index].0.id(),
            );
            found.push(Found { index, topic_id, is_unused, is_assigned });
        }
        found.sort_by_key(|found| (found.is_unused, !found.is_assigned));
        let mut kept: Vec<Found> = Vec::new();
        for next in found {
            match kept.iter().find(|other| may_be_same(other.topic_id, next.topic_id)) {
                None => kept.push(next),
                Some(other) if next.is_unused || other.is_assigned => {
                    superseded.push((next, topic_partition.clone()));
                }
                Some(other) => duplicates.push(Duplicate {
                    topic_partition: topic_partition.clone(),
                    first: surveys[other.index].0.path().to_owned(),
                    second: surveys[next.index].0.path().to_owned(),
                }),
            }
        }
    }
    if duplicates.is_empty() {
        for (found, topic_partition) in superseded {
            let (directory, survey) = &mut surveys[found.index];
            let stray_name = (!found.is_unused).then(|| stray_name(&topic_partition, now_ms));
            // Ignore a failed removal. It takes the log directory offline, so its partitions are
            // not loaded.
            let removed = remove(disk, directory.path(), &topic_partition, stray_name.as_deref());
            let _ = directory.note(removed.await);
            survey.partitions.retain(|other| *other != topic_partition);
            match stray_name {
                Some(name) => survey.set_aside.push(name),
                None => survey.superseded.push(topic_partition),
            }
        }
    }
    duplicates
}

/// The loader has no source of randomness. The time is unique enough, because a startup sets aside
/// at most one copy of a partition in each log directory.
fn stray_name(topic_partition: &TopicPartition, now_ms: i64) -> String {
    let stage = PartitionDirectoryStage::Stray(Uuid::from_u128(now_ms.unsigned_abs().into()));
    PartitionDirectoryName { topic_partition: topic_partition.clone(), stage }.to_string()
}

fn may_be_same(one: Option<Uuid>, other: Option<Uuid>) -> bool {
    one.is_none() || other.is_none() || one == other
}

/// Returns the topic ID from a partition directory's `partition.metadata`, or `None` if that file
/// is missing or unreadable.
async fn topic_id_in(disk: &dyn Disk, path: &Path) -> Option<Uuid> {
    let metadata = checkpoint::load(disk, &path.join(PartitionMetadata::FILE_NAME)).await;
    let metadata: Option<PartitionMetadata> = metadata.ok()?;
    metadata.map(|metadata| metadata.topic_id)
}

/// Returns true if a partition directory contains only the files of an empty log that starts and
/// ends at offset 0.
async fn is_unused(disk: &dyn Disk, path: &Path) -> bool {
    let Ok(entries) = disk.list(path).await else {
        return false;
    };
    entries.iter().all(|entry| match LogFileName::parse(&entry.name) {
        Some(name) => {
            let is_empty = name.kind != LogFileKind::Records || entry.size == 0;
            name.offset == Offset::ZERO && name.stage == LogFileStage::Live && is_empty
        }
        None if crate::log::is_epoch_marker(&entry.name) => true,
        None => {
            // Also accept the `.tmp` file that a crash during an atomic file replacement leaves
            // behind.
            let name = entry.name.strip_suffix(".tmp").unwrap_or(&entry.name);
            [PartitionMetadata::FILE_NAME, LeaderEpochs::FILE_NAME, incomplete::FILE_NAME]
                .contains(&name)
        }
    })
}

/// Renames a partition's directory to `stray_name`, or deletes the directory if there is no name.
async fn remove(
    disk: &dyn Disk,
    directory: &Path,
    topic_partition: &TopicPartition,
    stray_name: Option<&str>,
) -> Result<(), DiskError> {
    let path = directory.join(topic_partition.to_string());
    match stray_name {
        Some(name) => crate::disk::rename_directory(disk, &path, &directory.join(name)).await?,
        None => disk.remove_directory(&path).await?,
    }
    disk.sync_directory(directory).await
}
