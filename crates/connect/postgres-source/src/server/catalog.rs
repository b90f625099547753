//! Reads the definitions of tables and types.
//!
//! The stream has a table's columns and replica identity as they were at the time of a change, but
//! the catalog has only the present. The stream therefore takes precedence, and the catalog adds
//! constraints and defaults for the columns that still exist. A change of type keeps both.

use std::collections::HashSet;
use std::time::Duration;

use connect_postgres::quote_literal;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::known_columns::KnownColumns;
use crate::config::{Settings, TableName};
use crate::events::{ColumnDefinition, TableDefinition};
use crate::types::SourceType;
use crate::wire::pgoutput::{Relation, RelationColumn, ReplicaIdentity};
use crate::wire::{Connection, DatabaseResult};

const VISIBILITY_BACKOFF: Duration = Duration::from_millis(20);
const VISIBILITY_ATTEMPTS: usize = 250;
const TYPE_DEPTH_MAX: usize = 100;
/// The types of extensions that have a mapping. An extension can be installed in any schema.
const EXTENSION_TYPES: [&str; 7] =
    ["citext", "geography", "geometry", "halfvec", "hstore", "ltree", "vector"];

/// The [`Ancestor`]s of the table `$ID`, nearest first.
const ANCESTORS: &str = "WITH RECURSIVE up(id, depth) AS (SELECT '$ID'::oid, 0 UNION
        SELECT inhparent, depth + 1 FROM up JOIN pg_inherits ON inhrelid = id)
    SELECT id::int8, nspname AS schema, relname AS table, relkind = 'p' AS is_partitioned,
        EXISTS (SELECT FROM pg_index WHERE indrelid = id AND indisprimary AND indimmediate)
            AS has_primary_key
    FROM up JOIN pg_class c ON c.oid = id JOIN pg_namespace n ON n.oid = relnamespace
    WHERE depth > 0 ORDER BY depth, id";

#[derive(Default, Deserialize)]
pub(crate) struct ListedTable {
    pub(crate) id: u32,
    #[serde(flatten)]
    pub(crate) name: TableName,
    #[serde(skip)]
    pub(crate) is_captured: bool,
    /// Whether its rows belong to a captured table, which is itself or one of its ancestors.
    #[serde(skip)]
    pub(crate) is_streamed: bool,
    /// Whether an exclude list keeps its rows from its captured ancestors.
    #[serde(skip)]
    pub(crate) is_hidden: bool,
    pub(super) is_foreign: bool,
    pub(crate) is_logged: bool,
    pub(crate) is_partition: bool,
    pub(crate) is_partitioned: bool,
    /// The tables that it inherits from or is a partition of, nearest first.
    pub(crate) ancestors: Vec<u32>,
    /// The SQL that follows `REPLICA IDENTITY`.
    pub(crate) identity: String,
    pub(crate) has_identity: bool,
    /// Whether it has a primary key that is not deferrable, which each partition inherits.
    pub(crate) has_primary_key: bool,
    /// Whether the connector's user may publish it.
    pub(super) is_owned: bool,
    pub(crate) is_readable: bool,
    /// Its generated columns on PostgreSQL 18 or later, which restricts them in a replica identity.
    pub(super) generated: Vec<GeneratedColumn>,
}

#[derive(Deserialize)]
pub(super) struct GeneratedColumn {
    pub(super) name: String,
    pub(super) is_virtual: bool,
    pub(super) is_in_identity_index: bool,
}

#[derive(Deserialize)]
pub(crate) struct Ancestor {
    pub(crate) id: u32,
    #[serde(flatten)]
    pub(crate) name: TableName,
    pub(crate) is_partitioned: bool,
    pub(crate) has_primary_key: bool,
}

#[derive(Deserialize)]
struct Numbered {
    name: String,
    number: usize,
}

#[derive(Deserialize)]
struct Description {
    attributes: Vec<Attribute>,
    types: Vec<CatalogType>,
}

#[derive(Deserialize)]
struct Attribute {
    name: String,
    type_id: u32,
    modifier: i32,
    is_required: bool,
    is_generated: bool,
    /// Whether the publication's column list omits it.
    is_unpublished: bool,
    /// Whether it is generated, and the publication does not send it.
    is_unstreamed: bool,
    /// Whether PostgreSQL would reject the table's updates under `REPLICA IDENTITY FULL`.
    prevents_full_identity: bool,
    expression: Option<String>,
    /// The place in the primary key or, without one, in the first unique index, preferably of
    /// columns that are never null.
    key_index: Option<usize>,
    is_in_deferrable_key: bool,
}

