//! The keys of the connector: those that it implements, those of Debezium that it accepts only at
//! values that change nothing, and those that it ignores because they only tune Debezium. Any other
//! key causes a warning, because Debezium ignores it too, unless it is a property of the driver.

use connect_api::ConfigMap;
use connect_api::config::ConfigType::{Boolean, Int, Long, Password};
use connect_api::config::{ConfigDef, ConfigKey, ConfigType, ConfigValue, KeyError};
use connect_postgres::{BindingMode, SslMode};

/// Keys of features that are not implemented, with the accepted values besides the empty one.
const RESTRICTED: &[(&str, &[&str])] = &[
    ("converters", &[]),
    ("database.initial.statements", &[]),
    ("database.sslfactory", &[]),
    ("guardrail.collections.max", &["0"]),
    ("include.schema.comments", &["false"]),
    ("notification.enabled.channels", &["log", "jmx"]),
    ("openlineage.integration.enabled", &["false"]),
    ("post.processors", &[]),
    ("signal.enabled.channels", &["source"]),
    ("slot.stream.params", &[]),
    ("snapshot.query.mode", &["select_all"]),
    ("snapshot.tables.order.by.row.count", &["disabled"]),
    (
        "sourceinfo.struct.maker",
        &["io.debezium.connector.postgresql.PostgresSourceInfoStructMaker"],
    ),
    ("table.ignore.builtin", &["true"]),
    ("topic.naming.strategy", &["io.debezium.schema.SchemaTopicNamingStrategy"]),
    (
        "transaction.metadata.factory",
        &["io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory"],
    ),
    ("xmin.fetch.interval.ms", &["0"]),
];

/// Keys without an effect on records, including those that users copy from workers, other
/// connectors and older releases. A trailing dot makes a prefix.
const IGNORED: &str = "acks auto.create.topics.enable behavior.on.null.values bootstrap.servers \
    connection.validation.timeout.ms custom.metric.tags custom.sanitize.pattern \
    database.ApplicationName database.allowPublicKeyRetrieval database.connectTimeout \
    database.exclude.list database.history database.history. database.include.list database.schema \
    database.server.id database.server.name database.tcpKeepAlive errors.max.retries \
    errors.retry.delay.initial.ms errors.retry.delay.max.ms event.processing.failure.handling.mode \
    executor.shutdown.timeout.ms guardrail.collections.limit.action include.query \
    include.schema.changes incremental.snapshot. internal.advanced.metrics.enable \
    legacy.snapshot.max.threads lsn.flush.timeout. max.queue.size max.queue.size.in.bytes \
    memory.management. notification. offset.flush. offset.storage offset.storage. openlineage. \
    poll.interval.ms query.fetch.size read.only retriable.restart.connector.wait.ms \
    schema.history.internal schema.history.internal. schema.refresh.mode schema.registry.url \
    schemas.enable signal. slot.max.retries slot.retry.delay.ms snapshot.delay.ms \
    snapshot.fetch.size snapshot.isolation.mode snapshot.lock.timeout.ms snapshot.locking.mode \
    snapshot.max.threads snapshot.max.threads.multiplier snapshot.mode.configuration.based. \
    statistics.metrics.enabled streaming.delay.ms topic.cache.size";

/// Prefixes of implemented keys whose names contain a parameter.
const PARAMETERIZED: [&str; 3] =
    ["column.mask.", "column.truncate.", "snapshot.select.statement.overrides."];

pub(crate) const SIGNALS: &str = "klamm.signals";

pub(crate) const ADJUSTMENTS: &[&str] = &["none", "avro", "avro_unicode"];

pub(crate) fn definition() -> ConfigDef {
    let groups = [
        ("Connection", connection()),
        ("Replication", replication()),
        ("Incremental snapshots", incremental_snapshots()),
        ("Filters", filters()),
        ("Events", events()),
        ("Types", types()),
    ];
    let keys = groups.map(|(group, keys)| keys.into_iter().map(move |key| key.group(group)));
    ConfigDef::new(keys.into_iter().flatten())
}

pub(super) fn check_restricted(config: &ConfigMap) -> Result<(), KeyError> {
    let defined = connection();
    let is_for_driver = |key: &&String| {
        key.starts_with("database.") && !is_known(key) && defined.iter().all(|it| it.name != **key)
    };
    let of_driver = config.keys().filter(is_for_driver).map(|key| (key.as_str(), &[][..]));
    for (key, accepted) in RESTRICTED.iter().copied().chain(of_driver) {
        let value = config.get(key).unwrap_or_default().trim();
        if !value.is_empty() && !accepted.iter().any(|it| it.eq_ignore_ascii_case(value)) {
            // Without the value, because a property of the driver may be a secret.
            let message = format!(
                "The built-in PostgreSQL connector does not support this value of {key}; remove \
                the key, or install the Java plugin in plugin.path"
            );
            return Err(KeyError::new(key, message));
        }
    }
    Ok(())
}

