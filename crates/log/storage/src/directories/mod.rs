//! Manages all log directories of a node and the partitions in them.
//!
//! Startup has two steps: [`ClaimedDirectories::claim`] locks and validates the directories, and
//! [`ClaimedDirectories::load`] opens their logs. Periodic work consists of functions that take the
//! current time, which the owner of the [`LogDirectories`] calls.
//!
//! The caller runs the timers, supplies the high watermarks, and decides which partitions should
//! exist. The metadata quorum's log is in one of the directories, but is not managed here.
//!
//! Invariants:
//! - Each directory stays locked as long as it is in use, even after it has failed.
//! - The clean shutdown marker is removed before the first log is opened. It is written only after
//!   all logs of the directory are closed and the checkpoints are written.
//! - A failed directory takes only its own partitions offline. Nothing is written to it anymore, in
//!   particular no clean shutdown marker.
//! - A created partition survives a crash. A partition that reuses the name of a deleted partition
//!   inherits neither records nor checkpointed offsets.
//! - The lock of the partition table is never held across an await.
//!
//! The futures that create, delete and close must be driven to completion.

mod bounded;
mod checkpoints;
mod claim;
mod close;
mod create;
mod delete;
mod directory;
mod duplicates;
mod flushes;
mod format;
mod incomplete;
mod inventory;
mod left_behind;
mod load;
mod moves;
mod partition;
mod reservations;
mod room;
mod segment_inventory;
mod shared_sync;
mod survey;
mod upkeep;
pub mod verification;

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard, Weak};

use crate::disk::Disk;

pub use bounded::Apart;
pub use checkpoints::HighWatermarks;
pub use claim::{ClaimError, ClaimedDirectories, ConfiguredDirectory, ExpectedNode};
pub use close::CloseReport;
pub use create::{CreateError, NewPartition, UnknownTopic};
pub use delete::{DeleteError, Removed};
pub use directory::{DirectoryOffline, DirectoryState, ExpectedPartition, LogDirectory};
pub use duplicates::Duplicate;
pub use format::{FormatError, NodeIdentity, create_directory, format, read_meta_properties};
pub use inventory::Inventory;
pub use left_behind::LeftBehind;
pub use load::{DirectoryReport, LoadError, LoadedLog, LogConfigs, ReplicatedLog, ReplicatedLogs};
pub use moves::{MoveError, Orphan};
pub use partition::{PartitionLog, PlacedLog};
pub use protocol::topic::TopicIdPartition;
pub use room::room_bytes;
pub use survey::{REMOTE_CACHE_NAME, REMOTE_SNAPSHOT_NAME, Survey};
pub use upkeep::Upkeep;

use delete::Deletion;
use partition::Table;
use reservations::Reservations;

/// The name of the file that a process locks to keep other processes out of a log directory.
pub const LOCK_FILE: &str = ".lock";

/// The node-wide settings for the log directories.
#[derive(Debug, Clone)]
pub struct DirectorySettings {
    /// The maximum number of logs per directory that are opened, flushed or closed concurrently.
    /// The broker uses `num.recovery.threads.per.data.dir`, raised to a fixed minimum.
    pub concurrency: NonZeroUsize,
    /// `log.segment.delete.delay.ms`: the initial delay before a deleted partition's files are
    /// removed. [`LogDirectories::set_file_delete_delay_ms`] changes the delay at runtime.
    pub file_delete_delay_ms: i64,
    /// An arbitrary seed, from which each partition derives the random share of `segment.jitter.ms`
    /// for its segments.
    pub jitter_seed: u64,
    /// The node-wide amount of unflushed data that triggers flushes of the large logs, divided
    /// equally among the directories. These flushes reduce the data that crash recovery must read.
    /// The default is [`Self::UNFLUSHED_BYTES_MAX`].
    pub unflushed_bytes_max: u64,
}

impl DirectorySettings {
    /// The default limit of unflushed data. Two CPUs recover this amount in about 0.2 seconds from
    /// the page cache, and a disk reads it in one or two seconds.
    pub const UNFLUSHED_BYTES_MAX: u64 = 1 << 30;
}

