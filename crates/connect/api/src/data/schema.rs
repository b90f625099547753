//! Schemas, and the logical types that Connect defines.

use std::ops::Deref;
use std::sync::{Arc, LazyLock};

use super::{Text, Value};

/// An immutable schema, whose properties are those of its [`SchemaBuilder`]. Cloning is cheap, and
/// so is comparing clones: create a schema once, not for each record.
#[derive(Debug, Clone)]
pub struct Schema(Arc<SchemaBuilder>);

/// The properties of a schema.
#[derive(Debug, Clone, PartialEq)]
pub struct SchemaBuilder {
    /// The physical type.
    pub kind: Type,
    /// Whether the value may be null.
    pub is_optional: bool,
    /// The default value, or null for none.
    pub default: Value,
    /// The name of a struct or of a logical type.
    pub name: Option<Text>,
    /// The version.
    pub version: Option<i32>,
    /// The documentation.
    pub doc: Option<Text>,
    /// Parameters in the order of insertion, such as the `scale` of a decimal.
    pub parameters: Vec<(Text, Text)>,
}

/// The physical type of a schema.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "the names are the types")]
pub enum Type {
    Int8,
    Int16,
    Int32,
    Int64,
    Float32,
    Float64,
    Boolean,
    String,
    Bytes,
    Array(Schema),
    Map { keys: Schema, values: Schema },
    Struct(Vec<Field>),
}

/// A logical type that Connect defines, identified by the name of a schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are the types")]
pub enum LogicalType {
    Decimal,
    Date,
    Time,
    Timestamp,
}

/// A field of a struct.
#[derive(Debug, Clone, PartialEq)]
pub struct Field {
    /// The name, unique in the struct.
    pub name: Text,
    /// The schema.
    pub schema: Schema,
}

impl Schema {
    /// The name of the logical type of [`Value::Decimal`].
    pub const DECIMAL: &str = "org.apache.kafka.connect.data.Decimal";
    /// The name of the logical type of a [`Value::Date`] at midnight.
    pub const DATE: &str = "org.apache.kafka.connect.data.Date";
    /// The name of the logical type of a [`Value::Date`] on the first day of 1970.
    pub const TIME: &str = "org.apache.kafka.connect.data.Time";
    /// The name of the logical type of any [`Value::Date`].
    pub const TIMESTAMP: &str = "org.apache.kafka.connect.data.Timestamp";

    /// Starts a required schema without a name.
    pub const fn builder(kind: Type) -> SchemaBuilder {
        SchemaBuilder {
            kind,
            is_optional: false,
            default: Value::Null,
            name: None,
            version: None,
            doc: None,
            parameters: Vec::new(),
        }
    }

    /// A required schema without a name. All calls share one schema for each primitive type.
    pub fn required(kind: Type) -> Self {
        Self::shared(kind, false)
    }

    /// As [`Self::required`], but allowing null.
    pub fn optional(kind: Type) -> Self {
        Self::shared(kind, true)
    }

    fn shared(kind: Type, is_optional: bool) -> Self {
        fn build(kind: Type, is_optional: bool) -> Schema {
            SchemaBuilder { is_optional, ..Schema::builder(kind) }.build()
        }
        static PRIMITIVES: LazyLock<[[Schema; 9]; 2]> = LazyLock::new(|| {
            use Type::{Boolean, Bytes, Float32, Float64, Int8, Int16, Int32, Int64, String};
            let kinds = [String, Int64, Int32, Boolean, Float64, Bytes, Int16, Int8, Float32];
            [false, true].map(|is_optional| kinds.clone().map(|kind| build(kind, is_optional)))
        });
        let shared = PRIMITIVES[usize::from(is_optional)].iter().find(|it| it.kind == kind);
        shared.cloned().unwrap_or_else(|| build(kind, is_optional))
    }

    /// Starts a schema for decimals with `scale` digits after the point.
    pub fn decimal(scale: i32) -> SchemaBuilder {
        let builder = Self::builder(Type::Bytes).name(Self::DECIMAL).version(1);
        builder.parameter("scale", scale.to_string())
    }

    /// Starts a schema for dates.
    pub fn date() -> SchemaBuilder {
        Self::builder(Type::Int32).name(Self::DATE).version(1)
    }

    /// Starts a schema for times of day.
    pub fn time() -> SchemaBuilder {
        Self::builder(Type::Int32).name(Self::TIME).version(1)
    }

    /// Starts a schema for timestamps.
    pub fn timestamp() -> SchemaBuilder {
        Self::builder(Type::Int64).name(Self::TIMESTAMP).version(1)
    }

    /// A copy of the properties, for a derived schema.
    pub fn to_builder(&self) -> SchemaBuilder {
        (*self.0).clone()
    }

    /// The fields of a struct; none for other types.
    pub fn fields(&self) -> &[Field] {
        if let Type::Struct(fields) = &self.kind { fields } else { &[] }
    }

    /// The logical type, if the name is one of Connect's.
    pub fn logical_type(&self) -> Option<LogicalType> {
        match self.name.as_deref()? {
            Self::DECIMAL => Some(LogicalType::Decimal),
            Self::DATE => Some(LogicalType::Date),
            Self::TIME => Some(LogicalType::Time),
            Self::TIMESTAMP => Some(LogicalType::Timestamp),
            _ => None,
        }
    }

    /// The value of a parameter.
    pub fn parameter_value(&self, name: &str) -> Option<&str> {
        self.parameters.iter().find(|parameter| parameter.0 == name).map(|parameter| &*parameter.1)
    }

    /// The field with this name.
    pub fn field(&self, name: &str) -> Option<&Field> {
        self.fields().iter().find(|field| field.name == name)
    }

    /// The position of a field.
    pub fn field_index(&self, name: &str) -> Option<usize> {
        self.fields().iter().position(|field| field.name == name)
    }
}

impl Deref for Schema {
    type Target = SchemaBuilder;

    fn deref(&self) -> &SchemaBuilder {
        &self.0
    }
}

impl PartialEq for Schema {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || self.0 == other.0
    }
}

impl SchemaBuilder {
    /// Allows null.
    #[must_use]
    pub fn optional(self) -> Self {
        Self { is_optional: true, ..self }
    }

    /// Sets the default value.
    #[must_use]
    pub fn default_value(self, value: impl Into<Value>) -> Self {
        Self { default: value.into(), ..self }
    }

    /// Sets the name.
    #[must_use]
    pub fn name(self, name: impl Into<Text>) -> Self {
        Self { name: Some(name.into()), ..self }
    }

    /// Sets the version.
    #[must_use]
    pub fn version(self, version: i32) -> Self {
        Self { version: Some(version), ..self }
    }

    /// Sets the documentation.
    #[must_use]
    pub fn doc(self, doc: impl Into<Text>) -> Self {
        Self { doc: Some(doc.into()), ..self }
    }

    /// Sets a parameter.
    #[must_use]
    pub fn parameter(mut self, name: impl Into<Text>, value: impl Into<Text>) -> Self {
        let (name, value) = (name.into(), value.into());
        match self.parameters.iter_mut().find(|parameter| parameter.0 == name) {
            Some(parameter) => parameter.1 = value,
            None => self.parameters.push((name, value)),
        }
        self
    }

    /// Finishes the schema.
    pub fn build(self) -> Schema {
        Schema(Arc::new(self))
    }
}

impl Field {
    /// A field.
    pub fn new(name: impl Into<Text>, schema: Schema) -> Self {
        Self { name: name.into(), schema }
    }
}
