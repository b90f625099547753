//! Finds the values that only [`EXTRA_FIELD`] has, and that a row without that field would lose.

use connect_api::data::{EXTRA_FIELD, Value, is_extra_field};
use connect_api::sink::SinkRecord;
use connect_api::{Error, Result};

use super::layout::{Column, Layout};
use super::mapping::Mapping;
use super::table::Table;

/// Fails if the row would have an inexact key, or a null in place of a value. A column that rounds
/// and a property without a column are the choice of the table's owner.
pub(super) fn check(layout: &Layout<'_>, record: &SinkRecord, mapping: &Mapping) -> Result<()> {
    let is_inexact = |value: &Value| !matches!(value, Value::PreciseDate(..));
    if let Some(field) = find(&record.record.key.value, &layout.keys, mapping, is_inexact) {
        return Err(Error::data(format!(
            "the key's field {field} has a value that its type cannot hold, so the key could equal \
             another; give that field the type string"
        )));
    }
    if layout.omits_extra_values
        && let Some(field) =
            find(&record.record.value.value, &layout.values, mapping, Value::is_null)
    {
        return Err(Error::failed(format!(
            "the field {field} has a value that only the column {EXTRA_FIELD} can hold; run `{}`, \
             or omit the field with fields.whitelist",
            Table::extra_column_statement(layout)
        )));
    }
    Ok(())
}

/// The first field among `columns` that has an extra value, and a regular value that `is_lost`.
fn find(
    data: &Value,
    columns: &[Column],
    mapping: &Mapping,
    is_lost: impl Fn(&Value) -> bool,
) -> Option<String> {
    let fields = data.as_struct()?;
    let is_extended = is_extra_field(&fields.schema().fields().last()?.name);
    let extra = fields.values().last().filter(|_| is_extended)?;
    let extra: serde_json::Map<_, _> = serde_json::from_str(extra.as_str()?).ok()?;
    extra.keys().find_map(|pointer| {
        let steps = pointer.split('/').skip(1).map(|it| it.replace("~1", "/").replace("~0", "~"));
        let field = steps.clone().next()?;
        let value = { steps }.try_fold(data, |value, step| match value {
            Value::Array(items) => items.get(step.parse::<usize>().ok()?),
            _ => value.get(&step),
        })?;
        let name = mapping.names.column(&field).ok()?;
        (is_lost(value) && columns.iter().any(|column| column.name == name)).then_some(field)
    })
}
