//! The filter of the captured tables.
//!
//! Offsets contain its lists, so that a task can tell which tables were included since.

use std::collections::BTreeMap;

use connect_api::ConfigMap;
use connect_api::config::KeyError;
use connect_api::data::{Text, Value};
use connect_api::source::OffsetMap;

use super::names::TableName;
use super::patterns::{Filter, MatchResult};

const KEYS: [&str; 4] =
    ["schema.include.list", "schema.exclude.list", "table.include.list", "table.exclude.list"];
const OFFSET_ENTRY: &str = "klamm_tables";

pub(crate) struct TableFilter {
    schemas: Filter,
    pub(crate) tables: Filter,
    /// The keys that are set, as a JSON object.
    lists: Text,
}

impl TableFilter {
    pub(super) fn read(config: &ConfigMap) -> Result<Self, KeyError> {
        let lists = KEYS.into_iter().filter_map(|key| Some((key, config.get(key)?)));
        Ok(Self {
            schemas: Filter::read(config, "schema")?,
            tables: Filter::read(config, "table")?,
            lists: serde_json::Value::from_iter(lists).to_string().into(),
        })
    }

    pub(crate) fn includes(&self, name: &TableName) -> MatchResult<bool> {
        // Debezium treats this table of PostGIS as a system table.
        Ok(name.table != "spatial_ref_sys"
            && self.schemas.includes(&name.schema)?
            && self.tables.includes(&name.to_string())?)
    }

    pub(crate) const fn has_include_list(&self) -> bool {
        !(self.schemas.included.is_empty() && self.tables.included.is_empty())
    }

    /// Whether an exclude list names the table or its schema.
    pub(crate) fn excludes(&self, name: &TableName) -> MatchResult<bool> {
        Ok(self.schemas.excluded.matches(&name.schema)?
            || self.tables.excluded.matches(&name.to_string())?)
    }

    pub(crate) fn offset_entry(&self) -> (Text, Value) {
        (Text::from_static(OFFSET_ENTRY), self.lists.clone().into())
    }

    /// The filter with which an offset was written, if it is known and differs from this one.
    pub(crate) fn predecessor(&self, offset: &OffsetMap) -> Option<Self> {
        let stored = offset.get(OFFSET_ENTRY)?.as_str().filter(|stored| self.lists != **stored)?;
        let lists: BTreeMap<String, String> = serde_json::from_str(stored).ok()?;
        Self::read(&lists.into_iter().collect()).ok()
    }
}
