//! Moves a partition to another log directory of the same node (KIP-113). A copy of the log (the
//! future replica) in a `-future` directory catches up with the log, and then replaces it. The
//! diagram shows the directory names while partition `t-0` moves from log directory `d1` to `d2`.
//!
//! ```text
//! d1/t-0                 d1/t-0                d1/t-0.{id}-delete    d1/t-0.{id}-delete
//!              ──begin─>                ──a──>                 ──b──>
//!                        d2/t-0.{id}-future    d2/t-0.{id}-future    d2/t-0
//! ```
//!
//! The whole copy is durable before rename (a), and each rename is durable before the next. If
//! startup finds both the copy and the log, the move continues. After a crash between (a) and (b),
//! startup finds only the copy, and the copy becomes the log (see [`Orphan`] for the exceptions).
//! Kafka renames in the opposite order, so a crash in between leaves two logs for the operator to
//! resolve. Deleting a partition removes its copy first, so that the copy cannot resurrect the
//! partition.
//!
//! The caller decides which partitions move, and throttles the copying.
//!
//! Invariants:
//! - A partition has at most one copy, and the copy is in a different log directory than the log.
//! - Appends to the log are blocked from the final catch-up until the copy has replaced the log.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use protocol::{ErrorCode, Uuid};

use super::checkpoints::Checkpoint;
use super::create::is_name_of_directory;
use super::{
    CreateError, DirectoryOffline, HighWatermarks, LogDirectories, LogDirectory, NewPartition,
    PartitionLog, TopicIdPartition,
};
use crate::disk::rename_directory;
use crate::log::{AppendError, Copied, LogError, LogPlace};
use crate::names::{PartitionDirectoryName, PartitionDirectoryStage, TopicPartition};

/// The unflushed size above which the copy of a moving partition is flushed. This keeps the final
/// flush short, during which appends are blocked.
const UNFLUSHED_BYTES_MAX: u64 = 32 << 20;
/// The approximate limit of the bytes copied per step in the final phase of a move, while appends
/// are blocked.
const LAST_COPY_BYTES: usize = 1 << 20;

/// An error in starting, continuing or finishing the move of a partition to another log directory.
#[derive(Debug, Clone, thiserror::Error)]
pub enum MoveError {
    /// The node is shutting down, or the partition or its future replica no longer exists.
    #[error(
        "move partition {topic_partition}: it is not hosted on this broker, or not being moved"
    )]
    NotServed {
        /// The partition that could not be moved.
        topic_partition: TopicPartition,
    },
    /// The partition is already being moved, or is already in the destination directory.
    #[error(
        "move partition {topic_partition}: it already has a future replica, or is already in \
         that log directory"
    )]
    UnderWay {
        /// The partition that could not be moved.
        topic_partition: TopicPartition,
    },
    /// The source or destination log directory was already offline.
    #[error(transparent)]
    Offline(#[from] DirectoryOffline),
    /// The future replica could not be created in the destination directory.
    #[error(transparent)]
    Create(#[from] CreateError),
    /// The log's batches could not be copied to the future replica, or a disk operation failed.
    #[error("move partition {topic_partition}: {source}")]
    Copy {
        /// The partition that could not be moved.
        topic_partition: TopicPartition,
        /// The error of the failed read, append or disk operation.
        source: AppendError,
    },
}

impl MoveError {
    /// Returns true if this is a [`Self::Copy`] error that a lack of disk space or file descriptors
    /// caused. The move can then continue later.
    pub fn is_disk_full(&self) -> bool {
        let Self::Copy { source, .. } = self else {
            return false;
        };
        matches!(source, AppendError::Log(error) if error.is_disk_full())
    }

    /// Returns the location at which the partition's log is corrupt or unreadable, if that caused
    /// the error.
    pub const fn damaged_place(&self) -> Option<LogPlace> {
        match self {
            Self::Copy { source: AppendError::Damaged { offset, .. }, .. } => {
                Some(LogPlace::Offset(*offset))
            }
            Self::Copy { source: AppendError::Log(error), .. } => error.damaged_place(),
            _ => None,
        }
    }

    /// Returns the Kafka error code to send to a client.
    pub const fn error_code(&self) -> ErrorCode {
        match self {
            Self::NotServed { .. } | Self::UnderWay { .. } => ErrorCode::REPLICA_NOT_AVAILABLE,
            Self::Create(error) => error.error_code(),
            Self::Offline(_) | Self::Copy { .. } => ErrorCode::KAFKA_STORAGE_ERROR,
        }
    }
}

/// The decision about a future replica (the copy made by a move) that startup found without its
/// original log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Orphan {
    /// The copy becomes the partition's log, because the cluster metadata assigns the replica to
    /// the copy's log directory.
    IsTheLog,
    /// The cluster metadata does not assign the partition to this node, so the copy is set aside
    /// under a `-stray` name.
    Unknown,
    /// The original log may be in an offline directory. The copy becomes the partition's log only
    /// if all directories are online.
    Undecided,
}

