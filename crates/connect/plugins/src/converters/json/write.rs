//! Serialization of values to the bytes that Jackson writes, without an intermediate tree.

use base64::prelude::{BASE64_STANDARD, Engine};
use connect_api::data::{BigDecimal, LogicalType, Nulls, Schema, Struct, Type, Value, logical};
use connect_api::{Error, Result};

use super::escapes::plain_prefix_size;
use crate::exception;

#[derive(Clone, Copy)]
pub(super) struct Writer {
    pub(super) nulls: Nulls,
    pub(super) has_numeric_decimals: bool,
}

impl Writer {
    pub(super) fn value(
        self,
        schema: Option<&Schema>,
        value: &Value,
        out: &mut Vec<u8>,
    ) -> Result<()> {
        match self.checked(schema, value)? {
            Value::Array(items) => self.array(schema, items, out),
            Value::Map(entries) => self.map(schema, entries, out),
            Value::Struct(fields) => self.fields(schema, fields, out),
            value => self.scalar(schema, value, out),
        }
    }

    /// The value or the default that replaces it, if it has the type of the schema.
    fn checked<'a>(self, schema: Option<&'a Schema>, value: &'a Value) -> Result<&'a Value> {
        let Some(schema) = schema else { return Ok(value) };
        match self.nulls.resolve(schema, value) {
            Value::Null if !schema.is_optional => Err(Error::data(
                "Conversion error: null value for field that is required and has no default value",
            )),
            value if value.is_null() || schema.is_type_of(value) => Ok(value),
            value => {
                let kind =
                    schema.logical_type().map_or(schema.kind.to_string(), |it| format!("{it:?}"));
                Err(Error::data(format!("Invalid type for {kind}: class {}", value.java_class())))
            }
        }
    }

    fn scalar(self, schema: Option<&Schema>, value: &Value, out: &mut Vec<u8>) -> Result<()> {
        match (value, schema) {
            (Value::Null, _) => out.extend_from_slice(b"null"),
            (Value::Boolean(value), _) => boolean(*value, out),
            (Value::Int8(number), _) => integer(*number, out),
            (Value::Int16(number), _) => integer(*number, out),
            (Value::Int32(number), _) => integer(*number, out),
            (Value::Int64(number), _) => integer(*number, out),
            (Value::Float32(_) | Value::Float64(_), _) => float(value, out),
            (Value::String(text), _) => string(text, out),
            (Value::Bytes(bytes), _) => binary(bytes, out),
            (Value::Decimal(decimal), Some(schema)) => self.decimal(schema, decimal, out)?,
            (Value::Decimal(decimal), None) => {
                out.extend_from_slice(logical::decimal_text(decimal).as_bytes());
            }
            (Value::Date(at_ms) | Value::PreciseDate(at_ms, _), Some(schema)) => {
                match schema.logical_type() {
                    Some(LogicalType::Date) => integer(logical::days(*at_ms)?, out),
                    Some(LogicalType::Time) => integer(logical::time_of_day_ms(*at_ms)?, out),
                    _ => integer(*at_ms, out),
                }
            }
            _ => {
                let class = value.java_class();
                return Err(Error::data(format!(
                    "Java class class {class} does not have corresponding schema type."
                )));
            }
        }
        Ok(())
    }

    fn decimal(self, schema: &Schema, decimal: &BigDecimal, out: &mut Vec<u8>) -> Result<()> {
        if self.has_numeric_decimals {
            out.extend_from_slice(logical::decimal_text(decimal).as_bytes());
            return Ok(());
        }
        let expected = logical::decimal_scale(schema).map_err(|error| {
            if schema.parameters.is_empty() {
                error.with_class(exception::NULL_POINTER)
            } else {
                error
            }
        })?;
        let scale = decimal.fractional_digit_count();
        if scale != i64::from(expected) {
            return Err(Error::data(format!(
                "Decimal value has mismatching scale for given Decimal schema. Schema has scale \
                 {expected}, value has scale {scale}."
            )));
        }
        binary(&logical::decimal_to_bytes(decimal), out);
        Ok(())
    }

    fn array(self, schema: Option<&Schema>, items: &[Value], out: &mut Vec<u8>) -> Result<()> {
        let schema = match schema.map(|schema| &schema.kind) {
            Some(Type::Array(schema)) => Some(schema),
            _ => None,
        };
        join(*b"[]", items, out, |item, out| self.value(schema, item, out))
    }

