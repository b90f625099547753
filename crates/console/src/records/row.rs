//! A record as the page receives it: a row of a list, or its details.
//!
//! Invariant: content travels as bytes, beside any decoded text, and has a bounded size, whatever
//! the size of the record.

use base64::prelude::{BASE64_STANDARD, Engine};
use protocol::records::TimestampType;
use record_text::decoder::{Decoded, Decoder, Decoders, Reading};
use record_text::json_text::{has_unicode_escapes, is_json, split_prefix};
use serde::Serialize;

use super::chunk::{Entry, State};
use super::columns::Columns;
use crate::json::Long;

const PREVIEW_BYTES: usize = 240;
/// The escape of a character has six bytes.
const ESCAPED_PREVIEW_BYTES: usize = 6 * PREVIEW_BYTES;
const DETAIL_BYTES: usize = 64 << 10;
const HEADER_BYTES: usize = 1 << 10;
/// The values of headers share this in addition, so that a stack trace is whole.
const LONG_HEADERS_BYTES: usize = 256 << 10;
const HEADER_COUNT_MAX: usize = 100;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Row {
    pub(super) partition: i32,
    pub(super) offset: Long,
    /// A producer may set any 64-bit number.
    pub(super) timestamp: Long,
    state: State,
    producer_id: Option<Long>,
    key: Option<Content>,
    value: Option<Content>,
    header_count: usize,
    /// The JSON fields that the request selects as columns.
    fields: Vec<Option<Content>>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Details {
    #[serde(flatten)]
    row: Row,
    headers: Vec<(Content, Option<Content>)>,
    /// The page cannot determine this from a truncated key or value.
    is_key_json: bool,
    is_value_json: bool,
    timestamp_type: &'static str,
    compression: &'static str,
    leader_epoch: i32,
}

/// The first bytes of a key, value or header.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Content {
    size: usize,
    base64: String,
    /// Set if the content is JSON in the wire format of a schema registry.
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_id: Option<u32>,
    /// Whether the content is JSON whose `\u` escapes the page shows as text.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    has_escapes: bool,
    #[serde(flatten)]
    meaning: Option<Meaning>,
}

