//! The rows of one `put`, from which a request for any range can be assembled.
//!
//! Invariant: rows are written in the order of their records, and none is merged away, so
//! constraints and triggers see every change. Consecutive inserts share a statement.

use std::collections::{BTreeSet, HashSet};
use std::ops::Range;

use connect_api::data::Value;
use connect_api::sink::SinkRecord;
use connect_api::source::COMPLETE_ROW_HEADER;
use connect_api::{Error, Record, Result};

use connect_postgres::quote_literal;

use super::layout::{Column, Layout};
use super::mapping::{InsertMode, Mapping};
use super::placeholder::{current_value, is_placeholder};
use super::relaxing::rounding_error;
use super::truncation::is_truncation;

/// A request exceeds this size only if it has a single row.
const REQUEST_BYTES_MAX: usize = 1 << 20;

pub(crate) struct Batch<'a> {
    mapping: &'a Mapping,
    layouts: Vec<Layout<'a>>,
    /// The text of all rows.
    text: String,
    pub(crate) rows: Vec<Row<'a>>,
    /// Whether an upsert takes a value from the existing row, and so fails without that row.
    pub(crate) has_placeholders: bool,
    pub(crate) rounding: Rounding,
}

/// The values of a batch that the server would round.
#[derive(Default)]
pub(crate) struct Rounding {
    /// The tables and columns that the user has declared.
    pub(crate) declared: BTreeSet<(String, String)>,
    /// The error for a column that the sink has created. The batch must then not be written.
    pub(crate) error: Option<Error>,
}

pub(crate) struct Row<'a> {
    pub(crate) record: &'a SinkRecord,
    layout: usize,
    /// The tuple of an insert, or a whole update or delete.
    text: Range<usize>,
    /// The end of the key's values, if the text is a tuple.
    key_end: Option<usize>,
}

/// Writes the parts of one row.
struct RowWriter<'a> {
    mapping: &'a Mapping,
    layout: &'a Layout<'a>,
    record: &'a SinkRecord,
    out: &'a mut String,
    has_placeholders: &'a mut bool,
    rounding: &'a mut Rounding,
}

impl<'a> Batch<'a> {
    pub(crate) fn new(mapping: &'a Mapping) -> Self {
        Self {
            mapping,
            layouts: Vec::new(),
            text: String::new(),
            rows: Vec::new(),
            has_placeholders: false,
            rounding: Rounding::default(),
        }
    }

    /// Returns the index for [`Self::push`].
    pub(crate) fn add_layout(&mut self, layout: Layout<'a>) -> usize {
        self.layouts.push(layout);
        self.layouts.len() - 1
    }

    /// # Errors
    /// When a value cannot be written.
    pub(crate) fn push(&mut self, layout_index: usize, record: &'a SinkRecord) -> Result<()> {
        let (layout, start) = (&self.layouts[layout_index], self.text.len());
        let mut writer = RowWriter {
            mapping: self.mapping,
            layout,
            record,
            out: &mut self.text,
            has_placeholders: &mut self.has_placeholders,
            rounding: &mut self.rounding,
        };
        if let Some(key) = layout.keys.iter().find(|key| key.value(record, self.mapping).is_null())
        {
            return Err(Error::data(format!("the key column {} is null", key.name)));
        }
        super::extra::check(layout, record, self.mapping)?;
        let mut key_end = None;
        match self.mapping.insert_mode {
            _ if layout.is_delete() => writer.write_delete()?,
            InsertMode::Update if layout.values.is_empty() => return Ok(()),
            InsertMode::Update => writer.write_update()?,
            InsertMode::Insert | InsertMode::Upsert => key_end = Some(writer.write_tuple()?),
        }
        self.rows.push(Row { record, layout: layout_index, text: start..self.text.len(), key_end });
        Ok(())
    }

    pub(crate) fn layout_for(&self, record: &Record) -> Option<usize> {
        let index = self.layouts.iter().rposition(|layout| layout.is_for(record))?;
        let (found, later) = self.layouts[index..].split_first()?;
        // A layout from before the table had that column would not clear it.
        let is_outdated = later.iter().any(|it| it.has_extra_column() && it.table == found.table);
        (found.has_extra_column() || found.is_delete() || !is_outdated).then_some(index)
    }

