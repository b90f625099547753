//! Inference of a value and its schema from text.
//!
//! Kafka's rules lose data: `00501` is the number 501, text after the first value is ignored, and
//! escapes stay in quoted strings. [`parse_exactly`] keeps such text as a string.

use connect_api::data::logical::is_exact_double;
use connect_api::data::{LogicalType, Schema, SchemaAndValue, Text, Type, Value};

use super::tokens::Tokens;
use super::{DATE, TIME, TIMESTAMP, inferred, to_text};
use crate::number;

/// Collections that are nested deeper remain text.
const DEPTH_MAX: usize = 200;

/// As `Values.parseString`. Text that is no other value is a string.
pub(crate) fn parse(text: &Text) -> SchemaAndValue {
    let tokens = Tokens(text);
    keyword(text)
        .or_else(|| collection(&mut { tokens }, 0))
        .or_else(|| scalar(&mut { tokens }))
        .unwrap_or_else(|| string(text.clone()))
}

/// As [`parse`], but the text stays a string unless the value would be written as the same tokens.
pub(crate) fn parse_exactly(text: &Text) -> SchemaAndValue {
    let data = parse(text);
    let is_exact = match (&data.value, data.schema.as_ref().and_then(Schema::logical_type)) {
        (Value::String(_), _) => false,
        (Value::Date(at_ms), Some(LogicalType::Timestamp)) => TIMESTAMP.format(*at_ms) == **text,
        (Value::Date(at_ms), Some(LogicalType::Date)) => DATE.format(*at_ms) == **text,
        (Value::Array(_) | Value::Map(_), _) => {
            let written = to_text(&data.value);
            let (own, other) = (significant_tokens(text), significant_tokens(&written));
            own.len() == other.len() && own.iter().zip(other).all(|it| is_same_token(it.0, it.1))
        }
        // A sink would write the bytes of a decimal in Base64.
        (Value::Decimal(_), _) => false,
        // The zeros of a version such as `1.10` matter, but Java writes the number 1 as `1.0`.
        _ if text.contains('.') && text.ends_with('0') && !text.ends_with(".0") => {
            text.contains(['e', 'E']) && is_same_token(text, &to_text(&data.value))
        }
        (value, _) => is_same_token(text, &to_text(value)),
    };
    if is_exact { data } else { string(text.clone()) }
}

/// The tokens without the blanks outside of quotes.
fn significant_tokens(text: &str) -> Vec<&str> {
    let mut is_quoted = false;
    let trimmed = Tokens(text).map(|token| {
        is_quoted ^= token == "\"";
        if is_quoted { token } else { java::trim(token) }
    });
    trimmed.filter(|token| !token.is_empty()).collect()
}

/// A number with a point may be written in another notation. Other digits may be a code.
fn is_same_token(own: &str, written: &str) -> bool {
    let is_plain = match own.trim_start_matches('-').as_bytes() {
        [b'0', b'.', ..] | [b'1'..=b'9', ..] => own.contains('.'),
        _ => false,
    };
    let is_equal = |number: f64| written.parse() == Ok(number) && is_exact_double(own, number);
    own == written || is_plain && own.parse().is_ok_and(is_equal)
}

fn element(tokens: &mut Tokens<'_>, depth: usize) -> Option<SchemaAndValue> {
    if tokens.skip("\"") {
        let mut text = String::new();
        while !tokens.skip("\"") {
            text += tokens.next()?;
        }
        return temporal(&text).or_else(|| Some(string(text.into())));
    }
    if tokens.0.starts_with(['[', '{']) {
        return collection(tokens, depth + 1);
    }
    match keyword({ *tokens }.next()?) {
        Some(value) => tokens.next().map(|_| value),
        None => scalar(tokens),
    }
}

fn collection(tokens: &mut Tokens<'_>, depth: usize) -> Option<SchemaAndValue> {
    let (mut keys, mut values) = (Vec::new(), Vec::new());
    if depth >= DEPTH_MAX {
        None
    } else if tokens.skip("[") {
        while !tokens.skip("]") {
            values.push(element(tokens, depth)?);
            if !tokens.skip(",") && !tokens.0.starts_with(']') {
                return None;
            }
        }
        inferred::array(values)
    } else if tokens.skip("{") {
        while !tokens.skip("}") {
            keys.push(
                element(tokens, depth).filter(|key| !key.value.is_null() && tokens.skip(":"))?,
            );
            values.push(element(tokens, depth)?);
            tokens.skip(",");
        }
        inferred::map(keys, values)
    } else {
        None
    }
}

fn keyword(text: &str) -> Option<SchemaAndValue> {
    match java::trim(text) {
        "null" => Some(SchemaAndValue::NULL),
        text => text.parse().ok().map(|value: bool| typed(Type::Boolean, value.into())),
    }
}

fn scalar(tokens: &mut Tokens<'_>) -> Option<SchemaAndValue> {
    let raw = tokens.next()?;
    let token = java::trim(raw);
    match token.bytes().next() {
        // Of blanks and a malformed collection, Kafka keeps only the blanks.
        None if tokens.0.starts_with(['[', '{']) => Some(string(raw.into())),
        Some(b'0'..=b'9') => {
            // The two colons of a time split it into five tokens.
            let mut ahead = *tokens;
            let rest = ahead.nth(3).map(|_| &tokens.0[..tokens.0.len() - ahead.0.len()]);
            let time = rest.and_then(|rest| temporal(&[token, rest].concat()));
            time.inspect(|_| *tokens = ahead).or_else(|| temporal(token)).or_else(|| numeric(token))
        }
        Some(b'+' | b'-') => numeric(token),
        _ => None,
    }
}

fn temporal(text: &str) -> Option<SchemaAndValue> {
    let text = text.replace(r"\:", ":");
    let (format, schema) = match text.encode_utf16().count() {
        10 => (&DATE, Schema::date()),
        13 => (&TIME, Schema::time()),
        24 => (&TIMESTAMP, Schema::timestamp()),
        _ => return None,
    };
    // These patterns have no two-digit year, so the current time does not matter.
    format.parse(&text, 0).map(|at_ms| SchemaAndValue::new(schema.build(), Value::Date(at_ms)))
}

/// The narrowest type whose range includes the number.
fn numeric(text: &str) -> Option<SchemaAndValue> {
    if let Ok(number) = text.parse() {
        return integer(number);
    }
    let decimal = number::parse_decimal(text)?;
    if let Some(number) = number::exact_integer(&decimal) {
        return integer(number);
    }
    let scale = decimal.fractional_digit_count() as i32;
    let decimal = Value::from(decimal);
    let float =
        [Type::Float32, Type::Float64].into_iter().filter(|_| scale != 0).find_map(|kind| {
            let value = number::convert(&decimal, &kind)?;
            value.as_f64()?.is_finite().then(|| typed(kind, value))
        });
    float.or_else(|| Some(SchemaAndValue::new(Schema::decimal(scale).build(), decimal)))
}

fn integer(number: i64) -> Option<SchemaAndValue> {
    let mut kinds = [Type::Int8, Type::Int16, Type::Int32, Type::Int64].into_iter();
    kinds.find_map(|kind| {
        number::from_integer_exactly(number, &kind).map(|value| typed(kind, value))
    })
}

fn string(text: Text) -> SchemaAndValue {
    typed(Type::String, text.into())
}

fn typed(kind: Type, value: Value) -> SchemaAndValue {
    SchemaAndValue::new(Schema::required(kind), value)
}
