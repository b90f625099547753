//! A worker's configuration: Kafka's `worker.properties`, for both modes.
//!
//! Invariant: every key of either mode can be read, and no error shows a provided value.

mod confluent;
mod keys;
mod secret_files;
mod warnings;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use client::Properties;
use client::admin::NewTopic;
use connect_api::config::{KeyError, ParsedConfig};
use connect_api::{ConfigMap, Error, Result};
use providers::Providers;

pub(crate) use keys::positive_or_default;

/// The place where a worker stores its state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WorkerMode {
    /// In topics that a group of workers shares.
    Distributed,
    /// In memory, with offsets in a file.
    Standalone,
}

/// A checked configuration, with typed access through [`ParsedConfig`]. Cloning is cheap.
#[derive(Clone)]
pub struct WorkerConfig(Arc<Values>);

struct Values {
    mode: WorkerMode,
    unresolved: ConfigMap,
    originals: ConfigMap,
    parsed: ParsedConfig,
    providers: Providers,
}

impl WorkerConfig {
    /// Resolves the variables of `unresolved`, and checks all values.
    pub fn new(
        mode: WorkerMode,
        unresolved: ConfigMap,
        environment: &[(String, String)],
    ) -> Result<Self> {
        let invalid = |error: providers::ProviderError| Error::config(error.to_string());
        let mut originals = unresolved.clone();
        let all_providers = originals.remove_entry("config.providers");
        originals.set("config.providers", built_in_providers(&unresolved));
        let variables = providers::resolve(&mut originals, environment).map_err(invalid)?;
        let providers = Providers::new(&originals, environment).map_err(invalid)?;
        originals.remove("config.providers");
        originals.extend(all_providers);
        confluent::check(&originals)?;
        let hide_value = |error: KeyError| match variables.get(&error.key) {
            Some(text) => KeyError::invalid(&error.key, text, "The provided value is invalid"),
            None => error,
        };
        let parsed = keys::definition(mode).parse(&originals).map_err(hide_value)?;
        if mode == WorkerMode::Distributed {
            check_distinct_topics(&parsed)?;
        } else {
            // Validation would otherwise accept a connector that requires exactly-once delivery.
            originals.remove("exactly.once.source.support");
        }
        Ok(Self(Arc::new(Values { mode, unresolved, originals, parsed, providers })))
    }

    pub fn mode(&self) -> WorkerMode {
        self.0.mode
    }

    /// The keys that were set, with their variables resolved.
    pub fn originals(&self) -> &ConfigMap {
        &self.0.originals
    }

    /// The keys as they were given to [`Self::new`].
    pub fn unresolved(&self) -> &ConfigMap {
        &self.0.unresolved
    }

    /// Whether a key was set explicitly.
    pub fn is_set(&self, key: &str) -> bool {
        self.originals().contains_key(key)
    }

    /// The providers for the variables of connectors.
    pub fn providers(&self) -> &Providers {
        &self.0.providers
    }

    /// A key in milliseconds that has a default.
    pub fn duration(&self, key: &str) -> Duration {
        milliseconds(self.integer(key))
    }

    /// Whether source tasks write in transactions (KIP-618).
    pub fn is_exactly_once(&self) -> bool {
        self.mode() == WorkerMode::Distributed
            && self.string("exactly.once.source.support") == "enabled"
    }

    /// The properties of one of the worker's own clients, such as `configs`, `statuses` or
    /// `offsets`. They have no `group.id`. Pass them to [`crate::connect`].
    pub fn client_properties(&self, purpose: &str) -> Properties {
        let parts = [self.optional_string("group.id"), self.optional_string("client.id")];
        let parts = parts.into_iter().flatten().chain([purpose]).filter(|it| !it.is_empty());
        let mut properties: Properties =
            self.originals().iter().filter(|(key, _)| *key != "group.id").collect();
        properties.set("client.id", parts.collect::<Vec<_>>().join("-"));
        properties
    }

    /// The compacted topic of a distributed worker's `config`, `status` or `offset` storage.
    pub fn storage_topic(&self, storage: &str) -> NewTopic {
        let key = |name| format!("{storage}.storage.{name}");
        let mut configs = self.originals().with_prefix(&key(""));
        for name in ["topic", "partitions", "replication.factor", "file.filename"] {
            configs.remove(name);
        }
        configs.set("cleanup.policy", "compact");
        let count = if storage == "config" { 1 } else { self.integer(&key("partitions")) };
        let factor = self.integer(&key("replication.factor"));
        let name = self.optional_string(&key("topic")).unwrap_or_default();
        NewTopic { configs: (*configs).clone(), ..NewTopic::new(name, count as i32, factor as i16) }
    }
}

