//! `JsonConverter`: JSON, optionally in an envelope `{"schema":…,"payload":…}`.
//!
//! A schema is serialized once and parsed once. A record that starts with the same schema text as
//! the previous record is scanned only from its payload.

mod escapes;
mod node;
mod read;
mod scan;
mod schema;
mod write;

use std::collections::HashMap;

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, Importance};
use connect_api::data::{Nulls, Schema, SchemaAndValue, SchemaCache, Text};
use connect_api::{Bytes, ConfigMap, Converter, Error, ErrorKind, Result};
use node::Node;
use read::Reader;
use scan::{Content, Kind, Token};
use write::Writer;

/// The limit on the total size of the cached schemas that were read from records.
const CACHE_BYTES_MAX: usize = 16 << 20;

/// Kafka's `JsonConverter`.
pub struct JsonConverter {
    has_schemas: bool,
    /// `schema.content`
    fixed_schema: Option<Schema>,
    reader: Reader,
    writer: Writer,
    written_schemas: SchemaCache<Vec<u8>>,
    read_schemas: ReadSchemas,
    /// Reused between records.
    tokens: Vec<Token>,
    /// Reused between records.
    buffer: Vec<u8>,
}

/// Parsed schemas by their text. A full cache is emptied.
#[derive(Default)]
struct ReadSchemas {
    latest: (Text, Option<Schema>),
    all: HashMap<Text, Option<Schema>>,
    size_bytes: usize,
    capacity: usize,
}

pub(super) fn config_def() -> ConfigDef {
    use ConfigType::{Boolean, Int, String};
    let schemas = [
        ConfigKey::new("schemas.enable", Boolean, "Whether each record carries its schema.")
            .default("true"),
        ConfigKey::new("schemas.cache.size", Int, "The number of schemas to cache.")
            .default("1000"),
        ConfigKey::new(
            "schema.content",
            String,
            "A schema for reading records that carry none. Requires schemas.enable=true.",
        ),
    ];
    let serialization = [
        ConfigKey::new("decimal.format", String, "How decimals are written.")
            .default("BASE64")
            .one_of(&["BASE64", "NUMERIC"]),
        Nulls::key(),
    ];
    let schemas = schemas.map(|key| key.group("Schemas").importance(Importance::High));
    let serialization =
        serialization.map(|key| key.group("Serialization").importance(Importance::Low));
    ConfigDef::new(schemas.into_iter().chain(serialization))
}

impl JsonConverter {
    /// A converter with the keys of Kafka's, without their prefix.
    pub fn new(config: &ConfigMap) -> Result<Self> {
        let config = config_def().parse(config)?;
        let nulls = Nulls::of(&config);
        let capacity = usize::try_from(config.integer("schemas.cache.size")).unwrap_or(0);
        let reader = Reader { nulls };
        let content = config.optional_string("schema.content").filter(|text| !text.is_empty());
        let fixed_schema = content.map(|text| schema::parse(&text.into(), reader)).transpose();
        let fixed_schema = fixed_schema.map_err(|error| {
            let message = format!("Invalid value for configuration schema.content: {error}");
            Error { kind: ErrorKind::Config, message, ..error }
        })?;
        Ok(Self {
            has_schemas: config.boolean("schemas.enable"),
            fixed_schema: fixed_schema.flatten(),
            reader,
            writer: Writer {
                nulls,
                has_numeric_decimals: config.string("decimal.format") == "NUMERIC",
            },
            written_schemas: SchemaCache::new(capacity),
            read_schemas: ReadSchemas { capacity, ..ReadSchemas::default() },
            tokens: Vec::new(),
            buffer: Vec::new(),
        })
    }

    /// A converter with `schemas.enable=false`.
    pub fn schemaless() -> Self {
        let converter = Self::new(&ConfigMap::default()).expect("the defaults are valid");
        Self { has_schemas: false, ..converter }
    }

