//! Notices new tables within seconds, and publishes them while the task streams.
//!
//! A table that is not published leaves no trace in the stream, so the task polls a digest of the
//! catalog, and acts only when that digest has changed.

use std::time::Duration;

use connect_postgres::Cause;
use serde::Deserialize;
use tokio::time::{Instant, timeout};

use crate::config::Settings;
use crate::incremental::{LIMIT_LOCK_WAITS, RESET_LOCK_WAITS, Snapshots};
use crate::wire::{self, Connection, DatabaseResult, Purpose};

const INTERVAL_MAX: Duration = Duration::from_secs(2);
/// The stream waits during a check, so a slow check is followed by this many times its duration.
const PAUSE_FACTOR: u32 = 20;
const PAUSE_MAX: Duration = Duration::from_secs(60);
const DIGEST_TIMEOUT: Duration = Duration::from_secs(5);

const DIGEST: &str = "SELECT concat_ws(' ',
        (SELECT sum(xmin::text::int8) FROM pg_class WHERE relpersistence = 'p'),
        (SELECT sum(xmin::text::int8) FROM pg_namespace),
        (SELECT sum(xmin::text::int8) FROM pg_publication),
        (SELECT sum(oid::int8) FROM pg_publication_rel)) AS tables";

pub(super) struct CatalogWatch {
    due: Instant,
    /// The digest for which the publication is complete.
    published: String,
    was_refused: bool,
}

#[derive(Deserialize)]
struct Digest {
    tables: String,
}

impl CatalogWatch {
    pub(super) fn new() -> Self {
        Self { due: Instant::now(), published: String::new(), was_refused: false }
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
        if started < self.due || !settings.replication.is_publication_automatic() {
            return None;
        }
        let checked = self.try_check(connection, snapshots, settings).await;
        let interval = settings.replication.wal_check_interval.min(INTERVAL_MAX);
        self.due = Instant::now() + (started.elapsed() * PAUSE_FACTOR).clamp(interval, PAUSE_MAX);
        let refusal = checked.unwrap_or_else(|error| {
            tracing::warn!("the check for new tables is postponed: {error}");
            None
        });
        // A migration may give a table its key in a later transaction, so it gets one more interval.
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
        let Ok(Ok(digest)) = timeout(DIGEST_TIMEOUT, connection.row::<Digest>(DIGEST)).await else {
            // The server or a firewall may have closed the idle connection.
            return Ok(None);
        };
        let mut refusal = None;
        if digest.tables != self.published {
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
