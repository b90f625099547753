//! Whether the default of a schema replaces a null.
//!
//! Kafka replaces every null unless `replace.null.with.default` is `false`, so a value that was
//! set to null arrives as its column's default. Here an optional field keeps its null unless that
//! key is `true`.

use super::{Schema, Value};
use crate::config::{ConfigKey, ConfigType, ParsedConfig};

/// The setting of `replace.null.with.default`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nulls {
    /// The key is unset. A default replaces only a null that the schema does not allow.
    KeptIfOptional,
    /// The key is `true`.
    Replaced,
    /// The key is `false`.
    Kept,
}

impl Nulls {
    const KEY: &str = "replace.null.with.default";

    /// The definition of the key.
    pub fn key() -> ConfigKey {
        let documentation = "Whether a field's default replaces null. If the key is unset, the \
                             default fills only a field that is required or absent.";
        ConfigKey::new(Self::KEY, ConfigType::Boolean, documentation).default("false")
    }

    /// Reads a configuration whose definition includes [`Self::key`].
    pub fn of(config: &ParsedConfig) -> Self {
        match (config.is_set(Self::KEY), config.boolean(Self::KEY)) {
            (false, _) => Self::KeptIfOptional,
            (true, true) => Self::Replaced,
            (true, false) => Self::Kept,
        }
    }

    /// Returns `value`, or the default of `schema` if that replaces a null.
    pub fn resolve<'a>(self, schema: &'a Schema, value: &'a Value) -> &'a Value {
        if value.is_null() && self.replaces(schema) { &schema.default } else { value }
    }

    /// As [`Self::resolve`], for an owned value.
    pub fn read(self, schema: &Schema, value: Value) -> Value {
        if value.is_null() && self.replaces(schema) { schema.default.clone() } else { value }
    }

    fn replaces(self, schema: &Schema) -> bool {
        self == Self::Replaced || self == Self::KeptIfOptional && !schema.is_optional
    }
}
