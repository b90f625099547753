//! Tracks whether a planned change of leader is ahead.
//!
//! A new leader lacks the records that it has not fetched yet. Before a planned change, the leader
//! therefore acknowledges `acks=1` records only once they are committed, so that the successor
//! catches up. A change counts as planned if the partition gets another preferred leader.
//!
//! A reassignment can replace the leader as soon as its new replicas are in sync. Those replicas
//! therefore join the ISR only once the records from before the reassignment are committed.

use protocol::ids::{BrokerId, Offset};

use crate::{Context, PartitionAssignment};

/// The time for which the leader expects the election of a new preferred leader.
const ELECTION_WAIT_MS: u64 = 30_000;

#[derive(Debug)]
pub(super) struct Handover {
    successor: Option<BrokerId>,
    /// The end of the handover, which is `u64::MAX` during a reassignment.
    until_ms: u64,
    /// The log end offset at the beginning of the last reassignment.
    earlier_end: Offset,
}

impl Handover {
    pub(super) const fn new(assignment: &PartitionAssignment) -> Self {
        Self { successor: assignment.successor, until_ms: 0, earlier_end: Offset::ZERO }
    }

    pub(super) fn on_assignment(
        &mut self,
        context: &Context<'_>,
        assignment: &PartitionAssignment,
    ) {
        if self.until_ms != u64::MAX {
            self.earlier_end = context.log.log_end_offset();
        }
        let now_ms = context.now.monotonic_ms;
        let is_new = std::mem::replace(&mut self.successor, assignment.successor) != self.successor;
        self.until_ms = match self.successor {
            None => 0,
            Some(_) if assignment.is_reassigning => u64::MAX,
            Some(_) if is_new || self.until_ms == u64::MAX => now_ms + ELECTION_WAIT_MS,
            Some(_) => self.until_ms,
        };
    }

    /// Returns true if completing the reassignment could lose records that were acknowledged.
    pub(super) fn delays_reassignment(&self, high_watermark: Offset) -> bool {
        self.until_ms == u64::MAX && high_watermark < self.earlier_end
    }

    pub(super) const fn is_ahead(&self, now_ms: u64) -> bool {
        now_ms < self.until_ms
    }
}
