//! Cached definitions of tables, which are created and extended on demand.
//!
//! Invariant: no error and no change to a table is based on a cached definition.

use std::collections::{HashMap, HashSet};

use connect_api::drops;
use connect_api::sink::SinkRecord;
use connect_api::{Error, Result};
use connect_postgres::{Cause, DatabaseError, quote_identifier, quote_literal};

use super::session::{Session, cell};
use crate::sql::{CREATED_COMMENT, ColumnType, Declaration, Layout, Mapping, Table, TableColumn};

/// Bounds the cache when table names contain a date.
const TABLES_MAX: usize = 10_000;

#[derive(Default)]
pub(super) struct Catalog {
    tables: HashMap<String, Table>,
    warnings: HashSet<String>,
    /// The statements that the server has refused, and without which rows may still fit.
    refused: HashSet<String>,
}

impl Catalog {
    /// Binds `layout` to its table. Returns false for a delete from a table that is yet to be
    /// created, because a tombstone does not say which columns the table needs.
    pub(super) async fn bind(
        &mut self,
        session: &Session,
        mapping: &Mapping,
        layout: &mut Layout<'_>,
    ) -> Result<bool> {
        if let Some(table) = self.tables.get(&layout.table)
            && table.bind(layout, mapping)
            && self.relaxation(table, layout, mapping).is_none()
        {
            let hazards = table.hazards(layout, mapping);
            self.report_hazards(hazards);
            return Ok(true);
        }
        if self.tables.len() >= TABLES_MAX {
            *self = Self::default();
        }
        if layout.has_unknown_shapes() {
            let postgis =
                session.transact("SELECT FROM pg_type WHERE oid = to_regtype('geometry')");
            if postgis.await?.is_empty() {
                layout.create_unknown_shapes_as_text();
            }
        }
        // Another task may create the table first, with fewer columns: create, add, relax, read.
        for _ in 0..5 {
            let (statement, is_optional) = match describe(session, &layout.table).await? {
                Some(table) if table.bind(layout, mapping) => {
                    let Some(statement) = self.relaxation(&table, layout, mapping) else {
                        self.report_hazards(table.hazards(layout, mapping));
                        self.tables.insert(layout.table.clone(), table);
                        return Ok(true);
                    };
                    (statement, true)
                }
                Some(table) if table.lacks_only_extra_column(layout) => {
                    let statement = Table::extra_column_statement(layout);
                    if self.refused.contains(&statement) {
                        layout.omit_extra_values();
                        continue;
                    }
                    (statement, true)
                }
                Some(table) => (table.alter_statement(layout, mapping)?, false),
                None if layout.is_delete() && mapping.creates_tables => return Ok(false),
                None => (Table::create_statement(layout, mapping)?, false),
            };
            match session.define(&layout.table, &statement).await {
                Err(error) if is_optional && error.cause != Cause::Unavailable => {
                    session.run("ROLLBACK").await?;
                    tracing::warn!("continuing without `{statement}`: {error}");
                    self.refused.insert(statement);
                }
                outcome => outcome?,
            }
        }
        Err(Error::retriable(format!("table {} is being altered concurrently", layout.table)))
    }

    fn relaxation(&self, table: &Table, layout: &Layout<'_>, mapping: &Mapping) -> Option<String> {
        let statement = mapping.relaxes_columns.then(|| table.relax_statement(layout, mapping))?;
        statement.filter(|it| !self.refused.contains(it))
    }

    /// The error for a row of a bound layout that the server has rejected.
    pub(super) fn explain(
        &self,
        mapping: &Mapping,
        layout: &Layout<'_>,
        record: &SinkRecord,
        error: &DatabaseError,
    ) -> Error {
        match self.tables.get(&layout.table) {
            Some(table) => table.explain(layout, mapping, record, error),
            None => Error::data(error.to_string()),
        }
    }

    pub(super) fn forget_tables(&mut self, names: &HashSet<String>) {
        self.tables.retain(|name, _| !names.contains(name));
    }

