//! A record as the page receives it: a row of a list, or its details.
//!
//! Invariant: content travels as bytes and has a bounded size, whatever the size of the record.

use base64::prelude::{BASE64_STANDARD, Engine};
use protocol::records::TimestampType;
use serde::Serialize;

use super::chunk::{Entry, State};
use super::json_text::{is_json, split_prefix};
use crate::json::Long;

const PREVIEW_BYTES: usize = 240;
const DETAIL_BYTES: usize = 64 << 10;
const HEADER_BYTES: usize = 1 << 10;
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
}

impl Row {
    pub(super) fn preview(entry: &Entry<'_>) -> Self {
        Self::new(entry, PREVIEW_BYTES)
    }

    fn new(Entry { partition, batch, record, state }: &Entry<'_>, bytes_max: usize) -> Self {
        Self {
            partition: *partition,
            offset: Long(record.offset),
            timestamp: Long(record.timestamp_ms),
            state: *state,
            producer_id: batch.has_producer_id().then_some(Long(batch.producer_id)),
            key: record.key.map(|key| Content::new(key, bytes_max)),
            value: record.value.map(|value| Content::new(value, bytes_max)),
            header_count: record.headers().len(),
        }
    }
}

impl Details {
    pub(crate) fn new(entry: &Entry<'_>) -> Self {
        let content = |bytes| Content::new(bytes, HEADER_BYTES);
        let headers = entry.record.headers().take(HEADER_COUNT_MAX);
        Self {
            row: Row::new(entry, DETAIL_BYTES),
            headers: headers.map(|it| (content(it.key), it.value.map(content))).collect(),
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
        let shown = bytes.get(..bytes_max).unwrap_or(bytes);
        Self {
            size: bytes.len(),
            base64: BASE64_STANDARD.encode(shown),
            schema_id: split_prefix(bytes).0,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::records::test_log::{record, with_entry};

    #[test]
    fn large_values_are_truncated_and_offsets_are_strings() {
        let value = "[".repeat(100_000) + &"]".repeat(100_000);
        let details = json!(with_entry(record(5, &value), Details::new));
        assert_eq!(details["offset"], "9007199254740993");
        assert_eq!(details["value"]["size"], 200_000);
        assert_eq!(details["isValueJson"], true);
        assert!(details["key"].is_null() && details.to_string().len() < 2 * DETAIL_BYTES);
    }
}
