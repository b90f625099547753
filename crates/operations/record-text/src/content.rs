//! Gives the same access to the records of a producer, of a consumer and of a stored batch.

use std::fmt;

use client::{ConsumerRecord, Record};
use protocol::records::{Header, RecordView};

/// The key or the value of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Field {
    Key,
    Value,
}

/// The key, the value and the headers of a record.
pub trait Content {
    /// Returns `None` if the field is null.
    fn field(&self, field: Field) -> Option<&[u8]>;

    fn each_header(&self) -> impl Iterator<Item = Header<'_>>;

    /// Returns the header that holds the field's schema id. As in Java, the last of several counts.
    fn schema_header(&self, field: Field) -> Option<&[u8]> {
        let name = field.schema_header().as_bytes();
        self.each_header().filter(|header| header.key == name).last()?.value
    }
}

impl Field {
    pub const ALL: [Self; 2] = [Self::Key, Self::Value];

    /// Returns the first argument for a key, and the second for a value.
    pub fn choose<T>(self, key: T, value: T) -> T {
        if self == Self::Key { key } else { value }
    }

    pub(crate) fn schema_header(self) -> &'static str {
        self.choose("__key_schema_id", "__value_schema_id")
    }
}

impl fmt::Display for Field {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.choose("key", "value"))
    }
}

impl Content for RecordView<'_> {
    fn field(&self, field: Field) -> Option<&[u8]> {
        field.choose(self.key, self.value)
    }

    fn each_header(&self) -> impl Iterator<Item = Header<'_>> {
        self.headers().map(|Header { key, value }| Header { key, value })
    }
}

impl Content for ConsumerRecord {
    fn field(&self, field: Field) -> Option<&[u8]> {
        field.choose(&self.key, &self.value).as_deref()
    }

    fn each_header(&self) -> impl Iterator<Item = Header<'_>> {
        self.headers.iter().map(borrowed)
    }
}

impl Content for Record {
    fn field(&self, field: Field) -> Option<&[u8]> {
        field.choose(&self.key, &self.value).as_deref()
    }

    fn each_header(&self) -> impl Iterator<Item = Header<'_>> {
        self.headers.iter().map(borrowed)
    }
}

fn borrowed(header: &client::Header) -> Header<'_> {
    Header { key: header.key.as_bytes(), value: header.value.as_deref() }
}
