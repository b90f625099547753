//! Collects the state of a cluster as plain data, and plans changes such as offset resets.
//! The command-line tools and the web console share this crate. It sends only
//! standard Kafka requests through `klamm-client`, so it also works with Apache Kafka.
//!
//! Start with the `state` module, which collects the cluster's state.
//!
//! Invariant: the crate prints nothing. Informational notes go to a writer that the caller
//! supplies, and warnings go to a [`Warn`] callback.

#![forbid(unsafe_code)]

pub mod administration;
pub mod connector_resources;
pub mod connector_secrets;
pub mod coordinator_log;
pub mod failure;
mod first_batches;
pub mod group_lag;
pub mod groups;
pub mod listed_offsets;
pub mod offset_reset;
pub mod quorum;
mod state;
pub mod topic_owner;
pub mod topic_settings;
pub mod unread_records;

use std::fmt;
use std::time::Duration;

pub use anyhow::Error;
pub use first_batches::next_record_offset;
pub use state::*;

/// The timeout after which a node is reported as unresponsive.
pub const SILENCE: Duration = Duration::from_secs(3);

/// The timeout of an admin call in the tools whose Kafka counterparts set their own timeout,
/// instead of using the client's default.
pub const TOOL_TIMEOUT: Duration = Duration::from_secs(30);

/// A callback that receives warnings about problems that do not stop the current operation.
pub type Warn = fn(fmt::Arguments<'_>);
