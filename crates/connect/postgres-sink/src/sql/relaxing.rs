//! The statements that let a table follow the migrations of its source.
//!
//! Invariant: a statement that runs by itself only removes `NOT NULL`, or gives a column a type
//! that holds all its values. Any other change is advice in an error.

use connect_api::Error;
use connect_api::data::{Schema, Type, Value};
use connect_api::sink::SinkRecord;
use connect_postgres::DatabaseError;
use serde_json::value::RawValue;

use super::layout::{Column, Layout};
use super::mapping::{InsertMode, Mapping};
use super::table::Table;
use super::types::sql_type;

const NOT_NULL_VIOLATION: &str = "23502";
const UNIQUE_VIOLATION: &str = "23505";
const NO_MATCHING_CONSTRAINT: &str = "42P10";
/// The length header that the modifier of a `numeric` includes.
const MODIFIER_OFFSET: i32 = 4;

/// The parts of a column that `ALTER TABLE` can change.
#[derive(Default)]
pub(crate) struct Declaration {
    /// The name in `pg_type` without the underscore of an array. A domain has its base type's.
    pub(crate) type_name: String,
    /// The name in the server's messages.
    pub(crate) type_label: String,
    pub(crate) modifier: i32,
    /// Whether it is `NOT NULL` and outside the primary key.
    pub(crate) rejects_null: bool,
    pub(crate) has_default: bool,
    /// False for a domain, a view's column, and a generated column. The sink retypes none of them.
    pub(crate) is_plain: bool,
    /// Whether the sink has chosen the type. Such a column must hold every value exactly.
    pub(crate) is_created: bool,
}

impl Table {
    /// The statement after which the table holds every record of `layout`, if it needs one.
    pub(crate) fn relax_statement(&self, layout: &Layout<'_>, mapping: &Mapping) -> Option<String> {
        let widenings = layout.columns().filter_map(|column| {
            let declared = Some(&self.0.get(&column.name)?.declaration).filter(|it| it.is_plain)?;
            Some(retype(column, wider_type(declared, column)?))
        });
        alter(layout, self.null_relaxations(layout, mapping, "").chain(widenings))
    }

    /// The error for a row that the server has rejected, with the remedy if the table may be the
    /// cause. If every row would be rejected, it is not the record's error, so none is skipped.
    pub(crate) fn explain(
        &self,
        layout: &Layout<'_>,
        mapping: &Mapping,
        record: &SinkRecord,
        error: &DatabaseError,
    ) -> Error {
        let (code, message) = (error.code.as_deref().unwrap_or_default(), &error.message);
        match code {
            NOT_NULL_VIOLATION => {
                let Some(statement) =
                    alter(layout, self.null_relaxations(layout, mapping, message))
                else {
                    return Error::data(error.to_string());
                };
                let text = format!(
                    "{error}; if the source has changed, run `{statement}`{}",
                    relax_advice(mapping, true)
                );
                let is_written = layout.columns().any(|it| names_column(message, &it.name));
                if is_written { Error::data(text) } else { Error::failed(text) }
            }
            UNIQUE_VIOLATION if mapping.may_repeat_updates() => Error::data(format!(
                "{error}; a record that is repeated after a crash can collide with a later \
                     row. Drop the constraint until the sink has caught up, and set \
                     klamm.exactly.once=true to prevent repetitions"
            )),
            NO_MATCHING_CONSTRAINT => {
                let keys =
                    Vec::from_iter(layout.keys.iter().map(|key| key.name.as_str())).join(",");
                Error::failed(format!(
                    "{error}; give the table the primary key ({keys}): drop its former key, and \
                     run `ALTER TABLE {} ADD PRIMARY KEY ({keys})`",
                    layout.table
                ))
            }
            _ if code.starts_with("22") => self
                .explain_jsonb(layout, mapping, record, error)
                .unwrap_or_else(|| self.explain_type(layout, mapping, error)),
            _ => Error::data(error.to_string()),
        }
    }

    fn explain_type(&self, layout: &Layout<'_>, mapping: &Mapping, error: &DatabaseError) -> Error {
        let (mut is_widening, mut is_created) = (true, false);
        let retypings = layout.columns().filter_map(|column| {
            let declared = &self.0.get(&column.name)?.declaration;
            let wanted = sql_type(&column.schema);
            // `json` holds every value of `jsonb`.
            let is_meant = error.message.contains(&declared.type_label)
                && (&*declared.type_name, wanted) != ("json", "jsonb");
            let wider = wider_type(declared, column);
            let new =
                wider.or((declared.type_name != wanted).then_some(wanted)).filter(|_| is_meant)?;
            is_widening &= wider.is_some() && declared.is_plain;
            is_created |= wider.is_some() && declared.is_created;
            Some(retype(column, new))
        });
        let Some(statement) = alter(layout, retypings) else {
            return Error::data(error.to_string());
        };
        let setting = relax_advice(mapping, is_widening);
        let text = format!("{error}; if the source's type has changed, run `{statement}`{setting}");
        if is_created { Error::failed(text) } else { Error::data(text) }
    }

