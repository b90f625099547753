//! Change data capture from PostgreSQL, with Debezium's records and offsets.
//!
//! `task` drives the I/O in `wire` and `server`. The records are made in `events` and `types`.
//! `incremental` adds the rows of tables to a running stream.

#![forbid(unsafe_code)]

mod clock;
mod config;
mod connector;
mod events;
mod incremental;
mod platform;
mod position;
mod schemas;
mod server;
mod task;
mod transforms;
mod types;
mod wire;

use std::sync::Arc;

use connect_api::{Factory, Plugin};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The connector, and Debezium's transforms.
pub fn plugins() -> Vec<Plugin> {
    let connector = Plugin {
        class: "io.debezium.connector.postgresql.PostgresConnector",
        version: VERSION,
        config_def: config::keys::definition,
        factory: Factory::Source(Arc::new(connector::PostgresConnector)),
        is_isolated: true,
    };
    [connector].into_iter().chain(transforms::plugins()).collect()
}
