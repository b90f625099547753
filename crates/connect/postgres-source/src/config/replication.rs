//! The settings of the slot, the publication and the replication stream.

use std::time::Duration;

use connect_api::config::{KeyError, ParsedConfig};
use connect_postgres::quote_identifier;

use super::patterns::Patterns;

pub(crate) struct Replication {
    /// Contains only lowercase letters, digits and underscores.
    pub(crate) slot: String,
    pub(crate) drops_slot_on_stop: bool,
    pub(crate) is_failover_slot: bool,
    pub(crate) advances_slot: bool,
    /// Whether a slot that is ahead of the offset is used all the same.
    pub(crate) trusts_slot: bool,
    pub(crate) publication: String,
    pub(crate) publication_mode: PublicationMode,
    pub(crate) publishes_via_root: bool,
    /// Tables, and the SQL that follows `REPLICA IDENTITY`.
    pub(crate) replica_identities: Vec<(Patterns, String)>,
    pub(crate) snapshot_mode: SnapshotMode,
    pub(crate) status_interval: Duration,
    pub(crate) heartbeat_interval: Option<Duration>,
    pub(crate) heartbeat_query: Option<String>,
    pub(crate) wal_warning_bytes: i64,
    pub(crate) wal_check_interval: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SnapshotMode {
    Initial,
    InitialOnly,
    NoData,
    Always,
    WhenNeeded,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PublicationMode {
    /// The key is unset. The task publishes each captured table whose writes that does not block.
    Automatic,
    AllTables,
    Filtered,
    NoTables,
    Disabled,
}

impl Replication {
    pub(super) fn read(parsed: &ParsedConfig) -> Result<Self, KeyError> {
        let duration = |key| Duration::from_millis(parsed.integer(key).unsigned_abs());
        Ok(Self {
            slot: parsed.string("slot.name").to_owned(),
            drops_slot_on_stop: parsed.boolean("slot.drop.on.stop"),
            is_failover_slot: parsed.boolean("slot.failover"),
            advances_slot: parsed.boolean("flush.lsn.source")
                && parsed.string("lsn.flush.mode") != "manual",
            trusts_slot: parsed.string("offset.mismatch.strategy") != "trust_offset",
            publication: parsed.string("publication.name").to_owned(),
            publication_mode: match parsed.optional_string("publication.autocreate.mode") {
                None => PublicationMode::Automatic,
                Some("filtered") => PublicationMode::Filtered,
                Some("no_tables") => PublicationMode::NoTables,
                Some("disabled") => PublicationMode::Disabled,
                Some(_) => PublicationMode::AllTables,
            },
            publishes_via_root: parsed.boolean("publish.via.partition.root"),
            replica_identities: replica_identities(parsed)?,
            snapshot_mode: match parsed.string("snapshot.mode") {
                "initial_only" => SnapshotMode::InitialOnly,
                "no_data" | "never" => SnapshotMode::NoData,
                "always" => SnapshotMode::Always,
                "when_needed" => SnapshotMode::WhenNeeded,
                _ => SnapshotMode::Initial,
            },
            status_interval: duration("status.update.interval.ms"),
            heartbeat_interval: Some(duration("heartbeat.interval.ms")).filter(|it| !it.is_zero()),
            heartbeat_query: parsed.optional_string("heartbeat.action.query").map(str::to_owned),
            wal_warning_bytes: parsed.integer("klamm.wal.warning.bytes"),
            wal_check_interval: duration("klamm.wal.check.interval.ms"),
        })
    }

    pub(crate) fn is_publication_automatic(&self) -> bool {
        self.publication_mode == PublicationMode::Automatic
    }

    /// The publication, unless nothing is streamed.
    pub(crate) fn streamed_publication(&self) -> Option<&str> {
        (self.snapshot_mode != SnapshotMode::InitialOnly).then_some(&self.publication)
    }
}

fn replica_identities(parsed: &ParsedConfig) -> Result<Vec<(Patterns, String)>, KeyError> {
    let key = "replica.identity.autoset.values";
    let read = |entry: &str| {
        let reason = "Expected a table pattern, a colon, and DEFAULT, FULL, NOTHING or INDEX name";
        let invalid = || KeyError::invalid(key, entry, reason);
        let (tables, identity) = entry.trim().rsplit_once(':').ok_or_else(invalid)?;
        let (kind, index) = identity.trim().split_once(' ').unwrap_or((identity.trim(), ""));
        let clause = match (kind.to_ascii_uppercase().as_str(), index.trim()) {
            (kind @ ("DEFAULT" | "FULL" | "NOTHING"), "") => kind.to_owned(),
            ("INDEX", index) if !index.is_empty() => {
                format!("USING INDEX {}", quote_identifier(index))
            }
            _ => return Err(invalid()),
        };
        Ok((Patterns::parse(key, tables)?, clause))
    };
    parsed.optional_string(key).unwrap_or_default().split_terminator(',').map(read).collect()
}
