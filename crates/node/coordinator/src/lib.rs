//! The state machines of a broker's coordinators.
//!
//! Start with [`Coordinator`], the group coordinator, of which there is one instance for each
//! partition of `__consumer_offsets`. It manages committed offsets, classic groups (KIP-62, 345,
//! 394, 814), consumer groups (KIP-848, 1082, 1251), share groups (KIP-932) and streams groups
//! (KIP-1071). The transaction coordinator is in [`transactions`], and the share coordinator is in
//! [`share_state`].
//!
//! The crate does no I/O, and uses no clock or random numbers. A coordinator returns the records to
//! append as bytes, and loads stored records through `replay`. The caller, normally the
//! `coordination` crate, owns the log and the connections. Requests must already be authorized, and
//! their topic names and ids resolved.
//!
//! A caller drives a group coordinator in these steps:
//! 1. Create the coordinator with [`Coordinator::new`]. For consumer groups, call
//!    [`Coordinator::configure_consumer_groups`], then [`Coordinator::configure_consumer_group`]
//!    for each group that has its own settings, and [`Coordinator::on_topics_changed`] with all
//!    topics. Repeat these three calls whenever the settings or the topics change. All coordinators
//!    can share one [`Topics`] value.
//! 2. Call [`Coordinator::replay`] with each record of the log, and then
//!    [`Coordinator::on_loaded`].
//! 3. Call one method for each request. Methods such as [`Coordinator::handle_consumer_heartbeat`]
//!    return [`Effects`], while methods such as [`Coordinator::describe_consumer_group`] return the
//!    response directly. Also call [`Coordinator::expire`] at the time that
//!    [`Coordinator::next_deadline_ms`] returns.
//! 4. Execute the effects: append the records, send the responses, and tell the coordinator when an
//!    append has been committed or has failed.
//! 5. Call [`Coordinator::on_unloaded`] when the node no longer leads the partition.
//!
//! Invariants:
//! - Replicated state changes only through [`ReplicatedState::replay`], both while loading and
//!   while serving requests.
//! - A response that depends on new records is sent only after the records are committed. Reads
//!   return only offsets whose records are committed.
//! - Every waiting request gets exactly one response: a success, an error, or NOT_COORDINATOR when
//!   the coordinator is unloaded.
//! - The coordinators are deterministic: the same calls with the same arguments produce the same
//!   effects.

#![forbid(unsafe_code)]

mod append;
mod groups;
mod life;
mod names;
mod record;
pub mod share_state;
mod step_budget;
mod timers;
pub mod transactions;
mod waiter;

pub use append::{Append, AppendId, TransactionMarker, TransactionPart};
pub use groups::classic::state::GroupState;
pub use groups::config::{
    ConsumerGroupConfig, GroupConfig, GroupTimes, OffsetSafeguards, OwnGroupTimes,
    ShareGroupConfig, StreamsGroupSettings,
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
pub use java::hash::partition_for;
pub use names::{GroupId, MemberId, SubtopologyId, TopicName, TransactionalId};
pub use record::Record;
pub use waiter::WaiterId;
