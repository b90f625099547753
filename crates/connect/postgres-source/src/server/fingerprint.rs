//! The catalog's evidence of the captured tables' contents, and its form in an offset.
//!
//! An offset has the leading fields of each struct as a JSON array. With many tables, it has only a
//! [`Summary`], because every worker reads it. An entry in another form is ignored.

use connect_postgres::quote_literal;
use md5::{Digest, Md5};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::config::TableName;

/// About 2,000 columns.
const ENTRY_BYTES_MAX: usize = 128 << 10;
/// Each takes a lock.
const READ_TABLES_MAX: usize = 200;

/// `r`, a table's `ctid` column, is written only when the table is created. Its row type `t` is
/// also written when it is renamed or moved, or together with `o` when it gets another owner.
/// `ATTACH PARTITION` and `INHERIT` update the columns in the command that writes `pg_inherits`,
/// and `CREATE` does not.
///
/// WAL replay sets `cmin` to 0 and a rollback overwrites it, so it may lead only to a conditional
/// warning.
const TABLES: &str = "SELECT json_build_array(nspname, c.relname) AS name, c.oid::int8 AS id,
        c.relowner::int8 AS owner, r.xmin::text::int8 AS created,
        CASE WHEN t.xmin = r.xmin OR EXISTS (
            SELECT FROM pg_shdepend o
            WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
                AND classid = c.tableoid AND objid = c.oid AND deptype = 'o' AND o.xmin = t.xmin
        ) THEN 0 ELSE t.xmin::text::int8 END AS name_version,
        coalesce(e.entries, '{}') AS entries,
        (e.age < age(r.xmin)) IS TRUE AS is_published_late,
        ARRAY(WITH RECURSIVE down(id, xid, cid) AS (SELECT c.oid, '0', '0' UNION
                SELECT inhrelid, i.xmin::text, i.cmin::text
                FROM down JOIN pg_inherits i ON inhparent = id)
            SELECT json_build_object(
                'id', id::int8, 'link', xid::int8, 'file', m.relfilenode::int8,
                'toast', m.reltoastrelid::int8, 'is_logged', m.relpersistence = 'p',
                'relation', CASE WHEN m.relkind = 'r' AND m.relpersistence = 'p'
                    AND NOT pg_is_in_recovery() AND has_table_privilege(id, 'SELECT')
                    AND has_schema_privilege(m.relnamespace, 'USAGE')
                    AND NOT row_security_active(id) THEN id::regclass::text END,
                'is_attached', id <> c.oid AND EXISTS (
                    SELECT FROM pg_attribute a WHERE attrelid = id AND CASE WHEN attnum = -1
                        THEN a.xmin::text <> xid ELSE a.xmin::text = xid AND a.cmin::text = cid
                            AND attnum > 0 AND cid <> '0' AND NOT pg_is_in_recovery() END))
            FROM down JOIN pg_class m ON m.oid = id ORDER BY id, xid) AS members,
        ARRAY($COLUMNS) AS columns
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    JOIN pg_type t ON t.oid = c.reltype JOIN pg_attribute r ON r.attrelid = c.oid AND r.attnum = -1,
    LATERAL (WITH RECURSIVE up(id) AS (SELECT c.oid UNION
            SELECT inhparent FROM up JOIN pg_inherits ON inhrelid = id AND c.relispartition)
        SELECT array_agg(DISTINCT entry::int8) AS entries, max(age(xid)) AS age FROM up, LATERAL (
            SELECT oid, xmin FROM pg_publication_rel
            WHERE prrelid = id AND prpubid = (SELECT oid FROM publication)
            UNION ALL SELECT objid, xid FROM schemas
            WHERE refobjid = (SELECT relnamespace FROM pg_class WHERE oid = id)) d(entry, xid)) e";

/// The publication's schemas. `pg_publication_namespace` is absent before PostgreSQL 15.
const SCHEMAS: &str = "SELECT s.refobjid, objid, s.xmin AS xid
    FROM pg_depend d JOIN pg_depend s USING (classid, objid)
    WHERE d.refclassid = 'pg_publication'::regclass AND d.refobjid = (SELECT oid FROM publication)
        AND s.refclassid = 'pg_namespace'::regclass";

