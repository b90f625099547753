//! Incremental snapshots: tables are read in chunks while the stream continues.
//!
//! `backlog` has the requested tables, `scan` reads their chunks, `sizing` limits those, and
//! `window` places each in the stream. `publishing` requests the tables that join the publication.
//! This file connects them, and executes the signals.
//!
//! Invariants:
//! - Chunks are read and sent, and signals are executed, only between transactions of the stream.
//! - The backlog advances together with the records, so an offset describes both.
//! - At most one chunk is in memory.

mod backlog;
mod publishing;
mod scan;
mod sizing;
mod window;

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use connect_api::data::{Text, Value};
use connect_api::drops;
use connect_api::source::OffsetMap;
use connect_api::{Error, Result};
use connect_postgres::{Cause, DatabaseError};
use tokio::time::{Instant, sleep};
use tracing::{error, info, warn};

use crate::clock;
use crate::config::{Patterns, Settings, Signal, SignalData, TableName};
use crate::events::Decoder;
use crate::position::Lsn;
use crate::server::selection::{self, Selection};
use crate::server::{catalog, publication};
use crate::wire::{Cell, Connection, DatabaseResult};
use backlog::{Backlog, Cursor, Request};
use scan::{Scan, invalid};
use window::Window;

/// The error for a requested table that no longer needs a snapshot.
const GONE: &str = "it is not captured, or does not exist";
/// The backoff while a transaction is not visible yet, and after a transient error.
const VISIBILITY_BACKOFF: Duration = Duration::from_millis(50);
const ERROR_BACKOFF: Duration = Duration::from_secs(2);
const WARNING_INTERVAL: Duration = Duration::from_secs(30);
/// The time for which the stream waits until its transactions are visible, and the poll interval.
/// A stream that continued would always have a newer one under synchronous replication.
const STREAM_PAUSE_MAX: Duration = Duration::from_millis(250);
const STREAM_PAUSE_STEP: Duration = Duration::from_millis(2);
/// From PostgreSQL 16 on, listing a publication locks its tables. The stream must not wait for DDL.
pub(crate) const LIMIT_LOCK_WAITS: &str = "SET lock_timeout = 100";
pub(crate) const RESET_LOCK_WAITS: &str = "RESET lock_timeout";
/// The age up to which a signal is checked with the configuration. Its id is its time.
const NEW_SIGNAL_AGE_MS_MAX: u64 = 60_000;
/// The time after which that check opens no more tables, so that its request does not time out.
const CHECK_DURATION_MAX: Duration = Duration::from_secs(10);

pub(crate) struct Snapshots {
    settings: Arc<Settings>,
    backlog: Backlog,
    /// Whether the backlog has changed since [`Self::take_change`].
    has_changed: bool,
    /// Only while the first table of the backlog is being read.
    reading: Option<Reading>,
    retry_at: Instant,
    /// Whether a request may name a table that was created after the publication was prepared.
    must_publish: bool,
    /// The gaps of the publication that were reported and still exist.
    gaps: HashSet<publication::Gap>,
}

struct Reading {
    scan: Scan,
    window: Window,
    /// The rows that wait for their place in the stream, and the cursor unless they are the last.
    held: Option<(Vec<Vec<Cell>>, Option<Cursor>)>,
    warn_at: Instant,
}

impl Snapshots {
    pub(crate) fn new(settings: Arc<Settings>, offset: Option<&OffsetMap>) -> Result<Self> {
        let backlog = offset.map(Backlog::from_offset).transpose()?.unwrap_or_default();
        let retry_at = Instant::now();
        Ok(Self {
            settings,
            backlog,
            has_changed: false,
            reading: None,
            retry_at,
            must_publish: false,
            gaps: HashSet::new(),
        })
    }

    pub(crate) fn offset_entries(&self) -> Vec<(Text, Value)> {
        self.backlog.offset_entries()
    }

    pub(crate) fn take_change(&mut self) -> bool {
        std::mem::take(&mut self.has_changed)
    }

