//! The snapshots on the disk.

use raft::{OffsetAndEpoch, RetainedSnapshot};

use crate::snapshot_files::SnapshotFileError;

#[derive(Debug)]
pub(crate) struct Snapshots {
    /// In ascending order.
    pub(crate) retained: Vec<RetainedSnapshot>,
    /// The reason why the latest snapshot of the disk was passed over, if it was.
    pub(crate) damaged: Option<SnapshotFileError>,
}

impl Snapshots {
    /// The latest one, other than that of formatting.
    pub(crate) fn latest(&self) -> Option<OffsetAndEpoch> {
        let latest = self.retained.last().map(|snapshot| snapshot.id);
        latest.filter(|id| *id != OffsetAndEpoch::BOOTSTRAP)
    }

    /// Puts one into the list, which may have it already.
    pub(crate) fn insert(&mut self, snapshot: RetainedSnapshot) {
        self.retained.retain(|known| known.id != snapshot.id);
        self.retained.push(snapshot);
        self.retained.sort_by_key(|known| known.id);
    }

    /// Takes the oldest one from the list if it is older than `kept`.
    pub(crate) fn take_older(&mut self, kept: OffsetAndEpoch) -> Option<OffsetAndEpoch> {
        let oldest = self.retained.first().map(|snapshot| snapshot.id);
        let oldest = oldest.filter(|oldest| *oldest < kept)?;
        self.retained.remove(0);
        Some(oldest)
    }
}
