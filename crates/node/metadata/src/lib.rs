//! Defines the metadata of a cluster, and the controller's decisions that change the metadata. The
//! records of `__cluster_metadata` describe brokers, topics, partitions, configurations and feature
//! levels.
//!
//! This crate does not contain the quorum that orders the records, or the handlers of Metadata and
//! DescribeCluster requests. The caller supplies the meaning of configuration keys through
//! [`controller::ConfigRules`].
//!
//! Invariants:
//! - Replicated state changes only by replaying records, whether on the active controller, on a
//!   standby or after a restart.
//! - A record that contradicts the state causes an error that describes the conflict, never a
//!   panic.
//! - A record of an unknown type is kept unchanged, and is written to later snapshots.
//! - The same records, requests, times and random numbers always produce the same result.

#![forbid(unsafe_code)]

pub mod controller;
pub mod features;
pub mod handovers;
pub mod image;
mod record;
pub mod restore;

pub use protocol::topic_names;
pub use record::VersionedRecord;
