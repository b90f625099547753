//! One field of a table's key or value.
//!
//! Debezium's schemas cannot hold some values, such as a `numeric` NaN or the months of an
//! interval. In a record with such a value, the field is a string instead. Other records keep their
//! schema.
//!
//! Invariant: no value passes a rule that hides it. A masked or hashed column of any type becomes a
//! string. Where a rule cannot be applied, the task fails before it sends the value.

use connect_api::data::{Field, Schema, SchemaBuilder, Type, Value};
use connect_api::drops;
use connect_api::{Error, Result};
use tracing::warn;

use super::table::TableDefinition;
use crate::config::{ConversionFailure, Mask, Settings, TableName};
use crate::types::{Codec, SourceType};
use crate::wire::Cell;

#[derive(Debug, Clone)]
pub(crate) struct ColumnDefinition {
    pub(crate) name: String,
    pub(crate) source: SourceType,
    pub(crate) is_required: bool,
    /// The default as an SQL expression.
    pub(crate) default: Option<String>,
}

pub(super) struct Column {
    /// The position in the table's rows.
    pub(super) index: usize,
    /// `schema.table.column`
    pub(super) qualified_name: String,
    field_name: String,
    usual: Form,
    /// For the values that the usual form would change.
    text: Form,
    /// The mask and the declared length.
    mask: Option<(Mask, usize)>,
    /// The length of `column.truncate.to.N.chars` for a column that cannot be truncated.
    length_max: Option<usize>,
    on_failure: ConversionFailure,
    /// Whether the configuration asks for the usual form even if a part of a value is lost.
    accepts_loss: bool,
    has_reported_loss: bool,
}

/// A schema for the column, with its substitutes.
struct Form {
    codec: Codec,
    absent: Value,
    unavailable: Option<Value>,
}

/// The outcome of [`Column::read`].
pub(super) enum Read {
    Value(Value),
    /// The schema had to become optional first. That happens for a row older than a `NOT NULL`
    /// constraint, and is better than an invented value.
    NewSchema,
    NeedsText,
}

impl Form {
    fn new(codec: Codec, settings: &Settings) -> Self {
        let unavailable = codec.unavailable_value(&settings.placeholder);
        Self { absent: codec.absent_value(), unavailable, codec }
    }

    fn change(&mut self, change: impl FnOnce(Codec) -> Codec) {
        self.codec = change(self.codec.clone());
        self.absent = self.codec.absent_value();
    }
}

impl ColumnDefinition {
    /// The type's name in JDBC.
    fn type_name(&self) -> String {
        let is_serial = self.default.as_ref().is_some_and(|it| it.starts_with("nextval("));
        let name = match self.source.name.as_str() {
            "int2" if is_serial => "smallserial",
            "int4" if is_serial => "serial",
            "int8" if is_serial => "bigserial",
            name => name,
        };
        name.to_uppercase()
    }

    fn annotate(&self, schema: SchemaBuilder) -> SchemaBuilder {
        let (length, scale) = self.source.length_and_scale();
        schema
            .parameter("__debezium.source.column.type", self.type_name())
            .parameter("__debezium.source.column.length", length.to_string())
            .parameter("__debezium.source.column.scale", scale.to_string())
            .parameter("__debezium.source.column.name", self.name.as_str())
    }
}

impl Column {
    pub(super) fn of_key(
        table: &TableDefinition,
        index: usize,
        settings: &Settings,
    ) -> Result<Self> {
        let definition = &table.columns[index];
        let name = format!("{}.{}", table.name, definition.name);
        let mask = table.mask(&definition.name, settings)?;
        if let Some(Mask::Replace(_)) = mask {
            return Err(Error::config(format!(
                "a mask on the key column {name} would give all rows the same key: list the column \
                in column.mask.hash.v2.SHA-256.with.salt.SALT instead, or set message.key.columns \
                to other columns"
            )));
        }
        let Some(mut column) = Self::masked(&table.name, index, definition, mask, true, settings)
        else {
            return Err(Error::config(format!(
                "key column {name} has an unknown type: set include.unknown.datatypes=true"
            )));
        };
        if let Some(Mask::Truncate(length)) = mask {
            column.length_max = Some(*length);
        }
        Ok(column)
    }

