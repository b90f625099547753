//! Cached definitions of tables, which are created and extended on demand.
//!
//! Invariant: no error and no change to a table is based on a cached definition.

use std::collections::HashMap;

use connect_api::{Error, Result};
use connect_postgres::{quote_identifier, quote_literal};

use super::session::{Session, cell};
use crate::sql::{ColumnType, Layout, Mapping, Table, TableColumn};

/// Bounds the cache when table names contain a date.
const TABLES_MAX: usize = 10_000;

#[derive(Default)]
pub(super) struct Catalog(HashMap<String, Table>);

impl Catalog {
    /// Binds `layout` to its table. Returns false for a delete from a table that is yet to be
    /// created, because a tombstone does not say which columns the table needs.
    pub(super) async fn bind(
        &mut self,
        session: &Session,
        mapping: &Mapping,
        layout: &mut Layout<'_>,
    ) -> Result<bool> {
        if self.0.get(&layout.table).is_some_and(|table| table.bind(layout)) {
            return Ok(true);
        }
        if self.0.len() >= TABLES_MAX {
            self.0.clear();
        }
        // Another task may create the table first, with fewer columns: create, alter, then read.
        for _ in 0..3 {
            let statement = match describe(session, &layout.table).await? {
                Some(table) if table.bind(layout) => {
                    self.0.insert(layout.table.clone(), table);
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
}

pub(super) async fn describe(session: &Session, table: &str) -> Result<Option<Table>> {
    let query = format!(
        "SELECT attname, coalesce(base.typname, own.typname), (own.typcategory = 'A')::text, \
         (attgenerated <> '')::text FROM pg_attribute JOIN pg_type own ON own.oid = atttypid \
         LEFT JOIN pg_type base ON base.oid = own.typbasetype \
         WHERE attrelid = to_regclass({}) AND attnum > 0",
        quote_literal(table)
    );
    let rows = session.transact(&query).await.map_err(|error| {
        error.context(format_args!("look up table {table} (see table.name.format)"))
    })?;
    let mut columns = HashMap::new();
    for row in &rows {
        let column_type = ColumnType::named(&cell::<String>(row, 1)?, cell(row, 2)?);
        let column = TableColumn { column_type, is_generated: cell(row, 3)? };
        columns.insert(quote_identifier(&cell::<String>(row, 0)?), column);
    }
    Ok((!columns.is_empty()).then_some(Table(columns)))
}
