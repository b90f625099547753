//! Construction of schemas with the checks of Kafka's `SchemaBuilder`.

use std::collections::HashSet;

use connect_api::data::{Field, Schema, SchemaBuilder, Text, Type, Value};
use connect_api::{Error, Result};

use crate::exception;

/// The fields of a struct, whose names are distinct and not empty.
#[derive(Default)]
pub(crate) struct Fields {
    fields: Vec<Field>,
    names: HashSet<Text>,
}

impl Fields {
    pub(crate) fn add(&mut self, name: Text, schema: Schema) -> Result<()> {
        if name.is_empty() {
            return Err(invalid("fieldName cannot be null."));
        }
        if !self.names.insert(name.clone()) {
            return Err(invalid(format!(
                "Cannot create field because of field name duplication {name}"
            )));
        }
        self.fields.push(Field { name, schema });
        Ok(())
    }

    pub(crate) fn into_type(self) -> Type {
        Type::Struct(self.fields)
    }
}

/// A required schema of another type, with the name, version, documentation and parameters.
pub(crate) fn derived(source: &Schema, kind: Type) -> SchemaBuilder {
    SchemaBuilder { kind, is_optional: false, default: Value::Null, ..source.to_builder() }
}

/// Adds a default value, which must be valid for the schema.
pub(crate) fn with_default(schema: &Schema, default: Value) -> Result<Schema> {
    // Kafka compares the default's schema with the unfinished builder, which never matches.
    if default.as_struct().is_some() {
        return Err(invalid("Invalid default value: a struct cannot have a default"));
    }
    schema
        .validate(&default)
        .map_err(|error| invalid(format!("Invalid default value: {error}")))?;
    Ok(schema.to_builder().default_value(default).build())
}

/// As [`with_default`], where null means no default.
pub(crate) fn build(builder: SchemaBuilder, is_optional: bool, default: Value) -> Result<Schema> {
    let schema = SchemaBuilder { is_optional, ..builder }.build();
    if default.is_null() { Ok(schema) } else { with_default(&schema, default) }
}

/// Kafka's error for an invalid schema.
pub(crate) fn invalid(message: impl Into<String>) -> Error {
    Error::data(message).with_class(exception::SCHEMA_BUILDER)
}
