//! Records with the schemas of a registry, for the console producer and consumer.
//!
//! Invariant: the Java classes that select a format are known in every build. Without the feature
//! `schemas`, a tool that is given such a class fails before it reads or writes a record.

#[cfg(feature = "schemas")]
mod decoding;
#[cfg(feature = "schemas")]
mod encoding;
#[cfg(not(feature = "schemas"))]
mod omitted;
#[cfg(feature = "schemas")]
mod settings;

use anyhow::Result;
use client::Properties;
use target::Target;
use target::profiles::is_connection_key;

#[cfg(not(feature = "schemas"))]
pub use omitted::{Decoder, Encoder, GivenSchema, is_registry_failure};
#[cfg(feature = "schemas")]
pub use {
    decoding::{Decoder, is_registry_failure},
    encoding::{Encoder, GivenSchema},
};

/// The package of Confluent's deserializers.
const PACKAGE: &str = "io.confluent.kafka.serializers.";

/// The language of a schema.
#[derive(Debug, Clone, Copy)]
pub enum Format {
    Avro,
    Json,
    Protobuf,
}

/// Returns the class name of Confluent's formatter or reader for a format. `kind` ends the name.
pub(crate) fn class_of(format: Format, kind: &str) -> String {
    let start = match format {
        Format::Avro => "Avro",
        Format::Json => "json.JsonSchema",
        Format::Protobuf => "protobuf.Protobuf",
    };
    format!("io.confluent.kafka.formatter.{start}Message{kind}")
}

pub(crate) fn format_of(class: &str, kind: &str) -> Option<Format> {
    let formats = [Format::Avro, Format::Json, Format::Protobuf];
    formats.into_iter().find(|format| class_of(*format, kind) == class)
}

/// Adds the registry of a profile to the properties of a formatter or a reader.
pub(crate) fn with_registry(mut properties: Properties, target: &Target) -> Result<Properties> {
    let Some(settings) = target.registry_settings() else { return Ok(properties) };
    let names = properties.names();
    // A profile's credentials are only for the profile's own registry. The URL without a prefix is
    // checked below, but the URL of a key or a value may name any registry.
    let has_url = names.iter().any(|name| name.ends_with(".schema.registry.url"));
    let names = names.into_iter().filter(|name| is_connection_key(name));
    let given = names.map(|name| (name, properties.get(name).unwrap_or_default()));
    target.check_settings("the command line", given)?;
    for (name, value) in settings.into_iter().filter(|_| !has_url) {
        properties.set_default(&name, value);
        // Mark the setting as read, so that a format without schemas does not report it as unknown.
        properties.get(&name);
    }
    Ok(properties)
}

pub(crate) fn is_deserializer(class: &str) -> bool {
    class.starts_with(PACKAGE) && class.ends_with("Deserializer")
}

/// Returns whether `part` (`key` or `value`) has one of Confluent's deserializers. Returns
/// `is_default` if the properties name no deserializer.
pub(crate) fn has_schema(properties: &Properties, part: &str, is_default: bool) -> bool {
    properties.get(&format!("{part}.deserializer")).map_or(is_default, is_deserializer)
}
