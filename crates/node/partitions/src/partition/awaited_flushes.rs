//! Flushes that acknowledgements and consumers wait for: with `flush.messages` an append that
//! brings the number of records which are not on disk to that limit is acknowledged and shown when
//! they are, as in Kafka. A follower that finds such records in its log waits for the same flush
//! before its next fetch.
//!
//! Each partition is flushed by itself, so that no caller waits for the disk of another one. A
//! caller who waits for the same partition is served by one flush.
//!
//! Not the job of this module: flushes without a waiting caller (`upkeep`).

use std::sync::atomic::Ordering;
use std::time::Duration;
use storage::log::LogError;

use protocol::ids::Offset;
use storage::directories::TopicIdPartition;

use super::LocalPartition;

/// The backoff after which a follower requests a failed flush again.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// A request to have the records of a partition before an offset on disk.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AwaitedFlush {
    pub(crate) partition: TopicIdPartition,
    pub(super) up_to: Offset,
}

impl AwaitedFlush {
    /// Flushes, and tells the partition's core, which wakes who waits.
    pub(crate) async fn carry_out(
        self,
        partition: &LocalPartition,
        report: impl FnOnce(&LogError),
    ) {
        let now_ms = partition.shared.wall_ms();
        let operation = partition.disk_activity().begin_operation();
        let flushed = partition.log().flush_unless_durable(self.up_to, now_ms).await;
        drop(operation);
        match flushed {
            Ok(()) => partition.on_flushed(),
            // The caller gets an error if the log directory has failed.
            Err(error) => {
                partition.on_log_error(&error);
                report(&error);
                if partition.is_fetch_deferred.load(Ordering::Relaxed) {
                    partition.shared.parts.environment.timers.sleep(RETRY_BACKOFF).await;
                    partition.resume_deferred_fetch();
                }
            }
        }
    }
}

impl LocalPartition {
    /// Has the records before `up_to` flushed at once, in another task.
    pub(super) fn request_flush(&self, up_to: Offset) {
        self.shared.awaited_flushes.add(AwaitedFlush { partition: self.id(), up_to });
    }

    /// Tells the core how far the log is on disk: what waited for that may be shown now.
    fn on_flushed(&self) {
        let synced = self.log().recovery_point();
        self.with_core(|state, context| {
            let effects = state.core.on_synced(synced);
            state.answer(effects);
            state.on_moved(context);
        });
        self.resume_deferred_fetch();
    }
}
