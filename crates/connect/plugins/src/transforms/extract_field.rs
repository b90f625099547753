//! `ExtractField`: replaces the key or value with one of its fields, which may be nested (KIP-821).

use connect_api::config::{ConfigDef, Importance, KeyError, ParsedConfig};
use connect_api::data::{Nulls, Schema, SchemaAndValue, Value};
use connect_api::{Error, Result};

use super::keys::{self, Configurable};
use super::maps;
use super::part::{PartTransform, Rest};
use super::structs;
use crate::exception;

const PURPOSE: &str = "field extraction";

pub(super) struct ExtractField {
    path: String,
    /// Empty for an empty V2 path, which Kafka rejects only when it is applied.
    steps: Vec<String>,
    nulls: Nulls,
}

impl Configurable for ExtractField {
    fn config_def() -> ConfigDef {
        let syntax = "With V2, dots separate nested fields, and backticks quote a name with dots.";
        ConfigDef::new([
            keys::string("field", "The field to extract.")
                .required()
                .importance(Importance::Medium),
            Nulls::key(),
            keys::string("field.syntax.version", syntax)
                .default("V1")
                .one_of(&["V1", "V2"])
                .importance(Importance::High),
        ])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let path = config.string("field");
        let steps = match config.string("field.syntax.version") {
            "V1" => vec![path.to_owned()],
            _ => parse_path(path)
                .ok_or_else(|| KeyError::invalid("field", path, "Incomplete backtick pair"))?,
        };
        Ok(Self { path: path.to_owned(), steps, nulls: Nulls::of(config) })
    }
}

impl PartTransform for ExtractField {
    fn apply(&mut self, data: SchemaAndValue, _: Rest<'_>) -> Result<SchemaAndValue> {
        match &data.schema {
            Some(schema) => {
                let value = structs::require_or_null(data.value, PURPOSE)?.into();
                Ok(SchemaAndValue::new(self.field_schema(schema)?, self.field_value(value)?))
            }
            None => self.entry(data.value).map(SchemaAndValue::schemaless),
        }
    }
}

impl ExtractField {
    fn field_schema(&self, mut schema: &Schema) -> Result<Schema> {
        for step in &self.steps {
            structs::require_fields(schema)?;
            schema = &schema.field(step).ok_or_else(|| self.unknown_field())?.schema;
        }
        if self.steps.is_empty() { Err(self.unknown_field()) } else { Ok(schema.clone()) }
    }

    fn field_value(&self, mut value: Value) -> Result<Value> {
        for (depth, step) in (1..).zip(&self.steps) {
            // As in Kafka, `false` applies only to the last step.
            let is_inner = depth < self.steps.len() && self.nulls == Nulls::Kept;
            let nulls = if is_inner { Nulls::Replaced } else { self.nulls };
            let field =
                structs::require_or_null(value, PURPOSE)?.and_then(|source| {
                    let schema = source.schema().clone();
                    let index = schema.field_index(step)?;
                    Some(nulls.read(
                        &schema.fields()[index].schema,
                        source.into_values().swap_remove(index),
                    ))
                });
            value = field.into();
        }
        Ok(value)
    }

    fn entry(&self, mut value: Value) -> Result<Value> {
        if self.steps.is_empty() && !value.is_null() {
            return maps::require(value, PURPOSE).and(Err(self.unknown_field()));
        }
        for step in &self.steps {
            if !value.is_null() {
                let mut entries = maps::require(value, PURPOSE)?;
                value =
                    maps::position(&entries, step).map(|index| entries.swap_remove(index).1).into();
            }
        }
        Ok(value)
    }

    fn unknown_field(&self) -> Error {
        Error::data(format!("Unknown field: {}", self.path)).with_class(exception::ILLEGAL_ARGUMENT)
    }
}

/// Splits at dots. A name in backticks extends to the next unescaped backtick that ends a segment.
fn parse_path(path: &str) -> Option<Vec<String>> {
    let mut steps = Vec::new();
    let mut segments = path.split('.').filter(|_| !path.is_empty());
    while let Some(first) = segments.next() {
        let Some(mut segment) = first.strip_prefix('`') else {
            steps.push(first.to_owned());
            continue;
        };
        let mut name = String::new();
        let last = loop {
            match (segment.strip_suffix("\\`"), segment.strip_suffix('`')) {
                (Some(start), _) => name.extend([start, "`."]),
                (None, Some(last)) => break last,
                (None, None) => name.extend([segment, "."]),
            }
            segment = segments.next()?;
        };
        steps.push(name + last);
    }
    Some(steps)
}
