//! The decisions and formats of tiered storage (KIP-405).
//!
//! [`RemoteMetadata`] replays `__remote_log_metadata`. A [`RemotePartition`] finds segments along a
//! log's [`Lineage`], and decides which have expired. [`Layout`] names and encodes the objects, and
//! [`pieces`] divides a segment for downloads.
//!
//! Not the job of this crate: the object store, the local log and the clock.
//!
//! Invariants:
//! - A remote record is served only if the log has the same leader epoch at its offset.
//! - In doubt a segment is kept: sizes are lower bounds, and a gap in the metadata expires nothing.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

mod foreign;
mod layout;
mod lineage;
mod metadata;
mod partition;
pub mod pieces;
mod retention;
mod segment;
mod snapshot;
#[cfg(test)]
mod tests;
mod uncopied;

pub use foreign::{FOREIGN_AGE_MS_MAX, foreign_segment};
pub use layout::{AivenLayout, ChunkEncoder, Chunks, Compression, CustomField, Indexes, Layout};
pub use lineage::Lineage;
pub use metadata::{Position, RemoteMetadata, metadata_partition};
pub use partition::{Damage, Link, RemotePartition};
pub use retention::{Limits, LocalLog, LocalSegment};
pub use segment::{PartitionName, RemoteSegment, SegmentState};
pub use uncopied::{Holder, OtherReplica, Probe};

/// An object, record or file that does not have its format.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Malformed(pub String);

impl Malformed {
    pub fn new(reason: impl std::fmt::Display) -> Self {
        Self(reason.to_string())
    }
}
