//! The configuration of schema validation: a node's registry, and the rules of a topic.

use security::ConfigMap;

use crate::keys::{SCHEMA_REGISTRY_KEYS, SUBJECT_STRATEGIES};
use crate::settings::Settings;

/// The requirements of a topic for its records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SchemaValidation {
    /// None if keys are not validated.
    pub key: Option<SubjectRule>,
    /// None if values are not validated.
    pub value: Option<SubjectRule>,
    /// `klamm.schema.payload.validation`.
    pub checks_payload: bool,
}

/// The value of `confluent.{key,value}.subject.name.strategy`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SubjectRule {
    Topic,
    Record,
    TopicAndRecord,
}

impl SchemaValidation {
    pub const fn is_enabled(self) -> bool {
        self.key.is_some() || self.value.is_some()
    }
}

impl SubjectRule {
    pub(crate) fn from_class(class: &str) -> Option<Self> {
        let index = SUBJECT_STRATEGIES.iter().position(|it| *it == class)?;
        Some([Self::Topic, Self::Record, Self::TopicAndRecord][index])
    }
}

impl Settings {
    /// The settings for the schema registry, under the keys of Confluent's serializers.
    pub fn schema_registry(&self) -> ConfigMap {
        let given = SCHEMA_REGISTRY_KEYS.iter().filter_map(|key| {
            let name = key.name.strip_prefix("confluent.")?;
            let prefix = if name.starts_with("ssl.") { "schema.registry." } else { "" };
            Some((format!("{prefix}{name}"), self.given(key.name)?))
        });
        given.collect()
    }
}