/// A rewrite of any kind updates a column that has `atthasmissing`, so `xmin` is not its version. A
/// conversion always recreates a default. It also updates the column before the table's files are
/// replaced, while other rewrites do so afterwards.
const COLUMNS: &str = "SELECT json_build_object(
        'name', CASE WHEN attisdropped THEN '' ELSE attname END,
        'type_id', atttypid::int8, 'modifier', atttypmod,
        'version', coalesce(d.oid::int8,
            CASE WHEN atthasmissing THEN missing_version ELSE a.xmin::text::int8 END),
        'version_before_rewrite', CASE WHEN a.xmin = c.xmin
            AND a.cmin::text::int8 > c.cmin::text::int8 THEN missing_version END,
        'is_required', attnotnull,
        'default', CASE WHEN attgenerated = '' THEN pg_get_expr(adbin, 0) END,
        'is_filled', atthasmissing OR atthasdef AND c.relkind = 'p',
        'has_default', atthasdef OR attidentity <> '',
        'parts', CASE WHEN atttypid < 16384 THEN '{}' ELSE ARRAY(
            WITH RECURSIVE used(id) AS (SELECT a.atttypid UNION
                SELECT unnest(ARRAY[typelem, typbasetype]
                    || ARRAY(SELECT f.atttypid FROM pg_attribute f WHERE f.attrelid = typrelid)
                    || ARRAY(SELECT rngsubtype FROM pg_range WHERE rngtypid = id))
                FROM used JOIN pg_type y ON y.oid = id WHERE id >= 16384)
            SELECT sum(hashtext(concat(key, ' ', part))) OVER (ORDER BY key, part) FROM (
                SELECT l.oid, enumlabel::text FROM used JOIN pg_enum l ON enumtypid = id UNION ALL
                SELECT id, f.attnum::text FROM used JOIN pg_type y ON y.oid = id
                JOIN pg_attribute f ON f.attrelid = typrelid AND f.attnum > 0 AND NOT f.attisdropped
            ) parts(key, part) ORDER BY key, part) END)
    FROM pg_attribute a LEFT JOIN pg_attrdef d ON adrelid = attrelid AND adnum = attnum,
        hashtext(concat(attname, attnotnull)) missing_version
    WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum";

#[derive(Deserialize)]
pub(super) struct Fingerprint {
    /// Every transaction before this one had ended when the tables were read.
    pub(super) horizon: u32,
    /// Changes with the options of the publication.
    pub(super) publication: Option<u32>,
    /// Ordered by id, and empty if there is a summary.
    pub(super) tables: Vec<Table>,
    #[serde(default)]
    pub(super) summary: Option<Summary>,
}

/// Digests of the tables, members and entries up to `last_id`, which later ones leave unchanged.
#[derive(Deserialize)]
pub(super) struct Summary {
    pub(super) last_id: u32,
    pub(super) definitions: String,
    pub(super) files: String,
    pub(super) versions: String,
}

#[derive(Deserialize)]
pub(super) struct Table {
    pub(super) name: TableName,
    pub(super) id: u32,
    pub(super) owner: u32,
    /// The transaction that last renamed or moved it, or 0.
    pub(super) name_version: u32,
    /// The publication's entries that include it. A new row filter or column list has a new id.
    pub(super) entries: Vec<u32>,
    pub(super) members: Vec<Member>,
    pub(super) columns: Vec<Column>,
    /// The transaction that created it.
    #[serde(default)]
    pub(super) created: u32,
    /// Whether all its entries are younger than itself.
    #[serde(default)]
    pub(super) is_published_late: bool,
}

/// A table itself, or one of its partitions or children.
#[derive(Default, Deserialize)]
pub(super) struct Member {
    pub(super) id: u32,
    /// The transaction that gave it its parent, or 0.
    pub(super) link: u32,
    /// Changes with every rewrite and `TRUNCATE`.
    pub(super) file: u32,
    /// The TOAST table, or 0. `ALTER TABLE` replaces it in a rewrite, unlike `VACUUM FULL`.
    pub(super) toast: u32,
    pub(super) is_logged: bool,
    /// Whether it got its parent after its creation.
    #[serde(default)]
    pub(super) is_attached: bool,
    /// Its name in SQL, if it is logged, the server is a primary, and the user may read its rows.
    #[serde(default)]
    pub(super) relation: Option<String>,
    /// Whether [`rewritten_query`] has returned it.
    #[serde(default)]
    pub(super) has_rewritten_rows: bool,
}

#[derive(Default, Deserialize)]
pub(super) struct Column {
    /// A dropped column keeps its place, with an empty name.
    pub(super) name: String,
    pub(super) type_id: u32,
    pub(super) modifier: i32,
    /// Changes with every conversion, and with some other DDL.
    pub(super) version: i64,
    /// The running sums of the digests of its type's enum labels and attributes, oldest first.
    pub(super) parts: Vec<i64>,
    /// Kept for the changes that are streamed after the column was dropped or renamed.
    #[serde(default)]
    pub(super) is_required: bool,
    #[serde(default)]
    pub(super) default: Option<String>,
    /// The former version, if the last rewrite may have only cleared `atthasmissing`.
    #[serde(default)]
    pub(super) version_before_rewrite: Option<i64>,
    /// Whether rows that are older than the column have a value without a rewrite.
    #[serde(default)]
    pub(super) is_filled: bool,
    #[serde(default)]
    pub(super) has_default: bool,
}

