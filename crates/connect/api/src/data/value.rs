//! Values, with one variant for each Java class that Connect's data model allows.

use bytes::Bytes;

use super::{BigDecimal, Field, Nulls, Schema, Text};

/// A value and, unless the data is schemaless, its schema.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SchemaAndValue {
    /// The schema.
    pub schema: Option<Schema>,
    /// The value.
    pub value: Value,
}

/// A value. As in Java, NaN equals itself, so a schema with that default equals its copies.
#[derive(Debug, Clone, Default)]
#[expect(missing_docs, reason = "the names are the types")]
pub enum Value {
    #[default]
    Null,
    Int8(i8),
    Int16(i16),
    Int32(i32),
    Int64(i64),
    Float32(f32),
    Float64(f64),
    Boolean(bool),
    String(Text),
    Bytes(Bytes),
    Decimal(Box<BigDecimal>),
    /// A date, time or timestamp, in milliseconds since the epoch.
    Date(i64),
    /// As [`Self::Date`], with 1 to 999,999 further nanoseconds, which Java's `java.sql.Timestamp`
    /// also has. A format that stores milliseconds omits them.
    PreciseDate(i64, u32),
    Array(Vec<Self>),
    /// Entries with distinct keys, in the order in which they are written.
    Map(Vec<(Self, Self)>),
    Struct(Struct),
}

/// One value for each field of a schema.
#[derive(Debug, Clone, PartialEq)]
pub struct Struct {
    schema: Schema,
    values: Box<[Value]>,
}

impl SchemaAndValue {
    /// Null without a schema.
    pub const NULL: Self = Self { schema: None, value: Value::Null };

    /// A value with its schema.
    pub fn new(schema: Schema, value: impl Into<Value>) -> Self {
        Self { schema: Some(schema), value: value.into() }
    }

    /// A value without a schema.
    pub fn schemaless(value: impl Into<Value>) -> Self {
        Self { schema: None, value: value.into() }
    }
}

impl Value {
    /// A time or timestamp, from milliseconds and the nanoseconds within the last of them.
    pub const fn date(at_ms: i64, nanoseconds: u32) -> Self {
        if nanoseconds == 0 { Self::Date(at_ms) } else { Self::PreciseDate(at_ms, nanoseconds) }
    }

    /// The inverse of [`Self::date`].
    pub const fn as_date(&self) -> Option<(i64, u32)> {
        match *self {
            Self::Date(at_ms) => Some((at_ms, 0)),
            Self::PreciseDate(at_ms, nanoseconds) => Some((at_ms, nanoseconds)),
            _ => None,
        }
    }

    /// Whether this is [`Self::Null`].
    pub const fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    /// An integer of any width.
    pub fn as_i64(&self) -> Option<i64> {
        match *self {
            Self::Int8(value) => Some(value.into()),
            Self::Int16(value) => Some(value.into()),
            Self::Int32(value) => Some(value.into()),
            Self::Int64(value) => Some(value),
            _ => None,
        }
    }

    /// A floating-point number of either width.
    pub fn as_f64(&self) -> Option<f64> {
        match *self {
            Self::Float32(value) => Some(value.into()),
            Self::Float64(value) => Some(value),
            _ => None,
        }
    }

    /// The text of a string.
    pub fn as_str(&self) -> Option<&str> {
        if let Self::String(value) = self { Some(value) } else { None }
    }

    /// The value of a boolean.
    pub fn as_bool(&self) -> Option<bool> {
        if let Self::Boolean(value) = self { Some(*value) } else { None }
    }

    /// The content of a byte array.
    pub fn as_bytes(&self) -> Option<&Bytes> {
        if let Self::Bytes(value) = self { Some(value) } else { None }
    }

    /// The elements of an array.
    pub fn as_array(&self) -> Option<&[Self]> {
        if let Self::Array(value) = self { Some(value) } else { None }
    }

    /// The entries of a map.
    pub fn as_map(&self) -> Option<&[(Self, Self)]> {
        if let Self::Map(value) = self { Some(value) } else { None }
    }

    /// The struct, if this is one.
    pub fn as_struct(&self) -> Option<&Struct> {
        if let Self::Struct(value) = self { Some(value) } else { None }
    }

    /// A field of a struct, as [`Struct::get`], or an entry of a map.
    pub fn get(&self, name: &str) -> Option<&Self> {
        if let Self::Struct(fields) = self {
            return fields.get(name);
        }
        self.as_map()?.iter().find(|entry| entry.0.as_str() == Some(name)).map(|entry| &entry.1)
    }

    /// This value, or the default of `schema` in place of a null that it does not allow.
    pub fn or_default<'a>(&'a self, schema: &'a Schema) -> &'a Self {
        Nulls::KeptIfOptional.resolve(schema, self)
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Null, Self::Null) => true,
            (Self::Int8(left), Self::Int8(right)) => left == right,
            (Self::Int16(left), Self::Int16(right)) => left == right,
            (Self::Int32(left), Self::Int32(right)) => left == right,
            (Self::Int64(left), Self::Int64(right)) => left == right,
            (Self::Float32(left), Self::Float32(right)) => {
                left == right || left.is_nan() && right.is_nan()
            }
            (Self::Float64(left), Self::Float64(right)) => {
                left == right || left.is_nan() && right.is_nan()
            }
            (Self::Boolean(left), Self::Boolean(right)) => left == right,
            (Self::String(left), Self::String(right)) => left == right,
            (Self::Bytes(left), Self::Bytes(right)) => left == right,
            (Self::Decimal(left), Self::Decimal(right)) => left == right,
            (Self::Date(left), Self::Date(right)) => left == right,
            (Self::PreciseDate(..), _) => self.as_date() == other.as_date(),
            (Self::Array(left), Self::Array(right)) => left == right,
            (Self::Map(left), Self::Map(right)) => left == right,
            (Self::Struct(left), Self::Struct(right)) => left == right,
            _ => false,
        }
    }
}

impl Struct {
    /// A struct with `values` in the order of the fields; the remaining fields are null. The types
    /// are checked when the struct is converted.
    pub fn new(schema: Schema, mut values: Vec<Value>) -> Self {
        values.resize(schema.fields().len(), Value::Null);
        Self { schema, values: values.into() }
    }

    /// The values in the order of the fields, without defaults.
    pub fn into_values(self) -> Vec<Value> {
        self.values.into()
    }

    /// The schema.
    pub const fn schema(&self) -> &Schema {
        &self.schema
    }

    /// The values in the order of the fields, without defaults.
    pub fn values(&self) -> &[Value] {
        &self.values
    }

    /// The fields with their values, without defaults.
    pub fn iter(&self) -> impl Iterator<Item = (&Field, &Value)> {
        self.schema.fields().iter().zip(&self.values)
    }

    /// The value of a field, as [`Value::or_default`]. `None` if there is no such field.
    pub fn get(&self, name: &str) -> Option<&Value> {
        let index = self.schema.field_index(name)?;
        Some(self.values[index].or_default(&self.schema.fields()[index].schema))
    }
}

macro_rules! value_from {
    ($($source:ty => $variant:ident),*) => {$(
        impl From<$source> for Value {
            fn from(value: $source) -> Self {
                Self::$variant(value.into())
            }
        }
    )*};
}

value_from!(i8 => Int8, i16 => Int16, i32 => Int32, i64 => Int64, f32 => Float32, f64 => Float64);
value_from!(bool => Boolean, Text => String, String => String, &str => String, Bytes => Bytes);
value_from!(BigDecimal => Decimal, Struct => Struct);

impl<T: Into<Self>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}
