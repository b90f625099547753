//! Prepares the publication and the replica identities.
//!
//! Unlike Debezium, the connector never removes a table from a publication, which others may share.

use std::collections::{BTreeSet, HashMap, HashSet};

use connect_postgres::{Cause, DatabaseError, quote_identifier, quote_literal};
use serde::Deserialize;

use super::additions::{self, Additions, table_list};
use super::catalog::{self, ListedTable};
use super::{AVOID_DEADLOCK, is_lock_timeout};
use crate::config::{Patterns, PublicationMode, Settings, TableName};
use crate::wire::{Connection, DatabaseResult};

/// Another connector has created the same publication, or added the same table, concurrently.
const DUPLICATE_CODES: [&str; 2] = ["42710", "23505"];
/// The comment on a publication whose tables the connector chooses.
const COMMENT: &str = "managed by the Klamm source";
const ATTEMPTS_MAX: usize = 3;
const OPERATIONS: [(&str, &str); 4] =
    [("c", "insert"), ("u", "update"), ("d", "delete"), ("t", "truncate")];

/// The state of the publication after [`prepare`].
pub(crate) struct Prepared {
    pub(crate) tables: Vec<ListedTable>,
    /// The captured tables that were added to an existing publication.
    pub(crate) added: Vec<TableName>,
    /// The entries of the streamed tables, and the ids of those that existed before.
    pub(crate) entries: Vec<Entry>,
    pub(crate) former_entries: BTreeSet<u32>,
    pub(crate) gaps: Vec<Gap>,
    /// The error that must fail the task, with the statement that lets it continue.
    pub(crate) refusal: Option<String>,
}

/// A table that was added to the publication by name. Adding it again gives the entry another id.
#[derive(Clone, Copy, Deserialize)]
pub(crate) struct Entry {
    pub(crate) id: u32,
    pub(crate) table_id: u32,
    /// Whether another transaction has created the table, which may therefore have had rows.
    pub(crate) is_late: bool,
}

/// A warning, and the reason under which it is counted if it means a loss.
pub(crate) type Gap = (String, Option<&'static str>);

#[derive(Default, Deserialize)]
pub(super) struct Publication {
    pub(super) exists: bool,
    /// Whether the connector's user may add tables.
    pub(super) is_owned: bool,
    pub(super) has_all_tables: bool,
    /// Whether an administrator has chosen its tables, instead of a task.
    pub(super) is_curated: bool,
    pub(super) has_updates: bool,
    /// Whether stored generated columns are published, which needs PostgreSQL 18.
    pub(super) has_generated_columns: bool,
    /// Whether each of the [`OPERATIONS`] is published.
    pub(super) operations: [bool; 4],
    pub(super) entries: Vec<Entry>,
    /// The tables of the entries.
    #[serde(skip)]
    pub(super) members: HashSet<u32>,
    /// The tables under whose names changes are sent.
    pub(super) published: HashSet<u32>,
}

#[derive(Deserialize)]
struct PublishedTable {
    id: u32,
    row_filter: Option<String>,
}

/// The tables under whose names changes are sent, each with its SQL condition.
pub(crate) type RowFilters = HashMap<u32, Option<String>>;

impl Publication {
    /// A change of rows that the connector sends, but that an existing publication omits.
    pub(super) fn omitted_operation(&self, settings: &Settings) -> Option<&'static str> {
        let mut operations = OPERATIONS.into_iter().zip(self.operations);
        let omitted = operations.find(|((code, _), is_published)| {
            self.exists && !is_published && *code != "t" && !settings.is_skipped(code)
        });
        omitted.map(|((_, name), _)| name)
    }

    /// Whether the changes of a table are sent, under any name.
    pub(super) fn includes(&self, table: &ListedTable) -> bool {
        let has = |id: &u32| self.members.contains(id) || self.published.contains(id);
        self.has_all_tables
            || has(&table.id)
            || table.is_partition && table.ancestors.iter().any(has)
    }
}

/// Must precede the creation of the slot, which cannot decode changes older than the publication.
pub(crate) async fn prepare(
    connection: &mut Connection,
    settings: &Settings,
) -> DatabaseResult<Prepared> {
    for _ in 1..ATTEMPTS_MAX {
        match try_prepare(connection, settings).await {
            Err(error) if error.code.as_deref().is_some_and(|it| DUPLICATE_CODES.contains(&it)) => {
            }
            prepared => return prepared,
        }
    }
    try_prepare(connection, settings).await
}

