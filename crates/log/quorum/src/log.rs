//! The log of the quorum in the crate `storage`, and its settings.

use std::path::{Path, PathBuf};
use std::time::Duration;

use protocol::ids::Offset;
use protocol::records::Batches;
use raft::{BATCH_BYTES_MAX, LogBatch, ReadBatchError, SnapshotRetention, SnapshotSchedule};
use storage::checkpoint::{self, CheckpointError, PartitionMetadata};
use storage::config::LogConfig;
use storage::disk::{Disk, DiskError};
use storage::log::{Log, LogError, ReadOutcome, ReadRequest};
use thiserror::Error;

use crate::identity::LogIdentity;

/// Size of one read, in bytes.
const READ_SIZE: usize = 1 << 20;

/// The settings of the log and its snapshots, with the keys that set them for cluster metadata.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumLogConfig {
    /// `metadata.log.segment.bytes`; not below [`BATCH_BYTES_MAX`].
    pub segment_bytes: u32,
    /// `metadata.log.segment.ms`.
    pub segment_ms: i64,
    /// `metadata.log.max.record.bytes.between.snapshots`.
    pub snapshot_bytes_max: u64,
    /// `metadata.log.max.snapshot.interval.ms`; 0 is no limit.
    pub snapshot_interval_ms: u64,
    /// `metadata.max.retention.*`.
    pub retention: SnapshotRetention,
    /// `file.delete.delay.ms`: the time between renaming a file to `.deleted` and deleting it.
    pub file_delete_delay_ms: i64,
    /// `klamm.scrub.interval.ms`; `None` disables the periodic check for damage.
    pub scrub_interval: Option<Duration>,
    /// Whether retention also keeps the log and the snapshots smaller than the free space.
    pub is_limited_by_free_space: bool,
    /// Whether a log fails to open if it has lost records that were durable and committed.
    pub rejects_lost_records: bool,
}

impl Default for QuorumLogConfig {
    fn default() -> Self {
        Self {
            segment_bytes: 1 << 30,
            segment_ms: 7 * 24 * 60 * 60 * 1000,
            snapshot_bytes_max: SnapshotSchedule::BYTES_MAX,
            snapshot_interval_ms: SnapshotSchedule::INTERVAL_MS,
            retention: SnapshotRetention::DEFAULT,
            file_delete_delay_ms: 60_000,
            scrub_interval: Some(Duration::from_secs(7 * 24 * 60 * 60)),
            is_limited_by_free_space: false,
            rejects_lost_records: false,
        }
    }
}

impl QuorumLogConfig {
    /// The settings of the log itself, without retention: snapshots alone decide which segments are
    /// removed.
    pub(crate) fn log_config(&self) -> LogConfig {
        LogConfig {
            segment_bytes: self.segment_bytes,
            segment_ms: self.segment_ms,
            retention_ms: None,
            retention_bytes: None,
            max_message_bytes: BATCH_BYTES_MAX as u32,
            file_delete_delay_ms: self.file_delete_delay_ms,
            ..LogConfig::default()
        }
    }
}

/// Reasons why committed records cannot be read.
#[derive(Debug, Clone, Error)]
pub enum ReadLogError {
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error("read {} at offset {offset}: {source}", directory.display())]
    Batch {
        directory: PathBuf,
        /// The offset at which reading began.
        offset: Offset,
        source: ReadBatchError,
    },
}

impl ReadLogError {
    /// Whether the disk works and the bytes on it are damaged.
    pub(crate) const fn is_damage(&self) -> bool {
        matches!(self, Self::Batch { .. } | Self::Log(LogError::Corrupt { .. }))
    }
}

/// Creates the directory of a log unless it exists, and makes it private, because the records
/// include credentials.
pub(crate) async fn create_private_directory(
    disk: &dyn Disk,
    directory: &Path,
) -> Result<(), DiskError> {
    storage::directories::create_directory(disk, directory).await?;
    // The log is usable even if another user owns it, or the file system has no permissions.
    let _ = disk.make_private(directory).await;
    Ok(())
}

/// Creates the directory of the log with its `partition.metadata`, durably, unless it exists.
pub(crate) async fn create_directory(
    disk: &dyn Disk,
    identity: &LogIdentity,
    log_dir: &Path,
) -> Result<(), CheckpointError> {
    let directory = identity.directory(log_dir);
    create_private_directory(disk, &directory).await?;
    let path = directory.join(PartitionMetadata::FILE_NAME);
    let found = checkpoint::load::<PartitionMetadata>(disk, &path).await?;
    if found.is_none() {
        let topic_id = identity.topic_id;
        checkpoint::save(disk, &path, &PartitionMetadata { topic_id }).await?;
    }
    Ok(())
}

/// Reads the next batches from the one with `from` on, as many as fit into one read, none after
/// `upper_bound`, and none from the first damaged one on, which is an error when it comes first.
/// Empty if there are none.
pub(crate) async fn read(
    log: &Log,
    from: Offset,
    upper_bound: Offset,
) -> Result<Vec<LogBatch>, ReadLogError> {
    let request = ReadRequest::new(from, upper_bound, READ_SIZE);
    let slice = match log.read(&request).await? {
        ReadOutcome::Slice(slice) => slice,
        ReadOutcome::AtEnd => return Ok(Vec::new()),
        ReadOutcome::Remote => unreachable!("the log of a quorum is not tiered"),
        ReadOutcome::OutOfRange { log_start_offset, log_end_offset } => {
            return Err(ReadLogError::Log(LogError::OffsetOutOfRange {
                offset: from,
                log_start_offset,
                log_end_offset,
            }));
        }
    };
    let mut bytes = vec![0; slice.size];
    let filled = slice.file.read_at(&mut bytes, slice.position).await?;
    let whole = whole_batches(&bytes[..filled]);
    let damage = |source| ReadLogError::Batch { directory: log.directory(), offset: from, source };
    match raft::read_batches(whole) {
        Err(source) => match sound_batches(whole) {
            [] => Err(damage(source)),
            sound => raft::read_batches(sound).map_err(damage),
        },
        Ok(batches) => Ok(batches),
    }
}

/// The bytes of the batches before the first damaged one.
fn sound_batches(bytes: &[u8]) -> &[u8] {
    let (mut batches, mut end) = (Batches::new(bytes), 0);
    while let Some(Ok(batch)) = batches.next()
        && raft::read_batches(batch.bytes()).is_ok()
    {
        end = batches.position();
    }
    &bytes[..end]
}

/// The bytes without a last batch that is cut off.
pub(crate) fn whole_batches(bytes: &[u8]) -> &[u8] {
    let mut batches = Batches::new(bytes);
    while batches.next().is_some_and(|batch| batch.is_ok()) {}
    &bytes[..batches.position()]
}
