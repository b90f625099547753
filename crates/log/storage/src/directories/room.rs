//! The last of the space of a disk, which partitions with replicas on other brokers do not take:
//! whoever leads them instead is said in the metadata log, which may lie on the same disk.
//!
//! Not the job of this module: partitions whose only replica is here, which have nobody to go to.

use std::sync::atomic::Ordering;

use super::{LogDirectories, LogDirectory};
use crate::disk::{DiskError, DiskErrorKind, DiskSpace};

const RESERVED_BYTES_MAX: u64 = 16 << 20;
/// The part of a small disk that is left.
const RESERVED_PART: u64 = 64;
/// So much is taken without another look at the disk, to which others write as well.
const UNSEEN_BYTES_MAX: u64 = 1 << 20;

/// The space of a disk without what is left to the metadata log, in bytes.
pub fn room_bytes(space: &DiskSpace) -> u64 {
    let reserved = RESERVED_BYTES_MAX.min(space.total_bytes / RESERVED_PART);
    space.usable_bytes.saturating_sub(reserved)
}

impl LogDirectories {
    /// Takes room for an append to a partition that has other replicas.
    ///
    /// # Errors
    /// When there is none; it counts as a write that has failed because the disk is full.
    pub async fn take_room(
        &self,
        directory: &LogDirectory,
        size_bytes: usize,
    ) -> Result<(), DiskError> {
        let size = i64::try_from(size_bytes).unwrap_or(i64::MAX);
        if directory.unseen_bytes.fetch_sub(size, Ordering::Relaxed) >= size {
            return Ok(());
        }
        let path = directory.path();
        let Ok(space) = self.disk.space(path).await else {
            // The append itself tells.
            return Ok(());
        };
        let free_bytes = room_bytes(&space);
        let unseen = free_bytes.min(UNSEEN_BYTES_MAX).cast_signed();
        directory.unseen_bytes.store(unseen.saturating_sub(size), Ordering::Relaxed);
        if free_bytes >= size_bytes as u64 {
            return Ok(());
        }
        let full = DiskError::new("append in", path, DiskErrorKind::NoSpace);
        directory.health().operation_failed(&full);
        Err(full)
    }
}