pub(crate) async fn row_filters(
    connection: &mut Connection,
    name: &str,
) -> DatabaseResult<RowFilters> {
    // Through JSON, because `rowfilter` is absent before PostgreSQL 15.
    let query = format!(
        "SELECT c.oid::int8 AS id, to_json(t) ->> 'rowfilter' AS row_filter
        FROM pg_publication_tables t JOIN pg_namespace n ON nspname = schemaname
        JOIN pg_class c ON relnamespace = n.oid AND relname = tablename WHERE pubname = {}",
        quote_literal(name)
    );
    let tables: Vec<PublishedTable> = connection.rows(&query).await?;
    Ok(tables.into_iter().map(|table| (table.id, table.row_filter)).collect())
}

/// Whether the changes of partitions are sent under the name of their root. This locks no table.
pub(crate) async fn is_via_root(connection: &mut Connection, name: &str) -> DatabaseResult<bool> {
    let name = quote_literal(name);
    let query = format!("SELECT FROM pg_publication WHERE pubviaroot AND pubname = {name}");
    Ok(!connection.rows::<serde::de::IgnoredAny>(&query).await?.is_empty())
}

async fn try_prepare(connection: &mut Connection, settings: &Settings) -> DatabaseResult<Prepared> {
    let name = &settings.replication.publication;
    let former = read(connection, settings).await?;
    let mut tables = catalog::tables(connection, settings).await?;
    set_replica_identities(connection, &mut tables, &former, settings).await?;
    let additions = if settings.replication.is_publication_automatic() {
        additions::plan(&former, &tables, settings)?
    } else {
        Additions { tables: filtered(&former, &tables, settings), ..Additions::default() }
    };
    let refusal = (!additions.refusals.is_empty()).then(|| additions.refusals.join("; "));
    if let Some(refusal) = refusal.as_ref().filter(|_| !former.exists) {
        return Err(DatabaseError::new(Cause::Schema, refusal));
    }
    let mut changed = None;
    if statement(&former, &additions.tables, settings).is_some() {
        extend(connection, &former, &additions.tables, settings).await?;
        changed = Some(read(connection, settings).await?);
    }
    let publication = changed.as_ref().unwrap_or(&former);
    if !publication.exists {
        let advice = "create it, or change publication.autocreate.mode";
        let message = format!("publication {name} does not exist: {advice}");
        return Err(DatabaseError::new(Cause::Schema, message));
    }
    let is_added = |it: &&ListedTable| {
        let is_published = |publication: &Publication| publication.published.contains(&it.id);
        it.is_captured && is_published(publication) && former.exists && !is_published(&former)
    };
    let streamed: HashSet<_> = tables.iter().filter(|it| it.is_streamed).map(|it| it.id).collect();
    let is_streamed = |entry: &&Entry| streamed.contains(&entry.table_id);
    let mut former_entries = BTreeSet::new();
    former_entries.extend(former.entries.iter().filter(is_streamed).map(|it| it.id));
    let mut gaps = publication_gaps(publication, &tables, settings);
    if refusal.is_none() {
        let obstacles = additions.obstacles.into_iter().collect();
        gaps.extend(table_gaps(publication, &tables, &obstacles, settings));
    }
    Ok(Prepared {
        added: tables.iter().filter(is_added).map(|it| it.name.clone()).collect(),
        entries: publication.entries.iter().filter(is_streamed).copied().collect(),
        former_entries,
        gaps,
        refusal,
        tables,
    })
}

