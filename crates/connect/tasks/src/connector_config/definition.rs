//! The keys that apply to one configuration, which depend on the plugins that it names.

use connect_api::config::{ConfigDef, ConfigKey};
use connect_api::{ConfigMap, Error, Factory, Plugin, Result};

use super::keys;
use crate::catalog::{ALIAS_KEYS, CONVERTER_KEYS, Catalog, Interface, distinct_items};

pub(super) const TOPIC_CREATION: &str = "topic.creation.";

/// A configuration and the definitions of its keys.
pub(super) struct Definition<'a> {
    pub config: &'a ConfigMap,
    pub worker: &'a ConfigMap,
    pub catalog: &'a Catalog,
    pub connector: &'a Plugin,
    /// The keys that the worker interprets, and those of converters, transforms and predicates.
    pub worker_keys: ConfigDef,
    pub connector_keys: ConfigDef,
}

impl<'a> Definition<'a> {
    /// Fails only without a known connector class.
    pub(super) fn new(
        config: &'a ConfigMap,
        worker: &'a ConfigMap,
        catalog: &'a Catalog,
    ) -> Result<Self> {
        let class = config.get("connector.class").ok_or_else(|| {
            Error::config("Connector config contains no connector type: set connector.class")
        })?;
        let connector = catalog.require(class, Interface::Connector)?;
        let mut definition = Self {
            config,
            worker,
            catalog,
            connector,
            worker_keys: ConfigDef::new(keys::of_connector(connector)),
            connector_keys: (connector.config_def)(),
        };
        definition.add_aliases();
        definition.add_converters();
        definition.add_topic_groups();
        Ok(definition)
    }

    fn add_aliases(&mut self) {
        for ((list, interface), group) in ALIAS_KEYS.into_iter().zip(["Transforms", "Predicates"]) {
            for alias in distinct_items(self.config, list) {
                let prefix = format!("{list}.{alias}.");
                let mut keys = keys::of_alias();
                if let Some(plugin) = self.plugin(&format!("{prefix}type"), interface) {
                    if interface == Interface::Transformation {
                        keys.extend(keys::of_condition());
                    }
                    keys.extend((plugin.config_def)().keys);
                }
                self.embed(&prefix, Some(&format!("{group}: {alias}")), keys);
            }
        }
    }

    fn add_converters(&mut self) {
        for (name, interface) in CONVERTER_KEYS {
            if let Some(key) = self.worker_keys.keys.iter_mut().find(|key| key.name == name) {
                key.default = self.worker.get(name).map(|class| class.to_owned().into());
            }
            if let Some(plugin) = self.plugin(name, interface) {
                let mut keys = (plugin.config_def)().keys;
                // The worker supplies the type.
                keys.retain(|key| key.name != "converter.type");
                self.embed(&format!("{name}."), None, keys);
            }
        }
    }

    fn add_topic_groups(&mut self) {
        let settings = self.config.with_prefix(TOPIC_CREATION);
        if settings.is_empty()
            || self.is_set_on_worker("topic.creation.enable", "false")
            || matches!(self.connector.factory, Factory::Sink(_))
        {
            return;
        }
        let prefix = |group: &str| format!("{TOPIC_CREATION}{group}.");
        self.embed(&prefix("default"), Some("Topic Creation"), keys::of_topic_group(|_| None));
        let inherited = |name: &str| settings.get(&format!("default.{name}")).map(str::to_owned);
        for group in distinct_items(&settings, "groups") {
            if group != "default" {
                let title = format!("Topic Creation: {group}");
                self.embed(&prefix(group), Some(&title), keys::of_topic_group(inherited));
            }
        }
    }

    fn embed(&mut self, prefix: &str, group: Option<&str>, keys: Vec<ConfigKey>) {
        for mut key in keys {
            key.name = format!("{prefix}{}", key.name).into();
            key.group = group.map(|group| group.to_owned().into()).or(key.group);
            self.worker_keys.keys.push(key);
        }
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &ConfigKey> {
        self.worker_keys.keys.iter().chain(&self.connector_keys.keys)
    }

    /// The trimmed value of a key of the connector; empty if it is not set.
    pub(super) fn text(&self, key: &str) -> &'a str {
        self.config.get(key).unwrap_or_default().trim()
    }

    pub(super) fn is_set_on_worker(&self, key: &str, value: &str) -> bool {
        self.worker.get(key).is_some_and(|text| text.trim().eq_ignore_ascii_case(value))
    }

    fn plugin(&self, key: &str, interface: Interface) -> Option<&'a Plugin> {
        self.catalog.find(self.config.get(key)?, Some(interface))
    }
}
