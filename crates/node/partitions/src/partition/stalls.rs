//! The effect of a hanging disk on one partition.

use protocol::ids::LeaderEpoch;
use std::sync::atomic::Ordering;

use super::LocalPartition;
use super::shared::disk_activity::DiskActivity;

impl LocalPartition {
    /// Whether its disk hangs, and another replica leads or may be about to.
    pub fn is_failing_over(&self) -> bool {
        self.disk_activity().is_stalled() && self.lock().core.isr().is_none_or(|isr| isr.len() > 1)
    }

    /// Whether its disk has hung for so long that a leader rejects requests.
    pub fn rejects_requests(&self) -> bool {
        self.shared.rejects_requests(self.disk_activity())
    }

    /// The leader epoch in which this replica has given up the leadership and stopped committing.
    pub(crate) fn abdicated_epoch(&self) -> Option<LeaderEpoch> {
        let state = self.lock();
        state.candidacy.commit_limit().map(|_| state.core.leader_epoch())
    }

    /// Marks the start or the end of the last step of a move.
    pub(crate) fn set_exchanging(&self, is_exchanging: bool) {
        self.is_exchanging.store(is_exchanging, Ordering::Relaxed);
    }

    /// Whether the last step of a move holds its log, and waits for the disk of the destination.
    pub(super) fn is_held_by_stalled_move(&self) -> bool {
        let copy = || self.shared.parts.logs.copy_of(self.id());
        self.is_exchanging.load(Ordering::Relaxed)
            && copy().is_some_and(|copy| copy.directory().is_stalled())
    }

    pub(crate) fn disk_activity(&self) -> &DiskActivity {
        self.shared.disk_activity(&self.partition_log)
    }
}
