//! The schemas of parsed collections: numbers widen, and otherwise the last element decides.
//!
//! Kafka gives an empty or mixed collection a schema without an element schema. Here such a
//! collection, and any that takes its schema from it, is schemaless.

use std::mem::discriminant;

use connect_api::data::{LogicalType, Schema, SchemaAndValue, Type, Value, logical};
use java::calendar::MS_PER_DAY;

use crate::number;

/// The common type of the elements of a collection.
enum Common {
    Nothing,
    /// One type, with its schema unless that is incomplete.
    Type(Option<Schema>),
}

/// `None` if an element cannot be converted to the common type.
pub(super) fn array(items: Vec<SchemaAndValue>) -> Option<SchemaAndValue> {
    let common = Common::of(&items);
    let items = items.into_iter().map(|item| common.convert(item.value)).collect::<Option<_>>()?;
    let schema = common.into_schema().map(|items| Schema::required(Type::Array(items)));
    Some(SchemaAndValue { schema, value: Value::Array(items) })
}

/// As [`array()`]. The values are converted only if the keys have a common type.
pub(super) fn map(
    keys: Vec<SchemaAndValue>,
    values: Vec<SchemaAndValue>,
) -> Option<SchemaAndValue> {
    let key_type = Common::of(&keys);
    let value_type = Common::of(if let Common::Nothing = key_type { &[] } else { &values });
    let entries = keys.into_iter().zip(values).map(|(key, value)| (key.value, value.value));
    let Value::Map(entries) = Value::linked_map(entries.collect()) else { return None };
    let convert = |(key, value)| key_type.convert(key).zip(value_type.convert(value));
    let value = Value::linked_map(entries.into_iter().map(convert).collect::<Option<_>>()?);
    let schemas = key_type.into_schema().zip(value_type.into_schema());
    let schema = schemas.map(|(keys, values)| Schema::required(Type::Map { keys, values }));
    Some(SchemaAndValue { schema, value })
}

impl Common {
    fn of(items: &[SchemaAndValue]) -> Self {
        let present = || items.iter().filter(|item| !item.value.is_null());
        let family =
            |item: &SchemaAndValue| width(item).is_none().then(|| discriminant(&item.value));
        match present().max_by_key(|item| width(item)) {
            Some(widest) if present().all(|item| family(item) == family(widest)) => {
                Self::Type(widest.schema.clone())
            }
            _ => Self::Nothing,
        }
    }

    fn into_schema(self) -> Option<Schema> {
        if let Self::Type(schema) = self { schema } else { None }
    }

    fn convert(&self, value: Value) -> Option<Value> {
        let schema = match self {
            Self::Type(_) if value.is_null() => return None,
            Self::Type(Some(schema)) if !schema.is_type_of(&value) => schema,
            _ => return Some(value),
        };
        Some(Value::Date(match schema.logical_type() {
            None => return number::convert(&value, &schema.kind),
            Some(LogicalType::Date) => value.as_i64()? * MS_PER_DAY,
            Some(LogicalType::Time) => logical::time_of_day_ms(value.as_i64()?).ok()?.into(),
            Some(_) => value.as_i64()?,
        }))
    }
}

/// The rank among the numeric types, which include dates by their physical type.
fn width(item: &SchemaAndValue) -> Option<usize> {
    let kind = &item.schema.as_ref()?.kind;
    let kinds = [Type::Int8, Type::Int16, Type::Int32, Type::Int64, Type::Float32, Type::Float64];
    kinds.iter().position(|it| it == kind)
}
