//! Deletes partitions. The partition's directory is durably renamed to a `-delete` name, and
//! removed after a delay. A stray partition, which the cluster metadata does not assign to this
//! node, is renamed to a `-stray` name and kept.
//!
//! A partition in an offline log directory is also removed from the partition table, so that a
//! topic with the same name can be created again. The next startup finds its files as a stray.
//!
//! A crash during the removal can leave part of a `-delete` directory, or bring back a removed one.
//! The next startup finds that directory and removes it again.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard};

use protocol::Uuid;
use protocol::sync::lock;

use super::bounded::Work;
use super::{DirectoryOffline, LogDirectories, LogDirectory, PartitionLog};
use crate::disk::{DiskError, if_there};
use crate::log::LogError;
use crate::names::{PartitionDirectoryName, PartitionDirectoryStage, TopicPartition};

/// The backoff before a removal is retried that has failed because a reader has a file open.
const BUSY_BACKOFF_MS: i64 = 10_000;

/// A `-delete` partition directory that is scheduled for removal at `due_ms`.
#[derive(Debug)]
pub(super) struct Deletion {
    pub(super) path: PathBuf,
    pub(super) directory: Arc<LogDirectory>,
    pub(super) due_ms: i64,
}

/// The result of one call of [`LogDirectories::remove_due`].
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Removed {
    /// The number of directories of deleted partitions that were removed.
    pub directories: usize,
    /// The time at which the next removal of a deleted partition or segment is due in this log
    /// directory, or `None` if no pending removal was found.
    pub next_due_ms: Option<i64>,
}

/// An error in deleting a partition.
#[derive(Debug, Clone, thiserror::Error)]
pub enum DeleteError {
    /// The node is shutting down, or the partition has already been deleted.
    #[error("delete partition {topic_partition}: it is not hosted on this broker")]
    NotServed {
        /// The partition that could not be deleted.
        topic_partition: TopicPartition,
    },
    /// The partition's log directory was already offline.
    #[error(transparent)]
    Offline(#[from] DirectoryOffline),
    /// The partition's log directory failed during the deletion.
    #[error("delete partition {topic_partition}: {source}")]
    Log {
        /// The partition that could not be deleted.
        topic_partition: TopicPartition,
        source: LogError,
    },
}

impl LogDirectories {
    /// Deletes a partition. The partition stops being served immediately, and its files are removed
    /// after the file deletion delay. `unique` becomes part of the `-delete` directory's name.
    ///
    /// # Errors
    /// When the node is shutting down, the partition does not exist, or its log directory is
    /// offline or fails. In the last case, the partition still stops being served, and the next
    /// startup may find its files as a partition that is not assigned to this node.
    pub async fn delete(
        &self,
        partition: &Arc<PartitionLog>,
        unique: Uuid,
        now_ms: i64,
    ) -> Result<(), DeleteError> {
        let stage = PartitionDirectoryStage::Delete(unique);
        let path = self.take_away(partition, stage, now_ms).await?;
        let directory = partition.directory();
        // Ignore errors, because the removal reports a failed disk and keeps the saved records.
        let _ = self.delete_kept(&path).await;
        self.remove_later(path, directory, now_ms);
        Ok(())
    }

    /// Deletes a replica whose partition continues on other nodes. Unlike [`Self::delete`], this
    /// keeps the saved records that may exist nowhere else (see [`Self::left_behind`]).
    ///
    /// # Errors
    /// As [`Self::delete`].
    pub async fn delete_reassigned(
        &self,
        partition: &Arc<PartitionLog>,
        unique: Uuid,
        now_ms: i64,
    ) -> Result<(), DeleteError> {
        let stage = PartitionDirectoryStage::Delete(unique);
        let path = self.take_away(partition, stage, now_ms).await?;
        self.leave(path, partition.directory(), now_ms).await;
        Ok(())
    }

    /// Stops serving a partition that the cluster metadata does not assign to this node. As in
    /// Kafka, its files are kept in a `-stray` directory until an operator removes them. `unique`
    /// becomes part of that directory's name.
    ///
    /// # Errors
    /// When the node is shutting down, the partition does not exist, or its log directory is
    /// offline or fails. In the last case, the partition still stops being served, and the next
    /// startup may find the partition again.
    pub async fn set_aside(
        &self,
        partition: &Arc<PartitionLog>,
        unique: Uuid,
        now_ms: i64,
    ) -> Result<(), DeleteError> {
        let stage = PartitionDirectoryStage::Stray(unique);
        self.take_away(partition, stage, now_ms).await?;
        partition.directory().has_new_stray.notify_one();
        Ok(())
    }

    /// Schedules the removal of the partition directory at `path` after the current file deletion
    /// delay.
    pub(super) fn remove_later(&self, path: PathBuf, directory: Arc<LogDirectory>, now_ms: i64) {
        let delay_ms = self.file_delete_delay_ms.load(Ordering::Relaxed);
        self.deletions().push(Deletion {
            path,
            directory,
            due_ms: now_ms.saturating_add(delay_ms),
        });
    }

