//! The disk work that a replica does before other replicas may depend on its log:
//! - It leaves the last free disk space to the metadata log.
//! - It lists the log in the *inventory*, a file by which the next startup detects lost logs.
//! - It records on disk that the log is incomplete.
//! - It runs the fsync that `flush.messages` requires.
//!
//! Flushes that producers wait for are in `awaited_flushes`.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use protocol::topic_names::REMOTE_LOG_METADATA;
use replica::LogIntegrity;
use storage::disk::DiskError;
use storage::log::LogError;

use super::LocalPartition;

impl LocalPartition {
    /// Prepares an append of `size_bytes` to a replicated partition: checks the free disk space,
    /// and lists the log in the inventory. Does nothing if the partition has no other replica.
    ///
    /// # Errors
    /// Fails if the disk fails, or if the only free space is the reserve that the metadata log
    /// needs to record a leader change.
    pub(super) async fn prepare_append(&self, size_bytes: usize) -> Result<(), DiskError> {
        if !self.has_others.load(Ordering::Relaxed) {
            return Ok(());
        }
        if !self.may_use_reserve() {
            self.shared.parts.logs.take_room(&self.disk_activity().directory, size_bytes).await?;
        }
        self.add_to_inventory().await
    }

    /// Returns true if this log may use the disk space that is reserved for the metadata log. Only
    /// the remote log metadata topic may, because an upload to remote storage must write a record
    /// to that topic before any local space can be freed.
    pub(super) fn may_use_reserve(&self) -> bool {
        self.topic_partition().topic.as_str() == REMOTE_LOG_METADATA
    }

    /// Returns true if the disk has no space for this log. For a log that may use the space
    /// reserved for the metadata log, the disk counts as full only after a write to this log has
    /// failed for lack of space.
    pub(super) fn is_disk_full(&self) -> bool {
        self.disk_activity().directory.is_full()
            && (!self.may_use_reserve() || self.lacks_space.load(Ordering::Relaxed))
    }

    /// Lists this log in the on-disk inventory of logs, so that the next startup notices if the log
    /// is lost.
    pub(super) async fn add_to_inventory(&self) -> Result<(), DiskError> {
        if self.partition_log.is_in_inventory() {
            return Ok(());
        }
        let (logs, log) = (Arc::clone(&self.shared.parts.logs), Arc::clone(&self.partition_log));
        // Write the inventory in a separate task, so that the write completes even if the request
        // is canceled.
        let added = net::spawn(async move { logs.add_to_inventory(&log).await });
        added.await.expect("writing the inventory does not panic, and is not aborted")
    }

    /// Updates the log's on-disk state (the incomplete marker, the inventory and any required
    /// flush) before the replica becomes a leader or a follower. A failed disk takes the partition
    /// offline. A full disk must not prevent reads, so the next assignment or append retries the
    /// work.
    pub(super) async fn prepare_role(&self) {
        let Some(registration) = self.registration() else {
            return;
        };
        let integrity = self.lock().candidacy.integrity().under(&registration);
        let logs = &self.shared.parts.logs;
        let marked = logs.set_incomplete(&self.partition_log, integrity == LogIntegrity::Lost);
        let mut outcomes = vec![marked.await.map_err(LogError::Disk)];
        if registration.has_other_replicas && !self.is_log_empty() {
            outcomes.push(self.add_to_inventory().await.map_err(LogError::Disk));
        }
        // Records that were recovered after the process was killed may exist only in the page
        // cache. A sole replica syncs them before it leads, so that its first high watermark covers
        // all records that were committed before.
        let is_sole_replica = !registration.has_other_replicas && !self.is_leader();
        match is_sole_replica && self.syncs.protects_sole_copy.load(Ordering::Relaxed) {
            true => outcomes.push(self.log().sync_records().await),
            false => outcomes.push(self.flush_if_required().await),
        }
        for error in outcomes.iter().filter_map(|outcome| outcome.as_ref().err()) {
            self.on_log_error(error);
        }
    }

    /// Requests that the background flush task check soon whether this log is due for a flush.
    pub(crate) fn schedule_flush_check(&self) {
        self.shared.parts.logs.schedule_flush_check(&self.partition_log);
        self.shared.request_flush_checks();
    }

    /// Syncs the records if `flush.messages` requires it.
    pub(super) async fn flush_if_required(&self) -> Result<(), LogError> {
        let log = self.log();
        if !log.is_flush_due_by_count() {
            return Ok(());
        }
        Box::pin(log.sync_records()).await
    }
}
