//! The marker of an incomplete log: the file `klamm-log-incomplete` in a partition directory says
//! that the log lacks records which the controller may still expect of it. Only its presence
//! counts. Apache Kafka ignores it.
//!
//! Not the job of this module: deciding when a log is complete again.
//!
//! Invariant: the marker is durable before the other evidence of the loss disappears, that is,
//! before a replacement log gets its topic id, and before a lower recovery point is checkpointed.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use protocol::ids::Offset;

use super::{LogDirectories, PartitionLog};
use crate::disk::{self, Disk, DiskError, OpenMode, if_there};
use crate::log::Log;

pub(super) const FILE_NAME: &str = "klamm-log-incomplete";
const CONTENT: &[u8] = b"version: 0\n";

impl LogDirectories {
    /// Writes or removes the marker of a log, durably. Must be driven to completion.
    ///
    /// # Errors
    /// When the disk is full or fails.
    pub async fn set_incomplete(
        &self,
        partition: &Arc<PartitionLog>,
        is_incomplete: bool,
    ) -> Result<(), DiskError> {
        if partition.is_incomplete() == is_incomplete {
            return Ok(());
        }
        let lifecycle = self.lifecycle.read().await;
        let (name, id) = (partition.topic_partition(), partition.topic_id_partition());
        let _reservation = self.reservations.reserve(name, id).await;
        if lifecycle.is_closed || !self.table().has(partition) {
            return Ok(());
        }
        partition.save_marker(self.disk.as_ref(), is_incomplete).await
    }
}

impl PartitionLog {
    /// The caller keeps the partition directory from being renamed.
    pub(super) async fn save_marker(
        &self,
        disk: &dyn Disk,
        is_incomplete: bool,
    ) -> Result<(), DiskError> {
        if self.is_incomplete() == is_incomplete {
            return Ok(());
        }
        let (directory, path) = (self.directory(), self.log().directory());
        directory.check_online().map_err(|offline| offline.source)?;
        let saved =
            if is_incomplete { write(disk, &path).await } else { remove(disk, &path).await };
        saved.inspect_err(|error| directory.health().operation_failed(error))?;
        self.is_incomplete.store(is_incomplete, Ordering::Release);
        Ok(())
    }
}

/// Whether a log that was just opened ends before records that had been flushed.
///
/// A follower checkpoints its lower recovery point after a truncation, so a crash in between looks
/// the same. Such a truncation never goes below the high watermark, which therefore has to confirm
/// the loss after an unclean shutdown. With `flush.messages=1` every committed record was flushed,
/// so the high watermark proves a loss even before the recovery point is checkpointed.
pub(super) fn has_lost_tail(
    log: &Log,
    is_clean_stop: bool,
    high_watermark: Option<Offset>,
) -> bool {
    let end = log.log_end_offset();
    let lacks_committed = high_watermark > Some(end);
    let ends_before_recovery_point = log.missing().iter().any(|missing| missing.end > end);
    let flushes_every_record = log.config().flush_messages.is_some_and(|count| count <= 1);
    ends_before_recovery_point && (is_clean_stop || lacks_committed)
        || flushes_every_record && lacks_committed
}

pub(super) async fn exists(disk: &dyn Disk, partition_path: &Path) -> Result<bool, DiskError> {
    let opened = disk.open(&partition_path.join(FILE_NAME), OpenMode::Read).await;
    Ok(if_there(opened)?.is_some())
}

pub(super) async fn write(disk: &dyn Disk, partition_path: &Path) -> Result<(), DiskError> {
    disk::replace_whole(disk, &partition_path.join(FILE_NAME), CONTENT).await
}

async fn remove(disk: &dyn Disk, partition_path: &Path) -> Result<(), DiskError> {
    disk::remove_if_there(disk, &partition_path.join(FILE_NAME)).await?;
    disk.sync_directory(partition_path).await
}
