//! The log of one partition, which is a sequence of segments. Appends move the log end offset
//! forward, and retention moves the log start offset forward.
//!
//! This module does not track the high watermark or leadership, does not read a clock, does not
//! schedule background work, and does not know about the other partitions in the log directory.
//! Callers pass in the high watermark, the leader epoch, and `now_ms`, the wall-clock time in
//! milliseconds.
//!
//! The code in `startup` runs only while the log is opened, and the code in `damage` finds and
//! repairs damage in an open log. The other modules serve the live log.
//!
//! Synchronization:
//! - The *writer* lock is held for every operation that changes the log's segments, so appends run
//!   one at a time.
//! - The *state* lock guards the state that readers see, and is never held across an await. Readers
//!   take a snapshot of the state, and never wait for the writer.
//! - Flushes hold a separate *flush* lock, so that an fsync does not block appends.
//!
//! Invariants:
//! - A reader never sees bytes of an append that has not succeeded as a whole.
//! - The next append starts at the log end offset, and the base offsets of segments ascend
//!   strictly.
//! - Neither the log start offset nor the recovery point exceeds the log end offset.
//! - The recovery point advances only after all records below it are fsynced and their leader
//!   epochs are saved.
//! - An append that fails or is canceled adds no records, except that a follower's append may have
//!   added a prefix of its batches.
//! - Futures that truncate, roll, remove or close must be polled to completion. If such an
//!   operation leaves the files half changed, the log rejects further changes with
//!   [`LogError::Closed`] until the log is reopened.

mod append;
mod compaction;
mod copy;
mod damage;
mod discard;
mod epoch_marker;
mod error;
mod files;
mod flush;
mod late;
mod producers;
mod read;
mod recent;
mod removal;
mod replay;
mod retention;
mod roll;
mod startup;
mod state;
mod tiering;
mod timestamps;
mod transactions;
mod truncate;
mod upload;
pub mod verification;
mod writer;

#[cfg(test)]
mod tests;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use protocol::ids::{LeaderEpoch, Offset, ProducerId};
use protocol::sync::lock;

use crate::checkpoint::CheckpointError;
use crate::config::LogConfig;
use crate::directory_health::DirectoryHealth;
use crate::disk::{Disk, DiskError, DiskErrorKind};
use crate::leader_epochs::LeaderEpochs;
use crate::producer_state::ProducerEntry;
use crate::segment::{Progress, ScanError, Segment};
pub(crate) use epoch_marker::is_epoch_marker;

pub use crate::segment::{
    BatchFault, DamageFault, DamagedRange, IndexFault, ReadFrom, TimestampOffset, find_in_batch,
};

pub use append::{AppendError, AppendOrigin, Appended, Codecs, LeaderAppend};
pub use copy::Copied;
pub use damage::repair::{Replacement, SegmentRepair};
pub use damage::saved::{KeptKind, SavedKind, SavedName, SavedRecords, UNCONFIRMED_RETENTION_MS};
pub use damage::scrub::{DamagedSegment, LogPlace, ScrubError};
pub use error::LogError;
pub use read::{LogSlice, ReadOutcome, ReadRequest};
pub use retention::RetentionTime;
pub use startup::open::{Damaged, Lost, MisplacedStart, OpenOptions};
pub use tiering::{SegmentExtent, TierState};
pub use upload::{SegmentUpload, UploadError};

pub(crate) use compaction::{CleanedSegment, CompactionView};
use flush::Flushed;
use startup::recovery::LoadError;
use state::State;
use writer::Writer;

/// The log of one partition.
#[derive(Debug)]
pub struct Log {
    disk: Arc<dyn Disk>,
    /// The health of the log directory that holds this log's files. The log reports I/O errors
    /// there.
    health: Mutex<Arc<DirectoryHealth>>,
    /// The seed for the jitter by which each segment is rolled earlier than `segment.ms`.
    jitter_seed: u64,
    writer: tokio::sync::Mutex<Writer>,
    /// The flush lock, which is held during a flush and by operations that must not run
    /// concurrently with a flush.
    flushing: tokio::sync::Mutex<Flushed>,
    /// A lock that a move to another log directory takes for writing before it takes the flush
    /// lock. Periodic work tests this lock, and skips the log instead of waiting for the move.
    holding: tokio::sync::RwLock<()>,
    /// A lock that is held while `.deleted` files or saved records are deleted, which may take
    /// long. [`Self::rename_directory`] takes the lock too, so that the paths stay valid during a
    /// deletion.
    removing: tokio::sync::Mutex<()>,
    /// A lock that keeps compaction, repair and retention of this log from running concurrently.
    pub(crate) cleaning: tokio::sync::Mutex<()>,
    state: Mutex<State>,
    /// True if this log was deleted, or holds the old files after a move to another log directory.
    /// Its files may then disappear at any time, so I/O errors no longer fail the log directory.
    retired: AtomicBool,
    lost: Option<Lost>,
    missing: Vec<Range<Offset>>,
    misplaced_start: Option<MisplacedStart>,
    damaged: Vec<Damaged>,
    malformed_epochs: Option<CheckpointError>,
}

