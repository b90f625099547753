//! The table and the columns for all records with the same topic and schemas.

use std::borrow::Cow;
use std::collections::HashSet;

use connect_api::data::{EXTRA_FIELD, Schema, SchemaAndValue, Type, Value, is_extra_field};
use connect_api::sink::SinkRecord;
use connect_api::{Error, Record, Result};

use super::debezium;
use super::literal::Conversion;
use super::mapping::{KeyMode, Mapping};
use super::truncation::is_truncation;
use super::types::{ColumnType, FieldType};

/// The column for [`EXTRA_FIELD`], which only some records of a topic have.
pub(super) const EXTRA_COLUMN: &str = "\"_klamm_extra\"";

pub(crate) struct Layout<'a> {
    /// The record that the layout was derived from.
    sample: &'a Record,
    /// The quoted name.
    pub(crate) table: String,
    pub(super) keys: Vec<Column>,
    /// The columns outside the primary key.
    pub(super) values: Vec<Column>,
    pub(super) omits_extra_values: bool,
}

pub(super) struct Column {
    /// The quoted name.
    pub(super) name: String,
    pub(super) schema: Schema,
    pub(super) column_type: ColumnType,
    /// Whether the column is `GENERATED ALWAYS AS IDENTITY`, which no update may set.
    pub(super) is_identity: bool,
    /// If the sink has created the column, the type to advise when a value would be rounded. A
    /// column that the user has declared may round.
    pub(super) exact_type: Option<&'static str>,
    /// The type for a new column, if the schema does not decide it.
    pub(super) new_type: Option<&'static str>,
    pub(super) field_type: FieldType,
    source: Source,
}

#[derive(Clone, Copy)]
enum Source {
    Null,
    Topic,
    Partition,
    Offset,
    Key,
    KeyField(usize),
    ValueField(usize),
}

impl<'a> Layout<'a> {
    /// # Errors
    /// When the record cannot be a row of any table, or a name is invalid.
    pub(crate) fn new(mapping: &Mapping, record: &'a Record) -> Result<Self> {
        let table = mapping.names.table(&mapping.table_format, &record.topic)?;
        if record.value.value.is_null() && !mapping.deletes {
            return Err(Error::data("the record is a tombstone, and delete.enabled is false"));
        }
        if is_truncation(record) {
            let (keys, values) = (Vec::new(), Vec::new());
            return Ok(Self { sample: record, table, keys, values, omits_extra_values: false });
        }
        let fields = match record.value.value {
            Value::Null => &[],
            _ => struct_schema(&record.value, "value")?.fields(),
        };
        let (keys, mut values) = (key_columns(mapping, record)?, Vec::new());
        for (index, field) in fields.iter().enumerate() {
            let selected = &mapping.value_fields;
            if selected.is_empty() || selected.iter().any(|name| **name == *field.name) {
                let source = Source::ValueField(index);
                let column = Column::new(mapping, &field.name, &field.schema, source)?;
                let sample = record.value.value.as_struct().map(|it| &it.values()[index]);
                let new_type = sample.and_then(|it| debezium::shape_type(&field.schema, it));
                values.push(Column { new_type, ..column });
            }
        }
        values.retain(|column| keys.iter().all(|key| key.name != column.name));
        let layout = Self { sample: record, table, keys, values, omits_extra_values: false };
        let mut names = HashSet::new();
        if let Some(column) = layout.columns().find(|column| !names.insert(&column.name)) {
            return Err(Error::data(format!("two fields map to column {}", column.name)));
        }
        if names.is_empty() {
            return Err(Error::data("the record has no field to write; check fields.whitelist"));
        }
        Ok(layout)
    }

