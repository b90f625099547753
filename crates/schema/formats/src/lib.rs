//! Avro, Protobuf and JSON Schema as a schema registry sees them: validity, references, the
//! canonical text that identifies a schema, and compatibility. Also their data: its framing in
//! records, and its conversion to and from JSON.
//!
//! Not the job of this crate: storing subjects, versions and ids, and any I/O. It never fetches a
//! `$ref` or opens an import.
//!
//! Invariants:
//! - The canonical text of a schema parses to a schema with the same canonical text.
//! - Time and stack are bounded for any input. What exceeds the limits is refused.
//! - The panic of a third-party parser becomes an error of the schema or of the data.

#![forbid(unsafe_code)]
#![warn(missing_docs)]

pub mod avro;
mod compatibility;
mod data;
mod data_error;
mod framing;
mod json;
mod json_schema;
mod limits;
mod protobuf;
pub mod references;
mod varint;
mod widening;

use std::fmt;

use protocol::panics::{Panicked, contain};

pub use compatibility::{Incompatibility, Level};
pub use data_error::DataError;
pub use framing::{Frame, Payload, SchemaId};
use json::Dialect;
pub use json::Json;
pub use json_schema::JsonReferences;
pub use prost_reflect;
pub use protobuf::{is_built_in as is_built_in_import, message_indexes};

/// The language of a schema.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Format {
    /// Apache Avro.
    #[default]
    Avro,
    /// JSON Schema, drafts 4 to 2020-12.
    Json,
    /// Protocol Buffers, `proto2`, `proto3` and editions.
    Protobuf,
}

/// The form of the JSON for a payload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Notation {
    /// That of the format's specification: Avro's unions name their branch, and Protobuf's fields
    /// are in camel case.
    Standard,
    /// Unions show only their value, unless it is an object among several types. Decimals are
    /// numbers, and fields have the names in the schema.
    Plain,
}

/// A directly or transitively referenced schema.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Dependency<'a> {
    /// The name of the reference: an Avro type, a Protobuf import, or the URL in a `$ref`.
    pub name: &'a str,
    /// Its text.
    pub text: &'a str,
}

/// The reason why a text is not a valid schema.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct SchemaError(String);

/// A parsed schema with its dependencies.
#[derive(Debug)]
pub struct Schema {
    text: String,
    model: Model,
}

#[derive(Debug)]
enum Model {
    Avro(avro::AvroSchema),
    Json(json_schema::JsonSchema),
    Protobuf(protobuf::ProtobufSchema),
}

/// Whether to apply the checks that earlier libraries did not have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Validation {
    Strict,
    Lenient,
}

/// The form in which a schema is printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Order {
    AsWritten,
    Sorted,
}

type Result<T, E = SchemaError> = std::result::Result<T, E>;

impl Format {
    /// All formats.
    pub const ALL: [Self; 3] = [Self::Json, Self::Protobuf, Self::Avro];

    /// The value of `schemaType`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Json => "JSON",
            Self::Protobuf => "PROTOBUF",
        }
    }

    /// The format with this `schemaType`.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.name() == name)
    }
}

/// A schema's text with one declaration or member on each line, to be read or compared.
pub fn indented(format: Format, text: &str) -> String {
    let dialect = if format == Format::Avro { Dialect::Avro } else { Dialect::Standard };
    match Json::parse(text, dialect).ok().filter(|_| format != Format::Protobuf) {
        Some(json) => json.indented(0) + "\n",
        None => format!("{}\n", text.trim_end()),
    }
}

impl<'a> Dependency<'a> {
    /// The schema with this text, under the name of a reference.
    pub const fn new(name: &'a str, text: &'a str) -> Self {
        Self { name, text }
    }
}

impl SchemaError {
    fn new(message: impl fmt::Display) -> Self {
        Self(message.to_string())
    }

    fn in_dependency(self, dependency: &Dependency<'_>) -> Self {
        Self(format!("reference {}: {self}", dependency.name))
    }
}

impl From<Panicked> for SchemaError {
    fn from(panicked: Panicked) -> Self {
        Self::new(panicked)
    }
}

