//! A captured table: its topic, and the schemas and values of its keys and rows.

use std::collections::HashSet;
use std::iter;
use std::sync::Arc;

use connect_api::data::{Schema, SchemaAndValue, SchemaBuilder, Text, Type, Value};
use connect_api::{Bytes, Error, Header, Result, drops};
use protocol::nearest::nearest;

use super::column::{Column, ColumnDefinition, Read};
use crate::config::{ColumnName, Mask, MatchResult, Patterns, Settings, TableName};
use crate::schemas::structure;
use crate::wire::Cell;

/// Limits the cached schemas of a table whose rows need text in ever other columns.
pub(super) const SCHEMAS_MAX: usize = 32;

#[derive(Debug, Clone)]
pub(crate) struct TableDefinition {
    pub(crate) name: TableName,
    pub(crate) columns: Vec<ColumnDefinition>,
    /// The columns of a record's value, before the filters, as indexes into `columns`.
    pub(crate) fields: Vec<usize>,
    /// Indexes into `columns`.
    pub(crate) key: Vec<usize>,
    pub(crate) has_deferrable_key: bool,
    /// The tables that share rows with this one, so that their rules for columns apply too. The
    /// ancestors come first.
    pub(crate) relatives: Vec<TableName>,
    pub(crate) ancestor_count: usize,
    /// The name of a column with one that it had before, whose rules still apply.
    pub(crate) former_names: Vec<(String, String)>,
    /// False if `REPLICA IDENTITY FULL` would make PostgreSQL reject the table's updates, because
    /// the publication omits a column.
    pub(crate) allows_full_identity: bool,
}

pub(crate) struct Table {
    /// `schema.table`
    pub(super) qualified_name: Text,
    pub(super) schema_name: Text,
    pub(super) table_name: Text,
    pub(super) topic: Arc<str>,
    key: Projection,
    value: Projection,
    pub(super) envelope_name: String,
    /// The schemas of rows, each with that of its envelope.
    pub(super) envelopes: Vec<(Schema, Schema)>,
    /// Whether the key is a unique index, which any number of rows can leave null.
    has_unique_key: bool,
    has_reported_null_key: bool,
    placeholder: Bytes,
    pub(super) has_reported_absent_key: bool,
    pub(super) identity_advice: &'static str,
}

/// The part of a change event that comes from the rows.
pub(crate) struct Event {
    pub(super) operation: &'static str,
    pub(super) key: SchemaAndValue,
    pub(super) before: Value,
    pub(super) after: Value,
    pub(super) header: Option<Header>,
    pub(super) has_tombstone: bool,
    /// Whether the new row has a text that equals the placeholder, and no real placeholder.
    pub(super) mimics_placeholder: bool,
}

/// Columns that form a struct.
struct Projection {
    columns: Vec<Column>,
    schema: Schema,
    /// The schemas in which the columns at these positions are text.
    variants: Vec<(Vec<usize>, Schema)>,
}

impl TableDefinition {
    /// The columns that records contain. A user may have no privilege for the others.
    pub(crate) fn needed_columns(&self, settings: &Settings) -> MatchResult<Vec<&str>> {
        let (key, mut needed) = (self.configured_key(settings)?, Vec::new());
        for (index, ColumnDefinition { name, .. }) in self.columns.iter().enumerate() {
            if key.contains(&index)
                || self.fields.contains(&index) && self.includes(name, settings)?
            {
                needed.push(name.as_str());
            }
        }
        Ok(needed)
    }

    /// Whether `column.include.list` and `column.exclude.list` let a column into the value.
    pub(super) fn includes(&self, column: &str, settings: &Settings) -> MatchResult<bool> {
        let filter = &settings.columns;
        for table in iter::once(&self.name).chain(&self.relatives[..self.ancestor_count]) {
            if filter.included.is_empty_or_matches(&format!("{table}.{column}"))? {
                return Ok(!self.hides(&filter.excluded, column, settings)?);
            }
        }
        Ok(false)
    }

