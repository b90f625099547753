//! A connection that keeps no state between transactions, as a pooler requires.

use std::str::FromStr;
use std::time::Duration;

use connect_postgres::{Cause, Connection, DatabaseError, quote_literal};
use tokio_postgres::{SimpleQueryMessage, SimpleQueryRow};

use crate::config::Target;

type Result<T> = std::result::Result<T, DatabaseError>;

/// The timeout releases the locks of a frozen task. Offsets are committed to Kafka after the rows,
/// so the commit must be durable. A batch that exceeded `transaction_timeout` would never succeed.
const BEGIN: &str = "BEGIN ISOLATION LEVEL READ COMMITTED;\
    SET LOCAL idle_in_transaction_session_timeout='60s';\
    SELECT set_config('transaction_timeout','0',true) \
    WHERE current_setting('transaction_timeout',true)<>'0';\
    SELECT set_config('synchronous_commit','local',true) \
    WHERE current_setting('synchronous_commit')='off';";

pub(crate) struct Session {
    connection: Connection,
    request_timeout: Duration,
    /// The statements that begin a transaction.
    pub(super) begin: String,
}

impl Session {
    pub(crate) async fn connect(target: &Target) -> Result<Self> {
        let mut begin = BEGIN.to_owned();
        if let Some(path) = &target.search_path {
            begin += &format!("SELECT set_config('search_path',{},true);", quote_literal(path));
        }
        let connection = target.settings.connect().await?;
        Ok(Self { connection, request_timeout: target.request_timeout, begin })
    }

    pub(super) fn is_closed(&self) -> bool {
        self.connection.is_closed()
    }

    /// Creates or alters a table. `IF NOT EXISTS` alone fails if two tasks run it concurrently.
    pub(super) async fn define(&self, table: &str, statement: &str) -> Result<()> {
        tracing::info!("running {statement}");
        let lock = format!("SELECT pg_advisory_xact_lock(hashtext({}))", quote_literal(table));
        let outcome = self.transact(&format!("{lock};{statement}")).await;
        outcome.map(drop).map_err(|error| error.context(format_args!("define table {table}")))
    }

    /// Like [`Self::run`], in a transaction of its own.
    pub(super) async fn transact(&self, statements: &str) -> Result<Vec<SimpleQueryRow>> {
        self.run(&format!("{}{statements};COMMIT", self.begin)).await
    }

    /// Runs statements in one round trip, and returns the rows of the last query.
    pub(super) async fn run(&self, statements: &str) -> Result<Vec<SimpleQueryRow>> {
        Ok(self.run_counting(statements).await?.0)
    }

    /// Also returns the number of rows that each statement has affected.
    pub(super) async fn run_counting(
        &self,
        statements: &str,
    ) -> Result<(Vec<SimpleQueryRow>, Vec<u64>)> {
        let request = self.connection.simple_query(statements);
        let timed_out = |_| DatabaseError::new(Cause::Unavailable, "no response in socketTimeout");
        let (mut rows, mut counts) = (Vec::new(), Vec::new());
        for message in
            tokio::time::timeout(self.request_timeout, request).await.map_err(timed_out)??
        {
            match message {
                SimpleQueryMessage::RowDescription(_) => rows.clear(),
                SimpleQueryMessage::Row(row) => rows.push(row),
                SimpleQueryMessage::CommandComplete(count) => counts.push(count),
                _ => {}
            }
        }
        Ok((rows, counts))
    }
}

/// Parses a column that must not be null.
pub(super) fn cell<T: FromStr>(row: &SimpleQueryRow, index: usize) -> Result<T> {
    let value = row.try_get(index)?.and_then(|text| text.parse().ok());
    value.ok_or_else(|| DatabaseError::new(Cause::Other, "a query returned an unexpected value"))
}
