//! ZooKeeper's data model and client protocol, as state machines without I/O. The `zookeeper` crate
//! runs these state machines, and provides the sockets, the files and the replicated log.
//!
//! Start with [`Server`], which serves reads from its copy of the [`tree`], and turns writes into
//! proposals. The [`Leader`] turns the proposals into log records, and every server applies the
//! records once they are committed:
//!
//! ```text
//! client ──> Server ── reads ──────────────────────────────> replies
//!              │ proposals                                      ^
//!              v                                                │
//!            Leader ── records ──> the log ── committed ──> Server::apply
//! ```
//!
//! Invariants:
//! - A [`Server`] exposes only committed state. Even the errors of writes, syncs and session
//!   handshakes pass through the log, so no response depends on an uncommitted write.
//! - The requests of a connection take effect in order and at most once, even if their proposals
//!   are resubmitted.
//! - A client receives a watch event before any response that shows the change that triggered the
//!   event.

#![forbid(unsafe_code)]

pub mod acl;
pub mod apache;
pub mod digest_md5;
pub mod founding;
pub mod kerberos;
mod leader;
mod password_support;
pub mod path;
mod response;
mod secret;
mod server;
mod settings;
mod state;
pub mod tree;
pub mod voters;
pub mod wire;

pub use leader::{Batch, Findings, Leader};
pub use password_support::PasswordSupport;
pub use response::Reply;
pub use server::{CloseReason, Connection, RecordSizes, Server, Statistics, WatchKinds, Watches};
pub use settings::{Authentication, DigestHash, Settings};
pub use state::{Session, SnapshotLoader, SnapshotSchedule, State, StateError};
