//! The log's part of compaction: the state to decide by, new segments beside those in use, and the
//! swap that replaces the old ones.
//!
//! Not the job of this module: what the new segments hold (`crate::cleaner`).
//!
//! The swap, so that a crash at any point leaves the old segments or the new one: the new files are
//! durable as `.cleaned`; they become `.swap`, durably; the old ones become `.deleted`; the new
//! ones get their names. A start that finds a `.swap` and no `.cleaned` goes on from there, and can
//! tell by the last batch of the new segment which old ones it has replaced, but for those behind
//! it of which nothing is left. Therefore those go one by one, the first one first: what a crash
//! brings back of them is an end of the log as it was, with everything its records need.
//!
//! Invariants:
//! - Cleaning holds no lock while it reads and writes. The swap looks whether the old segments are
//!   still there as they were read, and gives up if they are not.
//! - Readers that hold a replaced segment can go on reading for `file.delete.delay.ms`.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use protocol::ids::Offset;

use super::files::{self, SEGMENT_KINDS};
use super::state::Segments;
use super::writer::Writer;
use super::{Log, LogError};
use crate::cleaner::{LastRecord, LogSummary, SegmentSummary};
use crate::config::LogConfig;
use crate::disk::{DiskError, DiskErrorKind, OpenMode, if_there, remove_if_there};
use crate::names::{LogFileKind, LogFileName, LogFileStage};
use crate::segment::{IndexSettings, Segment, SegmentFiles};

/// A segment that was made of others, and what is in it.
#[derive(Debug)]
pub(crate) struct CleanedSegment {
    pub(crate) segment: Arc<Segment>,
    /// Of the last batch; none if there is no batch.
    pub(crate) last_offset: Option<Offset>,
}

/// A log at one moment, to be cleaned.
pub(crate) struct CompactionView {
    pub(crate) segments: Segments,
    pub(crate) config: Arc<LogConfig>,
    truncations: u64,
}

impl Log {
    /// Whether the log is or was compacted, so that a gap in its offsets is no sign of a loss.
    pub fn is_compacted(&self) -> bool {
        self.lock().is_compacted()
    }

    /// Up to where the log was cleaned; none if it never was.
    pub fn cleaned_to(&self) -> Option<Offset> {
        self.lock().cleaned_to
    }

    /// Notes up to where a log that was just opened had been cleaned. If it has lost some of that,
    /// nobody knows what comes in its place.
    pub(crate) fn restore_cleaned_to(&self, offset: Option<Offset>) {
        let mut state = self.lock();
        let log_end_offset = state.log_end.offset;
        state.cleaned_to = offset.filter(|offset| *offset <= log_end_offset);
    }

    /// Notes up to where the log is cleaned, unless it was truncated since it was looked at.
    pub(crate) fn note_cleaned(&self, view: &CompactionView, offset: Offset) {
        let mut state = self.lock();
        if state.truncations == view.truncations {
            state.cleaned_to = Some(offset);
        }
    }

    /// Sizes and times by which the cleaner decides whether the log is due.
    pub(crate) fn compaction_summary(&self, high_watermark: Offset) -> LogSummary {
        let last_stable_offset = self.last_stable_offset(high_watermark);
        let state = self.lock();
        let summary = |segment: &Arc<Segment>| {
            let progress = segment.progress();
            SegmentSummary {
                base_offset: segment.base_offset(),
                size_bytes: progress.size,
                newest_ms: progress.newest_ms(),
            }
        };
        LogSummary {
            log_start_offset: state.local_start_offset(),
            log_end_offset: state.log_end.offset,
            last_stable_offset,
            cleaned_to: state.cleaned_to,
            segments: state.segments.iter().map(summary).collect(),
        }
    }

    /// The timestamps of the first batches of the segments that are not the active one and hold
    /// offsets from `from` on.
    ///
    /// # Errors
    /// When the disk fails.
    pub(crate) async fn first_timestamps(&self, from: Offset) -> Result<Vec<i64>, LogError> {
        let segments = self.lock().segments.clone();
        let first = super::state::floor_index(&segments, from).unwrap_or(0);
        let mut timestamps = Vec::new();
        for segment in &segments[first..segments.len() - 1] {
            let found = segment.first_timestamp().await;
            timestamps.extend(found.map_err(|error| self.read_failed(segment, error.into()))?);
        }
        Ok(timestamps)
    }

    pub(crate) fn compaction_view(&self) -> CompactionView {
        let state = self.lock();
        CompactionView {
            segments: state.segments.clone(),
            config: state.config.clone(),
            truncations: state.truncations,
        }
    }

    /// The settings for indexes of its segments.
    pub(crate) fn index_settings(&self) -> IndexSettings {
        files::index_settings(&self.config())
    }

    /// Whether the segments of a view are still worth reading, and the log is still compacted.
    pub(crate) fn is_as_viewed(&self, view: &CompactionView) -> bool {
        let state = self.lock();
        let is_same = state.truncations == view.truncations && !state.is_copied;
        is_same && state.config.compact && !self.retired.load(Ordering::Relaxed)
    }

