//! The queries that read one table in chunks, in the order of its key.
//!
//! Invariants:
//! - A chunk is read under a lock against DDL, with the definition that the table has then.
//! - A chunk never ends between rows with the same key, which a surrogate key can have.
//! - The order names the same operators as the bounds. A type's own order can differ from them, as
//!   that of a `citext` whose schema is not in the search path.
//! - A chunk has no commit that a crash could still lose, unless the server's flushes are overdue.
//! - Nothing is written to the database.

use std::time::Duration;

use connect_postgres::{Cause, DatabaseError, quote_identifier, quote_literal};
use serde::Deserialize;
use serde::de::IgnoredAny;
use tokio::time::{Instant, sleep};

use super::backlog::{Cursor, Request};
use super::sizing::{CHUNK_BYTES_MAX, Sizing};
use super::window::{VISIBILITY, Visibility};
use crate::config::{Settings, TableName};
use crate::events::{Table, TableDefinition};
use crate::position::Lsn;
use crate::server::selection::Selection;
use crate::server::{WAL_END, catalog};
use crate::wire::{Cell, Connection, DatabaseResult, Response, malformed};

/// As a surrogate key, this column lets a table without any key be read in its physical order.
pub(super) const ROW_ADDRESS: &str = "ctid";

/// Fails a chunk that cannot end, because its rows have the same key.
const TIED_BYTES_MAX: usize = 8 * CHUNK_BYTES_MAX;

/// Each statement sees the commits before it. The stream waits meanwhile, so DDL is not waited for.
const BEGIN: &str = "BEGIN READ ONLY ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = 100";

/// The milliseconds within which the server flushes an asynchronous commit.
const FLUSH_DELAY: &str =
    "SELECT 3 * setting::int FROM pg_settings WHERE name = 'wal_writer_delay'";
const FLUSH_POLL_INTERVAL: Duration = Duration::from_millis(2);

pub(super) struct Scan {
    pub(super) table: Table,
    name: TableName,
    table_id: u32,
    /// Changes with the table's columns, indexes and files.
    version: Vec<Cell>,
    /// An expression for each column of the definition.
    columns: String,
    /// The SQL that follows `FROM`, without and with the condition of the request.
    all_rows: String,
    rows: String,
    order: Vec<OrderColumn>,
    /// Changes with the types, collations and values of these columns.
    order_version: String,
    /// Whether a mask applies to one of these columns.
    is_order_masked: bool,
    /// The highest key at the start. The stream has all later rows.
    pub(super) end: Option<Vec<String>>,
    sizing: Sizing,
    /// The transactions that are known to be flushed.
    flushed: Option<Visibility>,
}

struct OrderColumn {
    index: usize,
    quoted: String,
    is_required: bool,
}

/// The rows of one query.
pub(super) struct Chunk {
    pub(super) rows: Vec<Vec<Cell>>,
    pub(super) visibility: Visibility,
    pub(super) wal_end: Lsn,
    pub(super) is_last: bool,
}

#[derive(Deserialize)]
struct Writer {
    xid: u32,
}

impl Scan {
    pub(super) async fn open(
        connection: &mut Connection,
        Selection { table, rows, members }: &Selection,
        request: &Request,
        settings: &Settings,
    ) -> DatabaseResult<Self> {
        let filter = request.filter.as_deref().filter(|it| !it.trim().is_empty()).unwrap_or("true");
        if filter.contains(';') {
            return Err(invalid("its filter contains a semicolon"));
        }
        let version = lock(connection, &table.name).await?;
        let publication = settings.replication.streamed_publication();
        let definition = catalog::current(connection, table, publication, settings).await?;
        let order = order(&definition, request, settings)?;
        let is_physical = order.iter().any(|it| it.quoted == ROW_ADDRESS);
        let order_version = order_version(table.id, members, &definition, &order);
        let order_version = texts(&connection.cells(&order_version).await?)?.concat();
        let mut is_order_masked = false;
        for column in order.iter().filter_map(|it| definition.columns.get(it.index)) {
            is_order_masked |= definition.mask(&column.name, settings)?.is_some();
        }
        let needed = definition.needed_columns(settings)?;
        let columns = definition.columns.iter().enumerate().map(|(index, column)| {
            let is_read =
                needed.contains(&&*column.name) || order.iter().any(|it| it.index == index);
            if is_read { quote_identifier(&column.name) } else { "NULL".to_owned() }
        });
        let columns = columns.chain(is_physical.then(|| ROW_ADDRESS.to_owned()));
        let columns = Vec::from_iter(columns).join(", ");
        let filtered = format!("{rows} AND ({filter}\n)");
        // Checks the privileges, and that the filter's parentheses are balanced by themselves.
        let checks = format!(
            "SELECT {columns} FROM {rows} AND {filter}\n LIMIT 0;
            SELECT {columns} FROM {filtered} LIMIT 0"
        );
        let statements = format!("{checks}; {}; COMMIT", toast_size(members));
        let [toast_bytes] = numbers(&connection.cells(&statements).await?)?;
        Ok(Self {
            table: Table::new(&definition, settings).map_err(|error| invalid(&error.message))?,
            name: table.name.clone(),
            table_id: table.id,
            version,
            columns,
            all_rows: rows.clone(),
            rows: filtered,
            order,
            order_version,
            is_order_masked,
            end: None,
            sizing: Sizing::new(settings.chunk_rows_max, toast_bytes),
            flushed: None,
        })
    }

