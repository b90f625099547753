//! A record between a connector and the converters.

use std::ops::BitOr;
use std::sync::Arc;

use client::TimestampType;

use crate::data::{SchemaAndValue, Text};

/// A record in Connect's data model.
#[derive(Debug, Clone, PartialEq)]
pub struct Record {
    /// The topic, which a transform may have changed.
    pub topic: Arc<str>,
    /// The partition. A source leaves the choice to the producer with `None`.
    pub partition: Option<i32>,
    /// The key.
    pub key: SchemaAndValue,
    /// The value, which is null in a tombstone.
    pub value: SchemaAndValue,
    /// Milliseconds since the epoch.
    pub timestamp: Option<i64>,
    /// The headers, in order.
    pub headers: Vec<Header>,
}

/// A header of a [`Record`].
#[derive(Debug, Clone, PartialEq)]
pub struct Header {
    /// The name, which need not be unique.
    pub key: Text,
    /// The value.
    pub value: SchemaAndValue,
}

/// The position of a sink's record. Transforms do not change it, so offsets refer to it (KIP-793).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    /// The topic.
    pub topic: Arc<str>,
    /// The partition.
    pub partition: i32,
    /// The offset.
    pub offset: i64,
    /// The meaning of the record's timestamp.
    pub timestamp_type: TimestampType,
}

/// The parts of a record that a plugin inspects. A part that no plugin of a sink inspects is not
/// decoded, and arrives null or empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Parts(u8);

impl Record {
    /// A record without key, partition, timestamp and headers.
    pub fn new(topic: impl Into<Arc<str>>, value: SchemaAndValue) -> Self {
        let (topic, key) = (topic.into(), SchemaAndValue::NULL);
        Self { topic, partition: None, key, value, timestamp: None, headers: Vec::new() }
    }
}

impl Parts {
    /// Only the topic, partition, offset and timestamp.
    pub const NONE: Self = Self(0);
    /// The key.
    pub const KEY: Self = Self(1);
    /// The value.
    pub const VALUE: Self = Self(2);
    /// The headers.
    pub const HEADERS: Self = Self(4);
    /// The key, the value and the headers.
    pub const ALL: Self = Self(7);

    /// Whether all of `parts` are among these.
    pub const fn contains(self, parts: Self) -> bool {
        self.0 & parts.0 == parts.0
    }
}

impl BitOr for Parts {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}
