//! Prepares the publication and the replica identities.
//!
//! Unlike Debezium, the connector never removes a table from a publication, which others may share.

use std::collections::{HashMap, HashSet};

use connect_api::drops;
use connect_postgres::{Cause, DatabaseError, quote_identifier, quote_literal};
use serde::Deserialize;
use tracing::warn;

use super::catalog::{self, ListedTable};
use crate::config::{Patterns, PublicationMode, Settings, TableName};
use crate::wire::{Connection, DatabaseResult};

/// Another connector has created the same publication concurrently.
const DUPLICATE_CODES: [&str; 2] = ["42710", "23505"];
const OPERATIONS: [(&str, &str); 4] =
    [("c", "insert"), ("u", "update"), ("d", "delete"), ("t", "truncate")];

#[derive(Deserialize)]
struct Publication {
    has_all_tables: bool,
    is_via_root: bool,
    has_updates: bool,
    /// Whether each of the [`OPERATIONS`] is published.
    operations: [bool; 4],
    /// The tables that were added by name.
    members: HashSet<u32>,
    /// The tables under whose names changes are sent.
    published: HashSet<u32>,
}

#[derive(Deserialize)]
struct PublishedTable {
    id: u32,
    row_filter: Option<String>,
}

/// The tables under whose names changes are sent, each with its SQL condition.
pub(crate) type RowFilters = HashMap<u32, Option<String>>;

