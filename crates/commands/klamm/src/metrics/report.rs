//! Formats attribute values as JSON, or in the text formats of Kafka's tool.

use std::collections::BTreeMap;

use serde_json::{Number, Value};
use terminal::json_line::Object;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    /// One line for each report, below a header line with all names.
    Original,
    Properties,
    Csv,
    Tsv,
}

/// Values by `OBJECT:ATTRIBUTE`.
pub(super) type Row = BTreeMap<String, String>;

const TIME: &str = "time";

impl Format {
    /// Returns the format with this name, or the original format if the name is unknown.
    pub(super) fn find(name: &str) -> Self {
        match &*name.to_ascii_lowercase() {
            "properties" => Self::Properties,
            "csv" => Self::Csv,
            "tsv" => Self::Tsv,
            _ => Self::Original,
        }
    }

    /// Returns the header line, which only the original format has.
    pub(super) fn header(self, first: &Row) -> String {
        if self != Self::Original {
            return String::new();
        }
        let names = [TIME].into_iter().chain(first.keys().map(String::as_str));
        let names = names.map(|name| format!("\"{name}\""));
        format!("{}\n", names.collect::<Vec<_>>().join(","))
    }

    /// Formats the values of one report.
    pub(super) fn values(self, time: &str, row: &Row) -> String {
        let values = row.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let values = [(TIME, time)].into_iter().chain(values);
        match self {
            Self::Original => {
                let values: Vec<_> = values.map(|(_, value)| value).collect();
                format!("{}\n", values.join(","))
            }
            Self::Properties => values.map(|(name, value)| format!("{name}={value}\n")).collect(),
            Self::Csv => values.map(|(name, value)| format!("{name},\"{value}\"\n")).collect(),
            Self::Tsv => values.map(|(name, value)| format!("{name}\t{value}\n")).collect(),
        }
    }
}

/// Returns a JSON object for each value of one report.
pub(super) fn objects(timestamp_ms: i64, row: &Row) -> impl Iterator<Item = Object> {
    row.iter().map(move |(name, value)| {
        let (object, attribute) = name.rsplit_once(':').unwrap_or((name, ""));
        // JSON has no numbers for Java's NaN and infinities, so they become null.
        let value = match value.parse::<f64>() {
            Ok(_) => value.parse::<Number>().map_or(Value::Null, Value::Number),
            Err(_) => Value::from(value.as_str()),
        };
        Object::new()
            .with("timestamp", timestamp_ms)
            .with("object", object)
            .with("attribute", attribute)
            .with("value", value)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_have_kafkas_forms() {
        let row =
            Row::from([("o:B".to_owned(), "2".to_owned()), ("o:A".to_owned(), "1".to_owned())]);
        let check = |name, header: &str, values: &str| {
            let format = Format::find(name);
            assert_eq!(format.header(&row), header);
            assert_eq!(format.values("7", &row), values);
        };
        check("original", "\"time\",\"o:A\",\"o:B\"\n", "7,1,2\n");
        check("other", "\"time\",\"o:A\",\"o:B\"\n", "7,1,2\n");
        check("Properties", "", "time=7\no:A=1\no:B=2\n");
        check("csv", "", "time,\"7\"\no:A,\"1\"\no:B,\"2\"\n");
        check("tsv", "", "time\t7\no:A\t1\no:B\t2\n");
    }

    #[test]
    fn in_json_each_value_is_an_object_and_numbers_are_numbers() {
        let row = Row::from([
            ("d:type=T,name=N:Count".to_owned(), "2.5".to_owned()),
            ("d:type=T:Mean".to_owned(), "NaN".to_owned()),
        ]);
        let lines: Vec<_> = objects(7, &row).map(Object::finish).collect();
        let expected = [
            r#"{"timestamp":7,"object":"d:type=T,name=N","attribute":"Count","value":2.5}"#,
            r#"{"timestamp":7,"object":"d:type=T","attribute":"Mean","value":null}"#,
        ];
        assert_eq!(lines, expected);
    }

    #[test]
    fn in_json_a_value_keeps_its_type() {
        for (value, expected) in [("7", "7"), ("NaN", "null"), ("leader", r#""leader""#)] {
            let row = Row::from_iter([("a:b".to_owned(), value.to_owned())]);
            let line = objects(0, &row).next().unwrap().finish();
            assert!(line.ends_with(&format!(r#""value":{expected}}}"#)), "{line}");
        }
    }
}