    /// The tables of all records, also of those without a row.
    pub(crate) fn tables(&self) -> HashSet<String> {
        self.layouts.iter().map(|layout| layout.table.clone()).collect()
    }

    pub(crate) fn layout_of(&self, row: &Row<'_>) -> &Layout<'a> {
        &self.layouts[row.layout]
    }

    pub(crate) fn table_of(&self, row: &Row<'_>) -> &str {
        &self.layouts[row.layout].table
    }

    /// Whether a later record of the batch deletes the key of `row`.
    pub(crate) fn is_deleted_later(&self, row: &Row<'_>) -> bool {
        self.rows.iter().rev().take_while(|it| it.text != row.text).any(|later| {
            self.layouts[later.layout].is_delete()
                && self.table_of(later) == self.table_of(row)
                && (is_truncation(&later.record.record)
                    || later.record.record.key.value == row.record.record.key.value)
        })
    }

    /// The updates among `rows` that have found no row. `counts` ends with those of their
    /// statements.
    pub(crate) fn unmatched(&self, rows: &[Row<'a>], counts: &[u64]) -> Vec<&'a SinkRecord> {
        if self.mapping.insert_mode != InsertMode::Update {
            return Vec::new();
        }
        let results = rows.iter().rev().zip(counts.iter().rev());
        let unmatched =
            results.filter(|(row, count)| **count == 0 && !self.layouts[row.layout].is_delete());
        unmatched.map(|(row, _)| row.record).collect()
    }

    /// Divides the rows into requests.
    pub(crate) fn requests(&self, rows_max: usize) -> Vec<&[Row<'a>]> {
        let (mut requests, mut rest) = (Vec::new(), self.rows.as_slice());
        while let Some(first) = rest.first() {
            let count =
                rest.partition_point(|row| row.text.end - first.text.start <= REQUEST_BYTES_MAX);
            requests.extend(rest.split_off(..count.clamp(1, rows_max)));
        }
        requests
    }

    /// Appends the statements for `rows`.
    pub(crate) fn write_sql(&self, sql: &mut String, rows: &[Row<'_>]) {
        let is_upsert = self.mapping.insert_mode == InsertMode::Upsert;
        let mut rows = rows.iter().peekable();
        while let Some(first) = rows.next() {
            if first.key_end.is_none() {
                sql.extend([&self.text[first.text.clone()], ";"]);
                continue;
            }
            // One statement cannot upsert a key twice.
            let mut keys = HashSet::from([self.key_of(first)]);
            let mut fits = |row: &&Row<'_>| {
                row.layout == first.layout && (!is_upsert || keys.insert(self.key_of(row)))
            };
            let layout = &self.layouts[first.layout];
            sql.extend(["INSERT INTO ", &layout.table, " AS t"]);
            write_names(sql, layout.columns());
            sql.extend([" OVERRIDING SYSTEM VALUE VALUES ", &self.text[first.text.clone()]]);
            while let Some(row) = rows.next_if(&mut fits) {
                sql.extend([",", &self.text[row.text.clone()]]);
            }
            if is_upsert {
                write_conflict_clause(sql, layout);
            }
            sql.push(';');
        }
    }

    fn key_of(&self, row: &Row<'_>) -> Option<&str> {
        row.key_end.map(|end| &self.text[row.text.start..end])
    }
}

impl RowWriter<'_> {
    /// Returns the end of the key's values.
    fn write_tuple(&mut self) -> Result<usize> {
        let mut key_end = self.out.len();
        for (index, column) in self.layout.columns().enumerate() {
            self.out.push(if index == 0 { '(' } else { ',' });
            if index < self.layout.keys.len() {
                self.write_constant(column, &column.value(self.record, self.mapping))?;
                key_end = self.out.len();
            } else {
                self.write_value(column)?;
            }
        }
        self.out.push(')');
        Ok(key_end)
    }

    fn write_update(&mut self) -> Result<()> {
        self.out.extend(["UPDATE ", &self.layout.table]);
        for (index, column) in self.layout.values.iter().enumerate() {
            self.out.extend([if index == 0 { " SET " } else { "," }, &column.name, "="]);
            self.write_value(column)?;
        }
        self.write_condition()
    }

    fn write_delete(&mut self) -> Result<()> {
        self.out.extend(["DELETE FROM ", &self.layout.table]);
        // Unlike TRUNCATE, this needs no further privilege, and blocks no reader.
        if is_truncation(&self.record.record) { Ok(()) } else { self.write_condition() }
    }

    /// Debezium's placeholder stands for the value that the row has already.
    fn write_value(&mut self, column: &Column) -> Result<()> {
        let value = column.value(self.record, self.mapping);
        if !is_placeholder(&value, &self.mapping.placeholder)
            || self.record.record.headers.iter().any(|it| it.key == COMPLETE_ROW_HEADER)
        {
            return self.write_constant(column, &value);
        }
        let name = &column.name;
        let expression = match self.mapping.insert_mode {
            InsertMode::Insert => {
                return Err(Error::data(format!(
                    "the record has only a placeholder for column {name}; set REPLICA IDENTITY \
                     FULL on the source table, unless it has a generated column. \
                     To store the placeholder itself, set \
                     klamm.unavailable.value.placeholder to an empty value"
                )));
            }
            InsertMode::Update => name.clone(),
            InsertMode::Upsert => {
                *self.has_placeholders = true;
                let start = self.out.len();
                self.write_condition()?;
                let condition = self.out.split_off(start);
                current_value(&self.layout.table, name, &condition)
            }
        };
        self.out.push_str(&expression);
        Ok(())
    }

    fn write_condition(&mut self) -> Result<()> {
        assert!(!self.layout.keys.is_empty(), "the configuration requires a primary key");
        for (index, key) in self.layout.keys.iter().enumerate() {
            self.out.extend([if index == 0 { " WHERE " } else { " AND " }, &key.name, "="]);
            self.write_constant(key, &key.value(self.record, self.mapping))?;
        }
        Ok(())
    }

    fn write_constant(&mut self, column: &Column, value: &Value) -> Result<()> {
        let start = self.out.len();
        let written = self.mapping.literals.write(self.out, value, column.conversion());
        if column.column_type.precision.rounds(&self.out[start..], column.column_type.is_array) {
            let table = &self.layout.table;
            match column.exact_type {
                Some(exact) => self.rounding.error = Some(rounding_error(table, column, exact)),
                None => _ = self.rounding.declared.insert((table.clone(), column.name.clone())),
            }
        }
        written.map_err(|error| Error::data(format!("write column {}: {error}", column.name)))
    }
}

fn write_conflict_clause(sql: &mut String, layout: &Layout<'_>) {
    sql.push_str(" ON CONFLICT");
    write_names(sql, layout.keys.iter());
    let (identities, mut updated): (Vec<_>, Vec<_>) =
        layout.values.iter().partition(|it| it.is_identity);
    if updated.is_empty() && !identities.is_empty() {
        updated.extend(layout.keys.iter().find(|key| !key.is_identity));
    }
    if updated.is_empty() {
        return sql.push_str(" DO NOTHING");
    }
    for (index, Column { name, .. }) in updated.into_iter().enumerate() {
        sql.extend([if index == 0 { " DO UPDATE SET " } else { "," }, name, "=excluded.", name]);
    }
    // No statement can change an identity, so another value fails the cast.
    for (index, Column { name, .. }) in identities.into_iter().enumerate() {
        let message = quote_literal(&format!("the identity column {name} cannot change from "));
        sql.push_str(if index == 0 { " WHERE " } else { " AND " });
        sql.push_str(&format!(
            "CASE WHEN t.{name}=excluded.{name} THEN true ELSE ({message}||t.{name})::bool END"
        ));
    }
}

fn write_names<'a>(sql: &mut String, columns: impl Iterator<Item = &'a Column>) {
    for (index, column) in columns.enumerate() {
        sql.extend([if index == 0 { " (" } else { "," }, &column.name]);
    }
    sql.push(')');
}
