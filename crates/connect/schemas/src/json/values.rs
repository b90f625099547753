//! JSON in Connect's data model.
//!
//! Invariant: no value is lost. An undeclared property, and a number that a float would round, go
//! to [`Extra`]. So does a valid value that its field cannot hold, if the reader is lenient.

use base64::prelude::{BASE64_STANDARD, Engine};
use connect_api::data::logical::{decimal_scale, is_exact_double};
use connect_api::data::{BigDecimal, Field, Schema, Struct, Type, Value};
use schema::formats::{DataError, Json};

use super::{CONSTANT, FREE_FORM, ONE_OF};
use crate::converter::{Converted, mismatch};
use crate::extra::Extra;
use crate::logical::{binary, integer};

/// The largest change of a decimal's scale, which bounds the size of the result.
const SCALE_CHANGE_MAX: u64 = 1000;

pub(super) struct Reader<'a> {
    extra: &'a mut Extra,
    /// Whether a value that does not fit makes the nearest optional field around it null.
    is_lenient: bool,
    /// Whether an omitted property gets its default even if the property may be null.
    fills_gaps: bool,
    pub(super) has_missed_a_value: bool,
}

impl<'a> Reader<'a> {
    pub(super) const fn strict(extra: &'a mut Extra, fills_gaps: bool) -> Self {
        Self { extra, is_lenient: false, fills_gaps, has_missed_a_value: false }
    }

    /// Starts again, for a record that is known to be valid.
    pub(super) fn lenient(self) -> Self {
        *self.extra = Extra::default();
        Self { is_lenient: true, ..self }
    }

    /// As [`Self::value`], but any field of the outermost struct can become null.
    pub(super) fn root(&mut self, schema: &Schema, json: &Json) -> Converted<Value> {
        match (&schema.kind, json) {
            (Type::Struct(_), Json::Object(_)) if !is_choice(schema) => {
                self.object(schema, json, true)
            }
            _ => self.value(schema, json),
        }
    }

    pub(super) fn value(&mut self, schema: &Schema, json: &Json) -> Converted<Value> {
        match (&schema.kind, json) {
            (_, Json::Null) if schema.is_optional => Ok(Value::Null),
            (_, Json::Null) if !schema.default.is_null() => Ok(schema.default.clone()),
            (_, Json::Null) => {
                self.has_missed_a_value = true;
                Err(DataError::new("a required value is null or missing"))
            }
            (Type::Struct(_), _) if is_choice(schema) => self.alternative(schema, json),
            (Type::Struct(_), Json::Object(_)) => self.object(schema, json, false),
            (Type::Array(items), Json::Array(elements)) => {
                let elements = elements.iter().enumerate();
                let elements = elements.map(|(index, it)| self.part(index, items, it));
                elements.collect::<Converted<_>>().map(Value::Array)
            }
            (Type::Map { values, .. }, Json::Object(members)) => {
                let entries = members.iter();
                let entries =
                    entries.map(|(key, it)| Ok((key.as_str().into(), self.part(key, values, it)?)));
                entries.collect::<Converted<_>>().map(Value::Map)
            }
            (Type::Map { keys, values }, Json::Array(entries)) => {
                let entries = entries.iter().enumerate().map(|(index, entry)| {
                    let before = self.extra.len();
                    let [key, value] = [("key", keys), ("value", values)].map(|(name, schema)| {
                        self.part(name, schema, entry.get(name).unwrap_or(&Json::Null))
                    });
                    self.extra.prefix(before, index);
                    Ok((key?, value?))
                });
                entries.collect::<Converted<_>>().map(Value::Map)
            }
            _ => {
                let value = scalar(schema, json)?;
                if is_rounded(&value, json) {
                    self.extra.keep(json.clone());
                }
                Ok(value)
            }
        }
    }

    fn part(&mut self, step: impl ToString, schema: &Schema, json: &Json) -> Converted<Value> {
        let before = self.extra.len();
        let value = self.value(schema, json);
        self.extra.prefix(before, step);
        value
    }

    fn object(&mut self, schema: &Schema, json: &Json, is_root: bool) -> Converted<Value> {
        let (mut values, mut known_count) = (Vec::with_capacity(schema.fields().len() + 1), 0);
        for Field { name, schema } in schema.fields() {
            let (before, member) = (self.extra.len(), json.get(name));
            known_count += usize::from(member.is_some());
            if member.is_none() && self.fills_gaps && !schema.default.is_null() {
                values.push(schema.default.clone());
                continue;
            }
            let can_be_null = || schema.is_optional && schema.default.is_null();
            values.push(match self.part(name, schema, member.unwrap_or(&Json::Null)) {
                Ok(value) => value,
                Err(_) if self.is_lenient && (is_root || can_be_null()) => {
                    self.extra.truncate(before);
                    self.extra.needs_optional_fields |= !can_be_null();
                    if let Some(member) = member.filter(|it| **it != Json::Null) {
                        self.extra.within(name, |extra| extra.keep(member.clone()));
                    }
                    Value::Null
                }
                Err(error) => return Err(error.in_field(name)),
            });
        }
        if known_count < json.members().len() {
            for (name, member) in json.members().iter().filter(|it| schema.field(&it.0).is_none()) {
                self.extra.within(name, |extra| extra.keep(member.clone()));
            }
        }
        Ok(Struct::new(schema.clone(), values).into())
    }

