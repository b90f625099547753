//! Turns a form or a file into records to produce.
//!
//! Invariants:
//! - The whole input is validated before anything is produced.
//! - An export yields its records byte for byte, without those that were not committed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use client::{Header, Record};
use java::text_file::{NotText, decode};
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use thiserror::Error;

use super::chunk::State;

const RECORD_COUNT_MAX: usize = 100_000;

/// The division of the input into records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Layout {
    /// The JSON lines of an export.
    Jsonl,
    /// A value on each line that is not empty.
    Lines,
    /// One value.
    Whole,
}

/// Records with the partitions and timestamps that the input states.
#[derive(Debug, Default)]
pub(crate) struct Import {
    pub(crate) records: Vec<Record>,
    pub(super) uncommitted_count: usize,
}

#[derive(Debug, Error)]
pub(crate) enum ImportError {
    #[error("read line {0}: {1}")]
    Line(usize, LineError),
    #[error("the file has more than {RECORD_COUNT_MAX} records; use console-producer")]
    TooMany,
    #[error("the file has no committed records")]
    Empty,
    #[error(transparent)]
    Encoding(#[from] NotText),
}

#[derive(Debug, Error)]
pub(crate) enum LineError {
    #[error("{}", .0.to_string().replace("line 1 column", "column"))]
    Json(#[from] serde_json::Error),
    #[error("invalid base64: {0}")]
    Base64(#[from] base64::DecodeError),
    #[error("the field \"value\" is missing; write null for a tombstone")]
    NoValue,
    #[error("unknown field \"{0:.100}\"")]
    UnknownField(String),
    #[error("a header name must be UTF-8 text")]
    HeaderName,
    #[error("the file is from an export that failed")]
    IncompleteExport,
    #[error("a transaction marker cannot be produced")]
    Marker,
}

#[derive(Deserialize)]
struct Line {
    partition: Option<i32>,
    timestamp: Option<i64>,
    state: Option<State>,
    error: Option<String>,
    #[serde(default)]
    headers: Vec<Pair>,
    #[serde(flatten)]
    content: Pair,
    /// Checked, so that a misspelt `key` does not write a null key.
    #[serde(flatten)]
    others: BTreeMap<String, IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Pair {
    key: Option<String>,
    key_base64: Option<String>,
    /// A missing field differs from null, so that a typo does not write a tombstone.
    #[serde(default, deserialize_with = "present")]
    value: Option<Option<String>>,
    value_base64: Option<String>,
}

impl Import {
    pub(crate) fn parse(topic: &str, layout: Layout, input: &Bytes) -> Result<Self, ImportError> {
        let (topic, mut import) = (Arc::from(topic), Self::default());
        if layout == Layout::Whole {
            import.records.push(Record::new(topic, input.clone()));
            return Ok(import);
        }
        // Only a byte-order mark indicates UTF-16, because a value may contain zero bytes.
        let input = match input[..] {
            [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => &Bytes::from(decode(input)?),
            _ => input,
        };
        let text = input.strip_prefix("\u{feff}".as_bytes()).unwrap_or(input);
        let lines = text.split(|it| *it == b'\n').map(|it| it.strip_suffix(b"\r").unwrap_or(it));
        // A pending transaction may commit later in the file, which would import only its end.
        let mut unstable = BTreeSet::new();
        for (number, line) in (1..).zip(lines).filter(|(_, line)| !line.is_empty()) {
            let topic = Arc::clone(&topic);
            let (record, state) = match layout {
                Layout::Jsonl => {
                    parse_line(topic, line).map_err(|it| ImportError::Line(number, it))?
                }
                _ => (Record::new(topic, input.slice_ref(line)), State::Plain),
            };
            unstable.extend((state == State::Pending).then_some(record.partition));
            match state.is_committed() && !unstable.contains(&record.partition) {
                true if import.records.len() == RECORD_COUNT_MAX => {
                    return Err(ImportError::TooMany);
                }
                true => import.records.push(record),
                false => import.uncommitted_count += 1,
            }
        }
        if import.records.is_empty() { Err(ImportError::Empty) } else { Ok(import) }
    }

    /// The record in one line of an export, committed or not.
    pub(crate) fn of_line(topic: &str, line: &[u8]) -> Result<Self, LineError> {
        match parse_line(topic.into(), line)? {
            (_, state) if state.is_control() => Err(LineError::Marker),
            (record, _) => Ok(Self { records: vec![record], uncommitted_count: 0 }),
        }
    }
}

fn parse_line(topic: Arc<str>, line: &[u8]) -> Result<(Record, State), LineError> {
    let Line { partition, timestamp, state, error, headers, content, others } =
        serde_json::from_slice(line)?;
    if error.is_some() {
        return Err(LineError::IncompleteExport);
    }
    let headers = headers.into_iter().map(|header| {
        let [name, value] = header.decode()?;
        let name = name.and_then(|name| String::from_utf8(name.into()).ok());
        Ok(Header { key: name.ok_or(LineError::HeaderName)?, value })
    });
    let headers = headers.collect::<Result<_, LineError>>()?;
    let ([key, value], timestamp) = (content.decode()?, timestamp.filter(|at_ms| *at_ms >= 0));
    if let Some(name) = others.into_keys().find(|name| name != "topic" && name != "offset") {
        return Err(LineError::UnknownField(name));
    }
    Ok((Record { topic, partition, timestamp, key, value, headers }, state.unwrap_or(State::Plain)))
}

impl Pair {
    fn decode(self) -> Result<[Option<Bytes>; 2], LineError> {
        if self.value.is_none() && self.value_base64.is_none() {
            return Err(LineError::NoValue);
        }
        let bytes = |text: Option<String>, base64: Option<String>| match base64 {
            Some(encoded) => BASE64_STANDARD.decode(encoded).map(|it| Some(it.into())),
            None => Ok(text.map(Bytes::from)),
        };
        Ok([bytes(self.key, self.key_base64)?, bytes(self.value.flatten(), self.value_base64)?])
    }
}

fn present<'de, D: Deserializer<'de>>(field: D) -> Result<Option<Option<String>>, D::Error> {
    Option::deserialize(field).map(Some)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use protocol::records::{self, NewRecord};

    use super::*;
    use crate::records::formats::{Format, json_line};
    use crate::records::test_log::with_entry;

    fn parse(layout: Layout, input: impl Into<Bytes>) -> Result<Import, ImportError> {
        Import::parse("t", layout, &input.into())
    }

    fn content() -> impl Strategy<Value = Option<Vec<u8>>> {
        let text = any::<Vec<char>>().prop_map(|it| String::from_iter(it).into_bytes());
        proptest::option::of(prop_oneof![Just(Vec::new()), any::<Vec<u8>>(), text])
    }

    proptest! {
        #[test]
        fn an_export_keeps_every_byte(key in content(), value in content(), header in content()) {
            let (key, value, header) = (key.as_deref(), value.as_deref(), header.as_deref());
            let headers = &[records::Header { key: b"h", value: header }; 2];
            let record = NewRecord { timestamp_ms: 7, key, value, headers };
            let line = with_entry(record, |entry| json_line("t", entry));
            let read = parse(Layout::Jsonl, line).unwrap().records.remove(0);
            prop_assert_eq!((read.key.as_deref(), read.value.as_deref()), (key, value));
            prop_assert_eq!((read.headers[1].value.as_deref(), read.timestamp), (header, Some(7)));
        }
    }

    #[test]
    fn uncommitted_records_and_empty_lines_are_left_out() {
        let input = "{\"value\":\"a\",\"state\":\"aborted\"}\n{\"value\":null}\n";
        let import = parse(Layout::Jsonl, input).unwrap();
        assert_eq!((import.records.len(), import.uncommitted_count), (1, 1));
        let lines = parse(Layout::Lines, "\u{feff}a\r\n\nb").unwrap().records;
        assert_eq!(lines, [Record::new("t", "a"), Record::new("t", "b")]);
    }

    #[test]
    fn lines_in_utf_16_are_converted_but_a_whole_file_is_not() {
        let file = Vec::from_iter("\u{feff}ä\r\n上\r\n".encode_utf16().flat_map(u16::to_le_bytes));
        let records = |layout| parse(layout, file.clone()).unwrap().records;
        assert_eq!(records(Layout::Lines), [Record::new("t", "ä"), Record::new("t", "上")]);
        assert_eq!(records(Layout::Whole), [Record::new("t", file.clone())]);
        assert!(parse(Layout::Lines, file[..5].to_vec()).is_err());
    }

    #[test]
    fn a_partition_ends_at_its_first_pending_record() {
        let lines = [(0, "pending"), (0, "committed"), (1, "committed")]
            .map(|(id, state)| format!(r#"{{"partition":{id},"state":"{state}","value":""}}"#));
        let import = parse(Layout::Jsonl, lines.join("\n")).unwrap();
        assert_eq!((import.records[0].partition, import.uncommitted_count), (Some(1), 2));
    }

    #[test]
    fn one_bad_line_rejects_the_file() {
        let check = |line: &[u8], expected: &str| {
            let input = [b"{\"value\":\"\"}\n", line].concat();
            let message = parse(Layout::Jsonl, input).unwrap_err().to_string();
            assert!(
                message.starts_with("read line 2: ") && message.contains(expected),
                "{message}"
            );
        };
        check(br#"{"key":"k","vaule":"v"}"#, "tombstone");
        check(br#"{"Key":"k","value":"v"}"#, "unknown field \"Key\"");
        check(br#"{"valueBase64":"?"}"#, "base64");
        check(br#"{"value":"","headers":[{"keyBase64":"/w==","value":""}]}"#, "header name");
        check(format!("{{\"a\":{}", "[".repeat(10_000)).as_bytes(), "recursion");
        check(&Format::Jsonl.failure("gone"), "export that failed");
        assert!(matches!(parse(Layout::Lines, "a\n".repeat(100_001)), Err(ImportError::TooMany)));
    }
}
