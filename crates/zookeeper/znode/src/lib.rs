//! ZooKeeper's data model and client protocol, as a pure core.
//!
//! ```text
//! client ──> Server ── reads ──────────────────────────────> replies
//!              │ proposals                                      ^
//!              v                                                │
//!            Leader ── records ──> the log ── committed ──> Server::apply
//! ```
//!
//! Not the job of this crate: sockets, files, and the replication of the log.
//!
//! Invariants:
//! - A [`Server`] shows only committed state. Errors of writes, syncs and handshakes pass through
//!   the log too, so no response depends on an uncommitted write.
//! - A connection's requests take effect in order and at most once, also if their proposals are
//!   submitted again.
//! - A watch event precedes every response that shows its change.

#![forbid(unsafe_code)]

pub mod acl;
pub mod apache;
pub mod digest_md5;
pub mod founding;
pub mod kerberos;
mod leader;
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
pub use response::Reply;
pub use server::{CloseReason, Connection, RecordSizes, Server, Statistics, WatchKinds, Watches};
pub use settings::{Authentication, DigestHash, Settings};
pub use state::{Session, SnapshotLoader, SnapshotSchedule, State, StateError};
