//! Java's conversions between numbers, and from text to numbers.
//!
//! No conversion takes time or memory in proportion to an exponent. Digits must be ASCII.

use std::str::FromStr;

use connect_api::data::bigdecimal::num_bigint::{BigInt, Sign};
use connect_api::data::{BigDecimal, Type, Value};

/// As `Number.intValue` and its siblings: integers wrap, and floating-point numbers saturate.
/// `None` unless both the value and the type are numeric.
pub(crate) fn convert(value: &Value, kind: &Type) -> Option<Value> {
    match (value, kind, value.as_f64()) {
        (Value::Decimal(decimal), Type::Float32, _) => nearest(decimal).map(Value::Float32),
        (Value::Decimal(decimal), Type::Float64, _) => nearest(decimal).map(Value::Float64),
        (Value::Decimal(decimal), ..) => from_integer(wrapping_integer(decimal), kind),
        (_, Type::Float32, Some(float)) => Some(Value::Float32(float as f32)),
        (_, Type::Float64, Some(float)) => Some(Value::Float64(float)),
        (_, Type::Int64, Some(float)) => Some(Value::Int64(float as i64)),
        (.., Some(float)) => from_integer((float as i32).into(), kind),
        _ => from_integer(value.as_i64()?, kind),
    }
}

/// As [`convert`], for a long.
pub(crate) const fn from_integer(number: i64, kind: &Type) -> Option<Value> {
    Some(match kind {
        Type::Int8 => Value::Int8(number as i8),
        Type::Int16 => Value::Int16(number as i16),
        Type::Int32 => Value::Int32(number as i32),
        Type::Int64 => Value::Int64(number),
        Type::Float32 => Value::Float32(number as f32),
        Type::Float64 => Value::Float64(number as f64),
        _ => return None,
    })
}

/// As [`from_integer`], but `None` unless the type is an integer type that holds the number.
pub(crate) fn from_integer_exactly(number: i64, kind: &Type) -> Option<Value> {
    from_integer(number, kind).filter(|value| value.as_i64() == Some(number))
}

/// Reads the text of a number. `None` if an integer type cannot hold the number exactly, or if the
/// number is beyond the range of a floating-point type.
pub(crate) fn convert_text(text: &str, kind: &Type) -> Option<Value> {
    let direct = match kind {
        // A decimal has no negative zero.
        Type::Float32 if text == "-0.0" => Some(Value::Float32(-0.0)),
        Type::Float64 if text == "-0.0" => Some(Value::Float64(-0.0)),
        Type::Float32 => text.parse().ok().filter(|it: &f32| it.is_normal()).map(Value::Float32),
        Type::Float64 => text.parse().ok().filter(|it: &f64| it.is_normal()).map(Value::Float64),
        _ => {
            let number = text.parse().ok().or_else(|| exact_integer(&parse_decimal(text)?))?;
            return from_integer_exactly(number, kind);
        }
    };
    let value = direct.or_else(|| convert(&parse_decimal(text)?.into(), kind));
    value.filter(|it| it.as_f64().is_some_and(f64::is_finite))
}

/// As `Double.parseDouble` and `Float.parseFloat`, without hexadecimal notation.
pub(crate) fn parse_float<T: FromStr>(text: &str) -> Option<T> {
    let text = java::trim(text);
    if matches!(text.trim_start_matches(['+', '-']), "NaN" | "Infinity") {
        return text.strip_prefix('-').filter(|it| *it == "NaN").unwrap_or(text).parse().ok();
    }
    let text = text.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(text);
    text.parse().ok().filter(|_| text.bytes().any(|byte| byte.is_ascii_digit()))
}

/// As `new BigDecimal(text)`.
pub(crate) fn parse_decimal(text: &str) -> Option<BigDecimal> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let unsigned = whole.strip_prefix(['+', '-']).unwrap_or(whole);
    if !unsigned.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let scale = i32::try_from((fraction.len() as i64).checked_sub(exponent.parse().ok()?)?).ok()?;
    Some(BigDecimal::new([whole, fraction].concat().parse().ok()?, scale.into()))
}

/// The decimal as a long, if nothing is lost.
pub(crate) fn exact_integer(decimal: &BigDecimal) -> Option<i64> {
    let number = wrapping_integer(decimal);
    // Any other result than 0 implies a small scale, so the comparison is cheap.
    let is_exact = if number == 0 { decimal.sign() == Sign::NoSign } else { *decimal == number };
    is_exact.then_some(number)
}

/// The lowest 64 bits of the integer part.
fn wrapping_integer(decimal: &BigDecimal) -> i64 {
    let low_bits = |number: &BigInt| {
        let bits = number.iter_u64_digits().next().unwrap_or(0).cast_signed();
        if number.sign() == Sign::Minus { bits.wrapping_neg() } else { bits }
    };
    let (unscaled, scale) = decimal.as_bigint_and_scale();
    let power = u32::try_from(scale.unsigned_abs()).unwrap_or(u32::MAX);
    if scale <= 0 {
        low_bits(&unscaled).wrapping_mul(10_i64.wrapping_pow(power))
    } else if u64::from(power) > unscaled.bits() {
        0
    } else {
        low_bits(&(&*unscaled / BigInt::from(10).pow(power)))
    }
}

fn nearest<T: FromStr>(decimal: &BigDecimal) -> Option<T> {
    let (unscaled, scale) = decimal.as_bigint_and_scale();
    format!("{unscaled}e{}", scale.saturating_neg()).parse().ok()
}
