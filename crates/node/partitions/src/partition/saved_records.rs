//! Manages the records that a follower saves to disk when it truncates them, in case they were
//! committed.
//!
//! Records that may have been committed appear as a finding in `cluster health` until an operator
//! removes them. Other saved records expire after a week, after `retention.ms`, or when the log
//! start offset passes them. The `.damaged` files that repairs leave behind also expire when the
//! log start offset passes them. A log that is discarded and replicated again is kept until the
//! replica is in sync or the disk is full, because the leader's log may be corrupt.
//!
//! Invariant: a partition has a long-running task only while it has a finding or a discarded log.
//! The periodic retention check triggers the removal of all other files.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use net::SpawnInSet;
use protocol::health_checks;
use protocol::ids::Offset;
use protocol::sync::lock;
use protocol::topic::TopicPartition;
use replica::Saving;
use storage::log::{LogError, SavedKind, SavedRecords, UNCONFIRMED_RETENTION_MS};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tracing::{info, warn};

use super::LocalPartition;
use context::findings::{Finding, RaisedFinding};

/// The interval between checks of a directory of saved records that does not expire by age.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_secs(5);
const REPLAY: &str = "Produce them again with `klamm log replay` on that broker's machine, or \
                      discard them. They will follow newer records. Then delete the directory.";
const REPLAY_COMPACTED: &str = "Copy them to another topic with `klamm log replay --topic OTHER` \
                                on that broker's machine, or discard them. In their own topic, \
                                they would replace newer values. Then delete the directory.";

/// The handle of the task that deletes a partition's expired saved records and `.damaged` files,
/// and reports saved records that may have been committed. Dropping the handle aborts the task.
#[derive(Debug, Default)]
pub(super) struct SavedRecordsWatch {
    partition: OnceLock<Weak<LocalPartition>>,
    task: Mutex<JoinSet<()>>,
    /// True if the task has ended while files remain that will expire later. The next retention
    /// check then restarts the task.
    awaits_expiry: AtomicBool,
}

impl LocalPartition {
    pub(super) async fn truncate(&self, to: Offset, saving: Saving) -> Result<(), LogError> {
        let (log, now_ms) = (self.log(), self.shared.wall_ms());
        let kind = match saving {
            Saving::None => return log.truncate_to(to, now_ms).await.map(drop),
            Saving::Temporary => SavedKind::Unconfirmed,
            Saving::Undecided => SavedKind::Undecided,
            Saving::Permanent => SavedKind::Committed,
        };
        if let Some(path) = log.truncate_and_save(to, kind, now_ms).await? {
            self.log_truncation(to, saving, &path);
            self.saved_records.restart();
        }
        Ok(())
    }

    pub(super) async fn truncate_and_discard(&self, to: Offset) -> Result<(), LogError> {
        if let Some(path) = self.log().truncate_and_discard(to, self.shared.wall_ms()).await? {
            self.log_truncation(to, Saving::Permanent, &path);
        }
        self.saved_records.restart();
        Ok(())
    }

    /// Empties the log and restarts it at `offset`. If the log has records at or after `offset`,
    /// the old log is saved while those records are fetched again, unless the disk is full or an
    /// earlier discarded log is still saved.
    pub(super) async fn start_over(&self, offset: Offset) -> Result<(), LogError> {
        let (log, now_ms) = (self.log(), self.shared.wall_ms());
        if offset >= log.log_end_offset() {
            return log.truncate_fully_and_start_at(offset, now_ms).await;
        }
        log.save_and_start_at(offset, now_ms).await?;
        self.saved_records.restart();
        Ok(())
    }

    /// Starts the task that expires or reports the records saved by earlier truncations, and
    /// removes expired `.damaged` files, if the log has any. Call this once, after constructing the
    /// `LocalPartition`.
    pub(crate) fn watch_saved_records(self: &Arc<Self>) {
        self.saved_records.partition.get_or_init(|| Arc::downgrade(self));
        if self.log().has_saved_records() {
            self.saved_records.restart();
        }
    }

    /// Restarts the task that deletes expired saved records and `.damaged` files, if its last run
    /// left files that will expire later. Each retention check calls this.
    pub(crate) fn expire_saved_files(&self) {
        if self.saved_records.awaits_expiry.swap(false, Ordering::Relaxed) {
            self.saved_records.restart();
        }
    }

