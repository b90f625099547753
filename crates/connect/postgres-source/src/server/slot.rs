//! The replication slot: its state, its commands, and warnings about the WAL that it retains.

use std::time::Duration;

use connect_postgres::{Cause, DatabaseError, quote_identifier};
use serde::Deserialize;
use tokio::time::Instant;
use tracing::warn;

use super::history::History;
use super::status::{ServerStatus, WAL_END};
use crate::config::{Replication, Settings};
use crate::position::Lsn;
use crate::wire::{self, Connection, DatabaseResult, Purpose, ReplicationStream};

const RELEASE_BACKOFF: Duration = Duration::from_millis(100);

#[derive(Debug, Clone, Default, Deserialize)]
pub(crate) struct Slot {
    pub(crate) plugin: Option<String>,
    pub(crate) is_in_this_database: bool,
    pub(crate) active_pid: Option<i32>,
    /// The oldest WAL that the slot needs.
    pub(crate) restart: Lsn,
    /// Transactions that committed before this LSN cannot be streamed again.
    pub(crate) confirmed: Lsn,
    pub(crate) is_lost: bool,
    /// PostgreSQL's reason for the loss, from version 17 on. Version 16 tells only of a `conflict`.
    pub(crate) invalidation_reason: Option<String>,
    pub(crate) retained_bytes: i64,
    /// The WAL that can be written before `max_slot_wal_keep_size` invalidates the slot.
    pub(crate) remaining_bytes: Option<i64>,
}

/// Reads the slot, after waiting up to `timeout` for a closed stream to release it.
pub(crate) async fn read_released(
    connection: &mut Connection,
    replication: &Replication,
    timeout: Duration,
) -> DatabaseResult<Option<Slot>> {
    let deadline = Instant::now() + timeout;
    loop {
        let slot = read(connection, replication).await?;
        if slot.as_ref().is_none_or(|it| it.active_pid.is_none()) || Instant::now() >= deadline {
            return Ok(slot);
        }
        tokio::time::sleep(RELEASE_BACKOFF).await;
    }
}

/// Creates the slot as the first command of a transaction, which then sees exactly the commits
/// before the returned LSN.
pub(crate) async fn create(
    connection: &mut Connection,
    replication: &Replication,
    server: &ServerStatus,
) -> DatabaseResult<Lsn> {
    let name = &replication.slot;
    let has_failover = replication.is_failover_slot && server.major_version >= 17;
    if replication.is_failover_slot && !has_failover {
        warn!("slot.failover has no effect before PostgreSQL 17");
    }
    let options = if has_failover { "(SNAPSHOT 'use', FAILOVER)" } else { "USE_SNAPSHOT" };
    tracing::info!("creating replication slot {name}, which waits for open transactions to end");
    let command = format!("CREATE_REPLICATION_SLOT \"{name}\" LOGICAL pgoutput {options}");
    let created = connection.execute(&command).await;
    created.map_err(|error| error.context(format_args!("create replication slot {name}")))?;
    Ok(read(connection, replication).await?.ok_or_else(|| changed(name))?.confirmed)
}

pub(crate) async fn remove(
    connection: &mut Connection,
    replication: &Replication,
) -> DatabaseResult<()> {
    connection.execute(&drop_statement(replication)).await
}

pub(super) fn drop_statement(replication: &Replication) -> String {
    format!("SELECT pg_drop_replication_slot('{}')", replication.slot)
}

/// Streams the transactions whose commit record starts at or after `start`.
///
/// The connection must be new. A session that has read a table or a publication has cached its
/// current definition, and the server would decode older changes with it.
pub(crate) async fn stream(
    settings: &Settings,
    server: &ServerStatus,
    start: Lsn,
) -> DatabaseResult<ReplicationStream> {
    let replication @ Replication { slot, publication, .. } = &settings.replication;
    let mut connection = wire::connect(settings, Purpose::Replication).await?;
    if History::read(&mut connection).await? != server.history {
        let message = "the server has been replaced or promoted since the task started";
        return Err(DatabaseError::new(Cause::Other, message));
    }
    // Nothing holds the slot during a snapshot, and the server would silently skip ahead.
    if read(&mut connection, replication).await?.is_none_or(|slot| slot.confirmed > start) {
        return Err(changed(slot));
    }
    let names = quote_identifier(publication).replace('\'', "''");
    let messages = if server.major_version >= 14 { ", messages 'true'" } else { "" };
    let options = format!("proto_version '1', publication_names '{names}'{messages}");
    connection
        .execute(&format!("START_REPLICATION SLOT \"{slot}\" LOGICAL {start} ({options})"))
        .await?;
    tracing::info!("streaming from replication slot {slot} at {start}");
    let mut timeout = settings.response_timeout;
    if server.wal_sender_timeout_ms > 0 {
        timeout = timeout.min(Duration::from_millis(server.wal_sender_timeout_ms));
    }
    Ok(ReplicationStream::new(connection, replication.status_interval.min(timeout / 4)))
}

/// Warns if the slot retains much WAL.
pub(crate) async fn check_retention(
    connection: &mut Connection,
    replication: &Replication,
) -> DatabaseResult<()> {
    read(connection, replication).await?.inspect(|slot| report_retention(slot, replication));
    Ok(())
}

async fn read(
    connection: &mut Connection,
    replication: &Replication,
) -> DatabaseResult<Option<Slot>> {
    let query = format!(
        "SELECT plugin, (database = current_database()) IS TRUE AS is_in_this_database, active_pid,
            coalesce(restart_lsn - '0/0', 0) AS restart,
            coalesce(confirmed_flush_lsn - '0/0', 0) AS confirmed,
            (wal_status = 'lost') IS TRUE AS is_lost,
            coalesce(to_jsonb(s) ->> 'invalidation_reason',
                CASE to_jsonb(s) ->> 'conflicting' WHEN 'true' THEN 'conflict' END)
                AS invalidation_reason,
            coalesce({WAL_END} - restart_lsn, 0) AS retained_bytes, safe_wal_size AS remaining_bytes
        FROM pg_replication_slots s WHERE slot_name = '{}'",
        replication.slot
    );
    Ok(connection.rows(&query).await?.pop())
}

pub(crate) fn report_retention(slot: &Slot, replication: &Replication) {
    let consequence = match slot.remaining_bytes {
        Some(remaining) if remaining < slot.retained_bytes => {
            format!("max_slot_wal_keep_size invalidates it in {} MiB", remaining.max(0) >> 20)
        }
        _ if slot.retained_bytes > replication.wal_warning_bytes => {
            "it can fill the server's disk".to_owned()
        }
        _ => return,
    };
    warn!(
        "replication slot {} retains {} MiB of WAL, and {consequence}: check for a paused or \
        failing connector, a slow Kafka cluster, or a long transaction",
        replication.slot,
        slot.retained_bytes >> 20
    );
}

fn changed(name: &str) -> DatabaseError {
    let message = format!("another client has dropped or advanced replication slot {name}");
    DatabaseError::new(Cause::Other, message)
}
