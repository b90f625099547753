//! Tells a store in a directory where the cluster has uploaded before, so that the store can refuse
//! the mount point of a volume that is not mounted.
//!
//! Invariant: nothing is written to a directory before the broker knows whether there are earlier
//! uploads. The first object would create one of the expected folders in the mount point.

use super::RemoteLog;

/// The number of partitions whose folders can prove that the volume is mounted.
const PARTITION_COUNT_MAX: usize = 16;

impl RemoteLog {
    /// Returns true if the directory must have earlier uploads. The replay calls this after it has
    /// applied records, and before they count as loaded.
    pub(super) fn update_expected_folders(&self) -> bool {
        if !self.has_directory() {
            return false;
        }
        let names = {
            let state = self.topic.read();
            let uploaded = state.metadata.partitions().filter(|it| it.has_uploaded());
            Vec::from_iter(uploaded.take(PARTITION_COUNT_MAX).map(|it| it.name.clone()))
        };
        let mut folders = Vec::new();
        for name in &names {
            // A restored topic may have segments only below the prefix of its former cluster.
            let restore = self.restore_of(name);
            folders.extend(restore.map(|it| self.layout().with_prefix(&it.prefix).folder(name)));
            folders.push(self.layout().folder(name));
        }
        self.bucket.expect_folders(folders);
        !names.is_empty()
    }

    /// Whether writes must wait, because a partition of `__remote_log_metadata` that is not loaded
    /// yet may reveal earlier uploads.
    pub(super) fn awaits_earlier_uploads(&self) -> bool {
        // Read this first, so that the update below covers every partition that counts as loaded.
        let is_loading = self.topic.read().is_loaded.contains(&false);
        self.has_directory() && !self.update_expected_folders() && is_loading
    }

    fn has_directory(&self) -> bool {
        self.parts.store_config.scheme == "file"
    }
}