    /// Restarts the task that deletes expired saved files, so that the `.damaged` file that a
    /// repair has just left is eventually removed.
    pub(crate) fn on_damage_saved(&self) {
        self.saved_records.restart();
    }

    fn log_truncation(&self, to: Offset, saving: Saving, path: &Path) {
        let (name, path) = (self.topic_partition(), path.display());
        match saving {
            Saving::Permanent => warn!(
                "{name}: truncated the records from offset {to}, which may have been committed: \
                 the leader does not have them, as after an unclean election; they are saved in \
                 {path}"
            ),
            Saving::Undecided | Saving::Temporary | Saving::None => info!(
                "{name}: truncated the uncommitted records from offset {to}, which the leader does \
                 not have; they are saved in {path}"
            ),
        }
    }

    /// Removes the saved records that have expired, and returns the directories of saved records
    /// that remain.
    async fn expire_saved_records(&self) -> Result<Vec<SavedRecords>, LogError> {
        let config = self.log().config();
        let retention_ms = config.retention_ms.unwrap_or(i64::MAX).min(UNCONFIRMED_RETENTION_MS);
        let oldest_ms = self.shared.wall_ms().saturating_sub(retention_ms);
        let mut remaining = Vec::new();
        for saved in self.log().saved_records().await.map_err(LogError::Disk)? {
            let is_kept = match saved.name.kind {
                SavedKind::Committed | SavedKind::Undecided => true,
                SavedKind::Unconfirmed => {
                    let start = self.log().log_start_offset();
                    saved.name.saved_ms >= oldest_ms
                        && saved.first_offset.is_none_or(|first| first >= start)
                }
                SavedKind::Replaced => {
                    !self.log_directory().is_full()
                        && !self.registration().is_some_and(|it| it.is_in_isr)
                }
            };
            if is_kept {
                remaining.push(saved);
            } else {
                self.log().remove_saved_records(saved.name).await?;
            }
        }
        Ok(remaining)
    }

    fn raise_finding(&self, saved: &SavedRecords) -> Option<RaisedFinding> {
        let TopicPartition { topic, partition } = self.topic_partition();
        let (parts, path) = (&self.shared.parts, saved.path.display());
        let (check, assessment, next_step) = match saved.name.kind {
            SavedKind::Committed => (
                health_checks::TRUNCATED_RECORDS,
                "They may have been committed.",
                match self.log().is_compacted() {
                    true => REPLAY_COMPACTED,
                    false => REPLAY,
                },
            ),
            SavedKind::Undecided => (
                health_checks::SAVED_RECORDS,
                "They were never acknowledged, unless the partition had an unclean election while \
                 the broker was down.",
                "If it had none, delete the directory. Otherwise see `klamm log replay --help`.",
            ),
            SavedKind::Unconfirmed | SavedKind::Replaced => return None,
        };
        let message = format!(
            "Broker {} has truncated records of {topic}-{partition} from offset {}, because the \
             leader does not have them. {assessment} They are saved in {path}.",
            parts.settings.local, saved.first_offset?
        );
        Some(parts.environment.findings.raise(Finding {
            check,
            is_critical: false,
            message,
            next_step: next_step.to_owned(),
            partitions: vec![(topic.to_string(), *partition)],
        }))
    }
}

impl SavedRecordsWatch {
    fn restart(&self) {
        let mut task = JoinSet::new();
        task.spawn_boxed(watch(self.partition.get().cloned().unwrap_or_default()));
        *lock(&self.task) = task;
    }
}

async fn watch(partition: Weak<LocalPartition>) {
    let mut _findings = Vec::new();
    while let Some(partition) = partition.upgrade() {
        let has_damage = partition.log().remove_deleted_damage().await;
        match (partition.expire_saved_records().await, has_damage) {
            (Ok(saved), Ok(has_damage)) => {
                if saved.iter().all(|saved| saved.name.kind == SavedKind::Unconfirmed) {
                    let has_files = has_damage || !saved.is_empty();
                    return partition
                        .saved_records
                        .awaits_expiry
                        .store(has_files, Ordering::Relaxed);
                }
                _findings = saved.iter().filter_map(|it| partition.raise_finding(it)).collect();
            }
            (Err(error), _) | (_, Err(error)) => {
                warn!("check the saved records of {}: {error}", partition.topic_partition());
            }
        }
        drop(partition);
        sleep(CHECK_INTERVAL).await;
    }
}