    /// A field of the value, or `None` if the column is omitted.
    pub(super) fn of_value(
        table: &TableDefinition,
        index: usize,
        is_in_key: bool,
        settings: &Settings,
    ) -> Result<Option<Self>> {
        let definition = &table.columns[index];
        if !table.includes(&definition.name, settings)? {
            return Ok(None);
        }
        let (mask, table) = (table.mask(&definition.name, settings)?, &table.name);
        let name = format!("{table}.{}", definition.name);
        let Some(mut column) = Self::masked(table, index, definition, mask, is_in_key, settings)
        else {
            drops::count("omitted-column", 1);
            let kind = &definition.source.name;
            warn!("column {name} of type {kind} is omitted: set include.unknown.datatypes=true");
            return Ok(None);
        };
        if let Some(default) = definition.default.as_ref().filter(|_| definition.is_required) {
            column.usual.change(|codec| codec.with_any_default(default));
        }
        if let Some(mask @ Mask::Truncate(length)) = mask {
            let schema = &column.usual.codec.schema;
            let is_decimal = schema.name.as_deref() == Some(Schema::DECIMAL);
            if matches!(schema.kind, Type::String | Type::Bytes) && !is_decimal {
                column.set_mask(mask, usize::MAX);
            } else {
                column.length_max = Some(*length);
            }
        }
        if settings.propagated_columns.matches(&name)?
            || settings.propagated_types.matches(&format!("{table}.{}", definition.type_name()))?
        {
            column.change_forms(|codec| codec.map_schema(|schema| definition.annotate(schema)));
        }
        Ok(Some(column))
    }

    /// Applies a mask or a hash, but no truncation. The hash of a key keeps its full length,
    /// because shorter hashes would merge rows.
    fn masked(
        table: &TableName,
        index: usize,
        definition: &ColumnDefinition,
        mask: Option<&Mask>,
        is_in_key: bool,
        settings: &Settings,
    ) -> Option<Self> {
        let mut column = Self::new(table, index, definition, settings)?;
        let Some(mask @ (Mask::Replace(_) | Mask::Hash { .. })) = mask else { return Some(column) };
        let mut length = definition.source.length_and_scale().0 as usize;
        if is_in_key || column.usual.codec.schema.kind != Type::String {
            let source = SourceType::new("text", -1);
            let text = ColumnDefinition { source, default: None, ..definition.clone() };
            (column, length) = (Self::new(table, index, &text, settings)?, usize::MAX);
        }
        column.set_mask(mask, length);
        Some(column)
    }

    /// A field without masks and annotations. `None` for an unknown type.
    fn new(
        table: &TableName,
        index: usize,
        definition: &ColumnDefinition,
        settings: &Settings,
    ) -> Option<Self> {
        let ColumnDefinition { name, source, is_required, default } = definition;
        let modes = &settings.modes;
        let text = Codec::text(source);
        let (codec, is_required) = match Codec::new(source, modes) {
            Some(codec) => (codec, *is_required),
            // Debezium omits the column, and a registry accepts a new field only if it is optional.
            None if modes.includes_unknown.is_none() => (text.clone(), false),
            None => return None,
        };
        let text = text.map_schema(|schema| SchemaBuilder { is_optional: !is_required, ..schema });
        let default = default.as_ref().and_then(|it| codec.default_value(source, it));
        let codec = codec.map_schema(|schema| SchemaBuilder {
            is_optional: !is_required,
            ..schema.default_value(default)
        });
        Some(Self {
            index,
            qualified_name: format!("{table}.{name}"),
            field_name: settings.naming.field(name),
            mask: None,
            length_max: None,
            usual: Form::new(codec, settings),
            text: Form::new(text, settings),
            on_failure: settings.conversion_failure,
            accepts_loss: modes.approximates_months && source.base_name == "interval"
                || matches!(
                    settings.conversion_failure,
                    ConversionFailure::Warn | ConversionFailure::Skip
                ),
            has_reported_loss: false,
        })
    }