    /// The entries of `klamm.signals` that were not executed yet.
    pub(crate) fn new_signals(&self) -> Vec<Signal> {
        let signals = self.settings.signals.iter();
        signals.filter(|signal| signal.id > self.backlog.last_signal).cloned().collect()
    }

    /// Whether the stored offset tells which tables of the publication have had their snapshot.
    pub(crate) const fn knows_publication(&self) -> bool {
        self.backlog.entries.is_some()
    }

    /// Whether a copy may lack rows of this table, which a snapshot has yet to send.
    pub(crate) fn is_unread(&self, table: &str) -> bool {
        let Backlog { unread, requests, .. } = &self.backlog;
        unread.contains(table) || requests.iter().any(|request| request.table == table)
    }

    /// Warns of the tables that are streamed from now on, unless their snapshot is requested.
    fn report_unrequested(&mut self, added: &[TableName]) {
        self.backlog.unread.extend(added.iter().map(TableName::to_string));
        let signals = self.new_signals();
        let requests = signals.iter().filter(|signal| signal.kind == "execute-snapshot");
        let entries = requests.flat_map(|signal| &signal.data.data_collections);
        let matchers: Vec<_> = entries.map(|entry| SignalData::matcher(entry)).collect();
        let unrequested = added.iter().filter(|name| !matchers.iter().any(|matches| matches(name)));
        let mut unread: BTreeMap<_, _> = unrequested.map(|name| (name.to_string(), name)).collect();
        for request in &self.backlog.requests {
            unread.remove(&request.table);
        }
        for name in unread.into_values() {
            drops::count("unread-table", 1);
            warn!(
                "table {name} is newly included, and only its changes are sent; for its existing \
                rows, run `{}`",
                self.settings.snapshot_command(name)
            );
        }
    }

    pub(crate) async fn execute(
        &mut self,
        connection: &mut Connection,
        Signal { id, kind, data }: &Signal,
    ) -> DatabaseResult<()> {
        let first = self.backlog.requests.front().cloned();
        match kind.as_str() {
            "execute-snapshot" => {
                self.must_publish = true;
                let selections = captured(connection, &self.settings).await?;
                let (found, unmatched, ignored) =
                    find(connection, &selections, data, &self.settings).await?;
                report_ignored(&ignored);
                if !unmatched.is_empty() || data.data_collections.is_empty() {
                    drops::count("ignored-signal", 1);
                    warn!("a snapshot is requested of no captured table: {unmatched:?}");
                }
                found.into_iter().for_each(|(_, request)| self.backlog.add(request));
            }
            "stop-snapshot" => {
                let selections = captured(connection, &self.settings).await?;
                let (found, _, ignored) =
                    find(connection, &selections, data, &self.settings).await?;
                report_ignored(&ignored);
                let matchers = data.data_collections.iter().map(|it| SignalData::matcher(it));
                let matchers = Vec::from_iter(matchers);
                self.backlog.remove(|table| {
                    let is_found = found.iter().any(|(_, request)| request.table == table);
                    let name = table_name(table);
                    is_found || matchers.is_empty() || matchers.iter().any(|matches| matches(&name))
                });
            }
            "pause-snapshot" => self.backlog.is_paused = !self.backlog.requests.is_empty(),
            "resume-snapshot" => self.backlog.is_paused = false,
            "log" => info!("signal: {}", data.message.as_deref().unwrap_or_default()),
            // Debezium's watermarks.
            "snapshot-window-open" | "snapshot-window-close" => return Ok(()),
            _ => {
                warn!("ignoring a signal of the unknown type {kind:?}");
                drops::count("ignored-signal", 1);
            }
        }
        let count = self.backlog.requests.len();
        info!("after the signal {kind:?}, {count} table(s) await an incremental snapshot");
        if self.backlog.is_paused || self.backlog.requests.front() != first.as_ref() {
            self.reading = None;
        }
        self.backlog.last_signal = self.backlog.last_signal.max(*id);
        self.has_changed = true;
        Ok(())
    }

