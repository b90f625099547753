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
pub(crate) struct Checkpoints {
    pub(crate) recovery_point: Offset,
    pub(crate) high_watermark: Offset,
}

impl Checkpoints {
    /// Loads them; 0 where there is none.
    pub(crate) async fn load(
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
    pub(crate) async fn save(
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

#[cfg(test)]
mod tests {
    use storage::disk::simulated::SimulatedDisk;

    use super::*;
    use crate::CLUSTER_METADATA;

    #[tokio::test]
    async fn a_full_disk_keeps_no_offset_that_is_too_high() {
        let disk = SimulatedDisk::new(1);
        let directory = Path::new("log");
        disk.create_directories(directory).await.unwrap();
        let at = |offset| Checkpoints { recovery_point: Offset(offset), high_watermark: Offset(0) };
        at(100).save(&disk, CLUSTER_METADATA, directory, at(0)).await.unwrap();
        disk.set_capacity(Some(0));
        at(120).save(&disk, CLUSTER_METADATA, directory, at(100)).await.unwrap();
        assert_eq!(Checkpoints::load(&disk, CLUSTER_METADATA, directory).await.unwrap(), at(100));
        at(50).save(&disk, CLUSTER_METADATA, directory, at(100)).await.unwrap();
        assert_eq!(Checkpoints::load(&disk, CLUSTER_METADATA, directory).await.unwrap(), at(0));
    }
}