    pub(crate) fn mask<'a>(
        &self,
        column: &str,
        settings: &'a Settings,
    ) -> MatchResult<Option<&'a Mask>> {
        for (patterns, mask) in &settings.masks {
            if self.hides(patterns, column, settings)? {
                return Ok(Some(mask));
            }
        }
        Ok(None)
    }

    fn hides(&self, rules: &Patterns, column: &str, settings: &Settings) -> MatchResult<bool> {
        let (database, relatives) = (&settings.connection.database, &self.relatives);
        let former = self.former_names.iter().filter(|it| it.0 == column).map(|it| it.1.as_str());
        for column in iter::once(column).chain(former) {
            if rules.hides(&ColumnName { database, table: &self.name, relatives, column })? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Fails if a rule names no column of this table, but almost names one that is not hidden. Any
    /// other unused rule may be meant for a column that was dropped or will be added.
    pub(crate) fn check_spelling(&self, settings: &Settings) -> Result<()> {
        let mut visible = Vec::new();
        for ColumnDefinition { name, .. } in &self.columns {
            let is_visible = self.includes(name, settings)? && self.mask(name, settings)?.is_none();
            visible.extend(is_visible.then(|| name.to_lowercase()));
        }
        let rules = settings.masks.iter().map(|it| &it.0).chain([&settings.columns.excluded]);
        for named in rules.flat_map(|rules| rules.columns_of(&self.name)) {
            if self.columns.iter().all(|column| column.name.to_lowercase() != named)
                && let Some(meant) = nearest(&named, visible.iter())
            {
                return Err(Error::config(format!(
                    "a rule hides the column {named}, which table {} lacks; correct it to {meant}, \
                    or remove it",
                    self.name
                )));
            }
        }
        Ok(())
    }

    /// The remedy for a replica identity that lacks a column of the key.
    pub(crate) const fn identity_advice(&self) -> &'static str {
        if self.allows_full_identity {
            "set REPLICA IDENTITY FULL"
        } else {
            "make a unique index on the key's columns the replica identity"
        }
    }

    /// The columns of `message.key.columns` in the order of its patterns, or else the table's key.
    pub(crate) fn configured_key(&self, settings: &Settings) -> MatchResult<Vec<usize>> {
        let key = self.custom_key(settings)?;
        Ok(if key.is_empty() { self.key.clone() } else { key })
    }

    fn custom_key(&self, settings: &Settings) -> MatchResult<Vec<usize>> {
        let (name, mut key) = (self.name.to_string(), Vec::new());
        for (tables, columns) in &settings.custom_keys {
            if !tables.matches(&name)? {
                continue;
            }
            let mut ranked = Vec::new();
            for (index, column) in self.columns.iter().enumerate() {
                ranked.extend(columns.position(&column.name)?.map(|rank| (rank, index)));
            }
            if ranked.is_empty() {
                tracing::warn!("an entry of message.key.columns matches no column of table {name}");
            }
            ranked.retain(|(_, index)| !key.contains(index));
            ranked.sort_unstable();
            key.extend(ranked.into_iter().map(|(_, index)| index));
        }
        Ok(key)
    }
}

impl Table {
    pub(crate) fn new(definition: &TableDefinition, settings: &Settings) -> Result<Self> {
        let (name, custom_key) = (&definition.name, definition.custom_key(settings)?);
        let key_indexes = if custom_key.is_empty() { &definition.key } else { &custom_key };
        let key = key_indexes.iter().map(|index| Column::of_key(definition, *index, settings));
        let value_column = |index: &usize| {
            Column::of_value(definition, *index, key_indexes.contains(index), settings).transpose()
        };
        let value = definition.fields.iter().filter_map(value_column).collect::<Result<_>>()?;
        let topic = settings.naming.topic(name);
        let schema_name = |suffix| settings.naming.schema(&topic, suffix);
        let schema = |suffix| Schema::builder(Type::Struct(Vec::new())).name(schema_name(suffix));
        Ok(Self {
            qualified_name: name.to_string().into(),
            schema_name: name.schema.as_str().into(),
            table_name: name.table.as_str().into(),
            key: Projection::new(key.collect::<Result<_>>()?, schema("Key"), name)?,
            value: Projection::new(value, schema("Value").optional(), name)?,
            envelope_name: schema_name("Envelope"),
            envelopes: Vec::new(),
            has_unique_key: custom_key.is_empty(),
            placeholder: settings.placeholder.clone(),
            has_reported_null_key: false,
            has_reported_absent_key: false,
            identity_advice: definition.identity_advice(),
            topic: topic.into(),
        })
    }

    /// An event with the key of the newer row.
    pub(crate) fn event(
        &mut self,
        operation: &'static str,
        old: Option<&[Cell]>,
        new: Option<&[Cell]>,
    ) -> Result<Event> {
        let key = self.key(new.or(old))?;
        let [before, after] = self.value.read([old, new])?;
        let cells = new.unwrap_or_default();
        let mimics_placeholder = cells
            .iter()
            .any(|cell| matches!(cell, Cell::Text(text) if *text.as_bytes() == self.placeholder))
            && !cells.contains(&Cell::Unchanged);
        Ok(Event {
            operation,
            key,
            before,
            after,
            header: None,
            has_tombstone: false,
            mimics_placeholder,
        })
    }

    fn key(&mut self, row: Option<&[Cell]>) -> Result<SchemaAndValue> {
        let Some(row) = row.filter(|row| self.has_key() && !self.is_key_absent(row)) else {
            return Ok(SchemaAndValue::NULL);
        };
        let mut columns = self.key.columns.iter().filter(|_| self.has_unique_key);
        if let Some(column) = columns.find(|it| row.get(it.index) == Some(&Cell::Null)) {
            drops::count("missing-key", 1);
            if !std::mem::replace(&mut self.has_reported_null_key, true) {
                tracing::warn!(
                    "records have no key if {} is null; give the table a primary key, or list \
                    other columns in message.key.columns",
                    column.qualified_name
                );
            }
            return Ok(SchemaAndValue::NULL);
        }
        Ok(match self.key.read([Some(row)])? {
            [Value::Struct(key)] => SchemaAndValue::new(key.schema().clone(), Value::Struct(key)),
            _ => SchemaAndValue::NULL,
        })
    }

