//! Kafka's wire and storage formats: requests and responses, record batches, metadata and
//! coordinator records, compression and error codes.
//!
//! Not the job of this crate: sockets, files, time, and the *meaning* of requests. Bytes come in as
//! slices and leave through a [`wire::Writer`].
//!
//! Invariants:
//! - No decoder allocates by a length field from the wire: counts are bounded by the bytes that
//!   remain, and the memory of one frame by a budget ([`wire::Reader`]).
//! - No input makes a decoder panic.
//! - Every decoded value can be encoded again, Kafka's own to the same bytes except for unknown
//!   tagged fields, which are skipped.

#![forbid(unsafe_code)]
#![warn(missing_docs)]

#[doc(hidden)]
pub mod address;
pub mod api_key;
mod backoff;
mod collect;
pub mod compression;
pub mod dead_letters;
pub mod error_code;
mod error_message;
pub mod generated;
pub mod ids;
pub mod json;
pub mod mutants;
pub mod nearest;
#[doc(hidden)]
pub mod panics;
pub mod partitioning;
pub mod random;
pub mod record_frame;
pub mod records;
#[doc(hidden)]
pub mod streams_status;
pub mod sync;
pub mod time;
pub mod topic;
pub mod topic_names;
pub mod uuid;
pub mod wire;

pub use api_key::ApiKey;
pub use backoff::Backoff;
#[doc(hidden)]
pub use collect::Collect;
pub use error_code::ErrorCode;
pub use java::{number as java_number, properties};
pub use uuid::Uuid;