impl Deref for WorkerConfig {
    type Target = ParsedConfig;

    fn deref(&self) -> &ParsedConfig {
        &self.0.parsed
    }
}

/// The `ssl.*` keys for `listeners` or `admin.listeners`. As in Kafka, one key with the prefix
/// `listeners.https.` hides all keys without it.
pub fn listener_settings(worker: &ConfigMap, listeners_key: &str) -> ConfigMap {
    let prefixed = worker.with_prefix(&format!("{listeners_key}.https."));
    if prefixed.is_empty() { worker.clone() } else { prefixed }
}

fn check_distinct_topics(config: &ParsedConfig) -> Result<()> {
    for stores in [["config", "offset"], ["config", "status"], ["offset", "status"]] {
        let [first, second] = stores.map(|store| format!("{store}.storage.topic"));
        if config.string(&first) == config.string(&second) {
            return Err(Error::config(format!("{first} and {second} must name different topics")));
        }
    }
    Ok(())
}

/// `config.providers` without the Java plugins, whose variables only a JVM resolves.
fn built_in_providers(config: &ConfigMap) -> String {
    let is_built_in = |name: &&str| {
        let class = config.get(&format!("config.providers.{}.class", name.trim()));
        class.is_none_or(|class| class.starts_with("org.apache.kafka."))
    };
    let names = config.get("config.providers").unwrap_or_default().split(',');
    names.filter(is_built_in).collect::<Vec<_>>().join(",")
}

/// A configured time, limited to a century so that adding it to an instant cannot overflow.
pub(crate) fn milliseconds(count: i64) -> Duration {
    Duration::from_millis(count.clamp(0, 100 * 365 * 86_400_000).unsigned_abs())
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn distributed(entries: &[(&str, &str)]) -> Result<WorkerConfig> {
        let required = [
            ("bootstrap.servers", "node:9092"),
            ("group.id", "cluster"),
            ("config.storage.topic", "configs"),
            ("status.storage.topic", "statuses"),
            ("offset.storage.topic", "offsets"),
            ("key.converter", "StringConverter"),
            ("value.converter", "StringConverter"),
        ];
        let config = required.iter().chain(entries).copied().collect();
        WorkerConfig::new(WorkerMode::Distributed, config, &[("WORD".into(), "hush".into())])
    }

    #[test]
    fn two_stores_cannot_share_a_topic() {
        let message = distributed(&[("status.storage.topic", "configs ")]).err().unwrap().message;
        assert!(message.starts_with("config.storage.topic and status.storage.topic"), "{message}");
    }

    #[test]
    fn a_standalone_worker_does_not_offer_exactly_once() {
        let key = "exactly.once.source.support";
        let config = distributed(&[(key, "enabled"), ("offset.storage.file.filename", "a")]);
        let properties = config.unwrap().unresolved().clone();
        let config = WorkerConfig::new(WorkerMode::Standalone, properties, &[]).unwrap();
        assert!(!config.is_set(key) && config.warnings()[0].starts_with(key));
    }

    #[test]
    fn an_invalid_provided_value_is_not_shown() {
        let class = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
        let config = distributed(&[
            ("config.providers", "env"),
            ("config.providers.env.class", class),
            ("session.timeout.ms", "${env:WORD}"),
        ]);
        let message = config.err().unwrap().message;
        assert!(message.contains("${env:WORD}") && !message.contains("hush"), "{message}");
    }

    #[test]
    fn a_java_provider_is_left_to_a_jvm() {
        let config = distributed(&[("config.providers", "v"), ("config.providers.v.class", "a.B")]);
        let config = config.unwrap();
        assert_eq!(config.list("config.providers"), ["v"]);
        assert_eq!(config.providers().replace("${v:a}", |_, _| {}).unwrap(), "${v:a}");
    }

    #[test]
    fn a_storage_topic_takes_extra_settings_and_is_always_compacted() {
        let config = distributed(&[
            ("config.storage.min.insync.replicas", "2"),
            ("config.storage.cleanup.policy", "delete"),
            ("config.storage.partitions", "7"),
        ]);
        let expected = NewTopic::new("configs", 1, 3).with_config("cleanup.policy", "compact");
        let expected = expected.with_config("min.insync.replicas", "2");
        assert_eq!(config.unwrap().storage_topic("config"), expected);
    }
}
