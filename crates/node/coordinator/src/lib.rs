//! The group coordinator: classic groups (KIP-62, 345, 394, 814), consumer groups (KIP-848, 1082,
//! 1251), share groups (KIP-932), streams groups (KIP-1071) and committed offsets, one state
//! machine for each partition of `__consumer_offsets`; and the coordinators of [`transactions`] and
//! of [`share_state`].
//!
//! Not the job of this crate: the log (records leave as bytes and come back through `replay`),
//! connections, authorisation, resolving topic names and ids, clocks and random numbers.
//!
//! A caller drives a coordinator like this:
//! 1. [`Coordinator::new`], and for consumer groups [`Coordinator::configure_consumer_groups`],
//!    [`Coordinator::configure_consumer_group`] for groups with settings of their own, and
//!    [`Coordinator::on_topics_changed`] with all topics. The last three also later, whenever
//!    something changes; one value of [`Topics`] serves all coordinators.
//! 2. [`Coordinator::replay`] with each record of the log, then [`Coordinator::on_loaded`].
//! 3. A call for each request: `handle_…` and others that return [`Effects`], such as
//!    [`Coordinator::handle_consumer_heartbeat`], and those that answer at once, such as
//!    [`Coordinator::describe_consumer_group`]. [`Coordinator::expire`] at
//!    [`Coordinator::next_deadline_ms`].
//! 4. The effects: write each append, send each response, and tell the coordinator when records are
//!    committed or have failed.
//! 5. [`Coordinator::on_unloaded`] when the node does not lead the partition any more.
//!
//! Invariants:
//! - Replicated state changes through [`ReplicatedState::replay`] only, in operation as during
//!   loading.
//! - A response that is based on records leaves when they are committed; readers see committed
//!   offsets.
//! - Each waiter gets exactly one response: success, error, or NOT_COORDINATOR at unload.
//! - The same calls with the same arguments give the same effects.

#![forbid(unsafe_code)]

mod append;
mod groups;
mod life;
mod names;
mod partition;
mod record;
pub mod share_state;
mod step_budget;
mod timers;
pub mod transactions;
mod waiter;

pub use append::{Append, AppendId, TransactionMarker, TransactionPart};
pub use groups::classic::state::GroupState;
pub use groups::config::{
    ConsumerGroupConfig, GroupConfig, GroupTimes, OwnGroupTimes, ShareGroupConfig,
    StreamsGroupSettings,
};
pub use groups::consumer::assignors::ServerAssignor;
pub use groups::coordinator::Coordinator;
pub use groups::counts::{
    ConsumerGroupCounts, GroupCounts, STREAMS_GROUP_STATES, ShareGroupCounts,
};
pub use groups::events::{GroupEvents, PatternFailure};
pub use groups::modern::error::GroupError;
pub use groups::offsets::deleted_topics::DeletedTopic;
pub use groups::removed_member::{RemovalCause, RemovedMember};
pub use groups::replicated::offsets::{CommittedOffset, OffsetKey};
pub use groups::replicated::{ReplayError, ReplicatedState};
pub use groups::response::{Caller, Completed, Effects, Response};
pub use groups::share::backlog::BacklogWatch;
pub use groups::share::offsets::StateChange;
pub use groups::streams::requests::{StreamsHeartbeat, WAITING_INTERVAL_MS};
pub use groups::topics::{Topic, Topics};
pub use names::{GroupId, MemberId, SubtopologyId, TopicName, TransactionalId};
pub use partition::partition_for;
pub use record::Record;
pub use waiter::WaiterId;
