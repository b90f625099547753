//! One segment of a log: the `.log` file with the record batches, and the segment's index files.
//!
//! The log, not this module, assigns offsets, tracks producers, and decides when a segment is
//! sealed (closed for appends) or deleted. The log's append path and recovery verify the checksums
//! of batches.
//!
//! Invariants:
//! - Any bytes in the `.log` file after [`Segment::size`] are not part of the segment.
//! - An index entry is only a hint. A search for an offset or a timestamp verifies the entry
//!   against the batch header that the entry points to, and ignores the entry if the two disagree.
//! - Only one caller at a time modifies a segment, while any number of callers may search the
//!   segment concurrently.

mod aborted_check;
mod batch_check;
mod damage;
mod index_builder;
mod index_check;
mod index_file;
mod load;
mod offset_index;
mod progress;
mod scan;
mod search;
mod sector_reader;
mod time_index;
mod transactions;
mod untouched;

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use protocol::ids::Offset;
use protocol::sync::lock;

use crate::disk::{Disk, DiskError, DiskErrorKind, DiskFile};
use crate::names::{LogFileKind, LogFileName};
use index_file::{IndexEntry, entries_max};
use offset_index::{OffsetEntry, OffsetIndex};
use time_index::{TimeEntry, TimeIndex};

pub(crate) use aborted_check::AbortedCheck;
pub(crate) use batch_check::{BatchCheck, CheckStep, ExpectedBatches};
pub use batch_check::{DamageFault, DamagedRange};
pub(crate) use damage::{Damage, Sound};
pub(crate) use index_builder::IndexBuilder;
pub(crate) use index_check::IndexCheck;
pub use index_check::IndexFault;
pub(crate) use offset_index::relative_offset;
pub(crate) use progress::{LargestTimestamp, NextAppend, Progress, RollLimits};
pub use scan::BatchFault;
pub(crate) use scan::{BATCHES_CHUNK_BYTES, BatchAt, Scan, ScanError};
pub use search::{TimestampOffset, find_in_batch};
pub use sector_reader::ReadFrom;
pub(crate) use sector_reader::SectorReader;
pub(crate) use transactions::Transactions;

/// A log segment with its open files.
#[derive(Debug)]
pub(crate) struct Segment {
    base_offset: Offset,
    log: Arc<dyn DiskFile>,
    offset_index: OffsetIndex,
    time_index: TimeIndex,
    transactions: Transactions,
    progress: Mutex<Progress>,
    tolerates_bad_sectors: AtomicBool,
    /// The settings with which the first write will preallocate the indexes. The value is `Some`
    /// only while the segment is "untouched", which means that its files have not changed since the
    /// last clean shutdown.
    untouched: Mutex<Option<IndexSettings>>,
}

/// The open `.log`, `.index` and `.timeindex` files of a segment.
#[derive(Debug)]
pub(crate) struct SegmentFiles {
    pub(crate) log: Arc<dyn DiskFile>,
    pub(crate) offset_index: Arc<dyn DiskFile>,
    pub(crate) time_index: Arc<dyn DiskFile>,
}

/// The settings for the offset index and the time index of a segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct IndexSettings {
    /// The maximum size of each index file, in bytes. The indexes of the active segment are
    /// preallocated to this size.
    pub(crate) bytes_max: u32,
    /// The value of `index.interval.bytes`. A batch gets an index entry once more than this many
    /// bytes have been appended since the previous entry.
    pub(crate) interval_bytes: u32,
}

/// Treats a disk-full error from an index write as success. The unwritten index entries stay in
/// memory, and a later write includes them.
pub(crate) fn unless_full(written: Result<(), DiskError>) -> Result<(), DiskError> {
    match written {
        Err(error) if error.kind() == DiskErrorKind::NoSpace => Ok(()),
        written => written,
    }
}

impl Segment {
    /// Creates an empty segment, discarding the previous content of `files`. The `.log` file is
    /// preallocated to `log_bytes` bytes.
    pub(crate) async fn create(
        base_offset: Offset,
        files: SegmentFiles,
        log_bytes: u64,
        settings: IndexSettings,
        now_ms: i64,
    ) -> Result<Self, DiskError> {
        files.log.set_size(0).await?;
        files.log.set_size(log_bytes).await?;
        Ok(Self {
            base_offset,
            log: files.log,
            offset_index: OffsetIndex::create(files.offset_index, settings.bytes_max).await?,
            time_index: TimeIndex::create(files.time_index, settings.bytes_max).await?,
            transactions: Transactions::none(base_offset),
            progress: Mutex::new(Progress::empty(now_ms)),
            tolerates_bad_sectors: AtomicBool::new(false),
            untouched: Mutex::new(None),
        })
    }

