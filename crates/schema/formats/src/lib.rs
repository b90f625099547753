//! Parses, prints and compares Avro, Protobuf and JSON schemas. The schema registry uses this crate
//! to validate a schema, to resolve its references, to compute the canonical text that identifies
//! the schema, and to check compatibility. The serializers use the crate to frame data in records,
//! and to convert data to and from JSON. Start with [`Schema`].
//!
//! The crate does no I/O, so it never fetches a `$ref` or opens an imported file. The
//! `schema-registry` crate stores the subjects, versions and ids.
//!
//! Invariants:
//! - Parsing the canonical text of a schema gives a schema with the same canonical text.
//! - Running time and stack depth are bounded for any input. Input that exceeds the limits is
//!   rejected.
//! - A panic in a third-party parser is caught, and returned as an error about the schema or the
//!   data.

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

/// The style in which a record's data is written as JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Notation {
    /// The JSON encoding in the format's specification. An Avro union value is wrapped in the name
    /// of its branch, and Protobuf field names are in camel case.
    Standard,
    /// A simpler encoding for people to read. An Avro union shows only its value, unless the value
    /// is an object, which needs its branch name to be unambiguous. Decimals are JSON numbers, and
    /// fields keep their names from the schema.
    Plain,
}

/// A schema that another schema references, directly or transitively.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Dependency<'a> {
    /// The name of the reference: an Avro type, a Protobuf import, or the URL in a `$ref`.
    pub name: &'a str,
    /// The text of the referenced schema.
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

/// The strictness of parsing. `Lenient` skips the checks that older registries did not make, so
/// that the schemas that they stored still parse.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Validation {
    Strict,
    Lenient,
}

/// The order in which the elements of a schema are printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Order {
    AsWritten,
    Sorted,
}

type Result<T, E = SchemaError> = std::result::Result<T, E>;

impl Format {
    /// The list of all schema formats.
    pub const ALL: [Self; 3] = [Self::Json, Self::Protobuf, Self::Avro];

    /// Returns the format's name as it appears in the `schemaType` field of the registry's REST
    /// API.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Json => "JSON",
            Self::Protobuf => "PROTOBUF",
        }
    }

    /// Returns the format whose `schemaType` is `name`, or `None` if the name is unknown.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.name() == name)
    }
}

/// Formats a schema's text with one declaration or member per line, for display or for a diff.
/// Protobuf text and invalid JSON are not reformatted.
pub fn indented(format: Format, text: &str) -> String {
    let dialect = if format == Format::Avro { Dialect::Avro } else { Dialect::Standard };
    match Json::parse(text, dialect).ok().filter(|_| format != Format::Protobuf) {
        Some(json) => json.indented(0) + "\n",
        None => format!("{}\n", text.trim_end()),
    }
}

impl<'a> Dependency<'a> {
    /// Creates a dependency from the name of the reference and the text of the referenced schema.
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
    /// Parses and strictly validates a new schema. In `dependencies`, each entry must come after
    /// the entries that it references. A Protobuf schema may also be given as a base64-encoded file
    /// descriptor.
    ///
    /// # Errors
    /// Fails if the schema is invalid, or uses a name that neither the schema nor a dependency
    /// defines.
    pub fn parse(format: Format, text: &str, dependencies: &[Dependency<'_>]) -> Result<Self> {
        Self::parse_with(format, text, dependencies, Validation::Strict)
    }

    /// Works like [`Self::parse`], but for a schema that a registry has already accepted. Skips the
    /// checks that older registries did not make: Avro's names and defaults, JSON Schema's
    /// meta-schema, and Protobuf's custom options.
    ///
    /// # Errors
    /// Fails in the same cases as [`Self::parse`], except for the skipped checks.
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

    /// Returns the language in which the schema is written.
    pub const fn format(&self) -> Format {
        match self.model {
            Model::Avro(_) => Format::Avro,
            Model::Json(_) => Format::Json,
            Model::Protobuf(_) => Format::Protobuf,
        }
    }

    /// Whether the same JSON is always encoded as the same bytes. Protobuf's encoder writes the
    /// entries of a map in a random order.
    pub fn has_stable_encoding(&self) -> bool {
        !matches!(&self.model, Model::Protobuf(schema) if schema.has_maps())
    }

    /// Returns the canonical text. Two schemas with the same canonical text and the same references
    /// count as the same schema.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the canonical text with all elements sorted whose order has no meaning.
    ///
    /// # Errors
    /// Fails if the normalized text would be nested too deeply.
    pub fn normalized_text(&self) -> Result<String> {
        contain(|| self.model.print(Order::Sorted))?
    }

    /// Returns a comparison key that stays the same when another registry rewrites the schema in an
    /// equivalent form. For example, Karapace sorts keys and fields, and turns a Protobuf map into
    /// a list of entries.
    ///
    /// # Errors
    /// Fails in the same cases as [`Self::normalized_text`].
    pub fn equivalence_key(&self) -> Result<String> {
        match &self.model {
            Model::Protobuf(schema) => contain(|| protobuf::equivalence_key(schema))?,
            _ => self.normalized_text(),
        }
    }

    /// Returns the schema as requested by the REST API's `format` parameter. `serialized` gives a
    /// base64-encoded Protobuf file descriptor, and `resolved` gives an Avro schema with its
    /// references inlined. Returns `None` for any other combination of schema and `format`.
    pub fn formatted_text(&self, format: &str) -> Option<String> {
        match (&self.model, format) {
            (Model::Avro(schema), "resolved") => avro::print_resolved(schema).ok(),
            (Model::Protobuf(schema), "serialized") => Some(schema.serialized()),
            _ => None,
        }
    }

    /// Returns a copy of this Protobuf schema that reuses the field numbers of the `earlier`
    /// versions, which must be ordered from newest to oldest. Fields are matched by name, and new
    /// fields get unused numbers. The messages of the newest earlier version stay declared, because
    /// removing a message is an incompatible change.
    ///
    /// # Errors
    /// Fails if the schema is not a Protobuf schema, or if it references other schemas.
    pub fn renumbered(&self, earlier: &[&Self]) -> Result<Self> {
        let Model::Protobuf(schema) = &self.model else {
            return Err(SchemaError::new("only Protobuf has field numbers"));
        };
        let files = Vec::from_iter(earlier.iter().filter_map(|it| it.protobuf().ok()));
        Self::parse(Format::Protobuf, &contain(|| protobuf::renumber(schema, &files))??, &[])
    }

    /// Returns the reasons why this schema cannot read all data that was written with the `writer`
    /// schema. The list is empty if the schemas are compatible.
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
