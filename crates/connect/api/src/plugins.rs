//! The registry of the plugins that are compiled into a worker.

use std::sync::Arc;

use crate::config::ConfigDef;
use crate::sink::SinkConnector;
use crate::source::SourceConnector;
use crate::{ConfigMap, Converter, ConverterRole, Predicate, Result, Transformation};

/// The plugins of a worker.
#[derive(Clone, Default)]
pub struct Plugins(Vec<Plugin>);

/// A class that configurations can name.
#[derive(Clone)]
pub struct Plugin {
    /// The full name, such as `org.apache.kafka.connect.transforms.Cast$Key`.
    pub class: &'static str,
    /// The version in the REST API.
    pub version: &'static str,
    /// Defines the plugin's own keys.
    pub config_def: fn() -> ConfigDef,
    /// Creates instances.
    pub factory: Factory,
    /// Whether connectors that use the plugin run in a child process, where a panic or a blocked
    /// thread cannot affect other plugins.
    pub is_isolated: bool,
}

/// The type of a plugin and its constructor, which is given the keys below the plugin's prefix.
#[derive(Clone)]
pub enum Factory {
    /// A source connector.
    Source(Arc<dyn SourceConnector>),
    /// A sink connector.
    Sink(Arc<dyn SinkConnector>),
    /// A converter for keys, values and headers.
    Converter(fn(&ConfigMap, ConverterRole) -> Result<Box<dyn Converter>>),
    /// A converter for headers only.
    HeaderConverter(fn(&ConfigMap) -> Result<Box<dyn Converter>>),
    /// A transform.
    Transformation(fn(&ConfigMap) -> Result<Box<dyn Transformation>>),
    /// A predicate.
    Predicate(fn(&ConfigMap) -> Result<Box<dyn Predicate>>),
}

impl Plugins {
    /// Adds plugins.
    #[must_use]
    pub fn with(mut self, plugins: impl IntoIterator<Item = Plugin>) -> Self {
        self.0.extend(plugins);
        self
    }

    /// All plugins.
    pub fn iter(&self) -> impl Iterator<Item = &Plugin> {
        self.0.iter()
    }
}
