//! Chooses the schema and the parser of a type.

use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE, Engine};
use bytes::Bytes;
use connect_api::data::{Schema, SchemaBuilder, Text, Type, Value};

use super::collections;
use super::decimal::{Decimal, DecimalMode};
use super::geometry::Shape;
use super::source_type::SourceType;
use super::temporal::{Temporal, TimeMode};
use crate::schemas::semantic;

/// The longest bit string whose leading zeros a sink restores from the schema.
const PADDED_BITS_MAX: usize = 1 << 16;

/// The configuration keys that affect types.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Modes {
    pub(crate) decimal: DecimalMode,
    pub(crate) time: TimeMode,
    pub(crate) binary: BinaryMode,
    pub(crate) is_interval_text: bool,
    pub(crate) approximates_months: bool,
    /// Whether a `timetz` keeps its offset, instead of being converted to UTC.
    pub(crate) keeps_zones: bool,
    pub(crate) is_hstore_map: bool,
    pub(crate) money_scale: i32,
    /// Whether other types are sent as bytes or omitted. If `None`, they are sent as strings.
    pub(crate) includes_unknown: Option<bool>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BinaryMode {
    Bytes,
    Base64,
    Base64UrlSafe,
    Hex,
}

/// Converts the values of one type.
#[derive(Debug, Clone)]
pub(crate) struct Codec {
    pub(super) parser: Parser,
    pub(crate) schema: Schema,
}

#[derive(Debug, Clone)]
pub(super) enum Parser {
    /// A boolean, number or string, as the schema says.
    Primitive,
    Bits {
        /// The declared length, to which a consumer pads a value.
        length: Option<usize>,
    },
    Bytea(BinaryMode),
    /// The bytes of the text form.
    Unknown(BinaryMode),
    Decimal(Decimal),
    Temporal(Temporal),
    Shape(Shape),
    Hstore,
    Array(Box<Codec>),
}

impl BinaryMode {
    pub(crate) fn kind(self) -> Type {
        if self == Self::Bytes { Type::Bytes } else { Type::String }
    }

    pub(crate) fn encode(self, bytes: Bytes) -> Value {
        match self {
            Self::Bytes => bytes.into(),
            Self::Base64 => BASE64_STANDARD.encode(bytes).into(),
            Self::Base64UrlSafe => BASE64_URL_SAFE.encode(bytes).into(),
            Self::Hex => hex::encode(bytes).into(),
        }
    }
}

impl Codec {
    /// A codec with a required schema that holds every value of a type exactly, as a string.
    pub(crate) fn text(source: &SourceType) -> Self {
        let temporal = Temporal::Interval { is_text: true };
        if source.base_name == "interval" {
            return Self { parser: Parser::Temporal(temporal), schema: temporal.schema().build() };
        }
        Self { parser: Parser::Primitive, schema: Schema::required(Type::String) }
    }

    /// A codec with a required schema, or `None` if Debezium omits columns of the type.
    pub(crate) fn new(source: &SourceType, modes: &Modes) -> Option<Self> {
        let Some(element) = &source.element else {
            return Self::scalar(source, modes).or_else(|| Self::unknown(modes));
        };
        // Debezium has no mapping for arrays of these types.
        let is_unknown = element.is_domain()
            || matches!(&*element.base_name, "interval" | "money" | "xml" | "bit" | "varbit");
        let items = match Self::scalar(element, modes) {
            // Some shapes have a separator other than the comma.
            Some(Self { parser: Parser::Shape(_), .. }) => return Self::unknown(modes),
            _ if is_unknown => Self::unknown(modes)?,
            Some(items) if element.labels.is_some() => items,
            Some(items) => items.map_schema(SchemaBuilder::optional),
            None => Self::unknown(modes)?,
        };
        let schema = Schema::required(Type::Array(items.schema.clone()));
        Some(Self { parser: Parser::Array(items.into()), schema })
    }

