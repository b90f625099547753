//! The decision logic of a Kafka Connect cluster, as state machines without I/O. The worker
//! (`klamm-connect`) feeds these state machines with records and group events, and executes their
//! decisions.
//!
//! Start with [`herder`], which decides which connectors and tasks a worker starts, stops and
//! restarts. [`config_log`] and [`status`] replay the config topic and the status topic.
//! [`membership`] tracks a worker's part in the group, and [`assignor`] distributes the connectors
//! and tasks among the workers. [`passwords`] decides which values the REST API hides.

#![forbid(unsafe_code)]

pub mod assignor;
pub mod config_log;
pub mod herder;
mod job;
pub mod membership;
pub mod passwords;
pub mod protocol;
mod record_json;
pub mod status;

pub use config_log::RestartRequest;
pub use job::{Job, State, TargetState, TaskId};
pub use record_json::{EncodedRecord, InvalidRecord, config_from_json, java_order};
