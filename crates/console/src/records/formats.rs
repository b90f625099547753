//! Records as the lines of an export.
//!
//! Invariants:
//! - JSON lines keep every byte, in the format that `klamm produce` reads.
//! - A CSV cell has the decoded text that the page shows.
//! - No CSV cell is a formula to a spreadsheet.

use std::borrow::Cow;

use base64::prelude::{BASE64_STANDARD, Engine};
use record_text::decoder::{Decoders, Reading};
use record_text::line::{self, Origin};
use record_text::{RegistryError, Subjects};
use serde::Deserialize;
use serde_json::json;

use super::chunk::Entry;

#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Format {
    Jsonl,
    Csv,
}

/// The topic whose records are written as lines.
pub(crate) struct Source<'a> {
    pub(crate) topic: &'a client::Topic,
    pub(crate) subjects: Option<&'a Subjects>,
}

impl Format {
    pub(crate) const fn extension(self) -> &'static str {
        match self {
            Self::Jsonl => "jsonl",
            Self::Csv => "csv",
        }
    }

    pub(super) fn heading(self) -> Vec<u8> {
        match self {
            Self::Jsonl => Vec::new(),
            // Excel reads a file without a byte-order mark in the system's code page.
            Self::Csv => "\u{feff}partition,offset,timestamp,state,key,value,headers\r\n".into(),
        }
    }

    pub(super) fn write(
        self,
        (source, decoders): (&Source<'_>, &Decoders),
        entry: &Entry<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), RegistryError> {
        if matches!(self, Self::Jsonl) {
            return source.write_line(entry, out);
        }
        let row = csv_row(entry, decoders);
        decoders.failure().filter(|failure| !failure.has_unknown_ids).map_or(Ok(()), Err)?;
        out.extend(row.into_bytes());
        Ok(())
    }

    /// The last line of an export that failed.
    pub(super) fn failure(self, message: &str) -> Vec<u8> {
        let mut out = Vec::new();
        match self {
            Self::Jsonl => line::write_failure(message, &mut out),
            Self::Csv => out.extend(format!("{}\r\n", csv_cell(message.as_bytes())).into_bytes()),
        }
        out
    }
}

impl Source<'_> {
    pub(crate) fn write_line(
        &self,
        entry: &Entry<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), RegistryError> {
        let origin = Origin {
            topic: &self.topic.name,
            topic_id: None,
            partition: entry.partition,
            partition_count: Some(self.topic.partitions.len()),
            offset: entry.record.offset,
            timestamp: entry.record.timestamp_ms,
            state: Some(entry.state),
        };
        line::write(&origin, &entry.record, self.subjects, out)
    }
}

/// Null is an empty cell without quotes, as in PostgreSQL's CSV.
fn csv_row(Entry { partition, record, state, .. }: &Entry<'_>, decoders: &Decoders) -> String {
    let time = (record.timestamp_ms >= 0).then(|| java::calendar::zoned_text(record.timestamp_ms));
    // A year after 9999 has a plus sign.
    let time = without_formulas(time.as_deref().unwrap_or_default().trim_end_matches("[UTC]"));
    let mut headers = Vec::new();
    line::write_headers(record, &mut headers);
    let cell = |bytes: Option<&[u8]>, reading: Reading<'_>| {
        let decoded = reading.text().filter(|_| !state.is_control());
        decoded.or(bytes).map(csv_cell).unwrap_or_default()
    };
    let (key, value) =
        (cell(record.key, decoders.key(record)), cell(record.value, decoders.value(record)));
    let headers = csv_cell(&headers);
    format!("{partition},{},{time},{},{key},{value},{headers}\r\n", record.offset, json!(state))
}

fn csv_cell(bytes: &[u8]) -> String {
    let encoded = |_| Cow::Owned(format!("base64:{}", BASE64_STANDARD.encode(bytes)));
    let text = str::from_utf8(bytes).map_or_else(encoded, Cow::Borrowed);
    format!("\"{}\"", without_formulas(&text).replace('"', "\"\""))
}

/// Puts an apostrophe before each formula. A spreadsheet that splits at semicolons or tabs ignores
/// our quotes, so it also starts a cell after these characters and after a line break.
fn without_formulas(text: &str) -> String {
    let (mut safe, mut starts_cell) = (String::with_capacity(text.len()), true);
    for character in text.chars() {
        if starts_cell && "=+-@＝＋－＠".contains(character) {
            safe.push('\'');
        }
        let is_skipped = character.is_whitespace() || character.is_control() || character == '"';
        starts_cell = matches!(character, ';' | '\t' | '\r' | '\n') || (starts_cell && is_skipped);
        safe.push(character);
    }
    safe
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::test_log::{record, with_entry};

    #[test]
    fn formulas_are_neutralized_and_stay_in_their_cell() {
        for before in ["", "\t", "\r\n ", "\0", "a;", "a\t", "a\n", "a; \""] {
            for formula in ["=1+1", "+1", "-1", "@SUM(A1)", "＝1"] {
                let safe = without_formulas(&format!("{before}{formula}"));
                assert_eq!(safe, format!("{before}'{formula}"));
            }
        }
        assert_eq!(csv_cell(b"a\",=1"), r#""a"",=1""#);
        assert_eq!(csv_cell(b"\xf8"), r#""base64:+A==""#);
    }

    #[test]
    fn a_cell_has_the_text_that_the_page_shows() {
        let row = with_entry(record(1, "\0\0\0A"), |entry| csv_row(entry, &Decoders::default()));
        assert!(row.ends_with(",,\"65\",\"[]\"\r\n"), "{row}");
    }

    #[test]
    fn csv_tells_null_from_empty_for_any_timestamp() {
        let row = |timestamp| {
            with_entry(record(timestamp, ""), |entry| csv_row(entry, &Decoders::default()))
        };
        assert_eq!(
            row(1),
            "0,9007199254740993,1970-01-01T00:00:00.001Z,\"plain\",,\"\",\"[]\"\r\n"
        );
        assert!(row(-1).contains("993,,") && row(i64::MAX).contains("Z,"));
        assert!(!row(i64::MAX).contains(",+"));
    }
}
