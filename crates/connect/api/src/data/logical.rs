//! Conversions between logical types and their physical representations.
//!
//! No function here takes time or memory in proportion to the scale of a decimal.

use bigdecimal::num_bigint::{BigInt, Sign};
use java::calendar::MS_PER_DAY;

use super::{BigDecimal, Schema};
use crate::{Error, Result};

/// The `scale` parameter of a decimal's schema.
pub fn decimal_scale(schema: &Schema) -> Result<i32> {
    let Some(scale) = schema.parameter_value("scale") else {
        return Err(Error::data("Invalid Decimal schema: scale parameter not found."));
    };
    scale.parse().map_err(|_| {
        Error::data(format!("Invalid scale parameter found in Decimal schema: {scale}"))
    })
}

/// The unscaled value in big-endian two's complement.
pub fn decimal_to_bytes(decimal: &BigDecimal) -> Vec<u8> {
    decimal.as_bigint_and_scale().0.to_signed_bytes_be()
}

/// The inverse of [`decimal_to_bytes`].
pub fn decimal_from_bytes(bytes: &[u8], scale: i32) -> BigDecimal {
    BigDecimal::new(BigInt::from_signed_bytes_be(bytes), scale.into())
}

/// As `BigDecimal.toString`: `12.50`, `1E+3`, `1.5E-7`.
pub fn decimal_text(decimal: &BigDecimal) -> String {
    let (unscaled, scale) = decimal.as_bigint_and_scale();
    let mut text = unscaled.magnitude().to_string();
    let exponent = (text.len() as i64 - 1).saturating_sub(scale);
    if scale < 0 || exponent < -6 {
        if text.len() > 1 {
            text.insert(1, '.');
        }
        text += &format!("E{exponent:+}");
    } else if exponent < 0 {
        text.insert_str(0, &"0.00000"[..(1 - exponent) as usize]);
    } else if scale > 0 {
        text.insert(exponent as usize + 1, '.');
    }
    if unscaled.sign() == Sign::Minus {
        text.insert(0, '-');
    }
    text
}

/// Whether `float`, the nearest double to the decimal number `text`, prints as the same number.
pub fn is_exact_double(text: &str, float: f64) -> bool {
    /// A double keeps any number with this many digits.
    const EXACT_DIGITS: usize = 15;
    let digits = |text: &str| {
        let mantissa = text.split(['e', 'E']).next().unwrap_or_default();
        mantissa.replace(['-', '.'], "").trim_matches('0').to_owned()
    };
    // Java prints the smallest doubles with two digits where one is enough.
    text.len() <= EXACT_DIGITS && float.is_normal()
        || digits(text) == digits(&format!("{float:e}"))
        || float.is_subnormal() && digits(text) == digits(&java::number::double(float))
}

/// The days since the epoch of a date, which must be at midnight.
pub fn days(at_ms: i64) -> Result<i32> {
    if at_ms % MS_PER_DAY != 0 {
        return Err(Error::data(
            "Kafka Connect Date type should not have any time fields set to non-zero values.",
        ));
    }
    Ok((at_ms / MS_PER_DAY) as i32)
}

/// The milliseconds of a time, which must be between 00:00 and 24:00 on the first day of 1970.
pub fn time_of_day_ms(at_ms: i64) -> Result<i32> {
    if !(0..=MS_PER_DAY).contains(&at_ms) {
        return Err(Error::data(
            "Kafka Connect Time type should not have any date fields set to non-zero values.",
        ));
    }
    Ok(at_ms as i32)
}