    /// The error for JSON that only the type `json` can hold, if the row has any.
    fn explain_jsonb(
        &self,
        layout: &Layout<'_>,
        mapping: &Mapping,
        record: &SinkRecord,
        error: &DatabaseError,
    ) -> Option<Error> {
        let columns = Vec::from_iter(layout.columns().filter(|column| {
            self.0.get(&column.name).is_some_and(|it| it.declaration.type_name == "jsonb")
                && needs_json(&column.value(record, mapping))
        }));
        let statement = alter(layout, columns.iter().map(|it| retype(it, "json")))?;
        let text = format!("{error}; jsonb cannot hold this JSON, so run `{statement}`");
        let is_created = columns.iter().any(|it| it.exact_type.is_some());
        Some(if is_created { Error::failed(text) } else { Error::data(text) })
    }

    /// For the columns that `layout` can leave null. A `message` of the server selects one.
    fn null_relaxations(
        &self,
        layout: &Layout<'_>,
        mapping: &Mapping,
        message: &str,
    ) -> impl Iterator<Item = String> + use<> {
        let inserts = !layout.is_delete() && mapping.insert_mode != InsertMode::Update;
        let strict = self.0.iter().filter(|(_, it)| it.declaration.rejects_null);
        let relaxed = strict.filter(|(name, existing)| {
            (message.is_empty() || names_column(message, name))
                && match layout.columns().find(|it| it.name == **name) {
                    Some(column) => column.schema.is_optional,
                    None => inserts && !existing.declaration.has_default,
                }
        });
        let mut actions =
            Vec::from_iter(relaxed.map(|(name, _)| format!("ALTER {name} DROP NOT NULL")));
        actions.sort_unstable();
        actions.into_iter()
    }
}

/// Whether a value has the character NUL, an unpaired surrogate or a huge number. The last two are
/// valid JSON that cannot be parsed into a tree.
fn needs_json(value: &Value) -> bool {
    if let Value::Array(items) = value {
        return items.iter().any(needs_json);
    }
    let text = value.to_string();
    text.contains(r"\u0000")
        || text.contains('\0')
        || serde_json::from_str::<Box<RawValue>>(&text).is_ok()
            && serde_json::from_str::<serde_json::Value>(&text).is_err()
}

/// The type to advise for a column that rounds the values of its field.
pub(super) fn exact_type(declared: &Declaration, column: &Column) -> &'static str {
    let wanted = Some(sql_type(&column.schema)).filter(|it| *it != declared.type_name);
    wider_type(declared, column).or(wanted).unwrap_or("text")
}

/// The error for a value that a column of the sink's own choice would round.
pub(super) fn rounding_error(table: &str, column: &Column, type_name: &str) -> Error {
    let (name, action) = (&column.name, retype(column, type_name));
    Error::failed(format!(
        "column {name} of table {table} would round a value; run `ALTER TABLE {table} {action}`, \
         or allow the rounding with `COMMENT ON COLUMN {table}.{name} IS NULL`"
    ))
}

const fn relax_advice(mapping: &Mapping, helps: bool) -> &'static str {
    if helps && !mapping.relaxes_columns { ", or set klamm.auto.relax=true" } else { "" }
}

/// The server's message quotes the column before the table, which may have the same name as another
/// column. Some translations use other quotation marks.
fn names_column(message: &str, quoted: &str) -> bool {
    let name = quoted.trim_matches('"').replace("\"\"", "\"");
    let is_mark = |it| matches!(it, '"' | '»' | '«');
    let after_mark = message.split_once(is_mark).map_or("", |(_, rest)| rest.trim_start());
    after_mark.strip_prefix(&name).is_some_and(|rest| rest.trim_start().starts_with(is_mark))
}

fn alter(layout: &Layout<'_>, actions: impl Iterator<Item = String>) -> Option<String> {
    let actions = Vec::from_iter(actions);
    (!actions.is_empty()).then(|| format!("ALTER TABLE {} {}", layout.table, actions.join(", ")))
}

fn retype(Column { name, column_type, .. }: &Column, type_name: &str) -> String {
    let new = format!("{type_name}{}", if column_type.is_array { "[]" } else { "" });
    format!("ALTER {name} TYPE {new} USING {name}::{new}")
}

/// A type for the values of both the column and its field, if the column's own is too narrow.
fn wider_type(declared: &Declaration, column: &Column) -> Option<&'static str> {
    let wanted = sql_type(&column.schema);
    match (declared.type_name.as_str(), wanted) {
        _ if column.column_type.is_array != matches!(column.schema.kind, Type::Array(_)) => None,
        ("int2", "int4" | "int8" | "float4")
        | ("int4", "int8")
        | ("int2" | "int4" | "float4", "float8")
        | ("int2" | "int4" | "int8" | "float4" | "float8", "numeric")
        | ("date", "timestamp") => Some(wanted),
        ("int4", "float4") => Some("float8"),
        ("int8", "float4" | "float8") => Some("numeric"),
        ("numeric", "numeric") if !holds(declared.modifier, &column.schema) => Some(wanted),
        _ => None,
    }
}

/// Whether a `numeric` with this modifier holds every decimal of a schema.
fn holds(modifier: i32, schema: &Schema) -> bool {
    if let Type::Array(items) = &schema.kind {
        return holds(modifier, items);
    }
    let number = |name| schema.parameter_value(name)?.parse::<i32>().ok();
    let (precision, scale) =
        ((modifier - MODIFIER_OFFSET) >> 16, (modifier - MODIFIER_OFFSET) & 0x7ff);
    let field = number("connect.decimal.precision").zip(number("scale"));
    modifier < 0
        || field.is_some_and(|(digits, fraction)| {
            fraction <= scale && digits.saturating_sub(fraction) <= precision - scale
        })
}