    /// Whether the replica identity lacks a column of the key.
    pub(super) fn is_key_absent(&self, row: &[Cell]) -> bool {
        self.key.columns.iter().any(|column| row.get(column.index) == Some(&Cell::Absent))
    }

    pub(super) const fn has_key(&self) -> bool {
        !self.key.columns.is_empty()
    }

    pub(super) fn is_key_changed(&self, old: &[Cell], new: &[Cell]) -> bool {
        !self.is_key_absent(old) && self.key.is_changed(old, new)
    }

    /// The indexes of the unchanged cells whose placeholder a consumer could not handle.
    pub(super) fn missing_cells(&self, old: Option<&[Cell]>, new: &[Cell]) -> Vec<usize> {
        let is_moved = old.is_some_and(|old| self.is_key_changed(old, new));
        let is_missing = |column: &&Column| {
            new.get(column.index) == Some(&Cell::Unchanged)
                && (is_moved || !column.shows_placeholder())
        };
        self.value.columns.iter().filter(is_missing).map(|column| column.index).collect()
    }

    pub(super) fn is_value_changed(&self, old: &[Cell], new: &[Cell]) -> bool {
        self.value.is_changed(old, new)
    }

    /// The schema of an event's rows.
    pub(super) fn row_schema<'a>(&'a self, event: &'a Event) -> &'a Schema {
        match (&event.after, &event.before) {
            (Value::Struct(row), _) | (_, Value::Struct(row)) => row.schema(),
            _ => &self.value.schema,
        }
    }
}

impl Projection {
    fn new(columns: Vec<Column>, schema: SchemaBuilder, table: &TableName) -> Result<Self> {
        let schema = with_fields(schema, &columns, &[]);
        let mut names = HashSet::new();
        if let Some(field) = schema.fields().iter().find(|field| !names.insert(field.name.as_str()))
        {
            return Err(Error::config(format!(
                "two columns of table {table} become the field {}: set \
                field.name.adjustment.mode=avro_unicode",
                field.name
            )));
        }
        Ok(Self { columns, schema, variants: Vec::new() })
    }

    /// The structs of some rows, which share a schema.
    fn read<const COUNT: usize>(
        &mut self,
        rows: [Option<&[Cell]>; COUNT],
    ) -> Result<[Value; COUNT]> {
        let mut texts = Vec::new();
        // Each column causes at most two more attempts.
        'attempt: loop {
            let mut structs = [const { None }; COUNT];
            for (row, values) in rows.iter().zip(&mut structs) {
                let Some(row) = row else { continue };
                *values = self.values(row, &mut texts)?;
                if values.is_none() {
                    continue 'attempt;
                }
            }
            let schema = self.schema_with(texts);
            return Ok(structs.map(|it| it.map_or(Value::Null, |values| structure(schema, values))));
        }
    }

    /// `None` if the row needs another schema. `texts` has the positions of the text columns.
    fn values(&mut self, row: &[Cell], texts: &mut Vec<usize>) -> Result<Option<Vec<Value>>> {
        let (mut values, mut is_changed) = (Vec::with_capacity(self.columns.len()), false);
        for (position, column) in self.columns.iter_mut().enumerate() {
            match column.read(row, texts.contains(&position))? {
                Read::Value(value) => values.push(value),
                Read::NewSchema => is_changed = true,
                Read::NeedsText => texts.push(position),
            }
        }
        if is_changed {
            self.schema = with_fields(self.schema.to_builder(), &self.columns, &[]);
            self.variants.clear();
        }
        Ok((values.len() == self.columns.len()).then_some(values))
    }

    fn schema_with(&mut self, texts: Vec<usize>) -> &Schema {
        if texts.is_empty() {
            return &self.schema;
        }
        let index = self.variants.iter().position(|it| it.0 == texts).unwrap_or_else(|| {
            let schema = with_fields(self.schema.to_builder(), &self.columns, &texts);
            self.variants.truncate(SCHEMAS_MAX - 1);
            self.variants.push((texts, schema));
            self.variants.len() - 1
        });
        &self.variants[index].1
    }

    fn is_changed(&self, old: &[Cell], new: &[Cell]) -> bool {
        self.columns.iter().any(|column| old.get(column.index) != new.get(column.index))
    }
}

fn with_fields(schema: SchemaBuilder, columns: &[Column], texts: &[usize]) -> Schema {
    let field = |(position, column): (usize, &Column)| column.field(texts.contains(&position));
    let kind = Type::Struct(columns.iter().enumerate().map(field).collect());
    SchemaBuilder { kind, ..schema }.build()
}
