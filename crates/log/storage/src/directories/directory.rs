//! One log directory of the node, with its path, its ID and its health.

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use crossbeam_utils::CachePadded;
use protocol::sync::lock;
use protocol::{ErrorCode, Uuid};
use tokio::sync::{Notify, watch};

use super::checkpoints::Checkpoints;
use super::shared_sync::SharedSync;
use crate::checkpoint::CleanShutdown;
use crate::directory_health::DirectoryHealth;
use crate::disk::{DiskError, DiskLock};

/// One of the node's log directories (an entry of `log.dirs`), with its runtime state.
#[derive(Debug)]
pub struct LogDirectory {
    path: PathBuf,
    id: Option<Uuid>,
    health: Arc<DirectoryHealth>,
    /// The lock on the directory's `.lock` file. It is held until the directory is closed, even
    /// after a failure. `None` if the directory was offline from the start or is closed.
    lock: Mutex<Option<Box<dyn DiskLock>>>,
    /// The clean shutdown marker that was found at startup, or `None` if there was no marker.
    pub(super) last_stop: Option<CleanShutdown>,
    /// The number of partitions and future replicas in this directory.
    pub(super) partitions: AtomicUsize,
    /// The number of partitions that are being created in this directory.
    creating: AtomicUsize,
    /// True if the directory is closed to new partitions. See [`Self::set_cordoned`].
    cordoned: AtomicBool,
    /// True from a write that failed because the disk was full until space is free again. See
    /// [`Self::set_full`].
    full: watch::Sender<bool>,
    /// A copy of the value in `full`, which can be read without a lock.
    is_full: AtomicBool,
    /// True while the directory is silent, which means that applying metadata changes in it has
    /// timed out because its disk does not respond. See [`Self::set_silent`].
    silent: watch::Sender<bool>,
    is_stalled: AtomicBool,
    /// The number of bytes that may still be appended before the disk's free space is checked
    /// again.
    pub(super) bytes_until_space_check: CachePadded<AtomicI64>,
    /// An estimate of the total unflushed bytes of the directory's logs, which each flush check
    /// updates.
    pub(super) unflushed_bytes: AtomicU64,
    /// True if the directory's high watermark checkpoint may be out of date.
    pub(super) are_high_watermarks_stale: AtomicBool,
    /// The coalesced fsync of this directory, which makes the creation, renaming and deletion of
    /// partition directories durable.
    pub(super) names: SharedSync,
    /// The signal that a partition's directory has received a `-stray` name.
    pub(super) has_new_stray: Notify,
    /// The last saved content of the checkpoint files. A writer holds this lock from before it
    /// reads the logs' offsets until it has written the files.
    pub(super) checkpoints: tokio::sync::Mutex<Checkpoints>,
}

/// The online or offline state of a log directory.
#[derive(Debug, Clone)]
pub enum DirectoryState {
    /// The directory is healthy and serves its partitions.
    Online,
    /// The directory has failed with this error, and serves no partitions until the node restarts.
    Offline(DiskError),
}

/// The error for an operation on a log directory that has failed and is offline.
#[derive(Debug, Clone, thiserror::Error)]
#[error("use log directory {}: it is offline", path.display())]
pub struct DirectoryOffline {
    /// The path of the offline log directory.
    pub path: PathBuf,
    pub source: DiskError,
}

impl DirectoryOffline {
    /// Returns the Kafka error code to send to a client.
    pub const fn error_code(&self) -> ErrorCode {
        ErrorCode::KAFKA_STORAGE_ERROR
    }
}

impl LogDirectory {
    /// Creates the state of a healthy log directory that this process has locked.
    pub(super) fn online(
        path: PathBuf,
        id: Option<Uuid>,
        lock: Box<dyn DiskLock>,
        last_stop: Option<CleanShutdown>,
    ) -> Self {
        Self { id, lock: Mutex::new(Some(lock)), last_stop, ..Self::offline(path) }
    }

    /// Creates the state of a log directory that failed while it was being claimed, without an ID
    /// or a lock. The directory counts as online until the caller records the error in its health.
    pub(super) fn offline(path: PathBuf) -> Self {
        Self {
            path,
            id: None,
            health: Arc::default(),
            lock: Mutex::new(None),
            last_stop: None,
            has_new_stray: Notify::new(),
            partitions: AtomicUsize::new(0),
            creating: AtomicUsize::new(0),
            cordoned: AtomicBool::new(false),
            full: watch::Sender::new(false),
            is_full: AtomicBool::new(false),
            silent: watch::Sender::new(false),
            is_stalled: AtomicBool::new(false),
            bytes_until_space_check: CachePadded::default(),
            unflushed_bytes: AtomicU64::new(0),
            are_high_watermarks_stale: AtomicBool::new(true),
            names: SharedSync::default(),
            checkpoints: tokio::sync::Mutex::default(),
        }
    }

    /// Returns the directory's path, as configured.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the directory's ID (KIP-858), or `None` if the directory has no ID or failed while
    /// it was being claimed at startup.
    pub fn id(&self) -> Option<Uuid> {
        self.id
    }

