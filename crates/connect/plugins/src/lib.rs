//! Rust implementations of the plugins that ship with Kafka Connect: the converters, transforms,
//! predicates and file connectors. The plugins implement the traits of `klamm-connect-api`, and the
//! worker registers them through [`plugins`].
//!
//! Each plugin produces the same bytes as Kafka's Java class of the same name, and reports failures
//! with the same Java exception class. `docs/reference/connect-plugins.md` lists the differences.

#![forbid(unsafe_code)]

mod converters;
mod exception;
mod file;
mod literal;
mod number;
mod schemas;
#[cfg(test)]
mod tests;
mod transforms;

use connect_api::config::ConfigDef;
use connect_api::{Factory, Plugin};
pub use converters::JsonConverter;
pub use transforms::TopicRewriter;

/// The Kafka release whose plugins this crate reimplements. The plugins report it as their version,
/// because a connector's configuration can require a plugin version.
const KAFKA_VERSION: &str = "4.3.1";

/// Returns all converters, file connectors, transforms and predicates of this crate.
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
