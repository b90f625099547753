//! The web console (`klamm console`), an HTTP server for viewing and managing a Klamm or Apache
//! Kafka cluster. The console runs as a separate process, and reaches the cluster through
//! `klamm-client`.
//!
//! Start with the route table in the `api` module. The `http` module checks access to each request,
//! and finds the request's `identity`, which is a Kafka principal with its own connections and
//! caches. A handler in `api` then calls the module for the subject, such as `groups` or `records`.
//! The browser code is in the `web` directory.
//!
//! Invariants:
//! - The addresses and files that the console uses are configured in [`Settings`]. An HTTP request
//!   can never supply a host or a file name.
//! - Data is cached per identity, and is never shown to another identity.
//! - No response and no log line contains a secret.

#![forbid(unsafe_code)]

mod api;
mod audit;
mod changes;
mod cluster;
mod connectors;
mod error;
mod groups;
mod http;
mod identity;
mod json;
mod lag;
mod records;
mod replica_map;
mod schema_text;
mod settings;
mod timeline;

pub use connectors::ConnectCluster;
pub use error::StartError;
pub use http::Server;
pub use settings::{Lookup, Settings};

/// Binds the console's HTTP port, and returns the server. The Kafka cluster does not have to be
/// reachable yet.
///
/// # Errors
/// Fails if the settings are invalid or unsafe, or if the port cannot be bound.
pub async fn bind(settings: Settings) -> Result<Server, StartError> {
    Server::bind(settings, api::routes()).await
}