    /// The first that fits, among those that match the constants and know most of the properties.
    /// A float is the last choice for an integer or a string, as is a schema without a type.
    fn alternative(&mut self, choices: &Schema, json: &Json) -> Converted<Value> {
        let mut fields = Vec::from_iter(choices.fields().iter().enumerate());
        fields.sort_by_cached_key(|(_, Field { schema, .. })| {
            let is_inexact = matches!(schema.kind, Type::Float32 | Type::Float64)
                && !matches!(json, Json::Decimal(_))
                || schema.parameter_value(FREE_FORM) == Some("any");
            (contradicts(schema, json), unknown_properties(schema, json).count(), is_inexact)
        });
        let before = self.extra.len();
        for (index, field) in fields {
            let mut reader = Reader::strict(self.extra, self.fills_gaps);
            if let Ok(value) = reader.value(&field.schema, json) {
                let mut values = vec![Value::Null; index];
                values.push(value);
                return Ok(Struct::new(choices.clone(), values).into());
            }
            self.has_missed_a_value |= reader.has_missed_a_value;
            self.extra.truncate(before);
        }
        Err(mismatch())
    }
}

fn is_choice(schema: &Schema) -> bool {
    schema.name.as_deref() == Some(ONE_OF)
}

fn scalar(schema: &Schema, json: &Json) -> Converted<Value> {
    let digits = match json {
        Json::Integer(digits) | Json::Decimal(digits) => digits.as_str(),
        // JSON has no NaN or infinity.
        Json::Text(text) if ["NaN", "Infinity", "-Infinity"].contains(&text.as_str()) => text,
        _ => "",
    };
    match (&schema.kind, json) {
        (Type::Boolean, Json::Bool(is_true)) => Ok((*is_true).into()),
        (Type::String, _) => match (schema.parameter_value(FREE_FORM), json) {
            (None, Json::Text(text)) => Ok(text.as_str().into()),
            (Some("object"), Json::Object(_))
            | (Some("array"), Json::Array(_))
            | (Some("any"), _) => Ok(json.to_string().into()),
            _ => Err(mismatch()),
        },
        (Type::Float32, _) => digits.parse().map(Value::Float32).map_err(|_| mismatch()),
        (Type::Float64, _) => digits.parse().map(Value::Float64).map_err(|_| mismatch()),
        (Type::Bytes, Json::Text(text)) => {
            binary(schema, &BASE64_STANDARD.decode(text).map_err(DataError::new)?)
        }
        (Type::Bytes, _) => decimal(digits, decimal_scale(schema).map_err(|_| mismatch())?),
        (_, Json::Integer(_) | Json::Decimal(_)) => {
            let whole = || decimal(digits, 0).ok()?.to_string().parse().ok();
            integer(schema, digits.parse().ok().or_else(whole).ok_or_else(mismatch)?)
        }
        _ => Err(mismatch()),
    }
}

/// Whether a float, printed with its shortest digits, is another number than `json`.
fn is_rounded(value: &Value, json: &Json) -> bool {
    let (Value::Float64(float), Json::Integer(digits) | Json::Decimal(digits)) = (value, json)
    else {
        return false;
    };
    !is_exact_double(digits, *float)
}

fn unknown_properties<'a>(schema: &Schema, json: &'a Json) -> impl Iterator<Item = &'a String> {
    let is_object = matches!(schema.kind, Type::Struct(_));
    json.members()
        .iter()
        .map(|it| &it.0)
        .filter(move |name| is_object && schema.field(name).is_none())
}

fn contradicts(schema: &Schema, json: &Json) -> bool {
    let differs = |schema: &Schema, json: &Json| {
        schema.parameter_value(CONSTANT).is_some_and(|only| only != json.to_string())
    };
    let mut fields = schema.fields().iter();
    differs(schema, json)
        || fields.any(|it| json.get(&it.name).is_some_and(|own| differs(&it.schema, own)))
}

fn decimal(digits: &str, scale: i32) -> Converted<Value> {
    let is_near =
        |it: &BigDecimal| it.fractional_digit_count().abs_diff(scale.into()) <= SCALE_CHANGE_MAX;
    let number = digits.parse().ok().filter(is_near).ok_or_else(mismatch)?;
    let scaled = Some(number.with_scale(scale.into())).filter(|it| *it == number);
    scaled
        .map(Value::from)
        .ok_or_else(|| DataError::new(format!("a decimal exceeds its scale {scale}")))
}

pub(super) fn schemaless(json: &Json) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::Bool(is_true) => (*is_true).into(),
        Json::Text(text) => text.as_str().into(),
        Json::Integer(digits) => {
            digits.parse().map_or_else(|_| digits.parse::<BigDecimal>().ok().into(), Value::Int64)
        }
        Json::Decimal(digits) => {
            let float = digits.parse().ok().filter(|it| is_exact_double(digits, *it));
            float.map_or_else(|| digits.parse::<BigDecimal>().ok().into(), Value::Float64)
        }
        Json::Array(elements) => Value::Array(elements.iter().map(schemaless).collect()),
        Json::Object(members) => Value::Map(
            members.iter().map(|(key, it)| (key.as_str().into(), schemaless(it))).collect(),
        ),
    }
}
