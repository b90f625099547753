//! The HTTP server that Connect, the schema registry, the web console and the metrics endpoints
//! share, with TLS, connection limits and basic authentication. The crate is built on `net`. Each
//! product supplies its own routes and configuration keys.
//!
//! Start with [`Server`] and [`Service`]. [`MetricsEndpoint`] serves metrics and health probes,
//! [`ProcessUsage`] measures the resource usage of the process, and [`RestClient`] is a client for
//! Kafka Connect's REST API.
//!
//! Invariant: all timeouts use tokio's clock, so a simulated node can serve its metrics in virtual
//! time.

#![forbid(unsafe_code)]

mod accept;
mod client;
mod connections;
mod error;
mod metrics;
mod own_hosts;
mod platform;
mod process;
mod server;
mod stall;
mod tls;
mod users;

pub use accept::{accept_connections, new_connections};
pub use client::{RestClient, RestRequest, RestResponse, decode_path_segment, path_segment};
pub use connections::{Activity, Busy, Connections};
pub use error::Error;
pub use hyper::{Method, StatusCode};
pub use metrics::{MetricsEndpoint, Monitored, Response};
pub use own_hosts::OwnHosts;
pub use process::ProcessUsage;
pub use server::{Server, ServerOptions, Service};
pub use tls::{https_acceptor, https_connector};
pub use users::Users;
