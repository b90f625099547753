//! Warns of DDL that changes what a captured table holds, for which PostgreSQL streams no rows.
//!
//! Each check compares the catalog with the fingerprint of the last one. That is stored as the
//! offset of a partition of its own, so a change is also found while no task runs. A check takes a
//! constant number of queries.
//!
//! If a migration has given a column values that a copy lacks, such as those of `DEFAULT now()`,
//! the check asks for a snapshot of the table instead of warning.
//!
//! A check never fails the task. One that fails keeps the former fingerprint, so the next one finds
//! the same changes. Without a fingerprint, the failure is counted as a gap.

use std::collections::{BTreeSet, HashSet};
use std::fmt::Display;
use std::time::Duration;

use connect_api::data::Value;
use connect_api::drops;
use connect_api::source::OffsetMap;
use connect_postgres::quote_literal;
use serde::Deserialize;
use tokio::time::timeout;
use tracing::{info, warn};

use super::catalog::{self, ListedTable};
use super::comparison::{self, Change, ColumnChange};
use super::fingerprint::{self, Fingerprint, Table};
use super::known_columns::KnownColumns;
use super::known_members::KnownMembers;
use super::publication::{self, RowFilters};
use super::selection::{self, Selection};
use crate::config::{FormerNames, MatchResult, Patterns, Settings, TableName};
use crate::events::ColumnDefinition;
use crate::types::literal;
use crate::wire::{self, Connection, DatabaseResult, Purpose};

const OFFSET_ENTRY: &str = "klamm_types";
const FORMER_ENTRY: &str = "former_columns";
const NAMES_ENTRY: &str = "former_names";
const MEMBERS_ENTRY: &str = "former_members";
const START_TIMEOUT: Duration = Duration::from_secs(10);

const BEGIN: &str = "BEGIN READ ONLY ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = 100;
    SET LOCAL statement_timeout = '60s'; SET LOCAL jit = off";
/// With other plans, the fingerprint takes a scan of a catalog for each partition.
const USE_INDEXES: &str = "SET LOCAL enable_seqscan = off; SET LOCAL enable_hashjoin = off;
    SET LOCAL enable_mergejoin = off";

/// `version` changes with every DDL statement. The name of the publication follows.
const CATALOG: &str = "SELECT concat_ws(' ',
        (SELECT sum(xmin::text::int8) FROM pg_class WHERE relpersistence <> 't'),
        (SELECT sum(a.xmin::text::int8) FROM pg_attribute a JOIN pg_class c ON c.oid = attrelid
            WHERE relkind IN ('r', 'p', 'c') AND relpersistence <> 't'),
        (SELECT sum(xmin::text::int8) FROM pg_inherits),
        (SELECT sum(xmin::text::int8) FROM pg_namespace),
        (SELECT sum(xmin::text::int8) FROM pg_enum),
        (SELECT sum(objid::int8) FROM pg_depend WHERE refclassid = 'pg_publication'::regclass),
        p.xmin) AS version,
        txid_snapshot_xmin(txid_current_snapshot()) % 4294967296 AS horizon,
        p.xmin::text::int8 AS publication, puballtables IS TRUE AS has_all_tables
    FROM (SELECT) one LEFT JOIN pg_publication p ON pubname =";

#[derive(Default)]
pub(crate) struct Drift {
    /// None until the first check, unless an offset had one.
    fingerprint: Option<Fingerprint>,
    catalog_version: String,
    /// The tables whose existing rows the start has reported, until a check succeeds.
    added: Vec<TableName>,
    pub(crate) known: KnownColumns,
    pub(crate) members: KnownMembers,
    names: FormerNames,
    /// The tables that need a snapshot. Its request must be stored no later than the fingerprint.
    pub(crate) outdated: Vec<Outdated>,
}

/// A table that needs a snapshot, and the ids of the partitions to read; none means all.
pub(crate) type Outdated = (TableName, Vec<u32>);

#[derive(Deserialize)]
struct Catalog {
    version: String,
    horizon: u32,
    publication: Option<u32>,
    has_all_tables: bool,
}

#[derive(Deserialize)]
struct Found {
    id: u32,
}

