//! Values and schemas as Java's `toString` prints them in a JVM whose time zone is UTC.
//!
//! Java prints a byte array as `[B@` and a random number. Here the number is a hash of the bytes.

use std::fmt::{Display, Formatter, Result};

use java::number as java_number;

use super::{Schema, Struct, Type, Value, logical};

impl Value {
    /// The name of the value's class in Java, for error messages.
    pub const fn java_class(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Int8(_) => "java.lang.Byte",
            Self::Int16(_) => "java.lang.Short",
            Self::Int32(_) => "java.lang.Integer",
            Self::Int64(_) => "java.lang.Long",
            Self::Float32(_) => "java.lang.Float",
            Self::Float64(_) => "java.lang.Double",
            Self::Boolean(_) => "java.lang.Boolean",
            Self::String(_) => "java.lang.String",
            Self::Bytes(_) => "[B",
            Self::Decimal(_) => "java.math.BigDecimal",
            Self::Date(_) | Self::PreciseDate(..) => "java.util.Date",
            Self::Array(_) => "java.util.ArrayList",
            Self::Map(_) => "java.util.HashMap",
            Self::Struct(_) => "org.apache.kafka.connect.data.Struct",
        }
    }
}

impl Display for Value {
    fn fmt(&self, out: &mut Formatter<'_>) -> Result {
        match self {
            Self::Null => out.write_str("null"),
            Self::Int8(number) => number.fmt(out),
            Self::Int16(number) => number.fmt(out),
            Self::Int32(number) => number.fmt(out),
            Self::Int64(number) => number.fmt(out),
            Self::Float32(number) => out.write_str(&java_number::float(*number)),
            Self::Float64(number) => out.write_str(&java_number::double(*number)),
            Self::Boolean(value) => value.fmt(out),
            Self::String(text) => out.write_str(text),
            Self::Bytes(_) => write!(out, "[B@{:x}", self.hash_code() & i32::MAX),
            Self::Decimal(decimal) => out.write_str(&logical::decimal_text(decimal)),
            Self::Date(at_ms) | Self::PreciseDate(at_ms, _) => {
                out.write_str(&java::date_to_string(*at_ms))
            }
            Self::Array(items) => join(out, ["[", ", ", "]"], items, Self::fmt),
            Self::Map(entries) => join(out, ["{", ", ", "}"], entries, |(key, value), out| {
                write!(out, "{key}={value}")
            }),
            Self::Struct(fields) => fields.fmt(out),
        }
    }
}

impl Display for Struct {
    fn fmt(&self, out: &mut Formatter<'_>) -> Result {
        let fields = self.iter().filter(|(_, value)| !value.is_null());
        join(out, ["Struct{", ",", "}"], fields, |(field, value), out| {
            write!(out, "{}={value}", field.name)
        })
    }
}

impl Display for Schema {
    fn fmt(&self, out: &mut Formatter<'_>) -> Result {
        match &self.name {
            Some(name) => write!(out, "Schema{{{name}:{}}}", self.kind),
            None => write!(out, "Schema{{{}}}", self.kind),
        }
    }
}

impl Display for Type {
    fn fmt(&self, out: &mut Formatter<'_>) -> Result {
        out.write_str(match self {
            Self::Int8 => "INT8",
            Self::Int16 => "INT16",
            Self::Int32 => "INT32",
            Self::Int64 => "INT64",
            Self::Float32 => "FLOAT32",
            Self::Float64 => "FLOAT64",
            Self::Boolean => "BOOLEAN",
            Self::String => "STRING",
            Self::Bytes => "BYTES",
            Self::Array(_) => "ARRAY",
            Self::Map { .. } => "MAP",
            Self::Struct(_) => "STRUCT",
        })
    }
}

fn join<T>(
    out: &mut Formatter<'_>,
    [open, separator, close]: [&str; 3],
    items: impl IntoIterator<Item = T>,
    write: impl Fn(T, &mut Formatter<'_>) -> Result,
) -> Result {
    out.write_str(open)?;
    for (index, item) in items.into_iter().enumerate() {
        if index > 0 {
            out.write_str(separator)?;
        }
        write(item, out)?;
    }
    out.write_str(close)
}
