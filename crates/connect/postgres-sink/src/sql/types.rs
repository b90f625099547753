//! The types of fields and of columns, as far as they decide the text of a value.

use connect_api::data::{Schema, Type};

use super::precision::Precision;

/// The logical type of a field, or of the elements of an array.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldType {
    Plain,
    /// A value whose usual text is valid input for this SQL type.
    Named(&'static str),
    Date,
    Time {
        units_per_second: i64,
    },
    Timestamp {
        units_per_second: i64,
    },
    /// ISO 8601 text for this SQL type.
    Iso(&'static str),
    MicroDuration,
    VariableScaleDecimal,
    Bits {
        length: Option<usize>,
    },
    Point,
    Geometry,
}

/// The type of an existing column.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct ColumnType {
    /// Of the elements, for an array.
    pub(super) family: Family,
    pub(super) is_array: bool,
    pub(super) precision: Precision,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Family {
    Integer,
    Fractional,
    Temporal,
    Bits,
    Bytes,
    /// An element of an array whose type is a domain over `bytea`.
    BytesDomain,
    Hstore,
    Text,
    /// A geometric type other than `point`.
    Shape,
    #[default]
    Other,
}

impl FieldType {
    pub(super) fn of(schema: &Schema) -> Self {
        if let Type::Array(elements) = &schema.kind {
            return Self::of(elements);
        }
        let time = |units_per_second| Self::Time { units_per_second };
        let timestamp = |units_per_second| Self::Timestamp { units_per_second };
        // A masked or truncated field keeps its name, but is no longer a value of that type.
        let is_masked =
            ["masked", "truncateLength"].iter().any(|it| schema.parameter_value(it).is_some());
        let is_text = is_masked && schema.kind == Type::String;
        match schema.name.as_deref().filter(|_| !is_text).unwrap_or_default() {
            Schema::DECIMAL => Self::Named("numeric"),
            Schema::DATE | "io.debezium.time.Date" => Self::Date,
            Schema::TIME | "io.debezium.time.Time" => time(1_000),
            "io.debezium.time.MicroTime" => time(1_000_000),
            "io.debezium.time.NanoTime" => time(1_000_000_000),
            Schema::TIMESTAMP | "io.debezium.time.Timestamp" => timestamp(1_000),
            "io.debezium.time.MicroTimestamp" => timestamp(1_000_000),
            "io.debezium.time.NanoTimestamp" => timestamp(1_000_000_000),
            "io.debezium.time.ZonedTimestamp" => Self::Iso("timestamptz"),
            "io.debezium.time.IsoTimestamp" => Self::Iso("timestamp"),
            "io.debezium.time.IsoDate" => Self::Iso("date"),
            "io.debezium.time.IsoTime" => Self::Named("time"),
            "io.debezium.time.ZonedTime" => Self::Named("timetz"),
            "io.debezium.time.Interval" => Self::Named("interval"),
            "io.debezium.time.MicroDuration" => Self::MicroDuration,
            "io.debezium.data.Uuid" => Self::Named("uuid"),
            "io.debezium.data.Json" => Self::Named("jsonb"),
            "io.debezium.data.Xml" => Self::Named("xml"),
            "io.debezium.data.VariableScaleDecimal" => Self::VariableScaleDecimal,
            "io.debezium.data.Bits" => Self::Bits {
                length: schema.parameter_value("length").and_then(|it| it.parse().ok()),
            },
            "io.debezium.data.geometry.Point" => Self::Point,
            "io.debezium.data.geometry.Geometry" | "io.debezium.data.geometry.Geography" => {
                Self::Geometry
            }
            _ => Self::Plain,
        }
    }
}

impl ColumnType {
    /// From the name in `pg_type`, where the name of an array begins with an underscore.
    pub(crate) fn named(name: &str, is_array: bool) -> Self {
        Self::with_modifier(name, is_array, -1)
    }

    /// `modifier` is `atttypmod`, or for `money` the digits of the currency's fraction.
    pub(crate) fn with_modifier(name: &str, is_array: bool, modifier: i32) -> Self {
        let name = name.trim_start_matches('_');
        let family = match name {
            "int2" | "int4" | "int8" => Family::Integer,
            "float4" | "float8" | "numeric" => Family::Fractional,
            "date" | "time" | "timetz" | "timestamp" | "timestamptz" | "interval" => {
                Family::Temporal
            }
            "bit" | "varbit" => Family::Bits,
            "bytea" => Family::Bytes,
            "bytea domain" => Family::BytesDomain,
            "hstore" => Family::Hstore,
            "text" | "varchar" | "bpchar" | "citext" | "tsvector" => Family::Text,
            "box" | "circle" | "line" | "lseg" | "path" | "polygon" => Family::Shape,
            _ => Family::Other,
        };
        Self { family, is_array, precision: Precision::of(name, modifier) }
    }
}

impl Family {
    pub(super) const fn is_number(self) -> bool {
        matches!(self, Self::Integer | Self::Fractional)
    }
}

/// The name in `pg_type` for a new column, or for its elements if it is an array.
pub(super) fn sql_type(schema: &Schema) -> &'static str {
    match FieldType::of(schema) {
        FieldType::Named(name) | FieldType::Iso(name) => name,
        FieldType::Date => "date",
        FieldType::Time { .. } => "time",
        FieldType::Timestamp { .. } => "timestamp",
        FieldType::MicroDuration => "interval",
        FieldType::VariableScaleDecimal => "numeric",
        FieldType::Bits { .. } => "varbit",
        FieldType::Point => "point",
        FieldType::Geometry => "geometry",
        FieldType::Plain => match &schema.kind {
            Type::Int8 | Type::Int16 => "int2",
            Type::Int32 => "int4",
            Type::Int64 => "int8",
            Type::Float32 => "float4",
            Type::Float64 => "float8",
            Type::Boolean => "bool",
            Type::String => "text",
            Type::Bytes => "bytea",
            Type::Array(elements) => sql_type(elements),
            Type::Map { .. } | Type::Struct(_) => "jsonb",
        },
    }
}

/// Whether the field, or each element of it, is a number without a unit of time.
pub(super) fn is_plain_number(schema: &Schema) -> bool {
    ColumnType::named(sql_type(schema), false).family.is_number()
}
