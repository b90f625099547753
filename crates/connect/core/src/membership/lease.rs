//! The time until which the coordinator cannot have removed a worker from the group.
//!
//! The coordinator removes a member that sends no heartbeat for the session timeout, or does not
//! join a rebalance within the rebalance timeout. Both are counted here from the time at which a
//! request was sent, so they expire here first, however late the response arrives.

/// The lease ends early by this fraction of a timeout, which is the time for the jobs to stop.
const MARGIN_DIVISOR: u64 = 10;

/// The certainty of a membership.
#[derive(Debug)]
pub struct Lease {
    session_ms: u64,
    rebalance_ms: u64,
    alive_until_ms: u64,
    stable_until_ms: u64,
}

impl Lease {
    pub(super) const fn new(session_timeout_ms: u64, rebalance_timeout_ms: u64) -> Self {
        Self {
            session_ms: session_timeout_ms - session_timeout_ms / MARGIN_DIVISOR,
            rebalance_ms: rebalance_timeout_ms - rebalance_timeout_ms / MARGIN_DIVISOR,
            alive_until_ms: 0,
            stable_until_ms: 0,
        }
    }

    /// The coordinator has accepted a heartbeat.
    pub fn confirm_alive(&mut self, sent_at_ms: u64) {
        self.alive_until_ms = self.alive_until_ms.max(sent_at_ms.saturating_add(self.session_ms));
    }

    /// The coordinator has responded that no rebalance is in progress.
    pub fn confirm_stable(&mut self, sent_at_ms: u64) {
        let until_ms = sent_at_ms.saturating_add(self.rebalance_ms);
        self.stable_until_ms = self.stable_until_ms.max(until_ms);
    }

    pub(super) const fn cancel(&mut self) {
        (self.alive_until_ms, self.stable_until_ms) = (0, 0);
    }

    pub(super) fn end_ms(&self) -> u64 {
        self.alive_until_ms.min(self.stable_until_ms)
    }
}
