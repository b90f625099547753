//! The connector's configuration, with the combinations of keys checked.

mod keys;
mod url;

use std::time::Duration;

use connect_api::ConfigMap;
use connect_api::config::{KeyError, ParsedConfig, parse_time_zone};
use connect_api::data::Nulls;

use crate::sql::{InsertMode, KeyMode, Literals, Mapping, Names, has_topic_per_table};

pub(crate) use keys::{config_def, is_known, is_unsupported};
pub(crate) use url::Target;

const KAFKA_KEY_COLUMNS: [&str; 3] = ["__connect_topic", "__connect_partition", "__connect_offset"];

pub(crate) struct SinkConfig {
    pub(crate) connector: String,
    pub(crate) target: Target,
    pub(crate) connection_attempts: i64,
    pub(crate) connection_backoff: Duration,
    pub(crate) retries_max: i64,
    pub(crate) retry_backoff: Duration,
    pub(crate) request_rows_max: usize,
    /// The quoted name, if offsets are stored in the database.
    pub(crate) offsets_table: Option<String>,
    pub(crate) applies_truncations: bool,
    /// Whether each table is known to get the records of one topic only.
    pub(crate) has_topic_per_table: bool,
    pub(crate) mapping: Mapping,
}

impl SinkConfig {
    pub(crate) fn parse(config: &ConfigMap) -> Result<Self, KeyError> {
        let parsed = config_def().parse(config)?;
        let duration = |key| Duration::from_millis(parsed.integer(key).unsigned_abs());
        let mapping = mapping(&parsed)?;
        let table = |key| {
            let name = mapping.names.table(parsed.string(key), "t");
            name.map_err(|error| KeyError::invalid(key, parsed.string(key), &error.message))
        };
        table("table.name.format")?;
        let offsets_table = table("klamm.offsets.table")?;
        Ok(Self {
            connector: config.get("name").unwrap_or_default().to_owned(),
            target: Target::parse(config, &parsed)?,
            connection_attempts: parsed.integer("connection.attempts"),
            connection_backoff: duration("connection.backoff.ms"),
            retries_max: parsed.integer("max.retries"),
            retry_backoff: duration("retry.backoff.ms"),
            request_rows_max: parsed.integer("batch.size").max(1) as usize,
            offsets_table: parsed.boolean("klamm.exactly.once").then_some(offsets_table),
            applies_truncations: mapping.deletes && parsed.boolean("klamm.truncate.enabled"),
            has_topic_per_table: has_topic_per_table(config, &mapping.table_format),
            mapping,
        })
    }
}

fn mapping(parsed: &ParsedConfig) -> Result<Mapping, KeyError> {
    let invalid = |key, reason| KeyError::invalid(key, parsed.string(key), reason);
    let insert_mode = match parsed.string("insert.mode") {
        "upsert" => InsertMode::Upsert,
        "update" => InsertMode::Update,
        _ => InsertMode::Insert,
    };
    let key_mode = match parsed.string("pk.mode") {
        "kafka" => KeyMode::Kafka,
        "record_key" => KeyMode::RecordKey,
        "record_value" => KeyMode::RecordValue,
        _ => KeyMode::None,
    };
    if key_mode == KeyMode::None && insert_mode != InsertMode::Insert {
        return Err(invalid("pk.mode", "an insert.mode of upsert or update needs a primary key"));
    }
    if key_mode != KeyMode::RecordKey && parsed.boolean("delete.enabled") {
        return Err(invalid("pk.mode", "delete.enabled=true needs pk.mode=record_key"));
    }
    let key_fields = match (key_mode, parsed.list("pk.fields")) {
        (KeyMode::Kafka, []) => KAFKA_KEY_COLUMNS.map(str::to_owned).into(),
        (KeyMode::Kafka, names) if names.len() != KAFKA_KEY_COLUMNS.len() => {
            let reason = "pk.mode=kafka needs three names, for the topic, partition and offset";
            return Err(KeyError::invalid("pk.fields", &names.join(","), reason));
        }
        (_, names) => names.to_vec(),
    };
    let time_zone = parse_time_zone("db.timezone", parsed.string("db.timezone"))?;
    Ok(Mapping {
        insert_mode,
        key_mode,
        key_fields,
        value_fields: parsed.list("fields.whitelist").to_vec(),
        deletes: parsed.boolean("delete.enabled"),
        creates_tables: parsed.boolean("auto.create"),
        adds_columns: parsed.boolean("auto.evolve"),
        relaxes_columns: parsed.boolean("klamm.auto.relax"),
        may_repeat: !parsed.boolean("klamm.exactly.once"),
        placeholder: parsed.string("klamm.unavailable.value.placeholder").to_owned(),
        table_format: parsed.string("table.name.format").to_owned(),
        names: Names { folds_case: parsed.string("quote.sql.identifiers") == "never" },
        literals: Literals { time_zone, nulls: Nulls::of(parsed) },
    })
}
