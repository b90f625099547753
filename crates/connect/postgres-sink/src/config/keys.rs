//! The definitions of the connector's keys.

use connect_api::config::ConfigType::{Boolean, Int, List, Long, Password, String};
use connect_api::config::{ConfigDef, ConfigKey as Key};
use connect_api::data::Nulls;

/// Keys without effect here. The last ones belong to the JDBC source or to converters, but are
/// common in sinks' configurations.
const IGNORED: &[&str] = &[
    "mssql.use.merge.holdlock",
    "trim.sensitive.log",
    "numeric.mapping",
    "poll.interval.ms",
    "schema.registry.url",
    "schemas.enable",
    "key.deserializer",
    "value.deserializer",
];

/// The keys of Java's connector whose features are missing here.
const UNSUPPORTED: &[&str] = &[
    "date.calendar.system",
    "jdbc.credentials.provider.class",
    "sql.complex.types.enable",
    "string.output.value.column.name",
    "timestamp.fields.list",
    "timestamp.precision.mode",
];

pub(crate) fn config_def() -> ConfigDef {
    let groups = [("Connection", connection()), ("Writes", writes()), ("Mapping", mapping())];
    let keys =
        groups.into_iter().flat_map(|(name, keys)| keys.into_iter().map(move |it| it.group(name)));
    ConfigDef::new(keys)
}

/// The parser of the URL checks the keys below `connection.`, which are driver properties.
pub(crate) fn is_known(key: &str) -> bool {
    key.starts_with("connection.") || IGNORED.contains(&key)
}

pub(crate) fn is_unsupported(key: &str) -> bool {
    UNSUPPORTED.contains(&key)
}

pub(super) fn connection() -> Vec<Key> {
    vec![
        Key::new("connection.url", String, "jdbc:postgresql://HOST:PORT/DATABASE").required(),
        Key::new("connection.user", String, "The role that logs in."),
        Key::new("connection.password", Password, "The password of the role."),
        Key::new("connection.attempts", Int, "Connection attempts when a task starts.")
            .default("3")
            .at_least(1),
        Key::new("connection.backoff.ms", Long, "The backoff between those attempts.")
            .default("10000")
            .at_least(0),
        Key::new("dialect.name", String, "Only PostgreSQL is supported.")
            .one_of(&["PostgreSqlDatabaseDialect", ""]),
    ]
}

fn writes() -> Vec<Key> {
    vec![
        Key::new("insert.mode", String, "The statement that writes a record.")
            .default("insert")
            .one_of(&["insert", "upsert", "update"]),
        Key::new("delete.enabled", Boolean, "Whether a tombstone deletes its row.")
            .default("false"),
        Key::new("batch.size", Int, "The most rows in one request.").default("3000").at_least(0),
        Key::new("auto.create", Boolean, "Whether missing tables are created.").default("false"),
        Key::new("auto.evolve", Boolean, "Whether missing columns are added.").default("false"),
        Key::new("klamm.auto.relax", Boolean, "Whether columns are widened and made nullable.")
            .default("false"),
        Key::new("max.retries", Int, "Retries during an outage before the task fails.")
            .default("10")
            .at_least(0),
        Key::new("retry.backoff.ms", Int, "The backoff before a retry.")
            .default("3000")
            .at_least(0),
        Key::new("klamm.exactly.once", Boolean, "Whether offsets are stored with the rows.")
            .default("false"),
        Key::new("klamm.offsets.table", String, "The table for those offsets.")
            .default("klamm_connect_offsets"),
    ]
}

fn mapping() -> Vec<Key> {
    vec![
        Key::new("table.name.format", String, "The table; ${topic} is the record's topic.")
            .default("${topic}"),
        Key::new("table.types", List, "No effect: any table or writable view is accepted.")
            .default("TABLE"),
        Key::new("pk.mode", String, "The source of the primary key.").default("none").one_of(&[
            "none",
            "kafka",
            "record_key",
            "record_value",
        ]),
        Key::new("pk.fields", List, "The columns of the primary key.").default(""),
        Key::new("fields.whitelist", List, "The fields of the value to write; empty for all.")
            .default(""),
        Key::new("quote.sql.identifiers", String, "With never, names are folded to lower case.")
            .default("always")
            .one_of(&["always", "never"]),
        Nulls::key(),
        Key::new("db.timezone", String, "The time zone in which timestamps are written.")
            .default("UTC"),
        Key::new("date.timezone", String, "No effect: a date is never shifted.")
            .one_of(&["DB_TIMEZONE", "UTC"]),
        Key::new("klamm.truncate.enabled", Boolean, "With delete.enabled, applies TRUNCATE.")
            .default("true"),
        Key::new("klamm.unavailable.value.placeholder", String, "Marks an unchanged column.")
            .default("__debezium_unavailable_value"),
    ]
}
