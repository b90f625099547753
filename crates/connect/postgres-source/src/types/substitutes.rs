//! Values that stand in for others: a column's default, the zero of a required column that the
//! replica identity omits, and the placeholder of an unchanged TOAST value.

use bytes::Bytes;
use connect_api::data::{Text, Type, Value, logical};
use java::calendar::MS_PER_DAY;
use md5::{Digest, Md5};

use super::codec::{Codec, Parser};
use super::collections;
use super::source_type::SourceType;
use super::temporal::{Temporal, Unit};
use crate::schemas::structure;

impl Codec {
    /// The schema's default for the expression of a column. As in Debezium, a function call yields
    /// the zero of the type, and other expressions and rarer types yield nothing.
    pub(crate) fn default_value(&self, source: &SourceType, expression: &str) -> Option<Value> {
        let zero = match source.name.as_str() {
            "uuid" => "00000000-0000-0000-0000-000000000000",
            "json" | "jsonb" => "{}",
            "numeric" if !self.schema.fields().is_empty() => return None,
            "bool" | "bit" | "varbit" | "int2" | "int4" | "int8" | "float4" | "float8"
            | "numeric" | "text" | "varchar" | "bpchar" | "xml" | "date" | "time" | "timestamp"
            | "timestamptz" | "interval" => self.zero_text(),
            _ if source.labels.is_some() => "",
            _ => return None,
        };
        let text = match literal(expression) {
            Some(text) => text.into(),
            None if is_function_call(expression) => zero.into(),
            None => return None,
        };
        self.parse(&text)
    }

    /// Gives a required field a default where Debezium has none, because a registry accepts a new
    /// required field only with a default. An expression that is not constant yields zero.
    pub(crate) fn with_any_default(self, expression: &str) -> Self {
        if !self.schema.default.is_null() {
            return self;
        }
        let constant = constant(expression).and_then(|text| self.parse(&text.into()));
        let default = constant.filter(|it| self.accepts(it)).unwrap_or_else(|| self.absent_value());
        self.map_schema(|schema| schema.default_value(default))
    }

    /// The value of a column that an old row does not contain.
    pub(crate) fn absent_value(&self) -> Value {
        match self.parser {
            _ if self.schema.is_optional => Value::Null,
            _ if !self.schema.default.is_null() => self.schema.default.clone(),
            Parser::Temporal(Temporal::ZonedTimestamp { .. }) => "1970-01-01T00:00:00Z".into(),
            _ => self.parse(&self.zero_text().into()).unwrap_or_default(),
        }
    }

    /// A copy of a substitute. A struct gets the current schema, which may have changed since.
    pub(crate) fn substitute(&self, value: &Value) -> Value {
        match value {
            Value::Struct(fields) => structure(&self.schema, fields.values().to_vec()),
            _ => value.clone(),
        }
    }

    /// The placeholder in the form of this type. `None` for types of a fixed size, among which only
    /// a `numeric` as a double can be a TOAST value.
    pub(crate) fn unavailable_value(&self, placeholder: &Bytes) -> Option<Value> {
        let text = Text::from(&*String::from_utf8_lossy(placeholder));
        Some(match (&self.parser, &self.schema.kind) {
            (Parser::Hstore, _) => {
                collections::hstore_value(vec![(text.clone(), Some(text))], &self.schema)
            }
            (Parser::Array(items), _) => Value::Array(items.unavailable_items(placeholder)?),
            _ if self.schema.name.as_deref() == Some("io.debezium.data.Uuid") => {
                uuid_text(Md5::digest(placeholder).into(), 3).into()
            }
            (_, Type::String) => text.into(),
            (Parser::Decimal(decimal), Type::Bytes) => {
                logical::decimal_from_bytes(placeholder, decimal.scale?).into()
            }
            (Parser::Decimal(_), Type::Struct(_)) => {
                structure(&self.schema, vec![Value::Int32(0), placeholder.clone().into()])
            }
            (Parser::Shape(_), _) if self.schema.field_index("wkb") == Some(0) => {
                structure(&self.schema, vec![placeholder.clone().into()])
            }
            (_, Type::Bytes) => placeholder.clone().into(),
            _ => return None,
        })
    }

