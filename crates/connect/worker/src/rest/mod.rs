//! Kafka Connect's REST API: the server of a worker, and a client for workers and commands.
//!
//! Not the job of this module: decisions about connectors. Requests go to the herder or the host.
//!
//! Invariant: bodies and credentials are never logged.

mod accept;
mod api;
mod authentication;
mod browsers;
mod client;
mod definition;
mod headers;
mod listeners;
mod loggers;
mod own_hosts;
mod peers;
mod request;
mod response;
mod routes;
mod server;
mod service;
#[cfg(test)]
mod tests;
mod tls;

pub use accept::{accept_connections, new_connections};
pub(crate) use api::{Api, Services, Startup};
pub use client::{RestClient, RestRequest, RestResponse, path_segment};
pub use definition::ConnectorDefinition;
pub use hyper::{Method, StatusCode};
pub(crate) use listeners::parse_address;
pub use loggers::LogFilter;
pub(crate) use loggers::Loggers;
pub use own_hosts::OwnHosts;
pub(crate) use server::RestServer;
pub use tls::acceptor as https_acceptor;
