//! Values, with one variant for each Java class that Connect's data model allows.

use bytes::Bytes;

use super::{BigDecimal, Schema, Text};

/// A value and, unless the data is schemaless, its schema.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SchemaAndValue {
    /// The schema.
    pub schema: Option<Schema>,
    /// The value.
    pub value: Value,
}

/// A value.
#[derive(Debug, Clone, Default, PartialEq)]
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
    /// Whether this is [`Self::Null`].
    pub const fn is_null(&self) -> bool {
        matches!(self, Self::Null)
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

    /// The value of a field, or its default in place of null. `None` if there is no such field.
    pub fn get(&self, name: &str) -> Option<&Value> {
        let index = self.schema.field_index(name)?;
        let value = &self.values[index];
        Some(if value.is_null() { &self.schema.fields()[index].schema.default } else { value })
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
