//! The converters between values and plain text. Valid UTF-8 is never copied.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance};
use connect_api::data::{Schema, SchemaAndValue, Type, Value};
use connect_api::{Bytes, ConfigMap, Converter, ConverterRole, Result};

use super::charset::Charset;
use crate::literal;

/// Writes Java's `toString` of any value, and reads strings.
pub(super) struct StringConverter {
    written: Charset,
    read: Charset,
    schema: Schema,
}

/// Writes values as literals, and infers their types when it reads them.
pub(super) struct SimpleHeaderConverter;

impl StringConverter {
    pub(super) fn config_def() -> ConfigDef {
        let key = ConfigKey::new("converter.encoding", ConfigType::String, "The character set.");
        ConfigDef::new([key.default("UTF-8").importance(Importance::High)])
    }

    pub(super) fn new(config: &ConfigMap, role: ConverterRole) -> Result<Self> {
        let parsed = Self::config_def().parse(config)?;
        let part = if role == ConverterRole::Key { "key" } else { "value" };
        // Kafka passes all keys on to its serializers, whose own keys take precedence.
        let charset = |direction| {
            let name = config.get(&format!("{part}.{direction}.encoding"));
            Charset::named(name.unwrap_or(parsed.string("converter.encoding")))
        };
        let schema = Schema::optional(Type::String);
        Ok(Self { written: charset("serializer")?, read: charset("deserializer")?, schema })
    }
}

impl Converter for StringConverter {
    fn encode(&mut self, _topic: &str, data: &SchemaAndValue) -> Result<Option<Bytes>> {
        Ok(match &data.value {
            Value::Null => None,
            Value::String(text) => Some(self.written.encode(text.clone())),
            value => Some(self.written.encode(value.to_string().into())),
        })
    }

    fn decode(&mut self, _topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue> {
        Ok(SchemaAndValue::new(self.schema.clone(), bytes.map(|bytes| self.read.decode(bytes))))
    }
}

impl Converter for SimpleHeaderConverter {
    fn encode(&mut self, _topic: &str, data: &SchemaAndValue) -> Result<Option<Bytes>> {
        Ok((!data.value.is_null()).then(|| literal::to_text(&data.value).into_bytes()))
    }

    fn decode(&mut self, _topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue> {
        Ok(bytes
            .map(|bytes| literal::parse_exactly(&Charset::Utf8.decode(bytes)))
            .unwrap_or_default())
    }
}
