//! The decisions of a Connect cluster: config log replay, assignment, states, restarts.

#![forbid(unsafe_code)]

pub mod assignor;
pub mod config_log;
pub mod herder;
mod job;
pub mod membership;
pub mod protocol;
mod record_json;
pub mod status;

pub use config_log::RestartRequest;
pub use job::{Job, State, TargetState, TaskId};
pub use record_json::{EncodedRecord, InvalidRecord, config_from_json, java_order};
