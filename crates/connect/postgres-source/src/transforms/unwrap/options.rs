//! The configuration of `ExtractNewRecordState`.

use connect_api::ConfigMap;
use connect_api::config::{ConfigDef, ConfigKey, ConfigType, KeyError, ParsedConfig};
use connect_api::data::Text;

use crate::config::keys::{choice, flag, text};

const DELETE_MODE: &str = "delete.tombstone.handling.mode";

pub(super) struct Options {
    pub(super) deletes: Deletes,
    pub(super) keeps_tombstones: bool,
    pub(super) replaces_nulls: bool,
    pub(super) route_field: Option<String>,
    pub(super) fields: Vec<Reference>,
    pub(super) headers: Vec<Reference>,
    pub(super) drop_header: Option<String>,
    pub(super) drops_from_key: bool,
    pub(super) keeps_required_fields: bool,
}

/// The result of a delete event.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Deletes {
    Dropped,
    /// Null with the schema of the row.
    NullRow,
    /// Null without a schema.
    Tombstone,
    /// The old row with `__deleted`.
    Rewritten,
}

/// An entry of `add.fields` or `add.headers`.
pub(super) struct Reference {
    /// The field of the envelope that contains `field`, or `None` for the envelope itself.
    pub(super) parent: Option<String>,
    pub(super) field: String,
    pub(super) new_name: Text,
}

pub(crate) fn definition() -> ConfigDef {
    let modes = &["tombstone", "drop", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone"];
    let list =
        |key, documentation| ConfigKey::new(key, ConfigType::List, documentation).default("");
    ConfigDef::new([
        choice(DELETE_MODE, modes, "What becomes of delete events and tombstones."),
        text("route.by.field", "The column whose value replaces the topic.").default(""),
        list("add.fields", "Metadata to add to the value, such as `op,source.ts_ms:time`."),
        text("add.fields.prefix", "The prefix of added fields.").default("__"),
        list("add.headers", "Metadata to add as headers."),
        text("add.headers.prefix", "The prefix of added headers.").default("__"),
        text("drop.fields.header.name", "The header that lists fields to remove."),
        flag("drop.fields.from.key", false, "Removes the listed fields from the key too."),
        flag("drop.fields.keep.schema.compatible", true, "Removes only optional fields."),
        flag("replace.null.with.default", false, "Fills in defaults in the rewrite modes."),
        choice("delete.handling.mode", &["drop", "rewrite", "none"], "Deprecated; for deletes."),
        flag("drop.tombstones", true, "Deprecated; removes tombstones."),
    ])
}

impl Options {
    pub(super) fn read(config: &ConfigMap) -> Result<Self, KeyError> {
        let parsed = definition().parse(config)?;
        let is_set = |key| config.get(key).is_some();
        let is_deprecated =
            !is_set(DELETE_MODE) && (is_set("delete.handling.mode") || is_set("drop.tombstones"));
        let mode = parsed.string(if is_deprecated { "delete.handling.mode" } else { DELETE_MODE });
        let name = |key| parsed.optional_string(key).filter(|it| !it.is_empty()).map(str::to_owned);
        Ok(Self {
            deletes: match mode {
                "drop" => Deletes::Dropped,
                "rewrite" | "rewrite-with-tombstone" => Deletes::Rewritten,
                "delete-to-tombstone" => Deletes::Tombstone,
                _ => Deletes::NullRow,
            },
            keeps_tombstones: mode == "rewrite-with-tombstone"
                || is_deprecated && !parsed.boolean("drop.tombstones"),
            replaces_nulls: parsed.boolean("replace.null.with.default"),
            route_field: name("route.by.field"),
            fields: references(&parsed, "add.fields")?,
            headers: references(&parsed, "add.headers")?,
            drop_header: name("drop.fields.header.name"),
            drops_from_key: parsed.boolean("drop.fields.from.key"),
            keeps_required_fields: parsed.boolean("drop.fields.keep.schema.compatible"),
        })
    }
}

fn references(parsed: &ParsedConfig, key: &str) -> Result<Vec<Reference>, KeyError> {
    let prefix = parsed.string(&format!("{key}.prefix"));
    let read = |entry: &String| {
        let default_name = entry.replace('.', "_");
        let (path, name) = entry.split_once(':').unwrap_or((entry, &default_name));
        let (parent, field) = match (path.split_once('.'), path) {
            (Some((parent, field)), _) => (Some(parent), field),
            (None, "op" | "ts_ms" | "ts_us" | "ts_ns") => (None, path),
            (None, "id" | "total_order" | "data_collection_order") => (Some("transaction"), path),
            (None, _) => (Some("source"), path),
        };
        if field.is_empty() || name.is_empty() || name.contains(':') {
            return Err(KeyError::invalid(key, entry, "Expected [struct.]field[:name]"));
        }
        let new_name = format!("{prefix}{name}").into();
        Ok(Reference { parent: parent.map(str::to_owned), field: field.to_owned(), new_name })
    };
    parsed.list(key).iter().filter(|entry| !entry.is_empty()).map(read).collect()
}
