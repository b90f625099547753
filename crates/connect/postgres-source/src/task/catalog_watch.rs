//! Notices new tables and columns within seconds. It publishes the tables, and starts the check for
//! DDL, which may request a snapshot for the columns.
//!
//! Neither leaves a trace in the stream, so the task polls a digest of the catalog, and acts only
//! when that digest has changed.

use std::sync::Arc;
use std::time::Duration;

use connect_postgres::{Cause, DatabaseError};
use serde::Deserialize;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use crate::config::Settings;
use crate::incremental::{LIMIT_LOCK_WAITS, RESET_LOCK_WAITS, Snapshots};
use crate::wire::{self, Connection, DatabaseResult, Purpose};

const INTERVAL_MAX: Duration = Duration::from_secs(2);
/// The stream waits during a check, so a slow check is followed by this many times its duration.
const PAUSE_FACTOR: u32 = 5;
const PAUSE_MAX: Duration = Duration::from_secs(10);
const DIGEST_TIMEOUT: Duration = Duration::from_secs(5);

const DIGEST: &str = "SELECT concat_ws(' ',
        (SELECT sum(xmin::text::int8) FROM pg_class WHERE relpersistence = 'p'),
        (SELECT sum(xmin::text::int8) FROM pg_namespace),
        (SELECT sum(xmin::text::int8) FROM pg_publication),
        (SELECT sum(oid::int8) FROM pg_publication_rel)) AS tables,
    (SELECT sum(relnatts) FROM pg_class WHERE relpersistence = 'p' AND relkind = 'r') AS columns";

pub(super) struct CatalogWatch {
    due: Instant,
    /// The digest for which the publication is complete.
    published: String,
    was_refused: bool,
    column_count: u64,
    pub(super) monitor: Arc<Notify>,
}

#[derive(Deserialize)]
struct Digest {
    tables: String,
    columns: u64,
}

impl CatalogWatch {
    pub(super) fn new() -> Self {
        let (published, monitor) = Default::default();
        Self { due: Instant::now(), published, was_refused: false, column_count: 0, monitor }
    }

    /// Checks the catalog if that is due. Returns why the task must fail, if it must. Any other
    /// failure is left to the next check, because the stream may well be healthy.
    pub(super) async fn check(
        &mut self,
        connection: &mut Option<Connection>,
        snapshots: &mut Snapshots,
        settings: &Settings,
    ) -> Option<String> {
        let started = Instant::now();
        if started < self.due {
            return None;
        }
        let checked = self.try_check(connection, snapshots, settings).await;
        let interval = settings.replication.wal_check_interval.min(INTERVAL_MAX);
        self.due = Instant::now() + (started.elapsed() * PAUSE_FACTOR).clamp(interval, PAUSE_MAX);
        let refusal = checked.unwrap_or_else(|error| {
            tracing::warn!("the check for new tables is postponed: {error}");
            None
        });
        // A migration may give a table its key in a later transaction, so it gets one more
        // interval.
        let was_refused = std::mem::replace(&mut self.was_refused, refusal.is_some());
        refusal.filter(|_| was_refused)
    }

    /// Keeps the connection only if it is still usable.
    async fn try_check(
        &mut self,
        idle: &mut Option<Connection>,
        snapshots: &mut Snapshots,
        settings: &Settings,
    ) -> DatabaseResult<Option<String>> {
        let mut connection = match idle.take() {
            Some(connection) => connection,
            None => wire::connect(settings, Purpose::Queries).await?,
        };
        let timed_out = |_| DatabaseError::new(Cause::Unavailable, "timed out");
        let digest: Digest =
            timeout(DIGEST_TIMEOUT, connection.row(DIGEST)).await.map_err(timed_out)??;
        if std::mem::replace(&mut self.column_count, digest.columns) != digest.columns {
            self.monitor.notify_one();
        }
        let mut refusal = None;
        if digest.tables != self.published && settings.replication.is_publication_automatic() {
            connection.execute(LIMIT_LOCK_WAITS).await?;
            refusal = match snapshots.publish(&mut connection, Some(Vec::new())).await {
                Err(error) if error.cause == Cause::Access => Some(error.to_string()),
                published => published?.refusal,
            };
            connection.execute(RESET_LOCK_WAITS).await?;
            if refusal.is_none() {
                self.published = digest.tables;
            }
        }
        *idle = Some(connection);
        Ok(refusal)
    }
}
