//! An Avro value, and its JSON.

use std::borrow::Cow;

use bigdecimal::BigDecimal;
use bigdecimal::num_bigint::BigInt;

use super::decode::DECIMAL_BYTES_MAX;
use crate::{Json, Notation};

/// A dot in JSON that marks a string as the bytes of a decimal. Other readers see a plain dot.
pub(crate) const ESCAPED_DOT: &str = r"\u002e";

/// A value of any Avro type. It borrows from its bytes and its schema.
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "the names are the types")]
pub enum Value<'a> {
    Null,
    Boolean(bool),
    Int(i32),
    Long(i64),
    Float(f32),
    Double(f64),
    /// Also a fixed type.
    Bytes(Cow<'a, [u8]>),
    /// Also the symbol of an enum.
    String(Cow<'a, str>),
    /// The unscaled number in two's complement, and the scale.
    Decimal(Cow<'a, [u8]>, i32),
    /// The digits of a number in JSON, for which the schema has yet to choose a type.
    Number(Cow<'a, str>),
    Array(Vec<Self>),
    /// A record or a map.
    Object(Vec<(Cow<'a, str>, Self)>),
    /// The value of a union, with the [name](super::Node::name) of its branch.
    Branch(Cow<'a, str>, Box<Self>),
}

impl<'a> Value<'a> {
    /// A copy that borrows nothing.
    pub fn into_owned(self) -> Value<'static> {
        let own = |text: Cow<'_, str>| Cow::Owned(text.into_owned());
        match self {
            Self::Null => Value::Null,
            Self::Boolean(value) => Value::Boolean(value),
            Self::Int(value) => Value::Int(value),
            Self::Long(value) => Value::Long(value),
            Self::Float(value) => Value::Float(value),
            Self::Double(value) => Value::Double(value),
            Self::Bytes(bytes) => Value::Bytes(bytes.into_owned().into()),
            Self::String(text) => Value::String(own(text)),
            Self::Decimal(bytes, scale) => Value::Decimal(bytes.into_owned().into(), scale),
            Self::Number(digits) => Value::Number(own(digits)),
            Self::Array(items) => Value::Array(items.into_iter().map(Self::into_owned).collect()),
            Self::Object(members) => Value::Object(
                members.into_iter().map(|(name, it)| (own(name), it.into_owned())).collect(),
            ),
            Self::Branch(name, value) => Value::Branch(own(name), Box::new(value.into_owned())),
        }
    }

    /// Its JSON. Bytes are text with a character of ISO 8859-1 for each.
    pub fn to_json(&self, notation: Notation) -> Json {
        match self {
            Self::Null => Json::Null,
            Self::Boolean(value) => Json::Bool(*value),
            Self::Int(value) => Json::Integer(value.to_string()),
            Self::Long(value) => Json::Integer(value.to_string()),
            Self::Float(value) => Json::Decimal(java::number::float(*value)),
            Self::Double(value) => Json::double(*value),
            Self::Decimal(bytes, scale) if notation == Notation::Plain => {
                Json::Decimal(decimal_text(bytes, *scale))
            }
            // `Json::Decimal` is printed verbatim.
            Self::Decimal(bytes, _) if looks_like_fraction(bytes) => {
                let text = String::from_utf8_lossy(bytes).replace('.', ESCAPED_DOT);
                Json::Decimal(format!("\"{text}\""))
            }
            Self::Bytes(bytes) | Self::Decimal(bytes, _) => {
                Json::Text(bytes.iter().copied().map(char::from).collect())
            }
            Self::String(text) => Json::text(&**text),
            Self::Number(digits) => Json::Decimal(digits.to_string()),
            Self::Array(items) => {
                Json::Array(items.iter().map(|it| it.to_json(notation)).collect())
            }
            Self::Object(members) => Json::Object(
                members.iter().map(|(name, it)| (name.to_string(), it.to_json(notation))).collect(),
            ),
            // Only their names may tell two records apart.
            Self::Branch(_, it)
                if notation == Notation::Plain && !matches!(**it, Self::Object(_)) =>
            {
                it.to_json(notation)
            }
            Self::Branch(name, it) => Json::Object(vec![(name.to_string(), it.to_json(notation))]),
        }
    }

    pub(crate) fn of_json(json: &'a Json) -> Self {
        match json {
            Json::Null => Self::Null,
            Json::Bool(value) => Self::Boolean(*value),
            Json::Integer(digits) | Json::Decimal(digits) => {
                digits.parse().map_or_else(|_| Self::Number(digits.into()), Self::Long)
            }
            Json::Text(text) => Self::String(text.into()),
            Json::Array(items) => Self::Array(items.iter().map(Self::of_json).collect()),
            Json::Object(members) => Self::Object(
                members.iter().map(|(name, it)| (name.into(), Self::of_json(it))).collect(),
            ),
        }
    }

    /// For an error message, which must not quote the value.
    pub(super) const fn description(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean(_) => "a boolean",
            Self::Int(_) | Self::Long(_) => "this integer",
            Self::Float(_) | Self::Double(_) | Self::Decimal(..) | Self::Number(_) => "this number",
            Self::Bytes(_) => "these bytes",
            Self::String(_) => "this string",
            Self::Array(_) => "an array",
            Self::Object(_) => "an object",
            Self::Branch(_, value) => value.description(),
        }
    }
}

/// It has an exponent only if its plain form would be long.
pub(crate) fn decimal_text(unscaled: &[u8], scale: i32) -> String {
    let decimal = BigDecimal::new(BigInt::from_signed_bytes_be(unscaled), scale.into());
    if scale.unsigned_abs() <= 100 { decimal.to_plain_string() } else { decimal.to_string() }
}

/// Whether the bytes of a decimal read like a number with a decimal point, such as `1.5`. A person
/// who writes such a string means the number, so the encoder refuses it without [`ESCAPED_DOT`].
pub(super) fn looks_like_fraction(bytes: &[u8]) -> bool {
    bytes.contains(&b'.') && !bytes.ends_with(b".") && looks_like_number(bytes)
}

pub(super) fn looks_like_number(bytes: &[u8]) -> bool {
    let text = str::from_utf8(bytes).ok().filter(|text| text.len() <= DECIMAL_BYTES_MAX);
    text.is_some_and(|text| text.parse::<BigDecimal>().is_ok())
}
