//! `ReplaceField`: removes and renames fields.

use std::collections::{BTreeMap, BTreeSet};

use connect_api::config::{ConfigDef, ParsedConfig};
use connect_api::data::{Nulls, Schema, SchemaAndValue, SchemaCache, Text, Value};
use connect_api::{Error, Result};
use protocol::Collect;

use super::keys::{self, Configurable};
use super::maps;
use super::part::{PartTransform, Rest};
use super::structs::{self, Projection};
use crate::schemas::{self, Fields};

const PURPOSE: &str = "field replacement";

pub(super) struct ReplaceField {
    rules: Rules,
    nulls: Nulls,
    projections: SchemaCache<Projection>,
}

struct Rules {
    excluded: BTreeSet<String>,
    /// Empty for all fields.
    included: BTreeSet<String>,
    new_names: BTreeMap<Text, Text>,
    /// Kafka fills a struct by this inverse, even a field that already had one of the new names.
    old_names: BTreeMap<Text, Text>,
}

impl Configurable for ReplaceField {
    fn config_def() -> ConfigDef {
        let names = |name, documentation| keys::list(name, documentation, keys::non_empty_items);
        ConfigDef::new([
            names("exclude", "The fields to remove, even if they are included.").default(""),
            names("include", "The fields to keep; all if empty.").default(""),
            keys::list("renames", "Pairs of old:new field names.", parse_renames).default(""),
            Nulls::key(),
        ])
    }

    fn new(config: &ParsedConfig) -> Result<Self> {
        let renames = parse_renames(config.list("renames")).map_err(Error::config)?;
        let new_names = BTreeMap::from_iter(renames.clone());
        // Of several fields with the same new name, the last in Kafka's `HashMap` is read.
        let mut renamed =
            keys::distinct(&Vec::from_iter(renames.iter().map(|it| it.0.to_string())));
        java::hash::sort(&mut renamed, |name| java::hash::string(name));
        let rules = Rules {
            excluded: config.list("exclude").iter().cloned().collect_set(),
            included: config.list("include").iter().cloned().collect_set(),
            old_names: renamed.into_iter().map(|old| (new_names[&old].clone(), old)).collect_map(),
            new_names,
        };
        Ok(Self { rules, nulls: Nulls::of(config), projections: SchemaCache::default() })
    }
}

impl PartTransform for ReplaceField {
    fn apply(&mut self, data: SchemaAndValue, _: Rest<'_>) -> Result<SchemaAndValue> {
        if data.value.is_null() {
            return Ok(data);
        }
        if data.schema.is_some() {
            let source = structs::require(data.value, PURPOSE)?;
            let schema = source.schema().clone();
            let derive = || self.rules.project(&schema);
            return self.projections.get_or_derive(&schema, derive)?.apply(source, self.nulls);
        }
        let entries = maps::require(data.value, PURPOSE)?;
        let capacity = entries.len();
        let mut kept = Vec::with_capacity(capacity);
        for (key, value) in entries {
            let name = maps::field_name(&key)?;
            if self.rules.is_kept(name.unwrap_or("")) {
                let new_name = name.and_then(|name| self.rules.new_names.get(name)).cloned();
                kept.push((new_name.map_or(key, Value::from), value));
            }
        }
        Ok(SchemaAndValue::schemaless(Value::hash_map_with_capacity(kept, capacity)))
    }
}

impl Rules {
    fn project(&self, schema: &Schema) -> Result<Projection> {
        let mut fields = Fields::default();
        for field in schema.fields().iter().filter(|field| self.is_kept(&field.name)) {
            let name = self.new_names.get(&field.name).unwrap_or(&field.name);
            fields.add(name.clone(), field.schema.clone())?;
        }
        let target = schemas::derived(schema, fields.into_type()).build();
        let sources = target.fields().iter().map(|field| {
            let name = self.old_names.get(&field.name).unwrap_or(&field.name);
            schema
                .field_index(name)
                .ok_or_else(|| Error::data(format!("{name} is not a valid field name")))
        });
        Ok(Projection { sources: sources.collect::<Result<_>>()?, schema: target })
    }

    fn is_kept(&self, name: &str) -> bool {
        !self.excluded.contains(name) && (self.included.is_empty() || self.included.contains(name))
    }
}

fn parse_renames(items: &[String]) -> Result<Vec<(Text, Text)>, String> {
    let parse = |item: &String| match keys::split_at_colons(item)[..] {
        [old, new] => Ok((old.into(), new.into())),
        _ => Err(format!("Invalid rename mapping: {item}")),
    };
    items.iter().map(parse).collect()
}
