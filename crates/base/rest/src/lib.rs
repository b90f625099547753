//! HTTP for all products: a server with TLS, limits and basic authentication, the metrics endpoint
//! on it with the resource usage of the process, and a client for Kafka Connect's REST API.
//!
//! Not the job of this crate: routes and configuration keys, which stay with their products.
//!
//! Invariant: time is tokio's, so that a simulated node can serve its metrics.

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
pub use client::{RestClient, RestRequest, RestResponse, path_segment};
pub use connections::{Activity, Busy, Connections};
pub use error::Error;
pub use hyper::{Method, StatusCode};
pub use metrics::{MetricsEndpoint, Monitored, Response};
pub use own_hosts::OwnHosts;
pub use process::ProcessUsage;
pub use server::{Server, ServerOptions, Service};
pub use tls::{https_acceptor, https_connector};
pub use users::Users;
