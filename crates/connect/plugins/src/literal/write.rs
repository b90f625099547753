//! Values as text. Collections resemble JSON, but dates and non-string keys are not quoted.

use base64::prelude::{BASE64_STANDARD, Engine};
use connect_api::data::{Text, Value};
use java::calendar::MS_PER_DAY;

use super::{DATE, TIME, TIMESTAMP};

/// As `Values.convertToString`.
pub(crate) fn to_text(value: &Value) -> Text {
    match value {
        Value::String(text) => text.clone(),
        Value::Bytes(bytes) => BASE64_STANDARD.encode(bytes).into(),
        _ => nested_text(value).into(),
    }
}

/// A time, date or timestamp, chosen by the value. As in Kafka, anything before 1970 is a time.
fn date_text(at_ms: i64) -> String {
    match at_ms {
        ..MS_PER_DAY => TIME.format(at_ms),
        _ if at_ms % MS_PER_DAY == 0 => DATE.format(at_ms),
        _ => TIMESTAMP.format(at_ms),
    }
}

fn nested_text(value: &Value) -> String {
    let entry = |key: String, value| key + ":" + &nested_text(value);
    match value {
        Value::String(_) | Value::Bytes(_) => quote(&to_text(value)),
        Value::Date(at_ms) | Value::PreciseDate(at_ms, _) => date_text(*at_ms),
        Value::Array(items) => enclose('[', items.iter().map(nested_text), ']'),
        Value::Map(entries) => {
            enclose('{', entries.iter().map(|(key, value)| entry(nested_text(key), value)), '}')
        }
        Value::Struct(fields) => {
            let entries = fields
                .iter()
                .map(|(field, value)| entry(quote(&field.name), value.or_default(&field.schema)));
            enclose('{', entries, '}')
        }
        _ => value.to_string(),
    }
}

fn quote(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\""))
}

fn enclose(open: char, items: impl Iterator<Item = String>, close: char) -> String {
    format!("{open}{}{close}", Vec::from_iter(items).join(","))
}
