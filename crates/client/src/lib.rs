//! Kafka's clients, for tools and for whatever else talks to a cluster from outside: producer,
//! consumer and admin client, configured with the property names that Kafka's Java clients have.
//! Connections, metadata, the admin client and transactions are those of the crate krafka.
//!
//! Not the job of this crate: reading property files, what a tool prints.
//!
//! Invariants:
//! - A property is applied, or known to have no meaning here, or reported as unknown; none is
//!   dropped in silence.
//! - The value of a property that may be a password is in no message; those of which there is a
//!   choice, and numbers, are repeated where they are refused.
//!
//! Requests for which krafka has no call go over the request connection of the crate net; see
//! [`brokers`].

#![forbid(unsafe_code)]
#![warn(missing_docs)]

pub mod admin;
mod backoff;
pub mod brokers;
pub mod connection;
pub mod consumer;
pub mod exception;
pub mod group;
pub mod metrics;
#[cfg(test)]
mod mock_node;
pub mod probe;
pub mod producer;
pub mod properties;
pub mod reader;
mod requests;
pub mod scram;
mod security;
mod telemetry;
pub mod topics;
pub mod transactions;

pub use krafka;
pub use properties::{Properties, PropertyError};
