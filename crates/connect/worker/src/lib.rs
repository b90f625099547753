//! A Kafka Connect worker, which works with Klamm and Apache Kafka. The crate has the REST API, the
//! internal topics, the group membership, and the herder, which is the component that decides which
//! connectors and tasks run on the worker. The herder's decisions come from `connect-core`, and
//! `connect-hosts` and `connect-tasks` run the connectors.
//!
//! Start with [`run_with`], which turns a program into a worker with custom plugins that implement
//! the traits in [`api`]. Use [`Worker`] instead to embed a worker in a program that has its own
//! runtime and logging.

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
pub use rest::{ConnectorDefinition, LogFilter};
pub use worker::{DEFAULT_URL, Worker, WorkerSetup, plugins_with, run_with};