    /// A record without extra values clears those of its row. A table without that column takes
    /// the record without them, unless the sink may add the column.
    pub(super) fn fit_extra_column(&mut self, has_column: bool, mapping: &Mapping) {
        match self.values.iter().position(|it| it.name == EXTRA_COLUMN) {
            Some(index)
                if !has_column && (!mapping.adds_columns || self.values[index].is_added()) =>
            {
                self.omits_extra_values = !self.values.remove(index).is_added();
            }
            None if has_column && !self.is_delete() && mapping.value_fields.is_empty() => {
                let schema = Schema::optional(Type::String);
                self.values.extend(Column::new(mapping, EXTRA_FIELD, &schema, Source::Null));
            }
            _ => {}
        }
    }

    /// The geometric columns whose type the sample does not show, because its value is null.
    fn unknown_shapes(&self) -> impl Iterator<Item = usize> {
        let is_unknown =
            |column: &Column| match (column.source, self.sample.value.value.as_struct()) {
                (Source::ValueField(index), Some(fields)) => {
                    column.schema.field("extensions").is_some()
                        && column.field_type == FieldType::Geometry
                        && fields.values()[index].is_null()
                }
                _ => false,
            };
        (0..self.values.len()).filter(move |index| is_unknown(&self.values[*index]))
    }

    pub(crate) fn has_unknown_shapes(&self) -> bool {
        self.unknown_shapes().next().is_some()
    }

    /// Without PostGIS, only text holds each of the types that share Debezium's `Geometry`.
    pub(crate) fn create_unknown_shapes_as_text(&mut self) {
        for index in Vec::from_iter(self.unknown_shapes()) {
            self.values[index].new_type = Some("text");
        }
    }

    pub(crate) fn omit_extra_values(&mut self) {
        self.values.retain(|it| it.name != EXTRA_COLUMN);
        self.omits_extra_values = true;
    }

    pub(super) fn has_extra_column(&self) -> bool {
        self.values.last().is_some_and(|it| it.name == EXTRA_COLUMN)
    }

    pub(super) fn is_for(&self, record: &Record) -> bool {
        let is_alike =
            |one: &SchemaAndValue, other: &SchemaAndValue| match (&one.value, &other.value) {
                (Value::Struct(one), Value::Struct(other)) => one.schema() == other.schema(),
                (Value::Struct(_), _) | (_, Value::Struct(_)) => false,
                _ => one.value.is_null() == other.value.is_null() && one.schema == other.schema,
            };
        self.sample.topic == record.topic
            && is_alike(&self.sample.value, &record.value)
            && is_alike(&self.sample.key, &record.key)
            && is_truncation(self.sample) == is_truncation(record)
    }

    pub(crate) const fn is_delete(&self) -> bool {
        self.sample.value.value.is_null()
    }

    pub(super) fn columns(&self) -> impl Iterator<Item = &Column> {
        self.keys.iter().chain(&self.values)
    }
}

impl Column {
    fn new(mapping: &Mapping, name: &str, schema: &Schema, source: Source) -> Result<Self> {
        Ok(Self {
            name: mapping.names.column(name)?,
            schema: schema.clone(),
            column_type: ColumnType::default(),
            is_identity: false,
            exact_type: None,
            new_type: None,
            field_type: FieldType::of(schema),
            source,
        })
    }

    const fn is_added(&self) -> bool {
        matches!(self.source, Source::Null)
    }

