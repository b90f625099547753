//! Detects values that the server would round or cut for their column without an error.
//!
//! A constant has no type, so the column's input function reads it, and no cast applies. That
//! function rejects a fraction for an integer, excess bits, and host bits for a `cidr`.

use std::borrow::Cow;

use connect_api::data::BigDecimal;

use super::interval;
use super::names::NAME_BYTES_MAX;
use super::types::FieldType;

/// The digits of a time or timestamp without a declared precision.
const TIME_DIGITS: i32 = 6;
/// The length header that the modifier of a `numeric` or `varchar` includes.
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
    Clock {
        digits: i32,
        keeps_date: bool,
        keeps_offset: bool,
    },
    Interval {
        resolution_us: i64,
    },
    /// The server cuts further spaces, and rejects other characters.
    Characters(usize),
    Name,
    Byte,
}

impl Precision {
    /// From the name in `pg_type`, and the modifier or -1.
    pub(super) fn of(name: &str, modifier: i32) -> Self {
        let digits = (modifier & 0xffff).min(TIME_DIGITS);
        match name {
            "float4" => Self::Float4,
            "float8" => Self::Float8,
            "date" | "daterange" | "datemultirange" => Self::Day,
            "money" if modifier >= 0 => Self::FractionDigits(modifier),
            // The scale is a signed number of 11 bits.
            "numeric" if modifier >= 0 => {
                Self::FractionDigits((((modifier - MODIFIER_OFFSET) & 0x7ff) ^ 0x400) - 0x400)
            }
            "time" | "timetz" | "timestamp" | "timestamptz" => Self::Clock {
                digits,
                keeps_date: name.starts_with("timestamp"),
                keeps_offset: name.ends_with("tz"),
            },
            "interval" => Self::Interval { resolution_us: interval::resolution(modifier, digits) },
            "varchar" => {
                usize::try_from(modifier - MODIFIER_OFFSET).map_or(Self::Exact, Self::Characters)
            }
            "name" => Self::Name,
            "char" => Self::Byte,
            _ => Self::Exact,
        }
    }

    /// [`Self::Exact`] if the column keeps every value of a field, given as its own SQL type.
    pub(super) fn for_field(self, field: FieldType, field_type: &str) -> Self {
        match (self, field_type) {
            (Self::Float4, "float4" | "int2")
            | (Self::Float8, "float4" | "float8" | "int2" | "int4")
            | (Self::Day, "date") => Self::Exact,
            (Self::Clock { digits, keeps_date, .. }, _) => match field {
                FieldType::Timestamp { .. } if !keeps_date => self,
                FieldType::Time { units_per_second }
                | FieldType::Timestamp { units_per_second }
                    if units_per_second.ilog10().cast_signed() <= digits =>
                {
                    Self::Exact
                }
                // The offset is that of `db.timezone`, and not part of the value.
                FieldType::Timestamp { .. } => {
                    Self::Clock { digits, keeps_date, keeps_offset: true }
                }
                _ => self,
            },
            _ => self,
        }
    }

    /// Whether any value in a constant is rounded or cut.
    pub(super) fn rounds(self, constant: &str, is_array: bool) -> bool {
        let constant = &*without_bounds(constant, is_array);
        let mut values = constant.split(['\'', '"', '{', '}', ',', '\\']);
        let any_text = |length: usize, is_cut: &dyn Fn(&str) -> bool| {
            constant.len() > length && texts(constant, is_array).iter().any(|it| is_cut(it))
        };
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
            Self::Clock { digits, keeps_date, keeps_offset } => values.any(|it| {
                let Some((head, tail)) = it.split_once(':') else { return false };
                let offset = tail.split_once(['+', '-']).map_or("", |(_, offset)| offset);
                fraction_digits(tail) > Some(digits)
                    || (!keeps_date && head.trim().contains([' ', '-', '/']))
                    || (!keeps_offset && offset.contains(|it| matches!(it, '1'..='9')))
            }),
            Self::Interval { resolution_us } => {
                values.any(|it| interval::is_rounded(it, resolution_us))
            }
            Self::Characters(count) => {
                constant.contains(' ')
                    && any_text(count, &|it: &str| it.ends_with(' ') && it.chars().count() > count)
            }
            Self::Name => any_text(NAME_BYTES_MAX, &|it: &str| it.len() > NAME_BYTES_MAX),
            Self::Byte => any_text(1, &|it: &str| {
                !matches!(it.as_bytes(), [] | [_] | [b'\\', b'0'..=b'3', b'0'..=b'7', b'0'..=b'7'])
            }),
        }
    }
}

/// Removes the bounds that an array's text may start with, as in `'[0:1]={1,2}'`.
fn without_bounds(constant: &str, is_array: bool) -> Cow<'_, str> {
    match is_array.then(|| constant.split_once("]={")).flatten() {
        Some((bounds, rest)) if bounds.trim_start_matches('E').starts_with("'[") => {
            format!("'{{{rest}").into()
        }
        _ => constant.into(),
    }
}

