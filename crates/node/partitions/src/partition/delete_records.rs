//! Implements DeleteRecords (KIP-107). The leader advances its log start offset, and the response
//! waits until every live replica has done the same. Followers learn the new log start offset from
//! their fetch responses.
//!
//! The caller decides whether records may be deleted from the topic.

use protocol::ErrorCode;
use protocol::ids::Offset;

use crate::{Ack, LocalPartition};

impl LocalPartition {
    /// Deletes the records below `offset`, or below the high watermark if `offset` is `None`. The
    /// returned acknowledgment succeeds when [`Self::low_watermark`] has reached that offset, and
    /// fails if `timeout_ms` passes or the leadership ends first.
    ///
    /// # Errors
    /// Fails if this node is not the leader, the topic's cleanup policy is compaction only, the
    /// offset is negative or above the high watermark, or the disk fails or hangs.
    pub async fn delete_records(
        &self,
        offset: Option<Offset>,
        timeout_ms: u64,
    ) -> Result<Ack, ErrorCode> {
        let _lifecycle = self.enter().await?;
        // Check leadership first, so that a non-leader returns NOT_LEADER_OR_FOLLOWER instead of a
        // policy violation.
        self.low_watermark()?;
        let config = self.log().config();
        if config.compact && !config.delete {
            return Err(ErrorCode::POLICY_VIOLATION);
        }
        let target = self.lock().core.delete_records_target(offset)?;
        let advanced = self.log().advance_log_start(target).await;
        if advanced.map_err(|error| self.on_log_error(&error))? && self.is_tiered() {
            // The tier must note the new start in the store, or a restore would undo the deletion.
            self.tier().inspect(|tier| tier.wake()).ok();
        }
        self.with_core(|state, context| {
            state.on_moved(context);
            let deadline_ms = context.now.monotonic_ms.saturating_add(timeout_ms);
            let core = &mut state.core;
            let waiting = core.await_low_watermark(context, target, deadline_ms)?;
            Ok(state.ack(waiting))
        })
    }

    /// Returns the low watermark, which is the lowest log start offset of all live replicas.
    ///
    /// # Errors
    /// Fails if this node is not the leader.
    pub fn low_watermark(&self) -> Result<Offset, ErrorCode> {
        self.with_core(|state, context| state.core.low_watermark(context))
    }
}
