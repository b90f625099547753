//! Committed offsets: one file for each kind of request, for expiry, and for deleted topics.

mod commit;
mod delete;
pub(crate) mod deleted_topics;
mod expire;
mod fetch;
pub(crate) mod transactions;
