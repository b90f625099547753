//! The metadata log as its files have it, for a format and for checks before a start. Files are
//! only read and nothing is locked: a node may be at work on them.
//!
//! Invariant: what is damaged or gone is passed over. The start reports it, and nothing here
//! replaces a start.

use std::path::Path;

use protocol::Uuid;
use protocol::ids::Offset;
use protocol::records::Batches;
use raft::{
    BatchContent, ElectionState, KraftVersion, KraftVersionRange, OffsetAndEpoch, Raft, Replica,
    ReplicaKey, SnapshotFileKind, SnapshotFileName, Timeouts, Voter, VoterHistory, VoterSet,
};
use storage::disk::{self, Disk, DiskError};
use storage::names::{LogFileKind, LogFileName, LogFileStage};

use super::identity::METADATA_DIRECTORY;
use crate::open::{OpenError, check_voters};
use crate::snapshot_reader;

/// Content of the log in a log directory.
#[derive(Debug, Default)]
pub(crate) struct StoredLog {
    pub(crate) voters: VoterHistory,
    /// Whether a controller has led with this log: it has batches, if only those of the quorum.
    pub(crate) is_begun: bool,
    /// Whether there are metadata records, so that the cluster has begun.
    pub(crate) has_metadata: bool,
}

/// Checks that this node could open the log in `log_dir` as the voter or the observer that it
/// is configured as. Changes nothing, so the node may be at work on the log.
///
/// # Errors
/// When it could not.
pub async fn check_metadata_voters(
    disk: &dyn Disk,
    log_dir: &Path,
    local: ReplicaKey,
    configured_voters: VoterSet,
    is_observer: bool,
) -> Result<(), OpenError> {
    let stored = StoredLog::read(disk, log_dir).await?;
    let kraft_versions = KraftVersionRange::SUPPORTED;
    let raft = Raft::new(Replica {
        local: Voter { key: local, endpoints: Vec::new(), kraft_versions },
        election: ElectionState::NONE,
        last_epoch: None,
        committed: Offset::ZERO,
        history: stored.voters,
        configured_voters,
        is_observer,
        joins: false,
        timeouts: Timeouts::DEFAULT,
        seed: 0,
    });
    Ok(check_voters(&raft, true)?)
}

impl StoredLog {
    /// Reads the log; it is empty if there is none.
    ///
    /// # Errors
    /// When the directory cannot be listed.
    pub(crate) async fn read(disk: &dyn Disk, log_dir: &Path) -> Result<Self, DiskError> {
        let directory = log_dir.join(METADATA_DIRECTORY);
        let entries = disk::if_there(disk.list(&directory).await)?.unwrap_or_default();
        let mut stored = Self::default();
        for entry in entries {
            let path = directory.join(&entry.name);
            if let Ok(SnapshotFileName { id, kind: SnapshotFileKind::Complete }) =
                entry.name.parse()
            {
                if let Ok(snapshot) = snapshot_reader::read_whole(disk, &path, id).await {
                    // The first one may hold what the cluster is to begin with.
                    stored.has_metadata |=
                        id != OffsetAndEpoch::BOOTSTRAP && !snapshot.records.is_empty();
                    stored.voters.load_snapshot(&snapshot.header);
                }
            } else if let Some(LogFileName {
                kind: LogFileKind::Records,
                stage: LogFileStage::Live,
                ..
            }) = LogFileName::parse(&entry.name)
                && let Ok(Some(bytes)) = disk::read_whole(disk, &path, usize::MAX).await
            {
                stored.replay(&bytes);
            }
        }
        stored.is_begun |= stored.has_metadata;
        Ok(stored)
    }

    fn replay(&mut self, segment: &[u8]) {
        let sound = Batches::new(segment).map_while(Result::ok);
        for batch in sound.flat_map(|batch| raft::read_batches(batch.bytes()).unwrap_or_default()) {
            self.is_begun = true;
            self.has_metadata |= matches!(batch.content, BatchContent::Data(_));
            self.voters.replay(&batch);
        }
    }

    /// The id that the directory of a voter has in the log, if the log names voters.
    pub(crate) fn directory_id(&self, node_id: i32) -> Option<Uuid> {
        let names_voters = self.voters.kraft_version() == KraftVersion::One;
        let (_, voters) = self.voters.voters().filter(|_| names_voters)?;
        voters.voter(node_id)?.key.directory_id
    }
}
