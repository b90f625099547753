//! An existing table, and the statements that create or extend one.
//!
//! Invariant: a missing table or column is never blamed on the record. The task fails, and writes
//! the record after the table has been repaired.

use std::collections::{HashMap, HashSet};

use connect_api::data::Type;
use connect_api::{Error, Result};

use super::layout::{Column, EXTRA_COLUMN, Layout};
use super::literal::Conversion;
use super::mapping::{InsertMode, Mapping};
use super::relaxing::{Declaration, exact_type};
use super::types::{ColumnType, Family, FieldType, sql_type};

/// The comment by which the sink knows the columns that it has created.
pub(crate) const CREATED_COMMENT: &str = "created by the Klamm sink";

/// The columns of a table, by quoted name.
pub(crate) struct Table(pub(crate) HashMap<String, TableColumn>);

#[derive(Default)]
pub(crate) struct TableColumn {
    pub(crate) column_type: ColumnType,
    pub(crate) is_generated: bool,
    pub(crate) is_identity: bool,
    pub(crate) has_foreign_key: bool,
    /// Whether a unique index other than the primary key has it.
    pub(crate) is_unique: bool,
    pub(crate) declaration: Declaration,
}

impl Table {
    pub(crate) fn create_statement(layout: &Layout<'_>, mapping: &Mapping) -> Result<String> {
        let table = &layout.table;
        if !mapping.creates_tables {
            return Err(Error::failed(format!(
                "table {table} is missing, and auto.create is false"
            )));
        }
        let define = |column: &Column| definition(column, !column.schema.is_optional, mapping);
        let mut items = layout.columns().map(define).collect::<Result<Vec<_>>>()?;
        if !layout.keys.is_empty() {
            let names: Vec<_> = layout.keys.iter().map(|key| key.name.as_str()).collect();
            items.push(format!("PRIMARY KEY ({})", names.join(",")));
        }
        let comments = comments(table, layout.columns());
        Ok(format!("CREATE TABLE IF NOT EXISTS {table} ({}){comments}", items.join(", ")))
    }

    /// Adds the missing columns. One without a default is nullable, because of the existing rows.
    pub(crate) fn alter_statement(&self, layout: &Layout<'_>, mapping: &Mapping) -> Result<String> {
        let table = &layout.table;
        let is_missing = |column: &&Column| !self.0.contains_key(&column.name);
        if let Some(Column { name, .. }) = layout.keys.iter().find(is_missing) {
            let remedy = "rename or add it, and make it part of the primary key";
            return Err(Error::failed(format!(
                "table {table} lacks the key column {name}; {remedy}"
            )));
        }
        let mut actions = Vec::new();
        for column in layout.values.iter().filter(is_missing) {
            let Column { name, schema, .. } = column;
            if !mapping.adds_columns {
                let problem = format!("table {table} lacks the column {name}");
                return Err(Error::failed(format!("{problem}, and auto.evolve is false")));
            }
            let is_required = !schema.is_optional && !schema.default.is_null();
            tracing::warn!(
                "adding column {name} to table {table}: the existing rows get {}, whereas the \
                 source may have other values",
                if schema.default.is_null() { "null" } else { "the field's default" }
            );
            connect_api::drops::count("differing-column", 1);
            actions
                .push(format!("ADD IF NOT EXISTS {}", definition(column, is_required, mapping)?));
        }
        let comments = comments(table, layout.values.iter().filter(is_missing));
        Ok(format!("ALTER TABLE {table} {}{comments}", actions.join(", ")))
    }

    pub(crate) fn lacks_only_extra_column(&self, layout: &Layout<'_>) -> bool {
        layout.columns().all(|it| it.name == EXTRA_COLUMN || self.0.contains_key(&it.name))
    }

    pub(crate) fn extra_column_statement(layout: &Layout<'_>) -> String {
        format!("ALTER TABLE {} ADD IF NOT EXISTS {EXTRA_COLUMN} jsonb", layout.table)
    }

    /// Gives `layout` the types of the columns, and removes those that the server computes. Returns
    /// false if a column is missing.
    pub(crate) fn bind(&self, layout: &mut Layout<'_>, mapping: &Mapping) -> bool {
        layout.fit_extra_column(self.0.contains_key(EXTRA_COLUMN), mapping);
        for column in layout.keys.iter_mut().chain(&mut layout.values) {
            let Some(existing) = self.0.get(&column.name) else { return false };
            let precision = existing.column_type.precision;
            let precision = precision.for_field(column.field_type, sql_type(&column.schema));
            column.column_type = ColumnType { precision, ..existing.column_type };
            column.is_identity = existing.is_identity;
            if existing.declaration.is_created {
                column.exact_type = Some(exact_type(&existing.declaration, column));
                if (column.field_type, column.column_type.family)
                    == (FieldType::Geometry, Family::Text)
                {
                    column.column_type.family = Family::Shape;
                }
                // The first record had its array as text, so the others get that syntax too.
                column.column_type.is_array |= column.column_type.family == Family::Text
                    && matches!(column.schema.kind, Type::Array(_));
            }
        }
        layout.values.retain(|column| !self.0[&column.name].is_generated);
        true
    }

    /// The warnings about columns in which the table may come to differ from its source.
    pub(crate) fn hazards(&self, layout: &Layout<'_>, mapping: &Mapping) -> Vec<String> {
        let updates = mapping.insert_mode != InsertMode::Insert && mapping.value_fields.is_empty();
        let (table, mut hazards) = (&layout.table, Vec::new());
        if layout.omits_extra_values {
            hazards.push(format!(
                "table {table} lacks the jsonb column {EXTRA_COLUMN}, so it omits the properties \
                 that the records' schema does not declare"
            ));
        }
        let written: HashSet<_> = layout.columns().map(|column| &column.name).collect();
        for (name, column) in self.0.iter().filter(|_| !layout.is_delete()) {
            if updates && !column.is_generated && !column.is_identity && !written.contains(name) {
                hazards.push(format!(
                    "records lack column {name} of table {table}, so it keeps its values; drop or \
                     rename it if the source has done so"
                ));
            }
            let is_key = layout.keys.iter().any(|key| key.name == *name);
            if column.is_unique && !is_key && mapping.may_repeat_updates() {
                hazards.push(format!(
                    "column {name} of table {table} is unique, so a record that is repeated after \
                     a crash can collide with a later row; set klamm.exactly.once=true"
                ));
            }
            if column.has_foreign_key {
                hazards.push(format!(
                    "column {name} of table {table} has a foreign key, but records of different \
                     partitions arrive in any order: it may reject or cascade to valid rows"
                ));
            }
        }
        hazards
    }
}

fn comments<'a>(table: &str, columns: impl Iterator<Item = &'a Column>) -> String {
    let comment =
        |it: &Column| format!("; COMMENT ON COLUMN {table}.{} IS '{CREATED_COMMENT}'", it.name);
    columns.map(comment).collect()
}

fn definition(column: &Column, is_required: bool, mapping: &Mapping) -> Result<String> {
    let Column { name, schema, .. } = column;
    let (type_name, is_array) = (
        column.new_type.unwrap_or_else(|| sql_type(schema)),
        matches!(schema.kind, Type::Array(_)),
    );
    let mut sql = format!("{name} {type_name}{}", if is_array { "[]" } else { "" });
    if is_required {
        sql.push_str(" NOT NULL");
    }
    if !schema.default.is_null() {
        sql.push_str(" DEFAULT ");
        let types =
            Conversion { column: ColumnType::named(type_name, is_array), ..column.conversion() };
        mapping.literals.write(&mut sql, &schema.default, types)?;
    }
    Ok(sql)
}
