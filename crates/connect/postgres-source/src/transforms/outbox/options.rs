//! The configuration of `EventRouter`.

use connect_api::config::{ConfigDef, ConfigKey, ConfigType, KeyError, ParsedConfig};
use connect_api::data::Text;

use super::payload::Expansion;
use crate::config::Adjustment;
use crate::config::keys::{ADJUSTMENTS, choice, flag, text};

const PLACEMENTS: &str = "table.fields.additional.placement";
const ERROR_ON_MISSING: &str = "table.fields.additional.error.on.missing";

/// The names are those of the outbox table's columns.
pub(super) struct Options {
    pub(super) id: String,
    pub(super) key: String,
    pub(super) payload: String,
    pub(super) route: String,
    pub(super) timestamp: Option<String>,
    pub(super) schema_version: Option<String>,
    pub(super) additions: Vec<Addition>,
    pub(super) requires_additions: bool,
    pub(super) on_update: OnUpdate,
    pub(super) has_tombstones: bool,
    pub(super) expansion: Option<Expansion>,
}

/// An entry of `table.fields.additional.placement`.
pub(super) struct Addition {
    pub(super) column: String,
    pub(super) placement: Placement,
    pub(super) alias: Text,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Placement {
    Header,
    Envelope,
    Partition,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OnUpdate {
    Warn,
    LogError,
    Fail,
}

pub(crate) fn definition() -> ConfigDef {
    let (nulls, empty_arrays) = (&["ignore", "optional_bytes"], &["ignore", "optional_string"]);
    let unused = |key| text(key, "Has no effect.");
    ConfigDef::new([
        text("table.field.event.id", "The column for the header `id`.").default("id"),
        text("table.field.event.key", "The column for the key.").default("aggregateid"),
        text("table.field.event.payload", "The column for the value.").default("payload"),
        text("table.field.event.timestamp", "The column for the timestamp."),
        text("table.field.event.schema.version", "The column for the version of the envelope."),
        ConfigKey::new(PLACEMENTS, ConfigType::List, "Further columns: `column:header:alias,...`."),
        choice("table.field.additional.missing", &["error", "ignore"], "Handles a missing column."),
        flag(ERROR_ON_MISSING, true, "The same, as Debezium 3.5 and earlier name it."),
        choice("table.op.invalid.behavior", &["warn", "error", "fatal"], "Handles an update."),
        flag("table.expand.json.payload", false, "Turns a JSON payload into a struct."),
        choice("table.json.payload.null.behavior", nulls, "Whether its null fields are kept."),
        choice("table.json.payload.empty.array.behavior", empty_arrays, "The same for `[]`."),
        choice("field.name.adjustment.mode", ADJUSTMENTS, "Makes its field names valid in Avro."),
        text("route.by.field", "The column that selects the topic.").default("aggregatetype"),
        text("route.topic.regex", "The pattern of that column's value.")
            .default("(?<routedByValue>.*)"),
        text("route.topic.replacement", "The topic for a value that matches.")
            .default("outbox.event.${routedByValue}"),
        flag("route.tombstone.on.empty.payload", false, "Makes an empty payload a tombstone."),
        unused("table.field.event.type"),
        unused("tracing.span.context.field"),
        unused("tracing.operation.name"),
        unused("tracing.with.context.field.only"),
    ])
}

impl Options {
    pub(super) fn read(parsed: &ParsedConfig) -> Result<Self, KeyError> {
        let column = |key| parsed.string(key).to_owned();
        let optional = |key| parsed.optional_string(key).map(str::to_owned);
        let is_kept = |key| parsed.string(key) != "ignore";
        let additions = parsed.list(PLACEMENTS).iter().map(|entry| Addition::parse(entry));
        Ok(Self {
            id: column("table.field.event.id"),
            key: column("table.field.event.key"),
            payload: column("table.field.event.payload"),
            route: column("route.by.field"),
            timestamp: optional("table.field.event.timestamp"),
            schema_version: optional("table.field.event.schema.version"),
            additions: additions.collect::<Result<_, _>>()?,
            requires_additions: is_kept("table.field.additional.missing")
                && parsed.boolean(ERROR_ON_MISSING),
            on_update: match parsed.string("table.op.invalid.behavior") {
                "error" => OnUpdate::LogError,
                "fatal" => OnUpdate::Fail,
                _ => OnUpdate::Warn,
            },
            has_tombstones: parsed.boolean("route.tombstone.on.empty.payload"),
            expansion: parsed.boolean("table.expand.json.payload").then(|| Expansion {
                keeps_nulls: is_kept("table.json.payload.null.behavior"),
                keeps_empty_arrays: is_kept("table.json.payload.empty.array.behavior"),
                names: Adjustment::read(parsed, "field.name.adjustment.mode"),
            }),
        })
    }
}

impl Addition {
    fn parse(entry: &str) -> Result<Self, KeyError> {
        let reason = "Expected column:placement[:alias], with header, envelope or partition";
        let invalid = || KeyError::invalid(PLACEMENTS, entry, reason);
        let (column, placement, alias) = match Vec::from_iter(entry.split(':').map(str::trim))[..] {
            [column, placement] => (column, placement, column),
            [column, placement, alias] => (column, placement, alias),
            _ => return Err(invalid()),
        };
        let placement = match placement.to_ascii_lowercase().as_str() {
            "header" => Placement::Header,
            "envelope" => Placement::Envelope,
            "partition" => Placement::Partition,
            _ => return Err(invalid()),
        };
        Ok(Self { column: column.to_owned(), placement, alias: alias.into() })
    }
}
