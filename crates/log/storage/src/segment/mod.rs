//! One segment of a log: its `.log` file with the batches, and the indexes beside it.
//!
//! Not the job of this module: which offset comes next, producers, and when a segment is sealed or
//! removed; the log knows. Checksums are compared by appends and by recovery.
//!
//! Invariants:
//! - Bytes behind [`Segment::size`] are not part of the segment, whatever the file holds there.
//! - An index entry is a hint: what is found with its help is verified by the batch header, and
//!   where they disagree the segment is searched from its start.
//! - One caller at a time changes a segment; any number may search it meanwhile.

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

/// A segment with its files.
#[derive(Debug)]
pub(crate) struct Segment {
    base_offset: Offset,
    log: Arc<dyn DiskFile>,
    offset_index: OffsetIndex,
    time_index: TimeIndex,
    transactions: Transactions,
    progress: Mutex<Progress>,
    tolerates_bad_sectors: AtomicBool,
    /// The settings for the deferred unsealing, while the segment is untouched.
    untouched: Mutex<Option<IndexSettings>>,
}

/// The files of a segment, open.
#[derive(Debug)]
pub(crate) struct SegmentFiles {
    pub(crate) log: Arc<dyn DiskFile>,
    pub(crate) offset_index: Arc<dyn DiskFile>,
    pub(crate) time_index: Arc<dyn DiskFile>,
}

/// Settings for the indexes of a segment.
#[derive(Debug, Clone, Copy)]
pub(crate) struct IndexSettings {
    /// So large may each index become, in bytes; so much is preallocated while it is active.
    pub(crate) bytes_max: u32,
    /// More than so many bytes of batches lie between two entries.
    pub(crate) interval_bytes: u32,
}

/// Lets the entries of an index that find no space stay in memory: a later write takes them along.
pub(crate) fn unless_full(written: Result<(), DiskError>) -> Result<(), DiskError> {
    match written {
        Err(error) if error.kind() == DiskErrorKind::NoSpace => Ok(()),
        written => written,
    }
}

impl Segment {
    /// An empty segment; what its files held is forgotten. `log_bytes` of its log are allocated.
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

    /// The segment its files hold. Its last bytes and entries may be no good; the caller goes on
    /// with [`Self::load_sealed`], [`Self::load_tail`] or a recovery from [`Self::rewind`].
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

    /// Sets whether scans treat an unreadable sector as corrupt bytes instead of failing. The
    /// startup needs that, because only a loaded log can be repaired.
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

    /// Writes batches behind the last one. They are part of the segment once they are noted.
    pub(crate) async fn write(&self, batches: &[u8]) -> Result<(), DiskError> {
        if let Some(settings) = self.touch() {
            Box::pin(self.unseal(settings)).await?;
        }
        self.log.write_at(&[batches], self.size()).await
    }

    /// Takes a batch that lies behind the last one into the segment, and into the indexes when
    /// enough bytes lie before it.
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

    /// Notes the time of an append.
    pub(crate) fn appended_at(&self, now_ms: i64) {
        self.lock().appended_ms = now_ms;
    }

    /// Has cleanings leave the segment as it is, until it is cut or opened again.
    pub(crate) fn set_uncleanable(&self) {
        self.lock().is_uncleanable = true;
    }

    /// Notes the segment that this one replaces.
    pub(crate) fn note_replaced(&self, replaced: &Self) {
        let has_twin = replaced.size() == self.size();
        self.lock().has_twin = has_twin;
    }

    /// Called when the file of a segment that this one has replaced is removed.
    pub(crate) fn forget_replaced(&self) {
        self.lock().has_twin = false;
    }

    fn note_time(&self, largest: Option<LargestTimestamp>) {
        if let Some(entry) = self.next_time_entry(largest) {
            self.time_index.push(entry);
        }
    }

    /// The entry for the largest timestamp, unless the time index has it.
    fn next_time_entry(&self, largest: Option<LargestTimestamp>) -> Option<TimeEntry> {
        let largest = largest?;
        if self.time_index.last().is_some_and(|last| last.timestamp >= largest.timestamp) {
            return None;
        }
        TimeEntry::new(self.base_offset, largest.last_offset, largest.timestamp)
    }

    /// Writes index entries that wait in memory, if enough of them do.
    pub(crate) async fn write_indexes_when_full(&self) -> Result<(), DiskError> {
        match self.offset_index.is_tail_full() || self.time_index.is_tail_full() {
            true => Box::pin(self.write_indexes()).await,
            false => Ok(()),
        }
    }

    /// Writes all index entries that wait in memory.
    pub(crate) async fn write_indexes(&self) -> Result<(), DiskError> {
        self.offset_index.write_tail().await?;
        self.time_index.write_tail().await
    }

    /// Writes the aborted transactions that wait in memory. Their file may be a new one in
    /// `directory`.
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

