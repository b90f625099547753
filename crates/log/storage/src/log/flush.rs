//! Flushes a log: fsyncs the appended records with their indexes, and advances the recovery point.
//! Closing a log performs a final flush. Requests wait only for the cheaper `record_sync`.
//!
//! Appends continue while the files are fsynced. A flush holds the writer lock only to write the
//! buffered index entries, and those writes only go to the page cache.

mod record_sync;

use std::path::Path;
use std::sync::Arc;

use protocol::ids::{LeaderEpoch, Offset};

use super::state::floor_index;
use super::writer::Writer;
use super::{Log, LogError};
use crate::producer_state;
use crate::segment::{Segment, unless_full};

/// The state that the flush lock guards, which records how much of the log's metadata is durable.
#[derive(Debug, Default)]
pub(super) struct Flushed {
    /// The value of `State::names_changes` that the last flush has covered.
    pub(super) names_changes: u64,
    /// The latest leader epoch in `leader-epoch-checkpoint`, and that epoch's start offset.
    pub(super) latest_epoch: Option<(LeaderEpoch, Offset)>,
    /// True if `leader-epoch-checkpoint` is outdated because the disk was full, so that the next
    /// flush must rewrite the file.
    pub(super) lacks_epochs: bool,
}

/// The segments and producer snapshots that one flush has to make durable.
struct Flush {
    target: Offset,
    /// The number of bytes to subtract from the log's unflushed bytes when this flush completes.
    bytes: u64,
    directory: Arc<Path>,
    segments: Vec<Arc<Segment>>,
    snapshots: Vec<(Offset, Vec<u8>)>,
    names_changes: u64,
}

impl Log {
    /// Makes all records below `up_to` durable, or the whole log if the log ends before `up_to`.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline. A failed fsync also takes the log
    /// directory offline, because it is then unknown which bytes have reached the disk.
    pub async fn flush(&self, up_to: Offset, now_ms: i64) -> Result<(), LogError> {
        let mut flushed = self.flushing.lock().await;
        self.flush_locked(&mut flushed, up_to, now_ms).await
    }

    /// Flushes the whole log as periodic background work. Does nothing while a move to another log
    /// directory holds the log's locks.
    pub(crate) async fn flush_for_upkeep(&self, now_ms: i64) -> Result<(), LogError> {
        let end = self.log_end_offset();
        let Some(mut flushed) = self.lock_flushing_for_upkeep().await else {
            return Ok(());
        };
        self.flush_locked(&mut flushed, end, now_ms).await
    }

    /// Ensures that the recovery point has reached `up_to`. If a flush is needed, flushes the whole
    /// log, so that concurrent callers share one flush.
    ///
    /// # Errors
    /// Fails in the same cases as [`Self::flush`].
    pub async fn flush_unless_durable(&self, up_to: Offset, now_ms: i64) -> Result<(), LogError> {
        let mut flushed = self.flushing.lock().await;
        if self.recovery_point() >= up_to {
            return Ok(());
        }
        let all = Offset(i64::MAX);
        self.flush_locked(&mut flushed, all, now_ms).await
    }

    /// Flushes the log up to `up_to` for a caller that holds the flush lock. The writer lock is
    /// released before the fsyncs, so that appends can continue.
    pub(super) async fn flush_locked(
        &self,
        flushed: &mut Flushed,
        up_to: Offset,
        now_ms: i64,
    ) -> Result<(), LogError> {
        let stop_timer = self.health_mut().flush_timer.get().map(|timer| timer.start());
        let flush = {
            let mut writer = self.lock_writer().await?;
            self.begin_flush(&mut writer, up_to).await?
        };
        let has_records = !flush.segments.is_empty();
        self.finish_flush(flush, flushed, now_ms).await?;
        if let Some(stop) = stop_timer.filter(|_| has_records) {
            stop();
        }
        Ok(())
    }