#[derive(Deserialize)]
struct Relative {
    #[serde(flatten)]
    name: TableName,
    is_partition: bool,
}

#[derive(Deserialize)]
struct Names {
    array: Vec<String>,
}

/// The table that now has the name of a dropped table.
#[derive(Deserialize)]
struct Successor {
    id: u32,
}

#[derive(Deserialize)]
struct CatalogType {
    id: u32,
    schema: String,
    name: String,
    /// Whether it has its own text form, unlike a composite type or a range.
    is_base: bool,
    is_domain: bool,
    /// The base type of a domain, or the element type of an array, or 0.
    inner_id: u32,
    modifier: i32,
    labels: Option<Vec<String>>,
}

/// All user tables, ordered by name.
pub(crate) async fn tables(
    connection: &mut Connection,
    settings: &Settings,
) -> DatabaseResult<Vec<ListedTable>> {
    let query = r#"SELECT c.oid::int8 AS id, nspname AS schema, c.relname AS table,
            c.relpersistence = 'p' AS is_logged, c.relispartition AS is_partition,
            c.relkind = 'p' AS is_partitioned, c.relkind = 'f' AS is_foreign,
            ARRAY(WITH RECURSIVE up(id, depth) AS (SELECT c.oid, 0 UNION
                    SELECT inhparent, depth + 1 FROM up JOIN pg_inherits ON inhrelid = id)
                SELECT id::int8 FROM up WHERE depth > 0 ORDER BY depth, id) AS ancestors,
            CASE c.relreplident WHEN 'd' THEN 'DEFAULT' WHEN 'f' THEN 'FULL' ELSE coalesce(
                'USING INDEX "' || replace(i.relname, '"', '""') || '"', 'NOTHING') END AS identity,
            c.relreplident = 'f' OR i.oid IS NOT NULL AS has_identity,
            EXISTS (SELECT FROM pg_index k
                WHERE k.indrelid = c.oid AND k.indisprimary AND k.indimmediate) AS has_primary_key,
            pg_has_role(c.relowner, 'USAGE') AND NOT pg_is_in_recovery() AS is_owned,
            (has_any_column_privilege(c.oid, 'SELECT') AND has_schema_privilege(n.oid, 'USAGE'))
                IS TRUE AS is_readable,
            ARRAY(SELECT json_build_object('name', attname, 'is_virtual', attgenerated = 'v',
                    'is_in_identity_index', (attnum = ANY (indkey)) IS TRUE)
                FROM pg_attribute WHERE attrelid = c.oid AND attgenerated <> '' AND NOT attisdropped
                    AND current_setting('server_version_num')::int >= 180000) AS generated
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        LEFT JOIN pg_index ON indrelid = c.oid AND indimmediate
            AND CASE c.relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END
        LEFT JOIN pg_class i ON i.oid = indexrelid
        WHERE c.relkind IN ('r', 'p', 'f') AND nspname !~ '^pg_'
            AND nspname <> 'information_schema'
        ORDER BY 2, 3"#;
    let mut tables: Vec<ListedTable> = connection.rows(query).await?;
    for table in &mut tables {
        table.is_captured = !table.is_foreign && settings.is_captured(&table.name)?;
    }
    let captured: HashSet<_> = tables.iter().filter(|it| it.is_captured).map(|it| it.id).collect();
    // Excluding all partitions of a table asks for one topic. Excluding only some hides their rows.
    let mut divided = HashSet::new();
    for table in tables.iter().filter(|it| it.is_partition && !it.is_partitioned) {
        if !settings.captured.excludes(&table.name)? {
            divided.extend(table.ancestors.last().copied());
        }
    }
    for table in &mut tables {
        let Some(root) = table.ancestors.last() else {
            table.is_streamed = table.is_captured;
            continue;
        };
        let is_selective = divided.contains(root) && !settings.replication.publishes_via_root;
        table.is_hidden =
            (is_selective || !table.is_partition) && settings.captured.excludes(&table.name)?;
        let is_owned = table.ancestors.iter().any(|id| captured.contains(id));
        table.is_streamed = table.is_captured || is_owned && !table.is_foreign && !table.is_hidden;
    }
    Ok(tables)
}