    fn unknown(modes: &Modes) -> Option<Self> {
        let schema = Schema::required(modes.binary.kind());
        modes.includes_unknown?.then_some(Self { parser: Parser::Unknown(modes.binary), schema })
    }

    fn scalar(source: &SourceType, modes: &Modes) -> Option<Self> {
        let primitive = |kind| (Parser::Primitive, Schema::builder(kind));
        let string = |name| (Parser::Primitive, semantic(name, Type::String));
        let decimal = |(decimal, schema)| (Parser::Decimal(decimal), schema);
        let temporal = |temporal: Temporal| (Parser::Temporal(temporal), temporal.schema());
        let vector = |name, kind| {
            let items = Self { parser: Parser::Primitive, schema: Schema::required(kind) };
            let schema = semantic(name, Type::Array(items.schema.clone()));
            (Parser::Array(items.into()), schema)
        };
        if let Some(labels) = &source.labels {
            let schema = semantic("data.Enum", Type::String).parameter("allowed", labels.join(","));
            return Some(Self { parser: Parser::Primitive, schema: schema.build() });
        }
        let (length, scale) = source.length_and_scale();
        let (parser, schema) = match source.base_name.as_str() {
            "bool" => primitive(Type::Boolean),
            "bit" | "varbit" if length == 1 => primitive(Type::Boolean),
            "bit" | "varbit" => {
                let schema = semantic("data.Bits", Type::Bytes);
                (
                    Parser::Bits { length: (source.modifier >= 0).then_some(length as usize) },
                    schema.parameter("length", length.to_string()),
                )
            }
            "int2" => primitive(Type::Int16),
            "int4" => primitive(Type::Int32),
            "int8" | "oid" => primitive(Type::Int64),
            "float4" => primitive(Type::Float32),
            "float8" => primitive(Type::Float64),
            "text" | "varchar" | "bpchar" | "char" | "name" | "citext" | "inet" | "cidr"
            | "macaddr" | "macaddr8" | "int4range" | "int8range" | "numrange" | "daterange"
            | "tsrange" | "tstzrange" => primitive(Type::String),
            "json" | "jsonb" => string("data.Json"),
            "xml" => string("data.Xml"),
            "uuid" => string("data.Uuid"),
            "ltree" => string("data.Ltree"),
            "tsvector" => string("data.Tsvector"),
            "bytea" => (Parser::Bytea(modes.binary), Schema::builder(modes.binary.kind())),
            "numeric" => decimal(modes.decimal.numeric(source)),
            "money" => decimal(modes.decimal.money(source.modifier, modes.money_scale)),
            "date" => temporal(modes.time.date()),
            "time" => temporal(modes.time.time(scale)),
            "timestamp" => temporal(modes.time.timestamp(scale)),
            "timetz" => temporal(Temporal::ZonedTime { keeps_zone: modes.keeps_zones }),
            "timestamptz" => temporal(Temporal::ZonedTimestamp { digits: scale as usize }),
            "interval" => temporal(Temporal::Interval { is_text: modes.is_interval_text }),
            "hstore" if modes.is_hstore_map => {
                let keys = Schema::required(Type::String);
                let kind = Type::Map { keys, values: Schema::optional(Type::String) };
                (Parser::Hstore, Schema::builder(kind))
            }
            "hstore" => (Parser::Hstore, semantic("data.Json", Type::String)),
            "vector" => vector("data.DoubleVector", Type::Float64),
            "halfvec" => vector("data.FloatVector", Type::Float32),
            name => Shape::named(name).map(|shape| (Parser::Shape(shape), shape.schema()))?,
        };
        Some(Self { parser, schema: schema.build() })
    }

    pub(crate) fn map_schema(self, change: impl FnOnce(SchemaBuilder) -> SchemaBuilder) -> Self {
        Self { schema: change(self.schema.to_builder()).build(), ..self }
    }

