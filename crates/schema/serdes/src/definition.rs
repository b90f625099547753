//! A parsed schema with its references, and the message that is meant if it is a Protobuf file.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use schema_formats::prost_reflect::{FileDescriptor, MessageDescriptor};
use schema_formats::{Dependency, Format, Schema, is_built_in_import, message_indexes};
use serde_json::Value;

use crate::error::{Error, Result};

/// The schema of a key or value. Clones share it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Definition {
    file: Shared,
    pub(crate) message: Vec<usize>,
    pub(crate) adopts_numbers: bool,
    pub(crate) may_widen: bool,
}

/// The use of another schema.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Reference {
    pub(crate) name: String,
    pub(crate) target: Target,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Target {
    /// A subject and its version.
    Version(String, i32),
    /// A Protobuf file, which is registered with the schema that imports it.
    Import(Definition),
}

/// Hashed and compared in constant time, as long as it is shared.
#[derive(Debug, Clone)]
struct Shared(Arc<File>);

#[derive(Debug)]
struct File {
    schema: Schema,
    references: Vec<Reference>,
    /// The reason why the schema is valid only for a subject that already has such versions.
    fault: Option<Error>,
    hash: u64,
}

impl Definition {
    /// Parses a schema without references; for others, see [`Registry::define`].
    ///
    /// # Errors
    /// When the schema is invalid.
    ///
    /// [`Registry::define`]: crate::Registry::define
    pub fn parse(format: Format, text: &str) -> Result<Self> {
        Ok(Self::new(Schema::parse(format, text, &[]).map_err(invalid)?, Vec::new()))
    }

    /// As [`Self::parse`], but tolerates what other registries accept, such as an invalid default.
    /// Such a schema cannot be the first version of a subject.
    ///
    /// # Errors
    /// When no registry would accept the schema.
    pub fn parse_tolerantly(format: Format, text: &str) -> Result<Self> {
        Self::parse_with(format, text, &[], Vec::new())
    }

    /// Parses a schema that [`Self::parse`] has refused, as [`Self::parse_tolerantly`] does.
    /// `fault` is the error for a subject without versions.
    ///
    /// # Errors
    /// `fault`, when no registry would accept the schema.
    pub fn parse_faulty(format: Format, text: &str, fault: Error) -> Result<Self> {
        let schema = Schema::parse_stored(format, text, &[]).map_err(|_| fault.clone())?;
        Ok(Self::with_fault(schema, Vec::new(), Some(fault)))
    }

    /// The file of a Protobuf message, with its imports.
    ///
    /// # Errors
    /// When a descriptor is invalid.
    pub fn of_message(message: &MessageDescriptor) -> Result<Self> {
        let file = Self::of_file(&message.parent_file(), &mut Vec::new())?;
        Ok(Self { message: message_indexes(message), ..file })
    }

    /// Selects a message of a Protobuf file by its full name, instead of the first.
    ///
    /// # Errors
    /// When the file has no such message.
    pub fn with_message(&self, name: &str) -> Result<Self> {
        let file = self.schema().protobuf().map_err(Error::config)?;
        let message = file.parent_pool().get_message_by_name(name);
        let message = message.filter(|it| it.parent_file() == *file);
        let message =
            message.ok_or_else(|| Error::config(format!("the schema has no message {name}")))?;
        Ok(Self { message: message_indexes(&message), ..self.clone() })
    }

    /// For a generated Protobuf schema without references: records are written with the field
    /// numbers of the subject's earlier versions; see [`Schema::renumbered`].
    #[must_use]
    pub fn adopting_numbers(self) -> Self {
        Self { adopts_numbers: true, ..self }
    }

    /// For a generated schema without references: if the registry refuses it as incompatible,
    /// records are written with a wider one; see [`Schema::widened`].
    #[must_use]
    pub fn widening(self) -> Self {
        Self { may_widen: true, ..self }
    }

    /// The parsed schema.
    pub fn schema(&self) -> &Schema {
        &self.file.0.schema
    }

    /// The indexes of its Protobuf message.
    pub fn message(&self) -> &[usize] {
        &self.message
    }

