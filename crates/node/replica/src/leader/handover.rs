//! Tracks whether a planned change of leader is ahead.
//!
//! A new leader lacks the records that it has not fetched yet. Before a planned change, the leader
//! therefore acknowledges `acks=1` records only once they are committed, so that the successor
//! catches up. A change counts as planned if the partition gets another preferred leader.

use protocol::ids::BrokerId;

use crate::PartitionAssignment;

/// The time for which the leader expects the election of a new preferred leader.
const ELECTION_WAIT_MS: u64 = 30_000;

#[derive(Debug)]
pub(super) struct Handover {
    successor: Option<BrokerId>,
    /// The end of the handover, which is `u64::MAX` during a reassignment.
    until_ms: u64,
}

impl Handover {
    pub(super) const fn new(assignment: &PartitionAssignment) -> Self {
        Self { successor: assignment.successor, until_ms: 0 }
    }

    pub(super) fn on_assignment(&mut self, assignment: &PartitionAssignment, now_ms: u64) {
        let is_new = std::mem::replace(&mut self.successor, assignment.successor) != self.successor;
        self.until_ms = match self.successor {
            None => 0,
            Some(_) if assignment.is_reassigning => u64::MAX,
            Some(_) if is_new || self.until_ms == u64::MAX => now_ms + ELECTION_WAIT_MS,
            Some(_) => self.until_ms,
        };
    }

    pub(super) const fn is_ahead(&self, now_ms: u64) -> bool {
        now_ms < self.until_ms
    }
}
