//! Reads from a table what the stream does not tell about a change.
//!
//! - An update lacks the large values that it left unchanged. A consumer cannot supply them if the
//!   key has changed, and cannot recognize the placeholder in a type such as an array of numbers.
//!   The value is read only from the row version that the update's transaction wrote, so a record
//!   never has the value of a later transaction.
//! - Under a deferrable key, two rows can share a key within a transaction. When one of them
//!   leaves, its delete event would remove the other from a copy, so the row that now has the key
//!   follows.

use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};

use connect_postgres::{Cause, quote_identifier, quote_literal};

use crate::config::{MatchResult, Settings};
use crate::events::TableDefinition;
use crate::wire::pgoutput::{Change, Relation};
use crate::wire::{Cell, Connection, DatabaseResult, Response};

/// The queries for the rows of one table.
pub(super) struct Lookup {
    table: String,
    /// For each cell of a row, its quoted column if records contain that.
    columns: Vec<Option<String>>,
    /// The indexes and quoted names of the columns of the replica identity.
    identity: Vec<(usize, String)>,
    /// The same for the key if it is deferrable, and else empty.
    deferrable_key: Vec<(usize, String)>,
}

/// Digests of the deferrable keys that the open transaction has given to rows. Two keys with the
/// same digest cost only a query.
#[derive(Default)]
pub(super) struct WrittenKeys {
    digests: HashSet<u64>,
    hasher: RandomState,
}

impl Lookup {
    pub(super) fn new(
        relation: &Relation,
        definition: &TableDefinition,
        settings: &Settings,
    ) -> MatchResult<Self> {
        let (columns, needed) = (&relation.columns, definition.needed_columns(settings)?);
        let named = |index: usize| (index, quote_identifier(&columns[index].name));
        let is_deferrable =
            definition.has_deferrable_key && definition.configured_key(settings)? == definition.key;
        let quoted = |name: &String| needed.contains(&&**name).then(|| quote_identifier(name));
        Ok(Self {
            table: definition.name.quoted(),
            columns: columns.iter().map(|column| quoted(&column.name)).collect(),
            identity: (0..columns.len()).filter(|it| columns[*it].is_identity).map(named).collect(),
            deferrable_key: definition
                .key
                .iter()
                .filter(|_| is_deferrable)
                .copied()
                .map(named)
                .collect(),
        })
    }

    pub(super) const fn has_deferrable_key(&self) -> bool {
        !self.deferrable_key.is_empty()
    }

    /// Replaces the `missing` cells of `row`, unless the row has changed since or is unreadable.
    pub(super) async fn complete(
        &self,
        connection: &mut Connection,
        row: &mut [Cell],
        missing: &[usize],
        xid: u32,
    ) -> DatabaseResult<()> {
        let Some(condition) = condition(&self.identity, row) else { return Ok(()) };
        let condition = format!("{condition} AND xmin = '{xid}'");
        let is_read = |index| missing.contains(&index) || row.get(index) != Some(&Cell::Unchanged);
        let found = match self.read(connection, &condition, is_read).await {
            Err(error) if error.cause != Cause::Unavailable => return Ok(()),
            found => found?,
        };
        let Ok([found]) = <[_; 1]>::try_from(found) else { return Ok(()) };
        // The same transaction may have changed the row again.
        let is_same = |((cell, current), column): ((&Cell, &Cell), &Option<String>)| {
            column.is_none() || *cell == Cell::Unchanged || cell == current
        };
        if row.iter().zip(&found).zip(&self.columns).all(is_same) {
            let cells = row.iter_mut().zip(found).enumerate();
            for (_, (cell, current)) in cells.filter(|(index, _)| missing.contains(index)) {
                *cell = current;
            }
        }
        Ok(())
    }

    /// The rows that now have the deferrable key of `row`, and that the publication's filter
    /// admits.
    pub(super) async fn holders(
        &self,
        connection: &mut Connection,
        row: &[Cell],
        row_filter: Option<&str>,
    ) -> DatabaseResult<Vec<Vec<Cell>>> {
        let Some(key) = condition(&self.deferrable_key, row) else { return Ok(Vec::new()) };
        let condition = format!("{key} AND ({})", row_filter.unwrap_or("true"));
        match self.read(connection, &condition, |_| true).await {
            // The table or a column was dropped or renamed, which the check for DDL reports.
            Err(error) if error.cause == Cause::Schema => Ok(Vec::new()),
            found => found.map_err(|it| it.context(format_args!("read table {}", self.table))),
        }
    }

    async fn read(
        &self,
        connection: &mut Connection,
        condition: &str,
        is_read: impl Fn(usize) -> bool,
    ) -> DatabaseResult<Vec<Vec<Cell>>> {
        let columns = self.columns.iter().enumerate();
        let columns = columns.map(|(index, name)| name.as_deref().filter(|_| is_read(index)));
        let columns = Vec::from_iter(columns.map(|name| name.unwrap_or("NULL")));
        let query = format!("SELECT {} FROM {} WHERE {condition}", columns.join(", "), self.table);
        connection.start_query(&query).await?;
        let mut rows = Vec::new();
        loop {
            match connection.next_response().await? {
                Response::Row { cells, .. } => rows.push(cells),
                Response::Columns(_) => {}
                Response::Done => return Ok(rows),
            }
        }
    }
}

impl WrittenKeys {
    pub(super) fn clear(&mut self) {
        self.digests = HashSet::new();
    }

    /// Returns the old row of a change if that has left a key which another row may have too.
    pub(super) fn note(&mut self, lookup: &Lookup, change: &Change) -> Option<Vec<Cell>> {
        let (old, new) = match change {
            Change::Insert(new) => (None, Some(new)),
            Change::Update { old: Some(old), new } => (Some(old), Some(new)),
            Change::Delete(old) => (Some(old), None),
            _ => return None,
        };
        let [old_key, new_key] = [old, new].map(|row| {
            Some(self.hasher.hash_one((&lookup.table, condition(&lookup.deferrable_key, row?)?)))
        });
        if old_key == new_key {
            return None;
        }
        self.digests.extend(new_key);
        old.filter(|_| old_key.is_some_and(|key| self.digests.contains(&key))).cloned()
    }
}

/// The condition for the values that `row` has in these columns. None unless it has them all.
fn condition(columns: &[(usize, String)], row: &[Cell]) -> Option<String> {
    let equality = |(index, name): &(usize, String)| match row.get(*index)? {
        Cell::Text(text) => Some(format!("{name} = {}", quote_literal(text))),
        _ => None,
    };
    let parts: Vec<_> = columns.iter().map(equality).collect::<Option<_>>()?;
    (!parts.is_empty()).then(|| parts.join(" AND "))
}
