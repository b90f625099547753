//! The log's side of compaction: provides the state on which the cleaner bases its decisions,
//! creates the cleaned segments next to the live segments, and swaps the cleaned segments in.
//!
//! The cleaner (`crate::cleaner`) decides which records the cleaned segments hold.
//!
//! A crash at any point of a swap must leave either the old segments or the new segment. The steps
//! are:
//! 1. The new files are fsynced with the suffix `.cleaned`.
//! 2. The new files are durably renamed to `.swap`.
//! 3. The old files are renamed to `.deleted`.
//! 4. The new files are renamed to their final names.
//!
//! A startup that finds `.swap` files and no `.cleaned` files completes the swap, and deletes the
//! old segments up to the last batch of the new segment. The startup cannot recognize later old
//! segments, of which compaction kept no record. Step 3 therefore removes those segments durably
//! one by one, oldest first. The old segments that survive a crash are then a contiguous suffix,
//! which has all the later records that its records depend on.
//!
//! Invariants:
//! - The cleaner holds neither the writer lock nor the flush lock while it copies records. The swap
//!   checks that the old segments are unchanged since they were read, and is abandoned otherwise.
//! - A reader that holds a replaced segment can continue to read it for `file.delete.delay.ms`,
//!   unless a full disk forces an earlier deletion.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use protocol::ids::Offset;
use protocol::records::StoredBatches;

use super::files::{self, SEGMENT_KINDS};
use super::state::Segments;
use super::writer::Writer;
use super::{Log, LogError};
use crate::cleaner::{LastRecord, LogSummary, SegmentSummary};
use crate::config::LogConfig;
use crate::disk::{DiskError, DiskErrorKind, OpenMode, if_there, remove_if_there};
use crate::names::{LogFileKind, LogFileName, LogFileStage};
use crate::segment::{IndexSettings, Segment, SegmentFiles};

/// A new segment that the cleaner or a repair has written to replace existing segments.
#[derive(Debug)]
pub(crate) struct CleanedSegment {
    pub(crate) segment: Arc<Segment>,
    /// The last offset of the new segment's last batch, or `None` if the segment is empty.
    pub(crate) last_offset: Option<Offset>,
}

/// A snapshot of a log's segments and configuration, on which one run of the cleaner works.
pub(crate) struct CompactionView {
    pub(crate) segments: Segments,
    pub(crate) config: Arc<LogConfig>,
    truncations: u64,
}

impl Log {
    /// Returns whether the log is configured for compaction, or is known to have been compacted
    /// earlier. In such a log, a gap in the offsets does not imply data loss.
    pub fn is_compacted(&self) -> bool {
        self.lock().is_compacted()
    }

    /// Returns the offset up to which the cleaner has compacted the log, or `None` if the log was
    /// never compacted or the cleaner's checkpointed offset was discarded at startup.
    pub fn cleaned_to(&self) -> Option<Offset> {
        self.lock().cleaned_to
    }

    /// Restores the cleaner's checkpointed offset after the log was opened. An offset beyond the
    /// log end is discarded, because records that are later appended below that offset would
    /// wrongly count as compacted.
    pub(crate) fn restore_cleaned_to(&self, offset: Option<Offset>) {
        let mut state = self.lock();
        let log_end_offset = state.log_end.offset;
        state.cleaned_to = offset.filter(|offset| *offset <= log_end_offset);
    }

    /// Records that the log has been compacted if `batches`, which a follower has just appended at
    /// the log end offset `end`, skip any offset. The topic may no longer be configured for
    /// compaction, and the next startup would then take such a gap for a missing segment file.
    pub fn note_fetched_gaps(&self, batches: &[u8], Offset(mut end): Offset) {
        let has_gap = StoredBatches::new(batches, end).map_while(Result::ok).any(|batch| {
            let header = batch.header();
            header.base_offset > std::mem::replace(&mut end, header.next_offset())
        });
        if has_gap {
            // The log start offset leaves the whole log for the cleaner.
            let state = &mut *self.lock();
            state.cleaned_to.get_or_insert(state.log_start_offset);
        }
    }

    /// Records that the log is compacted up to `offset`, unless the log was truncated after `view`
    /// was taken.
    pub(crate) fn note_cleaned(&self, view: &CompactionView, offset: Offset) {
        let mut state = self.lock();
        if state.truncations == view.truncations {
            state.cleaned_to = Some(offset);
        }
    }

    /// Returns the offsets, segment sizes and timestamps from which the cleaner decides whether the
    /// log needs compaction.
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

    /// Returns the maximum timestamp of the first valid batch of each segment, starting with the
    /// segment that contains `from`. The active segment and segments without such a batch are
    /// omitted.
    ///
    /// # Errors
    /// Fails on an I/O error.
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

    /// Returns the index settings for this log's segments, taken from the current configuration.
    pub(crate) fn index_settings(&self) -> IndexSettings {
        files::index_settings(&self.config())
    }

    /// Returns whether the cleaner may continue to work on `view`: the log has not been truncated
    /// or deleted, is not being moved, and is still configured for compaction.
    pub(crate) fn is_as_viewed(&self, view: &CompactionView) -> bool {
        let state = self.lock();
        let is_same = state.truncations == view.truncations && !state.is_copied;
        is_same && state.config.compact && !self.retired.load(Ordering::Relaxed)
    }