    /// Removes the files of the deleted partitions and deleted segments in `directory` whose
    /// deletion delay has passed. A failure to remove a partition's files takes the log directory
    /// offline.
    pub async fn remove_due(&self, directory: &Arc<LogDirectory>, now_ms: i64) -> Removed {
        let mut removed = Removed::default();
        let is_here = |deletion: &Deletion| Arc::ptr_eq(&deletion.directory, directory);
        let is_due = |deletion: &mut Deletion| is_here(deletion) && deletion.due_ms <= now_ms;
        let due: Vec<_> = self.deletions().extract_if(.., is_due).collect();
        // If the log directory is offline, drop its due removals. The next startup finds the
        // `-delete` directories again.
        for deletion in due {
            if !directory.is_online() {
                break;
            }
            match self.remove_unless_kept(&deletion).await {
                Err(error) if error.is_busy() => {
                    let due_ms = now_ms.saturating_add(BUSY_BACKOFF_MS);
                    self.deletions().push(Deletion { due_ms, ..deletion });
                }
                outcome => removed.directories += usize::from(directory.note(outcome).is_ok()),
            }
        }
        let waiting = self.deletions().iter().filter(|it| is_here(it)).map(|it| it.due_ms).min();
        // Save the segment inventory and log start offsets before removing segment files. Until
        // then, only the `.deleted` files prove that the segments were deleted and not lost.
        self.checkpoint_log_start_offsets_in(directory).await;
        let delete = |partition: Arc<PartitionLog>| -> Work<'_, _> {
            Box::pin(async move { partition.log().delete_due(now_ms).await })
        };
        let of_logs = self.sweep(self.partitions_in(directory), &delete).await;
        let of_logs = of_logs.outputs.into_iter().flatten().min();
        removed.next_due_ms = waiting.into_iter().chain(of_logs).min();
        removed
    }

    /// Renames a partition's directory for `stage`, and returns the new path. Removes the partition
    /// from the partition table even if the rename fails.
    async fn take_away(
        &self,
        partition: &Arc<PartitionLog>,
        stage: PartitionDirectoryStage,
        now_ms: i64,
    ) -> Result<PathBuf, DeleteError> {
        let lifecycle = self.lifecycle.read().await;
        let topic_partition = partition.topic_partition().clone();
        let id = partition.topic_id_partition();
        let _reservation = self.reservations.reserve(&topic_partition, id).await;
        if lifecycle.is_closed || !self.table().has(partition) {
            return Err(DeleteError::NotServed { topic_partition });
        }
        // Discard any future replica first. After a crash, a future replica without its log could
        // be promoted to be the log.
        self.discard_copy(partition, now_ms).await;
        let renamed = self.rename_away(partition, stage).await;
        self.table_mut().remove(partition);
        renamed
    }

    /// Removes a partition of a deleted topic from the partition table without touching its files,
    /// so that a new topic can use the name. The partition's log directory is offline, and the
    /// caller holds the partition's reservation.
    pub(super) async fn forget(&self, partition: &Arc<PartitionLog>, now_ms: i64) {
        self.discard_copy(partition, now_ms).await;
        self.table_mut().remove(partition);
    }

    async fn discard_copy(&self, partition: &PartitionLog, now_ms: i64) {
        let id = partition.topic_id_partition();
        if let Some(copy) = id.and_then(|id| self.copy_of(id)) {
            // Ignore errors. If the future replica's directory fails, the next startup finds a
            // future replica of a deleted topic and sets it aside.
            let _ = self.discard(&copy, now_ms).await;
        }
    }

    async fn rename_away(
        &self,
        partition: &PartitionLog,
        stage: PartitionDirectoryStage,
    ) -> Result<PathBuf, DeleteError> {
        let directory = partition.directory();
        directory.check_online()?;
        let topic_partition = partition.topic_partition().clone();
        let name = PartitionDirectoryName { topic_partition: topic_partition.clone(), stage };
        let path = directory.path().join(name.to_string());
        let renamed = async {
            // Remove any directory that already has the target name. A crash may have undone an
            // earlier removal.
            self.remove_if_there(&path).await?;
            partition.log().retire(&path).await?;
            let disk = self.disk.as_ref();
            Ok(directory.names.sync(disk, directory.path()).await?)
        };
        renamed.await.map_err(|source| {
            directory.fail(&path, LogError::clone(&source));
            DeleteError::Log { topic_partition, source }
        })?;
        Ok(path)
    }

    async fn remove_if_there(&self, path: &Path) -> Result<(), DiskError> {
        if_there(self.disk.remove_directory(path).await).map(drop)
    }

    pub(super) fn deletions(&self) -> MutexGuard<'_, Vec<Deletion>> {
        lock(&self.deletions)
    }
}
