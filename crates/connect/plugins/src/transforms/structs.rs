//! Access to records with schemas, which are structs.
//!
//! As in Kafka, every value that is put into a new struct is validated.

use connect_api::data::{Field, Nulls, Schema, SchemaAndValue, Struct, Type, Value};
use connect_api::{Error, Result};

/// A schema whose fields come from distinct fields of another.
pub(super) struct Projection {
    pub(super) schema: Schema,
    /// The index of each field in the other schema.
    pub(super) sources: Vec<usize>,
}

impl Projection {
    pub(super) fn apply(&self, source: Struct, nulls: Nulls) -> Result<SchemaAndValue> {
        let schema = source.schema().clone();
        let mut values = source.into_values();
        let take = |index: &usize| {
            nulls.read(&schema.fields()[*index].schema, std::mem::take(&mut values[*index]))
        };
        validated(&self.schema, self.sources.iter().map(take).collect())
    }
}

pub(super) fn require(value: Value, purpose: &str) -> Result<Struct> {
    let class = value.java_class();
    let Value::Struct(fields) = value else {
        return Err(Error::data(format!(
            "Only Struct objects supported for [{purpose}], found: {class}"
        )));
    };
    Ok(fields)
}

pub(super) fn require_or_null(value: Value, purpose: &str) -> Result<Option<Struct>> {
    if value.is_null() { Ok(None) } else { require(value, purpose).map(Some) }
}

pub(super) fn require_fields(schema: &Schema) -> Result<&[Field]> {
    match &schema.kind {
        Type::Struct(fields) => Ok(fields),
        _ => Err(Error::data("Cannot list fields on non-struct type")),
    }
}

/// A copy of one value.
pub(super) fn get(source: &Struct, index: usize, nulls: Nulls) -> Value {
    nulls.resolve(&source.schema().fields()[index].schema, &source.values()[index]).clone()
}

/// Changes each value in place, for the field at the same position in `target`.
pub(super) fn convert(
    source: Struct,
    target: &Schema,
    nulls: Nulls,
    change: impl Fn(&Field, Value) -> Result<Value>,
) -> Result<Vec<Value>> {
    let schema = source.schema().clone();
    let mut values = source.into_values();
    for ((field, target), value) in schema.fields().iter().zip(target.fields()).zip(&mut values) {
        *value = change(field, nulls.read(&field.schema, std::mem::take(value)))?;
        target.validate(value)?;
    }
    Ok(values)
}

/// As [`assemble`], for values that have not been validated yet.
pub(super) fn validated(schema: &Schema, values: Vec<Value>) -> Result<SchemaAndValue> {
    schema.fields().iter().zip(&values).try_for_each(|(field, value)| field.validate(value))?;
    Ok(assemble(schema, values))
}

pub(super) fn assemble(schema: &Schema, values: Vec<Value>) -> SchemaAndValue {
    SchemaAndValue::new(schema.clone(), Struct::new(schema.clone(), values))
}
