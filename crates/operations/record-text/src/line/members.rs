//! Parses the fields of a line. A field stays unparsed JSON until it is used, so that a decimal
//! keeps all its digits.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use client::{Bytes, Header};
use config::nearest;
use java::calendar::moment_ms;
use serde::Deserialize;
use serde_json::value::RawValue;
use terminal::words::printable;

use super::LineError::{self, Fatal, Invalid};
use crate::Field;

/// The fields that only a line with the exact bytes of a record has. They come from the console's
/// export, from `klamm tier read`, and from `klamm console-consumer --output json`.
const OF_EXACT_COPY: [&str; 3] = ["state", "topicId", "timestampType"];
const OF_HEADER: [&str; 4] = ["key", "keyBase64", "value", "valueBase64"];
const OTHERS: [&str; 10] = [
    "topic",
    "partition",
    "partitionCount",
    "offset",
    "timestamp",
    "headers",
    "keySchemaId",
    "keySchemaHash",
    "valueSchemaId",
    "valueSchemaHash",
];

#[derive(Deserialize)]
pub(super) struct Members<'a>(#[serde(borrow)] BTreeMap<String, &'a RawValue>);

impl<'a> Members<'a> {
    pub(super) fn parse(line: &'a [u8]) -> Result<Self, LineError> {
        if matches!(line, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) {
            return Err(Fatal("the input is UTF-16; convert it to UTF-8".to_owned()));
        }
        let members: Self = serde_json::from_slice(line).map_err(|error| {
            Invalid(format!("it is not a JSON object (column {})", error.column()))
        })?;
        if members.has("error") && members.0.len() == 1 {
            return Err(Fatal("the file is from an export that failed here".to_owned()));
        }
        members.check_names(&[&OF_EXACT_COPY, &OF_HEADER, &OTHERS])?;
        Ok(members)
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub(super) fn json(&self, name: &str) -> Option<&'a str> {
        self.0.get(name).map(|json| json.get())
    }

    /// Whether the text of a key or a value is its bytes, even if the topic has a schema.
    pub(super) fn is_exact_copy(&self) -> bool {
        OF_EXACT_COPY.iter().any(|name| self.has(name))
    }

    /// Returns `None` if the field is missing or null. `expected` describes its type in the error.
    pub(super) fn get<T: Deserialize<'a>>(
        &self,
        name: &str,
        expected: &str,
    ) -> Result<Option<T>, LineError> {
        let parsed = self.json(name).map_or(Ok(None), serde_json::from_str);
        parsed.map_err(|_| Invalid(format!("{name} must be {expected}")))
    }

    /// Returns the bytes of a key or a value that has no schema.
    pub(super) fn plain(&self, field: Field) -> Result<Option<Bytes>, LineError> {
        let text = self.json(field.choose("key", "value")).map(bytes_of).transpose()?;
        match (text, self.base64(field)?) {
            (Some(text), Some(bytes)) if text.as_ref() != Some(&bytes) => {
                Err(LineError::disagreement(field))
            }
            (text, bytes) => Ok(bytes.or(text.flatten())),
        }
    }

    pub(super) fn base64(&self, field: Field) -> Result<Option<Bytes>, LineError> {
        let name = field.choose("keyBase64", "valueBase64");
        let decoded = self.get::<String>(name, "base64")?.map(|text| BASE64_STANDARD.decode(text));
        let bytes = decoded.transpose().map_err(|_| Invalid(format!("{name} must be base64")))?;
        Ok(bytes.map(Bytes::from))
    }

    pub(super) fn headers(&self) -> Result<Vec<Header>, LineError> {
        let listed = self.get::<Vec<Self>>("headers", "an array of objects with a key and a value");
        let headers = listed?.unwrap_or_default().into_iter().map(|header| {
            header.check_names(&[&OF_HEADER])?;
            let key = header.plain(Field::Key)?.and_then(|key| String::from_utf8(key.into()).ok());
            let key = key.ok_or_else(|| Invalid("a header's key must be UTF-8 text".to_owned()))?;
            Ok(Header { key, value: header.plain(Field::Value)? })
        });
        headers.collect()
    }

    /// Reads milliseconds, or a date with a time. Records of the oldest format have -1 for no
    /// timestamp.
    pub(super) fn timestamp(&self) -> Result<Option<i64>, LineError> {
        let expected = "milliseconds since 1970, or a date with a time";
        let text = self.get::<&str>("timestamp", expected).ok().flatten();
        match text
            .and_then(moment_ms)
            .map_or_else(|| self.get("timestamp", expected), |ms| Ok(Some(ms)))?
        {
            Some(..-1) => Err(Invalid("the timestamp is before 1970".to_owned())),
            timestamp => Ok(timestamp.filter(|timestamp| *timestamp >= 0)),
        }
    }

    /// Refuses unknown fields, so that a misspelled `key` does not write a null key.
    fn check_names(&self, known: &[&[&str]]) -> Result<(), LineError> {
        let known = || known.iter().copied().flatten().copied();
        let Some(name) = self.0.keys().find(|name| !known().any(|other| other == *name)) else {
            return Ok(());
        };
        let hint = match nearest(name, known()) {
            Some(similar) => format!("did you mean {similar}?"),
            None => "the data belongs into \"value\"".to_owned(),
        };
        Err(Invalid(format!(
            "it has the unknown field {:.100}; {hint}",
            printable(name.as_bytes())
        )))
    }
}

/// Returns the bytes of a string, or the JSON of any other value. Null has no bytes.
fn bytes_of(json: &str) -> Result<Option<Bytes>, LineError> {
    match serde_json::from_str::<Option<String>>(json) {
        Ok(text) => Ok(text.map(Bytes::from)),
        // JSON allows an escape such as `\ud83d` alone, but UTF-8 has no bytes for that escape.
        Err(_) if json.starts_with('"') => {
            Err(Invalid("a string has an unpaired surrogate, which UTF-8 cannot encode".to_owned()))
        }
        Err(_) => Ok(Some(json.to_owned().into())),
    }
}