/// The tables that a table inherits from or is a partition of, nearest first.
pub(crate) async fn ancestors(
    connection: &mut Connection,
    table_id: u32,
) -> DatabaseResult<Vec<Ancestor>> {
    connection.rows(&ANCESTORS.replace("$ID", &table_id.to_string())).await
}

/// A table itself, followed by its ancestors.
pub(crate) async fn lineage(
    connection: &mut Connection,
    table_id: u32,
) -> DatabaseResult<Vec<Ancestor>> {
    let query = ANCESTORS.replace("depth > 0", "true");
    connection.rows(&query.replace("$ID", &table_id.to_string())).await
}

/// The definition of a table in the connection's snapshot, with the columns of `publication`. A
/// generated column that the stream lacks is no field, because a copy would keep its first value.
pub(crate) async fn current(
    connection: &mut Connection,
    table: &ListedTable,
    publication: Option<&str>,
    settings: &Settings,
) -> DatabaseResult<TableDefinition> {
    let type_ids = format!("SELECT atttypid FROM pg_attribute WHERE attrelid = '{}'", table.id);
    let Description { attributes, types } =
        describe(connection, table.id, &type_ids, publication).await?;
    let column = |it: &Attribute| RelationColumn {
        is_identity: false,
        name: it.name.clone(),
        type_id: it.type_id,
        modifier: it.modifier,
    };
    let relation = Relation {
        id: table.id,
        name: table.name.clone(),
        identity: ReplicaIdentity::FullOrNothing,
        columns: attributes.iter().filter(|it| !it.is_unpublished).map(column).collect(),
    };
    let mut definition = define(&relation, &attributes, &types);
    relate(connection, &mut definition, Some(table.id), settings).await?;
    definition.fields.retain(|index| {
        let name = &relation.columns[*index].name;
        definition.key.contains(index)
            || !attributes.iter().any(|it| it.is_unstreamed && it.name == *name)
    });
    Ok(definition)
}

/// A commit is streamed before other sessions see it, for long if it waits for a standby.
pub(crate) async fn wait_until_visible(
    connection: &mut Connection,
    xid: u32,
) -> DatabaseResult<()> {
    let running = format!("SELECT FROM pg_locks WHERE transactionid = '{xid}'");
    for _ in 0..VISIBILITY_ATTEMPTS {
        if connection.rows::<IgnoredAny>(&running).await?.is_empty() {
            break;
        }
        tokio::time::sleep(VISIBILITY_BACKOFF).await;
    }
    Ok(())
}

/// The definition of a table for the changes of a transaction that is visible.
pub(crate) async fn streamed(
    connection: &mut Connection,
    relation: &Relation,
    settings: &Settings,
    known: &KnownColumns,
) -> DatabaseResult<TableDefinition> {
    let publication = &settings.replication.publication;
    let ids: Vec<_> = relation.columns.iter().map(|column| column.type_id.to_string()).collect();
    let type_ids = format!("SELECT unnest('{{{}}}'::oid[])", ids.join(","));
    let table = &relation.name;
    let Description { mut attributes, types } =
        describe(connection, relation.id, &type_ids, Some(publication)).await?;
    let existing_id = (!attributes.is_empty()).then_some(relation.id);
    if attributes.is_empty() {
        let [schema, name] = [&table.schema, &table.table].map(|it| quote_literal(it));
        let successor = format!(
            "SELECT c.oid::int8 AS id FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
            WHERE (nspname, relname) = ({schema}, {name})"
        );
        connect_api::drops::count("replaced-table", 1);
        if let Some(Successor { id }) = connection.rows(&successor).await?.pop() {
            tracing::warn!(
                "table {table} was replaced: its earlier changes get the key of the new table, \
                whose rows may differ"
            );
            attributes = describe(connection, id, &type_ids, Some(publication)).await?.attributes;
            // A default of the new table would replace the nulls of the old one.
            for attribute in attributes.iter_mut().filter(|it| it.key_index.is_none()) {
                (attribute.is_required, attribute.expression) = (false, None);
            }
        } else {
            tracing::warn!(
                "table {table} was dropped: its remaining changes lack the constraints and \
                defaults, and with REPLICA IDENTITY FULL the key"
            );
        }
    }
    let mut definition = define(relation, &attributes, &types);
    relate(connection, &mut definition, existing_id, settings).await?;
    let mut known_columns = known.of_table(relation.id);
    for column in &mut definition.columns {
        if attributes.iter().all(|it| it.name != column.name)
            && let Some((is_required, default)) = known_columns.remove(&column.name)
        {
            (column.is_required, column.default) = (column.is_required || is_required, default);
        }
    }
    report_omissions(&mut definition, &attributes);
    Ok(definition)
}

