//! Debezium's placeholder for a large value that an update did not change.
//!
//! Invariant: the placeholder is never stored. A value that the target lacks is an error, because
//! the placeholder, a null or a number would look real. After a change of the key, the value is
//! not copied from the old row, because a replay could find another row under that key.

use connect_api::data::Value;
use connect_api::data::logical::decimal_to_bytes;
use java::calendar::MS_PER_DAY;

use super::types::FieldType;

/// The error for a row that the table lacks.
pub(crate) const MISSING_VALUE: &str = "the record has only a placeholder for a value that the \
    target lacks; copy the row from the source table, and set REPLICA IDENTITY FULL on that table \
    unless it has a generated column. If the source has deleted the row since, insert any row \
    with its key";
/// The form of the default placeholder in a `uuid[]`: its name-based UUID.
const UUID_PLACEHOLDER: &str = "b68a35a7-17ad-35b3-af2a-ae46edb4545a";

/// Whether `value` is `placeholder` in the form for its type.
pub(super) fn is_placeholder(value: &Value, placeholder: &str) -> bool {
    match value {
        _ if placeholder.is_empty() => false,
        Value::String(text) => {
            let entry = text.strip_prefix("{\"").and_then(|rest| rest.strip_prefix(placeholder));
            let entry_value = entry.and_then(|it| it.strip_prefix("\":\"")?.strip_suffix("\"}"));
            entry_value.unwrap_or(text) == placeholder
        }
        Value::Bytes(bytes) => bytes == placeholder.as_bytes(),
        // The length is compared first, which needs no allocation.
        Value::Decimal(decimal) => {
            decimal.as_bigint_and_scale().0.bits() / 8 + 1 == placeholder.len() as u64
                && decimal_to_bytes(decimal) == placeholder.as_bytes()
        }
        Value::Struct(fields) => {
            let field = match FieldType::of(fields.schema()) {
                FieldType::VariableScaleDecimal => value.get("value"),
                FieldType::Geometry => value.get("wkb"),
                _ => None,
            };
            field.is_some_and(|bytes| is_placeholder(bytes, placeholder))
        }
        Value::Array(items) => match items.as_slice() {
            [item] => item.as_str() == Some(UUID_PLACEHOLDER) || is_placeholder(item, placeholder),
            [Value::Boolean(_), ..] => {
                let bits =
                    |byte: u8| (0..8).rev().map(move |at| Value::Boolean((byte >> at) & 1 == 1));
                items.iter().cloned().eq(placeholder.bytes().flat_map(bits))
            }
            _ => items.iter().map(number).eq(placeholder.bytes().map(|it| Some(it.into()))),
        },
        Value::Map(entries) => {
            matches!(entries.as_slice(), [(key, _)] if is_placeholder(key, placeholder))
        }
        _ => false,
    }
}

/// An expression for the value of `column` in the row with `condition`. It fails without that row.
pub(super) fn current_value(table: &str, column: &str, condition: &str) -> String {
    let row = format!("FROM {table}{condition}");
    // SQL cannot raise an error. The subquery defers this failing cast until it is reached.
    format!(
        "CASE WHEN EXISTS(SELECT {row}) THEN (SELECT {column} {row}) \
         WHEN (SELECT '{MISSING_VALUE}')::bool THEN NULL END"
    )
}

/// The byte that an element of an array can stand for.
fn number(item: &Value) -> Option<f64> {
    match item {
        Value::Date(ms) if ms % MS_PER_DAY == 0 => Some((ms / MS_PER_DAY) as f64),
        Value::Date(ms) => Some(*ms as f64),
        _ => item.as_f64().or_else(|| Some(item.as_i64()? as f64)),
    }
}

#[cfg(test)]
mod tests {
    use connect_api::data::logical::decimal_from_bytes;

    use super::*;

    #[test]
    fn decimals_times_and_booleans_have_placeholders() {
        let times = |unit| Value::Array(vec![Value::Date(0x61 * unit), Value::Date(0x62 * unit)]);
        let bits = Value::Array("0110000101100010".chars().map(|it| (it == '1').into()).collect());
        for value in [decimal_from_bytes(b"ab", 2).into(), times(1), times(MS_PER_DAY), bits] {
            assert!(is_placeholder(&value, "ab") && !is_placeholder(&value, "ac"), "{value}");
        }
    }
}
