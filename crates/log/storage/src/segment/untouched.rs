//! An active segment whose files stay as the last clean shutdown has sealed and synced them, so
//! that the next one has nothing to write or to sync.
//!
//! Invariants:
//! - The indexes of an untouched segment are not preallocated; the first write does that. Trimming
//!   them again would need a sync, because Apache Kafka trusts their sizes after a clean shutdown.
//! - A segment stops being untouched before any of its files changes.

use protocol::sync::lock;

use super::{IndexSettings, Segment};
use crate::disk::DiskError;

impl Segment {
    /// Defers the unsealing of a loaded segment whose files were durable when they were opened.
    /// Returns false, and does nothing, unless they already are what a seal would make them.
    pub(crate) async fn leave_untouched(&self, settings: IndexSettings) -> Result<bool, DiskError> {
        let closing = self.next_time_entry(self.progress().largest);
        let is_sealed = self.log.size().await? == self.size()
            && self.offset_index.was_found_trimmed(None).await?
            && self.time_index.was_found_trimmed(closing).await?;
        *lock(&self.untouched) = is_sealed.then_some(settings);
        Ok(is_sealed)
    }

    /// Whether all files are sealed and durable, and nothing in memory is missing from them.
    pub(crate) fn is_untouched(&self) -> bool {
        lock(&self.untouched).is_some() && !self.transactions.is_unsynced()
    }

    /// Called before a change. Returns the settings of the deferred unsealing, if there is one.
    pub(super) fn touch(&self) -> Option<IndexSettings> {
        lock(&self.untouched).take()
    }
}