/// Warns of the columns that the changes lack, and removes a key that is incomplete without them.
fn report_omissions(definition: &mut TableDefinition, attributes: &[Attribute]) {
    let table = &definition.name;
    for Attribute { name, is_generated, is_unpublished, key_index, .. } in attributes {
        if definition.columns.iter().any(|column| column.name == *name) {
            continue;
        }
        if *is_generated {
            tracing::warn!(
                "PostgreSQL does not stream the generated column {table}.{name}; that takes \
                version 18, a stored column, and publish_generated_columns in the publication"
            );
            connect_api::drops::count("omitted-column", 1);
        }
        if key_index.is_some() && (*is_generated || *is_unpublished || definition.key.is_empty()) {
            // The rest of the key is not unique.
            definition.key.clear();
            connect_api::drops::count("missing-key", 1);
            tracing::warn!(
                "changes of table {table} lack column {name}, so they have no key without \
                message.key.columns"
            );
        }
    }
}

/// As [`streamed`], for a partition or child whose changes are sent under an ancestor. The records
/// get the ancestor's key, and its columns in its order, as in a snapshot.
pub(crate) async fn streamed_under(
    connection: &mut Connection,
    relation: &Relation,
    ancestor: &Ancestor,
    settings: &Settings,
    known: &KnownColumns,
) -> DatabaseResult<TableDefinition> {
    let relation = Relation {
        id: ancestor.id,
        name: ancestor.name.clone(),
        identity: ReplicaIdentity::FullOrNothing,
        columns: relation.columns.clone(),
    };
    let mut definition = streamed(connection, &relation, settings, known).await?;
    let query = format!(
        "SELECT ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = '{}' ORDER BY attnum)",
        ancestor.id
    );
    let Names { array } = connection.row(&query).await?;
    let rank = |index: &usize| array.iter().position(|it| *it == relation.columns[*index].name);
    let mut ordered: Vec<_> = (0..relation.columns.len()).filter(|it| rank(it).is_some()).collect();
    ordered.sort_by_key(rank);
    // A partition has no columns of its own. Any other column was dropped since, and keeps its
    // place.
    if ancestor.is_partitioned {
        for index in (0..relation.columns.len()).filter(|it| rank(it).is_none()) {
            ordered.insert(index, index);
        }
    }
    definition.fields = ordered;
    Ok(definition)
}

