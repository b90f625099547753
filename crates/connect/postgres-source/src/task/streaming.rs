//! Feeds the replication stream to the decoder, and adds heartbeats and the chunks of incremental
//! snapshots.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use std::{mem, vec};

use connect_api::data::{SchemaAndValue, Text};
use connect_api::source::{OffsetMap, UNREAD_ROW_HEADER};
use connect_api::{Error, Header, Record, Result, drops};
use tokio::time::{Instant, timeout_at};

use super::catalog_watch::CatalogWatch;
use super::lookups::{Lookup, WrittenKeys};
use crate::clock;
use crate::config::{Patterns, Settings, Signal};
use crate::events::{Decoder, Envelopes, TableDefinition};
use crate::incremental::Snapshots;
use crate::position::{Lsn, Position};
use crate::server::known_columns::KnownColumns;
use crate::server::known_members::KnownMembers;
use crate::server::trail::Trail;
use crate::server::{catalog, failure, publication, selection};
use crate::wire::pgoutput::{Change, Message, Relation};
use crate::wire::{self, Cell, Connection, DatabaseResult, Purpose, Received, ReplicationStream};

/// The definition of a captured table, and the ancestor under which its changes are sent.
type Found = (TableDefinition, Option<u32>);

pub(super) struct Streaming {
    pub(super) stream: ReplicationStream,
    envelopes: Arc<Envelopes>,
    decoder: Decoder,
    trail: Trail,
    pub(super) known_columns: KnownColumns,
    pub(super) known_members: KnownMembers,
    received: vec::IntoIter<Received>,
    /// The connection for the catalog and heartbeat queries; opened on demand.
    queries: Option<Connection>,
    pub(super) catalog_watch: CatalogWatch,
    /// For each partition or child that is sent under an ancestor, the id of that ancestor.
    owners: HashMap<u32, u32>,
    lookups: HashMap<u32, Arc<Lookup>>,
    /// The tables with a deferrable key, each with the publication's row filter.
    deferrable: HashMap<u32, Option<String>>,
    written_keys: WrittenKeys,
    /// The transaction of the last lookup, whose other tables need not wait until it is visible.
    visible_xid: Option<u32>,
    /// Between two tables of a snapshot, pending messages are decoded first, up to this time.
    catch_up_until: Option<Instant>,
    next_heartbeat: Option<Instant>,
    signal_table_id: Option<u32>,
    /// Executed at the end of their transaction, which a restart decodes again from its start.
    signals: Vec<Signal>,
    /// Fails the next poll, after the changes before a `TRUNCATE` were returned. The user may then
    /// empty the copies, which none of these changes must reach later.
    stop: Option<Error>,
    /// The position of the last offset that was returned.
    reported: Option<Position>,
}

impl Streaming {
    pub(super) fn new(
        stream: ReplicationStream,
        envelopes: Arc<Envelopes>,
        decoder: Decoder,
        trail: Trail,
        signals: Vec<Signal>,
    ) -> Self {
        let next_heartbeat =
            envelopes.settings.replication.heartbeat_interval.map(|_| Instant::now());
        let received = vec::IntoIter::default();
        Self {
            stream,
            envelopes,
            decoder,
            trail,
            known_columns: KnownColumns::default(),
            known_members: KnownMembers::default(),
            received,
            queries: None,
            catalog_watch: CatalogWatch::new(),
            owners: HashMap::new(),
            lookups: HashMap::new(),
            deferrable: HashMap::new(),
            written_keys: WrittenKeys::default(),
            visible_xid: None,
            catch_up_until: None,
            next_heartbeat,
            signal_table_id: None,
            signals,
            stop: None,
            reported: None,
        }
    }

