//! The responses to the requests of other nodes (KIP-595, KIP-630, KIP-853).
//!
//! The caller authorises each request and checks its cluster id first.

mod fetch;
mod fetch_snapshot;
mod request;
mod voters;

pub use request::Via;
