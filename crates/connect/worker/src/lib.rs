//! A Kafka Connect worker: the herder, its internal topics and the REST API.
//!
//! [`run_with`] turns a program into a worker with its own plugins, which implement the traits of
//! [`api`]. [`Worker`] embeds a worker in a program that has its own runtime and log.

#![forbid(unsafe_code)]

pub mod group;
mod herder;
mod properties_file;
mod rest;
mod storage;
mod worker;

pub use connect_api as api;
pub use connect_hosts::run_if_child;
pub use connect_tasks::WorkerMode;
pub use properties_file::{read_properties, read_worker_properties};
#[doc(hidden)]
pub use rest::{Activity, Busy, OwnHosts, accept_connections, https_acceptor, new_connections};
pub use rest::{
    ConnectorDefinition, LogFilter, Method, RestClient, RestRequest, RestResponse, StatusCode,
    path_segment,
};
pub use worker::{DEFAULT_URL, Worker, WorkerSetup, plugins_with, run_with};