impl Drift {
    /// The source partition of the fingerprint. It sorts after that of the position.
    pub(crate) fn partition(prefix: &str) -> OffsetMap {
        OffsetMap::new([("tables_of", prefix.into())])
    }

    pub(crate) fn new(names: &FormerNames) -> Self {
        Self { names: names.clone(), ..Self::default() }
    }

    /// Earlier releases keep the fingerprint in the `position`, which then is the newer of the two.
    pub(crate) fn restore(
        &mut self,
        position: &OffsetMap,
        own: Option<&OffsetMap>,
        added: Vec<TableName>,
    ) {
        let text = |name| own.and_then(|own| own.get(name)?.as_str()).unwrap_or_default();
        self.members.restore(text(MEMBERS_ENTRY));
        self.names.restore(text(NAMES_ENTRY));
        let entry = position.get(OFFSET_ENTRY).or_else(|| own?.get(OFFSET_ENTRY));
        self.fingerprint = entry.and_then(Value::as_str).and_then(Fingerprint::parse);
        self.fingerprint.iter().for_each(|it| self.learn(it));
        self.known.restore(text(FORMER_ENTRY));
        self.added = added;
    }

    fn learn(&self, fingerprint: &Fingerprint) {
        self.known.learn(fingerprint);
        self.members.learn(fingerprint);
        for table in &fingerprint.tables {
            self.names.learn(table.id, table.columns.iter().map(|column| column.name.as_str()));
        }
    }

    pub(crate) fn offset(&self) -> OffsetMap {
        let entry = self.fingerprint.as_ref().map(Fingerprint::entry).unwrap_or_default();
        let former = self.fingerprint.as_ref().map(|it| self.known.former(it)).unwrap_or_default();
        let members = self.fingerprint.as_ref().map(|it| self.members.former(it));
        OffsetMap::new([
            ("version", 1_i64.into()),
            (OFFSET_ENTRY, entry.into()),
            (FORMER_ENTRY, former.into()),
            (NAMES_ENTRY, self.names.renamed().into()),
            (MEMBERS_ENTRY, members.unwrap_or_default().into()),
        ])
    }

    /// Has its own connection, which a failure or a timeout leaves unusable.
    pub(crate) async fn check_at_start(&mut self, settings: &Settings) {
        let check = async {
            let mut connection = wire::connect(settings, Purpose::Queries).await?;
            // The start has reported the tables that are not published.
            self.refresh(&mut connection, settings, false).await?;
            connection.close().await;
            DatabaseResult::Ok(())
        };
        match timeout(START_TIMEOUT, check).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => self.report_failure(error),
            Err(elapsed) => self.report_failure(elapsed),
        }
    }

    /// The caller must close the connection afterwards.
    pub(crate) async fn check(&mut self, connection: &mut Connection, settings: &Settings) {
        if let Err(error) = self.refresh(connection, settings, true).await {
            self.report_failure(error);
        }
    }

    fn report_failure(&self, error: impl Display) {
        warn!("the check for DDL is postponed by klamm.wal.check.interval.ms: {error}");
        if self.fingerprint.is_none() {
            drops::count("unchecked-ddl", 1);
            warn!(
                "DDL before the first successful check is not reported; if you alter a captured \
                table meanwhile, run `klamm connectors snapshot` for it"
            );
        }
    }

    /// Warns of the changes since the last check, after all its queries. Leaves a transaction open.
    async fn refresh(
        &mut self,
        connection: &mut Connection,
        settings: &Settings,
        reports_unpublished: bool,
    ) -> DatabaseResult<()> {
        connection.execute(BEGIN).await?;
        let name = &settings.replication.publication;
        let query = format!("{CATALOG} {}", quote_literal(name));
        let Catalog { version, horizon, publication, has_all_tables } =
            connection.row(&query).await?;
        if version == self.catalog_version {
            return Ok(());
        }
        let mut captured = catalog::tables(connection, settings).await?;
        captured.retain(|it| it.is_captured);
        let query = fingerprint::tables_query(&id_array(captured.iter().map(|it| it.id)), name);
        connection.execute(&format!("SAVEPOINT plans; {USE_INDEXES}")).await?;
        let tables = connection.rows(&query).await?;
        connection.execute("ROLLBACK TO plans").await?;
        let mut current = Fingerprint { horizon, publication, tables, summary: None };
        if let Some(former) = &self.fingerprint {
            let members = comparison::unexplained(former, &mut current);
            if let Some(query) = fingerprint::rewritten_query(&members) {
                let rewritten = read_ids(connection, &query).await?;
                for member in members {
                    member.has_rewritten_rows = rewritten.contains(&member.id);
                }
            }
            let known: HashSet<_> = former.tables.iter().map(|it| it.id).collect();
            let is_new = |id: u32| id > former.summarized_id() && !known.contains(&id);
            let is_manual = !settings.replication.is_publication_automatic();
            captured.retain(|it| reports_unpublished && is_manual && is_new(it.id));
            let mut published = RowFilters::new();
            if !captured.is_empty() {
                published = publication::row_filters(connection, name).await?;
            }
            let added = &self.added;
            let outdated = report(connection, settings, former, &current, added, has_all_tables);
            self.outdated.extend(outdated.await?);
            report_unpublished(settings, &captured, &published);
        }
        self.learn(&current);
        (self.fingerprint, self.catalog_version, self.added) = (Some(current), version, Vec::new());
        Ok(())
    }
}