/// The text of a constant, or of each element of an array, without quoting. Null has no text.
fn texts(constant: &str, is_array: bool) -> Vec<String> {
    let quoted = constant.split_once('\'').and_then(|(_, rest)| rest.strip_suffix('\''));
    let text = quoted.unwrap_or_default().replace("''", "'").replace(r"\\", r"\");
    if !is_array {
        return vec![text];
    }
    let (mut elements, mut element) = (Vec::new(), String::new());
    let (mut characters, mut is_quoted) = (text.chars(), false);
    while let Some(character) = characters.next() {
        match character {
            '\\' => element.extend(characters.next()),
            '"' if is_quoted => {
                is_quoted = false;
                elements.push(std::mem::take(&mut element));
            }
            '"' => is_quoted = true,
            '{' | '}' | ',' if !is_quoted => {
                let bare = std::mem::take(&mut element);
                elements.extend((bare.trim() != "NULL").then(|| bare.trim().to_owned()));
            }
            _ => element.push(character),
        }
    }
    elements
}

/// The place of the last digit other than 0, which is negative for a multiple of ten.
fn fraction_digits(text: &str) -> Option<i32> {
    let scientific = text.split_once(['E', 'e']);
    let scientific = scientific.and_then(|(head, tail)| Some((head, tail.parse::<i32>().ok()?)));
    let (mantissa, exponent) = scientific.unwrap_or((text, 0));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let fraction = fraction.split(|it: char| !it.is_ascii_digit()).next()?.trim_end_matches('0');
    let place = match (fraction.len(), whole.trim_end_matches('0')) {
        (0, "" | "-") => return None,
        (0, digits) => -i32::try_from(whole.len() - digits.len()).ok()?,
        (count, _) => i32::try_from(count).ok()?,
    };
    place.checked_sub(exponent)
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
            let rounds = |constant| Precision::of(name, modifier).rounds(constant, false);
            assert_eq!((rounds(kept), rounds(rounded)), (false, true), "{name}");
        }
    }

    #[test]
    fn a_value_that_loses_any_other_part_is_rounded() {
        let names = [31, 32].map(|count| format!("'{}'", "é".repeat(count)));
        for (name, modifier, kept, rounded) in [
            ("money", 2, "'$1,200.50'", "'1.2345'"),
            ("time", -1, "'04:05 PM'", "'2020-02-03 04:05:06.000+00'"),
            ("timetz", -1, "'04:05:06-02'", "'2020-02-03 04:05:06+02'"),
            ("time", -1, "'04:05:06Z'", "'04:05:06+02'"),
            ("timestamp", -1, "'2020-02-03T04:05:06Z'", "'2020-02-03T04:05:06+02:00'"),
            ("daterange", -1, "'[2020-01-01,2020-02-01)'", "'[2020-01-01 04:00,2020-02-01)'"),
            ("varchar", 6, r"E'\\ '", "'ab  '"),
            ("varchar", 6, "'é '", "'éé '"),
            ("_varchar", 6, r#"E'{"\\" ",NULL, a }'"#, r#"'{"a","a, "}'"#),
            ("name", -1, names[0].as_str(), names[1].as_str()),
            ("char", -1, r"E'\\101'", "'é'"),
            ("_char", -1, r#"'{"a",NULL}'"#, "'{ab}'"),
            ("_char", -1, "'[0:0]={a}'", "'[0:0]={ab}'"),
            ("_time", 0, "'[-1:-1]={04:05:06}'", "'[-1:-1]={04:05:06.7}'"),
        ] {
            let precision = Precision::of(name.trim_start_matches('_'), modifier);
            let rounds = |constant| precision.rounds(constant, name.starts_with('_'));
            assert_eq!((rounds(kept), rounds(rounded)), (false, true), "{name} {rounded}");
        }
    }

    #[test]
    fn an_interval_is_rounded_below_the_last_field_of_its_column() {
        for (fields, modifier, kept, rounded) in [
            ("year", 0x4_ffff, "P24M", "14 mons"),
            ("year", 0x4_ffff, "1-0", "1-2"),
            ("year to month", 0x6_ffff, "1.5 years", "1 year 30 days"),
            ("day", 0x8_ffff, "P1Y2M3DT0H0M0S", "1 day 02:03:04"),
            ("day", 0x8_ffff, "5", "48:00:00.000000"),
            ("hour", 0x400_ffff, "PT120M", "PT121M"),
            ("day to hour", 0x408_ffff, "1.5 days", "1 02:03:00"),
            ("minute", 0x800_ffff, "-02:03", "P1DT2H3M4S"),
            ("second(1)", 0x1000_0001, "1 year 00:00:01.20", "1.25 seconds"),
            ("", -1, "P0Y0M0DT0H0M4.123456S", "P0Y0M0DT0H0M4.1234567S"),
            ("", -1, "1.55 months", "1.55 years"),
        ] {
            let precision = Precision::of("interval", modifier);
            let rounds = |text| precision.rounds(&format!("'{text}'"), false);
            assert_eq!((rounds(kept), rounds(rounded)), (false, true), "{fields} {rounded}");
        }
    }

    #[test]
    fn a_timestamp_field_loses_its_date_but_not_the_configured_offset() {
        let field = FieldType::Timestamp { units_per_second: 1000 };
        let rounds = |name, modifier| {
            let precision = Precision::of(name, modifier).for_field(field, "timestamp");
            precision.rounds("'2020-02-03 04:05:06.000+02'", false)
        };
        assert!(rounds("time", -1) && !rounds("timestamp", -1) && !rounds("timestamp", 0));
    }
}
