//! The built program, called as a user calls it.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod absent;
mod acls;
mod balancing;
mod clients;
mod cluster;
mod cluster_state;
mod completions;
mod configs;
mod console;
mod delegation_tokens;
mod draining;
mod dump_log;
mod everyday;
mod files_of_a_node;
mod groups;
mod growing;
mod json;
mod log_replay;
mod node;
mod oauth;
#[cfg(not(any(
    feature = "apply",
    feature = "connect",
    feature = "console",
    feature = "schemas",
    feature = "zookeeper"
)))]
mod omitted;
mod program;
mod reassigning;
mod released;
mod schemas;
mod secured_tools;
mod server_control;
mod share_groups;
mod storage;
mod top_level;
mod topics;
mod tour;
mod transactions;
