//! A connector's configuration, checked and parsed.

use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::path::PathBuf;
use std::time::Duration;

use connect_api::config::{ConfigValue, KeyError, ParsedConfig};
use connect_api::{Bytes, ConfigMap};
use connect_postgres::{BindingMode, ConnectionSettings, SslMode, TlsSettings, parse_server};

use super::former_names::FormerNames;
use super::keys;
use super::masks::Mask;
use super::names::{Naming, TableName};
use super::patterns::{Filter, MatchResult, Patterns};
use super::replication::{Replication, SnapshotMode};
use super::signals::Signal;
use super::tables::TableFilter;
use crate::types::{BinaryMode, DecimalMode, Modes, TimeMode};

/// Stands for a timeout of 0.
const NO_TIMEOUT: Duration = Duration::from_secs(u32::MAX as u64);
const FAILURE_MODE: &str = "event.converting.failure.handling.mode";

pub(crate) struct Settings {
    connector: String,
    pub(crate) connection: ConnectionSettings,
    pub(crate) response_timeout: Duration,
    pub(crate) replication: Replication,
    pub(crate) batch_records_max: usize,
    pub(crate) naming: Naming,
    pub(crate) captured: TableFilter,
    signal_table: Option<String>,
    pub(crate) signals: Vec<Signal>,
    pub(crate) chunk_rows_max: usize,
    pub(crate) columns: Filter,
    pub(crate) message_prefixes: Filter,
    pub(crate) snapshot_tables: Patterns,
    /// Queries by `schema.table`.
    pub(crate) snapshot_queries: BTreeMap<String, String>,
    /// Tables and their key columns.
    pub(crate) custom_keys: Vec<(Patterns, Patterns)>,
    pub(crate) masks: Vec<(Patterns, Mask)>,
    pub(crate) propagated_columns: Patterns,
    pub(crate) propagated_types: Patterns,
    pub(crate) modes: Modes,
    pub(crate) placeholder: Bytes,
    pub(crate) conversion_failure: ConversionFailure,
    skipped_operations: Vec<String>,
    /// Whether the user has yet to decide what a `TRUNCATE` means for the consumers.
    pub(crate) stops_at_truncate: bool,
    /// Whether the rows are events of an outbox, which a snapshot would send again.
    pub(crate) is_outbox: bool,
    /// Whether a transform of this connector would drop a truncate event.
    pub(crate) drops_truncate_events: bool,
    /// Whether the records' schemas tell consumers the defaults of the columns.
    pub(crate) sends_defaults: bool,
    /// The further names under which the rules for columns apply.
    pub(crate) former_names: FormerNames,
    pub(crate) skips_unchanged_rows: bool,
    pub(crate) has_tombstones: bool,
    pub(crate) has_transaction_metadata: bool,
    pub(crate) has_context_headers: bool,
}

/// The handling of a value that its schema cannot represent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConversionFailure {
    /// The field is a string in that record, and has PostgreSQL's text.
    Text,
    Fail,
    Warn,
    Skip,
}

