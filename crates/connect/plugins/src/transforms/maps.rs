//! Access to schemaless records, which are maps.

use connect_api::data::{SchemaAndValue, Text, Value};
use connect_api::{Error, Result};
use java::hash;

use crate::exception;

pub(super) type Entries = Vec<(Value, Value)>;

/// A map that is changed in place, and ends in the order of a copied and changed `HashMap`.
pub(super) struct MapCopy {
    entries: Entries,
    was_empty: bool,
}

impl MapCopy {
    pub(super) fn of(value: Value, purpose: &str) -> Result<Self> {
        require(value, purpose).map(|entries| Self { was_empty: entries.is_empty(), entries })
    }

    /// Replaces the value of a key. A missing key counts as null, and is added.
    pub(super) fn update(
        &mut self,
        key: &Text,
        change: impl FnOnce(Value) -> Result<Value>,
    ) -> Result<()> {
        match position(&self.entries, key).map(|index| &mut self.entries[index].1) {
            Some(value) => *value = change(std::mem::take(value))?,
            None => self.entries.push((key.clone().into(), change(Value::Null)?)),
        }
        Ok(())
    }

    pub(super) fn into_entries(mut self) -> Entries {
        let capacity = if self.was_empty { hash::DEFAULT_CAPACITY } else { 0 };
        hash::sort_with_capacity(&mut self.entries, capacity, |entry| entry.0.hash_code());
        self.entries
    }

    pub(super) fn finish(self) -> SchemaAndValue {
        SchemaAndValue::schemaless(Value::Map(self.into_entries()))
    }
}

pub(super) fn require(value: Value, purpose: &str) -> Result<Entries> {
    let class = value.java_class();
    let Value::Map(entries) = value else {
        return Err(Error::data(format!(
            "Only Map objects supported in absence of schema for [{purpose}], found: {class}"
        )));
    };
    Ok(entries)
}

/// The value of a key, or null.
pub(super) fn get(entries: &[(Value, Value)], key: &str) -> Value {
    position(entries, key).map(|index| entries[index].1.clone()).into()
}

pub(super) fn position(entries: &[(Value, Value)], key: &str) -> Option<usize> {
    entries.iter().position(|entry| entry.0.as_str() == Some(key))
}

/// A key as a field name, which must be a string or null.
pub(super) fn field_name(key: &Value) -> Result<Option<&str>> {
    if matches!(key, Value::String(_) | Value::Null) {
        return Ok(key.as_str());
    }
    let message = format!("A map key of class {} is not a field name", key.java_class());
    Err(Error::data(message).with_class(exception::CLASS_CAST))
}
