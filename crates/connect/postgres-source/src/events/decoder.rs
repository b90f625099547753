//! Follows the replication stream, and tracks the position after the records so far.
//!
//! Invariant: a decoder that starts at the position after any message produces exactly the records
//! of the later messages. The server resends a partial transaction from its start, so its processed
//! events are decoded again, which restores the transaction's counts, and then discarded.

use std::collections::HashMap;
use std::sync::Arc;

use connect_api::data::{Text, Value};
use connect_api::{Bytes, Error, Record, Result};

use super::changes;
use super::envelope::{Envelopes, Source};
use super::table::{Table, TableDefinition};
use super::transaction::TransactionMetadata;
use crate::position::{Lsn, Partial, Position};
use crate::wire::Cell;
use crate::wire::pgoutput::{Change, Message};

pub(crate) struct Decoder {
    envelopes: Arc<Envelopes>,
    /// `None` for a table that is not captured.
    tables: HashMap<u32, Option<Table>>,
    metadata: Option<TransactionMetadata>,
    source: Source,
    /// The latest event of the open transaction.
    current: Option<Partial>,
    position: Position,
    /// The records that the caller has not taken yet.
    pub(crate) records: Vec<Record>,
}

impl Decoder {
    pub(crate) fn new(
        envelopes: Arc<Envelopes>,
        position: Position,
        previous_commit: Option<Lsn>,
    ) -> Self {
        let settings = &envelopes.settings;
        let metadata = settings.has_transaction_metadata.then(|| {
            let topic = settings.naming.transaction_topic.clone();
            TransactionMetadata::new(topic, envelopes.transaction.clone())
        });
        let source = Source { previous_commit, ..Source::default() };
        let (tables, records) = Default::default();
        Self { envelopes, tables, metadata, source, current: None, position, records }
    }

    /// Sets the processing time of the following records.
    pub(crate) const fn set_time(&mut self, now_ns: i64) {
        self.source.processed_ns = now_ns;
        if self.source.committed_us == 0 {
            self.source.committed_us = now_ns / 1000;
        }
    }

    /// Handles a [`Message::Relation`]; a table that is not captured has no definition.
    pub(crate) fn define(
        &mut self,
        table_id: u32,
        definition: Option<&TableDefinition>,
    ) -> Result<()> {
        let table = definition.map(|it| Table::new(it, &self.envelopes.settings)).transpose()?;
        self.tables.insert(table_id, table);
        Ok(())
    }

    /// Handles a keepalive. Between transactions, it proves that no earlier commit is to come.
    pub(crate) fn advance(&mut self, decoded: Lsn) {
        if self.current.is_none() {
            self.position.commit = self.position.commit.max(decoded);
        }
    }

    pub(crate) fn decode(&mut self, lsn: Lsn, message: Message) -> Result<()> {
        self.source.lsn = lsn;
        match message {
            Message::Begin { xid, time_us, .. } => self.begin(xid, time_us),
            Message::Origin { lsn, name } => self.source.origin = Some((name.into(), lsn)),
            Message::Commit { end } => {
                self.records.extend(self.metadata.as_mut().map(|it| it.end(end)));
                self.commit(end);
            }
            Message::Change { table_id, change } => self.change(table_id, change)?,
            Message::Truncate { table_ids } => {
                table_ids.into_iter().try_for_each(|id| self.change(id, Change::Truncate))?;
            }
            Message::Logical { is_transactional, prefix, content } => {
                if !is_transactional {
                    self.commit(lsn);
                }
                self.message(&prefix, content)?;
            }
            Message::Relation(_) | Message::Type => {}
        }
        Ok(())
    }

    fn begin(&mut self, xid: u32, time_us: i64) {
        (self.source.xid, self.source.committed_us) = (Some(xid.into()), time_us);
        let (lsn, first) = (self.source.lsn, self.records.len());
        self.records.extend(self.metadata.as_mut().map(|it| it.begin(xid, lsn, time_us)));
        self.reach(Partial { xid, lsn, events: 0, messages: 0, message_type: "BEGIN" }, first);
    }

    fn commit(&mut self, end: Lsn) {
        (self.current, self.source.xid, self.source.origin) = (None, None, None);
        self.source.previous_commit = Some(end);
        self.position = Position::at(self.position.commit.max(end));
    }

