//! Debezium's encodings of values that Connect has no type for.

use connect_api::data::logical::{decimal_from_bytes, decimal_text};
use connect_api::data::{Schema, Value};

use super::types::Family;

/// Bounds the padding of a bit string. Debezium declares 2^31 - 1 bits for an unlimited `varbit`.
const PADDED_BITS_MAX: usize = 1 << 16;
const LITTLE_ENDIAN: u8 = 0x01;

pub(super) fn variable_scale_decimal(value: &Value) -> Option<String> {
    let scale = value.get("scale")?.as_i64()?.try_into().ok()?;
    Some(decimal_text(&decimal_from_bytes(value.get("value")?.as_bytes()?, scale)))
}

/// The text of a value of an unknown type, which arrives as bytes. None for bytes that are a value.
pub(super) fn unknown_text(bytes: &[u8], column: Family) -> Option<&str> {
    let is_hex = |digits: &[u8]| digits.iter().all(u8::is_ascii_hexdigit);
    let is_text = match column {
        Family::Bytes | Family::Text => false,
        Family::BytesDomain => bytes.strip_prefix(b"\\x").is_some_and(is_hex),
        _ => !bytes.contains(&0),
    };
    str::from_utf8(is_text.then_some(bytes)?).ok()
}

pub(super) fn point(value: &Value) -> Option<String> {
    Some(format!("({:?},{:?})", value.get("x")?.as_f64()?, value.get("y")?.as_f64()?))
}

/// The built-in geometric type of a value. Four of them share a schema with PostGIS's `geometry`.
pub(super) fn shape_type(schema: &Schema, value: &Value) -> Option<&'static str> {
    match schema.name.as_deref()?.strip_prefix("io.debezium.data.geometry.")? {
        "Circle" => Some("circle"),
        "Line" => Some("line"),
        _ => {
            let name = value.get("extensions")?.get("type")?.as_str()?;
            ["box", "lseg", "path", "polygon"].into_iter().find(|it| *it == name)
        }
    }
}

/// A circle, a line, or a figure in little-endian WKB whose extensions name its PostgreSQL type.
pub(super) fn shape(value: &Value) -> Option<String> {
    let number = |name| value.get(name)?.as_f64();
    if let Some(center) = value.get("center") {
        return Some(format!("<{},{:?}>", point(center)?, number("radius")?));
    }
    if let Some(a) = number("a") {
        return Some(format!("{{{a:?},{:?},{:?}}}", number("b")?, number("c")?));
    }
    let Value::Map(extensions) = value.get("extensions")? else { return None };
    let extension = |name| extensions.iter().find(|it| it.0.as_str() == Some(name))?.1.as_str();
    let (kind, wkb) = (extension("type")?, value.get("wkb")?.as_bytes()?);
    let is_ring = matches!(kind, "box" | "polygon");
    // The header has the type and the number of points, and for a polygon also that of rings.
    let coordinates = wkb.strip_prefix(&[LITTLE_ENDIAN])?.get(if is_ring { 12 } else { 8 }..)?;
    let numbers =
        Vec::from_iter(coordinates.as_chunks().0.iter().map(|it| f64::from_le_bytes(*it)));
    let mut points =
        Vec::from_iter(numbers.as_chunks().0.iter().map(|[x, y]| format!("({x:?},{y:?})")));
    // A ring repeats its first point.
    points.pop_if(|_| is_ring);
    Some(match kind {
        "box" => format!("{},{}", points.first()?, points.get(2)?),
        _ if is_ring || extension("closed") == Some("true") => format!("({})", points.join(",")),
        _ => format!("[{}]", points.join(",")),
    })
}

/// `bytes` is a little-endian number, so leading zeros are restored from the declared `length`.
pub(super) fn bits(bytes: &[u8], length: Option<usize>) -> String {
    let is_set = |index: usize| bytes.get(index / 8).is_some_and(|it| (it >> (index % 8)) & 1 == 1);
    let significant = (0..bytes.len() * 8).rposition(is_set).map_or(0, |index| index + 1);
    let length = length.filter(|it| *it <= PADDED_BITS_MAX).unwrap_or(0).max(significant);
    (0..length).rev().map(|index| if is_set(index) { '1' } else { '0' }).collect()
}