/// Adds the tables whose rules for columns apply too: the ancestors, and the descendants whose rows
/// may be sent under this table. A dropped table has no id, and may have been a partition of any
/// table with its columns.
async fn relate(
    connection: &mut Connection,
    definition: &mut TableDefinition,
    table_id: Option<u32>,
    settings: &Settings,
) -> DatabaseResult<()> {
    if !settings.has_column_rules() {
        return Ok(());
    }
    let names = "SELECT nspname AS schema, relname AS table, relispartition AS is_partition
        FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace";
    let query = if let Some(id) = table_id {
        definition.relatives.extend(ancestors(connection, id).await?.into_iter().map(|it| it.name));
        definition.ancestor_count = definition.relatives.len();
        let numbers = format!(
            "SELECT attname AS name, attnum AS number FROM pg_attribute
            WHERE attrelid = '{id}' AND attnum > 0"
        );
        for Numbered { name, number } in connection.rows(&numbers).await? {
            let former = settings.former_names.of_column(id, number).into_iter();
            let former = former.filter(|former| *former != name);
            definition.former_names.extend(former.map(|former| (name.clone(), former)));
        }
        // A table with exactly the columns of a partitioned one is likely to have been detached
        // from it, or to be attached soon.
        let columns = |table: &str| {
            format!(
                "ARRAY(SELECT attname FROM pg_attribute
                WHERE attrelid = {table} AND attnum > 0 AND NOT attisdropped ORDER BY 1)"
            )
        };
        let twins = format!(
            "{names} WHERE relkind = 'p' AND {} = {} AND EXISTS (SELECT FROM pg_class
                WHERE oid = '{id}' AND relkind = 'r' AND NOT relispartition)",
            columns("c.oid"),
            columns(&format!("'{id}'"))
        );
        let twins: Vec<Relative> = connection.rows(&twins).await?;
        definition.relatives.extend(twins.into_iter().map(|it| it.name));
        format!(
            "WITH RECURSIVE down(id) AS (SELECT '{id}'::oid UNION
                SELECT inhrelid FROM down JOIN pg_inherits ON inhparent = id)
            {names} JOIN down ON id = c.oid WHERE id <> '{id}'"
        )
    } else {
        let columns = Vec::from_iter(definition.columns.iter().map(|it| quote_literal(&it.name)));
        format!(
            "{names} WHERE relkind = 'p' AND ARRAY[{}]::name[]
                <@ ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid)",
            columns.join(", ")
        )
    };
    for Relative { name, is_partition } in connection.rows(&query).await? {
        if is_partition || table_id.is_none() || !settings.is_captured(&name)? {
            definition.relatives.push(name);
        }
    }
    Ok(())
}

/// Takes one round trip. `type_ids` is a query.
async fn describe(
    connection: &mut Connection,
    table_id: u32,
    type_ids: &str,
    publication: Option<&str>,
) -> DatabaseResult<Description> {
    let [attributes, types] = [attributes_query(table_id, publication), types_query(type_ids)]
        .map(|query| format!("ARRAY(SELECT pg_catalog.to_json(part) FROM ({query}) part)"));
    connection.row(&format!("SELECT {attributes} AS attributes, {types} AS types")).await
}

/// Reads the publication through JSON, because `prattrs` is absent before PostgreSQL 15, and
/// `pubgencols` before 18.
fn attributes_query(table_id: u32, publication: Option<&str>) -> String {
    let publication = publication.map_or_else(|| "NULL".to_owned(), quote_literal);
    format!(
        "SELECT attname AS name, atttypid::int8 AS type_id, atttypmod AS modifier,
            attnotnull OR typnotnull AS is_required, pg_get_expr(adbin, adrelid) AS expression,
            attgenerated <> '' AS is_generated, array_position(key.columns, attnum) AS key_index,
            (attnum = ANY (key.columns) AND NOT key.indimmediate) IS TRUE AS is_in_deferrable_key,
            (NOT list @> to_jsonb(attnum)) IS TRUE AS is_unpublished, is_unstreamed,
            list IS NOT NULL OR is_unstreamed
                AND current_setting('server_version_num')::int >= 180000 AS prevents_full_identity
        FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
        LEFT JOIN (
            SELECT nullif(to_jsonb(r) -> 'prattrs', 'null') AS list,
                to_jsonb(p) ->> 'pubgencols' AS generated_kind
            FROM pg_publication p
            LEFT JOIN pg_publication_rel r ON prpubid = p.oid AND prrelid = '{table_id}'
            WHERE pubname = {publication}
        ) publication ON true
        CROSS JOIN LATERAL (SELECT attgenerated <> '' AND {publication} IS NOT NULL
            AND coalesce(list @> to_jsonb(attnum), generated_kind = attgenerated::text) IS NOT TRUE
        ) generated(is_unstreamed)
        LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum AND attgenerated = ''
        LEFT JOIN (
            SELECT (indkey::int2[])[0:indnkeyatts - 1] AS columns, indimmediate
            FROM pg_index JOIN pg_class i ON i.oid = indexrelid
            WHERE indrelid = '{table_id}' AND indisunique AND indisvalid
                AND indpred IS NULL AND indexprs IS NULL
            ORDER BY indisprimary DESC, indisreplident DESC, EXISTS (
                SELECT FROM pg_attribute k WHERE k.attrelid = indrelid AND NOT k.attnotnull
                    AND k.attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
            ), relname LIMIT 1
        ) key ON true
        WHERE attrelid = '{table_id}' AND attnum > 0 AND NOT attisdropped ORDER BY attnum"
    )
}

