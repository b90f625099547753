//! Waits until a change of leader would lose none of a partition's records.
//!
//! The partition's state machine decides when `acks=1` requests wait for the followers.

use protocol::ErrorCode;
use protocol::ids::Offset;

use super::LocalPartition;
use super::append::Ack;

impl LocalPartition {
    /// Starts to wait until every follower that could be elected has the records below `end`. The
    /// wait fails with REQUEST_TIMED_OUT after `timeout_ms`.
    ///
    /// # Errors
    /// Fails if this node is not the leader.
    pub fn await_replicas(&self, end: Offset, timeout_ms: u64) -> Result<Ack, ErrorCode> {
        self.with_core(|state, context| {
            let deadline_ms = context.now.monotonic_ms.saturating_add(timeout_ms);
            let waiting = state.core.await_replicas(context, end, deadline_ms)?;
            Ok(state.ack(waiting))
        })
    }
}
