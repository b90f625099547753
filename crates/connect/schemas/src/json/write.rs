//! Connect's schemas in JSON Schema, and its values in JSON.

use base64::prelude::{BASE64_STANDARD, Engine};
use connect_api::data::logical::{decimal_scale, decimal_text, decimal_to_bytes};
use connect_api::data::{BigDecimal, LogicalType, Schema, Type, Value};
use schema::formats::{DataError, Json};

use super::{FREE_FORM, ONE_OF, Object, number};
use crate::converter::{Converted, mismatch};
use crate::logical::{is_text, or_default, parts, physical_time};
use crate::options::Options;

/// `index` is the position of a field, which JSON's objects do not have.
pub(super) fn schema(options: Options, own: &Schema, index: Option<usize>) -> Converted<Json> {
    let null = own.is_optional.then(|| Json::from(Object::of_type("null")));
    let alternatives = match own.name.as_deref() {
        Some(ONE_OF) => {
            own.fields().iter().map(|it| required(options, &it.schema).map(Json::from)).collect()
        }
        _ if own.is_optional => required(options, own).map(|it| vec![it.into()]),
        _ => return Ok(required(options, own)?.with("connect.index", index.map(number)).into()),
    };
    let alternatives = Json::Array(null.into_iter().chain(alternatives?).collect());
    Ok(Object::default()
        .with("connect.index", index.map(number))
        .with("oneOf", alternatives)
        .into())
}

fn required(options: Options, own: &Schema) -> Converted<Object> {
    let typed =
        |name, connect_type| Object::of_type(name).with("connect.type", Json::text(connect_type));
    let is_number =
        options.has_numeric_decimals && own.logical_type() == Some(LogicalType::Decimal);
    let object = match &own.kind {
        Type::Int8 => typed("integer", "int8"),
        Type::Int16 => typed("integer", "int16"),
        Type::Int32 => typed("integer", "int32"),
        Type::Int64 => typed("integer", "int64"),
        Type::Float32 => typed("number", "float32"),
        Type::Float64 => typed("number", "float64"),
        Type::Boolean => Object::of_type("boolean"),
        Type::String => Object::of_type("string"),
        Type::Bytes => typed(if is_number { "number" } else { "string" }, "bytes"),
        Type::Array(items) => Object::of_type("array").with("items", schema(options, items, None)?),
        Type::Map { keys, values } if is_text(keys) => {
            typed("object", "map").with("additionalProperties", schema(options, values, None)?)
        }
        Type::Map { keys, values } => typed("array", "map")
            .with("items", Json::from(object(options, [("key", keys), ("value", values)])?)),
        Type::Struct(fields) => object(options, fields.iter().map(|it| (&*it.name, &it.schema)))?,
    };
    let default = (!own.default.is_null()).then(|| value(options, Some(own), &own.default));
    let parameters = own.parameters.iter().filter(|it| it.0 != FREE_FORM);
    Ok(object
        .with("title", own.name.as_deref().map(Json::text))
        .with("description", own.doc.as_deref().map(Json::text))
        .with("default", default.transpose()?)
        .with("connect.version", own.version.map(number))
        .with("connect.parameters", Object::of_parameters(parameters)))
}

fn object<'a>(
    options: Options,
    fields: impl IntoIterator<Item = (&'a str, &'a Schema)>,
) -> Converted<Object> {
    let mut properties = Object::default();
    for (index, (name, field)) in fields.into_iter().enumerate() {
        properties = properties
            .with(name, schema(options, field, Some(index)).map_err(|it| it.in_field(name))?);
    }
    let object = Object::of_type("object").with("properties", Json::from(properties));
    Ok(object.with("additionalProperties", (!options.is_open).then_some(Json::Bool(false))))
}

pub(super) fn value(options: Options, schema: Option<&Schema>, data: &Value) -> Converted<Json> {
    let (keys, items) = parts(schema);
    Ok(match data {
        Value::Null if schema.is_some_and(|it| !it.is_optional) => {
            return Err(DataError::new("a required value is null"));
        }
        Value::Null => Json::Null,
        Value::Int8(_) | Value::Int16(_) | Value::Int32(_) | Value::Int64(_) => {
            number(data.as_i64().ok_or_else(mismatch)?)
        }
        Value::Date(at_ms) | Value::PreciseDate(at_ms, _) => number(physical_time(schema, *at_ms)?),
        Value::Float32(real) => Json::Decimal(java::number::float(*real)),
        Value::Float64(real) => Json::double(*real),
        Value::Boolean(is_true) => Json::Bool(*is_true),
        Value::String(text) => Json::text(&**text),
        Value::Bytes(bytes) => Json::Text(BASE64_STANDARD.encode(bytes)),
        Value::Decimal(decimal) => match schema.filter(|_| !options.has_numeric_decimals) {
            Some(schema) => Json::Text(BASE64_STANDARD.encode(unscaled(schema, decimal)?)),
            None => Json::Decimal(decimal_text(decimal)),
        },
        Value::Array(elements) => Json::Array(
            elements.iter().map(|it| value(options, items, it)).collect::<Converted<_>>()?,
        ),
        Value::Map(entries)
            if keys.map_or_else(|| entries.iter().all(|it| it.0.as_str().is_some()), is_text) =>
        {
            let member = |(key, it): &(Value, Value)| {
                Ok((key.as_str().ok_or_else(mismatch)?.to_owned(), value(options, items, it)?))
            };
            Json::Object(entries.iter().map(member).collect::<Converted<_>>()?)
        }
        Value::Map(entries) => {
            let entry = |(key, it): &(Value, Value)| {
                let entry = Object::default().with("key", value(options, keys, key)?);
                Ok(entry.with("value", value(options, items, it)?).into())
            };
            Json::Array(entries.iter().map(entry).collect::<Converted<_>>()?)
        }
        Value::Struct(choices) if choices.schema().name.as_deref() == Some(ONE_OF) => {
            let chosen = choices.iter().find(|it| !it.1.is_null());
            chosen.map_or(Ok(Json::Null), |(field, it)| value(options, Some(&field.schema), it))?
        }
        Value::Struct(fields) => {
            let members = fields.iter().map(|(field, it)| {
                let converted = value(options, Some(&field.schema), or_default(options, field, it));
                Ok((
                    field.name.to_string(),
                    converted.map_err(|error| error.in_field(&field.name))?,
                ))
            });
            Json::Object(members.collect::<Converted<_>>()?)
        }
    })
}

/// The bytes mean the right number only with the scale of the schema.
fn unscaled(schema: &Schema, decimal: &BigDecimal) -> Converted<Vec<u8>> {
    let scale = decimal_scale(schema).map_err(DataError::new)?;
    match decimal.fractional_digit_count() == i64::from(scale) {
        true => Ok(decimal_to_bytes(decimal)),
        false => Err(DataError::new(format!("a decimal does not have its schema's scale {scale}"))),
    }
}