/// Reads [`Table`]s in one snapshot, so that a rewrite changes files and columns or neither. `ids`
/// is an array.
pub(super) fn tables_query(ids: &str, publication: &str) -> String {
    format!(
        "WITH publication AS (SELECT oid FROM pg_publication WHERE pubname = {}),
            schemas AS MATERIALIZED ({SCHEMAS})
        {} WHERE c.oid = ANY ({ids}) ORDER BY c.oid",
        quote_literal(publication),
        TABLES.replace("$COLUMNS", COLUMNS)
    )
}

/// Returns the ids of the members whose first row was written by the `ALTER TABLE` that replaced
/// their file. `VACUUM FULL` keeps the transaction of a row, and rows follow a `TRUNCATE`.
pub(super) fn rewritten_query(members: &[&mut Member]) -> Option<String> {
    let query = |id: u32, relation: &str| {
        format!(
            "SELECT c.oid::int8 AS id FROM pg_class c,
                (SELECT xmin, cmin FROM ONLY {relation} LIMIT 1) r
            WHERE c.oid = '{id}' AND r.xmin = c.xmin
                AND r.cmin::text::int8 BETWEEN 1 AND c.cmin::text::int8"
        )
    };
    let queries = members.iter().filter_map(|it| Some(query(it.id, it.relation.as_deref()?)));
    let queries: Vec<_> = queries.take(READ_TABLES_MAX).collect();
    (!queries.is_empty()).then(|| queries.join(" UNION ALL "))
}

impl Fingerprint {
    pub(super) fn parse(entry: &str) -> Option<Self> {
        serde_json::from_str(entry).ok()
    }

    /// The tables and members up to this id are known only by the summary.
    pub(super) fn summarized_id(&self) -> u32 {
        self.summary.as_ref().map_or(0, |it| it.last_id)
    }

    pub(super) fn entry(&self) -> String {
        let with_summary = |Summary { last_id, definitions, files, versions }: &Summary| {
            json!([self.horizon, self.publication, [], [last_id, definitions, files, versions]])
                .to_string()
        };
        if let Some(summary) = &self.summary {
            return with_summary(summary);
        }
        let tables: Vec<_> = self.tables.iter().map(Table::stored).collect();
        let entry = json!([self.horizon, self.publication, tables]).to_string();
        if entry.len() <= ENTRY_BYTES_MAX {
            return entry;
        }
        let members = self.tables.iter().flat_map(|table| &table.members).map(|it| it.id);
        let entries = self.tables.iter().flat_map(|table| &table.entries).copied();
        with_summary(&self.summarize(members.chain(entries).max().unwrap_or_default()))
    }

    pub(super) fn summarize(&self, last_id: u32) -> Summary {
        let (mut definitions, mut files, mut versions) = (Md5::new(), Md5::new(), Md5::new());
        for table in self.tables.iter().filter(|it| it.id <= last_id) {
            let Table { name, id, name_version, entries, .. } = table;
            let entries: Vec<_> = entries.iter().filter(|it| **it <= last_id).collect();
            definitions.update(json!([name.to_string(), id, name_version, entries]).to_string());
            for it in table.members.iter().filter(|it| it.id <= last_id) {
                definitions.update(json!([it.id, it.link, it.toast, it.is_logged]).to_string());
                files.update(it.file.to_be_bytes());
            }
            for it in &table.columns {
                definitions.update(json!([it.name, it.value_type(), it.parts.last()]).to_string());
                versions.update(it.version.to_be_bytes());
            }
        }
        let [definitions, files, versions] =
            [definitions, files, versions].map(|it| hex::encode(it.finalize()));
        Summary { last_id, definitions, files, versions }
    }
}

impl Table {
    fn stored(&self) -> Value {
        let member = |it: &Member| json!([it.id, it.link, it.file, it.toast, it.is_logged]);
        let column = |it: &Column| {
            let parts = Vec::from_iter(it.parts.last());
            json!([it.name, it.type_id, it.modifier, it.version, parts, it.is_required, it.default])
        };
        let members: Vec<_> = self.members.iter().map(member).collect();
        let columns: Vec<_> = self.columns.iter().map(column).collect();
        let Self { name, id, owner, name_version, entries, .. } = self;
        json!([[name.schema, name.table], id, owner, name_version, entries, members, columns])
    }
}

impl Column {
    /// Integers count as one type, as do texts, and numerics of one scale: PostgreSQL rejects a
    /// value that does not fit.
    pub(super) const fn value_type(&self) -> (u32, i32) {
        const INT8: u32 = 20;
        const INT2: u32 = 21;
        const INT4: u32 = 23;
        const TEXT: u32 = 25;
        const VARCHAR: u32 = 1043;
        const NUMERIC: u32 = 1700;
        match self.type_id {
            INT2 | INT4 | INT8 => (INT8, -1),
            TEXT | VARCHAR => (TEXT, -1),
            NUMERIC => (NUMERIC, self.modifier & 0xffff),
            _ => (self.type_id, self.modifier),
        }
    }
}
