//! The settings that topics, groups, subscriptions and the whole cluster have.

use std::collections::BTreeMap;

use client::admin::{ConfigEntry, ConfigResource, ConfigResourceType, ConfigSource};
use config::{ConfigKey, UpdateMode, Value};
use protocol::Collect;

use crate::ownership::Section;

/// A value that is none returns its key to the cluster's default.
pub(crate) type Settings = BTreeMap<String, Option<String>>;

/// The sections whose objects consist only of settings.
pub(crate) const SECTIONS: [(&str, Section); 3] = [
    ("defaults", Section::Defaults),
    ("groups", Section::Groups),
    ("clientMetrics", Section::ClientMetrics),
];
/// The name of the only object in the section `defaults`.
pub(crate) const DEFAULTS: &str = "defaults";

/// Settings that a running operation adds, and that mean nothing in another cluster.
const TRANSIENT_ENDINGS: [&str; 4] = [
    ".replication.throttled.replicas",
    ".replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
    "klamm.remote.storage.restore",
];

impl Section {
    pub(crate) fn resource(self, name: &str) -> ConfigResource {
        match self {
            Self::Defaults => ConfigResource::broker_default(),
            Self::Groups => ConfigResource::group(name),
            Self::ClientMetrics => ConfigResource::client_metrics(name),
            _ => ConfigResource::topic(name),
        }
    }

    pub(crate) fn resource_type(self) -> ConfigResourceType {
        self.resource("").resource_type
    }

    /// Returns the keys that Klamm accepts in this section.
    pub(crate) fn keys(self) -> Box<dyn Iterator<Item = &'static ConfigKey>> {
        match self {
            Self::Defaults => {
                Box::new(config::broker_keys().filter(|key| key.update == UpdateMode::ClusterWide))
            }
            Self::Groups => Box::new(config::group_keys().iter()),
            Self::ClientMetrics => Box::new(config::client_metrics_keys().iter()),
            _ => Box::new(config::topic_keys().iter()),
        }
    }

    /// Returns the reason why an export has a setting only in a comment. An older Kafka has keys
    /// and values that Klamm refuses.
    pub(crate) fn obstacle(self, name: &str, value: Option<&str>) -> Option<&'static str> {
        match (self.keys().find(|key| key.name == name), value) {
            (_, None) => Some("the brokers hide its value"),
            (None, _) => Some("the key no longer exists in Klamm and in Kafka 4"),
            (Some(key), Some(value)) => {
                Value::parse(key, value).err().map(|_| "Klamm refuses this value")
            }
        }
    }

    /// Compares values by their meaning, because a broker returns `0.5` for `0.50`.
    pub(crate) fn is_same(self, name: &str, one: Option<&str>, other: Option<&str>) -> bool {
        let parse = |text: Option<&str>| {
            Value::parse(self.keys().find(|key| key.name == name)?, text?).ok()
        };
        one == other || parse(one).zip(parse(other)).is_some_and(|(one, other)| one == other)
    }

    /// Returns the keys of `current` that `wanted` should list but does not. A file is not expected
    /// to list what an export would omit.
    pub(crate) fn unlisted<'a>(self, wanted: &Settings, current: &'a Settings) -> Vec<&'a String> {
        let unlisted = current.iter().filter(|(key, value)| {
            // The controller sets this default itself, and refuses to remove it.
            let is_fixed = self == Self::Defaults && *key == "min.insync.replicas";
            !wanted.contains_key(*key)
                && !is_fixed
                && !is_transient(key)
                && self.obstacle(key, value.as_deref()).is_none()
        });
        unlisted.map(|(key, _)| key).collect()
    }
}

pub(crate) fn is_transient(key: &str) -> bool {
    TRANSIENT_ENDINGS.iter().any(|ending| key.ends_with(ending))
}

/// Returns the settings that were set on the described resource itself.
pub(crate) fn own(entries: &[ConfigEntry], section: Section) -> Settings {
    let source = match section {
        Section::Defaults => ConfigSource::DynamicDefaultBroker,
        Section::Groups => ConfigSource::DynamicGroup,
        Section::ClientMetrics => ConfigSource::DynamicClientMetrics,
        _ => ConfigSource::DynamicTopic,
    };
    let own = entries.iter().filter(|entry| entry.source == source);
    own.map(|entry| (entry.name.clone(), entry.value.clone())).collect_map()
}
