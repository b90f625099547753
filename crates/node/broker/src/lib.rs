//! The node: its listeners and request handlers, and the start and stop of all its parts.
//!
//! The parts are the crates `coordination`, `remote-log`, `partitions`, `controller` and `context`.
//! The command line is in `cli`, and every decision about Kafka's semantics is in a core.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

mod api;
pub mod broker;
mod client_telemetry;
mod codec_pool;
mod connection_state;
mod listener_security;
pub mod node;
pub mod node_context;
#[cfg(test)]
mod testing;