impl Settings {
    pub(crate) fn read(config: &ConfigMap) -> Result<Self, KeyError> {
        let parsed = keys::definition().parse(config)?;
        keys::check_restricted(config)?;
        let is_undecided = config.get("skipped.operations").is_none();
        let has_transform = |name: &str| {
            config.iter().any(|(key, class)| {
                key.starts_with("transforms.") && key.ends_with(".type") && class.contains(name)
            })
        };
        let is_outbox = has_transform("EventRouter");
        let mut skipped_operations = skipped_operations(&parsed)?;
        // The rows of an outbox are events that were sent, so nothing is copied from that table.
        skipped_operations.extend((is_undecided && is_outbox).then(|| "t".to_owned()));
        Ok(Self {
            connector: config.get("name").unwrap_or("NAME").to_owned(),
            connection: connection(&parsed),
            response_timeout: match parsed.integer("database.query.timeout.ms") {
                0 => NO_TIMEOUT,
                timeout_ms => Duration::from_millis(timeout_ms.unsigned_abs()),
            },
            replication: Replication::read(&parsed)?,
            batch_records_max: parsed.integer("max.batch.size") as usize,
            naming: Naming::read(&parsed),
            captured: TableFilter::read(config)?,
            signal_table: parsed.optional_string("signal.data.collection").map(str::to_owned),
            signals: Signal::read_all(parsed.optional_string(keys::SIGNALS))?,
            chunk_rows_max: parsed.integer("incremental.snapshot.chunk.size") as usize,
            columns: Filter::read(config, "column")?,
            message_prefixes: Filter::read(config, "message.prefix")?,
            snapshot_tables: Patterns::read(config, "snapshot.include.collection.list")?,
            snapshot_queries: snapshot_queries(config)?,
            custom_keys: custom_keys(config)?,
            masks: Mask::read_all(config)?,
            propagated_columns: Patterns::read(config, "column.propagate.source.type")?,
            propagated_types: Patterns::read(config, "datatype.propagate.source.type")?,
            modes: modes(&parsed),
            placeholder: placeholder(&parsed)?,
            conversion_failure: match parsed.optional_string(FAILURE_MODE) {
                None => ConversionFailure::Text,
                Some("fail") => ConversionFailure::Fail,
                Some("skip") => ConversionFailure::Skip,
                Some(_) => ConversionFailure::Warn,
            },
            skipped_operations,
            stops_at_truncate: is_undecided && !is_outbox,
            is_outbox,
            drops_truncate_events: has_transform("ExtractNewRecordState"),
            sends_defaults: true,
            former_names: FormerNames::default(),
            skips_unchanged_rows: parsed.boolean("skip.messages.without.change"),
            has_tombstones: parsed.boolean("tombstones.on.delete"),
            has_transaction_metadata: parsed.boolean("provide.transaction.metadata"),
            has_context_headers: parsed.boolean("extended.headers.enabled"),
        })
    }

    /// The command that sends the existing rows of a table.
    pub(crate) fn snapshot_command(&self, table: &TableName) -> String {
        let [connector, table] =
            [&self.connector, &table.to_string()].map(|it| terminal::words::quote(it));
        format!("klamm connectors snapshot {connector} {table}")
    }

    pub(crate) fn is_captured(&self, name: &TableName) -> MatchResult<bool> {
        self.captured.includes(name)
    }

    pub(crate) const fn has_column_rules(&self) -> bool {
        !(self.masks.is_empty()
            && self.columns.included.is_empty()
            && self.columns.excluded.is_empty())
    }

    /// Whether the task may take a snapshot of a table that nobody has requested. An incremental
    /// snapshot cannot run a custom query, and would send the rows that the query omits.
    pub(crate) fn allows_snapshot(&self, name: &TableName) -> MatchResult<bool> {
        let name = name.to_string();
        Ok(self.replication.snapshot_mode != SnapshotMode::NoData
            && !self.snapshot_queries.contains_key(&name)
            && self.snapshot_tables.is_empty_or_matches(&name)?)
    }

    /// `signal.data.collection`, which may start with the name of the database.
    pub(crate) fn signal_table(&self) -> Option<&str> {
        let name = self.signal_table.as_deref().filter(|name| !name.is_empty())?;
        let rest = name.strip_prefix(&self.connection.database).and_then(|it| it.strip_prefix('.'));
        Some(rest.filter(|rest| rest.contains('.')).unwrap_or(name))
    }

    pub(crate) fn is_signal_table(&self, name: &TableName) -> bool {
        self.signal_table().is_some_and(|it| name.is(it))
    }

    pub(crate) fn is_skipped(&self, operation: &str) -> bool {
        self.skipped_operations.iter().any(|skipped| skipped == operation)
    }
}

fn connection(parsed: &ParsedConfig) -> ConnectionSettings {
    let path = |key| parsed.optional_string(key).filter(|it| !it.is_empty()).map(PathBuf::from);
    let tls = TlsSettings {
        mode: SslMode::parse(parsed.string("database.sslmode")).expect("the key lists the modes"),
        root_certificate: path("database.sslrootcert"),
        certificate: path("database.sslcert"),
        key: path("database.sslkey"),
        key_password: parsed.password("database.sslpassword").cloned(),
        channel_binding: BindingMode::parse(parsed.string("database.channelBinding"))
            .expect("the key lists the modes"),
    };
    let port = parsed.integer("database.port") as u16;
    // A bare IPv6 address has no port. Any other invalid entry fails as the name of a host.
    let server = |text: &str| {
        let server = parse_server(text, port).filter(|_| text.parse::<Ipv6Addr>().is_err());
        server.unwrap_or_else(|| (text.to_owned(), port))
    };
    let servers =
        Vec::from_iter(parsed.string("database.hostname").split(',').map(str::trim).map(server));
    let defaults = ConnectionSettings::new(
        "",
        port,
        parsed.string("database.dbname"),
        parsed.string("database.user"),
    );
    let password = parsed.password("database.password").cloned();
    ConnectionSettings { requires_primary: servers.len() > 1, servers, password, tls, ..defaults }
}