/// Returns the tables that need a snapshot.
async fn report(
    connection: &mut Connection,
    settings: &Settings,
    former: &Fingerprint,
    current: &Fingerprint,
    added: &[TableName],
    has_all_tables: bool,
) -> DatabaseResult<Vec<Outdated>> {
    let changes = comparison::changes(former, current);
    let mut joined = Vec::new();
    for (_, change) in &changes {
        if let Change::Entered(ids) | Change::Attached(ids) = change {
            joined.extend_from_slice(ids);
        }
    }
    let query = format!(
        "SELECT id::int8 FROM unnest({}) id WHERE pg_relation_size(id) > 0",
        id_array(joined.into_iter())
    );
    let filled = read_ids(connection, &query).await?;
    // The task itself requests or reports the rows of a table that it finds unpublished.
    let is_published_by_task = |name: &TableName| {
        let is_late = |it: &Table| it.is_published_late || it.entries.is_empty() && !has_all_tables;
        settings.replication.is_publication_automatic()
            && current.tables.iter().any(|it| it.name == *name && is_late(it))
    };
    let mut relevant = Vec::new();
    for (table, change) in changes {
        let includes = |column: &str| settings.columns.includes(&format!("{table}.{column}"));
        let matters: MatchResult<bool> = match &change {
            Change::Entered(_) | Change::Republished if added.contains(table) => Ok(false),
            Change::Entered(_) if is_published_by_task(table) => Ok(false),
            Change::Entered(ids) | Change::Attached(ids) => {
                Ok(ids.iter().any(|id| filled.contains(id)))
            }
            Change::Gone => settings.is_captured(table),
            Change::Column(column, ColumnChange::Renamed(old)) => {
                Ok(includes(column)? || includes(old)?)
            }
            Change::Column(column, _) => includes(column),
            _ => Ok(true),
        };
        if matters? {
            relevant.push((table, change));
        }
    }
    let outdated = take_outdated_tables(connection, settings, &mut relevant).await?;
    for (table, change) in &relevant {
        drops::count(reason(change), 1);
        warn!("{}", warning(table, change, &settings.snapshot_command(table)));
    }
    report_unnamed(settings, former, current);
    Ok(outdated)
}

