//! Shorthands for the schemas and structs of Debezium's records.

use connect_api::data::{Field, Schema, SchemaAndValue, SchemaBuilder, Struct, Text, Type, Value};

/// Version 1 of the type `io.debezium.NAME`.
pub(crate) fn semantic(name: &str, kind: Type) -> SchemaBuilder {
    Schema::builder(kind).name(format!("io.debezium.{name}")).version(1)
}

pub(crate) fn fields<const N: usize>(fields: [(&str, Schema); N]) -> Type {
    Type::Struct(fields.map(|(name, schema)| Field::new(name, schema)).into())
}

pub(crate) fn structure(schema: &Schema, values: Vec<Value>) -> Value {
    Value::Struct(Struct::new(schema.clone(), values))
}

/// A struct as the key or value of a record.
pub(crate) fn record_part(schema: &Schema, values: Vec<Value>) -> SchemaAndValue {
    SchemaAndValue::new(schema.clone(), structure(schema, values))
}

pub(crate) const fn constant(text: &'static str) -> Value {
    Value::String(Text::from_static(text))
}

pub(crate) fn string(name: &str) -> (&str, Schema) {
    (name, Schema::required(Type::String))
}

pub(crate) fn optional_string(name: &str) -> (&str, Schema) {
    (name, Schema::optional(Type::String))
}

pub(crate) fn long(name: &str) -> (&str, Schema) {
    (name, Schema::required(Type::Int64))
}

pub(crate) fn optional_long(name: &str) -> (&str, Schema) {
    (name, Schema::optional(Type::Int64))
}