    /// The time at which [`Self::read_chunk`] has work, if it has any.
    pub(crate) fn due(&self) -> Option<Instant> {
        let is_held = self.reading.as_ref().is_some_and(|it| it.held.is_some());
        (!self.backlog.requests.is_empty() && !self.backlog.is_paused && !is_held)
            .then_some(self.retry_at)
    }

    pub(crate) const fn is_between_tables(&self) -> bool {
        self.reading.is_none()
    }

    /// Reads the next chunk, after the stream has reached `commit`. Returns whether the connection
    /// is still usable.
    ///
    /// If a table cannot be read, a user's request is dropped, so that the stream continues. The
    /// task's own request fails the task, because nobody is watching the log for its result.
    pub(crate) async fn read_chunk(
        &mut self,
        connection: &mut Connection,
        commit: Lsn,
    ) -> Result<bool> {
        let Some(request) = self.backlog.requests.front().cloned() else { return Ok(true) };
        let Err(failure) = self.try_read_chunk(connection, &request, commit).await else {
            return Ok(true);
        };
        let table = request.table;
        self.reading = None;
        if failure.cause == Cause::Unavailable {
            warn!("retrying the incremental snapshot of table {table}: {failure}");
            self.retry_at = Instant::now() + ERROR_BACKOFF;
        } else if let Some(reason) = request.reason.filter(|_| failure.to_string() != GONE) {
            let command = self.settings.snapshot_command(&table_name(&table));
            return Err(Error::failed(format!(
                "the {reason} table {table} needs a snapshot, which has failed: {failure}; fix \
                that, or continue without its rows with `{command} --stop`"
            )));
        } else {
            error!(
                "the incremental snapshot of table {table} has failed, and is dropped: {failure}"
            );
            drops::count("incomplete-snapshot", 1);
            self.end_table();
        }
        Ok(false)
    }

    /// Called before the `BEGIN` of each streamed transaction is decoded.
    pub(crate) fn before_transaction(&mut self, xid: u32, decoder: &mut Decoder) -> Result<()> {
        self.send_if(|window| window.closes_before(xid), decoder)
    }

    /// Called whenever the stream has advanced between transactions.
    pub(crate) fn on_progress(&mut self, decoder: &mut Decoder) -> Result<()> {
        let commit = decoder.position().commit;
        self.send_if(|window| window.closes_at(commit), decoder)
    }

    async fn try_read_chunk(
        &mut self,
        connection: &mut Connection,
        request: &Request,
        commit: Lsn,
    ) -> DatabaseResult<()> {
        let reading = match &mut self.reading {
            Some(reading) => reading,
            None => {
                connection.execute(LIMIT_LOCK_WAITS).await?;
                if self.must_publish {
                    match self.publish(connection, Some(Vec::new())).await {
                        Err(error) if error.cause != Cause::Unavailable => {
                            drops::count("unread-table", 1);
                            warn!("a new table may have a snapshot but no changes: {error}");
                        }
                        // The stream's own check fails the task if a table cannot be published.
                        published => drop(published?),
                    }
                    self.must_publish = false;
                }
                let selections =
                    selection::read(connection, &Patterns::default(), &self.settings).await?;
                connection.execute(RESET_LOCK_WAITS).await?;
                let opened =
                    Reading::open(connection, &selections, request, &self.settings).await?;
                self.reading.insert(opened)
            }
        };
        if self.backlog.cursor.take_if(|cursor| !reading.scan.continues(cursor)).is_some() {
            drops::count("restarted-snapshot", 1);
            warn!("table {} or its key was replaced, so its snapshot starts again", request.table);
        }
        if !reading.await_visibility(connection, request).await? {
            self.retry_at = Instant::now() + VISIBILITY_BACKOFF;
            return Ok(());
        }
        if !reading.scan.begin(connection).await? {
            self.reading = None;
            return Ok(());
        }
        if reading.scan.end.is_none() {
            reading.scan.end = reading.scan.last_key(connection).await?;
        }
        let cursor = self.backlog.cursor.as_ref();
        let chunk = reading.scan.read(connection, cursor).await?;
        let Some(chunk) = chunk else {
            self.complete_table(0);
            return Ok(());
        };
        if chunk.wal_end < commit {
            return Err(DatabaseError::new(Cause::Unavailable, "the server is behind the stream"));
        }
        let row_count = cursor.map_or(0, |it| it.row_count) + chunk.rows.len() as u64;
        let last = chunk.rows.last().filter(|_| !chunk.is_last);
        let next = last.map(|row| reading.scan.cursor(row, row_count)).transpose()?;
        reading.window.hold(chunk.visibility, chunk.wal_end);
        reading.held = Some((chunk.rows, next));
        Ok(())
    }

