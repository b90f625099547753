//! Flushes make appended records durable and move the recovery point up. Closing a log is the last
//! one.
//!
//! Appends go on while files are synced; only the entries that wait in memory are written under
//! the writer lock, and those writes go to the page cache.

use std::path::Path;
use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};

use super::state::{State, floor_index};
use super::writer::Writer;
use super::{Log, LogError};
use crate::producer_state;
use crate::segment::{Segment, unless_full};

/// The flushed state of the directory; guarded by the flush lock.
#[derive(Debug, Default)]
pub(super) struct Flushed {
    /// So many changes of names are durable.
    pub(super) names_changes: u64,
    /// The latest leader epoch in the file.
    pub(super) latest_epoch: Option<(LeaderEpoch, Offset)>,
    /// Whether there was no space to make the file what it should be.
    pub(super) lacks_epochs: bool,
}

/// The order of the fsyncs of a segment's files.
#[derive(Clone, Copy)]
pub(super) enum Syncs {
    InTurn,
    /// For a flush that acknowledgements wait for.
    Concurrent,
}

/// The work of one flush.
struct Flush {
    target: Offset,
    /// So many of the bytes that were not flushed will be.
    bytes: u64,
    directory: Arc<Path>,
    segments: Vec<Arc<Segment>>,
    snapshots: Vec<(Offset, Vec<u8>)>,
    names_changes: u64,
}

impl Log {
    /// Makes everything below `up_to` durable, or all there is if that is less.
    ///
    /// # Errors
    /// When the disk fails. If a sync does, the log directory is marked as failed: nobody knows
    /// which bytes are on the disk then.
    pub async fn flush(&self, up_to: Offset, now_ms: i64) -> Result<(), LogError> {
        let mut flushed = self.flushing.lock().await;
        self.flush_alone(&mut flushed, up_to, Syncs::InTurn, now_ms).await
    }

    /// The periodic flush of the whole log. It is skipped while a move holds the log.
    pub(crate) async fn flush_for_upkeep(&self, now_ms: i64) -> Result<(), LogError> {
        let end = self.log_end_offset();
        let Some(mut flushed) = self.lock_flushing_for_upkeep().await else {
            return Ok(());
        };
        self.flush_alone(&mut flushed, end, Syncs::InTurn, now_ms).await
    }

    /// Has everything below `up_to` durable when it returns. Of several who wait for a flush, the
    /// first one makes durable whatever there is by then.
    ///
    /// # Errors
    /// As [`Self::flush`].
    pub async fn flush_unless_durable(&self, up_to: Offset, now_ms: i64) -> Result<(), LogError> {
        let mut flushed = self.flushing.lock().await;
        if self.recovery_point() >= up_to {
            return Ok(());
        }
        let all = Offset(i64::MAX);
        self.flush_alone(&mut flushed, all, Syncs::Concurrent, now_ms).await
    }

    /// Appends go on meanwhile.
    pub(super) async fn flush_alone(
        &self,
        flushed: &mut Flushed,
        up_to: Offset,
        syncs: Syncs,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let stop_timer = self.health_mut().flush_timer.get().map(|timer| timer.start());
        let flush = {
            let mut writer = self.lock_writer().await?;
            self.begin_flush(&mut writer, up_to).await?
        };
        let has_records = !flush.segments.is_empty();
        self.finish_flush(flush, flushed, syncs, now_ms).await?;
        if let Some(stop) = stop_timer.filter(|_| has_records) {
            stop();
        }
        Ok(())
    }

    /// The offset behind the last record that may be shown. One that `flush.messages` has wait for
    /// a flush is not shown before: a power failure could take it from under those who act on it.
    pub fn committable_end_offset(&self) -> Offset {
        let state = self.lock();
        state.shown_to.max(state.recovery_point)
    }

    /// Whether `flush.messages` or more records are not on disk.
    pub fn is_flush_due_by_count(&self) -> bool {
        self.lock().is_flush_due_by_count()
    }

