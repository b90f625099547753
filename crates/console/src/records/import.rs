//! Turns a form or a file into records to produce.
//!
//! Invariants:
//! - The whole input is validated before anything is produced.
//! - An export yields its records byte for byte, without those that were not committed.

use bytes::Bytes;
use client::Record;
use java::text_file::{NotText, decode};
use record_text::line::{Line, LineError, Reader};
use serde::Deserialize;
use thiserror::Error;

use crate::error::ApiError;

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
    #[error("the file has more than {RECORD_COUNT_MAX} records; use klamm produce")]
    TooMany,
    #[error("the file has no committed records")]
    Empty,
    #[error(transparent)]
    Encoding(#[from] NotText),
}

impl Import {
    /// Blocks while the reader fetches a schema.
    pub(crate) fn parse(
        reader: &mut Reader,
        layout: Layout,
        input: &Bytes,
    ) -> Result<Self, ImportError> {
        let (template, mut import) = (reader.template.clone(), Self::default());
        let with_value = |value| Record { value: Some(value), ..template.clone() };
        if layout == Layout::Whole {
            import.records.push(with_value(input.clone()));
            return Ok(import);
        }
        // Only a byte-order mark indicates UTF-16, because a value may contain zero bytes.
        let input = match input[..] {
            [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => &Bytes::from(decode(input)?),
            _ => input,
        };
        let text = input.strip_prefix("\u{feff}".as_bytes()).unwrap_or(input);
        let lines = text.split(|it| *it == b'\n').map(|it| it.strip_suffix(b"\r").unwrap_or(it));
        for (number, line) in (1..).zip(lines).filter(|(_, line)| !line.is_empty()) {
            let read = match layout {
                Layout::Jsonl => {
                    reader.read(line).map_err(|error| ImportError::Line(number, error))?
                }
                _ => Line::Record(with_value(input.slice_ref(line))),
            };
            match read {
                Line::Record(_) if import.records.len() == RECORD_COUNT_MAX => {
                    return Err(ImportError::TooMany);
                }
                Line::Record(record) => import.records.push(record),
                Line::Uncommitted | Line::Undecided => import.uncommitted_count += 1,
            }
        }
        if import.records.is_empty() { Err(ImportError::Empty) } else { Ok(import) }
    }
}

impl From<ImportError> for ApiError {
    fn from(error: ImportError) -> Self {
        match error {
            ImportError::Line(_, LineError::Registry(error)) => error.into(),
            ImportError::Line(_, LineError::Placement(reason)) => Self::conflict(format!(
                "{reason}. Choose under \"Original partition\" whether to keep it"
            )),
            error => Self::bad_request(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use record_text::line::Schemas;

    use super::*;

    fn parse(layout: Layout, input: impl Into<Bytes>) -> Result<Import, ImportError> {
        Import::parse(&mut Reader::new("t", 1, Schemas::Unknown), layout, &input.into())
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
    fn one_bad_line_rejects_the_file() {
        let message = parse(Layout::Jsonl, "{\"value\":\"\"}\n{}").unwrap_err().to_string();
        assert!(message.starts_with("read line 2: "), "{message}");
        assert!(matches!(parse(Layout::Lines, "a\n".repeat(100_001)), Err(ImportError::TooMany)));
    }
}
