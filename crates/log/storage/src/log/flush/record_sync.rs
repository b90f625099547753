//! Syncs the records of a log, which is the least work that lets them survive a power failure: an
//! fsync of the `.log` files that have new records, and of the partition's directory if a file name
//! has changed. Recovery rebuilds the indexes, the leader epochs and the producer state from the
//! records above the recovery point, so a sync writes none of them, and leaves that point alone.
//!
//! A sync does not take the flush lock, because compaction holds that lock while it fsyncs a whole
//! segment. Instead, a sync counts only if the log was not truncated or moved in the meantime.
//!
//! Invariant: a sync covers every record that was appended before the sync began, and appends
//! continue while the files are fsynced.

use std::path::Path;
use std::sync::Arc;

use protocol::ids::Offset;
use protocol::mutant;

use crate::disk::{DiskError, DiskErrorKind};
use crate::log::state::{Segments, State, floor_index};
use crate::log::{Log, LogError};

/// The state of a log at the start of a sync.
struct RecordSync {
    /// The log end offset, below which the sync makes all records durable.
    end: Offset,
    segments: Segments,
    /// The index of the first segment that has unsynced records.
    first: usize,
    directory: Arc<Path>,
    names_changes: u64,
    has_unsynced_names: bool,
    truncations: u64,
}

impl Log {
    /// Makes all records durable that have been appended so far.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log is closed or offline. A failed fsync also takes the log
    /// directory offline, because it is then unknown which bytes have reached the disk.
    pub async fn sync_records(&self) -> Result<(), LogError> {
        while let Some(sync) = self.begin_sync().await? {
            let stop_timer = self.health_mut().flush_timer.get().map(|timer| timer.start());
            if let Err(error) = self.sync_files(&sync).await {
                Box::pin(self.check_replaced(&sync, error)).await?;
                continue;
            }
            // The kernel reports lost pages only once, perhaps to a concurrent flush.
            if let Some(failure) = self.health_mut().failure() {
                return Err(LogError::Offline(failure.clone()));
            }
            if let Some(stop) = stop_timer {
                stop();
            }
            let mut state = self.lock();
            if state.truncations == sync.truncations {
                state.note_synced(sync.end, sync.names_changes);
                break;
            }
        }
        Ok(())
    }

    /// Returns the offset below which records survive a power failure.
    pub fn synced_end_offset(&self) -> Offset {
        self.lock().synced_end
    }

    /// Returns the offset of the first record that a power failure could lose, if there is such a
    /// record.
    pub fn first_unsynced_offset(&self) -> Option<Offset> {
        let state = self.lock();
        (state.synced_end < state.log_end.offset).then_some(state.synced_end)
    }

    /// Returns the offset up to which records may be committed and exposed to readers. On a leader,
    /// records for which `flush.messages` requires an fsync are excluded until that fsync
    /// completes, because a power failure could lose them after a reader has acted on them.
    pub fn committable_end_offset(&self) -> Offset {
        let state = self.lock();
        state.exposed_to.max(state.synced_end)
    }

    /// Returns whether at least `flush.messages` records are unsynced.
    pub fn is_flush_due_by_count(&self) -> bool {
        self.lock().is_flush_due_by_count()
    }

    /// Returns the work of the next sync, or `None` if all records are synced.
    async fn begin_sync(&self) -> Result<Option<RecordSync>, LogError> {
        let sync = self.lock().next_sync();
        if !sync.as_ref().is_some_and(|sync| sync.has_unsynced_names) {
            return Ok(sync);
        }
        // A writer may count a change of a name before it makes the change. Wait for the writer, so
        // that the fsync of the directory covers every change that is counted.
        let _writer = Box::pin(self.lock_writer()).await?;
        Ok(self.lock().next_sync())
    }

    async fn sync_files(&self, sync: &RecordSync) -> Result<(), DiskError> {
        for segment in &sync.segments[sync.first..] {
            segment.sync_log().await?;
        }
        mutant!(syncs_omit_the_names_of_new_segments { return Ok(()) });
        match sync.has_unsynced_names {
            true => self.disk.sync_directory(&sync.directory).await,
            false => Ok(()),
        }
    }

    /// Succeeds if `error` means only that a segment was removed or the directory was renamed
    /// during the sync, which must then start again. Reports any other error as a failed fsync.
    async fn check_replaced(&self, sync: &RecordSync, error: DiskError) -> Result<(), LogError> {
        if error.kind() == DiskErrorKind::NotFound {
            // The files change before the state does, so wait until the writer has finished.
            let _writer = self.lock_writer().await?;
            let state = self.lock();
            if !Arc::ptr_eq(&state.segments, &sync.segments) || state.directory != sync.directory {
                return Ok(());
            }
        }
        Err(self.sync_failed(error))
    }
}

impl State {
    /// Records that the records below `end` are durable, and the file names as of `names_changes`.
    pub(super) fn note_synced(&mut self, end: Offset, names_changes: u64) {
        self.synced_end = self.synced_end.max(end);
        self.synced_names_changes = self.synced_names_changes.max(names_changes);
    }

    pub(in crate::log) fn is_flush_due_by_count(&self) -> bool {
        let unsynced = self.log_end.offset.0 - self.synced_end.0;
        self.config.flush_messages.is_some_and(|messages| unsynced >= messages)
    }

    fn next_sync(&self) -> Option<RecordSync> {
        (self.synced_end < self.log_end.offset).then(|| RecordSync {
            end: self.log_end.offset,
            segments: Arc::clone(&self.segments),
            first: floor_index(&self.segments, self.synced_end).unwrap_or(0),
            directory: Arc::clone(&self.directory),
            names_changes: self.names_changes,
            has_unsynced_names: self.names_changes > self.synced_names_changes,
            truncations: self.truncations,
        })
    }
}
