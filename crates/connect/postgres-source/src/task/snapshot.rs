//! Reads the captured tables in one `REPEATABLE READ` transaction, a batch at a time.
//!
//! Each row is held back until the next one arrives, because its record says whether it is the last
//! of its table or of the snapshot.

use std::collections::VecDeque;
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use connect_api::data::Value;
use connect_api::{Error, Record, Result};
use connect_postgres::{Cause, DatabaseError, quote_identifier};
use tokio::time::{Instant, timeout_at};

use crate::clock;
use crate::config::TableName;
use crate::events::{Envelopes, Source, Table, TableDefinition};
use crate::position::Position;
use crate::server::selection::{self, Selection};
use crate::server::{AVOID_DEADLOCK, catalog, failure, is_lock_timeout};
use crate::wire::{Cell, Connection, DatabaseResult, Response};

const BATCH_BYTES: usize = 1024 * 1024;
const LOCK_BACKOFF: Duration = Duration::from_millis(200);

/// Locked tables whose file is newer than the transaction's snapshot. They would appear empty.
const REWRITTEN_TABLES: &str = "SELECT relnamespace::regnamespace AS schema, relname AS table
    FROM pg_locks JOIN pg_class c ON c.oid = relation
    WHERE pid = pg_backend_pid() AND relkind = 'r' AND relfilenode <> 0
        AND relfilenode <> pg_relation_filenode(c.oid)";

pub(super) struct Snapshot {
    pub(super) connection: Connection,
    /// The position at which streaming starts afterwards.
    pub(super) position: Position,
    envelopes: Arc<Envelopes>,
    source: Source,
    remaining: VecDeque<Selection>,
    scan: Option<Scan>,
    held: Option<HeldRow>,
    record_count: u64,
}

/// The running query.
struct Scan {
    definition: TableDefinition,
    /// For each column of the table, its position in the result.
    positions: Vec<Option<usize>>,
    has_rows: bool,
}

struct HeldRow {
    table: Box<Table>,
    cells: Vec<Cell>,
    marker: &'static str,
}

impl Snapshot {
    /// Takes a connection in the snapshot's transaction, and locks the tables against DDL.
    pub(super) async fn start(
        mut connection: Connection,
        envelopes: Arc<Envelopes>,
        position: Position,
        xid: i64,
    ) -> DatabaseResult<Self> {
        let settings = &envelopes.settings;
        let tables = selection::read(&mut connection, &settings.snapshot_tables, settings).await?;
        lock_tables(&mut connection, &tables).await?;
        if let Some(name) = connection.rows::<TableName>(REWRITTEN_TABLES).await?.first() {
            let reason = "it was rewritten or truncated while the snapshot started";
            return Err(in_table(DatabaseError::new(Cause::Schema, reason), name));
        }
        tracing::info!("taking a snapshot of {} table(s)", tables.len());
        let committed_us = clock::now_ns() / 1000;
        Ok(Self {
            connection,
            position: Position { is_in_snapshot: true, ..position },
            envelopes,
            source: Source {
                xid: Some(xid),
                lsn: position.commit,
                committed_us,
                ..Source::default()
            },
            remaining: tables.into(),
            scan: None,
            held: None,
            record_count: 0,
        })
    }

    /// The next records. With the last of them, `position` is no longer in the snapshot.
    pub(super) async fn poll(&mut self, deadline: Instant) -> Result<Vec<Record>> {
        self.source.processed_ns = clock::now_ns();
        let (mut records, mut batch_bytes) = (Vec::new(), 0);
        while records.len() < self.envelopes.settings.batch_records_max && batch_bytes < BATCH_BYTES
        {
            let Some(scan) = &mut self.scan else {
                let Some(next) = self.remaining.pop_front() else {
                    self.release(Some("last"), &mut records)?;
                    self.position.is_in_snapshot = false;
                    tracing::info!("the snapshot has read {} row(s)", self.record_count);
                    break;
                };
                self.start_scan(&next)
                    .await
                    .map_err(|it| failure(in_table(it, &next.table.name)))?;
                continue;
            };
            let Ok(response) = timeout_at(deadline, self.connection.next_response()).await else {
                break;
            };
            match response.map_err(|error| failure(in_table(error, &scan.definition.name)))? {
                Response::Columns(names) => scan.locate_columns(&names)?,
                Response::Row { cells, size } => {
                    batch_bytes += size;
                    let is_first = !mem::replace(&mut scan.has_rows, true);
                    let table = is_first.then(|| {
                        Table::new(&scan.definition, &self.envelopes.settings).map(Box::new)
                    });
                    let cells = scan.arrange(cells);
                    self.hold(cells, table.transpose()?, &mut records)?;
                }
                Response::Done => self.scan = None,
            }
        }
        Ok(records)
    }

