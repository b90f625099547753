//! The keys of a plugin, and typed access to their values.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::{ConfigKey, ConfigValue, KeyError};
use crate::{ConfigMap, Secret};

/// The keys of a plugin, in the order in which they are shown.
#[derive(Clone, Default)]
pub struct ConfigDef {
    /// The keys.
    pub keys: Vec<ConfigKey>,
    /// If set, a connector's configuration is rejected for any key that is neither defined here,
    /// nor the worker's, nor accepted by this function. Otherwise such a key causes a warning.
    pub other_keys: Option<fn(&str) -> bool>,
}

/// A value for each key of a [`ConfigDef`].
///
/// Reading an undefined key, or a key of another type, is a programming error and panics.
#[derive(Clone)]
pub struct ParsedConfig {
    /// Each value, and whether the configuration has set it.
    values: BTreeMap<Cow<'static, str>, (ConfigValue, bool)>,
}

impl ConfigDef {
    /// A definition with these keys.
    pub fn new(keys: impl IntoIterator<Item = ConfigKey>) -> Self {
        Self { keys: keys.into_iter().collect(), other_keys: None }
    }

    /// Sets [`Self::other_keys`].
    #[must_use]
    pub fn reject_other_keys(self, except: fn(&str) -> bool) -> Self {
        Self { other_keys: Some(except), ..self }
    }

    /// Parses the defined keys, and ignores all others.
    pub fn parse(&self, config: &ConfigMap) -> Result<ParsedConfig, KeyError> {
        let parse = |key: &ConfigKey| {
            let text = config.get(&key.name);
            Ok((key.name.clone(), (key.parse(text)?, text.is_some())))
        };
        self.keys.iter().map(parse).collect::<Result<_, _>>().map(|values| ParsedConfig { values })
    }
}

impl ParsedConfig {
    /// The value of any type.
    pub fn value(&self, key: &str) -> &ConfigValue {
        &self.values.get(key).unwrap_or_else(|| panic!("configuration {key} is not defined")).0
    }

    /// Whether the value comes from the configuration, and not from the key's default.
    pub fn is_set(&self, key: &str) -> bool {
        self.values.get(key).is_some_and(|it| it.1)
    }

    /// A boolean that is required or has a default.
    pub fn boolean(&self, key: &str) -> bool {
        let ConfigValue::Boolean(value) = self.value(key) else { wrong_type(key) };
        *value
    }

    /// A short, int or long that is required or has a default.
    pub fn integer(&self, key: &str) -> i64 {
        let ConfigValue::Integer(value) = self.value(key) else { wrong_type(key) };
        *value
    }

    /// A string or class that is required or has a default.
    pub fn string(&self, key: &str) -> &str {
        self.optional_string(key).unwrap_or_else(|| wrong_type(key))
    }

    /// A string or class that may be null.
    pub fn optional_string(&self, key: &str) -> Option<&str> {
        match self.value(key) {
            ConfigValue::String(value) => Some(value),
            ConfigValue::Null => None,
            _ => wrong_type(key),
        }
    }

    /// A list, which is empty in place of null.
    pub fn list(&self, key: &str) -> &[String] {
        match self.value(key) {
            ConfigValue::List(items) => items,
            ConfigValue::Null => &[],
            _ => wrong_type(key),
        }
    }

    /// A password that may be null.
    pub fn password(&self, key: &str) -> Option<&Secret> {
        match self.value(key) {
            ConfigValue::Password(value) => Some(value),
            ConfigValue::Null => None,
            _ => wrong_type(key),
        }
    }
}

fn wrong_type(key: &str) -> ! {
    panic!("configuration {key} is defined with another type")
}