/// The types of the columns, and the types that those consist of.
fn types_query(type_ids: &str) -> String {
    let inner = "CASE WHEN typinput = 'array_in'::regproc THEN typelem ELSE typbasetype END";
    format!(
        "WITH RECURSIVE used(id) AS (
            {type_ids} UNION SELECT {inner} FROM used JOIN pg_type ON oid = id)
        SELECT id::int8, typnamespace::regnamespace AS schema, typname AS name,
            typtype = 'b' AS is_base, typtype = 'd' AS is_domain, ({inner})::int8 AS inner_id,
            CASE id WHEN 'money'::regtype THEN scale(0::money::numeric) ELSE typtypmod END
                AS modifier,
            CASE typtype WHEN 'e' THEN ARRAY(
                SELECT enumlabel FROM pg_enum WHERE enumtypid = id ORDER BY enumsortorder
            ) END AS labels
        FROM used JOIN pg_type ON oid = id"
    )
}

fn define(relation: &Relation, attributes: &[Attribute], types: &[CatalogType]) -> TableDefinition {
    let has_identity_index = relation.identity != ReplicaIdentity::FullOrNothing;
    let define = |column: &RelationColumn| {
        let same = attributes.iter().find(|it| it.name == column.name);
        // The publication decides whether a generated column is sent, so its field is optional.
        let same = same.filter(|it| !it.is_generated || it.key_index.is_some());
        ColumnDefinition {
            name: column.name.clone(),
            source: resolve(types, column.type_id, column.modifier, 0),
            is_required: has_identity_index && column.is_identity
                || same.is_some_and(|it| it.is_required),
            default: same.and_then(|it| it.expression.clone()),
        }
    };
    TableDefinition {
        name: relation.name.clone(),
        columns: relation.columns.iter().map(define).collect(),
        fields: (0..relation.columns.len()).collect(),
        key: key(relation, attributes),
        has_deferrable_key: attributes.iter().any(|it| it.is_in_deferrable_key),
        relatives: Vec::new(),
        ancestor_count: 0,
        former_names: Vec::new(),
        allows_full_identity: !attributes.iter().any(|it| it.prevents_full_identity),
    }
}

fn key(relation: &Relation, attributes: &[Attribute]) -> Vec<usize> {
    let columns = &relation.columns;
    let mut indexed: Vec<_> = attributes.iter().filter(|it| it.key_index.is_some()).collect();
    indexed.sort_by_key(|it| it.key_index);
    let position = |attribute: &Attribute| columns.iter().position(|it| it.name == attribute.name);
    let current: Vec<_> =
        indexed.into_iter().map(position).collect::<Option<_>>().unwrap_or_default();
    let mut identity: Vec<_> = (0..columns.len()).filter(|&it| columns[it].is_identity).collect();
    identity.sort_by_key(|index| current.iter().position(|it| it == index));
    match relation.identity {
        ReplicaIdentity::PrimaryKey if !identity.is_empty() => identity,
        ReplicaIdentity::Index if current.is_empty() => identity,
        _ => current,
    }
}

fn resolve(types: &[CatalogType], id: u32, modifier: i32, depth: usize) -> SourceType {
    let Some(found) = types.iter().find(|it| it.id == id && depth < TYPE_DEPTH_MAX) else {
        // The type was dropped, and only the text of its values remains.
        return SourceType::new("text", -1);
    };
    let modifier = if modifier < 0 { found.modifier } else { modifier };
    let inner = || resolve(types, found.inner_id, modifier, depth + 1);
    if found.is_domain {
        return SourceType { name: found.name.clone(), ..inner() };
    }
    let element: Option<Box<_>> = (found.inner_id != 0).then(|| inner().into());
    let CatalogType { schema, name, .. } = found;
    // An application's own `money` or `vector` must not be parsed as the well-known type.
    let is_known = schema == "pg_catalog" || found.is_base && EXTENSION_TYPES.contains(&&**name);
    let is_plain = is_known || element.is_some() || found.labels.is_some();
    let name = if is_plain { name.clone() } else { format!("{schema}.{name}") };
    let mut source = SourceType::new(&name, modifier);
    source.name.clone_from(&found.name);
    SourceType { labels: found.labels.clone(), element, ..source }
}
