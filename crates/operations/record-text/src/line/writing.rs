//! Writes a record as a line of JSON.

use std::fmt::Display;
use std::io::Write;

use base64::display::Base64Display;
use base64::prelude::BASE64_STANDARD;
use serde::Serialize;
use terminal::words::controls_terminal;

use super::State;
use crate::{Content, Field, RegistryError, Subjects};

/// The place from which a record was read.
#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Origin<'a> {
    pub topic: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic_id: Option<&'a str>,
    pub partition: i32,
    /// The number of the topic's partitions. It tells a copy whether keys can keep their partition.
    pub partition_count: Option<usize>,
    pub offset: i64,
    pub timestamp: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<State>,
}

/// Appends the line of a record, including its line break.
///
/// # Errors
/// Fails if the registry fails. Nothing is appended then.
pub fn write(
    origin: &Origin<'_>,
    record: &impl Content,
    subjects: Option<&Subjects>,
    out: &mut Vec<u8>,
) -> Result<(), RegistryError> {
    // The key and the value of a marker are not in the format of the topic.
    let subjects = subjects.filter(|_| !origin.state.is_some_and(State::is_control));
    let decode = |field| subjects.map_or(Ok(None), |it| it.decode(origin.topic, record, field));
    let decoded = [decode(Field::Key)?, decode(Field::Value)?];
    let start = out.len();
    json(origin, out);
    out.pop();
    out.extend_from_slice(b",\"headers\":");
    write_headers(record, out);
    for (field, decoded) in Field::ALL.into_iter().zip(decoded) {
        let bytes = record.field(field);
        out.push(b',');
        let (Some(decoded), Some(subjects), Some(bytes)) = (decoded, subjects, bytes) else {
            text_or_base64(field, bytes, out);
            append(format_args!(",\"{field}SchemaId\":null"), out);
            continue;
        };
        append(format_args!("\"{field}\":{}", decoded.json), out);
        append(format_args!(",\"{field}SchemaId\":{}", decoded.schema_id), out);
        append(format_args!(",\"{field}SchemaHash\":\"{}\"", decoded.schema_hash), out);
        // A number can look like data with a schema id, and a changed key is another key.
        if field == Field::Key || !subjects.reproduces(&decoded, bytes) {
            out.push(b',');
            base64(field, bytes, out);
        }
    }
    escape_controls(start, out);
    out.extend_from_slice(b"}\n");
    Ok(())
}

/// Appends the headers of a record as an array.
pub fn write_headers(record: &impl Content, out: &mut Vec<u8>) {
    out.push(b'[');
    for (index, header) in record.each_header().enumerate() {
        out.extend_from_slice(if index == 0 { b"{" } else { b",{" });
        text_or_base64(Field::Key, Some(header.key), out);
        out.push(b',');
        text_or_base64(Field::Value, header.value, out);
        out.push(b'}');
    }
    out.push(b']');
}

/// Appends the last line of an export that has failed. A reader refuses this line.
pub fn write_failure(message: &str, out: &mut Vec<u8>) {
    append(format_args!("{}\n", serde_json::json!({"error": message})), out);
}

/// Whether a value would not be read back as one line if it were printed as plain text.
pub fn has_line_break(value: &[u8]) -> bool {
    value.contains(&b'\n') || value.ends_with(b"\r")
}

fn text_or_base64(field: Field, bytes: Option<&[u8]>, out: &mut Vec<u8>) {
    match bytes.map(|bytes| str::from_utf8(bytes).map_err(|_| bytes)).transpose() {
        Ok(text) => {
            append(format_args!("\"{field}\":"), out);
            json(&text, out);
        }
        Err(bytes) => base64(field, bytes, out),
    }
}

fn base64(field: Field, bytes: &[u8], out: &mut Vec<u8>) {
    let encoded = Base64Display::new(bytes, &BASE64_STANDARD);
    append(format_args!("\"{field}Base64\":\"{encoded}\""), out);
}

/// JSON leaves some characters unescaped that control a terminal. They occur only in strings, so
/// escaping them is safe.
fn escape_controls(start: usize, out: &mut Vec<u8>) {
    let line = String::from_utf8_lossy(&out[start..]);
    if line.is_ascii() && !line.contains('\u{7f}') || !line.contains(controls_terminal) {
        return;
    }
    let line = line.into_owned();
    out.truncate(start);
    for letter in line.chars() {
        match controls_terminal(letter) {
            true => append(format_args!("\\u{:04x}", u32::from(letter)), out),
            false => append(letter, out),
        }
    }
}

fn json(value: &impl Serialize, out: &mut Vec<u8>) {
    serde_json::to_writer(out, value).expect("all keys are strings");
}

fn append(text: impl Display, out: &mut Vec<u8>) {
    write!(out, "{text}").expect("a vector accepts all bytes");
}