impl LogDirectories {
    /// Returns the future replicas of all partitions that are being moved, sorted by partition
    /// name.
    pub fn copies(&self) -> Vec<Arc<PartitionLog>> {
        self.table().copies()
    }

    /// Returns the future replica of a partition, if the partition is being moved.
    pub fn copy_of(&self, id: TopicIdPartition) -> Option<Arc<PartitionLog>> {
        let copies = self.copies();
        let mut copies = copies.into_iter();
        copies.find(|copy| copy.topic_id_partition() == Some(id))
    }

    /// Starts moving a partition by creating an empty future replica in `destination`. `unique`
    /// becomes part of the new directory's name.
    ///
    /// # Errors
    /// When the node is shutting down, when the partition does not exist, is already being moved or
    /// is already in `destination`, when either log directory is offline, or when the future
    /// replica cannot be created.
    pub async fn begin_move(
        &self,
        partition: &Arc<PartitionLog>,
        destination: &Arc<LogDirectory>,
        unique: Uuid,
        now_ms: i64,
    ) -> Result<Arc<PartitionLog>, MoveError> {
        let lifecycle = self.lifecycle.read().await;
        let topic_partition = partition.topic_partition().clone();
        let id = partition.topic_id_partition();
        let _reservation = self.reservations.reserve(&topic_partition, id).await;
        let (Some(id), false) = (id, lifecycle.is_closed) else {
            return Err(MoveError::NotServed { topic_partition });
        };
        self.check_served(partition)?;
        let has_copy = self.table().copy(&topic_partition).is_some();
        if has_copy || Arc::ptr_eq(&partition.directory(), destination) {
            return Err(MoveError::UnderWay { topic_partition });
        }
        partition.directory().check_online()?;
        destination.check_online()?;
        self.check_case(destination, &topic_partition).await?;
        let name = PartitionDirectoryName {
            topic_partition: topic_partition.clone(),
            stage: PartitionDirectoryStage::Future(unique),
        };
        let name = name.to_string();
        if !is_name_of_directory(&name) {
            return Err(CreateError::Name { topic_partition }.into());
        }
        let new = NewPartition {
            topic_partition,
            topic_id: id.topic_id,
            config: partition.log().config().as_ref().clone(),
            is_new: true,
            is_incomplete: false,
            directory: None,
        };
        let path = destination.path().join(name);
        partition.log().set_copied(true);
        let created = self.create_at(destination, &new, path, now_ms).await;
        let copy = created.inspect_err(|_| partition.log().set_copied(false))?;
        self.table_mut().insert_copy(&copy);
        Ok(copy)
    }