    /// Returns the directory's health, which is shared with the logs in the directory.
    pub fn health(&self) -> &Arc<DirectoryHealth> {
        &self.health
    }

    /// Returns whether the directory is online, or the error that took it offline.
    pub fn state(&self) -> DirectoryState {
        match self.health.failure() {
            Some(failure) => DirectoryState::Offline(failure.clone()),
            None => DirectoryState::Online,
        }
    }

    /// Closes the directory to new partitions (KIP-1066), or reopens it. Existing partitions are
    /// not affected. A cordoned directory still gets a new partition if the creation names this
    /// directory, or if all online directories are cordoned.
    pub fn set_cordoned(&self, is_cordoned: bool) {
        self.cordoned.store(is_cordoned, Ordering::Relaxed);
    }

    /// Returns true if the directory is closed to new partitions.
    pub fn is_cordoned(&self) -> bool {
        self.cordoned.load(Ordering::Relaxed)
    }

    /// Records whether writes fail because the disk is full.
    pub fn set_full(&self, is_full: bool) {
        self.is_full.store(is_full, Ordering::SeqCst);
        self.full.send_replace(is_full);
    }

    /// Returns true if the disk is marked as full with [`Self::set_full`].
    pub fn is_full(&self) -> bool {
        self.is_full.load(Ordering::SeqCst)
    }

    /// Returns a receiver that is notified when [`Self::is_full`] changes.
    pub fn fullness(&self) -> watch::Receiver<bool> {
        self.full.subscribe()
    }

    /// Records whether appends or reads in this directory hang. While they hang, new partitions are
    /// preferably placed in other directories.
    pub fn set_stalled(&self, is_stalled: bool) {
        self.is_stalled.store(is_stalled, Ordering::Relaxed);
    }

    /// Returns true if appends or reads in this directory currently hang.
    pub fn is_stalled(&self) -> bool {
        self.is_stalled.load(Ordering::Relaxed)
    }

    /// Records whether the directory is silent: its disk is so unresponsive that applying metadata
    /// changes has timed out. While it is silent, new partitions are preferably placed in other
    /// directories.
    pub fn set_silent(&self, is_silent: bool) {
        self.silent.send_replace(is_silent);
    }

    /// Returns true if applying metadata changes in this directory has timed out, and its disk has
    /// not caught up since.
    pub fn is_silent(&self) -> bool {
        *self.silent.borrow()
    }

    /// Waits until the directory is marked as unresponsive with [`Self::set_silent`].
    pub async fn silence(&self) {
        let mut silent = self.silent.subscribe();
        // The wait cannot fail, because `self` owns the channel's sender.
        let _ = silent.wait_for(|is_silent| *is_silent).await;
    }

    /// Returns the number of partitions and future replicas in this directory.
    pub fn partition_count(&self) -> usize {
        self.partitions.load(Ordering::Relaxed)
    }

    /// Returns the number of partitions and future replicas in this directory, plus the number of
    /// partitions that are being created in it.
    pub(super) fn expected_partition_count(&self) -> usize {
        self.partition_count() + self.creating.load(Ordering::Relaxed)
    }

    /// Counts a partition that is being created toward this directory, until the returned guard is
    /// dropped.
    pub(super) fn expect_partition(self: &Arc<Self>) -> ExpectedPartition {
        self.creating.fetch_add(1, Ordering::Relaxed);
        ExpectedPartition(Arc::clone(self))
    }

    pub(super) fn check_online(&self) -> Result<(), DirectoryOffline> {
        match self.health.failure() {
            Some(failure) => {
                Err(DirectoryOffline { path: self.path.clone(), source: failure.clone() })
            }
            None => Ok(()),
        }
    }

    /// Returns true if the directory has not failed.
    pub fn is_online(&self) -> bool {
        self.health.failure().is_none()
    }

    /// Returns the result of a disk operation unchanged. Any error, even a full disk, takes the
    /// directory offline.
    pub(super) fn note<T>(&self, outcome: Result<T, DiskError>) -> Result<T, DiskError> {
        if let Err(error) = &outcome {
            self.health.fail(error);
        }
        outcome
    }

    /// Takes the directory offline because the file or directory at `path` is unusable for the
    /// given reason.
    pub(super) fn fail(&self, path: &Path, reason: impl Error + Send + Sync + 'static) {
        self.health.fail(&unusable(path, reason));
    }

    pub(super) fn release_lock(&self) {
        *lock(&self.lock) = None;
    }
}

/// A guard that counts a partition toward a log directory while the partition is being created, so
/// that concurrent creations spread across the directories.
#[derive(Debug)]
pub struct ExpectedPartition(Arc<LogDirectory>);

impl ExpectedPartition {
    /// Returns the log directory that was chosen for the partition.
    pub fn directory(&self) -> &Arc<LogDirectory> {
        &self.0
    }
}

impl Drop for ExpectedPartition {
    fn drop(&mut self) {
        self.0.creating.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Creates a `DiskError` which says that the file or directory at `path` is unusable for the given
/// reason.
pub(super) fn unusable(path: &Path, reason: impl Error + Send + Sync + 'static) -> DiskError {
    DiskError::from_system("use", path, io::Error::other(reason))
}
