//! `HoistField`: wraps the key or value in a struct or map with one field.

use connect_api::Result;
use connect_api::config::{ConfigDef, Importance, ParsedConfig};
use connect_api::data::{Schema, SchemaAndValue, SchemaCache, Text, Value};

use super::keys::{self, Configurable};
use super::part::{PartTransform, Rest};
use super::structs;
use crate::schemas::Fields;

pub(super) struct HoistField {
    name: Text,
    schemas: SchemaCache<Schema>,
}

impl Configurable for HoistField {
    fn config_def() -> ConfigDef {
        let key = keys::string("field", "The name of the new field.");
        ConfigDef::new([key.required().importance(Importance::Medium)])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        Ok(Self { name: config.string("field").into(), schemas: SchemaCache::default() })
    }
}

impl PartTransform for HoistField {
    fn apply(&mut self, data: SchemaAndValue, _: Rest<'_>) -> Result<SchemaAndValue> {
        let Some(schema) = &data.schema else {
            let entry = (self.name.clone().into(), data.value);
            return Ok(SchemaAndValue::schemaless(Value::Map(vec![entry])));
        };
        let target = self.schemas.get_or_derive(schema, || {
            let mut fields = Fields::default();
            fields.add(self.name.clone(), schema.clone())?;
            Ok(Schema::required(fields.into_type()))
        })?;
        structs::validated(target, vec![data.value])
    }
}
