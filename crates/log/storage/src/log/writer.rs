//! The writer lock of a log, which serializes appends and other changes to the log's segments, and
//! the state that the lock guards.

use std::collections::BTreeMap;

use protocol::ids::{LeaderEpoch, Offset};
use tokio::sync::MutexGuard;

use super::epoch_marker::EpochMarker;
use super::{Flushed, Log, LogError, files};
use crate::checkpoint;
use crate::leader_epochs::LeaderEpochs;
use crate::names::LogFileName;
use crate::segment::Segment;

/// The state that the log's writer lock guards.
#[derive(Debug, Default)]
pub(super) struct Writer {
    /// True if the log is closed and rejects all further changes.
    pub(super) closed: bool,
    /// True while an operation that changes several files is in progress. If the operation fails or
    /// is canceled, the flag stays set and the log rejects further changes.
    pub(super) changing_files: bool,
    /// True if the active segment's file may end with bytes from a failed or canceled append.
    pub(super) tail_uncertain: bool,
    /// The base offset of the new segment of a roll that did not complete. That segment is not part
    /// of the log, but its files may exist and must be deleted.
    pub(super) failed_roll: Option<Offset>,
    /// The files of removed segments and snapshots that are waiting to be deleted from disk, each
    /// with the time at which its deletion is due.
    pub(super) deletions: BTreeMap<LogFileName, i64>,
    /// The epoch marker file that is currently in the partition's directory, if any. The file's
    /// name lists the recent leader epochs.
    pub(super) epoch_marker: Option<EpochMarker>,
}

impl Log {
    /// Takes the writer lock, and cleans up any bytes or files that a failed or canceled append or
    /// roll has left behind. Fails if the log is closed, an interrupted operation has left its
    /// files half changed, its log directory is offline, or the cleanup fails.
    pub(super) async fn lock_writer(&self) -> Result<MutexGuard<'_, Writer>, LogError> {
        let mut writer = self.writer.lock().await;
        if let Some(failure) = self.health_mut().failure() {
            return Err(LogError::Offline(failure.clone()));
        }
        if writer.closed || writer.changing_files {
            return Err(LogError::Closed);
        }
        if writer.tail_uncertain {
            let active = self.lock().active().clone();
            Box::pin(self.cut_tail(&active)).await?;
            writer.tail_uncertain = false;
        }
        if let Some(base_offset) = writer.failed_roll {
            Box::pin(self.remove_unused_segment(base_offset)).await?;
            writer.failed_roll = None;
        }
        Ok(writer)
    }

    /// Truncates the bytes of a failed append from the active segment, and fsyncs the file. If a
    /// crash undid the truncation, batches that were never acknowledged could take the place of
    /// later batches.
    pub(super) async fn cut_tail(&self, active: &Segment) -> Result<(), LogError> {
        active.cut_file().await.map_err(|error| self.disk_failed(error))?;
        active.sync_log().await.map_err(|error| self.sync_failed(error))
    }

    /// Durably deletes the files of the segment that a failed roll has created. Later appends may
    /// still go to the current active segment, and the next startup would wrongly assume that the
    /// active segment ends where the leftover segment begins.
    async fn remove_unused_segment(&self, base_offset: Offset) -> Result<(), LogError> {
        let directory = self.directory();
        let removed = files::remove_segment_files(self.disk.as_ref(), &directory, base_offset);
        removed.await.map_err(|error| self.disk_failed(error))?;
        self.sync_directory().await
    }

    /// Adds an epoch to the leader epoch cache in memory. The next flush saves the epoch before the
    /// recovery point passes the epoch's batches. If a crash comes first, recovery finds the epoch
    /// in those batches, and an epoch without batches may safely be lost.
    pub(super) fn assign_epoch(&self, epoch: LeaderEpoch, start: Offset) {
        self.lock().epochs.assign(epoch, start);
    }

    /// Replaces the `leader-epoch-checkpoint` file with `epochs`.
    pub(super) async fn save_epochs(
        &self,
        epochs: &LeaderEpochs,
        flushed: &mut Flushed,
    ) -> Result<(), LogError> {
        let path = self.directory().join(LeaderEpochs::FILE_NAME);
        let saved = checkpoint::save(self.disk.as_ref(), &path, epochs).await;
        saved.map_err(|error| self.disk_failed(error))?;
        flushed.latest_epoch = epochs.latest();
        flushed.lacks_epochs = false;
        Ok(())
    }
}