    /// Returns as soon as there are records, with the offset after them if it is new. Progress
    /// without records waits for the deadline, so other tables cause few offset commits.
    pub(super) async fn poll(
        &mut self,
        snapshots: &mut Snapshots,
        deadline: Instant,
    ) -> Result<(Vec<Record>, Option<(Position, OffsetMap)>)> {
        self.stop.take().map_or(Ok(()), Err)?;
        let settings = &self.envelopes.settings;
        let checked = self.catalog_watch.check(&mut self.queries, snapshots, settings).await;
        checked.map_or(Ok(()), |refusal| Err(Error::failed(refusal)))?;
        let deadline = self.next_heartbeat.map_or(deadline, |next| next.min(deadline));
        self.decoder.set_time(clock::now_ns());
        loop {
            if self.has_snapshot_work(snapshots) {
                self.advance_snapshots(snapshots).await?;
            } else {
                let due = snapshots.due().filter(|_| !self.decoder.is_in_transaction());
                self.receive(due.map_or(deadline, |due| due.min(deadline))).await?;
                let is_idle = self.received.as_slice().is_empty();
                self.decode_received(snapshots, deadline).await?;
                self.catch_up_until.take_if(|until| is_idle || Instant::now() >= *until);
            }
            // An offset after a signal's transaction must have the signal's effect.
            let has_signals = !self.signals.is_empty() && !self.decoder.is_in_transaction();
            let is_due = !self.decoder.records.is_empty() || Instant::now() >= deadline;
            if self.stop.is_some() || !has_signals && is_due {
                break;
            }
        }
        if let Some(interval) = self.envelopes.settings.replication.heartbeat_interval
            && self.next_heartbeat.is_some_and(|next| next <= Instant::now())
        {
            self.add_heartbeat(interval).await;
        }
        let position = self.decoder.position();
        let is_new = snapshots.take_change() | (self.reported.replace(position) != Some(position));
        let offset = is_new.then(|| {
            let entries = self.decoder.offset_entries().into_iter();
            let publication = &self.envelopes.settings.replication.publication;
            (
                position,
                entries.chain(self.trail.offset_entries(position.commit, publication)).collect(),
            )
        });
        Ok((mem::take(&mut self.decoder.records), offset))
    }

    /// Waits for messages, unless some are left.
    async fn receive(&mut self, deadline: Instant) -> Result<()> {
        if self.received.as_slice().is_empty()
            && let Ok(batch) = timeout_at(deadline, self.stream.next_batch()).await
        {
            let slot = &self.envelopes.settings.replication.slot;
            let batch = batch.map_err(|it| it.context(format_args!("stream from slot {slot}")));
            self.received = batch.map_err(failure)?.into_iter();
            self.decoder.set_time(clock::now_ns());
        }
        Ok(())
    }

    fn has_snapshot_work(&self, snapshots: &Snapshots) -> bool {
        let due = snapshots.due().filter(|_| self.catch_up_until.is_none());
        !self.decoder.is_in_transaction()
            && (!self.signals.is_empty() || due.is_some_and(|it| it <= Instant::now()))
    }

    /// Executes the signals, or else reads a chunk.
    async fn advance_snapshots(&mut self, snapshots: &mut Snapshots) -> Result<()> {
        let started = Instant::now();
        let (signals, commit) = (mem::take(&mut self.signals), self.decoder.position().commit);
        let connection = self.queries().await.map_err(failure)?;
        for signal in &signals {
            let executed = snapshots.execute(connection, signal).await;
            executed.map_err(|error| failure(error.context("execute a signal")))?;
        }
        if signals.is_empty() && !snapshots.read_chunk(connection, commit).await? {
            self.queries = None;
        }
        self.decoder.set_time(clock::now_ns());
        snapshots.on_progress(&mut self.decoder)?;
        // An empty or unreadable table has no chunk that waits for the stream.
        if signals.is_empty() && snapshots.is_between_tables() {
            self.catch_up_until = Some(Instant::now() + started.elapsed());
        }
        Ok(())
    }

