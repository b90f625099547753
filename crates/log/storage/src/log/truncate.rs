//! Truncates a log, either to remove the records that a follower has but its leader does not
//! (KIP-101), or to empty the log completely.
//!
//! A full disk normally does not prevent a truncation, unless the removed batches must be saved
//! first. The next flush writes the leader epochs and producer snapshots for which there was no
//! space. If the node crashes before that flush, the startup rebuilds those files.
//!
//! After a truncation, the caller must checkpoint the lowered recovery point before it appends.
//! Otherwise recovery would trust new bytes that were never fsynced. A lowered log start offset
//! must be checkpointed before the truncation (see [`Log::move_start_back`]).

use std::path::PathBuf;
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::records::StoredBatch;

use super::damage::saved::{SavedKind, SavedName};
use super::replay::ProducersLoad;
use super::startup::recovery::Loader;
use super::state::{LogEnd, floor_index};
use super::writer::Writer;
use super::{Flushed, Log, LogError, TierState, files};
use crate::disk::{self, DiskErrorKind};
use crate::leader_epochs::LeaderEpochs;
use crate::producer_state::{self, ProducerState};
use crate::segment::{ScanError, Segment};

impl Log {
    /// Removes all batches that have offsets at or after `offset`, and returns the new log end
    /// offset. The result may be below `offset`, for example if `offset` was in the middle of a
    /// batch or beyond the log end. Leader epochs that start at or after the new log end offset are
    /// removed too, even if no batch is removed (KAFKA-10706).
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub async fn truncate_to(&self, offset: Offset, now_ms: i64) -> Result<Offset, LogError> {
        Ok(self.truncate(offset, None, now_ms).await?.0)
    }

    /// Truncates like [`Self::truncate_to`], but first saves the removed batches in a subdirectory.
    /// Returns that directory, or `None` if no batch was removed.
    ///
    /// # Errors
    /// Fails on an I/O error, if the log is closed or offline, or if the disk has no space to save
    /// the batches. In the last case, the log is unchanged.
    pub async fn truncate_and_save(
        &self,
        offset: Offset,
        kind: SavedKind,
        now_ms: i64,
    ) -> Result<Option<PathBuf>, LogError> {
        let name = SavedName { kind, saved_ms: now_ms };
        Ok(self.truncate(offset, Some(name), now_ms).await?.1)
    }

    async fn truncate(
        &self,
        offset: Offset,
        saved_as: Option<SavedName>,
        now_ms: i64,
    ) -> Result<(Offset, Option<PathBuf>), LogError> {
        let mut flushed = self.flushing.lock().await;
        let mut writer = self.lock_writer().await?;
        let (log_end_offset, segments) = {
            let state = self.lock();
            (state.log_end.offset, state.segments.clone())
        };
        if offset >= log_end_offset {
            self.truncate_epochs(log_end_offset, &mut flushed).await?;
            return Ok((log_end_offset, None));
        }
        let cut = match floor_index(&segments, offset) {
            Some(index) => Some(self.locate_cut(&segments[index], offset).await?),
            None => None,
        };
        let saved = match saved_as {
            Some(name) => self.save_tail(&mut writer, &segments, cut, name).await?,
            None => None,
        };
        // If `offset` is below all local segments, the log is emptied, and restarts at the lower of
        // `offset` and the log start offset. A tiered log later gets its leader epochs and producer
        // state from remote storage again.
        let start = offset.min(self.log_start_offset());
        match cut {
            Some(end) => self.cut(&mut writer, &mut flushed, end, now_ms).await?,
            None => self.start_over(&mut writer, &mut flushed, start, None, now_ms).await?,
        }
        Ok((cut.map_or(start, |end| end.offset), saved))
    }

