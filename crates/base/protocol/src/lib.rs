//! Encodes and decodes Kafka's wire and storage formats: requests and responses, record batches,
//! metadata and coordinator records, compression and error codes. Almost every other Klamm crate
//! depends on this crate.
//!
//! Start with [`wire`] for the primitive types, [`generated`] for the messages, which are generated
//! from the definitions in the `messages` directory, and [`records`] for record batches.
//!
//! The crate does no I/O, reads no clock, and does not interpret requests. Decoders read from byte
//! slices, and encoders write to a [`wire::Writer`].
//!
//! Invariants:
//! - No decoder trusts a length field when it allocates. Element counts are bounded by the
//!   remaining bytes, and the memory for one frame is bounded by a budget ([`wire::Reader`]).
//! - No input makes a decoder panic.
//! - Every decoded value can be encoded again. A value that Kafka wrote is encoded to the same
//!   bytes, except that unknown tagged fields are dropped.
//! - A value with an unusual encoding, such as a bool of 2, is encoded again in the form that Kafka
//!   would write.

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
#[doc(hidden)]
pub mod health_checks;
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
pub use uuid::Uuid;