    /// The transactions that are writing to these tables.
    pub(super) async fn writers(
        connection: &mut Connection,
        ids: &[u32],
    ) -> DatabaseResult<Vec<u32>> {
        let query = format!(
            "WITH locks AS MATERIALIZED (TABLE pg_locks)
            SELECT own.transactionid::text::int8 AS xid
            FROM locks own JOIN locks held USING (virtualtransaction)
            WHERE own.locktype = 'transactionid' AND own.mode = 'ExclusiveLock'
                AND held.mode = 'RowExclusiveLock' AND held.relation = ANY ('{{{}}}')",
            list(ids, u32::to_string)
        );
        Ok(connection.rows(&query).await?.into_iter().map(|it: Writer| it.xid).collect())
    }

    pub(super) async fn visibility(connection: &mut Connection) -> DatabaseResult<Visibility> {
        parse_visibility(connection.cells(&format!("SELECT {VISIBILITY}")).await?.pop())
    }

    /// Starts a transaction that locks the table. Returns false, without one, if it has changed.
    pub(super) async fn begin(&self, connection: &mut Connection) -> DatabaseResult<bool> {
        let is_current = lock(connection, &self.name).await? == self.version;
        if !is_current {
            connection.execute("COMMIT").await?;
        }
        Ok(is_current)
    }

    /// The highest key; none if the table is empty.
    pub(super) async fn last_key(
        &self,
        connection: &mut Connection,
    ) -> DatabaseResult<Option<Vec<String>>> {
        let Self { all_rows, rows, .. } = self;
        for OrderColumn { quoted, .. } in self.order.iter().filter(|it| !it.is_required) {
            let nulls = format!("SELECT FROM {rows} AND {quoted} IS NULL LIMIT 1");
            if !connection.rows::<IgnoredAny>(&nulls).await?.is_empty() {
                return Err(invalid(&format!("its key column {quoted} contains null")));
            }
        }
        let keys = list(&self.order, |it| it.quoted.clone());
        let descending = list(&self.order, |it| format!("{} USING >", it.quoted));
        let query =
            format!("SELECT {keys} FROM {all_rows} AND ({keys}) IS NOT NULL ORDER BY {descending}");
        connection.start_query(&format!("{query} LIMIT 1")).await?;
        let mut key = None;
        while let Some((cells, _)) = next_row(connection).await? {
            key = Some(texts(&cells)?);
        }
        Ok(key)
    }

    /// Reads the rows after `cursor`, and ends the transaction. None if there are no more.
    pub(super) async fn read(
        &mut self,
        connection: &mut Connection,
        cursor: Option<&Cursor>,
    ) -> DatabaseResult<Option<Chunk>> {
        let limit = self.sizing.limit;
        connection.start_query(&self.query(cursor, limit)).await?;
        let (mut rows, mut bytes, mut is_cut) = (Vec::<Vec<Cell>>::new(), 0, false);
        let mut previous = next_row(connection).await?.ok_or_else(malformed)?;
        // The last row of the response is that of `wal_ends`.
        while let Some(next) = next_row(connection).await? {
            let (row, size) = std::mem::replace(&mut previous, next);
            is_cut |= bytes >= CHUNK_BYTES_MAX && matches!(row.last(), Some(Cell::Null));
            if !is_cut && bytes >= TIED_BYTES_MAX {
                return Err(invalid("too many rows have the same key: choose another"));
            }
            if !is_cut {
                bytes += size;
                rows.push(row);
            }
        }
        let Some(first) = rows.first_mut() else { return Ok(None) };
        let visibility = parse_visibility(first.pop())?;
        let ([mut wal_end, written], mut poll_count) = (numbers(&previous.0)?.map(Lsn), 0);
        if wal_end < written && self.flushed.as_ref() != Some(&visibility) {
            (wal_end, poll_count) = await_flush(connection, written).await?;
        }
        self.flushed = Some(visibility.clone());
        self.sizing.adapt(rows.len(), bytes, poll_count);
        Ok(Some(Chunk { is_last: !is_cut && rows.len() < limit, rows, visibility, wal_end }))
    }

