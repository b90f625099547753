//! Turns any type that implements serde's `Serialize` into a value. It needs no schema.
//!
//! A variant without data is a symbol, and any other variant is the branch of a union.

use std::borrow::Cow;
use std::fmt::Display;

use serde::ser::{self, Serialize, Serializer};

use super::Value;
use crate::DataError;

type Result<T = Value<'static>> = std::result::Result<T, DataError>;

struct ToValue;

/// The parts so far, with the name of the variant that has them.
struct Parts<T>(Vec<T>, Option<&'static str>);

type Items = Parts<Value<'static>>;
type Members = Parts<(Cow<'static, str>, Value<'static>)>;

impl Value<'static> {
    /// The value of a Rust type.
    ///
    /// # Errors
    /// When Avro has no such value, as for a `u64` beyond the range of `long`.
    pub fn serialize<T: Serialize + ?Sized>(value: &T) -> Result {
        value.serialize(ToValue)
    }
}

impl ser::Error for DataError {
    fn custom<T: Display>(message: T) -> Self {
        Self::new(message)
    }
}

fn in_variant(variant: Option<&'static str>, value: Value<'static>) -> Value<'static> {
    match variant {
        Some(name) => Value::Branch(name.into(), Box::new(value)),
        None => value,
    }
}

macro_rules! scalars {
    ($($method:ident($source:ty) => $variant:ident),*) => {$(
        fn $method(self, value: $source) -> Result {
            Ok(Value::$variant(value.into()))
        }
    )*};
}

impl Serializer for ToValue {
    type Ok = Value<'static>;
    type Error = DataError;
    type SerializeSeq = Items;
    type SerializeTuple = Items;
    type SerializeTupleStruct = Items;
    type SerializeTupleVariant = Items;
    type SerializeMap = Members;
    type SerializeStruct = Members;
    type SerializeStructVariant = Members;

    scalars!(serialize_i8(i8) => Int, serialize_i16(i16) => Int, serialize_i32(i32) => Int);
    scalars!(serialize_u8(u8) => Int, serialize_u16(u16) => Int, serialize_u32(u32) => Long);
    scalars!(serialize_i64(i64) => Long, serialize_bool(bool) => Boolean);
    scalars!(serialize_f32(f32) => Float, serialize_f64(f64) => Double);

    fn serialize_u64(self, value: u64) -> Result {
        value.try_into().map(Value::Long).map_err(|_| DataError::new("a u64 overflows a long"))
    }

    fn serialize_char(self, value: char) -> Result {
        Ok(Value::String(value.to_string().into()))
    }

    fn serialize_str(self, value: &str) -> Result {
        Ok(Value::String(value.to_owned().into()))
    }

    fn serialize_bytes(self, value: &[u8]) -> Result {
        Ok(Value::Bytes(value.to_vec().into()))
    }

    fn serialize_none(self) -> Result {
        Ok(Value::Null)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result {
        Ok(Value::Null)
    }

    fn serialize_unit_struct(self, _: &str) -> Result {
        Ok(Value::Object(Vec::new()))
    }

    fn serialize_unit_variant(self, _: &str, _: u32, variant: &'static str) -> Result {
        Ok(Value::String(variant.into()))
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &str, value: &T) -> Result {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result {
        Ok(in_variant(Some(variant), value.serialize(self)?))
    }

    fn serialize_seq(self, count: Option<usize>) -> Result<Items> {
        Ok(Parts(Vec::with_capacity(count.unwrap_or(0)), None))
    }

    fn serialize_tuple(self, count: usize) -> Result<Items> {
        self.serialize_seq(Some(count))
    }

    fn serialize_tuple_struct(self, _: &str, count: usize) -> Result<Items> {
        self.serialize_seq(Some(count))
    }

    fn serialize_tuple_variant(
        self,
        _: &str,
        _: u32,
        name: &'static str,
        _: usize,
    ) -> Result<Items> {
        Ok(Parts(Vec::new(), Some(name)))
    }

    fn serialize_map(self, count: Option<usize>) -> Result<Members> {
        Ok(Parts(Vec::with_capacity(count.unwrap_or(0)), None))
    }

    fn serialize_struct(self, _: &str, count: usize) -> Result<Members> {
        self.serialize_map(Some(count))
    }

    fn serialize_struct_variant(
        self,
        _: &str,
        _: u32,
        variant: &'static str,
        count: usize,
    ) -> Result<Members> {
        Ok(Parts(Vec::with_capacity(count), Some(variant)))
    }
}

macro_rules! sequences {
    ($($name:ident::$method:ident),*) => {$(
        impl ser::$name for Items {
            type Ok = Value<'static>;
            type Error = DataError;

            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
                value.serialize(ToValue).map(|value| self.0.push(value))
            }

            fn end(self) -> Result {
                Ok(in_variant(self.1, Value::Array(self.0)))
            }
        }
    )*};
}

sequences!(SerializeSeq::serialize_element, SerializeTuple::serialize_element);
sequences!(SerializeTupleStruct::serialize_field, SerializeTupleVariant::serialize_field);

macro_rules! structs {
    ($($name:ident),*) => {$(
        impl ser::$name for Members {
            type Ok = Value<'static>;
            type Error = DataError;

            fn serialize_field<T: Serialize + ?Sized>(
                &mut self,
                name: &'static str,
                value: &T,
            ) -> Result<()> {
                let value = value.serialize(ToValue).map_err(|error| error.in_field(name))?;
                self.0.push((name.into(), value));
                Ok(())
            }

            fn end(self) -> Result {
                Ok(in_variant(self.1, Value::Object(self.0)))
            }
        }
    )*};
}

structs!(SerializeStruct, SerializeStructVariant);

impl ser::SerializeMap for Members {
    type Ok = Value<'static>;
    type Error = DataError;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<()> {
        let Value::String(key) = key.serialize(ToValue)? else {
            return Err(DataError::new("the key of a map must be a string"));
        };
        self.0.push((key, Value::Null));
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<()> {
        let entry = self.0.last_mut().ok_or_else(|| DataError::new("a value has no key"))?;
        value.serialize(ToValue).map(|value| entry.1 = value)
    }

    fn end(self) -> Result {
        Ok(Value::Object(self.0))
    }
}