    /// `record` must be one that the column's layout is for.
    pub(super) fn value<'a>(&'a self, record: &'a SinkRecord, mapping: &Mapping) -> Cow<'a, Value> {
        let SinkRecord { record, origin } = record;
        let field = |data: &'a SchemaAndValue, index: usize| {
            &data.value.as_struct().expect("the layout is for this struct").values()[index]
        };
        let value = match self.source {
            Source::Null => return Cow::Owned(Value::Null),
            Source::Topic => return Cow::Owned((*origin.topic).into()),
            Source::Partition => return Cow::Owned(origin.partition.into()),
            Source::Offset => return Cow::Owned(origin.offset.into()),
            Source::Key => &record.key.value,
            Source::KeyField(index) => field(&record.key, index),
            Source::ValueField(index) => field(&record.value, index),
        };
        // `jsonb` refuses the character NUL, so an extra value shows its escape sequence as text.
        if let Value::String(json) = value
            && self.name == EXTRA_COLUMN
        {
            let parts = json.split(r"\\").map(|part| part.replace(r"\u0000", r"\\u0000"));
            return Cow::Owned(Vec::from_iter(parts).join(r"\\").into());
        }
        Cow::Borrowed(mapping.literals.nulls.resolve(&self.schema, value))
    }

    pub(super) const fn conversion(&self) -> Conversion<'_> {
        Conversion { schema: &self.schema, field: self.field_type, column: self.column_type }
    }
}

fn key_columns(mapping: &Mapping, record: &Record) -> Result<Vec<Column>> {
    match (mapping.key_mode, &record.key.value, &record.key.schema) {
        (KeyMode::None, ..) => Ok(Vec::new()),
        (KeyMode::Kafka, ..) => {
            let sources = [Source::Topic, Source::Partition, Source::Offset];
            let schemas = [Type::String, Type::Int32, Type::Int64].map(Schema::required);
            let parts = mapping.key_fields.iter().zip(&schemas).zip(sources);
            parts
                .map(|((name, schema), source)| Column::new(mapping, name, schema, source))
                .collect()
        }
        (KeyMode::RecordValue, ..) => {
            key_fields(mapping, &record.value, "value", Source::ValueField)
        }
        (KeyMode::RecordKey, Value::Null, _) => Err(null_key_error(record)),
        (KeyMode::RecordKey, Value::Struct(_), _) | (KeyMode::RecordKey, _, None) => {
            key_fields(mapping, &record.key, "key", Source::KeyField)
        }
        (KeyMode::RecordKey, _, Some(schema)) => match mapping.key_fields.as_slice() {
            [name] => Ok(vec![Column::new(mapping, name, schema, Source::Key)?]),
            _ => Err(Error::data("the key is not a struct, so pk.fields must name one column")),
        },
    }
}

fn null_key_error(record: &Record) -> Error {
    let fields = record.value.value.as_struct().into_iter().flat_map(|fields| fields.iter());
    let nulls = fields.filter(|(_, value)| value.is_null()).map(|(field, _)| field.name.as_str());
    Error::data(format!(
        "the key is null, and pk.mode is record_key. The source table has no key, or its unique \
         index has one of the null fields {:?}; remove its topic from this sink. To copy the \
         table, give it a primary key, delete its topic and its copy, and take a snapshot",
        Vec::from_iter(nulls)
    ))
}

fn key_fields(
    mapping: &Mapping,
    data: &SchemaAndValue,
    part: &str,
    source: fn(usize) -> Source,
) -> Result<Vec<Column>> {
    let schema = struct_schema(data, part)?;
    let fields = schema.fields();
    let column = |at: usize| Column::new(mapping, &fields[at].name, &fields[at].schema, source(at));
    if fields.is_empty() {
        return Err(Error::data(format!("the {part} has no field for the primary key")));
    }
    if mapping.key_fields.is_empty() {
        return (0..fields.len())
            .filter(|at| !is_extra_field(&fields[*at].name))
            .map(column)
            .collect();
    }
    let missing = |name| Error::data(format!("the {part} lacks the field {name:?} of pk.fields"));
    let names = mapping.key_fields.iter();
    names.map(|name| column(schema.field_index(name).ok_or_else(|| missing(name))?)).collect()
}

fn struct_schema<'a>(data: &'a SchemaAndValue, part: &str) -> Result<&'a Schema> {
    data.value.as_struct().map(|fields| fields.schema()).ok_or_else(|| {
        Error::data(format!(
            "the {part} is not a struct with a schema; with JsonConverter, set \
             {part}.converter.schemas.enable=true and send the schema"
        ))
    })
}