    /// The position after a row.
    pub(super) fn cursor(&self, row: &[Cell], row_count: u64) -> DatabaseResult<Cursor> {
        let key = texts(self.key(row))?;
        let (table_id, is_masked) = (self.table_id, self.is_order_masked);
        Ok(Cursor { table_id, order: self.order_text(), key, row_count, is_masked })
    }

    pub(super) fn continues(&self, cursor: &Cursor) -> bool {
        cursor.table_id == self.table_id && cursor.order == self.order_text()
    }

    /// The last column has the visibility in the first row, because that can be long. In other rows
    /// it is null unless the key equals the previous one, which the text of keys does not tell.
    fn query(&self, cursor: Option<&Cursor>, limit: usize) -> String {
        let Self { columns, rows, .. } = self;
        let keys = list(&self.order, |it| it.quoted.clone());
        let bounds = [(">", cursor.map(|it| &it.key)), ("<=", self.end.as_ref())];
        let bounds = bounds.into_iter().filter_map(|(operator, key)| {
            Some(format!(" AND ({keys}) {operator} ({})", list(key?, |it| quote_literal(it))))
        });
        let mut bounds = String::from_iter(bounds);
        // No index has the physical order. Without this bound, each chunk would sort all later
        // rows.
        if keys == ROW_ADDRESS {
            let some = format!("SELECT {keys} AS address FROM {rows}{bounds} LIMIT {limit}");
            bounds = format!("{bounds} AND {keys} <= (SELECT max(address) FROM ({some}) chunk)");
        }
        format!(
            "SELECT {columns}, CASE WHEN row_number() OVER by_key = 1 THEN {VISIBILITY}
                WHEN row_number() OVER by_key > rank() OVER by_key THEN '' END
            FROM {rows}{bounds} WINDOW by_key AS (ORDER BY {} ROWS CURRENT ROW)
            ORDER BY {} FETCH FIRST {limit} ROWS WITH TIES; {}; COMMIT",
            list(&self.order, |it| format!("{} USING <", it.quoted)),
            list(&self.order, |it| format!("{} USING <", it.index + 1)),
            wal_ends()
        )
    }

    fn key<'a>(&'a self, row: &'a [Cell]) -> impl Iterator<Item = &'a Cell> {
        self.order.iter().filter_map(|column| row.get(column.index))
    }

    fn order_text(&self) -> Vec<String> {
        self.order.iter().map(|it| it.quoted.clone()).chain([self.order_version.clone()]).collect()
    }
}

/// A query whose result changes when the rows get another order.
fn order_version(
    table_id: u32,
    members: &[u32],
    definition: &TableDefinition,
    order: &[OrderColumn],
) -> String {
    if order.iter().any(|it| it.quoted == ROW_ADDRESS) {
        let ids = list(members, u32::to_string);
        return format!("SELECT ARRAY(SELECT pg_relation_filenode(unnest('{{{ids}}}'::oid[])))");
    }
    format!(
        "SELECT ARRAY(SELECT xmin FROM pg_attribute
            WHERE attrelid = {table_id} AND attname IN ({}) ORDER BY attnum)",
        list(order, |it| quote_literal(&definition.columns[it.index].name))
    )
}

/// A query for the bytes that these tables store outside their rows.
fn toast_size(ids: &[u32]) -> String {
    format!(
        "SELECT coalesce(sum(pg_relation_size(reltoastrelid)), 0)
        FROM pg_class WHERE oid = ANY ('{{{}}}')",
        list(ids, u32::to_string)
    )
}

/// A query for the WAL that the stream can reach, and the WAL that is written.
fn wal_ends() -> String {
    format!(
        "SELECT {WAL_END} - '0/0',
            CASE WHEN pg_is_in_recovery() THEN '0/0' ELSE pg_current_wal_insert_lsn() END - '0/0'"
    )
}