    /// Has cleanings leave a segment of a view as it is from now on, because of damage in it.
    /// Returns false if the log is not as it was viewed: then what was read may have been cut.
    pub(crate) fn leave_uncleaned(&self, view: &CompactionView, base_offset: Offset) -> bool {
        let is_as_viewed = self.is_as_viewed(view);
        let mut segments = view.segments.iter();
        let segment = segments.find(|segment| segment.base_offset() == base_offset);
        if let Some(segment) = segment.filter(|_| is_as_viewed) {
            segment.set_uncleanable();
        }
        is_as_viewed
    }

    /// Bytes of the segments that cleanings leave as they are.
    pub(crate) fn uncleanable_bytes(&self) -> u64 {
        let segments = self.lock().segments.clone();
        let progress = segments.iter().map(|segment| segment.progress());
        progress.filter(|progress| progress.is_uncleanable).map(|progress| progress.size).sum()
    }

    /// The last record of each active producer, which a cleaning must keep.
    pub(crate) fn last_records(&self) -> BTreeMap<i64, LastRecord> {
        self.with_producers(|producers| {
            let records = producers.producers().map(|(id, entry)| {
                let last = LastRecord {
                    last_data_offset: entry.batches().last().map(|batch| batch.last_offset),
                    producer_epoch: entry.producer_epoch().0,
                };
                (id.0, last)
            });
            records.collect()
        })
    }

    /// Makes an empty segment beside those in use, that a crash would take away. What it is going
    /// to hold was last appended to at `appended_ms`.
    ///
    /// # Errors
    /// When the disk fails.
    pub(crate) async fn create_cleaned(
        &self,
        base_offset: Offset,
        appended_ms: i64,
    ) -> Result<Arc<Segment>, LogError> {
        // The directory is not renamed meanwhile.
        let _flushing = self.flushing.lock().await;
        drop(self.lock_writer().await?);
        let settings = self.index_settings();
        let created = self.open_cleaned(base_offset, settings, appended_ms).await;
        created.map_err(|error| self.disk_failed(error))
    }

    async fn open_cleaned(
        &self,
        base_offset: Offset,
        settings: IndexSettings,
        appended_ms: i64,
    ) -> Result<Arc<Segment>, DiskError> {
        let path = |kind| self.cleaned_path(base_offset, kind);
        let transactions = path(LogFileKind::TransactionIndex);
        remove_if_there(self.disk.as_ref(), &transactions).await?;
        let mode = OpenMode::WriteOrCreate;
        let files = SegmentFiles {
            log: self.disk.open(&path(LogFileKind::Records), mode).await?,
            offset_index: self.disk.open(&path(LogFileKind::OffsetIndex), mode).await?,
            time_index: self.disk.open(&path(LogFileKind::TimeIndex), mode).await?,
        };
        let segment = Segment::create(base_offset, files, 0, settings, appended_ms).await?;
        Ok(Arc::new(segment))
    }

    fn cleaned_path(&self, base_offset: Offset, kind: LogFileKind) -> PathBuf {
        self.staged_path(base_offset, kind, LogFileStage::Cleaned)
    }

    fn staged_path(&self, base_offset: Offset, kind: LogFileKind, stage: LogFileStage) -> PathBuf {
        let name = LogFileName::staged(base_offset, kind, stage);
        self.directory().join(name.to_string())
    }

    /// Removes the files of a segment that was made and is not wanted.
    ///
    /// # Errors
    /// When the disk fails.
    pub(crate) async fn drop_cleaned(&self, base_offset: Offset) -> Result<(), LogError> {
        let _flushing = self.flushing.lock().await;
        self.remove_stage(base_offset, LogFileStage::Cleaned).await
    }

    async fn remove_stage(&self, base_offset: Offset, stage: LogFileStage) -> Result<(), LogError> {
        for kind in SEGMENT_KINDS {
            let path = self.staged_path(base_offset, kind, stage);
            let removed = remove_if_there(self.disk.as_ref(), &path).await;
            removed.map_err(|error| self.disk_failed(error))?;
        }
        Ok(())
    }

    /// Lets a segment that was made and sealed take the place of the neighbours it was made from.
    /// Returns false if those are not there any more as they were viewed.
    ///
    /// # Errors
    /// When the disk fails.
    pub(crate) async fn replace_segments(
        &self,
        view: &CompactionView,
        replaced: &[Arc<Segment>],
        cleaned: &CleanedSegment,
        now_ms: i64,
    ) -> Result<bool, LogError> {
        let _flushing = self.flushing.lock().await;
        let mut writer = self.lock_writer().await?;
        // The topic may keep all records since the cleaning has begun (KAFKA-12840).
        if !self.config().compact {
            return Ok(false);
        }
        self.swap(&mut writer, view.truncations, replaced, cleaned, now_ms).await
    }

