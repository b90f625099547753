//! Values as SQL constants.
//!
//! Invariant: all text of a value passes through the quoting in [`Literals::write`].

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::{self, Write};

use connect_api::data::logical::decimal_text;
use connect_api::data::{Nulls, Schema, SchemaAndValue, Type, Value};
use connect_api::{ConfigMap, Error, Result};
use connect_plugins::JsonConverter;
use connect_postgres::quote_literal;
use java::calendar::MS_PER_DAY;
use jiff::tz::TimeZone;

use super::types::{ColumnType, Family, FieldType, is_plain_number};
use super::{debezium, temporal};

/// Writes constants.
pub(crate) struct Literals {
    /// `db.timezone`
    pub(crate) time_zone: TimeZone,
    pub(crate) nulls: Nulls,
}

/// The types on both sides of a value.
#[derive(Clone, Copy)]
pub(super) struct Conversion<'a> {
    pub(super) schema: &'a Schema,
    pub(super) field: FieldType,
    pub(super) column: ColumnType,
}

impl Literals {
    pub(super) fn write(
        &self,
        out: &mut String,
        value: &Value,
        types: Conversion<'_>,
    ) -> Result<()> {
        if value.is_null() {
            out.push_str("NULL");
            return Ok(());
        }
        // The server would read the digits as text: 120000 milliseconds as noon.
        if types.column.family == Family::Temporal && is_plain_number(types.schema) {
            let remedy = "convert the field with the transform TimestampConverter, and set its \
                          unix.precision to the number's unit";
            return Err(Error::data(format!("a plain number is not a date or time; {remedy}")));
        }
        out.push('\'');
        let start = out.len();
        let written = self.write_text(out, value, types);
        written.map_err(|_| Error::data("the value does not match its schema"))?;
        let text = &out[start..];
        if !text.bytes().any(|byte| matches!(byte, b'\'' | b'\\' | 0)) {
            out.push('\'');
        } else if text.contains('\0') {
            return Err(Error::data("PostgreSQL cannot store the character NUL in text"));
        } else {
            let quoted = quote_literal(text);
            out.replace_range(start - 1.., &quoted);
        }
        Ok(())
    }

    fn write_text(&self, out: &mut String, value: &Value, types: Conversion<'_>) -> fmt::Result {
        let family = types.column.family;
        match (value, types.field) {
            (Value::Null, _) => out.write_str("NULL"),
            (Value::Int8(number), _) => write!(out, "{number}"),
            (Value::Int16(number), _) => write!(out, "{number}"),
            (Value::Int32(day), FieldType::Date) if !family.is_number() => {
                temporal::write_date(out, (*day).into())
            }
            (Value::Int32(number), _) => write_integer(out, (*number).into(), types),
            (Value::Int64(number), _) => write_integer(out, *number, types),
            (Value::Float32(number), _) => write!(out, "{number}"),
            (Value::Float64(number), _) => write!(out, "{number}"),
            (Value::Decimal(number), _) => write_decimal(out, &decimal_text(number), family),
            (Value::Boolean(flag), _) if family == Family::Bits || family.is_number() => {
                write!(out, "{}", u8::from(*flag))
            }
            (Value::Boolean(flag), _) => write!(out, "{flag}"),
            (Value::Date(ms), FieldType::Date) => {
                temporal::write_date(out, ms.div_euclid(MS_PER_DAY))
            }
            (Value::Date(ms), FieldType::Time { .. }) => temporal::write_time(out, *ms, 1000),
            (Value::Date(ms), _) => temporal::write_timestamp(out, *ms, 1000, &self.time_zone),
            (&Value::PreciseDate(ms, nanoseconds), FieldType::Time { .. }) => {
                let units = ms.saturating_mul(1_000_000).saturating_add(nanoseconds.into());
                temporal::write_time(out, units, 1_000_000_000)
            }
            (&Value::PreciseDate(ms, nanoseconds), _) => {
                let fraction = ms.rem_euclid(1000) * 1_000_000 + i64::from(nanoseconds);
                temporal::write_moment(
                    out,
                    ms.div_euclid(1000),
                    fraction,
                    1_000_000_000,
                    &self.time_zone,
                )
            }
            (Value::String(text), FieldType::Iso(_)) => temporal::write_iso(out, text),
            (Value::String(text), _) if family == Family::Hstore => write_hstore(out, text),
            (Value::String(text), _) => out.write_str(text),
            (Value::Bytes(bytes), FieldType::Bits { length }) if family != Family::Bytes => {
                out.write_str(&debezium::bits(bytes, length))
            }
            (Value::Bytes(bytes), _) if let Some(text) = debezium::unknown_text(bytes, family) => {
                out.write_str(text)
            }
            (Value::Bytes(bytes), _) => write_hex(out, "\\x", bytes),
            (Value::Array(items), _) if types.column.is_array => {
                self.write_array(out, items, types)
            }
            _ => self.write_composite(out, value, types),
        }
    }

