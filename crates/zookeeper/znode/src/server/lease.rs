//! The time for which a server of an ensemble may serve a session from its own state.
//!
//! A server responds to pings and reads without the leader, so it must notice by itself that it is
//! cut off, deposed or stalled. Its only proof of the opposite is a proposal that returns through
//! the log: a write of the session, or a heartbeat for all sessions that only read.
//!
//! Invariants:
//! - No leader expires a session earlier than one timeout after `renewed_ms`.
//! - Whatever the session timeouts, a server keeps no client for longer than `syncLimit` after the
//!   last of its proposals has returned.

use std::sync::Arc;

use crate::wire::{ConnectionId, OpCode, Proposal, RequestHeader};

/// Each field is the monotonic time of a packet of one connection.
#[derive(Debug, Default)]
pub(super) struct Lease {
    last_packet_ms: u64,
    /// The last packet before the latest heartbeat.
    renewing_ms: u64,
    /// The last packet that is known to have renewed the session.
    renewed_ms: u64,
}

/// The lease of the whole server, which lasts for `syncLimit`.
#[derive(Debug, Default)]
pub(super) struct SyncLease {
    /// The monotonic time at which the last proposal of this server has returned.
    returned_ms: u64,
}

/// A heartbeat on its way through the log.
#[derive(Debug, Clone, Copy)]
pub(super) struct Heartbeat {
    /// Identifies its record. No connection has this id.
    pub(super) id: ConnectionId,
    pub(super) started_ms: u64,
}

impl Lease {
    pub(super) const fn note_packet(&mut self, now_ms: u64) {
        self.last_packet_ms = now_ms;
    }

    pub(super) const fn begin_heartbeat(&mut self) {
        self.renewing_ms = self.last_packet_ms;
    }

    pub(super) fn complete_heartbeat(&mut self) {
        self.renew(self.renewing_ms);
    }

    pub(super) fn renew(&mut self, packet_ms: u64) {
        self.renewed_ms = self.renewed_ms.max(packet_ms);
    }

    pub(super) const fn has_unconfirmed_packet(&self) -> bool {
        self.last_packet_ms > self.renewed_ms
    }

    pub(super) const fn needs_heartbeat(&self, timeout_ms: u64, now_ms: u64) -> bool {
        self.has_unconfirmed_packet() && now_ms >= self.renewed_ms + timeout_ms / 4
    }

    /// An overdue heartbeat ends the lease early, so that the client has time to move.
    pub(super) const fn has_ended(&self, timeout_ms: u64, heartbeat_ms: u64, now_ms: u64) -> bool {
        let is_overdue = heartbeat_ms > timeout_ms / 5;
        now_ms >= self.renewed_ms + if is_overdue { timeout_ms * 2 / 3 } else { timeout_ms * 7 / 8 }
    }
}

impl SyncLease {
    pub(super) const fn renew(&mut self, now_ms: u64) {
        self.returned_ms = now_ms;
    }

    /// The remaining time lets the clients stay connected during a failover.
    pub(super) const fn needs_heartbeat(&self, limit_ms: u64, now_ms: u64) -> bool {
        now_ms >= self.returned_ms + limit_ms / 4
    }

    pub(super) const fn has_ended(&self, limit_ms: u64, now_ms: u64) -> bool {
        now_ms >= self.returned_ms + limit_ms
    }
}

impl Heartbeat {
    pub(super) fn proposal(self) -> Arc<Proposal> {
        let header = RequestHeader { xid: 0, opcode: OpCode::PING };
        Proposal { connection: self.id, header, ..Proposal::default() }.into()
    }
}