/// Must precede the creation of the slot, which cannot decode changes older than the publication.
/// Returns the captured tables that it has added to an existing publication.
pub(crate) async fn prepare(
    connection: &mut Connection,
    settings: &Settings,
) -> DatabaseResult<Vec<TableName>> {
    let name = &settings.replication.publication;
    let mut tables = catalog::tables(connection, settings).await?;
    set_replica_identities(connection, &mut tables, settings).await?;
    let existing = read(connection, name).await?;
    if let Some(statement) = statement(existing.as_ref(), &tables, settings) {
        match connection.execute(&statement).await {
            Err(error) if error.code.as_deref().is_some_and(|it| DUPLICATE_CODES.contains(&it)) => {
            }
            result => result.map_err(|error| {
                error.context(format_args!(
                    "set up publication {name} (publication.autocreate.mode)"
                ))
            })?,
        }
    }
    let Some(publication) = read(connection, name).await? else {
        let advice = "create it, or change publication.autocreate.mode";
        let message = format!("publication {name} does not exist: {advice}");
        return Err(DatabaseError::new(Cause::Schema, message));
    };
    report_gaps(&publication, &tables, settings);
    let is_added = |table: &ListedTable| {
        let is_published = |it: &Publication| it.published.contains(&table.id);
        table.is_captured
            && is_published(&publication)
            && existing.as_ref().is_some_and(|existing| !is_published(existing))
    };
    Ok(tables.into_iter().filter(is_added).map(|table| table.name).collect())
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

async fn set_replica_identities(
    connection: &mut Connection,
    tables: &mut [ListedTable],
    settings: &Settings,
) -> DatabaseResult<()> {
    for table in tables {
        let rules = &settings.replication.replica_identities;
        if table.is_captured
            && let Some(identity) = Patterns::find(rules, &table.name.to_string())?
            && *identity != table.identity
        {
            let statement =
                format!("ALTER TABLE {} REPLICA IDENTITY {identity}", table.name.quoted());
            connection.execute(&statement).await.map_err(|error| error.context(&statement))?;
            table.has_identity = identity != "NOTHING";
        }
    }
    Ok(())
}

async fn read(connection: &mut Connection, name: &str) -> DatabaseResult<Option<Publication>> {
    let query = format!(
        "SELECT puballtables AS has_all_tables, pubviaroot AS is_via_root,
            pubupdate OR pubdelete AS has_updates,
            ARRAY[pubinsert, pubupdate, pubdelete, pubtruncate] AS operations,
            ARRAY(SELECT prrelid::int8 FROM pg_publication_rel WHERE prpubid = p.oid) AS members,
            ARRAY(SELECT relid::int8 FROM pg_get_publication_tables(pubname::text)) AS published
        FROM pg_publication p WHERE pubname = {}",
        quote_literal(name)
    );
    Ok(connection.rows(&query).await?.pop())
}

fn statement(
    existing: Option<&Publication>,
    tables: &[ListedTable],
    settings: &Settings,
) -> Option<String> {
    let replication = &settings.replication;
    let name = quote_identifier(&replication.publication);
    let is_missing = |table: &&ListedTable| {
        let is_present = existing.is_some_and(|it| {
            it.has_all_tables || it.members.contains(&table.id) || it.published.contains(&table.id)
        });
        !is_present
            && table.is_logged
            && (table.is_captured || settings.is_signal_table(&table.name))
    };
    let missing = tables.iter().filter(is_missing).map(|it| format!("ONLY {}", it.name.quoted()));
    let missing = missing.collect::<Vec<_>>().join(", ");
    let scope = match (replication.publication_mode, existing) {
        (PublicationMode::Filtered, Some(_)) if !missing.is_empty() => {
            return Some(format!("ALTER PUBLICATION {name} ADD TABLE {missing}"));
        }
        (PublicationMode::Disabled, _) | (_, Some(_)) => return None,
        (PublicationMode::AllTables, None) => "FOR ALL TABLES".to_owned(),
        (PublicationMode::Filtered, None) if !missing.is_empty() => format!("FOR TABLE {missing}"),
        _ => String::new(),
    };
    let operations =
        OPERATIONS.iter().filter(|(code, _)| *code == "t" || !settings.is_skipped(code));
    let operations = operations.map(|(_, name)| *name).collect::<Vec<_>>().join(",");
    let via_root = replication.publishes_via_root;
    let options = format!("publish = '{operations}', publish_via_partition_root = {via_root}");
    Some(format!("CREATE PUBLICATION {name} {scope} WITH ({options})"))
}

fn report_gaps(publication: &Publication, tables: &[ListedTable], settings: &Settings) {
    let name = &settings.replication.publication;
    let captured: HashSet<_> = tables.iter().filter(|it| it.is_captured).map(|it| it.id).collect();
    if captured.is_empty() {
        warn!("no table matches the include and exclude lists; they must match schema.table");
    }
    let receives_signals = |it: &ListedTable| {
        settings.is_signal_table(&it.name) && publication.published.contains(&it.id)
    };
    if let Some(table) = settings.signal_table().filter(|_| !tables.iter().any(receives_signals)) {
        drops::count("unread-table", 1);
        warn!(
            "table {table} (signal.data.collection) is not in publication {name}: no signal arrives"
        );
    }
    for ((code, operation), is_published) in OPERATIONS.into_iter().zip(publication.operations) {
        if !is_published && !settings.is_skipped(code) {
            drops::count("unpublished-operation", 1);
            warn!("publication {name} does not publish {operation}, so no such change is streamed");
        }
    }
    for listed @ ListedTable { name: table, .. } in tables {
        if publication.published.contains(&listed.id) {
            if publication.has_updates && !listed.has_identity && !listed.is_partitioned {
                warn!(
                    "table {table} is in publication {name} without a replica identity, so \
                    PostgreSQL rejects its updates and deletes: add a primary key, or set REPLICA \
                    IDENTITY FULL"
                );
            }
        } else if listed.is_partitioned && !publication.is_via_root && listed.is_captured {
            warn!(
                "changes of table {table} are streamed only for captured partitions, under their \
                names, because publication {name} does not have publish_via_partition_root"
            );
        } else if listed.is_partition
            && let Some(root) =
                listed.ancestors.iter().find(|it| publication.published.contains(it))
        {
            if listed.is_captured && !captured.contains(root) {
                drops::count("unread-table", 1);
                warn!(
                    "changes of table {table} are not streamed, because publication {name} sends \
                    them under the name of its root table, which is not captured"
                );
            }
        } else if listed.is_captured {
            drops::count("unread-table", 1);
            warn!("table {table} is not in publication {name}, so its changes are not streamed");
        }
    }
}
