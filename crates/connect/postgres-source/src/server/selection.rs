//! Decides which tables and rows a snapshot reads, and under which table a row is sent.
//!
//! Invariant: a row is read once, under the table name of its changes if the snapshot includes that
//! table, and with the table's row filter. Debezium reads it again for each ancestor, unfiltered.

use std::collections::{HashMap, HashSet};
use std::iter;

use super::catalog::{self, Ancestor, ListedTable};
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
    let divided = tables.iter().filter(|it| is_divided_root(it.has_primary_key, settings));
    let divided: HashSet<_> = divided.map(|table| table.id).collect();
    let mut members = HashMap::<u32, Members>::new();
    for table in tables.iter().filter(|table| !table.is_partitioned) {
        let lineage = iter::once(&table.id).chain(&table.ancestors).copied();
        let readers: Vec<_> = lineage.filter(|id| included.contains(id)).collect();
        let owner = if table.is_hidden {
            None
        } else if table.is_partition {
            let root = readers.last().filter(|_| settings.replication.publishes_via_root);
            let sender = readers.iter().rfind(|id| published.contains_key(id));
            root.filter(|id| divided.contains(id)).or(sender).or(root).or(readers.first())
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

/// The ancestor under which the stream sends the changes of a table, as [`select`] does its rows.
/// None if the changes keep the table's own name, or are not sent.
pub(crate) fn owner(
    is_captured: bool,
    ancestors: Vec<Ancestor>,
    settings: &Settings,
) -> MatchResult<Option<Ancestor>> {
    let mut owner = None;
    for ancestor in ancestors {
        let prefers_root = settings.replication.publishes_via_root && ancestor.is_partitioned;
        if (owner.is_none() || prefers_root) && settings.is_captured(&ancestor.name)? {
            owner = Some(ancestor);
        }
    }
    Ok(owner.filter(|it| {
        !is_captured || it.is_partitioned && is_divided_root(it.has_primary_key, settings)
    }))
}

/// Whether the user wants the name of a root that the task publishes by its partitions.
fn is_divided_root(has_primary_key: bool, settings: &Settings) -> bool {
    let replication = &settings.replication;
    replication.publishes_via_root && replication.is_publication_automatic() && !has_primary_key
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