    fn send_if(
        &mut self,
        closes: impl FnOnce(&mut Window) -> bool,
        decoder: &mut Decoder,
    ) -> Result<()> {
        let Some(Reading { scan, window, held, .. }) = &mut self.reading else { return Ok(()) };
        let is_closed = closes(window);
        let Some((rows, cursor)) = held.take_if(|_| is_closed) else { return Ok(()) };
        rows.iter().try_for_each(|row| decoder.add_row(&mut scan.table, row))?;
        self.has_changed = true;
        match cursor {
            Some(cursor) => self.backlog.cursor = Some(cursor),
            None => self.complete_table(rows.len()),
        }
        Ok(())
    }

    fn complete_table(&mut self, last_row_count: usize) {
        let Backlog { requests, cursor, .. } = &self.backlog;
        let count = cursor.as_ref().map_or(0, |it| it.row_count) + last_row_count as u64;
        info!("the incremental snapshot of table {} has read {count} row(s)", requests[0].table);
        self.backlog.unread.remove(&self.backlog.requests[0].table);
        self.end_table();
    }

    fn end_table(&mut self) {
        self.backlog.end_table();
        (self.reading, self.has_changed) = (None, true);
    }
}

impl Reading {
    async fn open(
        connection: &mut Connection,
        selections: &[Selection],
        request: &Request,
        settings: &Settings,
    ) -> DatabaseResult<Self> {
        let selection = selections.iter().find(|it| it.table.name.is(&request.table));
        let selection = selection.ok_or_else(|| invalid(GONE))?;
        Ok(Self {
            scan: Scan::open(connection, selection, request, settings).await?,
            window: Window::new(Scan::writers(connection, &selection.members).await?),
            held: None,
            warn_at: Instant::now() + WARNING_INTERVAL,
        })
    }

    /// Returns whether a query would now see all transactions that it must.
    async fn await_visibility(
        &mut self,
        connection: &mut Connection,
        request: &Request,
    ) -> DatabaseResult<bool> {
        let deadline = Instant::now() + STREAM_PAUSE_MAX;
        while self.window.awaits_any()
            && self.must_wait(&Scan::visibility(connection).await?, request)
        {
            if self.window.awaits_writers() || Instant::now() >= deadline {
                return Ok(false);
            }
            sleep(STREAM_PAUSE_STEP).await;
        }
        Ok(true)
    }

    fn must_wait(&mut self, visibility: &window::Visibility, request: &Request) -> bool {
        let (missing, now) = (self.window.missing_from(visibility), Instant::now());
        if let Some(xid) = missing.filter(|_| now >= self.warn_at) {
            warn!(
                "the incremental snapshot of table {} waits for transaction {xid}",
                request.table
            );
        }
        if missing.is_none() || now >= self.warn_at {
            self.warn_at = now + WARNING_INTERVAL;
        }
        missing.is_some()
    }
}

