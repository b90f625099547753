//! `SetSchemaMetadata`: sets the name or version of a struct's schema.

use connect_api::config::{
    ConfigDef, ConfigKey, ConfigType, ConfigValue, Importance, ParsedConfig,
};
use connect_api::data::{Nulls, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Text, Value};
use connect_api::{Error, Result};

use super::keys::{self, Configurable};
use super::part::{PartTransform, Rest};
use super::structs;

pub(super) struct SetSchemaMetadata {
    name: Option<Text>,
    version: Option<i32>,
    nulls: Nulls,
    schemas: SchemaCache<Schema>,
}

impl Configurable for SetSchemaMetadata {
    fn config_def() -> ConfigDef {
        ConfigDef::new([
            keys::string("schema.name", "The new name.").importance(Importance::High),
            ConfigKey::new("schema.version", ConfigType::Int, "The new version.")
                .importance(Importance::High),
            Nulls::key(),
        ])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let name = config.optional_string("schema.name").map(Text::from);
        let version = match config.value("schema.version") {
            ConfigValue::Integer(version) => Some(*version as i32),
            _ if name.is_some() => None,
            _ => return Err(Error::config("Neither schema name nor version configured")),
        };
        Ok(Self { name, version, nulls: Nulls::of(config), schemas: SchemaCache::default() })
    }
}

impl PartTransform for SetSchemaMetadata {
    fn apply(&mut self, data: SchemaAndValue, _: Rest<'_>) -> Result<SchemaAndValue> {
        let schema = match (&data.schema, &data.value) {
            (None, Value::Null) => return Ok(data),
            (None, _) => return Err(Error::data("Schema required for [updating schema metadata]")),
            (_, Value::Struct(source)) => source.schema(),
            (Some(schema), _) => schema,
        };
        let target = self.schemas.get_or_derive(schema, || {
            structs::require_fields(schema)?;
            let name = self.name.as_ref().or(schema.name.as_ref()).cloned();
            let version = self.version.or(schema.version);
            Ok(SchemaBuilder { name, version, ..schema.to_builder() }.build())
        })?;
        let Value::Struct(source) = data.value else {
            return Ok(SchemaAndValue::new(target.clone(), data.value));
        };
        let values = structs::convert(source, target, self.nulls, |_, value| Ok(value))?;
        Ok(structs::assemble(target, values))
    }
}
