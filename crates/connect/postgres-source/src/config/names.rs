//! The names of tables, topics, schemas and fields.

use std::fmt;
use std::sync::Arc;

use connect_api::config::ParsedConfig;
use connect_postgres::quote_identifier;
use serde::Deserialize;

/// Displayed as `schema.table`, which is what patterns match.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
pub(crate) struct TableName {
    pub(crate) schema: String,
    pub(crate) table: String,
}

pub(crate) struct Naming {
    pub(crate) prefix: String,
    delimiter: String,
    pub(crate) heartbeat_topic: Arc<str>,
    pub(crate) transaction_topic: Arc<str>,
    pub(crate) message_topic: Arc<str>,
    schemas: Adjustment,
    fields: Adjustment,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Adjustment {
    None,
    Avro,
    AvroUnicode,
}

impl TableName {
    /// Whether `text` is this name, with or without quotes.
    pub(crate) fn is(&self, text: &str) -> bool {
        let name = self.to_string();
        text == name || text.replace('"', "") == name
    }

    pub(crate) fn quoted(&self) -> String {
        format!("{}.{}", quote_identifier(&self.schema), quote_identifier(&self.table))
    }
}

impl fmt::Display for TableName {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}", self.schema, self.table)
    }
}

impl Naming {
    pub(super) fn read(parsed: &ParsedConfig) -> Self {
        let (prefix, delimiter) = (parsed.string("topic.prefix"), parsed.string("topic.delimiter"));
        let heartbeats = parsed.optional_string("topic.heartbeat.prefix");
        let heartbeats = heartbeats.unwrap_or(parsed.string("heartbeat.topics.prefix"));
        Self {
            prefix: prefix.to_owned(),
            delimiter: delimiter.to_owned(),
            heartbeat_topic: match parsed.optional_string("topic.heartbeat.name") {
                None | Some("") => [heartbeats, prefix].join(delimiter).into(),
                Some(name) => name.into(),
            },
            transaction_topic: [prefix, parsed.string("topic.transaction")].join(delimiter).into(),
            message_topic: format!("{prefix}.message").into(),
            schemas: Adjustment::read(parsed, "schema.name.adjustment.mode"),
            fields: Adjustment::read(parsed, "field.name.adjustment.mode"),
        }
    }

    /// Each UTF-16 unit that a topic name cannot contain becomes an underscore.
    pub(crate) fn topic(&self, name: &TableName) -> String {
        let name = [&*self.prefix, &name.schema, &name.table].join(&self.delimiter);
        let is_valid = |byte: &u8| byte.is_ascii_alphanumeric() || b".-".contains(byte);
        let sanitize = |unit| u8::try_from(unit).ok().filter(is_valid).map_or('_', char::from);
        name.encode_utf16().map(sanitize).collect()
    }

    pub(crate) fn schema(&self, topic: &str, suffix: &str) -> String {
        self.schemas.schema_name(topic, suffix)
    }

    pub(crate) fn field(&self, column: &str) -> String {
        self.fields.apply(column)
    }
}

impl Adjustment {
    pub(crate) fn read(parsed: &ParsedConfig, key: &str) -> Self {
        match parsed.string(key) {
            "avro" => Self::Avro,
            "avro_unicode" => Self::AvroUnicode,
            _ => Self::None,
        }
    }

    pub(crate) fn schema_name(self, topic: &str, suffix: &str) -> String {
        let parts = topic.split('.').chain([suffix]).map(|part| self.apply(part));
        parts.collect::<Vec<_>>().join(".")
    }

    pub(crate) fn apply(self, name: &str) -> String {
        if self == Self::None {
            return name.to_owned();
        }
        let adjust = |(index, unit)| match u8::try_from(unit).map(char::from) {
            Ok(it) if it.is_ascii_alphabetic() || index > 0 && it.is_ascii_digit() => {
                it.to_string()
            }
            _ if self == Self::AvroUnicode => format!("_u{unit:04x}"),
            Ok(digit @ '0'..='9') => format!("_{digit}"),
            _ => "_".to_owned(),
        };
        name.encode_utf16().enumerate().map(adjust).collect()
    }
}