impl Schema {
    /// Parses a new schema. Each dependency must come after its own dependencies. A Protobuf schema
    /// may also be a file descriptor in base64.
    ///
    /// # Errors
    /// When the schema is invalid, or uses a name that neither it nor a dependency defines.
    pub fn parse(format: Format, text: &str, dependencies: &[Dependency<'_>]) -> Result<Self> {
        Self::parse_with(format, text, dependencies, Validation::Strict)
    }

    /// As [`Self::parse`], for a schema that a registry has accepted. Older registries did not
    /// check Avro's names and defaults, JSON's meta-schema or Protobuf's custom options.
    ///
    /// # Errors
    /// As [`Self::parse`].
    pub fn parse_stored(
        format: Format,
        text: &str,
        dependencies: &[Dependency<'_>],
    ) -> Result<Self> {
        Self::parse_with(format, text, dependencies, Validation::Lenient)
    }

    fn parse_with(
        format: Format,
        text: &str,
        dependencies: &[Dependency<'_>],
        validation: Validation,
    ) -> Result<Self> {
        let text = match text.strip_prefix('\u{feff}') {
            Some(rest) if format == Format::Protobuf => rest,
            Some(_) => {
                return Err(SchemaError::new("the text starts with a byte-order mark; remove it"));
            }
            None => text,
        };
        contain(|| {
            let model = match format {
                Format::Avro => Model::Avro(avro::parse(text, dependencies, validation)?),
                Format::Json => Model::Json(json_schema::parse(text, dependencies, validation)?),
                Format::Protobuf => {
                    Model::Protobuf(protobuf::parse(text, dependencies, validation)?)
                }
            };
            Ok(Self { text: model.print(Order::AsWritten)?, model })
        })?
    }

    /// Its language.
    pub const fn format(&self) -> Format {
        match self.model {
            Model::Avro(_) => Format::Avro,
            Model::Json(_) => Format::Json,
            Model::Protobuf(_) => Format::Protobuf,
        }
    }

    /// The canonical text. Two schemas with the same text and references are the same schema.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The canonical text, with everything sorted whose order has no meaning.
    ///
    /// # Errors
    /// When that text would be nested too deeply.
    pub fn normalized_text(&self) -> Result<String> {
        contain(|| self.model.print(Order::Sorted))?
    }

    /// A text that is equal for a schema and for the form in which another registry may store it.
    /// Karapace sorts keys and fields, and turns a Protobuf map into a list of entries.
    ///
    /// # Errors
    /// As [`Self::normalized_text`].
    pub fn equivalence_key(&self) -> Result<String> {
        match &self.model {
            Model::Protobuf(schema) => contain(|| protobuf::equivalence_key(schema))?,
            _ => self.normalized_text(),
        }
    }

    /// The text in a `format` of the REST API: `serialized` gives a Protobuf file descriptor in
    /// base64, and `resolved` an Avro schema that needs no references. None for any other.
    pub fn formatted_text(&self, format: &str) -> Option<String> {
        match (&self.model, format) {
            (Model::Avro(schema), "resolved") => avro::print_resolved(schema).ok(),
            (Model::Protobuf(schema), "serialized") => Some(schema.serialized()),
            _ => None,
        }
    }

    /// A Protobuf schema without references, with the field numbers of the `earlier` versions,
    /// which begin with the latest. Fields are matched by name, and new ones get unused numbers.
    /// The messages of the latest version stay declared, since removing a message is incompatible.
    ///
    /// # Errors
    /// When it has another format or references.
    pub fn renumbered(&self, earlier: &[&Self]) -> Result<Self> {
        let Model::Protobuf(schema) = &self.model else {
            return Err(SchemaError::new("only Protobuf has field numbers"));
        };
        let files = Vec::from_iter(earlier.iter().filter_map(|it| it.protobuf().ok()));
        Self::parse(Format::Protobuf, &contain(|| protobuf::renumber(schema, &files))??, &[])
    }

    /// The reasons why this schema cannot read all data of the `writer`; none if it can.
    pub fn incompatibilities_with(&self, writer: &Self) -> Vec<Incompatibility> {
        let compare = || match (&self.model, &writer.model) {
            (Model::Avro(reader), Model::Avro(writer)) => avro::compare(reader, writer),
            (Model::Json(reader), Model::Json(writer)) => json_schema::compare(reader, writer),
            (Model::Protobuf(reader), Model::Protobuf(writer)) => {
                Ok(protobuf::compare(reader, writer))
            }
            _ => Ok(vec![Incompatibility::of_formats(self.format(), writer.format())]),
        };
        let found = contain(compare).unwrap_or_else(|panicked| Ok(vec![panicked.into()]));
        found.unwrap_or_else(|limit| vec![limit.into()])
    }
}

impl Model {
    fn print(&self, order: Order) -> Result<String> {
        match self {
            Self::Avro(schema) => avro::print(schema, order),
            Self::Json(schema) => Ok(schema.print(order)),
            Self::Protobuf(schema) => protobuf::print(schema, order),
        }
    }
}
