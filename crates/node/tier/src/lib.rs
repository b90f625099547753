//! The decision logic and the data formats of tiered storage (KIP-405), which moves old log
//! segments to an object store.
//!
//! The crate does no I/O and reads no clock. The `remote-log` crate calls it from a broker, and
//! accesses the object store and the local log. Start with [`RemotePartition`], which holds the
//! remote segments of one partition.
//!
//! | module | responsibility |
//! |---|---|
//! | `metadata`, `snapshot` | replay `__remote_log_metadata`, and encode the result as a snapshot |
//! | `partition`, `lineage` | find the remote segment for an offset and its leader epoch |
//! | `layout` | defines the names and contents of a segment's objects |
//! | [`pieces`] | divides a segment into the units in which it is downloaded |
//! | [`uploads`] | decides when a leader uploads, pauses its uploads, or gives up leadership |
//! | `retention` | decides which segments are due to be copied, and where the log starts |
//! | [`ownership`] | decides whether this cluster owns the stored objects, and so may delete them |
//! | [`deletion`] | decides which objects to delete |
//! | [`recovery`] | finds the objects from which lost segment metadata or a lost log is restored |
//! | [`notes`] | defines the objects that record the partition count and the deleted records |
//!
//! Invariants:
//! - A remote record is served only if the local log has the same leader epoch at the record's
//!   offset.
//! - Retention keeps a segment when in doubt. It uses lower bounds for sizes, and a gap in the
//!   metadata never causes a segment to expire.

#![forbid(unsafe_code)]
#![allow(missing_docs, reason = "a comment that repeats a name and its type says nothing")]

pub mod deletion;
mod layout;
mod lineage;
mod metadata;
pub mod notes;
pub mod ownership;
mod partition;
pub mod pieces;
pub mod recovery;
mod retention;
mod segment;
mod snapshot;
#[cfg(test)]
mod tests;
pub mod uploads;

pub use layout::{
    AivenLayout, ChunkEncoder, Chunks, Compression, CustomField, Indexes, Layout, Loss, Origin,
};
pub use lineage::Lineage;
pub use metadata::{Position, RemoteMetadata, metadata_partition};
pub use partition::{Damage, Link, RemotePartition};
pub use retention::{Limits, LocalLog, LocalSegment};
pub use segment::{PartitionName, RemoteSegment, SegmentState};

/// The error for a stored object, a metadata record or a file that cannot be parsed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Malformed(pub String);

impl Malformed {
    pub fn new(reason: impl std::fmt::Display) -> Self {
        Self(reason.to_string())
    }
}
