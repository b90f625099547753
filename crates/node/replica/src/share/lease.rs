//! The lease that keeps a former leader from acquiring records which its successor has finished.
//!
//! A new leader fences its predecessors at the share coordinator, and waits for [`LEASE_MS`]. So a
//! stored write proves that no successor delivers until that time after the write was sent. Records
//! that are acquired without a lease are not sent before a write has proved one. A busy share
//! partition needs no extra write for that.
//!
//! Departs from Kafka, whose former leader delivers until it learns of its successor.

use super::window::RecordState;
use super::{Delivery, SharePartition, WriteId};

/// The duration of a lease, and so the delay of a new leader's first delivery.
pub const LEASE_MS: u64 = 100;

/// Times are on the monotonic clock.
#[derive(Debug)]
pub(super) struct Lease {
    end_ms: u64,
    /// The end of the lease once the pending write is stored.
    pending_end_ms: u64,
    /// The last write that has to be sent even without changes.
    pub(super) required_write: WriteId,
    /// Whether the pending write is late or has failed. No record is acquired until it is stored.
    pub(super) is_write_late: bool,
}

impl Lease {
    pub(super) const NONE: Self =
        Self { end_ms: 0, pending_end_ms: 0, required_write: WriteId(0), is_write_late: false };

    pub(super) const fn on_sent(&mut self, now_ms: u64) {
        self.pending_end_ms = now_ms.saturating_add(LEASE_MS);
    }

    pub(super) const fn on_stored(&mut self) {
        (self.end_ms, self.is_write_late) = (self.pending_end_ms, false);
    }
}

impl SharePartition {
    /// The write that records acquired now have to wait for; none while the lease lasts.
    pub const fn require_lease(&mut self, now_ms: u64) -> Option<WriteId> {
        if now_ms < self.lease.end_ms {
            None
        } else if now_ms < self.lease.pending_end_ms {
            Some(WriteId(self.stored_write.0 + 1))
        } else {
            self.lease.required_write = self.open_write;
            Some(self.open_write)
        }
    }

    /// The pending write is late or has failed. Does nothing if it has been stored meanwhile.
    pub const fn on_write_late(&mut self) {
        self.lease.is_write_late = self.stored_write.0 + 1 != self.open_write.0;
    }

    /// Whether acquired records may still be sent.
    #[must_use]
    pub const fn can_deliver(&self) -> bool {
        !self.lease.is_write_late
    }

    /// Undoes a delivery that was not sent, so that it does not count towards the delivery limit.
    pub fn withdraw(&mut self, member: &str, delivery: &Delivery) {
        for range in &delivery.ranges {
            let offsets = range.offsets.start.max(self.window.start())..range.offsets.end;
            for span in self.window.isolate(offsets) {
                let is_held = span.lock().is_some_and(|(holder, _)| &**holder == member);
                if is_held && span.delivery_count == range.delivery_count {
                    span.state = RecordState::Available;
                    span.delivery_count -= 1;
                }
            }
        }
    }
}