    /// Whether a flush is due by what is known of this log alone: after a roll, before the roll of
    /// a compacted log, and by `flush.messages` and `flush.ms`.
    pub fn is_flush_due(&self, now_ms: i64) -> bool {
        let state = self.lock();
        if !state.unsynced_seals.is_empty() || !state.snapshots.unsaved.is_empty() {
            return true;
        }
        let waited_ms = now_ms.saturating_sub(state.flushed_ms);
        let is_due_by_time = state.config.flush_ms.is_some_and(|flush_ms| waited_ms >= flush_ms);
        let waits = state.log_end.offset > state.recovery_point;
        waits
            && (is_due_by_time || state.is_flush_due_by_count() || state.is_flush_due_before_roll())
    }

    /// Bytes of batches that wait for a flush, or more: what a flush of a part of the log or a
    /// truncation takes off is subtracted by the next flush of all.
    pub fn unflushed_bytes(&self) -> u64 {
        let state = self.lock();
        match state.log_end.offset > state.recovery_point {
            true => state.unflushed_bytes,
            false => 0,
        }
    }

    /// When a flush is due by `flush.ms`; none if nothing waits for one, or it has no such limit.
    pub fn next_flush_ms(&self) -> Option<i64> {
        let state = self.lock();
        let waits = state.log_end.offset > state.recovery_point;
        let flush_ms = state.config.flush_ms.filter(|_| waits)?;
        Some(state.flushed_ms.saturating_add(flush_ms))
    }

    /// Closes the log for a clean stop: everything is durable, indexes have the size of their
    /// entries, and the producers have a snapshot at the log end. Reads still work.
    ///
    /// # Errors
    /// When the disk fails; then the stop is not a clean one.
    pub async fn close(&self, now_ms: i64) -> Result<(), LogError> {
        let mut flushed = self.flushing.lock().await;
        let mut writer = self.lock_writer().await?;
        let active = {
            let mut state = self.lock();
            state.take_snapshot();
            state.active().clone()
        };
        writer.changing_files = true;
        let needs_seal = !active.is_untouched();
        if needs_seal {
            let sealed = active.seal(self.disk.as_ref(), &self.directory()).await;
            sealed.map_err(|error| self.disk_failed(error))?;
        }
        // A flush leaves out what finds no space; a clean stop does not.
        self.save_snapshots().await?;
        let mut flush = self.begin_flush(&mut writer, self.log_end_offset()).await?;
        // The last segment was sealed after whatever was flushed before.
        if needs_seal && !flush.segments.iter().any(|segment| Arc::ptr_eq(segment, &active)) {
            flush.segments.push(active);
        }
        self.finish_flush(flush, &mut flushed, Syncs::InTurn, now_ms).await?;
        writer.closed = true;
        self.unmark_epochs(&mut writer).await
    }

    async fn begin_flush(&self, _writer: &mut Writer, up_to: Offset) -> Result<Flush, LogError> {
        let (mut flush, active) = {
            let state = self.lock();
            let target = up_to.min(state.log_end.offset);
            let first = floor_index(&state.segments, state.recovery_point).unwrap_or(0);
            let below = |segment: &&Arc<Segment>| segment.base_offset() < target;
            let unflushed = state.segments[first..].iter().take_while(below);
            let mut segments: Vec<_> = match target > state.recovery_point {
                true => unflushed.cloned().collect(),
                false => Vec::new(),
            };
            let is_new =
                |seal: &&Arc<Segment>| !segments.iter().any(|known| Arc::ptr_eq(known, seal));
            let seals: Vec<_> = state.unsynced_seals.iter().filter(is_new).cloned().collect();
            segments.extend(seals);
            let snapshots = state.snapshots.unsaved.range(..=target);
            let is_all = target == state.log_end.offset;
            let flush = Flush {
                target,
                bytes: if is_all { state.unflushed_bytes } else { 0 },
                directory: state.directory.clone(),
                segments,
                snapshots: snapshots.map(|(offset, bytes)| (*offset, bytes.clone())).collect(),
                names_changes: state.names_changes,
            };
            (flush, state.active().clone())
        };
        for segment in &flush.segments {
            // A first aborted transaction makes a file.
            flush.names_changes += u64::from(segment.transactions().has_tail());
            let mut written = segment.write_indexes().await;
            if Arc::ptr_eq(segment, &active) {
                // The seal of the segment writes them, and a recovery before makes them again.
                written = unless_full(written);
            }
            written.map_err(|error| self.disk_failed(error))?;
            let written = segment.write_transactions(self.disk.as_ref(), &flush.directory).await;
            written.map_err(|error| self.disk_failed(error))?;
        }
        self.lock().names_changes = flush.names_changes;
        Ok(flush)
    }

