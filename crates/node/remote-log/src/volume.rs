//! Tells a store in a directory whether the cluster has uploaded to it before, so that the store
//! can refuse the empty mount point of a volume that is not mounted.
//!
//! Invariant: nothing is written to a directory before the broker knows whether the directory may
//! be empty. The first object would make a mount point look like a store in use.

use super::RemoteLog;
use super::metadata_topic::Replayed;

impl RemoteLog {
    /// The replay calls this after it has applied records, and before they count as loaded.
    pub(super) fn update_expected_objects(&self) {
        if self.has_directory() {
            self.bucket.expect_objects(has_uploads(&self.topic.read()));
        }
    }

    /// Whether writes must wait, because a partition of `__remote_log_metadata` that is not loaded
    /// yet may reveal earlier uploads.
    pub(super) fn awaits_earlier_uploads(&self) -> bool {
        if !self.has_directory() {
            return false;
        }
        let state = self.topic.read();
        let has_uploads = has_uploads(&state);
        self.bucket.expect_objects(has_uploads);
        !has_uploads && state.is_loaded.contains(&false)
    }

    fn has_directory(&self) -> bool {
        self.parts.store_config.scheme == "file"
    }
}

fn has_uploads(state: &Replayed) -> bool {
    state.metadata.partitions().any(tier::RemotePartition::has_uploaded)
}