/// Whether a key is known although it is not defined.
pub(crate) fn is_known(key: &str) -> bool {
    let mut names = IGNORED.split(' ').chain(PARAMETERIZED).chain(RESTRICTED.iter().map(|it| it.0));
    names.any(|name| key == name || name.ends_with('.') && key.starts_with(name))
}

fn connection() -> Vec<ConfigKey> {
    vec![
        text("database.hostname", "The host of the server, or a list of HOST[:PORT].").required(),
        between(1, 65_535, "database.port", "The port of the server.").default("5432"),
        text("database.user", "A user with the REPLICATION attribute.").required(),
        ConfigKey::new("database.password", Password, "The user's password."),
        text("database.dbname", "The database to capture.").required(),
        choice("database.sslmode", SslMode::NAMES, "Whether TLS is used and verified.")
            .default("prefer"),
        choice("database.channelBinding", BindingMode::NAMES, "Whether SCRAM authenticates TLS."),
        text("database.sslrootcert", "The file with the trusted certificates."),
        text("database.sslcert", "The file with the client's certificate."),
        text("database.sslkey", "The file with the client's private key."),
        ConfigKey::new("database.sslpassword", Password, "The password of the private key."),
        number("database.query.timeout.ms", "600000", "How long the server may be silent."),
    ]
}

fn replication() -> Vec<ConfigKey> {
    let snapshots = &["initial", "initial_only", "no_data", "never", "always", "when_needed"];
    let publications = &["all_tables", "filtered", "no_tables", "disabled"];
    let strategies = &["trust_offset", "trust_slot", "trust_greater_lsn", "no_validation"];
    let flushes = &["connector", "connector_and_driver", "manual"];
    let is_slot_byte = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_');
    vec![
        choice("plugin.name", &["pgoutput"], "The output plugin of the slot."),
        text("slot.name", "The replication slot; unique in the server.")
            .default("debezium")
            .validator(name(63, is_slot_byte, "lowercase letters, digits and underscores")),
        flag(
            "slot.drop.on.stop",
            false,
            "Drops the slot when the task stops, which loses changes.",
        ),
        flag("slot.failover", false, "Creates a failover slot in PostgreSQL 17 or later."),
        text("publication.name", "The publication to stream.")
            .default("dbz_publication")
            .validator(name(63, |byte| byte != 0, "bytes")),
        text("publication.autocreate.mode", "The published tables; if unset, the captured ones.")
            .validator(unset_or(publications)),
        flag("publish.via.partition.root", false, "Publishes partitions as their root table."),
        text("replica.identity.autoset.values", "Replica identities to set: `pattern:FULL,...`."),
        choice("snapshot.mode", snapshots, "When the existing rows are read."),
        text("snapshot.select.statement.overrides", "Tables with a query under `<key>.<table>`."),
        choice("offset.mismatch.strategy", strategies, "Handles a slot ahead of the offset."),
        choice("lsn.flush.mode", flushes, "With `manual`, the connector never advances the slot."),
        flag("flush.lsn.source", true, "Deprecated: false means `lsn.flush.mode=manual`."),
        number("status.update.interval.ms", "10000", "The time between status updates.")
            .at_least(1),
        number("max.batch.size", "2048", "The number of records that ends a batch.").at_least(1),
        number("heartbeat.interval.ms", "0", "The time between heartbeats; 0 disables them."),
        text("heartbeat.action.query", "A statement to run for each heartbeat."),
        ConfigKey::new("klamm.wal.warning.bytes", Long, "The retained WAL that causes a warning.")
            .default("1073741824")
            .at_least(0),
        number("klamm.wal.check.interval.ms", "60000", "The time between WAL checks.").at_least(1),
    ]
}

fn incremental_snapshots() -> Vec<ConfigKey> {
    vec![
        text("signal.data.collection", "The `schema.table` whose new rows are signals."),
        number("incremental.snapshot.chunk.size", "1024", "The rows of one query.").at_least(1),
        text(SIGNALS, "The signals of `klamm connectors snapshot`; each is executed once."),
    ]
}

fn filters() -> Vec<ConfigKey> {
    vec![
        text("schema.include.list", "Patterns of the schemas to capture."),
        text("schema.exclude.list", "Patterns of the schemas to omit."),
        text("table.include.list", "Patterns of `schema.table` to capture."),
        text("table.exclude.list", "Patterns of `schema.table` to omit."),
        text("column.include.list", "Patterns of `schema.table.column` to include in values."),
        text("column.exclude.list", "Patterns of `schema.table.column` to omit from values."),
        text("message.prefix.include.list", "Patterns of the prefixes of messages to capture."),
        text("message.prefix.exclude.list", "Patterns of the prefixes of messages to omit."),
        text("snapshot.include.collection.list", "Patterns of the captured tables to snapshot."),
        ConfigKey::new(
            "skipped.operations",
            ConfigType::List,
            "Any of c, u, d and t, or none; if unset, a TRUNCATE fails the task.",
        ),
        flag("skip.messages.without.change", false, "Omits updates of omitted columns only."),
    ]
}

