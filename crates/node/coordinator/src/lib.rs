//! The group coordinator: classic groups (KIP-62, 345, 394, 814), consumer groups (KIP-848, 1082,
//! 1251) and committed offsets, one state machine for each partition of `__consumer_offsets`; and
//! the coordinator of [`transactions`].
//!
//! Not the job of this crate: the log (records leave as bytes and come back through `replay`),
//! connections, authorisation, resolving topic names and ids, clocks and random numbers. Share
//! groups and streams groups are not run here: their records are kept, and empty ones can be
//! replaced and deleted.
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
mod assignors;
mod config;
mod consumer_group;
mod consumer_requests;
mod coordinator;
mod events;
mod group;
mod history;
mod member_details;
mod names;
mod offsets;
mod partition;
mod record;
mod removed_member;
mod replicated;
mod response;
mod step_budget;
mod timers;
mod topic_partition;
mod topics;
pub mod transactions;

pub use append::{Append, AppendId};
pub use assignors::ServerAssignor;
pub use config::{ConsumerGroupConfig, ConsumerGroupTimes, GroupConfig, OwnGroupTimes};
pub use coordinator::Coordinator;
pub use events::{GroupEvents, PatternFailure};
pub use group::counts::{ConsumerGroupCounts, GroupCounts};
pub use group::state::GroupState;
pub use names::{GroupId, MemberId, TopicName, TransactionalId};
pub use offsets::deleted_topics::DeletedTopic;
pub use offsets::transactions::{TransactionMarker, TransactionPart};
pub use partition::partition_for;
pub use record::Record;
pub use removed_member::{RemovalCause, RemovedMember};
pub use replicated::offsets::{CommittedOffset, OffsetKey};
pub use replicated::{ReplayError, ReplicatedState};
pub use response::{Caller, Completed, Effects, Response, WaiterId};
pub use topics::{Topic, Topics};