    /// Copies up to about `bytes_max` bytes from a moving partition's log to its future replica.
    ///
    /// # Errors
    /// When the source log is damaged, the destination's disk is full, a log directory fails, or
    /// the move has been abandoned.
    pub async fn copy(
        &self,
        partition: &PartitionLog,
        copy: &PartitionLog,
        bytes_max: usize,
        now_ms: i64,
    ) -> Result<Copied, MoveError> {
        let copied = async {
            let (source, log) = (partition.log(), copy.log());
            if log.follow_truncations(source, now_ms).await? {
                self.checkpoint_recovery_points_in(&copy.directory()).await;
            }
            let copied = log.copy_from(source, bytes_max, now_ms).await?;
            if log.unflushed_bytes() > UNFLUSHED_BYTES_MAX || copied.is_complete {
                log.flush(log.log_end_offset(), now_ms).await?;
            }
            Ok::<_, AppendError>(copied)
        };
        copied.await.map_err(|source| copy_failed(partition, source))
    }

    /// Blocks appends, copies the remaining batches, and replaces the partition's files with the
    /// future replica's files. Existing references to the log stay valid. The old files are removed
    /// later, except for saved records (see `super::left_behind`).
    ///
    /// # Errors
    /// When the move has been abandoned, the remaining batches cannot be copied, or a log directory
    /// is full, offline or fails. The partition then stays in its original directory. However, if
    /// that directory fails during the renames, the next startup may find only the future replica.
    pub async fn finish_move(
        &self,
        partition: &Arc<PartitionLog>,
        copy: &Arc<PartitionLog>,
        high_watermarks: HighWatermarks<'_>,
        now_ms: i64,
    ) -> Result<(), MoveError> {
        let lifecycle = self.lifecycle.read().await;
        let topic_partition = partition.topic_partition().clone();
        let id = partition.topic_id_partition();
        let _reservation = self.reservations.reserve(&topic_partition, id).await;
        let found = self.table().copy(&topic_partition);
        if lifecycle.is_closed || !found.is_some_and(|found| Arc::ptr_eq(&found, copy)) {
            return Err(MoveError::NotServed { topic_partition });
        }
        self.check_served(partition)?;
        let (source, destination) = (partition.directory(), copy.directory());
        source.check_online()?;
        destination.check_online()?;
        self.check_case(&destination, &topic_partition).await?;
        let exchanged = self.exchange(partition, copy, high_watermarks, now_ms);
        let gone = exchanged.await.map_err(|source| copy_failed(partition, source))?;
        self.leave(gone, source, now_ms).await;
        Ok(())
    }

    async fn exchange(
        &self,
        partition: &Arc<PartitionLog>,
        copy: &Arc<PartitionLog>,
        high_watermarks: HighWatermarks<'_>,
        now_ms: i64,
    ) -> Result<PathBuf, AppendError> {
        let (source, destination) = (partition.directory(), copy.directory());
        let log = copy.log();
        let held = partition.log().hold().await?;
        loop {
            if log.follow_truncations(partition.log(), now_ms).await? {
                self.checkpoint_recovery_points_in(&destination).await;
            }
            let copied = log.copy_from(partition.log(), LAST_COPY_BYTES, now_ms);
            let copied = copied.await?;
            if copied.is_complete {
                break;
            }
            assert!(copied.bytes > 0, "a log that nobody changes is copied to its end");
        }
        log.take_over(&held).await?;
        log.flush(log.log_end_offset(), now_ms).await?;
        let marked = copy.save_marker(self.disk.as_ref(), partition.is_incomplete());
        marked.await.map_err(LogError::Disk)?;
        let files = Checkpoint::ALL;
        let written = self.checkpoint_directory(&destination, &files, high_watermarks);
        written.await.map_err(LogError::Disk)?;
        let held_copy = log.hold().await?;
        let live = destination.path().join(partition.topic_partition().to_string());
        let gone = source.path().join(name_in_stage(copy, PartitionDirectoryStage::Delete));
        let place = partition.log().directory();
        self.rename(&source, &place, &gone).await?;
        let renamed = self.rename(&destination, &log.directory(), &live).await;
        if let Err(error) = renamed {
            self.rename(&source, &gone, &place).await?;
            return Err(error.into());
        }
        held.exchange(held_copy, &live, &gone);
        self.table_mut().exchange_copy(partition, copy);
        Ok(gone)
    }

