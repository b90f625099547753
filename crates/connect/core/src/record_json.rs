//! The JSON values of the internal topics, with fields in the order in which Java writes them.

use std::fmt::Display;

use security::ConfigMap;
use serde_json::{Deserializer, Value};

/// A record of an internal topic; no value is a tombstone. It cannot be printed, because
/// configurations contain passwords.
#[derive(Clone, PartialEq, Eq)]
pub struct EncodedRecord {
    pub key: String,
    pub value: Option<String>,
}

/// The reason why a record of an internal topic was skipped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidRecord {
    #[error("the value is not JSON")]
    NotJson,
    #[error("the key is unknown, or the value does not match it")]
    Unrecognized,
}

/// The entries of a configuration in the order of Java's `HashMap`.
pub fn java_order(config: &ConfigMap) -> Vec<(&String, &String)> {
    let mut entries: Vec<_> = config.iter().collect();
    java::hash::sort(&mut entries, |(key, _)| java::hash::string(key));
    entries
}

/// Reads a configuration from an object. A key with a null value counts as absent.
pub fn config_from_json(value: &Value) -> Option<ConfigMap> {
    let entries = value.as_object()?.iter().filter(|(_, value)| !value.is_null());
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    Some(entries.map(|(key, value)| (key, text(value))).collect())
}

/// Parses a value, ignoring trailing text as Java does. A tombstone is null.
pub(crate) fn parse(value: Option<&[u8]>) -> Result<Value, InvalidRecord> {
    let Some(value) = value else { return Ok(Value::Null) };
    let first = Deserializer::from_slice(value).into_iter().next();
    first.and_then(Result::ok).ok_or(InvalidRecord::NotJson)
}

pub(crate) fn int(value: &Value) -> Option<i32> {
    value.as_i64()?.try_into().ok()
}

/// Writes an object whose values display as JSON.
pub(crate) fn object<'a>(fields: impl IntoIterator<Item = (&'a str, impl Display)>) -> String {
    let fields = fields.into_iter().map(|(name, value)| format!("{}:{value}", Value::from(name)));
    format!("{{{}}}", fields.collect::<Vec<_>>().join(","))
}