    /// Returns whether this log needs a flush, regardless of other logs. A flush is due while a
    /// sealed segment or a producer snapshot is not durable, as after a roll. If records are
    /// unflushed, a flush is also due when `flush.ms` is reached, and when a compacted log
    /// has so much unflushed data that its next roll would be slow.
    pub fn is_flush_due(&self, now_ms: i64) -> bool {
        let state = self.lock();
        if !state.unsynced_seals.is_empty() || !state.snapshots.unsaved.is_empty() {
            return true;
        }
        let waited_ms = now_ms.saturating_sub(state.flushed_ms);
        let is_due_by_time = state.config.flush_ms.is_some_and(|flush_ms| waited_ms >= flush_ms);
        let waits = state.log_end.offset > state.recovery_point;
        waits && (is_due_by_time || state.is_flush_due_before_roll())
    }

    /// Returns an upper bound for the bytes of unflushed batches, or 0 if all records are flushed.
    /// The bound may still count bytes that a partial flush has covered or a truncation has
    /// removed.
    pub fn unflushed_bytes(&self) -> u64 {
        let state = self.lock();
        match state.log_end.offset > state.recovery_point {
            true => state.unflushed_bytes,
            false => 0,
        }
    }

    /// Returns the time at which `flush.ms` requires the next flush. Returns `None` if all records
    /// are flushed or `flush.ms` is not set.
    pub fn next_flush_ms(&self) -> Option<i64> {
        let state = self.lock();
        let waits = state.log_end.offset > state.recovery_point;
        let flush_ms = state.config.flush_ms.filter(|_| waits)?;
        Some(state.flushed_ms.saturating_add(flush_ms))
    }

    /// Closes the log for a clean shutdown: trims the indexes, takes a producer snapshot at the log
    /// end offset, and fsyncs everything. The log remains readable.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is already closed or is offline. The shutdown then does
    /// not count as clean.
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
        // Save the snapshots explicitly. A flush skips snapshots on a full disk, but a clean
        // shutdown must fail in that case.
        self.save_snapshots().await?;
        let mut flush = self.begin_flush(&mut writer, self.log_end_offset()).await?;
        // Sealing has just changed the active segment's files, so fsync the segment even if all its
        // records were already flushed.
        if needs_seal && !flush.segments.iter().any(|segment| Arc::ptr_eq(segment, &active)) {
            flush.segments.push(active);
        }
        self.finish_flush(flush, &mut flushed, now_ms).await?;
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
            // Writing aborted transactions may create the `.txnindex` file, so the directory needs
            // an fsync too.
            flush.names_changes += u64::from(segment.transactions().has_tail());
            let mut written = segment.write_indexes().await;
            if Arc::ptr_eq(segment, &active) {
                // Tolerate a full disk for the active segment's index entries. Sealing the segment
                // writes them later, and recovery rebuilds them if a crash comes first.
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
        now_ms: i64,
    ) -> Result<(), LogError> {
        self.save_new_epochs(flushed).await?;
        for segment in &flush.segments {
            segment.sync().await.map_err(|error| self.sync_failed(error))?;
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
        // Truncations wait for the flush lock, so no record below the target can have been
        // rewritten during this flush.
        assert!(flush.target <= state.log_end.offset, "the log was not truncated meanwhile");
        state.recovery_point = state.recovery_point.max(flush.target);
        state.note_synced(flush.target, flush.names_changes);
        state.unflushed_bytes = state.unflushed_bytes.saturating_sub(flush.bytes);
        state.flushed_ms = now_ms;
        Ok(())
    }

    /// Saves `leader-epoch-checkpoint` if the file is outdated, for example because it lacks an
    /// epoch that has batches. An epoch without batches is not worth an fsync, because the next
    /// startup would discard that epoch anyway.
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

    /// Writes the producer snapshots of `flush`, and returns how many were written. Stops without
    /// an error if the disk is full, and the next flush retries the rest. Until then, recovery can
    /// rebuild the same state from an older snapshot and the later batches.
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
