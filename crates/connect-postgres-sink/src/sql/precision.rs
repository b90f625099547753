//! Detects values that the server would round for their column, which it does without an error.

use connect_api::data::BigDecimal;

use super::types::FieldType;

/// The digits of a time or timestamp without a declared precision.
const TIME_DIGITS: i32 = 6;
/// The length header that the modifier of a `numeric` includes.
const MODIFIER_OFFSET: i32 = 4;

/// The part of a value that a column keeps.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Precision {
    #[default]
    Exact,
    FractionDigits(i32),
    Float4,
    Float8,
    Day,
}

impl Precision {
    /// From the name in `pg_type`, and `atttypmod` or -1.
    pub(super) fn of(name: &str, modifier: i32) -> Self {
        match name {
            "float4" => Self::Float4,
            "float8" => Self::Float8,
            "date" => Self::Day,
            // The scale is a signed number of 11 bits.
            "numeric" if modifier >= 0 => {
                Self::FractionDigits((((modifier - MODIFIER_OFFSET) & 0x7ff) ^ 0x400) - 0x400)
            }
            "time" | "timetz" | "timestamp" | "timestamptz" | "interval" => {
                Self::FractionDigits((modifier & 0xffff).min(TIME_DIGITS))
            }
            _ => Self::Exact,
        }
    }

    /// [`Self::Exact`] if the column keeps every value of a field, given as its own SQL type.
    pub(super) fn for_field(self, field: FieldType, field_type: &str) -> Self {
        match (self, field_type) {
            (Self::Float4, "float4" | "int2")
            | (Self::Float8, "float4" | "float8" | "int2" | "int4")
            | (Self::Day, "date") => Self::Exact,
            (Self::FractionDigits(digits), _) => match field {
                FieldType::Time { units_per_second }
                | FieldType::Timestamp { units_per_second }
                    if units_per_second.ilog10().cast_signed() <= digits =>
                {
                    Self::Exact
                }
                _ => self,
            },
            _ => self,
        }
    }

    /// Whether any value in a constant, which may be an array, is rounded.
    pub(super) fn rounds(self, constant: &str) -> bool {
        let mut values = constant.split(['\'', '"', '{', '}', ',', '\\']);
        match self {
            Self::Exact => false,
            Self::FractionDigits(digits) => values.any(|it| fraction_digits(it) > Some(digits)),
            Self::Float4 => values.any(|it| it.parse().is_ok_and(|kept: f32| differs(it, kept))),
            Self::Float8 => values.any(|it| it.parse().is_ok_and(|kept: f64| differs(it, kept))),
            Self::Day => values.any(|it| {
                let time = it.split_once([' ', 'T']).map_or("", |(_, time)| time);
                let mut clock = time.bytes().take_while(|it| matches!(it, b'0'..=b':' | b'.'));
                clock.any(|byte| matches!(byte, b'1'..=b'9'))
            }),
        }
    }
}

/// The place of the last digit other than 0, which is negative for a multiple of ten.
fn fraction_digits(text: &str) -> Option<i32> {
    let (mantissa, exponent) = text.split_once(['E', 'e']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let fraction = fraction.split(|it: char| !it.is_ascii_digit()).next()?.trim_end_matches('0');
    let place = match (fraction.len(), whole.trim_end_matches('0')) {
        (0, "" | "-") => return None,
        (0, digits) => -i32::try_from(whole.len() - digits.len()).ok()?,
        (count, _) => i32::try_from(count).ok()?,
    };
    place.checked_sub(exponent.parse().ok()?)
}

fn differs(text: &str, kept: impl ToString) -> bool {
    let [text, kept] = [text, &kept.to_string()].map(|it| it.parse::<BigDecimal>().ok());
    text.zip(kept).is_some_and(|(text, kept)| text != kept)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_value_with_more_digits_than_its_column_keeps_is_rounded() {
        let (two_places, hundreds) = (MODIFIER_OFFSET + 2, MODIFIER_OFFSET + 0x7fe);
        for (name, modifier, kept, rounded) in [
            ("float4", -1, "'0.1'", "'12345678.91'"),
            ("float8", -1, "'NaN'", "'9007199254740993'"),
            ("numeric", two_places, "'{\"1.2500\",NULL,\"0E-10\"}'", "'{\"1\",\"1E-3\"}'"),
            ("numeric", hundreds, "'1200.00'", "'1250'"),
            ("timestamp", 0, "'2020-02-03 04:05:06.000+00'", "'2020-02-03 04:05:06.001+00'"),
            ("time", -1, "'04:05:06.123456000'", "'04:05:06.123456700'"),
            ("date", -1, "'2020-02-03 00:00:00.000+01'", "'2020-02-03T04:05:06Z'"),
        ] {
            let rounds = |constant| Precision::of(name, modifier).rounds(constant);
            assert_eq!((rounds(kept), rounds(rounded)), (false, true), "{name}");
        }
    }
}
