//! The network of a node: transports, TLS, frames, a budget for request bytes, servers, the
//! connections that nodes and clients open, an HTTP client, and timers.
//!
//! Not the job of this crate: the meaning of requests, authorisation, and the location of records.
//!
//! Invariants:
//! - Memory grows with the bytes received, never by a length field from the wire.
//! - Answers of a connection leave in the order of its requests.
//! - No periodic wakeups: a waiting task is woken by its event or by its own deadline.
//! - Time is tokio's, so that a runtime with paused time runs all of this in virtual time.

#![forbid(unsafe_code)]

mod address_attempts;
mod blocking;
pub mod byte_budget;
pub mod clock;
pub mod connector;
#[cfg(unix)]
pub mod descriptor_limit;
pub mod file_slice;
pub mod frame_budget;
pub mod framing;
pub mod http;
pub mod kerberos;
mod nonce;
pub mod oauth;
pub mod peer;
mod platform;
pub mod random;
mod read_ahead;
pub mod repeated_events;
pub mod request_connection;
pub mod request_context;
pub mod server;
pub mod sharded;
mod task;
pub mod timers;
pub mod timing_wheel;
pub mod tls;
pub mod transport;
pub mod when_woken;

use std::pin::Pin;

pub use address_attempts::next_result;
pub use nonce::nonce;
pub use task::{SpawnInSet, SpawnOnRuntime, spawn};

/// A boxed future, for methods of trait objects.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;
