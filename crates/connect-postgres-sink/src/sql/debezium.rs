//! Debezium's encodings of values that Connect has no type for.

use connect_api::data::Value;
use connect_api::data::logical::{decimal_from_bytes, decimal_text};

/// Bounds the padding of a bit string. Debezium declares 2^31 - 1 bits for an unlimited `varbit`.
const PADDED_BITS_MAX: usize = 1 << 16;

pub(super) fn variable_scale_decimal(value: &Value) -> Option<String> {
    let scale = value.get("scale")?.as_i64()?.try_into().ok()?;
    Some(decimal_text(&decimal_from_bytes(value.get("value")?.as_bytes()?, scale)))
}

pub(super) fn point(value: &Value) -> Option<String> {
    Some(format!("({:?},{:?})", value.get("x")?.as_f64()?, value.get("y")?.as_f64()?))
}

/// `bytes` is a little-endian number, so leading zeros are restored from the declared `length`.
pub(super) fn bits(bytes: &[u8], length: Option<usize>) -> String {
    let is_set = |index: usize| bytes.get(index / 8).is_some_and(|it| (it >> (index % 8)) & 1 == 1);
    let significant = (0..bytes.len() * 8).rposition(is_set).map_or(0, |index| index + 1);
    let length = length.filter(|it| *it <= PADDED_BITS_MAX).unwrap_or(0).max(significant);
    (0..length).rev().map(|index| if is_set(index) { '1' } else { '0' }).collect()
}