    /// An object if the keys are strings, and otherwise an array of pairs.
    fn map(
        self,
        schema: Option<&Schema>,
        entries: &[(Value, Value)],
        out: &mut Vec<u8>,
    ) -> Result<()> {
        let (keys, values, is_object) = match schema.map(|schema| &schema.kind) {
            Some(Type::Map { keys, values }) => {
                (Some(keys), Some(values), keys.kind == Type::String)
            }
            _ => (None, None, entries.iter().all(|entry| entry.0.as_str().is_some())),
        };
        if is_object {
            return join(*b"{}", entries, out, |(key, value), out| {
                name(self.checked(keys, key)?.as_str().unwrap_or("null"), out);
                self.value(values, value, out)
            });
        }
        join(*b"[]", entries, out, |(key, value), out| {
            join(*b"[]", [(keys, key), (values, value)], out, |it, out| self.value(it.0, it.1, out))
        })
    }

    fn fields(self, schema: Option<&Schema>, fields: &Struct, out: &mut Vec<u8>) -> Result<()> {
        // The schema of a default cannot contain that default.
        let is_default = |it: &Schema| it.default.as_struct() == Some(fields);
        if schema != Some(fields.schema()) && !schema.is_some_and(is_default) {
            return Err(Error::data("Mismatching schema."));
        }
        join(*b"{}", fields.iter(), out, |(field, value), out| {
            name(&field.name, out);
            self.value(Some(&field.schema), value, out)
        })
    }
}

pub(super) fn join<T>(
    [open, close]: [u8; 2],
    items: impl IntoIterator<Item = T>,
    out: &mut Vec<u8>,
    write: impl Fn(T, &mut Vec<u8>) -> Result<()>,
) -> Result<()> {
    out.push(open);
    for (index, item) in items.into_iter().enumerate() {
        if index > 0 {
            out.push(b',');
        }
        write(item, out)?;
    }
    out.push(close);
    Ok(())
}

pub(super) fn name(name: &str, out: &mut Vec<u8>) {
    string(name, out);
    out.push(b':');
}

/// Jackson escapes a character beyond U+FFFF, whose first byte is at least 0xf0, as two surrogates.
pub(super) fn string(mut text: &str, out: &mut Vec<u8>) {
    out.push(b'"');
    loop {
        let size = plain_prefix_size(text.as_bytes(), |byte| !(b' '..0xf0).contains(&byte));
        out.extend_from_slice(&text.as_bytes()[..size]);
        let Some(special) = text[size..].chars().next() else { break };
        text = &text[size + special.len_utf8()..];
        if let Some(index) = "\"\\\n\r\t\x08\x0c".find(special) {
            out.extend_from_slice(&[b'\\', b"\"\\nrtbf"[index]]);
            continue;
        }
        for unit in special.encode_utf16(&mut [0; 2]) {
            out.extend_from_slice(b"\\u");
            out.extend(
                [12, 8, 4, 0]
                    .map(|shift| b"0123456789ABCDEF"[usize::from(*unit >> shift & 0xf_u16)]),
            );
        }
    }
    out.push(b'"');
}

pub(super) fn boolean(value: bool, out: &mut Vec<u8>) {
    out.extend_from_slice(if value { b"true" } else { b"false" });
}

pub(super) fn integer(number: impl itoa::Integer, out: &mut Vec<u8>) {
    out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
}

fn float(value: &Value, out: &mut Vec<u8>) {
    match value {
        // Java writes no exponent in this range, so the faster formatter gives the same text.
        Value::Float64(number) if *number == 0.0 || (1e-3..1e7).contains(&number.abs()) => {
            serde_json::to_writer(out, number).expect("a vector accepts any write");
        }
        _ if value.as_f64().is_some_and(f64::is_finite) => {
            out.extend_from_slice(value.to_string().as_bytes())
        }
        _ => string(&value.to_string(), out),
    }
}

fn binary(bytes: &[u8], out: &mut Vec<u8>) {
    let (start, size) = (out.len() + 1, bytes.len().div_ceil(3) * 4);
    out.resize(start + size + 1, b'"');
    BASE64_STANDARD.encode_slice(bytes, &mut out[start..start + size]).expect("the size is exact");
}
