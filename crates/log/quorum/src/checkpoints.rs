//! Offsets of the log that are written down, so that a start knows what it may not lose:
//! - The *recovery point*: up to there the log was on the disk. A damaged batch below it is not the
//!   end of a write that a crash has cut off: the log keeps it, and everything behind it.
//! - The *high watermark*: up to there records were committed. A leader that lacks them has lost
//!   its disk, and this node must not follow it.
//!
//! Apache Kafka keeps no such files: it recovers the log from its start and cuts it at the first
//! damaged batch, and follows every leader after a start. The files have the format of Kafka's
//! offset checkpoints and lie beside the segments, where Kafka passes over them.

use std::path::Path;

use protocol::ids::Offset;
use storage::checkpoint::{self, CheckpointError, OffsetCheckpoint};
use storage::disk::{self, Disk, DiskError, DiskErrorKind};

use crate::identity::LogIdentity;

/// The offsets that are written down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Checkpoints {
    /// The log was on the disk up to this offset.
    pub recovery_point: Offset,
    /// Records were committed up to this offset.
    pub high_watermark: Offset,
}

impl Checkpoints {
    /// Loads them; 0 where there is none.
    ///
    /// # Errors
    /// When a file cannot be read. A malformed file counts as absent.
    pub async fn load(
        disk: &dyn Disk,
        identity: &LogIdentity,
        directory: &Path,
    ) -> Result<Self, CheckpointError> {
        Ok(Self {
            recovery_point: load(disk, identity, directory, OffsetCheckpoint::RECOVERY_POINTS)
                .await?,
            high_watermark: load(disk, identity, directory, OffsetCheckpoint::HIGH_WATERMARKS)
                .await?,
        })
    }

    /// Saves those that differ from `saved`. On a full disk earlier ones stay, which are true as
    /// well, unless they are higher. Then none is.
    ///
    /// # Errors
    /// When the disk fails for another reason than being full.
    pub async fn save(
        self,
        disk: &dyn Disk,
        identity: &LogIdentity,
        directory: &Path,
        saved: Self,
    ) -> Result<(), DiskError> {
        if self.recovery_point != saved.recovery_point {
            let name = OffsetCheckpoint::RECOVERY_POINTS;
            save(disk, identity, directory, name, self.recovery_point, saved.recovery_point)
                .await?;
        }
        if self.high_watermark != saved.high_watermark {
            let name = OffsetCheckpoint::HIGH_WATERMARKS;
            save(disk, identity, directory, name, self.high_watermark, saved.high_watermark)
                .await?;
        }
        Ok(())
    }
}

async fn load(
    disk: &dyn Disk,
    identity: &LogIdentity,
    directory: &Path,
    name: &str,
) -> Result<Offset, CheckpointError> {
    match checkpoint::load::<OffsetCheckpoint>(disk, &directory.join(name)).await {
        Ok(saved) => Ok(saved
            .and_then(|saved| saved.offsets.get(&identity.partition()).copied())
            .unwrap_or(Offset::ZERO)),
        // Without it the log is as one of Apache Kafka.
        Err(CheckpointError::Malformed { .. }) => Ok(Offset::ZERO),
        Err(error) => Err(error),
    }
}

async fn save(
    disk: &dyn Disk,
    identity: &LogIdentity,
    directory: &Path,
    name: &str,
    offset: Offset,
    saved: Offset,
) -> Result<(), DiskError> {
    let content = OffsetCheckpoint { offsets: [(identity.partition(), offset)].into() };
    let path = directory.join(name);
    match checkpoint::save(disk, &path, &content).await {
        Err(full) if full.kind() == DiskErrorKind::NoSpace && offset < saved => {
            disk::remove_if_there(disk, &path).await
        }
        Err(full) if full.kind() == DiskErrorKind::NoSpace => Ok(()),
        saved => saved,
    }
}