/// All log directories of a node, and the partitions in them.
#[derive(Debug)]
pub struct LogDirectories {
    disk: Arc<dyn Disk>,
    settings: DirectorySettings,
    directories: Vec<Arc<LogDirectory>>,
    table: RwLock<Table>,
    /// The lock that orders partition changes and shutdown. Creating, deleting or moving a
    /// partition holds it shared, and `close` holds it exclusively.
    lifecycle: tokio::sync::RwLock<Lifecycle>,
    reservations: Reservations,
    deletions: Mutex<Vec<Deletion>>,
    file_delete_delay_ms: AtomicI64,
    /// The logs that were found to be lost at startup. They stay listed in the log inventory.
    lost_logs: Mutex<BTreeSet<TopicIdPartition>>,
    /// The logs that are scheduled for the next flush check of their directory.
    flush_checks: Mutex<Vec<Weak<PartitionLog>>>,
}

/// The shutdown state of the log directories. After they are closed, no partition can be created,
/// deleted or moved.
#[derive(Debug, Default)]
struct Lifecycle {
    is_closed: bool,
}

impl LogDirectories {
    /// Returns the partition with the given ID, or `None` if no such partition is loaded. The
    /// partitions of a log directory that was already offline at startup are not loaded.
    ///
    /// # Errors
    /// When the partition is loaded, but its log directory is offline.
    pub fn partition(
        &self,
        id: TopicIdPartition,
    ) -> Result<Option<Arc<PartitionLog>>, DirectoryOffline> {
        let found = self.table().by_id(id);
        if let Some(partition) = &found {
            partition.directory().check_online()?;
        }
        Ok(found)
    }

    /// Returns all loaded partitions, even if their log directory has gone offline. Future replicas
    /// are not included. The list is sorted by name, except that a second partition with the same
    /// name comes at the end.
    pub fn partitions(&self) -> Vec<Arc<PartitionLog>> {
        self.table().all()
    }

    /// Returns all logs and future replicas with their directories. The listing is atomic, so it
    /// never shows a half-finished move.
    pub fn placed_logs(&self) -> Vec<PlacedLog> {
        self.table().placed_logs()
    }

    /// Returns all log directories in their configured order, including offline directories.
    pub fn directories(&self) -> &[Arc<LogDirectory>] {
        &self.directories
    }

    /// Sets the delay before the old files of a deleted or moved partition are removed. Removals
    /// that are already scheduled are not affected.
    pub fn set_file_delete_delay_ms(&self, delay_ms: i64) {
        self.file_delete_delay_ms.store(delay_ms, Ordering::Relaxed);
    }

    /// Returns the usable space in bytes on the disk that holds `partition`, or 0 if the query
    /// fails.
    pub(crate) async fn free_bytes(&self, partition: &PartitionLog) -> u64 {
        let space = self.disk.space(partition.directory().path()).await;
        space.map_or(0, |space| space.usable_bytes)
    }

    fn partitions_in(&self, directory: &Arc<LogDirectory>) -> Vec<Arc<PartitionLog>> {
        let mut partitions = self.partitions();
        partitions.retain(|partition| partition.is_in(directory));
        partitions
    }

    /// Returns all logs in a log directory, including future replicas.
    fn logs_in(&self, directory: &Arc<LogDirectory>) -> Vec<Arc<PartitionLog>> {
        let logs = self.placed_logs().into_iter();
        logs.filter(|it| Arc::ptr_eq(&it.directory, directory)).map(|it| it.log).collect()
    }

    fn directory_count(&self) -> NonZeroUsize {
        NonZeroUsize::new(self.directories.len()).unwrap_or(NonZeroUsize::MIN)
    }

    fn table(&self) -> RwLockReadGuard<'_, Table> {
        self.table.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn table_mut(&self) -> RwLockWriteGuard<'_, Table> {
        let table = self.table.write().unwrap_or_else(PoisonError::into_inner);
        // Mark the high watermark checkpoints as stale, because they list the partitions of each
        // directory and the table is about to change.
        self.note_high_watermark_change();
        table
    }
}