    /// Appends the JSON of `data`; null without a schema is `null`. An error appends nothing.
    pub fn write(&mut self, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<()> {
        let start = out.len();
        let result = if self.has_schemas && !is_tombstone(data) {
            self.write_envelope(data, out)
        } else {
            self.writer.value(data.schema.as_ref(), &data.value, out)
        };
        result.inspect_err(|_| out.truncate(start))
    }

    fn write_envelope(&mut self, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<()> {
        out.extend_from_slice(b"{\"schema\":");
        out.extend_from_slice(match &data.schema {
            Some(schema) => self
                .written_schemas
                .get_or_derive(schema, || schema::serialize(schema, self.writer))?,
            None => b"null",
        });
        out.extend_from_slice(b",\"payload\":");
        self.writer.value(data.schema.as_ref(), &data.value, out)?;
        out.push(b'}');
        Ok(())
    }
}

impl Converter for JsonConverter {
    fn encode(&mut self, _topic: &str, data: &SchemaAndValue) -> Result<Option<Bytes>> {
        if is_tombstone(data) {
            return Ok(None);
        }
        let mut buffer = std::mem::take(&mut self.buffer);
        buffer.clear();
        self.write(data, &mut buffer)?;
        self.buffer = buffer;
        Ok(Some(Bytes::copy_from_slice(&self.buffer)))
    }

    fn decode(&mut self, _topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue> {
        let Some(bytes) = bytes else { return Ok(SchemaAndValue::NULL) };
        let text = scan::decode_text(bytes);
        let content = Content::Record { known_schema: &self.read_schemas.latest.0 };
        scan::scan(&text, content, &mut self.tokens).map_err(|cause| {
            Error::data(format!(
                "Converting byte[] to Kafka Connect data failed due to serialization error: {cause}"
            ))
        })?;
        let root = Node::root(&text, &self.tokens);
        let (schema, payload) = if !self.has_schemas {
            (None, root)
        } else if self.fixed_schema.is_some() {
            (self.fixed_schema.clone(), root)
        } else {
            let (schema, payload) = open_envelope(root).ok_or_else(|| Error::data(NO_ENVELOPE))?;
            (self.read_schemas.find(schema, self.reader)?, payload)
        };
        let value = match &schema {
            Some(schema) => self.reader.value(schema, Some(payload))?,
            None => read::schemaless(payload),
        };
        Ok(SchemaAndValue { schema, value })
    }
}

impl ReadSchemas {
    fn find(&mut self, node: Node<'_>, reader: Reader) -> Result<Option<Schema>> {
        match node.kind() {
            Kind::Null => return Ok(None),
            Kind::KnownSchema => {}
            _ => {
                self.latest = match self.all.get_key_value(node.source()) {
                    Some((text, schema)) => (text.clone(), schema.clone()),
                    // Parse a copy, so that the cache does not keep the fetched batch in memory.
                    None => self.add(node.source().into(), reader)?,
                };
            }
        }
        Ok(self.latest.1.clone())
    }

    fn add(&mut self, text: Text, reader: Reader) -> Result<(Text, Option<Schema>)> {
        let schema = schema::parse(&text, reader)?;
        if self.all.len() >= self.capacity || self.size_bytes > CACHE_BYTES_MAX {
            self.all.clear();
            self.size_bytes = 0;
        }
        self.size_bytes += text.len();
        self.all.insert(text.clone(), schema.clone());
        Ok((text, schema))
    }
}

const NO_ENVELOPE: &str = "JsonConverter with schemas.enable requires \"schema\" and \"payload\" \
    fields and may not contain additional fields. If you are trying to deserialize plain JSON \
    data, set schemas.enable=false in your converter configuration.";

fn open_envelope(root: Node<'_>) -> Option<(Node<'_>, Node<'_>)> {
    let (mut schema, mut payload) = (None, None);
    for (name, value) in root.members() {
        match &*name.as_str()? {
            "schema" => schema = Some(value),
            "payload" => payload = Some(value),
            _ => return None,
        }
    }
    schema.zip(payload)
}

const fn is_tombstone(data: &SchemaAndValue) -> bool {
    data.schema.is_none() && data.value.is_null()
}
