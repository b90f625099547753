//! Truncation: a follower drops what its leader does not have (KIP-101), or starts over.
//!
//! A full disk does not keep a log from being truncated: what finds no space is written by the next
//! flush, and made again by a start before that.
//!
//! After a truncation, the caller makes the lower recovery point durable before it appends
//! anything: otherwise recovery would trust new bytes that were never synced. A lower log start
//! offset comes before the truncation ([`Log::move_start_back`]).

use std::path::PathBuf;
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::records::StoredBatch;

use super::recovery::Loader;
use super::replay::ProducersLoad;
use super::saved::{SavedKind, SavedName};
use super::state::{LogEnd, floor_index};
use super::writer::Writer;
use super::{Flushed, Log, LogError, TierState, files};
use crate::disk::{self, DiskErrorKind};
use crate::leader_epochs::LeaderEpochs;
use crate::producer_state::{self, ProducerState};
use crate::segment::{ScanError, Segment};

impl Log {
    /// Removes all batches with offsets from `offset` on, and returns the log end offset: `offset`,
    /// or less if that was within a batch. Epochs that begin there go as well, also when no batch
    /// does (KAFKA-10706).
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn truncate_to(&self, offset: Offset, now_ms: i64) -> Result<Offset, LogError> {
        Ok(self.truncate(offset, None, now_ms).await?.0)
    }

    /// As [`Self::truncate_to`], but saves the removed batches first. Returns their directory; none
    /// if no batch was removed.
    ///
    /// # Errors
    /// When the disk fails, or has no space for the saved batches. The log is then unchanged.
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
        // A tiered log keeps its start, and gets its epochs and producers from the tier again.
        let start = offset.min(self.log_start_offset());
        match cut {
            Some(end) => self.cut(&mut writer, &mut flushed, end, now_ms).await?,
            None => self.start_over(&mut writer, &mut flushed, start, None, now_ms).await?,
        }
        Ok((cut.map_or(start, |end| end.offset), saved))
    }

    /// Removes everything; the log starts and ends at `offset` then.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn truncate_fully_and_start_at(
        &self,
        offset: Offset,
        now_ms: i64,
    ) -> Result<(), LogError> {
        self.start_at(offset, false, now_ms).await
    }

    /// As [`Self::truncate_fully_and_start_at`], but saves the segments first, unless an earlier
    /// log is still saved or the disk is full.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn save_and_start_at(&self, offset: Offset, now_ms: i64) -> Result<(), LogError> {
        let saved = self.saved_records().await.map_err(|error| self.disk_failed(error))?;
        let is_saved = saved.iter().any(|saved| saved.name.kind == SavedKind::Replaced);
        protocol::mutant!(replaced_logs_are_deleted: is_saved = true);
        self.start_at(offset, !is_saved, now_ms).await
    }

    /// Empties the log, after saving its segments as replaced if `save` is set and there is space.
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

    /// Has a log that is about to be truncated to `offset` begin there, or where its first segment
    /// does. Returns whether it has begun later: then the log start offsets have to be saved before
    /// it is truncated. After a crash, it would begin where it did before, and miss the records
    /// that are appended below.
    pub fn move_start_back(&self, offset: Offset) -> bool {
        let mut state = self.lock();
        let moves = offset < state.log_start_offset;
        if moves {
            state.log_start_offset =
                offset.max(state.segments[0].base_offset()).min(state.log_start_offset);
        }
        moves
    }

    /// Has an empty log begin with the first of these batches if it begins within that, as it does
    /// behind deleted records. Returns whether it has.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn begin_with(&self, batches: &[u8], now_ms: i64) -> Result<bool, LogError> {
        let end = self.log_end_offset();
        // There may be deleted records before.
        if self.log_start_offset() != end {
            return Ok(false);
        }
        // The append that follows says what is wrong with them.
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

    /// The log end after a truncation to `offset`, which is in the segment `last`.
    async fn locate_cut(&self, last: &Arc<Segment>, offset: Offset) -> Result<LogEnd, LogError> {
        let located = last.locate(offset, last.size()).await;
        let segment = last.base_offset();
        // No repair helps where the logs have diverged, so the corrupt bytes are truncated too.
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

    /// Replaces all segments by an empty one at `offset`. `tier` describes the records before it.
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
        // Before the segment: after a crash, a log without them would not know that it lacks them.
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
        // Only this segment tells where the log starts.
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
            // An older one and the batches behind it tell the same.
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

    /// Removed segments and snapshots must not come back: they would not fit what is appended next.
    pub(super) async fn sync_directory(&self) -> Result<(), LogError> {
        let directory = self.directory();
        let synced = self.disk.sync_directory(&directory).await;
        synced.map_err(|error| self.sync_failed(error))
    }

    /// Writes the snapshots that wait for a flush, so that they can be loaded.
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
