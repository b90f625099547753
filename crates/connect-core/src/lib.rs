//! The decisions of a Connect cluster: config log replay, assignment, states, restarts.

#![forbid(unsafe_code)]

mod job;

pub use job::{Job, State, TargetState, TaskId};
