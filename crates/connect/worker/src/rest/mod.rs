//! Kafka Connect's REST API: the server of a worker, and a client for workers and commands.
//!
//! Not the job of this module: decisions about connectors. Requests go to the herder or the host.
//!
//! Invariant: bodies and credentials are never logged.

mod api;
mod authentication;
mod browsers;
mod definition;
mod headers;
mod listeners;
mod loggers;
mod passwords;
mod peers;
mod request;
mod response;
mod routes;
mod server;
mod service;
#[cfg(test)]
mod tests;

pub(crate) use api::{Api, Services, Startup};
pub(crate) use authentication::requires_password;
pub use definition::ConnectorDefinition;
pub(crate) use listeners::parse_address;
pub use loggers::LogFilter;
pub(crate) use loggers::Loggers;
pub(crate) use peers::plugin_directory;
pub(crate) use server::RestServer;
