//! Starts a Kafka Connect worker with the plugins that are built into the program.

mod log_filter;
pub(crate) mod worker;

use connect::api::Plugins;

pub(crate) fn plugins() -> Plugins {
    connect::plugins_with(connect_postgres_sink::plugins())
        .with(connect_postgres_source::plugins())
        .with(connect_s3::plugins())
        .with(connect_schemas::plugins())
}