    /// Deletes all records, and sets both the log start offset and the log end offset to `offset`.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub async fn truncate_fully_and_start_at(
        &self,
        offset: Offset,
        now_ms: i64,
    ) -> Result<(), LogError> {
        self.start_at(offset, false, now_ms).await
    }

    /// Empties the log like [`Self::truncate_fully_and_start_at`], but first moves the segments to
    /// a `replaced.{time}` subdirectory. The segments are deleted instead if the partition still
    /// has a `replaced` directory from an earlier time, or if the disk is full.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub async fn save_and_start_at(&self, offset: Offset, now_ms: i64) -> Result<(), LogError> {
        let saved = self.saved_records().await.map_err(|error| self.disk_failed(error))?;
        let is_saved = saved.iter().any(|saved| saved.name.kind == SavedKind::Replaced);
        protocol::mutant!(replaced_logs_are_deleted: is_saved = true);
        self.start_at(offset, !is_saved, now_ms).await
    }

    /// Empties the log and restarts it at `offset`. If `save` is set and the disk has space, the
    /// segments are first moved to a `replaced.{time}` subdirectory.
    pub(super) async fn start_at(
        &self,
        offset: Offset,
        save: bool,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let mut flushed = self.flushing.lock().await;
        let mut writer = self.lock_writer().await?;
        if save {
            let name = SavedName { kind: SavedKind::Replaced, saved_ms: now_ms };
            let segments = self.lock().segments.clone();
            match self.save_tail(&mut writer, &segments, None, name).await {
                Err(error) if error.is_disk_full() => {}
                saved => _ = saved?,
            }
        }
        self.start_over(&mut writer, &mut flushed, offset, None, now_ms).await
    }

    /// Lowers the log start offset before a truncation to `offset`, but not below the first
    /// segment's base offset. Returns whether the log start offset was above `offset`. If so, the
    /// caller must checkpoint the log start offsets before it truncates. Otherwise a crash would
    /// restore the old start offset, and hide the records that were appended below that offset.
    pub fn move_start_back(&self, offset: Offset) -> bool {
        let mut state = self.lock();
        let moves = offset < state.log_start_offset;
        if moves {
            state.log_start_offset =
                offset.max(state.segments[0].base_offset()).min(state.log_start_offset);
        }
        moves
    }

    /// Restarts an empty log at the base offset of the first of `batches` if the log end offset is
    /// in the middle of that batch. This happens when DeleteRecords has moved the leader's log
    /// start offset into a batch. Returns whether the log was restarted.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline.
    pub async fn begin_with(&self, batches: &[u8], now_ms: i64) -> Result<bool, LogError> {
        let end = self.log_end_offset();
        // Test for an empty log by its offsets, not by its size, because the segments may still
        // hold deleted records below the log start offset.
        if self.log_start_offset() != end {
            return Ok(false);
        }
        // Ignore a malformed batch here, because the append that follows reports the error.
        let Ok(first) = StoredBatch::parse(batches, end.0) else {
            return Ok(false);
        };
        let header = first.header();
        let is_within = header.base_offset < end.0 && header.next_offset() > end.0;
        if is_within {
            Box::pin(self.truncate_fully_and_start_at(Offset(header.base_offset), now_ms)).await?;
        }
        Ok(is_within)
    }

    /// Returns the end that the log will have after a truncation to `offset`, which must be in the
    /// segment `last`.
    async fn locate_cut(&self, last: &Arc<Segment>, offset: Offset) -> Result<LogEnd, LogError> {
        let located = last.locate(offset, last.size()).await;
        let segment = last.base_offset();
        // If `offset` is in a corrupt range, truncate the corrupt bytes too. The logs have diverged
        // at this point, so a repair from the leader could not restore those bytes.
        if let Err(ScanError::Corrupt { position, .. }) = located {
            let end = last.end_before(position).await.map_err(|error| self.disk_failed(error))?;
            return Ok(LogEnd { offset: offset.min(end), segment, position });
        }
        let located = located.map_err(|error| self.scan_failed(last, error))?;
        let Some(batch) = located else {
            return Ok(LogEnd { offset, segment, position: last.size() });
        };
        let first_offset = last.first_offset(&batch).await;
        let first_offset = first_offset.map_err(|error| self.disk_failed(error))?;
        Ok(LogEnd { offset: offset.min(first_offset), segment, position: batch.position })
    }

    async fn cut(
        &self,
        writer: &mut Writer,
        flushed: &mut Flushed,
        log_end: LogEnd,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let (segments, config) = {
            let state = self.lock();
            (state.segments.clone(), state.config.clone())
        };
        let LogEnd { offset: end, segment, position } = log_end;
        let index = floor_index(&segments, segment).unwrap_or(0);
        let last = &segments[index];
        writer.changing_files = true;
        {
            let mut state = self.lock();
            state.segments = segments[..=index].into();
            state.truncate(log_end);
        }
        let removed: Vec<_> = segments[index + 1..].iter().rev().cloned().collect();
        self.mark_segments_deleted(writer, &removed, now_ms).await?;
        self.remove_snapshots_behind(end).await?;
        self.sync_directory().await?;
        let settings = files::index_settings(&config);
        let cut = last.truncate(position, end, settings).await;
        cut.map_err(|error| self.disk_failed(error))?;
        self.truncate_epochs(end, flushed).await?;
        self.reload_producers(now_ms).await?;
        writer.changing_files = false;
        Ok(())
    }

    /// Replaces all segments with one empty segment at `offset`. If `tier` is given, the log
    /// continues the remote records that `tier` describes.
    pub(super) async fn start_over(
        &self,
        writer: &mut Writer,
        flushed: &mut Flushed,
        offset: Offset,
        tier: Option<&TierState>,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let (directory, config, segments) = {
            let mut state = self.lock();
            state.is_starting_over = true;
            (state.directory.clone(), state.config.clone(), state.segments.clone())
        };
        writer.changing_files = true;
        let removed: Vec<Arc<Segment>> = segments.iter().rev().cloned().collect();
        self.mark_segments_deleted(writer, &removed, now_ms).await?;
        self.remove_snapshots_behind(Offset(-1)).await?;
        self.sync_directory().await?;
        // Save the producer snapshot and the leader epochs of the remote records before creating
        // the segment. After a crash, a log that had only the segment could not tell that this
        // state is missing.
        if let Some(tier) = tier {
            self.save_tier_state(tier, writer, flushed).await?;
        }
        let disk = self.disk.as_ref();
        let mut created = files::create_segment(disk, &directory, offset, &config, now_ms).await;
        if created.as_ref().is_err_and(|error| error.kind() == DiskErrorKind::NoSpace) {
            self.delete_waiting(writer).await?;
            created = files::create_segment(disk, &directory, offset, &config, now_ms).await;
        }
        let created = created.map_err(|error| self.disk_failed(error))?;
        // Fsync the directory, because the new segment's file name is the only record of where the
        // log starts.
        self.sync_directory().await?;
        let epochs = {
            let mut state = self.lock();
            (state.segments, state.is_starting_over) = ([created].into(), false);
            state.log_start_offset = offset;
            let log_end = LogEnd { offset, segment: offset, position: 0 };
            state.truncate(log_end);
            state.awaited_recovery_point = None;
            state.producers = ProducerState::starting_at(offset);
            state.epochs.clear();
            if let Some(tier) = tier {
                state.adopt(tier, now_ms);
            }
            state.epochs.clone()
        };
        self.save_truncated_epochs(&epochs, flushed).await?;
        writer.changing_files = false;
        Ok(())
    }

    async fn truncate_epochs(&self, end: Offset, flushed: &mut Flushed) -> Result<(), LogError> {
        let mut epochs = self.lock().epochs.clone();
        if epochs.truncate_from_end(end) {
            self.save_truncated_epochs(&epochs, flushed).await?;
            self.lock().epochs = epochs;
        }
        Ok(())
    }

    async fn save_truncated_epochs(
        &self,
        epochs: &LeaderEpochs,
        flushed: &mut Flushed,
    ) -> Result<(), LogError> {
        match self.save_epochs(epochs, flushed).await {
            Err(error) if error.is_disk_full() => {
                flushed.latest_epoch = flushed.latest_epoch.min(epochs.latest());
                flushed.lacks_epochs = true;
                Ok(())
            }
            saved => saved,
        }
    }

    pub(super) async fn remove_snapshots_behind(&self, end: Offset) -> Result<(), LogError> {
        let (directory, removed) = {
            let mut state = self.lock();
            let removed = state.snapshots.offsets.split_off(&end.next());
            state.snapshots.unsaved.split_off(&end.next());
            (state.directory.clone(), removed)
        };
        for offset in removed {
            let path = files::live_path(&directory, offset, files::SNAPSHOT);
            let removed = disk::remove_if_there(self.disk.as_ref(), &path).await;
            removed.map_err(|error| self.disk_failed(error))?;
        }
        Ok(())
    }

    async fn reload_producers(&self, now_ms: i64) -> Result<(), LogError> {
        match self.save_snapshots().await {
            // Tolerate a full disk. The same producer state can be rebuilt from an older snapshot
            // and the later batches.
            Err(error) if error.is_disk_full() => {}
            saved => saved?,
        }
        let (loader, producers, segments, snapshots, log_end_offset) = {
            let state = self.lock();
            let loader = Loader {
                disk: self.disk.as_ref(),
                directory: state.directory.clone(),
                config: state.config.clone(),
            };
            let snapshots: Vec<_> = state.snapshots.offsets.iter().copied().collect();
            let producers = state.producers.clone();
            (loader, producers, state.segments.clone(), snapshots, state.log_end.offset)
        };
        let load = ProducersLoad {
            segments: &segments,
            missing: &[],
            snapshots: &snapshots,
            log_end_offset,
            transactions_missing_from: None,
            now_ms,
        };
        let replay = loader.reload_producers(producers, &load).await;
        let replay = replay.map_err(|error| self.load_failed(error))?;
        let mut state = self.lock();
        state.producers = replay.producers;
        state.snapshots.add(replay.missing_snapshots);
        Ok(())
    }

    /// Fsyncs the partition's directory. This keeps removed segments and snapshots from reappearing
    /// after a crash, when they would conflict with newly appended records.
    pub(super) async fn sync_directory(&self) -> Result<(), LogError> {
        let directory = self.directory();
        let synced = self.disk.sync_directory(&directory).await;
        synced.map_err(|error| self.sync_failed(error))
    }

    /// Writes all producer snapshots that so far exist only in memory, so that they can be loaded
    /// from disk.
    pub(super) async fn save_snapshots(&self) -> Result<(), LogError> {
        let (directory, unsaved) = {
            let state = self.lock();
            (state.directory.clone(), state.snapshots.unsaved.clone())
        };
        for (offset, bytes) in unsaved {
            let disk = self.disk.as_ref();
            let saved = producer_state::save_snapshot(disk, &directory, offset, &bytes).await;
            saved.map_err(|error| self.disk_failed(error))?;
            self.lock().snapshots.unsaved.remove(&offset);
        }
        Ok(())
    }
}
