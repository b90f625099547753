//! Cached definitions of tables, which are created and extended on demand.
//!
//! Invariant: no error and no change to a table is based on a cached definition.

use std::collections::{HashMap, HashSet};

use connect_api::drops;
use connect_api::{Error, Result};
use connect_postgres::{quote_identifier, quote_literal};

use super::session::{Session, cell};
use crate::sql::{ColumnType, Layout, Mapping, Table, TableColumn};

/// Bounds the cache when table names contain a date.
const TABLES_MAX: usize = 10_000;

#[derive(Default)]
pub(super) struct Catalog {
    tables: HashMap<String, Table>,
    warnings: HashSet<String>,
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
        if let Some(table) = self.tables.get(&layout.table).filter(|table| table.bind(layout)) {
            let hazards = table.hazards(layout, mapping);
            self.report_hazards(hazards);
            return Ok(true);
        }
        if self.tables.len() >= TABLES_MAX {
            *self = Self::default();
        }
        // Another task may create the table first, with fewer columns: create, alter, then read.
        for _ in 0..3 {
            let statement = match describe(session, &layout.table).await? {
                Some(table) if table.bind(layout) => {
                    self.report_hazards(table.hazards(layout, mapping));
                    self.tables.insert(layout.table.clone(), table);
                    return Ok(true);
                }
                Some(table) => table.alter_statement(layout, mapping)?,
                None if layout.is_delete() && mapping.creates_tables => return Ok(false),
                None => Table::create_statement(layout, mapping)?,
            };
            session.define(&layout.table, &statement).await?;
        }
        Err(Error::retriable(format!("table {} is being altered concurrently", layout.table)))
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
           WHERE conrelid = attrelid AND contype = 'f' AND attnum = ANY (conkey))::text \
         FROM resolved JOIN pg_type ON oid = atttypid AND typtype <> 'd'",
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
        };
        columns.insert(quote_identifier(&cell::<String>(row, 0)?), column);
    }
    Ok((!columns.is_empty()).then_some(Table(columns)))
}
