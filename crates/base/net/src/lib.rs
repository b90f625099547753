//! The networking layer of Klamm's servers, clients and tools. The crate moves requests and
//! responses over connections, and leaves their meaning and their authorization to the crates above
//! it, such as `broker` and `klamm-client`.
//!
//! Start reading at one of these modules:
//! - [`server`] accepts connections, and passes their requests to a handler.
//! - [`peer`] connects to another node, negotiates API versions, logs in and sends requests.
//! - [`transport`] provides the byte streams below both sides: either TCP, or a simulated network.
//!   [`tls`] encrypts a stream, and [`framing`] splits a stream into messages.
//! - [`http`] is the HTTP client, and [`timers`] implements the timeouts.
//!
//! Invariants:
//! - Memory grows with the bytes received. A length field from the network alone causes only a
//!   bounded allocation.
//! - The responses on a connection are sent in the order of the requests.
//! - There are no periodic wakeups. A waiting task is woken only by its event or by its own
//!   deadline.
//! - Timeouts use tokio's clock, so the crate runs in virtual time on a runtime with paused time.

#![forbid(unsafe_code)]

mod address_attempts;
mod blocking;
pub mod bulk;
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
mod socket;
mod task;
pub mod timers;
pub mod timing_wheel;
pub mod tls;
pub mod traffic;
pub mod transport;
pub mod when_woken;

use std::pin::Pin;

pub use address_attempts::next_result;
pub use nonce::nonce;
pub use task::{SpawnInSet, SpawnOnRuntime, spawn};

/// A boxed future, which trait methods return so that the trait can be used as a trait object.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;
