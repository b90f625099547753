//! The converters for one type each: byte arrays, booleans and big-endian numbers.

use connect_api::data::{Schema, SchemaAndValue, Type, Value};
use connect_api::{Bytes, Converter, Error, Result};

pub(super) struct BinaryConverter {
    name: &'static str,
    schema: Schema,
}

impl BinaryConverter {
    pub(super) fn new(name: &'static str, kind: Type) -> Self {
        Self { name, schema: Schema::optional(kind) }
    }

    fn read(&self, bytes: &Bytes) -> Result<Value> {
        Ok(match self.schema.kind {
            Type::Int16 => i16::from_be_bytes(self.exactly(bytes)?).into(),
            Type::Int32 => i32::from_be_bytes(self.exactly(bytes)?).into(),
            Type::Int64 => i64::from_be_bytes(self.exactly(bytes)?).into(),
            Type::Float32 => f32::from_be_bytes(self.exactly(bytes)?).into(),
            Type::Float64 => f64::from_be_bytes(self.exactly(bytes)?).into(),
            Type::Boolean => match self.exactly(bytes)? {
                [byte @ (0 | 1)] => (byte == 1).into(),
                [byte] => {
                    return Err(Error::data(format!(
                        "Failed to deserialize boolean: {byte} is not 0 or 1"
                    )));
                }
            },
            _ => bytes.clone().into(),
        })
    }

    fn exactly<const SIZE: usize>(&self, bytes: &[u8]) -> Result<[u8; SIZE]> {
        bytes.try_into().map_err(|_| {
            let (name, size) = (self.name, bytes.len());
            Error::data(format!("Size of data received by {name} is {size}, not {SIZE}"))
        })
    }
}

impl Converter for BinaryConverter {
    fn encode(&mut self, _topic: &str, data: &SchemaAndValue) -> Result<Option<Bytes>> {
        let (name, kind) = (self.name, &self.schema.kind);
        // Kafka's number converters ignore the schema.
        if let (Some(schema), Type::Bytes | Type::Boolean) = (&data.schema, kind)
            && schema.kind != *kind
        {
            return Err(Error::data(format!("Invalid schema type for {name}: {}", schema.kind)));
        }
        let copy = Bytes::copy_from_slice;
        Ok(Some(match (kind, &data.value) {
            (_, Value::Null) => return Ok(None),
            (Type::Bytes, Value::Bytes(bytes)) => bytes.clone(),
            (Type::Boolean, Value::Boolean(value)) => copy(&[u8::from(*value)]),
            (Type::Int16, Value::Int16(number)) => copy(&number.to_be_bytes()),
            (Type::Int32, Value::Int32(number)) => copy(&number.to_be_bytes()),
            (Type::Int64, Value::Int64(number)) => copy(&number.to_be_bytes()),
            (Type::Float32, Value::Float32(number)) => copy(&number.to_be_bytes()),
            (Type::Float64, Value::Float64(number)) => {
                copy(&if number.is_nan() { f64::NAN } else { *number }.to_be_bytes())
            }
            (_, value) => {
                let class = value.java_class();
                return Err(Error::data(format!(
                    "{name} is not compatible with objects of type class {class}"
                )));
            }
        }))
    }

    fn decode(&mut self, _topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue> {
        let value = bytes.map(|bytes| self.read(bytes)).transpose()?;
        Ok(SchemaAndValue::new(self.schema.clone(), value))
    }
}
