//! `InsertField`: adds fields with the record's topic, partition, offset, timestamp or a constant.

use connect_api::config::{ConfigDef, KeyError, ParsedConfig};
use connect_api::data::{
    Field, Nulls, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Text, Type, Value,
};
use connect_api::{Error, Result};

use super::keys::{self, Configurable};
use super::maps::MapCopy;
use super::part::{PartTransform, Rest};
use super::structs;
use crate::schemas::{self, Fields};

const PURPOSE: &str = "field insertion";
const SOURCES: [(Source, &str, &str); 5] = [
    (Source::Topic, "topic.field", "The field for the topic; required if it ends with !."),
    (
        Source::Partition,
        "partition.field",
        "The field for the partition; required if it ends with !.",
    ),
    (Source::Offset, "offset.field", "The field for a sink's offset; required if it ends with !."),
    (
        Source::Timestamp,
        "timestamp.field",
        "The field for the timestamp; required if it ends with !.",
    ),
    (Source::Constant, "static.field", "The field for static.value; required if it ends with !."),
];

pub(super) struct InsertField {
    insertions: Vec<(Source, Field)>,
    constant: Value,
    nulls: Nulls,
    schemas: SchemaCache<Schema>,
}

#[derive(Clone, Copy)]
enum Source {
    Topic,
    Partition,
    Offset,
    Timestamp,
    Constant,
}

impl Configurable for InsertField {
    fn config_def() -> ConfigDef {
        let fields = SOURCES.map(|(_, key, documentation)| keys::string(key, documentation));
        let constant = keys::string("static.value", "The string for static.field.");
        ConfigDef::new(fields.into_iter().chain([constant, Nulls::key()]))
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let insertions = Vec::from_iter(SOURCES.into_iter().filter_map(|(source, key, _)| {
            Some((source, source.field(config.optional_string(key)?)))
        }));
        let constant = Value::from(config.optional_string("static.value"));
        if insertions.is_empty() {
            return Err(Error::config("No field insertion configured"));
        }
        if constant.is_null() && config.optional_string("static.field").is_some() {
            let reason = "No value specified for static field";
            return Err(KeyError::invalid("static.value", "null", reason).into());
        }
        Ok(Self { insertions, constant, nulls: Nulls::of(config), schemas: SchemaCache::default() })
    }
}

impl PartTransform for InsertField {
    fn apply(&mut self, data: SchemaAndValue, rest: Rest<'_>) -> Result<SchemaAndValue> {
        if data.value.is_null() {
            return Ok(data);
        }
        if data.schema.is_none() {
            let mut map = MapCopy::of(data.value, PURPOSE)?;
            for (source, field) in &self.insertions {
                let value = match source.value(&rest, &self.constant)? {
                    Value::Null => continue,
                    Value::Date(at_ms) => Value::Int64(at_ms),
                    value => value,
                };
                map.update(&field.name, |_| Ok(value))?;
            }
            return Ok(map.finish());
        }
        let original = structs::require(data.value, PURPOSE)?;
        let schema = original.schema();
        let target = self.schemas.get_or_derive(schema, || {
            let mut fields = Fields::default();
            for field in schema.fields().iter().chain(self.insertions.iter().map(|it| &it.1)) {
                fields.add(field.name.clone(), field.schema.clone())?;
            }
            Ok(schemas::derived(schema, fields.into_type()).build())
        })?;
        let mut values = structs::convert(original, target, self.nulls, |_, value| Ok(value))?;
        values.reserve_exact(self.insertions.len());
        for (source, _) in &self.insertions {
            values.push(source.value(&rest, &self.constant)?);
        }
        Ok(structs::assemble(target, values))
    }
}

impl Source {
    fn field(self, spec: &str) -> Field {
        let builder = match self {
            Self::Topic | Self::Constant => Schema::builder(Type::String),
            Self::Partition => Schema::builder(Type::Int32),
            Self::Offset => Schema::builder(Type::Int64),
            Self::Timestamp => Schema::timestamp(),
        };
        let name = Text::from(spec.strip_suffix(['!', '?']).unwrap_or(spec));
        Field::new(name, SchemaBuilder { is_optional: !spec.ends_with('!'), ..builder }.build())
    }

    fn value(self, rest: &Rest<'_>, constant: &Value) -> Result<Value> {
        let no_offset =
            || Error::data(format!("Only SinkRecord supported for [{PURPOSE}] with offset.field"));
        Ok(match self {
            Self::Topic => Value::from(&*rest.record.topic),
            Self::Partition => rest.record.partition.into(),
            Self::Offset => rest.origin.ok_or_else(no_offset)?.offset.into(),
            Self::Timestamp => rest.record.timestamp.map(Value::Date).into(),
            Self::Constant => constant.clone(),
        })
    }
}