    async fn start_scan(
        &mut self,
        Selection { table, rows, .. }: &Selection,
    ) -> DatabaseResult<()> {
        let settings = &self.envelopes.settings;
        let custom = settings.snapshot_queries.get(&table.name.to_string()).cloned();
        let publication = settings.replication.streamed_publication().filter(|_| custom.is_none());
        let definition =
            catalog::current(&mut self.connection, table, publication, settings).await?;
        let misspelt = |error: Error| DatabaseError::new(Cause::Schema, error.message);
        definition.check_spelling(settings).map_err(misspelt)?;
        let columns = definition.needed_columns(settings)?.into_iter().map(quote_identifier);
        let columns = columns.collect::<Vec<_>>().join(", ");
        let query = custom.unwrap_or_else(|| format!("SELECT {columns} FROM {rows}"));
        self.scan = Some(Scan { definition, positions: Vec::new(), has_rows: false });
        self.connection.start_query(&query).await
    }

    /// Replaces the held row. The first row of a table comes with `new_table`.
    fn hold(
        &mut self,
        cells: Vec<Cell>,
        new_table: Option<Box<Table>>,
        records: &mut Vec<Record>,
    ) -> Result<()> {
        let ends_table = new_table.is_some() && self.record_count > 0;
        let previous = self.release(ends_table.then_some("last_in_data_collection"), records)?;
        let marker = match (&previous, &new_table) {
            (None, _) => "first",
            (_, Some(_)) => "first_in_data_collection",
            (_, None) => "true",
        };
        self.held = new_table.or(previous).map(|table| HeldRow { table, cells, marker });
        Ok(())
    }

    /// Appends the record of the held row, optionally with another marker, and returns its table.
    fn release(
        &mut self,
        marker: Option<&'static str>,
        records: &mut Vec<Record>,
    ) -> Result<Option<Box<Table>>> {
        let Some(mut row) = self.held.take() else { return Ok(None) };
        self.source.snapshot = marker.or(Some(row.marker));
        let event = row.table.event("r", None, Some(&row.cells))?;
        self.envelopes.change(&mut row.table, event, &self.source, Value::Null, records);
        self.record_count += 1;
        Ok(Some(row.table))
    }
}

impl Scan {
    fn locate_columns(&mut self, names: &[String]) -> Result<()> {
        let TableDefinition { name: table, columns, .. } = &self.definition;
        if let Some(name) = names.iter().find(|&name| columns.iter().all(|it| it.name != *name)) {
            let key = "snapshot.select.statement.overrides";
            return Err(Error::config(format!("{key}: {name} is not a column of table {table}")));
        }
        self.positions =
            columns.iter().map(|it| names.iter().position(|name| *name == it.name)).collect();
        Ok(())
    }

    fn arrange(&self, mut cells: Vec<Cell>) -> Vec<Cell> {
        let mut take = |index: usize| Some(mem::replace(cells.get_mut(index)?, Cell::Absent));
        self.positions.iter().map(|it| it.and_then(&mut take).unwrap_or(Cell::Absent)).collect()
    }
}

/// Waits while DDL has a table, and holds no lock meanwhile, because the application's migration
/// would otherwise fail with a deadlock.
async fn lock_tables(connection: &mut Connection, tables: &[Selection]) -> DatabaseResult<()> {
    connection.execute("SAVEPOINT locks").await?;
    let mut is_first = true;
    loop {
        match try_lock_tables(connection, tables).await {
            Err(error) if is_lock_timeout(&error) && mem::take(&mut is_first) => {
                tracing::info!("waiting for a lock: {error}");
            }
            Err(error) if is_lock_timeout(&error) => {}
            Err(error) => return Err(error),
            Ok(()) => return connection.execute("RELEASE locks; RESET lock_timeout").await,
        }
        connection.execute("ROLLBACK TO locks").await?;
        tokio::time::sleep(LOCK_BACKOFF).await;
    }
}

/// Takes one round trip. Unlike `LOCK TABLE`, a query needs a privilege for only one column.
async fn try_lock_tables(connection: &mut Connection, tables: &[Selection]) -> DatabaseResult<()> {
    let queries = tables.iter().map(|it| format!("SELECT FROM {} LIMIT 0", it.table.name.quoted()));
    let queries = Vec::from_iter(queries).join(";");
    connection.start_query(&format!("{AVOID_DEADLOCK}{queries}")).await?;
    for Selection { table, .. } in tables {
        // Each query responds with its columns only.
        connection.next_response().await.map_err(|error| in_table(error, &table.name))?;
    }
    Ok(())
}

fn in_table(error: DatabaseError, table: &TableName) -> DatabaseError {
    error.context(format_args!("take a snapshot of table {table}"))
}
