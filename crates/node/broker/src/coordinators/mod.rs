//! The coordinators of a node. `runtime` runs one shard for each partition of an internal topic
//! that the node leads; `groups` and `transactions` connect the cores of the crate `coordinator` to
//! it.

pub(crate) mod groups;
mod runtime;
pub(crate) mod transactions;
