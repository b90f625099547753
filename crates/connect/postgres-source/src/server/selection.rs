//! Decides which tables and rows a snapshot reads.
//!
//! Invariant: a row is read once, under the table name of its changes if the snapshot includes that
//! table, and with the table's row filter. Debezium reads it again for each ancestor, unfiltered.

use std::collections::{HashMap, HashSet};
use std::iter;

use super::catalog::{self, ListedTable};
use super::publication::{self, RowFilters};
use crate::config::{MatchResult, Patterns, Settings};
use crate::wire::{Connection, DatabaseResult};

pub(crate) struct Selection {
    pub(crate) table: ListedTable,
    /// The SQL that follows `FROM`. It ends with a condition.
    pub(crate) rows: String,
    /// The tables that store these rows.
    pub(crate) members: Vec<u32>,
}

/// The tables whose rows a query of one table returns: itself, its partitions and its children.
#[derive(Default)]
struct Members {
    kept: Vec<u32>,
    /// The members that are read under another name.
    omitted: Vec<u32>,
}

/// The captured tables to read, in the order of `table.include.list`. Empty patterns match all.
pub(crate) async fn read(
    connection: &mut Connection,
    patterns: &Patterns,
    settings: &Settings,
) -> DatabaseResult<Vec<Selection>> {
    let published = match settings.replication.streamed_publication() {
        Some(name) => publication::row_filters(connection, name).await?,
        None => RowFilters::new(),
    };
    Ok(select(catalog::tables(connection, settings).await?, &published, patterns, settings)?)
}

/// As [`read`], for tables and a publication that were listed before.
pub(crate) fn select(
    tables: Vec<ListedTable>,
    published: &RowFilters,
    patterns: &Patterns,
    settings: &Settings,
) -> MatchResult<Vec<Selection>> {
    let mut included = HashSet::new();
    for table in tables.iter().filter(|table| table.is_captured) {
        if patterns.is_empty_or_matches(&table.name.to_string())? {
            included.insert(table.id);
        }
    }
    let mut members = HashMap::<u32, Members>::new();
    for table in tables.iter().filter(|table| !table.is_partitioned) {
        let lineage = iter::once(&table.id).chain(&table.ancestors).copied();
        let readers: Vec<_> = lineage.filter(|id| included.contains(id)).collect();
        let owner = if table.is_partition {
            let root = readers.last().filter(|_| settings.replication.publishes_via_root);
            readers.iter().rfind(|id| published.contains_key(id)).or(root).or(readers.first())
        } else {
            readers.first()
        };
        for reader in &readers {
            let Members { kept, omitted } = members.entry(*reader).or_default();
            if Some(reader) == owner { kept.push(table.id) } else { omitted.push(table.id) }
        }
    }
    let mut ranked = Vec::new();
    for table in tables.into_iter().filter(|table| included.contains(&table.id)) {
        let (name, members) =
            (table.name.to_string(), members.remove(&table.id).unwrap_or_default());
        if !members.kept.is_empty() || settings.snapshot_queries.contains_key(&name) {
            let rows = members.sql(&table, published.get(&table.id).and_then(Option::as_deref));
            let rank = settings.captured.tables.included.position(&name)?;
            ranked.push((rank, Selection { table, rows, members: members.kept }));
        }
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    Ok(ranked.into_iter().map(|(_, selection)| selection).collect())
}

impl Members {
    fn sql(&self, table: &ListedTable, row_filter: Option<&str>) -> String {
        let rows = format!("{} WHERE ({})", table.name.quoted(), row_filter.unwrap_or("true"));
        if self.omitted.is_empty() {
            rows
        } else if self.kept == [table.id] {
            format!("ONLY {rows}")
        } else {
            let omitted: Vec<_> = self.omitted.iter().map(u32::to_string).collect();
            format!("{rows} AND tableoid <> ALL ('{{{}}}')", omitted.join(","))
        }
    }
}
