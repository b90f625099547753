//! The coordinators of a node. `runtime` runs one shard for each partition of an internal topic
//! that the node leads; `groups`, `transactions` and `share_state` connect the cores of the crate
//! `coordinator` to it.

mod durations;
pub mod groups;
mod runtime;
pub mod share_state;
pub mod transactions;
