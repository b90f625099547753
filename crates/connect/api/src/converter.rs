//! Conversion between Connect's data model and the bytes in Kafka.

use std::pin::Pin;

use bytes::Bytes;

use crate::data::SchemaAndValue;
use crate::{RawHeader, Result};

/// Converts keys, values or header values. Each task has its own instances.
pub trait Converter: Send {
    /// Serializes `data` for `topic`. `None` is Kafka's null.
    fn encode(&mut self, topic: &str, data: &SchemaAndValue) -> Result<Option<Bytes>>;

    /// Deserializes bytes from `topic`.
    fn decode(&mut self, topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue>;

    /// As [`Self::encode`], for a converter that also changes the record's headers.
    fn encode_with_headers(
        &mut self,
        topic: &str,
        data: &SchemaAndValue,
        _headers: &mut Vec<RawHeader>,
    ) -> Result<Option<Bytes>> {
        self.encode(topic, data)
    }

    /// As [`Self::decode`], for a converter that also reads the record's headers.
    fn decode_with_headers(
        &mut self,
        topic: &str,
        bytes: Option<&Bytes>,
        _headers: &[RawHeader],
    ) -> Result<SchemaAndValue> {
        self.decode(topic, bytes)
    }

    /// Called after a failed conversion. Returns the work that the conversion waits for, such as
    /// fetching a schema. The worker awaits it, and repeats the conversion.
    ///
    /// While the work fails with a retriable error, the task waits, whatever `errors.retry.timeout`
    /// is. A data error is that of the record, and any other error fails the task.
    fn take_preparation(&mut self) -> Option<Preparation> {
        None
    }
}

/// The work that a [`Converter`] needs before it can convert a record.
pub type Preparation = Pin<Box<dyn Future<Output = Result<()>> + Send>>;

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