    /// Opens a segment from existing files. The last batches and index entries are not validated
    /// yet, so the caller must continue with [`Self::load_sealed`], with [`Self::load_tail`], or
    /// with a recovery that starts with [`Self::rewind`].
    pub(crate) async fn open(
        base_offset: Offset,
        files: SegmentFiles,
        transactions: Transactions,
        now_ms: i64,
    ) -> Result<Self, DiskError> {
        let mut progress = Progress::empty(now_ms);
        progress.size = files.log.size().await?;
        progress.appended_ms = files.log.modified_ms().await?.unwrap_or(now_ms);
        Ok(Self {
            base_offset,
            log: files.log,
            offset_index: OffsetIndex::open(files.offset_index).await?,
            time_index: TimeIndex::open(files.time_index).await?,
            transactions,
            progress: Mutex::new(progress),
            tolerates_bad_sectors: AtomicBool::new(false),
            untouched: Mutex::new(None),
        })
    }

    /// Sets whether scans treat an unreadable sector as corrupt bytes instead of returning an I/O
    /// error. Startup must tolerate such sectors, because a log can be repaired only after it is
    /// loaded.
    pub(crate) fn tolerate_bad_sectors(&self, is_tolerant: bool) {
        protocol::mutant!(a_bad_sector_prevents_the_startup: is_tolerant = false);
        self.tolerates_bad_sectors.store(is_tolerant, Ordering::Relaxed);
    }

    fn scanned_file(&self) -> Arc<dyn DiskFile> {
        match self.tolerates_bad_sectors.load(Ordering::Relaxed) {
            true => SectorReader::new(&self.log, ReadFrom::PageCache),
            false => Arc::clone(&self.log),
        }
    }

    /// Writes batches to the `.log` file after the last batch. The batches become part of the
    /// segment only when the caller passes them to [`Self::note`].
    pub(crate) async fn write(&self, batches: &[u8]) -> Result<(), DiskError> {
        if let Some(settings) = self.touch() {
            Box::pin(self.unseal(settings)).await?;
        }
        self.log.write_at(&[batches], self.size()).await
    }

    /// Adds a batch to the segment's size and timestamps. The batch must already be in the file, at
    /// the segment's current end. About once per `index.interval.bytes`, this also adds an offset
    /// index entry and, if the largest timestamp has grown, a time index entry.
    pub(crate) fn note(&self, batch: &BatchAt, settings: IndexSettings) {
        let mut progress = self.lock();
        assert_eq!(progress.size, batch.position, "batches lie one behind the other");
        let indexed = progress.note(batch, settings.interval_bytes);
        let largest = progress.largest;
        drop(progress);
        if !indexed {
            return;
        }
        if let Some(entry) = OffsetEntry::new(self.base_offset, batch.last_offset(), batch.position)
        {
            self.offset_index.push(entry);
        }
        self.note_time(largest);
    }

    /// Records `now_ms` as the time of the last append to this segment.
    pub(crate) fn appended_at(&self, now_ms: i64) {
        self.lock().appended_ms = now_ms;
    }

    /// Makes the log cleaner skip this segment until the segment is truncated or reopened.
    pub(crate) fn set_uncleanable(&self) {
        self.lock().is_uncleanable = true;
    }

    /// Records whether this segment has the same size as the segment that it replaces. If so, name
    /// and size cannot distinguish the two files (see [`Progress::has_twin`]).
    pub(crate) fn note_replaced(&self, replaced: &Self) {
        let has_twin = replaced.size() == self.size();
        self.lock().has_twin = has_twin;
    }

    /// Clears [`Progress::has_twin`]. The log calls this when it deletes the file of the segment
    /// that this segment replaced.
    pub(crate) fn forget_replaced(&self) {
        self.lock().has_twin = false;
    }

    fn note_time(&self, largest: Option<LargestTimestamp>) {
        if let Some(entry) = self.next_time_entry(largest) {
            self.time_index.push(entry);
        }
    }

    /// Returns a time index entry for the `largest` timestamp. Returns `None` if `largest` is
    /// `None` or cannot be encoded, or if the time index already has that timestamp or a later one.
    fn next_time_entry(&self, largest: Option<LargestTimestamp>) -> Option<TimeEntry> {
        let largest = largest?;
        if self.time_index.last().is_some_and(|last| last.timestamp >= largest.timestamp) {
            return None;
        }
        TimeEntry::new(self.base_offset, largest.last_offset, largest.timestamp)
    }

    /// Writes the buffered entries of both indexes to their files if the buffer of either index is
    /// full.
    pub(crate) async fn write_indexes_when_full(&self) -> Result<(), DiskError> {
        match self.offset_index.is_tail_full() || self.time_index.is_tail_full() {
            true => Box::pin(self.write_indexes()).await,
            false => Ok(()),
        }
    }

    /// Writes all buffered entries of the offset index and the time index to their files.
    pub(crate) async fn write_indexes(&self) -> Result<(), DiskError> {
        self.offset_index.write_tail().await?;
        self.time_index.write_tail().await
    }

    /// Writes the buffered aborted transactions to the segment's `.txnindex` file in `directory`,
    /// and creates that file if necessary.
    pub(crate) async fn write_transactions(
        &self,
        disk: &dyn Disk,
        directory: &Path,
    ) -> Result<(), DiskError> {
        self.transactions.write_tail(disk, &self.transactions_path(directory)).await
    }

    fn transactions_path(&self, directory: &Path) -> PathBuf {
        let name = LogFileName::live(self.base_offset, LogFileKind::TransactionIndex);
        directory.join(name.to_string())
    }

