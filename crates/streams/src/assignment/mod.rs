//! The decisions of the group leader: which tasks and internal topics exist, and which member runs
//! each task. Everything here is pure and deterministic.
//!
//! `group` encodes the messages and sends the requests.

mod hash_order;
mod members;
mod partitioning;
mod placement;
mod processes;
mod topic_configs;

pub(crate) use members::{GroupMember, MemberTasks, distribute, owners};
pub(crate) use partitioning::{PartitionCounts, Partitioning, external_sources, is_matched};
pub(crate) use processes::{EndOffsetSums, Limits, OffsetSum, Process, assign_to_processes};
pub(crate) use topic_configs::internal_topic_configs;
