//! The parts of a service that keeps its state in a compacted topic. Every instance replays the
//! topic with a [`TopicFollower`]. A group elects one instance ([`Standing`]), which appends the
//! changes with a [`Writer`].
//!
//! Invariant: the broker fences former writers, so the election affects only availability.

mod election;
mod follower;
mod writer;

pub use election::{Role, Standing};
pub use follower::{Replayer, TopicFollower};
pub use writer::{CLAIM_HEADER, Claim, StateTopic, WriteError, Writer};
