//! Formats the replicas of the quorum as a table, with each replica's offset, lag and last fetch.

use anyhow::{Result, bail};
use serde_json::Value;
use terminal::Style;
use terminal::output::{Cell, Column, Table};

use super::{Quorum, Replica};
use crate::TAB_SEPARATED;

impl Quorum {
    /// Returns a row for each replica. If `now_ms` is given, the text has ages, not timestamps.
    ///
    /// # Errors
    /// Fails if the quorum has no leader, or if a timestamp is later than `now_ms`.
    pub(in crate::metadata_quorum) fn replication(&self, now_ms: Option<i64>) -> Result<Table> {
        let leader = self.leader()?;
        let replicas = self.replicas()?.into_iter();
        let rows = replicas.map(|(replica, status)| row(leader, replica, status, now_ms));
        let column = |json, heading| Column {
            is_essential: matches!(json, "id" | "directoryId" | "lag" | "status"),
            ..Column::fitted(json, heading)
        };
        Ok(Table {
            layout: TAB_SEPARATED,
            columns: vec![
                column("id", "NodeId"),
                Column { has_ids: true, ..column("directoryId", "DirectoryId") },
                column("logEndOffset", "LogEndOffset"),
                column("lag", "Lag"),
                column("lastFetchTimestamp", "LastFetchTimestamp"),
                column("lastCaughtUpTimestamp", "LastCaughtUpTimestamp"),
                column("status", "Status"),
            ],
            rows: rows.collect::<Result<_>>()?,
        })
    }
}

fn row(
    leader: &Replica,
    replica: &Replica,
    status: &str,
    now_ms: Option<i64>,
) -> Result<Vec<Cell>> {
    let directory_id = replica.directory_id.to_string();
    let known_id = Some(&*directory_id).filter(|_| !replica.directory_id.is_zero());
    let lag = leader.log_end_offset - replica.log_end_offset;
    Ok(vec![
        Cell::of(replica.id),
        Cell::with_text(known_id, &*directory_id),
        Cell::of(replica.log_end_offset),
        Cell::of(lag).mark(Style::Warning, lag > 0),
        time(replica.last_fetch_ms, now_ms, "last fetch")?,
        time(replica.last_caught_up_ms, now_ms, "last caught up")?,
        Cell::of(status),
    ])
}

fn time(timestamp_ms: Option<i64>, now_ms: Option<i64>, what: &str) -> Result<Cell> {
    match (timestamp_ms, now_ms) {
        (None, _) => Ok(Cell::with_text(Value::Null, "-1")),
        (Some(timestamp), None) => Ok(Cell::of(timestamp)),
        (Some(timestamp), Some(now)) if 0 < timestamp && timestamp <= now => {
            let text = format!("{} ms ago", now - timestamp);
            Ok(Cell::with_text(timestamp, text))
        }
        (Some(timestamp), Some(now)) => bail!(
            "Error while computing relative time, possible drift in system clock.\nCurrent \
             timestamp is {now}, {what} timestamp is {timestamp}"
        ),
    }
}