    /// The swap itself, under the flush lock. `truncations` is the count when `replaced` were read.
    /// A new segment with a higher base offset than the first of them is inserted after it.
    pub(super) async fn swap(
        &self,
        writer: &mut Writer,
        truncations: u64,
        replaced: &[Arc<Segment>],
        cleaned: &CleanedSegment,
        now_ms: i64,
    ) -> Result<bool, LogError> {
        let segment = &cleaned.segment;
        let Some(place) = self.find_viewed(truncations, replaced) else {
            return Ok(false);
        };
        let kept_count = usize::from(segment.base_offset() > replaced[0].base_offset());
        let (place, replaced) = (place + kept_count, &replaced[kept_count..]);
        if let Some(first) = replaced.first() {
            segment.note_replaced(first);
        }
        writer.changing_files = true;
        self.begin_swap(writer, segment).await?;
        self.sync_directory().await?;
        {
            let mut state = self.lock();
            let mut segments = state.segments.to_vec();
            segments.splice(place..place + replaced.len(), [Arc::clone(segment)]);
            state.segments = segments.into();
            state.recent.clear();
        }
        self.mark_replaced(writer, replaced, cleaned, now_ms).await?;
        self.rename_stage(writer, segment, LogFileStage::Swap, LogFileStage::Live).await?;
        self.lock().names_changes += 1;
        writer.changing_files = false;
        Ok(true)
    }

    /// Ends a segment that was made, and makes it durable.
    ///
    /// # Errors
    /// When the disk fails.
    pub(crate) async fn seal_cleaned(&self, cleaned: &Segment) -> Result<(), LogError> {
        let _flushing = self.flushing.lock().await;
        let base_offset = cleaned.base_offset();
        let transactions = self.cleaned_path(base_offset, LogFileKind::TransactionIndex);
        let sealed = cleaned.seal_as(self.disk.as_ref(), &transactions).await;
        sealed.map_err(|error| self.disk_failed(error))?;
        // Records without timestamps are as old as their segment. Where the file system refuses to
        // set that, they only stay longer.
        let appended_ms = cleaned.progress().appended_ms;
        let _ = cleaned.file().set_modified_ms(appended_ms).await;
        let synced = cleaned.sync().await;
        synced.map_err(|error| self.sync_failed(error))?;
        self.sync_directory().await
    }

    /// Where segments of a view lie among those in use.
    fn find_viewed(&self, truncations: u64, replaced: &[Arc<Segment>]) -> Option<usize> {
        let state = self.lock();
        if state.is_copied {
            return None;
        }
        let first = replaced.first()?;
        let mut segments = state.segments.iter();
        let place = segments.position(|segment| Arc::ptr_eq(segment, first))?;
        let found = state.segments.get(place..place + replaced.len())?;
        let mut pairs = found.iter().zip(replaced);
        let is_same = pairs.all(|(found, replaced)| Arc::ptr_eq(found, replaced));
        let is_active = place + replaced.len() == state.segments.len();
        (is_same && !is_active && state.truncations == truncations).then_some(place)
    }

    /// Gives the files of a segment that was made their names for the swap. If there is no space
    /// for them, the files are removed, and the log is as it was.
    async fn begin_swap(&self, writer: &mut Writer, segment: &Segment) -> Result<(), LogError> {
        let (from, to) = (LogFileStage::Cleaned, LogFileStage::Swap);
        let renamed = self.rename_stage(writer, segment, from, to).await;
        if renamed.as_ref().is_err_and(LogError::is_disk_full) {
            // A start that finds only `.swap` files goes on with the swap, so these go first.
            self.remove_stage(segment.base_offset(), to).await?;
            self.remove_stage(segment.base_offset(), from).await?;
            writer.changing_files = false;
        }
        renamed
    }

    /// Gives the files of a segment the names of another stage. If the disk has no space for them,
    /// the files go first that wait for their removal.
    async fn rename_stage(
        &self,
        writer: &mut Writer,
        segment: &Segment,
        from: LogFileStage,
        to: LogFileStage,
    ) -> Result<(), LogError> {
        for kind in SEGMENT_KINDS {
            let path = |stage| self.staged_path(segment.base_offset(), kind, stage);
            let (from, to) = (path(from), path(to));
            let mut renamed = self.disk.rename(&from, &to).await;
            if renamed.as_ref().is_err_and(|error| error.kind() == DiskErrorKind::NoSpace) {
                self.delete_waiting(writer).await?;
                renamed = self.disk.rename(&from, &to).await;
            }
            let renamed = if_there(renamed).map_err(|error| self.disk_failed(error))?;
            let is_optional = kind == LogFileKind::TransactionIndex;
            assert!(renamed.is_some() || is_optional, "a segment has its files");
        }
        Ok(())
    }

    /// Takes the names from the files of replaced segments. The snapshot where the new segment
    /// begins stays.
    async fn mark_replaced(
        &self,
        writer: &mut Writer,
        replaced: &[Arc<Segment>],
        cleaned: &CleanedSegment,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let last_offset = cleaned.last_offset;
        for segment in replaced {
            let keeps_snapshot = segment.base_offset() == cleaned.segment.base_offset();
            self.mark_segment_deleted(writer, segment, keeps_snapshot, now_ms).await?;
            // The next start would not know that this one is replaced.
            if last_offset.is_none_or(|last| segment.base_offset() > last) {
                self.sync_directory().await?;
            }
        }
        // Nor would it once the new segment has its name.
        self.sync_directory().await
    }
}
