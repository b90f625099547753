//! Source offsets as JSON. A key is `["connector",{partition}]`, and its value is `{offset}`.

use std::fmt;

use base64::prelude::{BASE64_STANDARD, Engine};
use connect_api::data::Value;
use connect_api::source::OffsetMap;
use connect_api::{Bytes, Error, Result};
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::Value as Json;
use serde_json::value::RawValue;

pub(crate) fn encode_key(connector: &str, partition: &OffsetMap) -> Result<Bytes> {
    Ok(format!("[{},{}]", Json::from(connector), encode(partition)?).into())
}

/// The connector and the partition of a key, unless it has another format.
pub(crate) fn decode_key(key: &[u8]) -> Option<(String, &RawValue)> {
    serde_json::from_slice(key).ok()
}

/// A text that is equal for partitions that differ only in the order of their fields.
pub(crate) fn identity(partition: &OffsetMap) -> Result<String> {
    let mut entries = partition.entries().to_vec();
    entries.sort_by(|left, right| left.0.cmp(&right.0));
    encode(&entries.into_iter().collect())
}

pub(crate) fn encode(map: &OffsetMap) -> Result<String> {
    let fields = map.entries().iter().map(|(name, value)| {
        let text = match value {
            Value::String(text) => Json::from(&**text).to_string(),
            Value::Float32(number) if !number.is_finite() => format!("\"{value}\""),
            Value::Float64(number) if !number.is_finite() => format!("\"{value}\""),
            Value::Bytes(bytes) => format!("\"{}\"", BASE64_STANDARD.encode(bytes)),
            Value::Array(_) => return Err(not_primitive(name, "ARRAY")),
            Value::Map(_) => return Err(not_primitive(name, "MAP")),
            Value::Struct(_) => return Err(not_primitive(name, "STRUCT")),
            Value::Decimal(_) | Value::Date(_) | Value::PreciseDate(..) => {
                return Err(not_primitive(name, "a logical type"));
            }
            _ => value.to_string(),
        };
        Ok(format!("{}:{text}", Json::from(&**name)))
    });
    Ok(format!("{{{}}}", fields.collect::<Result<Vec<_>>>()?.join(",")))
}

/// Parses an object, and keeps the order of its fields.
pub(crate) fn decode(text: &[u8]) -> Result<OffsetMap> {
    let fields = serde_json::Deserializer::from_slice(text).deserialize_map(Fields);
    let fields = fields.map_err(|_| Error::data("Offsets must be specified as a Map"))?;
    let entries = fields.into_iter().map(|(name, json)| {
        let value = match json {
            Json::Null => Value::Null,
            Json::Bool(value) => value.into(),
            Json::Number(number) => number.as_i64().map_or(number.as_f64().into(), Value::Int64),
            Json::String(text) => text.into(),
            Json::Array(_) => return Err(not_primitive(&name, "ARRAY")),
            Json::Object(_) => return Err(not_primitive(&name, "MAP")),
        };
        Ok((name.into(), value))
    });
    entries.collect()
}

fn not_primitive(name: &str, kind: &str) -> Error {
    Error::data(format!(
        "Offsets may only contain primitive types as values, but field {name} contains {kind}"
    ))
}

struct Fields;

impl<'de> Visitor<'de> for Fields {
    type Value = Vec<(String, Json)>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        std::iter::from_fn(|| map.next_entry().transpose()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offset_keeps_its_order_and_javas_numbers() {
        let text = r#"{"z":null,"a\"":"é\n","n":-9223372036854775808,"f":1.5E21,"b":true}"#;
        assert_eq!(encode(&decode(text.as_bytes()).unwrap()).unwrap(), text);
    }

    #[test]
    fn only_objects_of_primitive_values_are_offsets() {
        for text in ["", "7", "null", r#"{"a":[]}"#, r#"{"a":{}}"#] {
            assert!(decode(text.as_bytes()).is_err(), "{text}");
        }
    }
}