    /// Whether the placeholder is text or bytes in this type, and not a value that looks real.
    pub(crate) fn shows_placeholder(&self) -> bool {
        match &self.parser {
            Parser::Array(items) => items.shows_placeholder(),
            Parser::Hstore | Parser::Bytea(_) | Parser::Unknown(_) => true,
            _ => {
                self.schema.kind == Type::String
                    && self.schema.name.as_deref() != Some("io.debezium.data.Uuid")
            }
        }
    }

    /// The elements of an array's placeholder: a number per byte, a boolean per bit, or else one.
    fn unavailable_items(&self, placeholder: &Bytes) -> Option<Vec<Value>> {
        let numbers =
            |value: fn(i8) -> Value| placeholder.iter().map(|it| value(it.cast_signed())).collect();
        let dates = |unit_ms: i64| {
            placeholder.iter().map(|&it| Value::Date(i64::from(it) * unit_ms)).collect()
        };
        let bits = |&byte: &u8| (0..8).rev().map(move |bit| Value::Boolean((byte >> bit) & 1 == 1));
        Some(match (&self.parser, &self.schema.kind) {
            (Parser::Temporal(Temporal::Date(Unit::Connect)), _) => dates(MS_PER_DAY),
            (
                Parser::Temporal(
                    Temporal::Time(Unit::Connect) | Temporal::Timestamp(Unit::Connect),
                ),
                _,
            ) => dates(1),
            (_, Type::Boolean) => placeholder.iter().flat_map(bits).collect(),
            (_, Type::Int16) => numbers(|byte| i16::from(byte).into()),
            (_, Type::Int32) => numbers(|byte| i32::from(byte).into()),
            (_, Type::Int64) => numbers(|byte| i64::from(byte).into()),
            (_, Type::Float32) => numbers(|byte| f32::from(byte).into()),
            (_, Type::Float64) => numbers(|byte| f64::from(byte).into()),
            _ => vec![self.unavailable_value(placeholder)?],
        })
    }

    fn zero_text(&self) -> &'static str {
        match self.parser {
            Parser::Primitive if self.schema.kind == Type::String => "",
            Parser::Primitive | Parser::Bits { .. } | Parser::Decimal(_) => "0",
            Parser::Bytea(_) => "\\x",
            Parser::Unknown(_) | Parser::Hstore => "",
            Parser::Temporal(temporal) => temporal.zero_text(),
            Parser::Shape(shape) => shape.zero_text(),
            Parser::Array(_) => "{}",
        }
    }
}

/// The text of a UUID with these bytes, except for its version and variant.
pub(crate) fn uuid_text(mut bytes: [u8; 16], version: u8) -> String {
    bytes[6] = (version << 4) | (bytes[6] & 0x0f);
    bytes[8] = 0x80 | (bytes[8] & 0x3f);
    [0..4, 4..6, 6..8, 8..10, 10..16].map(|group| hex::encode(&bytes[group])).join("-")
}

/// The text of `1.5`, `true` or `'it''s'::text`. The server puts operations in parentheses.
pub(crate) fn literal(expression: &str) -> Option<String> {
    if let Some(quoted) = expression.strip_prefix('\'') {
        return Some(quoted.rsplit_once('\'')?.0.replace("''", "'"));
    }
    let is_number = expression.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    (is_number || matches!(expression, "true" | "false")).then(|| expression.to_owned())
}

/// As [`literal`], but also for `(0)::numeric` and `ARRAY['a'::text]`.
fn constant(expression: &str) -> Option<String> {
    let expression = expression.trim_start_matches('(');
    let Some(list) = expression.strip_prefix("ARRAY[") else {
        let number = expression.split_once(")::").map(|(number, _)| number);
        return number.and_then(literal).or_else(|| literal(expression));
    };
    let mut is_quoted = false;
    let mut is_outside = |character, wanted| {
        is_quoted ^= character == '\'';
        !is_quoted && character == wanted
    };
    let list = &list[..list.find(|it| is_outside(it, ']'))?];
    let items = list.split(|it| is_outside(it, ',')).filter(|item| !item.is_empty());
    let quote = |text: String| format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\""));
    let items: Option<Vec<_>> = items.map(|item| literal(item.trim()).map(quote)).collect();
    Some(format!("{{{}}}", items?.join(",")))
}

fn is_function_call(expression: &str) -> bool {
    let call = expression.trim_start_matches('(');
    let rest = call.trim_start_matches(|it: char| it.is_alphanumeric() || matches!(it, '_' | '.'));
    rest.starts_with('(') || call.starts_with("CURRENT_") || call.starts_with("LOCALTIME")
}