fn events() -> Vec<ConfigKey> {
    let topic = |key, documentation| {
        let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
        text(key, documentation).validator(name(249, is_valid, "letters, digits, '.', '_' and '-'"))
    };
    vec![
        topic("topic.prefix", "The start of topic names; it also identifies the offset.")
            .required(),
        topic("topic.delimiter", "The separator in topic names.").default("."),
        topic("topic.transaction", "The end of the transaction topic's name.")
            .default("transaction"),
        topic("topic.heartbeat.prefix", "The start of the heartbeat topic's name."),
        topic("heartbeat.topics.prefix", "The default of `topic.heartbeat.prefix`.")
            .default("__debezium-heartbeat"),
        text("topic.heartbeat.name", "The whole name of the heartbeat topic."),
        text("message.key.columns", "Keys other than the primary key: `table:column,column;...`."),
        flag("tombstones.on.delete", true, "Sends a tombstone after each delete event."),
        flag("provide.transaction.metadata", false, "Marks the boundaries of transactions."),
        flag("extended.headers.enabled", true, "Adds the `__debezium.context` headers."),
        choice("schema.name.adjustment.mode", ADJUSTMENTS, "Makes schema names valid in Avro."),
        choice("field.name.adjustment.mode", ADJUSTMENTS, "Makes field names valid in Avro."),
    ]
}

fn types() -> Vec<ConfigKey> {
    let times = &[
        "adaptive",
        "adaptive_time_microseconds",
        "connect",
        "isostring",
        "microseconds",
        "nanoseconds",
    ];
    let binaries = &["bytes", "base64", "base64-url-safe", "hex"];
    let failures = &["warn", "fail", "skip"];
    vec![
        choice("decimal.handling.mode", &["precise", "double", "string"], "The form of decimals."),
        choice("time.precision.mode", times, "The form of dates and times without a time zone."),
        choice("binary.handling.mode", binaries, "The form of binary values."),
        text("interval.handling.mode", "The form of intervals; if unset, numeric where exact.")
            .validator(unset_or(&["numeric", "string"])),
        choice("hstore.handling.mode", &["json", "map"], "The form of hstore values."),
        between(0, 18, "money.fraction.digits", "The scale of money.").default("2"),
        ConfigKey::new(
            "include.unknown.datatypes",
            Boolean,
            "Sends other types as bytes, or omits them; if unset, they are sent as text.",
        ),
        text("unavailable.value.placeholder", "Replaces an unchanged TOAST value.")
            .default("__debezium_unavailable_value"),
        text("column.propagate.source.type", "Patterns of columns whose schemas name their type."),
        text("datatype.propagate.source.type", "The same, by patterns of `schema.table.type`."),
        text(
            "event.converting.failure.handling.mode",
            "Handles values that do not fit their schema; if unset, they are sent as text.",
        )
        .validator(unset_or(failures)),
    ]
}

pub(crate) fn text(key: &'static str, documentation: &'static str) -> ConfigKey {
    ConfigKey::new(key, ConfigType::String, documentation)
}

pub(crate) fn flag(key: &'static str, default: bool, documentation: &'static str) -> ConfigKey {
    ConfigKey::new(key, Boolean, documentation).default(default.to_string())
}

/// The first choice is the default.
pub(crate) fn choice(
    key: &'static str,
    choices: &'static [&'static str],
    documentation: &'static str,
) -> ConfigKey {
    text(key, documentation).one_of(choices).default(choices[0])
}

/// Validates a choice whose absence has a meaning of its own.
fn unset_or(choices: &'static [&'static str]) -> impl Fn(&ConfigValue) -> Result<(), String> {
    move |value| match value {
        ConfigValue::String(text) if !choices.contains(&text.as_str()) => {
            Err(format!("String must be one of: {}", choices.join(", ")))
        }
        _ => Ok(()),
    }
}

fn number(key: &'static str, default: &'static str, documentation: &'static str) -> ConfigKey {
    ConfigKey::new(key, Int, documentation).default(default).at_least(0)
}

fn between(min: i64, max: i64, key: &'static str, documentation: &'static str) -> ConfigKey {
    ConfigKey::new(key, Int, documentation).validator(move |value| match value {
        ConfigValue::Integer(number) if (min..=max).contains(number) => Ok(()),
        _ => Err(format!("Value must be between {min} and {max}")),
    })
}

fn name(
    size_max: usize,
    is_valid: fn(u8) -> bool,
    valid: &'static str,
) -> impl Fn(&ConfigValue) -> Result<(), String> {
    move |value| match value {
        ConfigValue::String(name)
            if (1..=size_max).contains(&name.len()) && name.bytes().all(is_valid) =>
        {
            Ok(())
        }
        _ => Err(format!("Value must consist of 1 to {size_max} {valid}")),
    }
}