    /// Abandons a move. The future replica's files are removed after the file deletion delay, or
    /// are left for the next startup if their log directory is offline.
    ///
    /// # Errors
    /// When the node is shutting down, the future replica no longer exists, or renaming its
    /// directory fails.
    pub async fn abandon_move(
        &self,
        copy: &Arc<PartitionLog>,
        now_ms: i64,
    ) -> Result<(), MoveError> {
        let lifecycle = self.lifecycle.read().await;
        let topic_partition = copy.topic_partition().clone();
        let id = copy.topic_id_partition();
        let _reservation = self.reservations.reserve(&topic_partition, id).await;
        let found = self.table().copy(&topic_partition);
        if lifecycle.is_closed || !found.is_some_and(|found| Arc::ptr_eq(&found, copy)) {
            return Err(MoveError::NotServed { topic_partition });
        }
        self.discard(copy, now_ms).await.map_err(|error| copy_failed(copy, error.into()))
    }

    /// Removes a future replica from the partition table. Unless its log directory is offline, also
    /// renames the replica to a `-delete` name and schedules its removal. The caller must hold the
    /// partition's reservation.
    pub(super) async fn discard(
        &self,
        copy: &Arc<PartitionLog>,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let stage = PartitionDirectoryStage::Delete;
        if let Some(path) = self.take_copy_away(copy, stage).await? {
            // Whatever recovery has cut off from a copy is still in the original log.
            let _ = self.delete_kept(&path).await;
            self.remove_later(path, copy.directory(), now_ms);
        }
        Ok(())
    }

    /// Removes a future replica from the partition table, and renames its directory for `stage`.
    /// Returns the new path, or `None` if its log directory is offline.
    async fn take_copy_away(
        &self,
        copy: &Arc<PartitionLog>,
        stage: fn(Uuid) -> PartitionDirectoryStage,
    ) -> Result<Option<PathBuf>, LogError> {
        let directory = copy.directory();
        let was_there = self.table_mut().remove_copy(copy);
        let log = self.log_of(copy);
        if let Some(log) = log.filter(|_| was_there) {
            log.log().set_copied(false);
        }
        if !directory.is_online() {
            // The directory is offline, so leave the future replica's files for the next startup.
            return Ok(None);
        }
        let path = directory.path().join(name_in_stage(copy, stage));
        copy.log().retire(&path).await?;
        let disk = self.disk.as_ref();
        let synced = directory.names.sync(disk, directory.path()).await;
        directory.note(synced)?;
        Ok(Some(path))
    }

    /// Promotes or sets aside the future replicas whose original log is missing, as `decide` says.
    ///
    /// Call this once at startup, after the stray partitions (those not assigned to this node) have
    /// been renamed, because a promoted replica needs the partition's directory name to be free.
    ///
    /// # Errors
    /// When a log directory fails.
    pub async fn settle_copies(
        &self,
        decide: &(dyn Fn(&PartitionLog) -> Orphan + Sync),
    ) -> Result<(), LogError> {
        let all_work = self.directories.iter().all(|each| each.is_online());
        for copy in self.copies() {
            if self.log_of(&copy).is_some() {
                continue;
            }
            match decide(&copy) {
                Orphan::Unknown => self.set_copy_aside(&copy).await?,
                Orphan::Undecided if !all_work => {}
                Orphan::Undecided | Orphan::IsTheLog => self.promote(&copy).await?,
            }
        }
        Ok(())
    }

    /// Renames a future replica to a `-stray` name instead of deleting it, because it may hold the
    /// only copy of its records.
    async fn set_copy_aside(&self, copy: &Arc<PartitionLog>) -> Result<(), LogError> {
        let stage = PartitionDirectoryStage::Stray;
        self.take_copy_away(copy, stage).await.map(drop)
    }

