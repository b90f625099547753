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

/// The coordinator of one partition in one leader epoch. The runtime replays the log into it,
/// reports [`ShardEvent::Loaded`], and finally [`ShardEvent::Unloaded`]. Commands arrive at any
/// time, also before and after these two events.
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

    fn on_event(&mut self, now: Now, event: ShardEvent) -> Vec<ShardAppend>;

    /// The append that stands for the uncommitted end of the loaded log, if the shard opened with
    /// one.
    fn uncommitted_tail_append(&self) -> Option<AppendId> {
        None
    }

    fn execute(&mut self, now: Now, command: Self::Command) -> Vec<ShardAppend>;

    /// An append is in the log from `offset` on, and not yet committed.
    fn on_appended(&mut self, _id: AppendId, _offset: Offset) {}

    /// The group id or transactional id of an uncommitted append, for log messages.
    fn key_of(&self, id: AppendId) -> Option<&str>;

    /// The offset below which the log can be deleted, if the timers have found one.
    fn take_obsolete_end(&mut self) -> Option<Offset> {
        None
    }

    /// The time of the next [`ShardEvent::Due`], on the monotonic clock.
    fn next_deadline_ms(&self) -> Option<u64>;
}

/// An event in the life of a shard, which the shard passes to its coordinator.
#[derive(Debug, Clone, Copy)]
pub(crate) enum ShardEvent {
    Loaded(LeaderEpoch),
    Committed(AppendId),
    AppendFailed(AppendId, ErrorCode),
    /// Timers are due. The shard bounds its work, and the remaining timers stay due.
    Due,
    /// The shard responds to all waiting requests. Later requests get NOT_COORDINATOR.
    Unloaded,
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
