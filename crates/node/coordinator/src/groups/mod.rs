//! The group coordinator: one state machine for each partition of `__consumer_offsets`.

pub(crate) mod classic;
pub(crate) mod config;
pub(crate) mod consumer;
pub(crate) mod coordinator;
pub(crate) mod counts;
mod delete;
pub(crate) mod events;
pub(crate) mod history;
mod list;
pub(crate) mod modern;
pub(crate) mod offsets;
pub(crate) mod pending;
mod record;
pub(crate) mod removed_member;
pub(crate) mod replicated;
pub(crate) mod response;
pub(crate) mod share;
pub(crate) mod streams;
pub(crate) mod timer;
pub(crate) mod topic_partition;
pub(crate) mod topics;
