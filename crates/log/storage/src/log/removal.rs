//! Takes the log of a deleted partition out of service, so that its directory can be deleted later.

use std::path::Path;
use std::sync::atomic::Ordering;

use super::{Log, LogError};
use crate::disk::rename_directory;

impl Log {
    /// Closes the log of a deleted partition, and renames its directory to `directory`, which the
    /// caller deletes later. From then on, I/O errors on the log's files no longer take the log
    /// directory offline.
    ///
    /// # Errors
    /// Fails on an I/O error, or if the log directory is offline. The log is then unchanged.
    pub async fn retire(&self, directory: &Path) -> Result<(), LogError> {
        let _flushing = self.flushing.lock().await;
        // Bypass the checks of `lock_writer`, so that a log can be deleted even if an interrupted
        // operation has left its files half changed.
        let mut writer = self.writer.lock().await;
        if let Some(failure) = self.health_mut().failure() {
            return Err(LogError::Offline(failure.clone()));
        }
        let renamed = rename_directory(self.disk.as_ref(), &self.directory(), directory).await;
        renamed.map_err(|error| self.disk_failed(error))?;
        writer.closed = true;
        self.retired.store(true, Ordering::Relaxed);
        self.lock().directory = directory.into();
        Ok(())
    }
}
