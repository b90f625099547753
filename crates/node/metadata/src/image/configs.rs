//! Stores the dynamic configuration of each resource, such as a topic or a broker.
//!
//! This module knows neither the meaning of the keys nor their defaults.

use imbl::OrdMap;
use protocol::generated::metadata::{ConfigRecord, MetadataRecord};

use super::SnapshotWriter;

/// The type of a configuration resource, represented by its code in records and requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ResourceKind(pub i8);

impl ResourceKind {
    /// A topic. The resource name is the topic name.
    pub const TOPIC: Self = Self(2);
    /// A broker. The resource name is the broker id, or is empty for the defaults of all brokers.
    pub const BROKER: Self = Self(4);
    /// The loggers of a broker (KIP-412). The resource name is the broker id. Log levels are not
    /// stored in the metadata.
    pub const BROKER_LOGGER: Self = Self(8);
    /// A subscription to the metrics that clients push (KIP-714). The resource name is the
    /// subscription name.
    pub const CLIENT_METRICS: Self = Self(16);
    /// A group, such as a consumer group or a share group. The resource name is the group id.
    pub const GROUP: Self = Self(32);
}

pub(crate) const REMOTE_STORAGE_ENABLE: &str = "remote.storage.enable";

/// A resource that can have a dynamic configuration, such as one topic or one broker.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConfigResource {
    pub kind: ResourceKind,
    pub name: String,
}

/// The dynamic configuration values that have been set explicitly, by resource. Defaults are not
/// included.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ConfigsImage {
    pub(super) resources: OrdMap<ConfigResource, OrdMap<String, String>>,
}

impl ConfigResource {
    pub fn topic(name: &str) -> Self {
        Self { kind: ResourceKind::TOPIC, name: name.to_owned() }
    }

    pub fn broker(id: i32) -> Self {
        Self { kind: ResourceKind::BROKER, name: id.to_string() }
    }

    /// Returns the resource that holds the cluster-wide defaults for all brokers.
    pub fn all_brokers() -> Self {
        Self { kind: ResourceKind::BROKER, name: String::new() }
    }

    /// Returns the resource in which Klamm's controller keeps notes for itself. No node has this
    /// id, so Kafka and earlier releases store the values without applying or validating them, and
    /// no request shows or changes the values.
    pub fn controller_notes() -> Self {
        Self::broker(-1)
    }
}

impl ConfigsImage {
    pub(super) fn replay(&mut self, record: &ConfigRecord) {
        let resource = ConfigResource {
            kind: ResourceKind(record.resource_type),
            name: record.resource_name.clone(),
        };
        let mut values = self.resources.remove(&resource).unwrap_or_default();
        match &record.value {
            Some(value) => values.insert(record.name.clone(), value.clone()),
            None => values.remove(&record.name),
        };
        if !values.is_empty() {
            self.resources.insert(resource, values);
        }
    }

    pub(super) fn remove_topic(&mut self, name: &str) {
        self.resources.remove(&ConfigResource::topic(name));
    }

    pub(super) fn write(&self, writer: &mut SnapshotWriter) {
        for (resource, values) in &self.resources {
            for (name, value) in values {
                writer.first(MetadataRecord::Config(ConfigRecord {
                    resource_type: resource.kind.0,
                    resource_name: resource.name.clone(),
                    name: name.clone(),
                    value: Some(value.clone()),
                }));
            }
        }
    }

    /// Returns the dynamic configuration of a resource, or `None` if the resource has no dynamic
    /// values.
    pub fn of(&self, resource: &ConfigResource) -> Option<&OrdMap<String, String>> {
        self.resources.get(resource)
    }

    pub fn value(&self, resource: &ConfigResource, name: &str) -> Option<&str> {
        self.of(resource)?.get(name).map(String::as_str)
    }

    /// Returns all resources that have dynamic values, sorted by type and name.
    pub fn resources(&self) -> impl Iterator<Item = (&ConfigResource, &OrdMap<String, String>)> {
        self.resources.iter()
    }

    /// Returns the name of one topic that has tiered storage enabled, or `None` if no topic has.
    pub fn any_tiered_topic(&self) -> Option<&str> {
        let (topic, _) = self.resources().find(|(resource, values)| {
            resource.kind == ResourceKind::TOPIC && is_true(values.get(REMOTE_STORAGE_ENABLE))
        })?;
        Some(&topic.name)
    }
}

pub(crate) fn is_true(value: Option<&String>) -> bool {
    value.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
}