    /// Writes a struct, a map, or an array for a column that is not one.
    fn write_composite(
        &self,
        out: &mut String,
        value: &Value,
        types: Conversion<'_>,
    ) -> fmt::Result {
        let family = types.column.family;
        match (value, types.field) {
            (Value::Struct(_), FieldType::VariableScaleDecimal) => write_decimal(
                out,
                &debezium::variable_scale_decimal(value).ok_or(fmt::Error)?,
                family,
            ),
            (Value::Struct(_), _)
                if family == Family::Shape
                    && let Some(text) = debezium::shape(value) =>
            {
                out.write_str(&text)
            }
            (Value::Struct(_), FieldType::Point) => {
                out.write_str(&debezium::point(value).ok_or(fmt::Error)?)
            }
            (Value::Struct(_), FieldType::Geometry) => {
                let srid = value.get("srid").and_then(Value::as_i64);
                let prefix = srid.map(|srid| format!("SRID={srid};")).unwrap_or_default();
                write_hex(
                    out,
                    &prefix,
                    value.get("wkb").and_then(Value::as_bytes).ok_or(fmt::Error)?,
                )
            }
            _ => {
                let json = json(value, types.schema, self.nulls).ok_or(fmt::Error)?;
                if family == Family::Hstore {
                    write_hstore(out, &json)
                } else {
                    out.write_str(&json)
                }
            }
        }
    }

    fn write_array(&self, out: &mut String, items: &[Value], types: Conversion<'_>) -> fmt::Result {
        let Type::Array(schema) = &types.schema.kind else { return Err(fmt::Error) };
        let types = Conversion { schema, ..types };
        let mut element = String::new();
        out.push('{');
        for (index, item) in items.iter().enumerate() {
            out.push_str(if index > 0 { "," } else { "" });
            if matches!(item, Value::Null | Value::Array(_)) {
                self.write_text(out, item, types)?;
            } else {
                element.clear();
                self.write_text(&mut element, item, types)?;
                write_element(out, &element);
            }
        }
        out.write_char('}')
    }
}

/// A numeric column receives the bare number, as in a table that Java's connector has created.
fn write_integer(out: &mut String, number: i64, types: Conversion<'_>) -> fmt::Result {
    match types.field {
        _ if types.column.family.is_number() => write!(out, "{number}"),
        FieldType::Time { units_per_second } => temporal::write_time(out, number, units_per_second),
        // Debezium encodes a local time as if it were UTC.
        FieldType::Timestamp { units_per_second } => {
            temporal::write_timestamp(out, number, units_per_second, &TimeZone::UTC)
        }
        FieldType::MicroDuration => temporal::write_time(out, number, 1_000_000),
        _ => write!(out, "{number}"),
    }
}

/// An integer column rejects `1.00` and `0E-10`. Any other fraction stays an error.
fn write_decimal(out: &mut String, text: &str, family: Family) -> fmt::Result {
    out.write_str(match family {
        Family::Integer if text.starts_with("0E") => "0",
        Family::Integer => text.trim_end_matches('0').strip_suffix('.').unwrap_or(text),
        _ => text,
    })
}

fn write_hex(out: &mut String, prefix: &str, bytes: &[u8]) -> fmt::Result {
    out.write_str(prefix)?;
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 0x0f]);
    out.extend(digits.map(|digit| char::from(b"0123456789abcdef"[usize::from(digit)])));
    Ok(())
}

/// Converts a JSON object of strings. Other text is left to the server.
fn write_hstore(out: &mut String, text: &str) -> fmt::Result {
    let Ok(entries) = serde_json::from_str::<BTreeMap<String, Option<String>>>(text) else {
        return out.write_str(text);
    };
    for (index, (key, value)) in entries.iter().enumerate() {
        out.push_str(if index > 0 { "," } else { "" });
        write_element(out, key);
        out.push_str("=>");
        match value {
            Some(value) => write_element(out, value),
            None => out.push_str("NULL"),
        }
    }
    Ok(())
}

/// Quotes an element of an array or an `hstore`.
fn write_element(out: &mut String, text: &str) {
    out.push('"');
    for character in text.chars() {
        if matches!(character, '"' | '\\') {
            out.push('\\');
        }
        out.push(character);
    }
    out.push('"');
}

fn json(value: &Value, schema: &Schema, nulls: Nulls) -> Option<String> {
    thread_local! {
        /// In the order of the variants of `Nulls`.
        static CONVERTERS: RefCell<[JsonConverter; 3]> =
            [None, Some("true"), Some("false")].map(converter).into();
    }
    let (data, mut json) = (SchemaAndValue::new(schema.clone(), value.clone()), Vec::new());
    let index = nulls as usize;
    CONVERTERS.with_borrow_mut(|converters| converters[index].write(&data, &mut json)).ok()?;
    String::from_utf8(json).ok()
}

fn converter(replaces_null: Option<&str>) -> JsonConverter {
    let config = [("schemas.enable", "false"), ("decimal.format", "NUMERIC")].into_iter();
    let config = config.chain(replaces_null.map(|it| ("replace.null.with.default", it)));
    JsonConverter::new(&ConfigMap::from_iter(config)).expect("the keys are valid")
}

#[cfg(test)]
mod tests {
    use connect_api::data::{Field, Struct};

    use super::*;

    #[test]
    fn a_nested_null_becomes_its_default_only_if_that_is_configured() {
        let field = Schema::builder(Type::Int32).optional().default_value(7).build();
        let schema = Schema::builder(Type::Struct(vec![Field::new("n", field)])).build();
        let value = Struct::new(schema.clone(), vec![Value::Null]).into();
        assert_eq!(json(&value, &schema, Nulls::Replaced).unwrap(), r#"{"n":7}"#);
        assert_eq!(json(&value, &schema, Nulls::KeptIfOptional).unwrap(), r#"{"n":null}"#);
    }
}
