//! The decisions of a Connect cluster: config log replay, assignment, states, restarts.

#![forbid(unsafe_code)]

pub mod assignor;
mod job;
pub mod membership;
pub mod protocol;

pub use job::{Job, State, TargetState, TaskId};