fn modes(parsed: &ParsedConfig) -> Modes {
    Modes {
        decimal: match parsed.string("decimal.handling.mode") {
            "double" => DecimalMode::Double,
            "string" => DecimalMode::String,
            _ => DecimalMode::Precise,
        },
        time: match parsed.string("time.precision.mode") {
            "adaptive_time_microseconds" => TimeMode::AdaptiveTimeMicroseconds,
            "connect" => TimeMode::Connect,
            "isostring" => TimeMode::IsoString,
            "microseconds" => TimeMode::Microseconds,
            "nanoseconds" => TimeMode::Nanoseconds,
            _ => TimeMode::Adaptive,
        },
        binary: match parsed.string("binary.handling.mode") {
            "base64" => BinaryMode::Base64,
            "base64-url-safe" => BinaryMode::Base64UrlSafe,
            "hex" => BinaryMode::Hex,
            _ => BinaryMode::Bytes,
        },
        is_interval_text: parsed.optional_string("interval.handling.mode") == Some("string"),
        keeps_zones: parsed.optional_string("event.converting.failure.handling.mode").is_none(),
        approximates_months: parsed.optional_string("interval.handling.mode") == Some("numeric"),
        is_hstore_map: parsed.string("hstore.handling.mode") == "map",
        money_scale: parsed.integer("money.fraction.digits") as i32,
        includes_unknown: match parsed.value("include.unknown.datatypes") {
            ConfigValue::Boolean(includes) => Some(*includes),
            _ => None,
        },
    }
}

fn snapshot_queries(config: &ConfigMap) -> Result<BTreeMap<String, String>, KeyError> {
    let key = "snapshot.select.statement.overrides";
    let read = |table: &str| {
        let name = table.replace('"', "");
        let query = [table, &name].into_iter().find_map(|it| config.get(&format!("{key}.{it}")));
        let missing = || KeyError::invalid(key, table, &format!("{key}.{table} is not set"));
        Ok((name, query.ok_or_else(missing)?.to_owned()))
    };
    entries(config, key, ',').map(read).collect()
}

fn custom_keys(config: &ConfigMap) -> Result<Vec<(Patterns, Patterns)>, KeyError> {
    let key = "message.key.columns";
    let read = |entry: &str| {
        let invalid = || KeyError::invalid(key, entry, "Expected schema.table:column,column");
        let (tables, columns) = entry.rsplit_once(':').ok_or_else(invalid)?;
        Ok((Patterns::parse(key, tables)?, Patterns::parse(key, columns)?))
    };
    entries(config, key, ';').map(read).collect()
}

fn entries<'a>(config: &'a ConfigMap, key: &str, separator: char) -> impl Iterator<Item = &'a str> {
    config.get(key).unwrap_or_default().split(separator).map(str::trim).filter(|it| !it.is_empty())
}

fn placeholder(parsed: &ParsedConfig) -> Result<Bytes, KeyError> {
    let key = "unavailable.value.placeholder";
    let text = parsed.string(key);
    let bytes = text.strip_prefix("hex:").map_or_else(|| Ok(text.into()), hex::decode);
    bytes.map(Bytes::from).map_err(|error| KeyError::invalid(key, text, &error.to_string()))
}

fn skipped_operations(parsed: &ParsedConfig) -> Result<Vec<String>, KeyError> {
    let key = "skipped.operations";
    let read = |name: &String| match name.to_ascii_lowercase().as_str() {
        name @ ("c" | "u" | "d" | "t" | "none") => Ok(name.to_owned()),
        _ => Err(KeyError::invalid(key, name, "Expected c, u, d, t or none")),
    };
    parsed.list(key).iter().map(read).collect()
}
