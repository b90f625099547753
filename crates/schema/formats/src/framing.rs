//! Confluent's wire format: a schema's id, before the payload or in a header. For Protobuf, the
//! indexes of a message follow the id.

use std::fmt;

use crate::{DataError, Format, varint};

/// The nesting of messages in a file.
const INDEX_COUNT_MAX: i64 = 64;

/// The reference of a record to its schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum SchemaId {
    /// The byte 0, then four bytes.
    Number(u32),
    /// The byte 1, then 16 bytes.
    Guid(u128),
}

/// A key or value whose id has been read.
#[derive(Debug, Clone, Copy)]
pub struct Frame<'a> {
    /// The writer's schema.
    pub id: SchemaId,
    after_id: &'a [u8],
    /// The whole key or value, if the id is in a header.
    separate: Option<&'a [u8]>,
}

/// A key or value without its framing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Payload<'a> {
    /// The indexes of a Protobuf message and its parents. Empty for the first message of the file,
    /// and in the other formats.
    pub message: Vec<usize>,
    /// The encoded data.
    pub bytes: &'a [u8],
}

impl SchemaId {
    /// Appends the id, and the [message](Payload::message) if the format has one.
    pub fn write(self, format: Format, message: &[usize], out: &mut Vec<u8>) {
        match self {
            Self::Number(number) => out.extend([0].into_iter().chain(number.to_be_bytes())),
            Self::Guid(guid) => out.extend([1].into_iter().chain(guid.to_be_bytes())),
        }
        if format == Format::Protobuf {
            let message = if message == [0] { &[] } else { message };
            [message.len()].iter().chain(message).for_each(|it| varint::put(*it as i64, out));
        }
    }

    /// Reads a GUID as the REST API has it.
    pub fn parse_guid(text: &str) -> Option<Self> {
        let digits = Some(text.replace('-', "")).filter(|it| it.len() == 32)?;
        u128::from_str_radix(&digits, 16).ok().map(Self::Guid)
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(formatter),
            Self::Guid(guid) => {
                let digits = format!("{guid:032x}");
                [0..8, 8..12, 12..16, 16..20, 20..32].map(|it| &digits[it]).join("-").fmt(formatter)
            }
        }
    }
}

impl<'a> Frame<'a> {
    /// Reads the id from `header`, the value of `__key_schema_id` or `__value_schema_id`, or else
    /// from the start of the bytes.
    ///
    /// # Errors
    /// When there is no id.
    pub fn parse(bytes: &'a [u8], header: Option<&'a [u8]>) -> Result<Self, DataError> {
        let found = match header.unwrap_or(bytes) {
            [0, rest @ ..] => rest
                .split_first_chunk()
                .map(|(id, rest)| (SchemaId::Number(u32::from_be_bytes(*id)), rest)),
            [1, rest @ ..] => rest
                .split_first_chunk()
                .map(|(id, rest)| (SchemaId::Guid(u128::from_be_bytes(*id)), rest)),
            _ => None,
        };
        let (id, after_id) = found.ok_or_else(|| {
            DataError::new("it has no schema id; write it with a schema registry's serializer")
        })?;
        Ok(Self { id, after_id, separate: header.map(|_| bytes) })
    }

    /// The payload, given the format of the writer's schema.
    ///
    /// # Errors
    /// When the indexes of a Protobuf message are invalid.
    pub fn payload(&self, format: Format) -> Result<Payload<'a>, DataError> {
        let (mut rest, mut message) = (self.after_id, Vec::new());
        if format == Format::Protobuf {
            let invalid = || DataError::new("the indexes of its Protobuf message are invalid");
            let count = varint::take(&mut rest).filter(|it| (0..=INDEX_COUNT_MAX).contains(it));
            for _ in 0..count.ok_or_else(invalid)? {
                let index = varint::take(&mut rest).and_then(|it| usize::try_from(it).ok());
                message.push(index.ok_or_else(invalid)?);
            }
        }
        Ok(Payload { message, bytes: self.separate.unwrap_or(rest) })
    }
}