    fn change(&mut self, table_id: u32, change: Change) -> Result<()> {
        let unknown = || Error::failed(format!("the server has not described table {table_id}"));
        let Some(table) = self.tables.get_mut(&table_id).ok_or_else(unknown)? else {
            return Ok(());
        };
        let message_type = match change {
            Change::Insert(_) => "INSERT",
            Change::Update { .. } => "UPDATE",
            Change::Delete(_) => "DELETE",
            Change::Truncate => "TRUNCATE",
        };
        let (settings, first) = (&self.envelopes.settings, self.records.len());
        for event in changes::events(table, change, settings)?.into_iter().flatten() {
            if !settings.is_skipped(event.operation) {
                let block = self
                    .metadata
                    .as_mut()
                    .map(|it| it.count(&table.qualified_name, self.source.lsn));
                self.envelopes.change(table, event, &self.source, block.into(), &mut self.records);
            }
        }
        self.count_event(message_type, first);
        Ok(())
    }

    fn message(&mut self, prefix: &str, content: Bytes) -> Result<()> {
        let first = self.records.len();
        if self.envelopes.settings.message_prefixes.includes(prefix)? {
            let block = match (&mut self.metadata, self.current) {
                (Some(metadata), Some(_)) => {
                    metadata.count(&Text::from_static("message"), self.source.lsn)
                }
                _ => Value::Null,
            };
            self.records.push(self.envelopes.message(prefix, content, &self.source, block));
        }
        self.count_event("MESSAGE", first);
        Ok(())
    }

    fn count_event(&mut self, message_type: &'static str, first_record: usize) {
        if let Some(last) = self.current {
            let lsn = self.source.lsn.max(last.lsn);
            let (events, messages) =
                if lsn == last.lsn { (last.events, last.messages) } else { (0, 0) };
            let (events, messages) = match message_type {
                "MESSAGE" => (events, messages + 1),
                _ => (events + 1, 0),
            };
            self.reach(Partial { lsn, events, messages, message_type, ..last }, first_record);
        }
    }

    /// Moves the position past an event, or discards its records if it was processed before.
    fn reach(&mut self, event: Partial, first_record: usize) {
        self.current = Some(event);
        if self.position.includes(&event) {
            self.records.truncate(first_record);
        } else {
            self.position.partial = Some(event);
        }
    }

    /// Appends the record of a row that an incremental snapshot has read.
    pub(crate) fn add_row(&mut self, table: &mut Table, row: &[Cell]) -> Result<()> {
        let source = Source {
            snapshot: Some(Source::INCREMENTAL),
            lsn: self.position.commit,
            previous_commit: self.source.previous_commit,
            committed_us: self.source.processed_ns / 1000,
            processed_ns: self.source.processed_ns,
            ..Source::default()
        };
        let event = table.event("r", None, Some(row))?;
        self.envelopes.change(table, event, &source, Value::Null, &mut self.records);
        Ok(())
    }

    /// As [`Self::add_row`], for a table of the stream.
    pub(crate) fn add_streamed_row(&mut self, table_id: u32, row: &[Cell]) -> Result<()> {
        let Some(mut table) = self.tables.remove(&table_id).flatten() else { return Ok(()) };
        let added = self.add_row(&mut table, row);
        self.tables.insert(table_id, Some(table));
        added
    }

    /// The indexes of the unchanged cells of an update that should be read from the table.
    pub(crate) fn missing_cells(&self, table_id: u32, change: &Change) -> Vec<usize> {
        if let Change::Update { old, new } = change
            && new.contains(&Cell::Unchanged)
            && let Some(Some(table)) = self.tables.get(&table_id)
        {
            return table.missing_cells(old.as_deref(), new);
        }
        Vec::new()
    }

    /// The `schema.table` of a captured table.
    pub(crate) fn table_name(&self, table_id: u32) -> Option<&str> {
        Some(&self.tables.get(&table_id)?.as_ref()?.qualified_name)
    }

    /// Whether a restarted task has passed the `TRUNCATE` at `lsn` before.
    pub(crate) fn has_passed_truncate(&self, lsn: Lsn) -> bool {
        self.position.partial.is_some_and(|last| {
            last.xid == self.xid()
                && (last.lsn > lsn || last.lsn == lsn && last.message_type == "TRUNCATE")
        })
    }

    pub(crate) const fn is_in_transaction(&self) -> bool {
        self.current.is_some()
    }

    /// The id of the open transaction, or 0.
    pub(crate) fn xid(&self) -> u32 {
        self.current.map_or(0, |current| current.xid)
    }

    pub(crate) const fn position(&self) -> Position {
        self.position
    }

    pub(crate) fn offset_entries(&self) -> Vec<(Text, Value)> {
        let mut entries = self.position.offset_entries(self.source.committed_us);
        if let (Some(metadata), Some(_)) = (&self.metadata, self.current) {
            entries.extend(metadata.offset_entries());
        }
        entries
    }
}