    /// Marks the segment of `view` at `base_offset` as uncleanable, because the cleaner has found
    /// damage in the segment. Returns false, and marks nothing, if the view is outdated, because a
    /// concurrent truncation may then have caused the apparent damage.
    pub(crate) fn leave_uncleaned(&self, view: &CompactionView, base_offset: Offset) -> bool {
        let is_as_viewed = self.is_as_viewed(view);
        let mut segments = view.segments.iter();
        let segment = segments.find(|segment| segment.base_offset() == base_offset);
        if let Some(segment) = segment.filter(|_| is_as_viewed) {
            segment.set_uncleanable();
        }
        is_as_viewed
    }

    /// Returns the total size in bytes of the segments that the cleaner skips, because they are
    /// damaged or their cleaned copies would be too large.
    pub(crate) fn uncleanable_bytes(&self) -> u64 {
        let segments = self.lock().segments.clone();
        let progress = segments.iter().map(|segment| segment.progress());
        progress.filter(|progress| progress.is_uncleanable).map(|progress| progress.size).sum()
    }

    /// Returns the epoch and the last data offset of each producer in the producer state, keyed by
    /// producer ID. Compaction uses these values to preserve each producer's last batch.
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

    /// Creates an empty segment with `.cleaned` files, which the next startup would delete after a
    /// crash. `appended_ms` is the time of the last append of the records that the segment will
    /// hold.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub(crate) async fn create_cleaned(
        &self,
        base_offset: Offset,
        appended_ms: i64,
    ) -> Result<Arc<Segment>, LogError> {
        // Hold the flush lock, so that the partition's directory is not renamed while the files are
        // created.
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

    /// Deletes the `.cleaned` files of a new segment that will not be swapped in.
    ///
    /// # Errors
    /// Fails on an I/O error.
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

    /// Swaps the sealed `cleaned` segment in for the adjacent `replaced` segments from which it was
    /// built. Returns false if those segments have changed or the log was truncated since `view`
    /// was taken, if the log is being moved, or if compaction was turned off.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub(crate) async fn replace_segments(
        &self,
        view: &CompactionView,
        replaced: &[Arc<Segment>],
        cleaned: &CleanedSegment,
        now_ms: i64,
    ) -> Result<bool, LogError> {
        let _flushing = self.flushing.lock().await;
        let mut writer = self.lock_writer().await?;
        // Compaction may have been turned off while the cleaner ran. The topic must then keep all
        // its records (KAFKA-12840).
        if !self.config().compact {
            return Ok(false);
        }
        self.swap(&mut writer, view.truncations, replaced, cleaned, now_ms).await
    }

    /// Swaps `cleaned` in for the `replaced` segments, or returns false if [`Self::find_viewed`]
    /// rejects the swap, for example because those segments have changed. The caller must hold the
    /// flush lock. `truncations` is the log's truncation count at the time when `replaced` were
    /// read. If the new segment has a higher base offset than the first segment of `replaced`, that
    /// first segment is kept, and the new segment is inserted after it.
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

    /// Seals a newly written `.cleaned` segment, and fsyncs its files and the directory.
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub(crate) async fn seal_cleaned(&self, cleaned: &Segment) -> Result<(), LogError> {
        let _flushing = self.flushing.lock().await;
        let base_offset = cleaned.base_offset();
        let transactions = self.cleaned_path(base_offset, LogFileKind::TransactionIndex);
        let sealed = cleaned.seal_as(self.disk.as_ref(), &transactions).await;
        sealed.map_err(|error| self.disk_failed(error))?;
        // Retention uses the file's modification time for records without timestamps, so carry over
        // the time of the original append. If the file system refuses, those records are merely
        // retained longer.
        let appended_ms = cleaned.progress().appended_ms;
        let _ = cleaned.file().set_modified_ms(appended_ms).await;
        let synced = cleaned.sync().await;
        synced.map_err(|error| self.sync_failed(error))?;
        self.sync_directory().await
    }

    /// Returns the index in the log's segment list at which the `replaced` segments start. Returns
    /// `None` if the swap must be abandoned: the log was truncated or is being moved, or the
    /// segments have changed or include the active segment.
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

    /// Renames the new segment's files from `.cleaned` to `.swap`. If the disk is too full for the
    /// renames, deletes the new files, which leaves the log unchanged.
    async fn begin_swap(&self, writer: &mut Writer, segment: &Segment) -> Result<(), LogError> {
        let (from, to) = (LogFileStage::Cleaned, LogFileStage::Swap);
        let renamed = self.rename_stage(writer, segment, from, to).await;
        if renamed.as_ref().is_err_and(LogError::is_disk_full) {
            // Delete the `.swap` files before the `.cleaned` files, because a startup that finds
            // only `.swap` files would complete the swap.
            self.remove_stage(segment.base_offset(), to).await?;
            self.remove_stage(segment.base_offset(), from).await?;
            writer.changing_files = false;
        }
        renamed
    }

    /// Renames all files of `segment` from the suffix `from` to the suffix `to`. If the disk is
    /// full, deletes the files that are awaiting deletion, and retries the rename.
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

    /// Renames the files of the `replaced` segments to `.deleted`. The producer snapshot at the new
    /// segment's base offset is kept.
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
            // If this segment starts after the new segment's last batch, a startup could not tell
            // that the segment was replaced. In that case, make its removal durable before removing
            // the next segment.
            if last_offset.is_none_or(|last| segment.base_offset() > last) {
                self.sync_directory().await?;
            }
        }
        // Make all removals durable now. Once the `.swap` files have their final names, a startup
        // can no longer tell that any old segment was replaced.
        self.sync_directory().await
    }
}