/// Creates the publication if necessary, and adds the tables.
///
/// A statement that holds the lock of one table while it waits for another can deadlock with the
/// application, which would then fail. So if a table is locked, each table gets its own statement.
async fn extend(
    connection: &mut Connection,
    former: &Publication,
    tables: &[&ListedTable],
    settings: &Settings,
) -> DatabaseResult<()> {
    let mut run = async |prefix: &str, publication: &Publication, tables: &[&ListedTable]| {
        let Some(statement) = statement(publication, tables, settings) else { return Ok(()) };
        let name = &settings.replication.publication;
        let mut sql = format!("{prefix}{statement}");
        if settings.replication.is_publication_automatic() && !former.is_curated {
            sql += &format!("; COMMENT ON PUBLICATION {} IS '{COMMENT}'", quote_identifier(name));
        }
        let executed = connection.execute(&sql).await;
        executed.map_err(|it| it.context(format!("set up publication {name} with `{statement}`")))
    };
    match run(AVOID_DEADLOCK, former, tables).await {
        Err(error) if is_lock_timeout(&error) => run("", former, &[]).await?,
        result => return result,
    }
    let created = Publication { exists: true, ..Publication::default() };
    for table in tables {
        run("", &created, &[table]).await?;
    }
    Ok(())
}

/// A partition or child also gets the `FULL` of an ancestor's rule, which PostgreSQL does not pass
/// on.
async fn set_replica_identities(
    connection: &mut Connection,
    tables: &mut [ListedTable],
    publication: &Publication,
    settings: &Settings,
) -> DatabaseResult<()> {
    let mut identities = HashMap::new();
    for table in tables.iter().filter(|it| it.is_captured) {
        let rules = &settings.replication.replica_identities;
        identities.extend(Patterns::find(rules, &table.name.to_string())?.map(|it| (table.id, it)));
    }
    for table in tables.iter_mut().filter(|it| it.is_streamed) {
        let inherited = table.ancestors.iter().find_map(|id| identities.get(id));
        let identity = identities.get(&table.id).or(inherited.filter(|it| **it == "FULL"));
        let Some(&identity) = identity.filter(|it| ***it != table.identity) else { continue };
        let statement = format!("ALTER TABLE {} REPLICA IDENTITY {identity}", table.name.quoted());
        table.identity.clone_from(identity);
        table.has_identity =
            identity != "NOTHING" && (identity != "DEFAULT" || table.has_primary_key);
        if identity == "FULL" && additions::blockage(table, publication, settings).is_some() {
            let message = format!(
                "replica.identity.autoset.values: after `{statement}`, PostgreSQL would reject \
                updates, because the table has a generated column that is not published"
            );
            return Err(DatabaseError::new(Cause::Schema, message));
        }
        connection.execute(&statement).await.map_err(|error| error.context(&statement))?;
    }
    Ok(())
}

/// The publication, or else the properties that [`statement`] would give it.
async fn read(connection: &mut Connection, settings: &Settings) -> DatabaseResult<Publication> {
    // Through JSON, because `pubgencols` is absent before PostgreSQL 18.
    let query = format!(
        "SELECT p.oid IS NOT NULL AS exists, puballtables IS TRUE AS has_all_tables,
            pg_has_role(pubowner, 'USAGE') IS NOT FALSE AS is_owned,
            obj_description(p.oid, 'pg_publication') IS DISTINCT FROM '{COMMENT}' AS is_curated,
            coalesce(pubupdate OR pubdelete, {}) AS has_updates,
            coalesce(to_jsonb(p) ->> 'pubgencols' = 's',
                current_setting('server_version_num')::int >= 180000) AS has_generated_columns,
            ARRAY[pubinsert IS TRUE, pubupdate IS TRUE, pubdelete IS TRUE, pubtruncate IS TRUE]
                AS operations,
            ARRAY(SELECT json_build_object('id', r.oid::int8, 'table_id', prrelid::int8,
                    'is_late', NOT r.xmin = a.xmin)
                FROM pg_publication_rel r JOIN pg_attribute a ON attrelid = prrelid AND attnum = -1
                WHERE prpubid = p.oid) AS entries,
            CASE WHEN p.oid IS NULL THEN ARRAY[]::int8[] ELSE
                ARRAY(SELECT relid::int8 FROM pg_get_publication_tables(pubname::text))
            END AS published
        FROM (SELECT) one LEFT JOIN pg_publication p ON pubname = {}",
        !(settings.is_skipped("u") && settings.is_skipped("d")),
        quote_literal(&settings.replication.publication)
    );
    let mut publication: Publication = connection.row(&query).await?;
    publication.is_curated &= !publication.published.is_empty();
    publication.members = publication.entries.iter().map(|it| it.table_id).collect();
    Ok(publication)
}