    fn set_mask(&mut self, mask: &Mask, length: usize) {
        self.change_forms(|codec| codec.map_schema(|schema| mask.annotate(schema)));
        self.mask = Some((mask.clone(), length));
    }

    fn change_forms(&mut self, change: impl Fn(Codec) -> Codec) {
        self.usual.change(&change);
        self.text.change(&change);
    }

    pub(super) fn read(&mut self, row: &[Cell], is_text: bool) -> Result<Read> {
        let Form { codec, absent, unavailable } = if is_text { &self.text } else { &self.usual };
        let converted = match (row.get(self.index), unavailable) {
            (Some(Cell::Text(text)), _) => {
                if let Some(length) = self.length_max.filter(|it| text.chars().nth(*it).is_some()) {
                    return Err(Error::config(format!(
                        "column {} has a value that column.truncate.to.{length}.chars would cut, \
                        but it is in the key or is not a string: hash the column instead, or \
                        remove it from that rule",
                        self.qualified_name
                    )));
                }
                if let Some(loss) = codec.loss(text) {
                    if !self.accepts_loss {
                        return Ok(Read::NeedsText);
                    }
                    drops::count("inexact-value", 1);
                    if !std::mem::replace(&mut self.has_reported_loss, true) {
                        warn!("column {} has values whose {loss} not sent", self.qualified_name);
                    }
                }
                codec.parse(text)
            }
            (Some(Cell::Null), _) => Some(Value::Null),
            (Some(Cell::Absent), _) => Some(codec.substitute(absent)),
            // Not masked, so that consumers recognize it.
            (Some(Cell::Unchanged), Some(placeholder)) => {
                return Ok(Read::Value(codec.substitute(placeholder)));
            }
            (Some(Cell::Unchanged), None) => {
                return Err(Error::config(format!(
                    "column {} has an unchanged TOAST value, and a number cannot hold the \
                    placeholder: change decimal.handling.mode, or exclude the column",
                    self.qualified_name
                )));
            }
            (None, _) => {
                return Err(Error::failed(format!("a row lacks column {}", self.qualified_name)));
            }
        };
        let mut value = match converted {
            Some(value) => value,
            None if self.on_failure == ConversionFailure::Text && !is_text => {
                return Ok(Read::NeedsText);
            }
            None => self.handle_failure()?,
        };
        if let Some((mask, length)) = &self.mask {
            value = mask.apply(value, *length);
        }
        if self.form(is_text).codec.accepts(&value) {
            return Ok(Read::Value(value));
        }
        warn!("column {} contains null, so its schema becomes optional", self.qualified_name);
        self.change_forms(Codec::nullable);
        Ok(Read::NewSchema)
    }

    fn handle_failure(&mut self) -> Result<Value> {
        if self.on_failure != ConversionFailure::Skip {
            let message = format!(
                "column {} has a value that its schema cannot represent, such as NaN or a nested \
                array (event.converting.failure.handling.mode)",
                self.qualified_name
            );
            if self.on_failure != ConversionFailure::Warn {
                return Err(Error::failed(message));
            }
            warn!("{message}: such values are sent as null");
            self.on_failure = ConversionFailure::Skip;
        }
        drops::count("unconvertible-value", 1);
        Ok(Value::Null)
    }

    pub(super) fn field(&self, is_text: bool) -> Field {
        Field::new(self.field_name.as_str(), self.form(is_text).codec.schema.clone())
    }

    pub(super) fn shows_placeholder(&self) -> bool {
        self.usual.codec.shows_placeholder()
    }

    const fn form(&self, is_text: bool) -> &Form {
        if is_text { &self.text } else { &self.usual }
    }
}