/// Checks that the tables of a new request in `klamm.signals` can be read. The tables of an older
/// request may be gone, which must not block other changes of the configuration.
pub(crate) async fn check(connection: &mut Connection, settings: &Settings) -> DatabaseResult<()> {
    let now_ms = clock::now_ns() / 1_000_000;
    let is_new_request = |signal: &&Signal| {
        signal.kind == "execute-snapshot" && signal.id.abs_diff(now_ms) < NEW_SIGNAL_AGE_MS_MAX
    };
    let Some(Signal { data, .. }) = settings.signals.last().filter(is_new_request) else {
        return Ok(());
    };
    let deadline = Instant::now() + CHECK_DURATION_MAX;
    let selections = captured(connection, settings).await?;
    let (found, unmatched, _) = find(connection, &selections, data, settings).await?;
    if let Some(entry) = unmatched.first() {
        return Err(invalid(&format!("no captured table matches {entry}; write schema.table")));
    }
    for (selection, request) in found {
        match Scan::open(connection, selection, &request, settings).await {
            // The task reports the other tables that it cannot read.
            Ok(_) if Instant::now() >= deadline => break,
            Ok(_) => {}
            // The task retries a locked table.
            Err(error) if error.cause == Cause::Unavailable => break,
            Err(error) => return Err(error.context(format_args!("read table {}", request.table))),
        }
    }
    Ok(())
}

/// The tables that a signal can name, also while DDL locks those of the publication.
async fn captured(
    connection: &mut Connection,
    settings: &Settings,
) -> DatabaseResult<Vec<Selection>> {
    let all = Patterns::default();
    connection.execute(LIMIT_LOCK_WAITS).await?;
    let selections = selection::read(connection, &all, settings).await;
    connection.execute(RESET_LOCK_WAITS).await?;
    match selections {
        Err(error) if error.cause == Cause::Unavailable => {
            let tables = catalog::tables(connection, settings).await?;
            let name = &settings.replication.publication;
            let is_via_root = publication::is_via_root(connection, name).await?;
            let roots = tables.iter().filter(|table| is_via_root && table.is_partitioned);
            let published = roots.map(|table| (table.id, None)).collect();
            Ok(selection::select(tables, &published, &all, settings)?)
        }
        selections => selections,
    }
}

fn table_name(qualified: &str) -> TableName {
    let (schema, table) = qualified.split_once('.').unwrap_or_default();
    TableName { schema: schema.to_owned(), table: table.to_owned() }
}

fn report_ignored(parts: &[String]) {
    if !parts.is_empty() {
        drops::count("ignored-signal", 1);
        warn!("a signal is executed without {}", parts.join("; "));
    }
}

/// The tables that a signal means, its entries that match none, and its other ignored parts. A
/// partitioned table stands for its partitions if their changes have their own names.
async fn find<'a>(
    connection: &mut Connection,
    selections: &'a [Selection],
    data: &'a SignalData,
    settings: &Settings,
) -> DatabaseResult<(Vec<(&'a Selection, Request)>, Vec<&'a str>, Vec<String>)> {
    let tables = catalog::tables(connection, settings).await?;
    let (mut found, mut unmatched, mut filter_names) = (Vec::new(), Vec::new(), Vec::new());
    for entry in &data.data_collections {
        let (matches, count_before) = (SignalData::matcher(entry), found.len());
        let named = Vec::from_iter(tables.iter().filter(|table| matches(&table.name)));
        for selection @ Selection { table, .. } in selections {
            let mut names =
                named.iter().filter(|it| it.id == table.id || table.ancestors.contains(&it.id));
            let Some(first) = names.next() else { continue };
            let name = if data.filter(&table.name).is_some() { &table.name } else { &first.name };
            filter_names.push(name);
            let request = Request {
                table: table.name.to_string(),
                filter: data.filter(name).map(str::to_owned),
                surrogate_key: data.surrogate_key.clone(),
                reason: None,
            };
            found.push((selection, request));
        }
        unmatched.extend((found.len() == count_before).then_some(entry.as_str()));
    }
    Ok((found, unmatched, data.ignored_parts(&filter_names)))
}
