//! JSON fields of keys and values as columns of the list.
//!
//! Invariant: a field comes from the whole record, not from its preview, and a number stays as it
//! was written.

use protocol::records::RecordView;
use record_text::decoder::Decoders;
use record_text::search::JsonPath;

use crate::error::{ApiError, Result};

const COLUMN_COUNT_MAX: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Columns(Vec<Column>);

#[derive(Debug)]
struct Column {
    is_in_key: bool,
    path: JsonPath,
}

impl Columns {
    /// Reads a JSON array of paths. One that begins with `key:` is a field of the key.
    pub(super) fn parse(json: &str) -> Result<Self> {
        let names: Vec<String> = serde_json::from_str(json)
            .map_err(|error| ApiError::bad_request(format!("read columns: {error}")))?;
        if names.len() > COLUMN_COUNT_MAX {
            let message = format!("a list has at most {COLUMN_COUNT_MAX} JSON fields as columns");
            return Err(ApiError::bad_request(message));
        }
        let mut columns = Vec::new();
        for name in &names {
            let in_key = name.strip_prefix("key:");
            let path = JsonPath::compile(in_key.unwrap_or(name)).map_err(ApiError::bad_request)?;
            columns.push(Column { is_in_key: in_key.is_some(), path });
        }
        Ok(Self(columns))
    }

    /// The text of each column; none where the field is null or missing.
    pub(super) fn cells(
        &self,
        record: &RecordView<'_>,
        decoders: &Decoders,
    ) -> Vec<Option<Vec<u8>>> {
        let cell = |column: &Column| {
            let (bytes, reading) = if column.is_in_key {
                (record.key?, decoders.key(record))
            } else {
                (record.value?, decoders.value(record))
            };
            column.path.select(reading.text().unwrap_or(bytes))
        };
        self.0.iter().map(cell).collect()
    }
}

#[cfg(test)]
mod tests {
    use protocol::records::NewRecord;
    use serde_json::json;

    use super::*;
    use crate::records::test_log::{record, with_entry};

    #[test]
    fn fields_keep_their_digits_and_their_text() {
        let value = r#"{"id":9007199254740993,"a":[{"b":1.50},{"b":"K\u00f6ln"}],"c":NaN}"#;
        let names = json!(["id", "a[*].b", "c", "key:id", "absent"]);
        let columns = Columns::parse(&names.to_string()).unwrap();
        let record = NewRecord { key: Some(br#"{"id":1e400}"#), ..record(0, value) };
        let cells = with_entry(record, |entry| columns.cells(&entry.record, &Decoders::default()));
        let texts = ["9007199254740993", "1.50, Köln", "NaN", "1e400"];
        assert_eq!(cells[..4], texts.map(|text| Some(text.as_bytes().to_vec())));
        assert!(cells[4].is_none());
    }

    #[test]
    fn invalid_paths_and_too_many_columns_are_rejected() {
        for names in [json!(["a["]), json!(vec!["a"; COLUMN_COUNT_MAX + 1]), json!("a")] {
            assert!(Columns::parse(&names.to_string()).is_err(), "{names}");
        }
    }
}
