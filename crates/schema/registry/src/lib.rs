//! A schema registry with Confluent's REST API. Its state is a compacted topic, `_schemas`, on
//! Klamm or Apache Kafka.
//!
//! ```text
//! http ──> registry ──> api (pure) ──> store (pure) <──replay── the topic
//!              └── the records of a change ──> writer ──append──────┘
//! ```
//!
//! Not the job of this crate: the schema languages (`schema-formats`), and the process (`klamm`).
//!
//! Invariants:
//! - The store changes only by replaying the topic, on the writer too.
//! - A change is planned on a store that has every earlier change. The broker enforces that by
//!   fencing former writers, so the election affects only availability.

#![forbid(unsafe_code)]

mod api;
mod audit;
mod config;
mod election;
mod http;
mod lineage;
mod metrics;
mod registry;
mod server;
mod store;
mod topic;

pub use config::{Defaults, RegistryConfig};
pub use server::{Environment, RegistryServer};

/// The reason why a registry cannot start.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct StartError(String);

impl StartError {
    fn new(message: impl std::fmt::Display) -> Self {
        Self(message.to_string())
    }
}