    /// Seals the segment, which closes it for appends: adds the final time index entry, writes all
    /// buffered index entries, and trims the preallocated space from the files.
    pub(crate) async fn seal(&self, disk: &dyn Disk, directory: &Path) -> Result<(), DiskError> {
        let transactions = self.transactions_path(directory);
        self.seal_as(disk, &transactions).await
    }

    /// Seals the segment like [`Self::seal`], but writes any aborted transactions to the path
    /// `transactions`. This serves segments whose files still have temporary names, such as
    /// `.cleaned`.
    pub(crate) async fn seal_as(
        &self,
        disk: &dyn Disk,
        transactions: &Path,
    ) -> Result<(), DiskError> {
        self.touch();
        let largest = self.lock().largest;
        self.note_time(largest);
        // Run all steps before returning an error, so that a step that fails on a full disk does
        // not prevent the other steps.
        let offsets = self.offset_index.trim().await;
        let times = self.time_index.trim().await;
        let aborted = self.transactions.write_tail(disk, transactions).await;
        self.cut_file().await?;
        offsets.and(times)?;
        aborted
    }

    /// Prepares the segment for further appends by preallocating both index files again. A
    /// disk-full error is ignored.
    pub(crate) async fn unseal(&self, settings: IndexSettings) -> Result<(), DiskError> {
        self.touch();
        unless_full(self.offset_index.preallocate(settings.bytes_max).await)?;
        unless_full(self.time_index.preallocate(settings.bytes_max).await)
    }

    /// Truncates the `.log` file to [`Self::size`], which removes preallocated space and any other
    /// bytes that are not part of the segment.
    pub(crate) async fn cut_file(&self) -> Result<(), DiskError> {
        let size = self.size();
        if self.log.size().await? == size {
            return Ok(());
        }
        self.log.set_size(size).await?;
        // Truncation has changed the file's modification time, so restore the time of the last
        // append. After a restart, a follower uses that time to determine how long it was offline.
        // Ignore errors, because a file system that refuses to set the time has not failed.
        let _ = self.log.set_modified_ms(self.progress().appended_ms).await;
        Ok(())
    }

    /// Fsyncs the `.log` file and the index files, one after another. Index entries that are still
    /// buffered in memory are not written.
    pub(crate) async fn sync(&self) -> Result<(), DiskError> {
        self.log.sync().await?;
        self.offset_index.sync().await?;
        self.time_index.sync().await?;
        self.transactions.sync().await
    }

    /// Fsyncs only the `.log` file, not the indexes.
    pub(crate) async fn sync_log(&self) -> Result<(), DiskError> {
        self.log.sync().await
    }

    /// Returns whether the log must roll a new segment before the `next` append.
    pub(crate) fn is_roll_due(&self, next: &NextAppend, limits: &RollLimits) -> bool {
        self.lock().is_roll_due(next, limits)
            || self.offset_index.count() >= entries_max::<OffsetEntry>(limits.index_bytes)
            // Reserve one time index slot for the final entry, which is added when the segment is
            // sealed.
            || self.time_index.count() + 1 >= entries_max::<TimeEntry>(limits.index_bytes)
            || relative_offset(self.base_offset, next.last_offset).is_none()
    }

    /// Returns the offset in the segment's file names. No batch in the segment starts below this
    /// offset.
    pub(crate) const fn base_offset(&self) -> Offset {
        self.base_offset
    }

    /// Returns the segment's `.log` file.
    pub(crate) fn file(&self) -> &Arc<dyn DiskFile> {
        &self.log
    }

    /// Returns the segment's index of aborted transactions.
    pub(crate) const fn transactions(&self) -> &Transactions {
        &self.transactions
    }

    /// Returns the size of the segment in bytes, including any damaged bytes that the segment
    /// keeps, but excluding preallocated space.
    pub(crate) fn size(&self) -> u64 {
        self.lock().size
    }

    /// Returns the sizes of the offset index and the time index in bytes, counting only their
    /// entries and not the preallocated space.
    pub(crate) fn index_bytes(&self) -> (u64, u64) {
        let offsets = self.offset_index.count() * OffsetEntry::SIZE as u64;
        (offsets, self.time_index.count() * TimeEntry::SIZE as u64)
    }

    /// Returns the maximum timestamp of the segment's first valid batch, or `None` if the segment
    /// has no such batch.
    pub(crate) async fn first_timestamp(&self) -> Result<Option<i64>, DiskError> {
        let progress = self.progress();
        if progress.first_timestamp.is_some() {
            return Ok(progress.first_timestamp);
        }
        // Only the first header is needed, and appends may be waiting for this read, so avoid
        // verifying the batch's checksum.
        let first = self.scan_headers(0, progress.size).seeking_first().next_sound().await?;
        Ok(first.batch.map(|batch| batch.header.max_timestamp_ms))
    }

    /// Returns a copy of the segment's current size and timestamps.
    pub(crate) fn progress(&self) -> Progress {
        *self.lock()
    }

    fn lock(&self) -> MutexGuard<'_, Progress> {
        lock(&self.progress)
    }
}
