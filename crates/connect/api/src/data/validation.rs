//! Validation of values against schemas, with the rules and messages of Kafka's `ConnectSchema`.

use std::fmt::Arguments;

use super::{Field, LogicalType, Schema, Struct, Type, Value};
use crate::{Error, Result};

impl Schema {
    /// Checks a value and everything in it. Null needs an optional schema, even with a default.
    pub fn validate(&self, value: &Value) -> Result<()> {
        validate(self, value, &format_args!("value"))
    }

    /// Whether `value` is the variant for this schema's logical or physical type. Null is not.
    pub fn is_type_of(&self, value: &Value) -> bool {
        match self.logical_type() {
            Some(LogicalType::Decimal) => matches!(value, Value::Decimal(_)),
            Some(_) => value.as_date().is_some(),
            None => matches!(
                (&self.kind, value),
                (Type::Int8, Value::Int8(_))
                    | (Type::Int16, Value::Int16(_))
                    | (Type::Int32, Value::Int32(_))
                    | (Type::Int64, Value::Int64(_))
                    | (Type::Float32, Value::Float32(_))
                    | (Type::Float64, Value::Float64(_))
                    | (Type::Boolean, Value::Boolean(_))
                    | (Type::String, Value::String(_))
                    | (Type::Bytes, Value::Bytes(_))
                    | (Type::Array(_), Value::Array(_))
                    | (Type::Map { .. }, Value::Map(_))
                    | (Type::Struct(_), Value::Struct(_))
            ),
        }
    }
}

impl Field {
    /// As [`Schema::validate`], naming the field in the error.
    pub fn validate(&self, value: &Value) -> Result<()> {
        validate(&self.schema, value, &format_args!("field: \"{}\"", self.name))
    }
}

impl Struct {
    /// Checks all fields. A field with a default may be null.
    pub fn validate(&self) -> Result<()> {
        self.iter()
            .filter(|(field, value)| !value.is_null() || field.schema.default.is_null())
            .try_for_each(|(field, value)| field.validate(value))
    }
}

fn validate(schema: &Schema, value: &Value, place: &Arguments<'_>) -> Result<()> {
    match (&schema.kind, value) {
        (_, Value::Null) if schema.is_optional => Ok(()),
        _ if !schema.is_type_of(value) => Err(mismatch(schema, value, place)),
        (_, Value::Struct(fields)) if fields.schema() == schema => fields.validate(),
        (_, Value::Struct(_)) => Err(Error::data("Struct schemas do not match.")),
        (Type::Array(schema), Value::Array(items)) => items
            .iter()
            .try_for_each(|item| validate(schema, item, &format_args!("element of array {place}"))),
        (Type::Map { keys, values }, Value::Map(entries)) => entries.iter().try_for_each(|entry| {
            validate(keys, &entry.0, &format_args!("key of map {place}"))?;
            validate(values, &entry.1, &format_args!("value of map {place}"))
        }),
        _ => Ok(()),
    }
}

fn mismatch(schema: &Schema, value: &Value, place: &Arguments<'_>) -> Error {
    let (kind, class) = (&schema.kind, value.java_class());
    Error::data(if value.is_null() {
        format!("Invalid value: null used for required {place}, schema type: {kind}")
    } else {
        let name = schema.name.as_ref().map(|name| format!(" \"{name}\"")).unwrap_or_default();
        format!("Invalid Java object for schema{name} with type {kind}: class {class} for {place}")
    })
}
