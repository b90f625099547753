//! All log directories of a node, and the partitions in them.
//!
//! A start has two steps: the directories are claimed ([`ClaimedDirectories::claim`]), then their
//! logs are loaded ([`ClaimedDirectories::load`]). Work that is due from time to time is a function
//! that is given the time; whoever owns the [`LogDirectories`] calls it.
//!
//! Not the job of this module: timers, high watermarks (callers give them), which partitions
//! should exist, and the log of the metadata quorum, although it lies in one of the directories.
//!
//! Invariants:
//! - Each directory is locked for as long as it is in use, also after it has failed.
//! - The mark of a clean stop is removed before the first log is opened, and written after all
//!   logs of the directory were closed and the checkpoints written: it is never there otherwise.
//! - A directory that has failed takes its own partitions along and no others; nothing is written
//!   to it any more, least of all the mark.
//! - A partition that was created is there after a crash; a partition created under the name of a
//!   deleted one inherits neither records nor offsets.
//! - No lock of the table is held across an await.
//!
//! Futures that create, delete and close are to be driven to their end.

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
pub use load::{DirectoryReport, LoadError, LoadedLog, LogConfigs, ReplicatedEpochs};
pub use moves::{MoveError, Orphan};
pub use partition::{PartitionLog, PlacedLog};
pub use protocol::topic::TopicIdPartition;
pub use room::room_bytes;
pub use survey::{REMOTE_CACHE_NAME, REMOTE_SNAPSHOT_NAME, Survey};
pub use upkeep::Upkeep;

use delete::Deletion;
use partition::Table;
use reservations::Reservations;

/// The file by which a process keeps others out of a log directory.
pub const LOCK_FILE: &str = ".lock";

/// Settings of a node for its log directories.
#[derive(Debug, Clone)]
pub struct DirectorySettings {
    /// `num.recovery.threads.per.data.dir`: how many logs of a directory are opened, flushed or
    /// closed at a time.
    pub concurrency: NonZeroUsize,
    /// `log.segment.delete.delay.ms`: how long a deleted partition keeps its files, until
    /// [`LogDirectories::set_file_delete_delay_ms`] says otherwise.
    pub file_delete_delay_ms: i64,
    /// Any number: decides, for each partition, how much of `segment.jitter.ms` its segments get.
    pub jitter_seed: u64,
    /// The unflushed bytes at which logs are flushed, divided equally among the directories. It
    /// bounds how much is read by the start after a crash.
    /// [`Self::UNFLUSHED_BYTES_MAX`] unless there is a reason.
    pub unflushed_bytes_max: u64,
}

impl DirectorySettings {
    /// Two processors recover so much in about a fifth of a second when it is still in the page
    /// cache, and a disk reads it in one or two.
    pub const UNFLUSHED_BYTES_MAX: u64 = 1 << 30;
}

/// The log directories of a node with their partitions.
#[derive(Debug)]
pub struct LogDirectories {
    disk: Arc<dyn Disk>,
    settings: DirectorySettings,
    directories: Vec<Arc<LogDirectory>>,
    table: RwLock<Table>,
    /// Held shared over the creation and the deletion of a partition, alone over the close.
    lifecycle: tokio::sync::RwLock<Lifecycle>,
    reservations: Reservations,
    deletions: Mutex<Vec<Deletion>>,
    file_delete_delay_ms: AtomicI64,
    /// Logs that were lost when the node started; they stay in the inventory.
    lost_logs: Mutex<BTreeSet<TopicIdPartition>>,
    /// The logs that the next flush check of their directory visits.
    flush_checks: Mutex<Vec<Weak<PartitionLog>>>,
}

/// Whether partitions may still come and go.
#[derive(Debug, Default)]
struct Lifecycle {
    is_closed: bool,
}

impl LogDirectories {
    /// Finds a partition; none if there is no such partition here.
    ///
    /// # Errors
    /// When it lies in a directory that has failed.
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

    /// All partitions in the order of names, those in failed directories included.
    pub fn partitions(&self) -> Vec<Arc<PartitionLog>> {
        self.table().all()
    }

    /// A consistent snapshot of all logs, future ones included: a move has finished or it has not.
    pub fn placed_logs(&self) -> Vec<PlacedLog> {
        self.table().placed_logs()
    }

    /// The directories in the order of the configuration, those included that do not work.
    pub fn directories(&self) -> &[Arc<LogDirectory>] {
        &self.directories
    }

    /// Sets the time for which partitions that are deleted or moved from now on keep their files.
    pub fn set_file_delete_delay_ms(&self, delay_ms: i64) {
        self.file_delete_delay_ms.store(delay_ms, Ordering::Relaxed);
    }

    /// The space that is left where a partition lies, in bytes; 0 if the disk does not tell.
    pub(crate) async fn free_bytes(&self, partition: &PartitionLog) -> u64 {
        let space = self.disk.space(partition.directory().path()).await;
        space.map_or(0, |space| space.usable_bytes)
    }

    fn partitions_in(&self, directory: &Arc<LogDirectory>) -> Vec<Arc<PartitionLog>> {
        let mut partitions = self.partitions();
        partitions.retain(|partition| partition.is_in(directory));
        partitions
    }

    /// All logs in a directory, future ones included.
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
        // Each checkpoint lists the partitions of its directory.
        self.note_high_watermark_change();
        table
    }
}
