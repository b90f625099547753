//! Takes snapshots of a state machine when they are due, and applies retention (KIP-630).
//!
//! Invariant: the state machine never waits for a snapshot, which is written from a clone.

use std::time::Duration;

use protocol::ids::Offset;
use protocol::time::Now;
use raft::Role;
use storage::disk::DiskErrorKind;
use tokio::select;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::error::QuorumError;
use crate::quorum::Quorum;
use crate::snapshot_files::SnapshotFileError;

/// The interval of retention, as in Kafka, and the backoff after a full disk.
const CLEAN_INTERVAL: Duration = Duration::from_secs(60);

/// A version of a state machine that is cheap to clone.
pub trait SnapshotSource: Clone {
    type Error: From<QuorumError>;

    /// The offset after the last applied record; `None` if no snapshot may end there.
    fn snapshot_offset(&self) -> Option<Offset>;

    /// The records that rebuild this version. They are written as they are produced.
    ///
    /// # Errors
    /// When the state cannot be encoded.
    fn snapshot_records(&self) -> Result<impl Iterator<Item = Vec<u8>> + Send, Self::Error>;
}

impl Quorum {
    /// Takes snapshots of `latest` until its sender is dropped.
    ///
    /// # Errors
    /// When the state cannot be encoded, or the disk fails. A full disk only delays snapshots.
    pub async fn take_snapshots<S: SnapshotSource>(
        &self,
        mut latest: watch::Receiver<Option<S>>,
        clock: impl Fn() -> Now,
    ) -> Result<(), S::Error> {
        let (mut retry_at, mut clean_at) = (Instant::now(), Instant::now() + CLEAN_INTERVAL);
        loop {
            select! {
                biased;
                changed = latest.changed() => if changed.is_err() {
                    return Ok(());
                },
                () = sleep_until(clean_at) => {
                    clean_at = Instant::now() + CLEAN_INTERVAL;
                    self.clean(clock()).await?;
                    continue;
                }
            }
            if Instant::now() < retry_at || !self.is_snapshot_due(clock()) {
                continue;
            }
            let Some(state) = latest.borrow_and_update().clone() else { continue };
            let Some(end_offset) = state.snapshot_offset() else { continue };
            let records = state.snapshot_records()?;
            match self.snapshot(end_offset, records, clock()).await {
                Ok(_) => self.clean(clock()).await?,
                Err(QuorumError::Snapshot(SnapshotFileError::Disk(error)))
                    if error.kind() == DiskErrorKind::NoSpace =>
                {
                    retry_at = Instant::now() + CLEAN_INTERVAL;
                }
                // A snapshot from the leader has replaced the log.
                Err(QuorumError::SnapshotOffset { .. })
                    if matches!(self.role(), Role::Follower(_) | Role::Unattached(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
}