    /// Ends the segment for good, or until it is opened again: adds the last time index entry and
    /// cuts off what was preallocated.
    pub(crate) async fn seal(&self, disk: &dyn Disk, directory: &Path) -> Result<(), DiskError> {
        let transactions = self.transactions_path(directory);
        self.seal_as(disk, &transactions).await
    }

    /// The same for a segment that does not have its last name yet: with the path of the file of
    /// aborted transactions, should there be one.
    pub(crate) async fn seal_as(
        &self,
        disk: &dyn Disk,
        transactions: &Path,
    ) -> Result<(), DiskError> {
        self.touch();
        let largest = self.lock().largest;
        self.note_time(largest);
        // What finds no space does not keep the rest from being done.
        let offsets = self.offset_index.trim().await;
        let times = self.time_index.trim().await;
        let aborted = self.transactions.write_tail(disk, transactions).await;
        self.cut_file().await?;
        offsets.and(times)?;
        aborted
    }

    /// Gives the indexes of a segment that is to be appended to again the size they have then,
    /// unless the disk is full.
    pub(crate) async fn unseal(&self, settings: IndexSettings) -> Result<(), DiskError> {
        self.touch();
        unless_full(self.offset_index.preallocate(settings.bytes_max).await)?;
        unless_full(self.time_index.preallocate(settings.bytes_max).await)
    }

    /// Cuts off whatever the log file holds behind the last batch.
    pub(crate) async fn cut_file(&self) -> Result<(), DiskError> {
        let size = self.size();
        if self.log.size().await? == size {
            return Ok(());
        }
        self.log.set_size(size).await?;
        // The time of the file is that of the last append, by which a follower knows after a start
        // for how long it was away. A file system that refuses to set it has not failed.
        let _ = self.log.set_modified_ms(self.progress().appended_ms).await;
        Ok(())
    }

    /// Makes the batches and indexes as far as they are written durable.
    pub(crate) async fn sync(&self) -> Result<(), DiskError> {
        self.log.sync().await?;
        self.offset_index.sync().await?;
        self.time_index.sync().await?;
        self.transactions.sync().await
    }

    /// The same in the time of one fsync. It takes up to four of the device's turns, so background
    /// flushes of many logs do not use it.
    pub(crate) async fn sync_concurrently(&self) -> Result<(), DiskError> {
        let (log, offsets, times, aborted) = tokio::join!(
            biased;
            self.log.sync(),
            self.offset_index.sync(),
            self.time_index.sync(),
            self.transactions.sync(),
        );
        log.and(offsets).and(times).and(aborted)
    }

    /// Makes the batches durable.
    pub(crate) async fn sync_log(&self) -> Result<(), DiskError> {
        self.log.sync().await
    }

    /// Whether the batches about to be appended belong into a new segment.
    pub(crate) fn is_roll_due(&self, next: &NextAppend, limits: &RollLimits) -> bool {
        self.lock().is_roll_due(next, limits)
            || self.offset_index.count() >= entries_max::<OffsetEntry>(limits.index_bytes)
            // One slot is kept for the entry that is added when the segment is sealed.
            || self.time_index.count() + 1 >= entries_max::<TimeEntry>(limits.index_bytes)
            || relative_offset(self.base_offset, next.last_offset).is_none()
    }

    /// The offset that its file names carry: no batch in it starts below.
    pub(crate) const fn base_offset(&self) -> Offset {
        self.base_offset
    }

    /// The file with the batches.
    pub(crate) fn file(&self) -> &Arc<dyn DiskFile> {
        &self.log
    }

    /// Its aborted transactions.
    pub(crate) const fn transactions(&self) -> &Transactions {
        &self.transactions
    }

    /// Its size in bytes.
    pub(crate) fn size(&self) -> u64 {
        self.lock().size
    }

    /// The bytes that the entries of its offset index and of its time index take.
    pub(crate) fn index_bytes(&self) -> (u64, u64) {
        let offsets = self.offset_index.count() * OffsetEntry::SIZE as u64;
        (offsets, self.time_index.count() * TimeEntry::SIZE as u64)
    }

    /// The largest timestamp of its first sound batch; none if it has no batch.
    pub(crate) async fn first_timestamp(&self) -> Result<Option<i64>, DiskError> {
        let progress = self.progress();
        if progress.first_timestamp.is_some() {
            return Ok(progress.first_timestamp);
        }
        // Only the header is used, and appends may wait for it.
        let first = self.scan_headers(0, progress.size).seeking_first().next_sound().await?;
        Ok(first.batch.map(|batch| batch.header.max_timestamp_ms))
    }

    /// Its size and timestamps.
    pub(crate) fn progress(&self) -> Progress {
        *self.lock()
    }

    fn lock(&self) -> MutexGuard<'_, Progress> {
        lock(&self.progress)
    }
}
