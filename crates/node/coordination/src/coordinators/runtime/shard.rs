//! The interface between the runtime and the coordinator of one partition.
//!
//! A shard carries out its own effects, such as responses, metrics and transaction markers, and
//! returns only the records to append.

use coordinator::{Append, AppendId};
use protocol::ErrorCode;
use protocol::ids::{LeaderEpoch, Offset};
use protocol::time::Now;
use storage::producer_state::TransactionGuard;

use super::replay::Replays;

/// The coordinator of one partition in one leader epoch. The runtime replays the log into it, calls
/// [`Self::on_loaded`], and finally [`Self::on_unloaded`]. Commands arrive at any time, also before
/// and after these two.
pub(crate) trait CoordinatorShard: Replays + Send + 'static {
    type Command: Send + 'static;

    /// The internal topic that holds the records.
    const TOPIC: &'static str;
    /// The name in log messages, such as "group coordinator".
    const NAME: &'static str;
    /// Whether the shard serves requests before the end of the loaded log is committed.
    const OPENS_BEFORE_COMMIT: bool;
    /// Whether an append is based on the earlier ones, and so fails with them.
    const APPENDS_ARE_DEPENDENT: bool;

    /// Whether the runtime holds a command back until the log is loaded.
    fn is_deferred_while_loading(_command: &Self::Command) -> bool {
        false
    }

    /// Completes when the shard has everything but its log that it needs to serve requests.
    fn ready(&self) -> impl Future<Output = ()> + Send + use<Self>;

    fn on_loaded(&mut self, now: Now, leader_epoch: LeaderEpoch) -> Vec<ShardAppend>;

    /// The append that stands for the uncommitted end of the loaded log, if the shard opened with
    /// one.
    fn uncommitted_tail_append(&self) -> Option<AppendId> {
        None
    }

    fn execute(&mut self, now: Now, command: Self::Command) -> Vec<ShardAppend>;

    /// An append is in the log from `offset` on, and not yet committed.
    fn on_appended(&mut self, _id: AppendId, _offset: Offset) {}

    fn on_committed(&mut self, now: Now, id: AppendId) -> Vec<ShardAppend>;

    fn on_append_failed(&mut self, now: Now, id: AppendId, error: ErrorCode) -> Vec<ShardAppend>;

    /// The group id or transactional id of an uncommitted append, for log messages.
    fn key_of(&self, id: AppendId) -> Option<&str>;

    /// Runs timers that are due, with a bound on the work; the rest stay due.
    fn expire(&mut self, now: Now) -> Vec<ShardAppend>;

    /// The offset below which the log can be deleted, if [`Self::expire`] has found one.
    fn take_obsolete_end(&mut self) -> Option<Offset> {
        None
    }

    /// The time of the next call to [`Self::expire`], on the monotonic clock.
    fn next_deadline_ms(&self) -> Option<u64>;

    /// Responds to all waiting requests. Later ones get NOT_COORDINATOR.
    fn on_unloaded(&mut self);
}

/// Records that a shard wants appended.
#[derive(Debug)]
pub(crate) struct ShardAppend {
    pub append: Append,
    /// The transaction that the records belong to.
    pub guard: Option<TransactionGuard>,
}

impl From<Append> for ShardAppend {
    fn from(append: Append) -> Self {
        Self { append, guard: None }
    }
}