    async fn finish_flush(
        &self,
        flush: Flush,
        flushed: &mut Flushed,
        syncs: Syncs,
        now_ms: i64,
    ) -> Result<(), LogError> {
        self.save_new_epochs(flushed).await?;
        for segment in &flush.segments {
            let synced = match syncs {
                Syncs::InTurn => segment.sync().await,
                Syncs::Concurrent => segment.sync_concurrently().await,
            };
            synced.map_err(|error| self.sync_failed(error))?;
        }
        let saved_count = self.save_taken_snapshots(&flush).await?;
        if flush.names_changes > flushed.names_changes {
            let synced = self.disk.sync_directory(&flush.directory).await;
            synced.map_err(|error| self.sync_failed(error))?;
        }
        flushed.names_changes = flush.names_changes;
        let mut state = self.lock();
        for (offset, _) in &flush.snapshots[..saved_count] {
            state.snapshots.unsaved.remove(offset);
        }
        let is_synced =
            |seal: &Arc<Segment>| flush.segments.iter().any(|synced| Arc::ptr_eq(synced, seal));
        state.unsynced_seals.retain(|seal| !is_synced(seal));
        // Truncations wait for the flush lock, so nothing below the target was written again.
        assert!(flush.target <= state.log_end.offset, "the log was not truncated meanwhile");
        state.recovery_point = state.recovery_point.max(flush.target);
        state.unflushed_bytes = state.unflushed_bytes.saturating_sub(flush.bytes);
        state.flushed_ms = now_ms;
        Ok(())
    }

    /// Saves the leader epochs if there is one with batches that was not saved. One without is not
    /// worth a sync: the next start forgets it.
    pub(super) async fn save_new_epochs(&self, flushed: &mut Flushed) -> Result<(), LogError> {
        let epochs = {
            let state = self.lock();
            let end = state.log_end.offset;
            if !flushed.lacks_epochs && state.epochs.latest_before(end) == flushed.latest_epoch {
                return Ok(());
            }
            let mut epochs = state.epochs.clone();
            epochs.truncate_from_end(end);
            epochs
        };
        self.save_epochs(&epochs, flushed).await
    }

    /// Returns how many of them there was space for. The others are left to the next flush: until
    /// then an older one and the batches behind it tell the same.
    async fn save_taken_snapshots(&self, flush: &Flush) -> Result<usize, LogError> {
        for (index, (offset, bytes)) in flush.snapshots.iter().enumerate() {
            let disk = self.disk.as_ref();
            let saved = producer_state::save_snapshot(disk, &flush.directory, *offset, bytes).await;
            match saved.map_err(|error| self.disk_failed(error)) {
                Err(error) if error.is_disk_full() => return Ok(index),
                saved => saved?,
            }
        }
        Ok(flush.snapshots.len())
    }
}

impl State {
    pub(super) fn is_flush_due_by_count(&self) -> bool {
        let unflushed = self.log_end.offset.0 - self.recovery_point.0;
        let limit = self.config.flush_messages;
        limit.is_some_and(|messages| unflushed >= messages)
    }
}