/// The tables that `publication.autocreate.mode=filtered` adds.
fn filtered<'a>(
    publication: &Publication,
    tables: &'a [ListedTable],
    settings: &Settings,
) -> Vec<&'a ListedTable> {
    let is_missing = |table: &&ListedTable| {
        settings.replication.publication_mode == PublicationMode::Filtered
            && (table.is_captured || settings.is_signal_table(&table.name))
            && table.is_logged
            && !publication.includes(table)
    };
    tables.iter().filter(is_missing).collect()
}

fn statement(former: &Publication, added: &[&ListedTable], settings: &Settings) -> Option<String> {
    let replication = &settings.replication;
    let (name, list) = (quote_identifier(&replication.publication), table_list(added));
    if former.exists {
        return (!added.is_empty()).then(|| format!("ALTER PUBLICATION {name} ADD TABLE {list}"));
    }
    let scope = match replication.publication_mode {
        PublicationMode::Disabled => return None,
        PublicationMode::AllTables => " FOR ALL TABLES".to_owned(),
        _ if added.is_empty() => String::new(),
        _ => format!(" FOR TABLE {list}"),
    };
    let operations =
        OPERATIONS.iter().filter(|(code, _)| *code == "t" || !settings.is_skipped(code));
    let operations = operations.map(|(_, name)| *name).collect::<Vec<_>>().join(",");
    let via_root = replication.publishes_via_root;
    let mut options = format!("publish = '{operations}', publish_via_partition_root = {via_root}");
    if former.has_generated_columns {
        options += ", publish_generated_columns = stored";
    }
    Some(format!("CREATE PUBLICATION {name}{scope} WITH ({options})"))
}

fn publication_gaps(
    publication: &Publication,
    tables: &[ListedTable],
    settings: &Settings,
) -> Vec<Gap> {
    let (name, mut gaps) = (&settings.replication.publication, Vec::new());
    if !tables.iter().any(|it| it.is_captured) {
        let message =
            "no table matches the include and exclude lists; they must match schema.table";
        gaps.push((message.to_owned(), None));
    }
    let receives_signals = |it: &ListedTable| {
        settings.is_signal_table(&it.name) && publication.published.contains(&it.id)
    };
    if let Some(table) = settings.signal_table().filter(|_| !tables.iter().any(receives_signals)) {
        let message = format!(
            "table {table} (signal.data.collection) is not in publication {name}: no signal arrives"
        );
        gaps.push((message, Some("unread-table")));
    }
    for ((code, operation), is_published) in OPERATIONS.into_iter().zip(publication.operations) {
        if !is_published && !settings.is_skipped(code) {
            let message = format!(
                "publication {name} does not publish {operation}, so no such change is streamed"
            );
            gaps.push((message, Some("unpublished-operation")));
        }
    }
    gaps
}

fn table_gaps(
    publication: &Publication,
    tables: &[ListedTable],
    obstacles: &HashMap<u32, String>,
    settings: &Settings,
) -> Vec<Gap> {
    let name = &settings.replication.publication;
    let streamed: HashSet<_> = tables.iter().filter(|it| it.is_streamed).map(|it| it.id).collect();
    let gap = |listed: &ListedTable| {
        let table = &listed.name;
        let mut senders = listed.ancestors.iter().filter(|_| listed.is_partition);
        let message = if let Some(obstacle) = obstacles.get(&listed.id) {
            obstacle.clone()
        } else if publication.published.contains(&listed.id) {
            let remedy = additions::blockage(listed, publication, settings)?;
            let message = format!(
                "table {table} is in publication {name} without a replica identity that it can \
                use, so PostgreSQL rejects its updates and deletes: {remedy}"
            );
            return Some((message, None));
        } else if let Some(root) = senders.find(|it| publication.published.contains(it)) {
            (listed.is_captured && !streamed.contains(root)).then(|| {
                format!(
                    "changes of table {table} are not streamed, because publication {name} sends \
                    them under the name of its root table, which is not captured"
                )
            })?
        } else if listed.is_streamed && !listed.is_logged {
            format!(
                "table {table} is unlogged, so its changes are not streamed: set it LOGGED, or \
                omit it"
            )
        } else if listed.is_streamed && !listed.is_partitioned {
            format!("table {table} is not in publication {name}, so its changes are not streamed")
        } else {
            return None;
        };
        Some((message, Some("unread-table")))
    };
    tables.iter().filter_map(gap).collect()
}
