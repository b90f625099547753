//! Change data capture from PostgreSQL, with Debezium's records and offsets.
//!
//! `task` drives the I/O in `wire` and `server`. The records are made in `events` and `types`.

#![forbid(unsafe_code)]

mod clock;
mod config;
mod connector;
mod events;
mod platform;
mod position;
mod schemas;
mod server;
mod task;
mod types;
mod unwrap;
mod wire;

use std::sync::Arc;

use connect_api::{Factory, Plugin};

/// The connector, and the transform that flattens its records.
pub fn plugins() -> Vec<Plugin> {
    let version = env!("CARGO_PKG_VERSION");
    vec![
        Plugin {
            class: "io.debezium.connector.postgresql.PostgresConnector",
            version,
            config_def: config::keys::definition,
            factory: Factory::Source(Arc::new(connector::PostgresConnector)),
            is_isolated: true,
        },
        Plugin {
            class: "io.debezium.transforms.ExtractNewRecordState",
            version,
            config_def: unwrap::definition,
            factory: Factory::Transformation(unwrap::create),
            is_isolated: false,
        },
    ]
}
