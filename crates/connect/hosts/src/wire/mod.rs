//! The protocol between a worker and its children, in Rust and in Java.
//!
//! The channel is a Unix socket, which the child inherits as its standard input, so nothing that a
//! plugin prints reaches it. Each line is one JSON message, and both sides send requests:
//!
//! ```text
//! {"request":{"id":7,"body":{"stop":{"run":3,"reason":"Revoked"}}}}
//! {"response":{"id":7,"result":{"Ok":null}}}
//! ```
//!
//! A request without an id has no response. Both sides come from one binary, so the protocol has
//! no versions.

mod channel;
mod messages;
mod mirrors;

pub(crate) use channel::{Channel, Reply};
pub(crate) use messages::{JavaPlugin, LogLevel, LogLevels, RunId, Setup, ToChild, ToWorker};
pub(crate) use mirrors::{Base64, Config};
