//! `ValueToKey`: replaces the key with fields of the value.

use connect_api::config::{ConfigDef, ParsedConfig};
use connect_api::data::{Nulls, Schema, SchemaAndValue, SchemaCache, Text, Type, Value};
use connect_api::{Error, Origin, Parts, Record, Result, Transformation};

use super::keys::{self, Configurable};
use super::maps;
use super::structs::{self, Projection};

const PURPOSE: &str = "copying fields from value to key";

pub(super) struct ValueToKey {
    fields: Vec<Text>,
    nulls: Nulls,
    projections: SchemaCache<Projection>,
}

impl Configurable for ValueToKey {
    fn config_def() -> ConfigDef {
        ConfigDef::new([keys::required_names("fields", "The fields of the new key."), Nulls::key()])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let fields = keys::distinct(config.list("fields"));
        Ok(Self { fields, nulls: Nulls::of(config), projections: SchemaCache::default() })
    }
}

impl Transformation for ValueToKey {
    fn apply(&mut self, mut record: Record, _: Option<&Origin>) -> Result<Option<Record>> {
        record.value.value = if record.value.schema.is_some() {
            let source = structs::require(record.value.value, PURPOSE)?;
            let schema = source.schema();
            let key = self.projections.get_or_derive(schema, || project(schema, &self.fields))?;
            let values = key.sources.iter().map(|index| structs::get(&source, *index, self.nulls));
            record.key = structs::validated(&key.schema, values.collect())?;
            source.into()
        } else {
            let entries = maps::require(record.value.value, PURPOSE)?;
            let key =
                self.fields.iter().map(|name| (name.clone().into(), maps::get(&entries, name)));
            let key = Value::hash_map_with_capacity(key.collect(), self.fields.len());
            record.key = SchemaAndValue::schemaless(key);
            Value::Map(entries)
        };
        Ok(Some(record))
    }

    fn inspects(&self) -> Parts {
        Parts::KEY | Parts::VALUE
    }

    fn routes(&self) -> bool {
        false
    }
}

fn project(schema: &Schema, names: &[Text]) -> Result<Projection> {
    let find = |name: &Text| {
        schema.field_index(name).ok_or_else(|| Error::data(format!("Field does not exist: {name}")))
    };
    let sources: Vec<_> = names.iter().map(find).collect::<Result<_>>()?;
    let fields = sources.iter().map(|index| schema.fields()[*index].clone()).collect();
    Ok(Projection { schema: Schema::required(Type::Struct(fields)), sources })
}
