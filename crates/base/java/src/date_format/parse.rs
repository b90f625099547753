//! Parsing of the fields of a date pattern from text.
//!
//! Java knows the names of all time zones. Here a name that is not in [`ZONES`] fails the parse.

use super::fields::{ERAS, Field, HALF_DAYS, MONTHS, Part, UTC_NAME, WEEKDAYS};
use super::resolve::{ParsedFields, Unit};
use crate::calendar::{MS_PER_DAY, Moment, first_day_of_month};

/// Names with their offsets in hours.
const ZONES: [(&str, i64); 16] = [
    ("UTC", 0),
    (UTC_NAME, 0),
    ("Greenwich Mean Time", 0),
    ("EST", -5),
    ("EDT", -4),
    ("CST", -6),
    ("CDT", -5),
    ("MST", -7),
    ("MDT", -6),
    ("PST", -8),
    ("PDT", -7),
    ("CET", 1),
    ("CEST", 2),
    ("EET", 2),
    ("EEST", 3),
    ("JST", 9),
];

const BLANKS: [char; 2] = [' ', '\t'];

pub(super) fn parse(parts: &[Part], mut text: &str, now_ms: i64) -> Option<ParsedFields> {
    let now = Moment::at(now_ms);
    let first_year = now.year - 80;
    let mut fields = ParsedFields::default();
    let mut is_century_ambiguous = false;
    for (index, part) in parts.iter().enumerate() {
        match *part {
            Part::Literal(character) => text = text.strip_prefix(character)?,
            Part::Field(field) if field.is_numeric() => {
                // The number of letters matters only where it separates adjacent numbers.
                let width = match parts.get(index + 1) {
                    Some(Part::Field(next)) if next.is_numeric() => field.count,
                    _ => text.len(),
                };
                let (mut value, is_two_digits) = read_number(&mut text, width)?;
                if matches!(field.letter, 'y' | 'Y') && field.count <= 2 && is_two_digits {
                    value = first_year + (value - first_year).rem_euclid(100);
                    is_century_ambiguous = value == first_year;
                }
                set_number(&mut fields, field.letter, value);
            }
            Part::Field(field) => read_text_field(&mut text, field, &mut fields)?,
        }
    }
    let first_day = first_day_of_month(first_year, now.month) + now.day_of_month - 1;
    let first_ms = now_ms.saturating_sub((now.day - first_day) * MS_PER_DAY);
    if is_century_ambiguous && fields.resolve() < first_ms {
        fields.add_century();
    }
    Some(fields)
}

/// Reads a number within `width` bytes, and tells whether it consists of exactly two digits.
fn read_number(text: &mut &str, width: usize) -> Option<(i64, bool)> {
    let window = text.get(..width)?.trim_start_matches(BLANKS);
    let sign_size = usize::from(window.starts_with('-'));
    let size = sign_size + window[sign_size..].bytes().take_while(u8::is_ascii_digit).count();
    let number = &window[..size];
    // Java narrows a long by wrapping, and anything larger as a double.
    let value = match number.parse::<i64>() {
        Ok(value) => value as i32,
        Err(_) => number.parse::<f64>().ok()? as i32,
    };
    *text = &text[width - window.len() + size..];
    Some((value.into(), size == 2 && sign_size == 0))
}

fn set_number(fields: &mut ParsedFields, letter: char, value: i64) {
    let (unit, value) = match letter {
        'y' => (Unit::Year, value),
        'Y' => (Unit::WeekYear, value),
        'M' | 'L' => (Unit::Month, value),
        'w' => (Unit::WeekOfYear, value),
        'W' => (Unit::WeekOfMonth, value),
        'D' => (Unit::DayOfYear, value),
        'd' => (Unit::DayOfMonth, value),
        'F' => (Unit::WeekdayInMonth, value),
        'u' if (1..=7).contains(&value) => (Unit::Weekday, value % 7),
        'u' => (Unit::Weekday, value - 1),
        'k' if value == 24 => (Unit::HourOfDay, 0),
        'H' | 'k' => (Unit::HourOfDay, value),
        'h' if value == 12 => (Unit::Hour, 0),
        'K' | 'h' => (Unit::Hour, value),
        'm' => (Unit::Minute, value),
        's' => (Unit::Second, value),
        _ => (Unit::Millisecond, value),
    };
    fields.set(unit, value);
}

fn read_text_field(text: &mut &str, field: Field, fields: &mut ParsedFields) -> Option<()> {
    match field.letter {
        'G' => fields.set(Unit::Era, read_name(text, &ERAS)?),
        'M' | 'L' => fields.set(Unit::Month, read_name(text, &MONTHS)? + 1),
        'E' => fields.set(Unit::Weekday, read_name(text, &WEEKDAYS)?),
        'a' => fields.set(Unit::HalfDay, read_name(text, &HALF_DAYS)?),
        _ => fields.set(Unit::ZoneMinutes, read_zone(text, field)?),
    }
    Some(())
}

/// Reads a name or its first three letters, and returns its index.
fn read_name(text: &mut &str, names: &[&str]) -> Option<i64> {
    let is_next = |name: &&str| skip(text, name) || name.get(..3).is_some_and(|it| skip(text, it));
    names.iter().position(is_next).map(|index| index as i64)
}

fn read_zone(text: &mut &str, Field { letter, count }: Field) -> Option<i64> {
    *text = text.trim_start_matches(BLANKS);
    let is_iso = letter == 'X';
    let is_gmt = !is_iso && skip(text, "GMT");
    let sign = if text.starts_with('-') { -1 } else { 1 };
    if !skip(text, "+") && !skip(text, "-") {
        if is_iso {
            *text = text.strip_prefix('Z')?;
        } else if !is_gmt {
            return ZONES.iter().find(|zone| skip(text, zone.0)).map(|zone| zone.1 * 60);
        }
        return Some(0);
    }
    let hours = read_digits(text, 2).or_else(|| read_digits(text, 1).filter(|_| is_gmt))?;
    if is_gmt || (is_iso && count == 3) {
        *text = text.strip_prefix(':')?;
    }
    let minutes = if is_iso && count == 1 { 0 } else { read_digits(text, 2)? };
    (hours < 24 && minutes < 60).then_some(sign * (hours * 60 + minutes))
}

fn read_digits(text: &mut &str, count: usize) -> Option<i64> {
    let digits = text.get(..count).filter(|it| it.bytes().all(|byte| byte.is_ascii_digit()))?;
    *text = &text[count..];
    digits.parse().ok()
}

/// Skips `prefix` in any case, if the text starts with it.
fn skip(text: &mut &str, prefix: &str) -> bool {
    let is_next = text.get(..prefix.len()).is_some_and(|it| it.eq_ignore_ascii_case(prefix));
    if is_next {
        *text = &text[prefix.len()..];
    }
    is_next
}
