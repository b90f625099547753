//! Plans the moves that heal and balance a cluster. A [`Cluster`] with racks, sizes and rates goes
//! in, and a [`Plan`] comes out, in which each move has a reason. The crate does no I/O.
//!
//! The planner first applies the *rules*, which say where a replica must not stay. It then pursues
//! the *goals*, which bring each broker's load close to the mean.
//!
//! ```text
//! cluster -> layout -> rules -> goals (loads, search) -> plan -> shortfalls
//! ```
//!
//! Invariants:
//! - No move breaks a rule that held before, except that healing may crowd a rack or a disk.
//! - The moves of one wave are safe in any order, because no move counts on the space that another
//!   move of its wave frees.
//! - A plan depends only on its input. After a plan's moves, the next plan has no moves.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

mod cluster;
mod goals;
mod layout;
mod loads;
mod moves;
mod plan;
mod rules;
mod search;
mod settings;
mod shortfalls;
#[cfg(test)]
mod tests;

pub use cluster::{
    Broker, BrokerState, Cluster, Directory, DirectoryState, Hold, Partition, Replica,
    ReplicaState, Space, Topic, Usage,
};
pub use moves::{Goal, Move, Placement, Reason};
pub use plan::{Plan, plan};
pub use settings::{Scope, Settings};
pub use shortfalls::{Cause, Shortfall};
