//! Turns a value into any type that implements serde's `Deserialize`.
//!
//! An enum of Rust takes a symbol, or the branch of a union by its simple name. A decimal is its
//! digits as a string.

use std::borrow::Cow;
use std::fmt::Display;

use serde::de::value::{MapAccessDeserializer, MapDeserializer, SeqDeserializer};
use serde::de::{Deserializer, IntoDeserializer, Visitor};

use super::Value;
use super::value::decimal_text;
use crate::DataError;

type Result<T> = std::result::Result<T, DataError>;

impl serde::de::Error for DataError {
    fn custom<T: Display>(message: T) -> Self {
        Self::new(message)
    }
}

impl<'de> IntoDeserializer<'de, DataError> for Value<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for Value<'de> {
    type Error = DataError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self {
            Self::Null => visitor.visit_unit(),
            Self::Boolean(value) => visitor.visit_bool(value),
            Self::Int(value) => visitor.visit_i32(value),
            Self::Long(value) => visitor.visit_i64(value),
            Self::Float(value) => visitor.visit_f32(value),
            Self::Double(value) => visitor.visit_f64(value),
            Self::Bytes(Cow::Borrowed(bytes)) => visitor.visit_borrowed_bytes(bytes),
            Self::Bytes(Cow::Owned(bytes)) => visitor.visit_byte_buf(bytes),
            Self::String(Cow::Borrowed(text)) => visitor.visit_borrowed_str(text),
            Self::String(text) | Self::Number(text) => visitor.visit_string(text.into_owned()),
            Self::Decimal(bytes, scale) => visitor.visit_string(decimal_text(&bytes, scale)),
            Self::Array(items) => SeqDeserializer::new(items.into_iter()).deserialize_any(visitor),
            Self::Object(members) => {
                let members = members.into_iter().map(|(name, it)| (Self::String(name), it));
                MapDeserializer::new(members).deserialize_any(visitor)
            }
            Self::Branch(_, value) => value.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if matches!(self, Self::Null) { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match self {
            Self::Bytes(bytes) | Self::Decimal(bytes, _) => {
                SeqDeserializer::new(bytes.iter().copied()).deserialize_any(visitor)
            }
            Self::Branch(_, value) => value.deserialize_seq(visitor),
            other => other.deserialize_any(visitor),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        match self {
            Self::String(symbol) => visitor.visit_enum(symbol.into_deserializer()),
            Self::Branch(branch, value) => {
                let simple = branch.rsplit('.').next().unwrap_or_default();
                let is_named = |it: &&&str| **it == branch || it.eq_ignore_ascii_case(simple);
                let Some(variant) = variants.iter().find(is_named) else {
                    return value.deserialize_enum(name, variants, visitor);
                };
                let entry = MapDeserializer::new(std::iter::once((*variant, *value)));
                visitor.visit_enum(MapAccessDeserializer::new(entry))
            }
            other => other.deserialize_any(visitor),
        }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit
        tuple_struct map struct identifier ignored_any
    }
}