/// Removes the changes that a snapshot can repair, and returns their tables. A snapshot would
/// duplicate the rows of a table without a key.
async fn take_outdated_tables(
    connection: &mut Connection,
    settings: &Settings,
    changes: &mut Vec<(&TableName, Change)>,
) -> DatabaseResult<Vec<Outdated>> {
    let is_repairable = |change: &Change| match change {
        Change::Entered(_) | Change::Attached(_) => settings.replication.is_publication_automatic(),
        _ => stale_column(change).is_some(),
    };
    let mut outdated = Vec::new();
    if settings.is_outbox || !changes.iter().any(|(_, change)| is_repairable(change)) {
        return Ok(outdated);
    }
    for Selection { table, members, .. } in
        selection::read(connection, &Patterns::default(), settings).await?
    {
        let is_altered = changes.iter().any(|it| *it.0 == table.name && is_repairable(&it.1));
        let can_read = table.has_primary_key && table.is_readable;
        if !(is_altered && can_read && settings.allows_snapshot(&table.name)?) {
            continue;
        }
        let publication = settings.replication.streamed_publication();
        let definition = catalog::current(connection, &table, publication, settings).await?;
        let needed = definition.needed_columns(settings)?;
        let (mut is_stale, mut joined) = (false, Vec::new());
        changes.retain(|(name, change)| match change {
            _ if **name != table.name || !is_repairable(change) => true,
            Change::Entered(ids) | Change::Attached(ids) => {
                info!(
                    "table {name} has gained rows that were not streamed, so they get a snapshot"
                );
                joined.extend(ids.iter().filter(|id| members.contains(id)));
                false
            }
            _ => {
                let column = stale_column(change).unwrap_or_default();
                let found = definition.columns.iter().find(|it| it.name == column);
                let has_default = matches!(change, Change::Column(_, ColumnChange::Filled))
                    && settings.sends_defaults
                    && found.is_some_and(has_constant_default);
                let is_taken = needed.contains(&column) && !has_default;
                if is_taken {
                    info!("column {name}.{column} has new values, so its table gets a snapshot");
                }
                is_stale |= is_taken;
                !is_taken
            }
        });
        if is_stale || !joined.is_empty() {
            outdated.push((table.name, if is_stale { Vec::new() } else { joined }));
        }
    }
    Ok(outdated)
}

/// The column whose values a copy may lack. Widening a key is common on the largest tables, and
/// rarely changes a value, so it only gets a warning.
fn stale_column(change: &Change) -> Option<&str> {
    match change {
        Change::Column(_, ColumnChange::Dropped | ColumnChange::Widened) => None,
        Change::Column(column, _) => Some(column),
        _ => None,
    }
}

/// Whether the schema gives a copy the column's default. A `numeric` without a scale is a struct,
/// whose default JSON omits.
fn has_constant_default(column: &ColumnDefinition) -> bool {
    let is_struct = column.source.base_name == "numeric" && column.source.modifier < 0;
    !is_struct && column.default.as_deref().and_then(literal).is_some()
}

/// Warns of the changes that belong to no known table.
fn report_unnamed(settings: &Settings, former: &Fingerprint, current: &Fingerprint) {
    if former.publication != current.publication {
        drops::count("unpublished-operation", 1);
        warn!(
            "publication {} was altered; if it has omitted an operation or changed \
            publish_via_partition_root, empty the copies and run `klamm connectors snapshot`",
            settings.replication.publication
        );
    }
    if comparison::differs_from_summary(former, current) {
        drops::count("altered-table", 1);
        warn!(
            "the captured tables were altered since the last offset, and are too many to tell \
            which; if that has changed a table's rows, run `klamm connectors snapshot` for it"
        );
    }
}

const fn reason(change: &Change) -> &'static str {
    match change {
        Change::Column(
            _,
            ColumnChange::NewType | ColumnChange::Rewritten | ColumnChange::Widened,
        ) => "retyped-column",
        Change::Column(..) => "altered-column",
        _ => "altered-table",
    }
}

fn warning(table: &TableName, change: &Change, command: &str) -> String {
    // A snapshot deletes no rows.
    let reload = format!("empty its copy and run `{command}`");
    let send = format!("if that had rows by then, run `{command}`");
    let (event, remedy) = match change {
        Change::Column(column, change) => {
            return column_warning(&format!("{table}.{column}"), change, command);
        }
        Change::Gone => ("was dropped, renamed or moved", "remove its rows from the copy".into()),
        Change::Replaced => ("was replaced by another table", reload),
        Change::Renamed => ("was renamed or moved", reload),
        Change::Restored => (
            "was renamed, moved or given another owner",
            format!("if it had another name meanwhile, {reload}"),
        ),
        Change::Entered(_) => ("was named, published or rewritten after its creation", send),
        Change::Attached(_) => ("has gained a partition or child", send),
        Change::Detached => ("has lost a partition or child", reload),
        Change::Unlogged => ("was set UNLOGGED or LOGGED", format!("once it is logged, {reload}")),
        Change::Rewritten => ("was rewritten", format!("if it was UNLOGGED meanwhile, {reload}")),
        Change::Republished => (
            "was removed from the publication, or has another row filter or column list",
            format!("once it is published, {reload}"),
        ),
    };
    format!("table {table} {event}, and PostgreSQL streams no rows for that; {remedy}")
}