    fn report_hazards(&mut self, hazards: Vec<String>) {
        for hazard in hazards {
            drops::count("differing-column", u64::from(!self.warnings.contains(&hazard)));
            self.warn_once(hazard);
        }
    }

    /// Logs a warning, once per connection.
    pub(super) fn warn_once(&mut self, warning: String) {
        if !self.warnings.contains(&warning) {
            tracing::warn!("{warning}");
            self.warnings.insert(warning);
        }
    }
}

pub(super) async fn describe(session: &Session, table: &str) -> Result<Option<Table>> {
    let query = format!(
        "WITH RECURSIVE resolved AS ( \
           SELECT attrelid, attnum, attname, attgenerated, attidentity, atttypid, atttypmod \
           FROM pg_attribute WHERE attrelid = to_regclass({}) AND attnum > 0 \
           UNION ALL SELECT attrelid, attnum, attname, attgenerated, attidentity, typbasetype, \
           typtypmod FROM resolved JOIN pg_type ON oid = atttypid AND typtype = 'd') \
         SELECT attname, CASE WHEN typelem IN \
           (SELECT oid FROM pg_type WHERE typbasetype = 'bytea'::regtype) \
           THEN '_bytea domain' ELSE typname END, \
         (typcategory = 'A')::text, CASE WHEN 'money'::regtype IN (atttypid, typelem) \
           THEN scale(0::money::numeric) ELSE atttypmod END, (attgenerated <> '')::text, \
         (attidentity = 'a')::text, EXISTS (SELECT FROM pg_constraint \
           WHERE conrelid = attrelid AND contype = 'f' AND attnum = ANY (conkey))::text, \
         EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indisunique \
           AND NOT indisprimary AND attnum = ANY (indkey))::text, \
         ltrim(typname, '_'), \
         rtrim(format_type(atttypid, NULL), '[]'), (own_not_null IS TRUE AND NOT EXISTS ( \
           SELECT FROM pg_index WHERE indrelid = attrelid AND (indisprimary OR indisreplident) \
           AND attnum = ANY (indkey)))::text, (own_default IS TRUE)::text, \
         ((own_type = atttypid) IS TRUE)::text, \
         ((atttypmod < 0 AND col_description(attrelid, attnum) = '{CREATED_COMMENT}') \
           IS TRUE)::text \
         FROM resolved JOIN pg_type ON oid = atttypid AND typtype <> 'd' \
         LEFT JOIN LATERAL (SELECT a.atttypid, a.attnotnull, a.atthasdef \
           FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid AND relkind IN ('r', 'p') \
           WHERE (a.attrelid, a.attnum) = (resolved.attrelid, resolved.attnum) \
             AND a.attgenerated = '' AND a.attidentity = '' \
         ) own(own_type, own_not_null, own_default) ON true",
        quote_literal(table)
    );
    let rows = session.transact(&query).await.map_err(|error| {
        error.context(format_args!("look up table {table} (see table.name.format)"))
    })?;
    let mut columns = HashMap::new();
    for row in &rows {
        let column_type =
            ColumnType::with_modifier(&cell::<String>(row, 1)?, cell(row, 2)?, cell(row, 3)?);
        let column = TableColumn {
            column_type,
            is_generated: cell(row, 4)?,
            is_identity: cell(row, 5)?,
            has_foreign_key: cell(row, 6)?,
            is_unique: cell(row, 7)?,
            declaration: Declaration {
                type_name: cell(row, 8)?,
                type_label: cell(row, 9)?,
                modifier: cell(row, 3)?,
                rejects_null: cell(row, 10)?,
                has_default: cell(row, 11)?,
                is_plain: cell(row, 12)?,
                is_created: cell(row, 13)?,
            },
        };
        columns.insert(quote_identifier(&cell::<String>(row, 0)?), column);
    }
    Ok((!columns.is_empty()).then_some(Table(columns)))
}
