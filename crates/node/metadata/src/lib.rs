//! The metadata of a cluster: brokers, topics, partitions, configurations and feature levels, as
//! the records of `__cluster_metadata` define them, and the decisions of the controller.
//!
//! Not the job of this crate: the quorum that orders the records, the answers to Metadata and
//! DescribeCluster, and the meaning of configuration keys ([`controller::ConfigRules`] is an
//! argument).
//!
//! Invariants:
//! - Only replaying records changes replicated state, in operation, after a restart and on a
//!   standby.
//! - A record that contradicts the state is an error that names both, never a panic.
//! - A record of an unknown type is kept unchanged and written to snapshots again.
//! - The same records, requests, times and random numbers give the same result.

#![forbid(unsafe_code)]

pub mod controller;
pub mod features;
pub mod image;
mod record;
pub mod restore;

pub use protocol::topic_names;
pub use record::VersionedRecord;
