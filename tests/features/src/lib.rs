//! An empty crate whose manifest enables the same features of dependencies for every Cargo command.
//!
//! Cargo enables only the features that the selected packages ask for, and compiles a crate again
//! whenever a feature below that crate changes. Without this crate, `cargo run`, `cargo test` and
//! `cargo test -p NAME` would each compile their own copy of most libraries.
//!
//! Invariant: no installed binary and no user of a library depends on this crate. The crate is a
//! default member, which covers `cargo run`, and a dev-dependency without a version, which covers
//! `cargo test -p NAME` and which Cargo removes from a published manifest.

#![forbid(unsafe_code)]
