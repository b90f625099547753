//! Blocks appends to an "unsettled" log. Recovery has left damage in the middle of such a log,
//! because the disk had no space to save the records after the damage elsewhere.
//!
//! If space becomes available, the next recovery would truncate the log at the damage, and so lose
//! everything that was appended since. The log therefore rejects appends until the owner of the log
//! directory has checkpointed a recovery point after the damage.

use protocol::ids::Offset;

use crate::disk::{DiskError, DiskErrorKind};
use crate::log::{Log, LogError};

impl Log {
    /// Checks that the log may accept appends after its recovery.
    ///
    /// # Errors
    /// Returns a disk-full error if recovery has left damage in the log, and a recovery point after
    /// the damage has not been checkpointed yet.
    pub fn check_settled(&self) -> Result<(), LogError> {
        if !self.is_unsettled() {
            return Ok(());
        }
        let operation = "save the recovery point of";
        let error = DiskError::new(operation, &self.directory(), DiskErrorKind::NoSpace);
        Err(self.disk_failed(error))
    }

    /// Flushes the whole log, so that the next checkpoint saves the log end offset as the recovery
    /// point. Does nothing if the flush lock is taken.
    ///
    /// # Errors
    /// Fails in the same cases as [`Self::flush`].
    pub(crate) async fn settle(&self) -> Result<(), LogError> {
        // Do not wait for the flush lock. A move to another log directory saves the recovery points
        // while it holds that lock, so waiting here could deadlock.
        let Ok(mut flushed) = self.flushing.try_lock() else {
            return Ok(());
        };
        let (end, flushed_ms) = {
            let state = self.lock();
            (state.log_end.offset, state.flushed_ms)
        };
        self.flush_locked(&mut flushed, end, flushed_ms).await
    }

    /// Records that the recovery point `saved` was checkpointed. If the log was waiting for that
    /// recovery point, the log accepts appends again.
    pub(crate) fn note_saved_recovery_point(&self, saved: Offset) {
        let mut state = self.lock();
        state.awaited_recovery_point =
            state.awaited_recovery_point.filter(|awaited| *awaited > saved);
    }

    pub(crate) fn is_unsettled(&self) -> bool {
        self.lock().awaited_recovery_point.is_some()
    }
}
