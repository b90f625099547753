//! Committed offsets: one file for each kind of request, for expiry, for added partitions, and for
//! deleted topics.

mod added_partitions;
mod commit;
mod delete;
pub(crate) mod deleted_topics;
mod expire;
mod fetch;
pub(crate) mod idle_groups;
pub(crate) mod transactions;
