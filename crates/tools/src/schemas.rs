//! The registry of the console producer and consumer, and the Java classes that select a format.

use client::Properties;
use schema::Format;
use security::ConfigMap;

/// The default of Confluent's scripts.
const URL: &str = "http://localhost:8081";

/// The name of Confluent's formatter or reader for a format. `kind` is the end of that name.
pub(crate) fn class_of(format: Format, kind: &str) -> String {
    let start = match format {
        Format::Protobuf => "protobuf.Protobuf",
        Format::Json => "json.JsonSchema",
        _ => "Avro",
    };
    format!("io.confluent.kafka.formatter.{start}Message{kind}")
}

pub(crate) fn format_of(class: &str, kind: &str) -> Option<Format> {
    Format::ALL.into_iter().find(|format| class_of(*format, kind) == class)
}

/// The registry's settings among the properties. Those with `prefix` take precedence.
pub(crate) fn settings(properties: &Properties, prefix: &str) -> ConfigMap {
    let mut settings = ConfigMap::from_iter([("schema.registry.url", URL)]);
    let all = properties.names();
    for prefix in ["", prefix] {
        for name in &all {
            if let Some(key) = name.strip_prefix(prefix).filter(|key| schema::is_setting(key)) {
                settings.set(key, properties.get(name).unwrap_or_default());
            }
        }
    }
    settings
}