fn column_warning(column: &str, change: &ColumnChange, command: &str) -> String {
    match change {
        ColumnChange::Dropped => format!(
            "column {column} was dropped, and a copy keeps its values; drop it there too, or if it \
            is added again, run `{command}`"
        ),
        ColumnChange::Renamed(old) => format!(
            "column {column} was renamed from {old}, and a copy has its values under that name; to \
            send them again, run `{command}`"
        ),
        ColumnChange::Filled => format!(
            "column {column} was added with values for the existing rows, which PostgreSQL does \
            not stream; to send them, run `{command}`"
        ),
        ColumnChange::NewType => format!(
            "the type of column {column} has changed, and PostgreSQL does not stream the converted \
            values; to send them, run `{command}`"
        ),
        ColumnChange::NewParts => format!(
            "the type of column {column} has other enum labels or attributes, and PostgreSQL does \
            not stream the new values; to send them, run `{command}`"
        ),
        ColumnChange::Rewritten | ColumnChange::Widened => format!(
            "column {column} was altered and its table rewritten, which PostgreSQL does not \
            stream; if a USING clause or an expression has changed the values, run `{command}`"
        ),
    }
}

async fn read_ids(connection: &mut Connection, query: &str) -> DatabaseResult<HashSet<u32>> {
    Ok(connection.rows::<Found>(query).await?.into_iter().map(|it| it.id).collect())
}

fn id_array(ids: impl Iterator<Item = u32>) -> String {
    format!("'{{{}}}'::oid[]", ids.map(|id| id.to_string()).collect::<Vec<_>>().join(","))
}

/// Warns of the tables whose changes are sent neither under their own name nor that of a root.
fn report_unpublished(settings: &Settings, tables: &[ListedTable], published: &RowFilters) {
    let publication = &settings.replication.publication;
    let parents: BTreeSet<_> = tables.iter().flat_map(|table| &table.ancestors).collect();
    for ListedTable { id, name, ancestors, is_partition, is_partitioned, .. } in tables {
        let mut senders = ancestors.iter().filter(|_| *is_partition).chain([id]);
        let has_partitions = *is_partitioned && parents.contains(id);
        if !has_partitions && !senders.any(|id| published.contains_key(id)) {
            drops::count("unread-table", 1);
            warn!(
                "the new table {name} is not in publication {publication}, so its changes are not \
                streamed; publish it, unless publication.autocreate.mode is filtered, and run `{}`",
                settings.snapshot_command(name)
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_check_without_a_fingerprint_is_counted() {
        Drift::default().report_failure("timed out");
        assert_eq!(drops::count("unchecked-ddl", 0), 1);
    }

    fn with_column(name: &str) -> Fingerprint {
        let column = serde_json::json!([name, 25, -1, 7, [], true, "'a'::text"]);
        let table = serde_json::json!([["public", "t"], 16_400, 10, 0, [], [], [column]]);
        Fingerprint::parse(&serde_json::json!([1, 1, [table]]).to_string()).unwrap()
    }

    #[test]
    fn a_restarted_task_knows_the_constraints_of_a_renamed_column() {
        let drift = Drift { fingerprint: Some(with_column("heading")), ..Drift::default() };
        drift.known.learn(&with_column("title"));
        drift.known.learn(&with_column("heading"));
        let position = OffsetMap::new([("lsn", 1_i64.into())]);
        let mut restarted = Drift::default();
        restarted.restore(&position, Some(&drift.offset()), Vec::new());
        let expected = (true, Some("'a'::text".to_owned()));
        assert_eq!(restarted.known.of_table(16_400)["title"], expected);
        assert_eq!(restarted.offset(), drift.offset());
    }
}