    /// Allows null as the value and as an element, and removes the default that would replace it.
    pub(crate) fn nullable(mut self) -> Self {
        let mut schema = self.schema.to_builder().optional().default_value(Value::Null);
        if let Parser::Array(items) = self.parser {
            let items = items.nullable();
            schema.kind = Type::Array(items.schema.clone());
            self.parser = Parser::Array(items.into());
        }
        Self { schema: schema.build(), ..self }
    }

    /// Whether the schema allows the nulls in `value`.
    pub(crate) fn accepts(&self, value: &Value) -> bool {
        match (value, &self.parser) {
            (Value::Null, _) => self.schema.is_optional,
            (Value::Array(values), Parser::Array(items)) => {
                values.iter().all(|value| items.accepts(value))
            }
            _ => true,
        }
    }

    /// The part of a value that Debezium's format has no place for.
    pub(crate) fn loss(&self, text: &str) -> Option<&'static str> {
        match &self.parser {
            Parser::Bits { length } => {
                let length = length.filter(|length| *length <= PADDED_BITS_MAX);
                let restored = length.unwrap_or_else(|| text.trim_start_matches('0').len());
                (text.len() != restored).then_some("length is")
            }
            Parser::Primitive if text.is_empty() && self.schema.kind == Type::Boolean => {
                Some("length is")
            }
            Parser::Temporal(Temporal::ZonedTime { keeps_zone: false }) => {
                (!text.ends_with("+00") || text.starts_with("24")).then_some("time zone is")
            }
            Parser::Temporal(Temporal::Interval { is_text: false }) => {
                let date = text.split('T').next().unwrap_or_default();
                (date.contains(['Y', 'M']) || text.ends_with("infinity")).then_some("months are")
            }
            Parser::Array(_) if text.starts_with('[') && text.ends_with('}') => Some("bounds are"),
            Parser::Array(items)
                if matches!(
                    items.parser,
                    Parser::Temporal(Temporal::ZonedTime { .. } | Temporal::Interval { .. })
                ) =>
            {
                collections::array(&text.into())?.iter().flatten().find_map(|it| items.loss(it))
            }
            _ => None,
        }
    }

    pub(crate) fn parse(&self, text: &Text) -> Option<Value> {
        Some(match &self.parser {
            Parser::Primitive => match self.schema.kind {
                Type::Boolean => Value::Boolean(matches!(text.as_str(), "t" | "true" | "1")),
                Type::Int16 => Value::Int16(text.parse().ok()?),
                Type::Int32 => Value::Int32(text.parse().ok()?),
                Type::Int64 => Value::Int64(text.parse().ok()?),
                Type::Float32 => Value::Float32(text.parse().ok()?),
                Type::Float64 => Value::Float64(text.parse().ok()?),
                _ => Value::String(text.clone()),
            },
            Parser::Bits { .. } => {
                // Little-endian, without leading zeros.
                let byte = |bits: &[u8]| bits.iter().fold(0, |byte, bit| (byte << 1) | (bit & 1));
                Value::Bytes(text.trim_start_matches('0').as_bytes().rchunks(8).map(byte).collect())
            }
            Parser::Bytea(mode) => mode.encode(hex::decode(text.strip_prefix("\\x")?).ok()?.into()),
            Parser::Unknown(mode) => mode.encode(text.as_bytes().clone()),
            Parser::Decimal(decimal) => decimal.parse(text, &self.schema)?,
            Parser::Temporal(temporal) => temporal.parse(text)?,
            Parser::Shape(shape) => shape.parse(text, &self.schema)?,
            Parser::Hstore => collections::hstore_value(collections::hstore(text)?, &self.schema),
            Parser::Array(items) => {
                let parse =
                    |item: Option<Text>| item.map_or(Some(Value::Null), |it| items.parse(&it));
                Value::Array(
                    collections::array(text)?.into_iter().map(parse).collect::<Option<_>>()?,
                )
            }
        })
    }
}
