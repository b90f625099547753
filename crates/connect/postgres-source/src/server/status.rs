//! The server's version, settings and position.

use connect_postgres::{Cause, DatabaseError};
use serde::Deserialize;

use super::history::History;
use crate::config::{Settings, SnapshotMode};
use crate::position::Lsn;
use crate::wire::{self, Connection, DatabaseResult, Purpose};

/// The end of the WAL that a stream can reach, on a primary or a standby.
pub(crate) const WAL_END: &str = "CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()
    ELSE pg_current_wal_flush_lsn() END";

#[derive(Default, Deserialize)]
pub(crate) struct ServerStatus {
    pub(crate) major_version: u32,
    wal_level: String,
    pub(crate) wal_end: Lsn,
    pub(crate) wal_sender_timeout_ms: u64,
    /// Read without assigning an id, which would block the creation of other slots.
    pub(crate) next_xid: i64,
    pub(crate) is_standby: bool,
    /// Unknown to a task that does not stream.
    #[serde(skip)]
    pub(crate) history: History,
}

impl ServerStatus {
    /// Opens the first connection of a task, and checks that the server can serve it.
    pub(crate) async fn connect(settings: &Settings) -> DatabaseResult<(Connection, Self)> {
        let streams = settings.replication.snapshot_mode != SnapshotMode::InitialOnly;
        let purpose = if streams { Purpose::Replication } else { Purpose::Queries };
        let mut connection = wire::connect(settings, purpose).await?;
        let query = format!(
            "SELECT current_setting('server_version_num')::int / 10000 AS major_version,
                current_setting('wal_level') AS wal_level, {WAL_END} - '0/0' AS wal_end,
                setting::int AS wal_sender_timeout_ms, pg_is_in_recovery() AS is_standby,
                txid_snapshot_xmax(txid_current_snapshot()) AS next_xid
            FROM pg_settings WHERE name = 'wal_sender_timeout'"
        );
        let mut status: Self = connection.row(&query).await?;
        let problem = if status.major_version < 13 {
            format!("PostgreSQL {} is not supported: use 13 or later", status.major_version)
        } else if streams && status.wal_level != "logical" {
            format!(
                "wal_level is {}: set wal_level=logical and restart PostgreSQL",
                status.wal_level
            )
        } else {
            if streams {
                status.history = History::read(&mut connection).await?;
            }
            return Ok((connection, status));
        };
        Err(DatabaseError::new(Cause::Other, problem))
    }
}