    async fn decode_received(
        &mut self,
        snapshots: &mut Snapshots,
        deadline: Instant,
    ) -> Result<()> {
        while self.decoder.records.len() < self.envelopes.settings.batch_records_max
            && !self.has_snapshot_work(snapshots)
        {
            match self.received.next() {
                None => break,
                Some(Received::Progress(lsn)) => self.decoder.advance(lsn),
                Some(Received::Data(lsn, data)) => match Message::parse(data).map_err(failure)? {
                    Message::Relation(relation) => {
                        self.define(&relation).await?;
                        if Instant::now() >= deadline {
                            break;
                        }
                    }
                    Message::Truncate { table_ids } => {
                        match self.truncated_tables(lsn, table_ids).await {
                            Ok(table_ids) => {
                                self.decode(lsn, Message::Truncate { table_ids }, snapshots)?;
                            }
                            Err(error) => {
                                self.stop = Some(error);
                                break;
                            }
                        }
                    }
                    Message::Change { table_id, change }
                        if self.deferrable.contains_key(&table_id)
                            || !self.decoder.missing_cells(table_id, &change).is_empty() =>
                    {
                        Box::pin(self.decode_with_lookups(lsn, table_id, change, snapshots))
                            .await?;
                        if Instant::now() >= deadline {
                            break;
                        }
                    }
                    message => self.decode(lsn, message, snapshots)?,
                },
            }
            if !self.decoder.is_in_transaction() {
                snapshots.on_progress(&mut self.decoder)?;
            }
        }
        Ok(())
    }

    async fn decode_with_lookups(
        &mut self,
        lsn: Lsn,
        table_id: u32,
        mut change: Change,
        snapshots: &mut Snapshots,
    ) -> Result<()> {
        let (lookup, xid) = (Arc::clone(&self.lookups[&table_id]), self.decoder.xid());
        let missing = self.decoder.missing_cells(table_id, &change);
        if !missing.is_empty()
            && let Change::Update { new, .. } = &mut change
        {
            let connection = self.queries_after_commit().await.map_err(failure)?;
            lookup.complete(connection, new, &missing, xid).await.map_err(failure)?;
        }
        let (left, first) = (self.written_keys.note(&lookup, &change), self.decoder.records.len());
        self.decode(lsn, Message::Change { table_id, change }, snapshots)?;
        // A change without records was sent before a restart, together with the row that follows
        // it.
        if let Some(old) = left.filter(|_| self.decoder.records.len() > first) {
            let filter = self.deferrable.get(&table_id).cloned().flatten();
            let connection = self.queries_after_commit().await.map_err(failure)?;
            for row in lookup.holders(connection, &old, filter.as_deref()).await.map_err(failure)? {
                self.decoder.add_streamed_row(table_id, &row)?;
            }
        }
        Ok(())
    }

    fn decode(&mut self, lsn: Lsn, message: Message, snapshots: &mut Snapshots) -> Result<()> {
        self.trail.note(lsn, &message);
        self.inspect(&message, snapshots)?;
        // A copy that lacks the row cannot complete this update, and must wait for the snapshot.
        let is_unread = matches!(
            &message,
            Message::Change { table_id, change: Change::Update { old: None, new } }
                if new.contains(&Cell::Unchanged)
                    && self.decoder.table_name(*table_id).is_some_and(|it| snapshots.is_unread(it))
        );
        let first = self.decoder.records.len();
        self.decoder.decode(lsn, message)?;
        if let Some(record) = self.decoder.records.get_mut(first) {
            self.trail.note_record();
            if is_unread {
                let key = Text::from_static(UNREAD_ROW_HEADER);
                record.headers.push(Header { key, value: SchemaAndValue::NULL });
            }
        }
        Ok(())
    }

