//! The two forms of a report: text for a four-letter word, and JSON for the admin server.

use std::fmt;

use serde_json::Value;

/// The version of ZooKeeper that a server implements. Parsers require a date, and reproducible
/// builds have none. The format is ZooKeeper 3.5's, the only one that the Go client parses.
pub const VERSION: &str = "3.9.5-klamm, built on 01/01/1970 00:00 UTC";
pub(super) const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests";

/// A copy of some of the server's state. `Display` gives the text.
pub(super) trait Report: fmt::Display + Send {
    /// An object.
    fn json(&self) -> Value;
}

/// A report that is small enough to be formatted both ways.
pub(super) struct Small(pub(super) String, pub(super) Value);

#[derive(Clone, Copy)]
pub(super) enum Format {
    Text,
    Json,
}

impl Format {
    pub(super) fn apply(self, command: &str, report: &dyn Report) -> String {
        let Self::Json = self else { return report.to_string() };
        let mut object = report.json();
        object["command"] = command.into();
        object["error"] = object["error"].take();
        // Health checks search for `"error" : null`, with Jackson's spaces.
        let mut text = Vec::new();
        write_json(&object, 0, &mut text);
        String::from_utf8(text).expect("JSON is UTF-8")
    }
}

fn write_json(value: &Value, depth: usize, text: &mut Vec<u8>) {
    let new_line = |text: &mut Vec<u8>, depth: usize| {
        text.push(b'\n');
        text.resize(text.len() + 2 * depth, b' ');
    };
    match value {
        Value::Object(members) if !members.is_empty() => {
            for (index, (key, value)) in members.iter().enumerate() {
                text.push(if index == 0 { b'{' } else { b',' });
                new_line(text, depth + 1);
                write_json(&key.as_str().into(), depth, text);
                text.extend(b" : ");
                write_json(value, depth + 1, text);
            }
            new_line(text, depth);
            text.push(b'}');
        }
        Value::Array(items) if !items.is_empty() => {
            for (index, item) in items.iter().enumerate() {
                text.extend(if index == 0 { b"[ " } else { b", " });
                write_json(item, depth, text);
            }
            text.extend(b" ]");
        }
        _ => serde_json::to_writer(text, value).expect("writing to memory does not fail"),
    }
}

impl Small {
    /// The report of a command that has no four-letter word.
    pub(super) const fn of_json(object: Value) -> Self {
        Self(String::new(), object)
    }

    pub(super) fn error(message: &str) -> Self {
        Self(format!("{message}\n"), serde_json::json!({ "error": message }))
    }
}

impl Report for Small {
    fn json(&self) -> Value {
        self.1.clone()
    }
}

impl fmt::Display for Small {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_build_date_has_the_format_that_the_go_client_parses() {
        let shape = super::VERSION.replace(char::is_numeric, "0");
        assert!(shape.ends_with(", built on 00/00/0000 00:00 UTC"), "{shape}");
    }
}