/// Waits until the commits before `written` are flushed, and returns the flushed WAL and the number
/// of polls. A commit with `synchronous_commit=off` is visible before. Other WAL may stay unflushed
/// for long.
async fn await_flush(connection: &mut Connection, written: Lsn) -> DatabaseResult<(Lsn, usize)> {
    let (mut deadline, mut poll_count) = (None, 0);
    loop {
        poll_count += 1;
        let is_overdue = deadline.is_some_and(|deadline| Instant::now() >= deadline);
        let [flushed, _] = numbers(&connection.cells(&wal_ends()).await?)?.map(Lsn);
        if flushed >= written || is_overdue {
            return Ok((flushed, poll_count));
        }
        if deadline.is_none() {
            let [delay_ms] = numbers(&connection.cells(FLUSH_DELAY).await?)?;
            deadline = Some(Instant::now() + Duration::from_millis(delay_ms));
        }
        sleep(FLUSH_POLL_INTERVAL).await;
    }
}

fn numbers<const COUNT: usize>(cells: &[Cell]) -> DatabaseResult<[u64; COUNT]> {
    let numbers: Option<Vec<u64>> = texts(cells)?.iter().map(|it| it.parse().ok()).collect();
    numbers.and_then(|numbers| numbers.try_into().ok()).ok_or_else(malformed)
}

/// Starts a transaction that locks a table, and returns the table's version.
async fn lock(connection: &mut Connection, name: &TableName) -> DatabaseResult<Vec<Cell>> {
    let name = name.quoted();
    let id = format!("{}::regclass", quote_literal(&name));
    let version = format!(
        "SELECT {id}::oid,
            ARRAY(SELECT xmin FROM pg_attribute WHERE attrelid = {id} ORDER BY attnum),
            ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid = {id} ORDER BY 1),
            ARRAY(WITH RECURSIVE down(id) AS (SELECT {id}::oid UNION
                    SELECT inhrelid FROM down JOIN pg_inherits ON inhparent = down.id)
                SELECT pg_relation_filenode(down.id) FROM down ORDER BY down.id)"
    );
    // Unlike `LOCK TABLE`, a query needs a privilege for only one column.
    connection.cells(&format!("{BEGIN}; SELECT FROM {name} LIMIT 0; {version}")).await
}

/// The table's own key, or else the surrogate key, or else `message.key.columns`.
fn order(
    definition: &TableDefinition,
    request: &Request,
    settings: &Settings,
) -> DatabaseResult<Vec<OrderColumn>> {
    let columns = &definition.columns;
    let has_key =
        !definition.key.is_empty() && definition.key.iter().all(|it| columns[*it].is_required);
    let indexes = match request.surrogate_key.as_deref().filter(|name| !name.trim().is_empty()) {
        _ if has_key => definition.key.clone(),
        Some(ROW_ADDRESS) => {
            let quoted = ROW_ADDRESS.to_owned();
            return Ok(vec![OrderColumn { index: columns.len(), quoted, is_required: true }]);
        }
        Some(name) => {
            let index = columns.iter().position(|it| it.name == name.trim_matches('"'));
            vec![index.ok_or_else(|| invalid(&format!("it has no column {name}")))?]
        }
        None => definition.configured_key(settings)?,
    };
    if indexes.is_empty() {
        return Err(invalid(
            "it has no key: add one, or set message.key.columns or a surrogate-key",
        ));
    }
    let column = |index: usize| OrderColumn {
        index,
        quoted: quote_identifier(&columns[index].name),
        is_required: columns[index].is_required,
    };
    Ok(indexes.into_iter().map(column).collect())
}

/// The next row of the response, with its size.
async fn next_row(connection: &mut Connection) -> DatabaseResult<Option<(Vec<Cell>, usize)>> {
    loop {
        match connection.next_response().await? {
            Response::Row { cells, size } => return Ok(Some((cells, size))),
            Response::Columns(_) => {}
            Response::Done => return Ok(None),
        }
    }
}

fn parse_visibility(cell: Option<Cell>) -> DatabaseResult<Visibility> {
    Visibility::parse(&texts(&cell)?.concat()).ok_or_else(malformed)
}

fn texts<'a>(cells: impl IntoIterator<Item = &'a Cell>) -> DatabaseResult<Vec<String>> {
    let text = |cell: &Cell| match cell {
        Cell::Text(text) => Ok(text.to_string()),
        _ => Err(invalid("a key contains null")),
    };
    cells.into_iter().map(text).collect()
}

fn list<T>(items: &[T], text: impl Fn(&T) -> String) -> String {
    Vec::from_iter(items.iter().map(text)).join(", ")
}

pub(super) fn invalid(reason: &str) -> DatabaseError {
    DatabaseError::new(Cause::Schema, reason)
}
