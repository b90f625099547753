//! Keeps the publication current, and requests the rows that a table had before it was published.

use std::collections::{BTreeSet, HashSet};

use connect_api::drops;
use connect_postgres::{Cause, DatabaseError, quote_identifier};
use tracing::{info, warn};

use super::Snapshots;
use super::backlog::Request;
use super::scan::ROW_ADDRESS;
use crate::config::{Patterns, TableName};
use crate::server::catalog::ListedTable;
use crate::server::publication::{self, Prepared};
use crate::server::selection::{self, Selection};
use crate::wire::{Connection, DatabaseResult};

/// The outcome of [`Snapshots::publish`].
pub(crate) struct Published {
    /// The tables whose existing rows were requested or reported.
    pub(crate) added: Vec<TableName>,
    /// The error that must fail the task, with the statement that lets it continue.
    pub(crate) refusal: Option<String>,
}

impl Snapshots {
    /// Prepares the publication. `included` has the tables that the filter of the stored offset
    /// omitted. It is `None` at a start whose own snapshot, if any, covers all tables.
    pub(crate) async fn publish(
        &mut self,
        connection: &mut Connection,
        included: Option<Vec<TableName>>,
    ) -> DatabaseResult<Published> {
        let Prepared { tables, mut added, entries, former_entries, gaps, refusal } =
            publication::prepare(connection, &self.settings).await?;
        for (message, reason) in gaps.iter().filter(|gap| !self.gaps.contains(gap)) {
            reason.inspect(|reason| _ = drops::count(reason, 1));
            warn!("{message}");
        }
        self.gaps = gaps.into_iter().collect();
        if !self.settings.replication.is_publication_automatic() {
            self.backlog.entries = None;
            added = included.map(|included| [added, included].concat()).unwrap_or_default();
            self.report_unrequested(&added);
            return Ok(Published { added, refusal });
        }
        added.clear();
        if let Some(included) = included {
            let known = self.backlog.entries.get_or_insert_with(|| ranges(&former_entries));
            let is_known = |id| known.iter().any(|(first, last)| (*first..=*last).contains(&id));
            let new = entries.iter().filter(|entry| entry.is_late && !is_known(entry.id));
            let new: HashSet<_> = new.map(|entry| entry.table_id).collect();
            let is_new = |table: &&ListedTable| {
                new.contains(&table.id)
                    || table.is_partition && table.ancestors.iter().any(|id| new.contains(id))
            };
            let members = tables.iter().filter(is_new).map(|table| table.id).collect();
            added = self.request_rows(connection, &members, &included).await?;
        }
        let mut ids = BTreeSet::new();
        ids.extend(entries.iter().map(|entry| entry.id));
        let known = Some(ranges(&ids));
        self.has_changed |= self.backlog.entries != known;
        self.backlog.entries = known;
        Ok(Published { added, refusal })
    }

    /// Requests the rows of these partitions and tables, and returns the tables that send them.
    async fn request_rows(
        &mut self,
        connection: &mut Connection,
        members: &HashSet<u32>,
        included: &[TableName],
    ) -> DatabaseResult<Vec<TableName>> {
        let (mut names, mut forbidden) = (Vec::new(), Vec::new());
        if members.is_empty() && included.is_empty() {
            return Ok(names);
        }
        for selection in selection::read(connection, &Patterns::default(), &self.settings).await? {
            let Selection { table, .. } = &selection;
            let is_included = included.contains(&table.name);
            let new = selection.members.iter().filter(|id| is_included || members.contains(id));
            let new: Vec<_> = new.copied().collect();
            if new.is_empty() {
                continue;
            }
            names.push(table.name.clone());
            if !self.settings.allows_snapshot(&table.name)? {
                forbidden.push(table.name.clone());
                continue;
            }
            if !table.is_readable {
                return Err(unreadable(&table.name, &self.settings.connection.user));
            }
            info!("table {} is newly published or included, so it gets a snapshot", table.name);
            let is_whole = new.len() == selection.members.len();
            self.request(Request {
                table: table.name.to_string(),
                filter: (!is_whole).then(|| member_filter(&new)),
                surrogate_key: (!table.has_primary_key).then(|| ROW_ADDRESS.to_owned()),
                reason: Some("newly captured".to_owned()),
            });
        }
        self.report_unrequested(&forbidden);
        Ok(names)
    }

    /// Requests the rows of a table that has a primary key: all, or only those of `members`.
    pub(crate) fn request_table(&mut self, table: &TableName, members: &[u32]) {
        self.request(Request {
            table: table.to_string(),
            filter: (!members.is_empty()).then(|| member_filter(members)),
            surrogate_key: None,
            reason: Some("altered".to_owned()),
        });
    }

    fn request(&mut self, request: Request) {
        self.backlog.add(request);
        self.has_changed = true;
    }
}

fn member_filter(ids: &[u32]) -> String {
    format!("tableoid IN ({})", Vec::from_iter(ids.iter().map(u32::to_string)).join(", "))
}

fn unreadable(table: &TableName, user: &str) -> DatabaseError {
    let message = format!(
        "take a snapshot of the new table {table}: run `GRANT SELECT ON {} TO {}`, or set \
        snapshot.mode=no_data to send only its changes",
        table.quoted(),
        quote_identifier(user)
    );
    DatabaseError::new(Cause::Access, message)
}

/// The entries of one statement have consecutive ids, so ranges keep an offset small.
fn ranges(ids: &BTreeSet<u32>) -> Vec<(u32, u32)> {
    let mut ranges: Vec<(u32, u32)> = Vec::new();
    for &id in ids {
        match ranges.last_mut() {
            Some((_, last)) if *last + 1 == id => *last = id,
            _ => ranges.push((id, id)),
        }
    }
    ranges
}
