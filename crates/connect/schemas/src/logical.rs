//! The values of logical types, and the parts of schemas that all formats treat alike.

use connect_api::data::logical::{days, decimal_from_bytes, decimal_scale, time_of_day_ms};
use connect_api::data::{Field, LogicalType, Nulls, Schema, Type, Value};
use java::calendar::MS_PER_DAY;
use schema::formats::DataError;

use crate::converter::{Converted, mismatch};
use crate::options::Options;

/// The number that stands for a date, a time or a timestamp.
pub(crate) fn physical_time(schema: Option<&Schema>, at_ms: i64) -> Converted<i64> {
    match schema.and_then(Schema::logical_type) {
        Some(LogicalType::Date) => days(at_ms).map(i64::from).map_err(DataError::new),
        Some(LogicalType::Time) => time_of_day_ms(at_ms).map(i64::from).map_err(DataError::new),
        _ => Ok(at_ms),
    }
}

/// The value of an integer in a schema of any integer or time type.
pub(crate) fn integer(schema: &Schema, number: i64) -> Converted<Value> {
    let value = match (schema.logical_type(), &schema.kind) {
        (Some(LogicalType::Date), _) => number.checked_mul(MS_PER_DAY).map(Value::Date),
        (Some(LogicalType::Time | LogicalType::Timestamp), _) => Some(Value::Date(number)),
        (_, Type::Int8) => number.try_into().ok().map(Value::Int8),
        (_, Type::Int16) => number.try_into().ok().map(Value::Int16),
        (_, Type::Int32) => number.try_into().ok().map(Value::Int32),
        (_, Type::Int64) => Some(Value::Int64(number)),
        _ => return Err(mismatch()),
    };
    value.ok_or_else(|| DataError::new("an integer is out of the range of its type"))
}

/// Bytes, or a decimal if the schema says so.
pub(crate) fn binary(schema: &Schema, bytes: &[u8]) -> Converted<Value> {
    Ok(match schema.logical_type() {
        Some(LogicalType::Decimal) => {
            decimal_from_bytes(bytes, decimal_scale(schema).map_err(DataError::new)?).into()
        }
        _ => Value::Bytes(bytes.to_vec().into()),
    })
}

/// The value that is written for a field.
pub(crate) fn or_default<'a>(options: Options, field: &'a Field, value: &'a Value) -> &'a Value {
    match options.nulls {
        Nulls::Replaced => Nulls::Replaced.resolve(&field.schema, value),
        Nulls::Kept | Nulls::KeptIfOptional => value.or_default(&field.schema),
    }
}

/// The schemas of the items of an array, or of the keys and values of a map.
pub(crate) fn parts(schema: Option<&Schema>) -> (Option<&Schema>, Option<&Schema>) {
    match schema.map(|it| &it.kind) {
        Some(Type::Array(items)) => (None, Some(items)),
        Some(Type::Map { keys, values }) => (Some(keys), Some(values)),
        _ => (None, None),
    }
}

/// Whether a map with these keys is a map in Avro, and an object in JSON.
pub(crate) fn is_text(keys: &Schema) -> bool {
    keys.kind == Type::String && !keys.is_optional
}

/// The name of a type that the format lacks.
pub(crate) const fn narrow_type(kind: &Type) -> Option<&'static str> {
    match kind {
        Type::Int8 => Some("int8"),
        Type::Int16 => Some("int16"),
        _ => None,
    }
}

/// The type of an integer, given its `connect.type`.
pub(crate) fn integer_type(name: Option<&str>, default: Type) -> Type {
    match name {
        Some("int8") => Type::Int8,
        Some("int16") => Type::Int16,
        Some("int32") => Type::Int32,
        _ => default,
    }
}