    async fn promote(&self, copy: &Arc<PartitionLog>) -> Result<(), LogError> {
        let directory = copy.directory();
        let live = directory.path().join(copy.topic_partition().to_string());
        copy.log().rename_directory(&live).await?;
        let disk = self.disk.as_ref();
        let synced = directory.names.sync(disk, directory.path()).await;
        directory.note(synced)?;
        self.table_mut().promote_copy(copy);
        Ok(())
    }

    /// Registers the future replicas found at startup. If a future replica's log exists, truncates
    /// the replica to the prefix that it shares with that log.
    ///
    /// A future replica is unusable if it has no topic ID, is in the same log directory as its log,
    /// or is the second future replica with its name. It is then deleted, or renamed to a `-stray`
    /// name if it has records and no log.
    pub(super) async fn sort_out_copies(&self, found: Vec<Arc<PartitionLog>>, now_ms: i64) {
        for copy in found {
            let log = self.log_of(&copy);
            let is_elsewhere =
                log.as_ref().is_none_or(|log| !Arc::ptr_eq(&log.directory(), &copy.directory()));
            let is_only_one = self.table().copy(copy.topic_partition()).is_none();
            let is_usable = copy.topic_id.get().is_some() && is_elsewhere && is_only_one;
            if is_usable {
                self.table_mut().insert_copy(&copy);
            }
            let outcome = match (&log, is_usable) {
                (None, false) if copy.log().size_bytes() > 0 => self.set_copy_aside(&copy).await,
                (_, false) => self.discard(&copy, now_ms).await,
                (Some(log), true) => {
                    log.log().set_copied(true);
                    copy.log().fit_to(log.log(), now_ms).await
                }
                (None, true) => Ok(()),
            };
            if let Err(error) = outcome {
                let directory = copy.directory();
                directory.fail(&copy.log().directory(), error);
            }
        }
    }

    /// Returns the log that `copy` is the future replica of. Looks up the log by topic ID, because
    /// a different topic may have the same name.
    fn log_of(&self, copy: &PartitionLog) -> Option<Arc<PartitionLog>> {
        self.table().by_id(copy.topic_id_partition()?)
    }

    fn check_served(&self, partition: &Arc<PartitionLog>) -> Result<(), MoveError> {
        match self.table().has(partition) {
            true => Ok(()),
            false => {
                Err(MoveError::NotServed { topic_partition: partition.topic_partition().clone() })
            }
        }
    }

    /// Durably renames a partition directory within a log directory. A failure takes the log
    /// directory offline.
    async fn rename(
        &self,
        directory: &LogDirectory,
        from: &Path,
        to: &Path,
    ) -> Result<(), LogError> {
        let disk = self.disk.as_ref();
        directory.note(rename_directory(disk, from, to).await)?;
        let synced = directory.names.sync(disk, directory.path()).await;
        Ok(directory.note(synced)?)
    }
}

fn copy_failed(partition: &PartitionLog, source: AppendError) -> MoveError {
    let topic_partition = partition.topic_partition().clone();
    match source {
        AppendError::Log(LogError::Closed) => MoveError::NotServed { topic_partition },
        source => MoveError::Copy { topic_partition, source },
    }
}

/// Returns the `-delete` or `-stray` directory name for an abandoned future replica, or for the log
/// that a future replica replaces. The name reuses the future replica's UUID, so it cannot collide
/// with another directory.
fn name_in_stage(copy: &PartitionLog, stage: fn(Uuid) -> PartitionDirectoryStage) -> String {
    let directory = copy.log().directory();
    let name = directory.file_name().and_then(|name| name.to_str());
    let parsed = name.and_then(PartitionDirectoryName::parse);
    let unique = match parsed.map(|name| name.stage) {
        Some(PartitionDirectoryStage::Future(unique)) => unique,
        _ => Uuid::ZERO,
    };
    let name = PartitionDirectoryName {
        topic_partition: copy.topic_partition().clone(),
        stage: stage(unique),
    };
    name.to_string()
}
