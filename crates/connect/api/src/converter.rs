//! Conversion between Connect's data model and the bytes in Kafka.

use bytes::Bytes;

use crate::Result;
use crate::data::SchemaAndValue;

/// Converts keys, values or header values. Each task has its own instances.
pub trait Converter: Send {
    /// Serializes `data` for `topic`. `None` is Kafka's null.
    fn encode(&mut self, topic: &str, data: &SchemaAndValue) -> Result<Option<Bytes>>;

    /// Deserializes bytes from `topic`.
    fn decode(&mut self, topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue>;
}

/// The part of a record that a [`Converter`] is created for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConverterRole {
    /// `key.converter`
    Key,
    /// `value.converter`
    Value,
    /// `header.converter`
    Header,
}
