//! The converters, transforms, predicates and file connectors of Kafka Connect.
//!
//! Each plugin produces the bytes that Kafka's class of the same name produces, and fails with the
//! same exception class. `docs/connect/plugins.md` lists the exceptions.

#![forbid(unsafe_code)]

mod converters;
mod exception;
mod file;
mod literal;
mod number;
mod schemas;
mod transforms;

use connect_api::config::ConfigDef;
use connect_api::{Factory, Plugin};
pub use converters::JsonConverter;
pub use transforms::TopicRewriter;

/// The release of Kafka whose plugins these replace. Configurations can require a plugin version.
const KAFKA_VERSION: &str = "4.3.1";

/// All plugins of this crate.
pub fn plugins() -> Vec<Plugin> {
    let mut plugins = Vec::new();
    plugins.extend(converters::plugins());
    plugins.extend(file::plugins());
    plugins.extend(transforms::plugins());
    plugins
}

fn plugin(class: &'static str, config_def: fn() -> ConfigDef, factory: Factory) -> Plugin {
    Plugin { class, version: KAFKA_VERSION, config_def, factory, is_isolated: false }
}