/// The result of a decoder, as one field of the content.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
enum Meaning {
    Notation(&'static str),
    Mismatch(&'static str),
    Decoded(DecodedText),
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct DecodedText {
    label: String,
    text: String,
    is_truncated: bool,
    is_json: bool,
}

impl Row {
    pub(super) fn preview(entry: &Entry<'_>, decoders: &Decoders, columns: &Columns) -> Self {
        let field = |cell: Option<Vec<u8>>| cell.map(|it| Content::new(&it, PREVIEW_BYTES));
        let fields = columns.cells(&entry.record, decoders).into_iter().map(field).collect();
        Self { fields, ..Self::new(entry, decoders, PREVIEW_BYTES) }
    }

    fn new(entry: &Entry<'_>, decoders: &Decoders, bytes_max: usize) -> Self {
        let Entry { partition, batch, record, state } = entry;
        // The key and value of a marker are not in the format of the topic.
        let (key, value) = if state.is_control() {
            (Reading::Raw(None), Reading::Raw(None))
        } else {
            (decoders.key(record), decoders.value(record))
        };
        Self {
            partition: *partition,
            offset: Long(record.offset),
            timestamp: Long(record.timestamp_ms),
            state: *state,
            producer_id: batch.has_producer_id().then_some(Long(batch.producer_id)),
            key: record.key.map(|bytes| Content::read(bytes, key, bytes_max)),
            value: record.value.map(|bytes| Content::read(bytes, value, bytes_max)),
            header_count: record.headers().len(),
            fields: Vec::new(),
        }
    }
}

impl Details {
    pub(crate) fn new(entry: &Entry<'_>, decoders: &Decoders) -> Self {
        let mut spare_bytes = LONG_HEADERS_BYTES;
        let headers = entry.record.headers().take(HEADER_COUNT_MAX).map(|header| {
            let bytes_max = HEADER_BYTES + spare_bytes;
            spare_bytes = spare_bytes.saturating_sub(header.value.map_or(0, <[u8]>::len));
            let value = header.value.map(|it| Content::read(it, Decoder::Auto.read(it), bytes_max));
            (Content::new(header.key, HEADER_BYTES), value)
        });
        Self {
            row: Row::new(entry, decoders, DETAIL_BYTES),
            headers: headers.collect(),
            is_key_json: entry.record.key.is_some_and(is_json),
            is_value_json: entry.record.value.is_some_and(is_json),
            timestamp_type: match entry.batch.attributes.timestamp_type() {
                TimestampType::CreateTime => "CreateTime",
                TimestampType::LogAppendTime => "LogAppendTime",
            },
            compression: entry.batch.attributes.codec().map_or("unknown", |codec| codec.name()),
            leader_epoch: entry.batch.partition_leader_epoch,
        }
    }
}

impl Content {
    fn new(bytes: &[u8], bytes_max: usize) -> Self {
        let has_escapes = has_unicode_escapes(bytes, bytes_max);
        let bytes_max = if has_escapes { bytes_max.max(ESCAPED_PREVIEW_BYTES) } else { bytes_max };
        let shown = bytes.get(..bytes_max).unwrap_or(bytes);
        Self {
            size: bytes.len(),
            base64: BASE64_STANDARD.encode(shown),
            schema_id: split_prefix(bytes).0,
            has_escapes,
            meaning: None,
        }
    }

    fn read(bytes: &[u8], reading: Reading<'_>, bytes_max: usize) -> Self {
        let meaning = match reading {
            Reading::Raw(notation) => notation.map(Meaning::Notation),
            Reading::Mismatch(name) => Some(Meaning::Mismatch(name)),
            Reading::Decoded(it) => Some(Meaning::Decoded(DecodedText::new(it, bytes_max))),
        };
        Self { meaning, ..Self::new(bytes, bytes_max) }
    }
}

impl DecodedText {
    fn new(Decoded { label, mut text, payload }: Decoded<'_>, bytes_max: usize) -> Self {
        let is_json = is_json(text.as_bytes());
        let is_truncated = text.len().max(payload.len()) > bytes_max;
        let end = (0..=bytes_max.min(text.len())).rfind(|end| text.is_char_boundary(*end));
        text.truncate(end.unwrap_or_default());
        text.extend(payload.get(..bytes_max).unwrap_or(payload).escape_ascii().map(char::from));
        Self { label, text, is_truncated, is_json }
    }
}

#[cfg(test)]
mod tests {
    use protocol::records::{Header, NewRecord};
    use serde_json::{Value, json};

    use super::*;
    use crate::records::test_log::{record, with_entry};

    fn details_of(record: NewRecord<'_>) -> Value {
        json!(with_entry(record, |entry| Details::new(entry, &Decoders::default())))
    }

    #[test]
    fn decoded_text_travels_beside_the_bytes() {
        let decoded =
            json!({"label": "Integer?", "text": "65", "isTruncated": false, "isJson": false});
        let expected = json!({"size": 4, "base64": "AAAAQQ==", "decoded": decoded});
        assert_eq!(details_of(record(0, "\0\0\0A"))["value"], expected);
    }

    #[test]
    fn only_json_has_escapes() {
        let has_escapes = |value: &str| details_of(record(0, value))["value"]["hasEscapes"] == true;
        assert!(has_escapes(r#"{"a":"\u0418"}"#) && has_escapes(r#""\u0418""#));
        assert!(!has_escapes(r#"[INFO] "C:\u0418""#));
    }

    #[test]
    fn a_stack_trace_is_whole_and_all_headers_have_a_bounded_size() {
        let trace = "\tat a.B.c(B.java:1)\n".repeat(5000);
        let header = || Header { key: b"trace", value: Some(trace.as_bytes()) };
        let headers: Vec<_> = std::iter::repeat_with(header).take(9).collect();
        let details = details_of(NewRecord { headers: &headers, ..record(0, "") });
        assert_eq!(details["headers"][0][1]["base64"], BASE64_STANDARD.encode(&trace));
        assert!(details.to_string().len() < 2 * LONG_HEADERS_BYTES);
    }

    #[test]
    fn large_values_are_truncated_and_offsets_are_strings() {
        let value = "[".repeat(100_000) + &"]".repeat(100_000);
        let details = details_of(record(5, &value));
        assert_eq!(details["offset"], "9007199254740993");
        assert_eq!(details["value"]["size"], 200_000);
        assert_eq!(details["isValueJson"], true);
        assert!(details["key"].is_null() && details.to_string().len() < 2 * DETAIL_BYTES);
    }
}