impl Log {
    /// Records that the leader epoch `epoch` starts at the log end offset, because this broker has
    /// become the leader. The entry becomes durable when the first batch of the epoch is flushed.
    ///
    /// # Errors
    /// Fails if the log is closed or its log directory is offline.
    pub async fn assign_leader_epoch(&self, epoch: LeaderEpoch) -> Result<(), LogError> {
        let _writer = self.lock_writer().await?;
        self.assign_epoch(epoch, self.log_end_offset());
        Ok(())
    }

    /// Replaces the log's configuration, which takes effect with the next operation. If the log is
    /// no longer tiered, the log start offset advances to the first local segment, unless the
    /// configuration sets `keeps_remote_start`.
    pub fn update_config(&self, config: LogConfig) {
        let mut state = self.lock();
        if config.tier.is_none() {
            state.tiered_end = Offset::ZERO;
        }
        if !config.may_start_remotely() {
            let start = state.local_start_offset();
            if start > state.log_start_offset {
                state.move_start(start);
            }
        }
        state.config = Arc::new(config);
    }

    /// Renames the partition's directory to `directory`. Open files remain usable.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub async fn rename_directory(&self, directory: &Path) -> Result<(), LogError> {
        let _removing = self.removing.lock().await;
        let _flushing = self.flushing.lock().await;
        let _writer = self.lock_writer().await?;
        let from = self.directory();
        let renamed = crate::disk::rename_directory(self.disk.as_ref(), &from, directory).await;
        renamed.map_err(|error| self.disk_failed(error))?;
        self.lock().directory = directory.into();
        Ok(())
    }

    /// Returns the path of the partition's directory.
    pub fn directory(&self) -> PathBuf {
        self.lock().directory.to_path_buf()
    }

    /// Returns a description of the log's tail that recovery truncated when the log was opened, or
    /// `None` if nothing was truncated.
    pub const fn lost(&self) -> Option<&Lost> {
        self.lost.as_ref()
    }

    /// Returns the offset ranges that had been flushed, but were missing from the segments when the
    /// log was opened.
    pub fn missing(&self) -> &[Range<Offset>] {
        &self.missing
    }

    /// Returns details about the checkpointed log start offset if that offset was above the log end
    /// offset when the log was opened.
    pub const fn misplaced_start(&self) -> Option<&MisplacedStart> {
        self.misplaced_start.as_ref()
    }

    /// Returns the damage that was found in the segments when the log was opened. The list usually
    /// has only the first damage of each segment.
    pub fn damaged(&self) -> &[Damaged] {
        &self.damaged
    }

    /// Returns the parse error if `leader-epoch-checkpoint` was malformed when the log was opened.
    /// The leader epochs were then rebuilt from the batches.
    pub const fn malformed_epochs(&self) -> Option<&CheckpointError> {
        self.malformed_epochs.as_ref()
    }

    /// Returns the log's current configuration.
    pub fn config(&self) -> Arc<LogConfig> {
        self.lock().config.clone()
    }

    /// Returns the first offset that may be read. Retention and DeleteRecords requests advance this
    /// offset.
    pub fn log_start_offset(&self) -> Offset {
        self.lock().log_start_offset
    }

    /// Returns the base offset of the first local segment.
    pub fn first_base_offset(&self) -> Offset {
        self.lock().segments[0].base_offset()
    }

    /// Returns the offset that the next appended record will get.
    pub fn log_end_offset(&self) -> Offset {
        self.lock().log_end.offset
    }

    /// Returns the recovery point. All records below this offset are fsynced.
    pub fn recovery_point(&self) -> Offset {
        self.lock().recovery_point
    }

    /// Returns the total size of the batches in all local segments, in bytes.
    pub fn size_bytes(&self) -> u64 {
        let segments = self.lock().segments.clone();
        segments.iter().map(|segment| segment.size()).sum()
    }

    /// Returns the time of the last append, in milliseconds since 1970. If nothing was appended
    /// since the log was opened, this is the modification time of the last non-empty segment file.
    pub fn appended_ms(&self) -> i64 {
        self.last_progress().appended_ms
    }

    /// Returns the largest timestamp in the last non-empty segment.
    pub fn last_timestamp_ms(&self) -> Option<i64> {
        self.last_progress().largest.map(|largest| largest.timestamp)
    }

    /// Returns the number of local segments, which is at least one.
    pub fn segment_count(&self) -> usize {
        self.lock().segments.len()
    }

    /// Returns the latest leader epoch and its start offset.
    pub fn latest_epoch(&self) -> Option<(LeaderEpoch, Offset)> {
        self.lock().epochs.latest()
    }

    /// Returns a copy of the leader epoch cache, which has the start offset of each epoch.
    pub fn leader_epochs(&self) -> LeaderEpochs {
        self.lock().epochs.clone()
    }

    /// Returns the largest known leader epoch that is not above `epoch`, and the offset at which
    /// that epoch ends (KIP-101, KIP-279). If `epoch` is below all known epochs, returns `epoch`
    /// itself with the start offset of the earliest known epoch. Returns `None` if `epoch` is
    /// undefined or above all known epochs.
    pub fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> Option<(LeaderEpoch, Offset)> {
        let state = self.lock();
        state.epochs.end_offset_of(epoch, state.log_end.offset)
    }

    /// Returns the leader epoch in which the record at `offset` was written.
    pub fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.lock().epochs.epoch_at(offset)
    }

    /// Calls `see` for each known producer in the order of producer IDs, and returns the results.
    pub fn producers<T>(&self, see: impl Fn(ProducerId, &ProducerEntry) -> T) -> Vec<T> {
        let state = self.lock();
        let producers = state.producers.producers();
        producers.map(|(id, entry)| see(id, entry)).collect()
    }

    /// Returns the size and timestamps of the last non-empty segment, or of the active segment if
    /// all segments are empty.
    fn last_progress(&self) -> Progress {
        let state = self.lock();
        let last = state.segments.iter().rfind(|segment| segment.size() > 0);
        last.unwrap_or_else(|| state.active()).progress()
    }

    /// Locks the handle to the log directory's health. Callers must release the guard quickly, and
    /// must not call this while they hold the state lock.
    fn health_mut(&self) -> MutexGuard<'_, Arc<DirectoryHealth>> {
        lock(&self.health)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    /// Reports a failed disk operation to the log directory, unless the log was deleted, and wraps
    /// the error in [`LogError::Disk`].
    pub(crate) fn disk_failed(&self, error: DiskError) -> LogError {
        if !self.retired.load(Ordering::Relaxed) {
            self.health_mut().operation_failed(&error);
        }
        LogError::Disk(error)
    }

    /// Reports a failed fsync, unless the log was deleted. The report takes the log directory
    /// offline whatever the cause, even a full disk, because it is then unknown which bytes have
    /// reached the disk.
    fn sync_failed(&self, error: DiskError) -> LogError {
        if !self.retired.load(Ordering::Relaxed) {
            self.health_mut().fail(&error);
        }
        LogError::Disk(error)
    }

    /// Converts a reader's error. A read that the device fails becomes [`LogError::Unreadable`] and
    /// leaves the log directory online: a later check of the segment decides whether to repair the
    /// segment or to fail the directory. Other errors are converted by [`Self::scan_failed`].
    pub(crate) fn read_failed(&self, segment: &Arc<Segment>, error: ScanError) -> LogError {
        protocol::mutant!(read_errors_fail_the_log_directory {
            return self.scan_failed(segment, error);
        });
        match error {
            ScanError::Disk(error) if error.kind() == DiskErrorKind::Failed => {
                LogError::Unreadable { base_offset: segment.base_offset(), error }
            }
            error => self.scan_failed(segment, error),
        }
    }

    /// Converts an error from scanning `segment`, and reports an I/O error to the log directory.
    /// "File not found" is not reported if the segment was removed from the log in the meantime.
    fn scan_failed(&self, segment: &Arc<Segment>, error: ScanError) -> LogError {
        match error {
            ScanError::Disk(error)
                if error.kind() == DiskErrorKind::NotFound && !self.has_segment(segment) =>
            {
                LogError::Disk(error)
            }
            error => self.load_failed(LoadError::Scan(segment.clone(), error)),
        }
    }

    fn has_segment(&self, segment: &Arc<Segment>) -> bool {
        let state = self.lock();
        !state.is_starting_over && state.segments.iter().any(|one| Arc::ptr_eq(one, segment))
    }

    fn load_failed(&self, error: LoadError) -> LogError {
        if let LoadError::Scan(_, ScanError::Disk(error)) = error {
            return self.disk_failed(error);
        }
        error.report(&self.health_mut(), &self.directory())
    }
}
