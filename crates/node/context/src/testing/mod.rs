//! Fixtures for the tests of all crates of the node.
//!
//! The module is always compiled, because a feature for tests would make `cargo run` and
//! `cargo test` compile the node twice. The linker drops the module from the binary.

#![allow(clippy::unwrap_used, reason = "a failure here fails a test")]

pub mod acls;
pub mod environment;
pub mod log;
pub mod records;
pub mod requests;
