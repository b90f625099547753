//! `Flatten`: replaces nested structs or maps with fields whose names are their paths.

use connect_api::config::{ConfigDef, ParsedConfig};
use connect_api::data::{Field, Nulls, Schema, SchemaAndValue, SchemaCache, Struct, Type, Value};
use connect_api::{Error, Result};

use super::keys::{self, Configurable};
use super::maps::{self, Entries};
use super::part::{PartTransform, Rest};
use super::structs;
use crate::schemas::{self, Fields};

const PURPOSE: &str = "flattening";

pub(super) struct Flatten {
    delimiter: String,
    schemas: SchemaCache<Schema>,
}

/// The path of a struct or map; empty at the top.
#[derive(Clone, Copy)]
struct Path<'a> {
    text: &'a str,
    delimiter: &'a str,
}

impl Configurable for Flatten {
    fn config_def() -> ConfigDef {
        ConfigDef::new([
            keys::string("delimiter", "The text between the names of a path.").default(".")
        ])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        Ok(Self {
            delimiter: config.string("delimiter").to_owned(),
            schemas: SchemaCache::default(),
        })
    }
}

impl PartTransform for Flatten {
    fn apply(&mut self, data: SchemaAndValue, _: Rest<'_>) -> Result<SchemaAndValue> {
        if data.value.is_null() {
            return Ok(data);
        }
        let top = Path { text: "", delimiter: &self.delimiter };
        if data.schema.is_none() {
            let mut flat = Vec::new();
            add_entries(maps::require(data.value, PURPOSE)?, top, &mut flat)?;
            return Ok(SchemaAndValue::schemaless(Value::linked_map(flat)));
        }
        let source = structs::require(data.value, PURPOSE)?;
        let schema = source.schema().clone();
        let target = self.schemas.get_or_derive(&schema, || {
            let mut flat = Fields::default();
            add_fields(&schema, top, schema.is_optional, &schema.default, &mut flat)?;
            Ok(schemas::derived(&schema, flat.into_type()).build())
        })?;
        let mut flat = Vec::with_capacity(target.fields().len());
        add_values(&schema, Some(source), target.fields(), &mut flat)?;
        Ok(structs::assemble(target, flat))
    }
}

impl Path<'_> {
    fn join(self, name: &str) -> String {
        [self.text, if self.text.is_empty() { "" } else { self.delimiter }, name].concat()
    }
}

fn add_entries(entries: Entries, path: Path<'_>, flat: &mut Entries) -> Result<()> {
    for (key, value) in entries {
        let name = maps::field_name(&key)?.unwrap_or("null");
        match value {
            Value::Map(entries) => {
                add_entries(entries, Path { text: &path.join(name), ..path }, flat)?
            }
            Value::Struct(_) | Value::Date(_) | Value::PreciseDate(..) => {
                return Err(unsupported(value.java_class(), "without", &path.join(name)));
            }
            _ if path.text.is_empty() => flat.push((key, value)),
            _ => flat.push((path.join(name).into(), value)),
        }
    }
    Ok(())
}

/// A field inherits optionality, and a default if it has none, from the structs around it.
fn add_fields(
    parent: &Schema,
    path: Path<'_>,
    is_optional: bool,
    default: &Value,
    flat: &mut Fields,
) -> Result<()> {
    for Field { name, schema } in parent.fields() {
        let is_optional = is_optional || schema.is_optional;
        let default =
            default.get(name).filter(|_| schema.default.is_null()).unwrap_or(&schema.default);
        let name = path.join(name);
        match schema.kind {
            Type::Struct(_) => {
                add_fields(schema, Path { text: &name, ..path }, is_optional, default, flat)?
            }
            Type::Map { .. } => return Err(unsupported("MAP", "with", &name)),
            _ => flat.add(
                name.into(),
                schemas::build(schema.to_builder(), is_optional, default.clone())?,
            )?,
        }
    }
    Ok(())
}

/// Appends one value for each field that [`add_fields`] derived from `schema`.
fn add_values(
    schema: &Schema,
    source: Option<Struct>,
    targets: &[Field],
    flat: &mut Vec<Value>,
) -> Result<()> {
    if source.as_ref().is_some_and(|source| source.schema() != schema) {
        return Err(Error::data("Struct schemas do not match."));
    }
    let mut values = source.map(Struct::into_values).unwrap_or_default().into_iter();
    for field in schema.fields() {
        match (&field.schema.kind, values.next()) {
            (Type::Struct(_), value) => {
                let nested = structs::require_or_null(value.into(), PURPOSE)?;
                add_values(&field.schema, nested, targets, flat)?;
            }
            (_, None) => flat.push(Value::Null),
            (_, Some(value)) => {
                let value = Nulls::KeptIfOptional.read(&field.schema, value);
                targets[flat.len()].validate(&value)?;
                flat.push(value);
            }
        }
    }
    Ok(())
}

fn unsupported(kind: &str, preposition: &str, field: &str) -> Error {
    Error::data(format!(
        "Flatten transformation does not support {kind} for record {preposition} schemas (for \
         field {field})."
    ))
}
