//! The converters between values and plain text. Valid UTF-8 is never copied.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance};
use connect_api::data::{Schema, SchemaAndValue, Text, Type, Value};
use connect_api::{Bytes, ConfigMap, Converter, ConverterRole, Error, Result};

use super::charset::Charset;
use crate::literal;

/// Writes bytes as they are and Java's `toString` of any other value, and reads strings.
pub(super) struct StringConverter {
    written: Charset,
    /// `None` unless an encoding is configured, which permits replacing malformed input.
    read: Option<Charset>,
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
            let common =
                config.get("converter.encoding").map(|_| parsed.string("converter.encoding"));
            config.get(&format!("{part}.{direction}.encoding")).or(common).map(Charset::named)
        };
        let written = charset("serializer").unwrap_or(Ok(Charset::Utf8))?;
        let read = charset("deserializer").transpose()?;
        Ok(Self { written, read, schema: Schema::optional(Type::String) })
    }
}

impl Converter for StringConverter {
    fn encode(&mut self, _topic: &str, data: &SchemaAndValue) -> Result<Option<Bytes>> {
        Ok(match &data.value {
            Value::Null => None,
            Value::String(text) => Some(self.written.encode(text.clone())),
            Value::Bytes(bytes) => Some(bytes.clone()),
            value => Some(self.written.encode(value.to_string().into())),
        })
    }

    fn decode(&mut self, _topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue> {
        let read = |bytes: &Bytes| match self.read {
            Some(charset) => Ok(charset.decode(bytes)),
            None => Text::try_from(bytes.clone()).map_err(|_| {
                Error::data(
                    "the bytes are not UTF-8; use ByteArrayConverter, or set the converter's \
                     converter.encoding, which replaces the bytes that do not fit that encoding",
                )
            }),
        };
        Ok(SchemaAndValue::new(self.schema.clone(), bytes.map(read).transpose()?))
    }
}

impl Converter for SimpleHeaderConverter {
    fn encode(&mut self, _topic: &str, data: &SchemaAndValue) -> Result<Option<Bytes>> {
        Ok((!data.value.is_null()).then(|| literal::to_text(&data.value).into_bytes()))
    }

    fn decode(&mut self, _topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue> {
        let Some(bytes) = bytes else { return Ok(SchemaAndValue::NULL) };
        Ok(match Text::try_from(bytes.clone()) {
            Ok(text) => literal::parse_exactly(&text),
            Err(_) => {
                SchemaAndValue::new(Schema::required(Type::Bytes), Value::Bytes(bytes.clone()))
            }
        })
    }
}