    /// The full name of an Avro type or a Protobuf message, or the title of a JSON schema.
    pub fn record_name(&self) -> Option<String> {
        self.schema().record_name(&self.message)
    }

    pub(crate) fn new(schema: Schema, references: Vec<Reference>) -> Self {
        Self::with_fault(schema, references, None)
    }

    pub(crate) fn parse_with(
        format: Format,
        text: &str,
        dependencies: &[Dependency<'_>],
        references: Vec<Reference>,
    ) -> Result<Self> {
        let (schema, fault) = match Schema::parse(format, text, dependencies).map_err(invalid) {
            Ok(schema) => (schema, None),
            Err(fault) => match Schema::parse_stored(format, text, dependencies) {
                Ok(schema) => (schema, Some(fault)),
                Err(_) => return Err(fault),
            },
        };
        Ok(Self::with_fault(schema, references, fault))
    }

    fn with_fault(schema: Schema, references: Vec<Reference>, fault: Option<Error>) -> Self {
        let mut hasher = DefaultHasher::new();
        (schema.text(), &references).hash(&mut hasher);
        let file = Shared(Arc::new(File { schema, references, fault, hash: hasher.finish() }));
        Self { file, message: Vec::new(), adopts_numbers: false, may_widen: false }
    }

    pub(crate) fn fault(&self) -> Option<&Error> {
        self.file.0.fault.as_ref()
    }

    pub(crate) fn renumbered(&self, earlier: &[Self]) -> Result<Self> {
        let schema = self.schema().renumbered(&Vec::from_iter(earlier.iter().map(Self::schema)));
        Ok(Self {
            message: self.message.clone(),
            may_widen: self.may_widen,
            ..Self::new(schema.map_err(invalid)?, Vec::new())
        })
    }

    pub(crate) fn widened(&self, earlier: &Self) -> Option<Self> {
        Some(Self::new(self.schema().widened(earlier.schema())?, Vec::new()))
    }

    pub(crate) fn references(&self) -> &[Reference] {
        &self.file.0.references
    }

    /// `known` collects the imported files, each after its own imports.
    fn of_file(file: &FileDescriptor, known: &mut Vec<(String, Self)>) -> Result<Self> {
        let mut references = Vec::new();
        for import in file.dependencies().filter(|it| !is_built_in_import(it.name())) {
            let name = import.name().to_owned();
            let definition = match known.iter().find(|it| it.0 == name) {
                Some((_, definition)) => definition.clone(),
                None => {
                    let definition = Self::of_file(&import, known)?;
                    known.push((name.clone(), definition.clone()));
                    definition
                }
            };
            references.push(Reference { name, target: Target::Import(definition) });
        }
        let dependencies = known.iter().map(|(name, it)| Dependency::new(name, it.schema().text()));
        let text = BASE64_STANDARD.encode(file.encode_to_vec());
        let schema = Schema::parse(Format::Protobuf, &text, &Vec::from_iter(dependencies));
        Ok(Self::new(schema.map_err(invalid)?, references))
    }
}

impl Reference {
    /// `name` is an Avro type, a Protobuf import or the URL in a `$ref`.
    pub fn new(name: impl Into<String>, subject: impl Into<String>, version: i32) -> Self {
        Self { name: name.into(), target: Target::Version(subject.into(), version) }
    }

    /// Reads an object with `name`, `subject` and `version`, as the REST API has it.
    pub fn of_json(json: &Value) -> Option<Self> {
        let version = json["version"].as_i64()?.try_into().ok()?;
        Some(Self::new(json["name"].as_str()?, json["subject"].as_str()?, version))
    }
}

impl PartialEq for Shared {
    fn eq(&self, other: &Self) -> bool {
        let (one, other) = (&*self.0, &*other.0);
        std::ptr::eq(one, other)
            || (one.schema.format(), one.schema.text(), &one.references)
                == (other.schema.format(), other.schema.text(), &other.references)
    }
}

impl Eq for Shared {}

impl Hash for Shared {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.0.hash);
    }
}

pub(crate) fn invalid(cause: schema_formats::SchemaError) -> Error {
    Error::config(format!("the schema is invalid: {cause}"))
}