    /// Passes on what a message means for the incremental snapshots.
    fn inspect(&mut self, message: &Message, snapshots: &mut Snapshots) -> Result<()> {
        match message {
            Message::Begin { xid, .. } => snapshots.before_transaction(*xid, &mut self.decoder)?,
            Message::Commit { .. } if !self.deferrable.is_empty() => self.written_keys.clear(),
            Message::Change { table_id, change: Change::Insert(row) }
                if Some(*table_id) == self.signal_table_id =>
            {
                let [id, kind, data] = [0, 1, 2].map(|index| match row.get(index) {
                    Some(Cell::Text(text)) => Some(&**text),
                    _ => None,
                });
                match Signal::parse(kind.unwrap_or_default(), data) {
                    Ok(signal) => self.signals.push(signal),
                    Err(error) => {
                        drops::count("ignored-signal", 1);
                        tracing::warn!("ignoring signal {:?}: {error}", id.unwrap_or_default());
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    async fn define(&mut self, relation: &Relation) -> Result<()> {
        self.signal_table_id.take_if(|id| *id == relation.id);
        if self.envelopes.settings.is_signal_table(&relation.name) {
            self.signal_table_id = Some(relation.id);
        }
        let found = self.look_up(relation).await.map_err(|error| {
            failure(error.context(format_args!("look up table {}", relation.name)))
        })?;
        self.owners.remove(&relation.id);
        self.deferrable.remove(&relation.id);
        if let Some((definition, owner_id)) = &found {
            self.owners.extend(owner_id.map(|id| (relation.id, id)));
            report_unidentified_key(relation, definition, &self.envelopes)?;
            let settings = Arc::clone(&self.envelopes.settings);
            let lookup = Lookup::new(relation, definition, &settings)?;
            if lookup.has_deferrable_key() {
                let connection = self.queries().await.map_err(failure)?;
                let filters =
                    publication::row_filters(connection, &settings.replication.publication);
                let filter = filters.await.map_err(failure)?.remove(&relation.id).flatten();
                self.deferrable.insert(relation.id, filter);
            }
            self.lookups.insert(relation.id, lookup.into());
        }
        self.decoder.define(relation.id, found.as_ref().map(|(definition, _)| definition))
    }

    async fn look_up(&mut self, relation: &Relation) -> DatabaseResult<Option<Found>> {
        let settings = Arc::clone(&self.envelopes.settings);
        let xid = self.decoder.xid();
        let known = (self.known_columns.clone(), self.known_members.clone());
        let awaited = (self.visible_xid.replace(xid) != Some(xid)).then_some(xid);
        // Checking the idle connection first would take another round trip.
        if let Some(connection) = &mut self.queries
            && let Ok(found) =
                read_definition(connection, relation, &settings, &known, awaited).await
        {
            return Ok(found);
        }
        self.queries = None;
        read_definition(self.queries().await?, relation, &settings, &known, awaited).await
    }

    /// Leaves one member of each ancestor that was truncated as a whole. The event of any other
    /// member would tell a consumer to remove the rows of all members.
    async fn truncated_tables(&mut self, lsn: Lsn, mut ids: Vec<u32>) -> Result<Vec<u32>> {
        let settings = Arc::clone(&self.envelopes.settings);
        if settings.is_skipped("t") || self.decoder.has_passed_truncate(lsn) {
            return Ok(ids);
        }
        let mut names = Vec::from_iter(ids.iter().filter_map(|id| self.decoder.table_name(*id)));
        if settings.stops_at_truncate && !names.is_empty() {
            names.sort_unstable();
            names.dedup();
            let alternative = match settings.drops_truncate_events {
                true => "",
                false => {
                    "; or set skipped.operations=none, which sends a truncate event to consumers \
                    that can apply it"
                }
            };
            return Err(Error::permanent(format!(
                "table {} was truncated, and its copies still have the rows: delete these rows \
                from the copies once they have caught up, and set skipped.operations=t, which \
                ignores every TRUNCATE{alternative}",
                names.join(", ")
            )));
        }
        if !ids.iter().any(|id| self.owners.contains_key(id)) {
            return Ok(ids);
        }
        let (connection, all) = (self.queries().await.map_err(failure)?, Patterns::default());
        let selections = selection::read(connection, &all, &settings).await.map_err(failure)?;
        for selection::Selection { table, members, .. } in selections {
            let is_member = |id: &u32| self.owners.get(id) == Some(&table.id);
            let Some(member) = ids.iter().copied().find(is_member) else { continue };
            if !members.iter().all(|id| ids.contains(id)) {
                return Err(Error::permanent(format!(
                    "a part of table {} was truncated, which no event can express: delete these \
                    rows from the copies, and set skipped.operations=t until the task has passed \
                    the statement",
                    table.name
                )));
            }
            ids.retain(|id| *id == member || !is_member(id) && *id != table.id);
        }
        Ok(ids)
    }

    async fn add_heartbeat(&mut self, interval: Duration) {
        if let Some(query) = self.envelopes.settings.replication.heartbeat_query.clone()
            && let Err(error) = async { self.queries().await?.execute(&query).await }.await
        {
            tracing::warn!("run heartbeat.action.query: {error}");
            self.queries = None;
        }
        self.decoder.records.push(self.envelopes.heartbeat(clock::now_ns()));
        self.next_heartbeat = Some(Instant::now() + interval);
    }

    /// The connection for queries, once it sees the open transaction of the stream. Within a
    /// transaction, the connection is not checked again, which would double the round trips.
    async fn queries_after_commit(&mut self) -> DatabaseResult<&mut Connection> {
        let xid = self.decoder.xid();
        let is_new = self.visible_xid.replace(xid) != Some(xid);
        if let Some(mut connection) = self.queries.take()
            && (!is_new || catalog::wait_until_visible(&mut connection, xid).await.is_ok())
        {
            return Ok(self.queries.insert(connection));
        }
        let connection = self.queries().await?;
        catalog::wait_until_visible(connection, xid).await?;
        Ok(connection)
    }

    async fn queries(&mut self) -> DatabaseResult<&mut Connection> {
        // The server or a firewall may have closed the idle connection.
        if let Some(mut connection) = self.queries.take()
            && connection.execute("").await.is_ok()
        {
            return Ok(self.queries.insert(connection));
        }
        Ok(self.queries.insert(wire::connect(&self.envelopes.settings, Purpose::Queries).await?))
    }
}

async fn read_definition(
    connection: &mut Connection,
    relation: &Relation,
    settings: &Settings,
    (known, members): &(KnownColumns, KnownMembers),
    awaited_xid: Option<u32>,
) -> DatabaseResult<Option<Found>> {
    if let Some(xid) = awaited_xid {
        catalog::wait_until_visible(connection, xid).await?;
    }
    let is_captured = settings.is_captured(&relation.name)?;
    let mut ancestors = Vec::new();
    if !is_captured || settings.replication.publishes_via_root {
        ancestors = catalog::ancestors(connection, relation.id).await?;
    }
    if !is_captured
        && ancestors.is_empty()
        && let Some(owner_id) = members.owner(relation.id)
    {
        // A former partition that is no longer published has only changes from before it left.
        let published = publication::row_filters(connection, &settings.replication.publication);
        if !published.await?.contains_key(&relation.id)
            && !settings.captured.excludes(&relation.name)?
        {
            ancestors = catalog::lineage(connection, owner_id).await?;
        }
    } else if !ancestors.is_empty() && settings.captured.excludes(&relation.name)? {
        let tables = catalog::tables(connection, settings).await?;
        ancestors.retain(|_| !tables.iter().any(|it| it.id == relation.id && it.is_hidden));
    }
    Ok(match selection::owner(is_captured, ancestors, settings)? {
        Some(owner) => {
            let definition = catalog::streamed_under(connection, relation, &owner, settings, known);
            Some((definition.await?, Some(owner.id)))
        }
        None if is_captured => {
            Some((catalog::streamed(connection, relation, settings, known).await?, None))
        }
        None => None,
    })
}

/// PostgreSQL sends the old row of an update only if the replica identity changes.
fn report_unidentified_key(
    Relation { name, columns, .. }: &Relation,
    definition: &TableDefinition,
    envelopes: &Envelopes,
) -> Result<()> {
    let key = definition.configured_key(&envelopes.settings)?;
    if let Some(column) = key.into_iter().map(|index| &columns[index]).find(|it| !it.is_identity)
        && columns.iter().any(|column| column.is_identity)
    {
        drops::count("unidentified-key", 1);
        tracing::warn!(
            "the key column {name}.{} is not in the replica identity: if it is updated, a keyed \
            sink keeps the old row too; {}",
            column.name,
            definition.identity_advice()
        );
    }
    Ok(())
}
