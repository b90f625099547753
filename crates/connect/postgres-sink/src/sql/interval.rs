//! Detects the parts of an interval's text that a column of type `interval` does not keep.
//!
//! All lengths are in microseconds, with PostgreSQL's month of 30 days.

const MILLISECOND: i64 = 1000;
const SECOND: i64 = 1000 * MILLISECOND;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
const DAY: i64 = 24 * HOUR;
const MONTH: i64 = 30 * DAY;
const YEAR: i64 = 12 * MONTH;

/// The bits of the fields in a column's modifier, from the smallest field.
const FIELDS: [(i32, i64); 6] =
    [(28, SECOND), (27, MINUTE), (26, HOUR), (19, DAY), (17, MONTH), (18, YEAR)];

/// The beginnings of the names of units. The first match counts.
const UNITS: [(&str, i64); 15] = [
    ("mic", 1),
    ("us", 1),
    ("millis", MILLISECOND),
    ("ms", MILLISECOND),
    ("mil", 1000 * YEAR),
    ("mo", MONTH),
    ("m", MINUTE),
    ("s", SECOND),
    ("h", HOUR),
    ("dec", 10 * YEAR),
    ("d", DAY),
    ("w", 7 * DAY),
    ("q", 3 * MONTH),
    ("y", YEAR),
    ("c", 100 * YEAR),
];

/// The smallest length that a column keeps, from `atttypmod` and its digits of a second.
pub(super) fn resolution(modifier: i32, digits: i32) -> i64 {
    match FIELDS.into_iter().find(|(bit, _)| (modifier >> bit) & 1 == 1) {
        Some((_, SECOND)) | None => SECOND / 10_i64.pow(digits.unsigned_abs()),
        Some((_, unit)) => unit,
    }
}

/// Reads the formats of PostgreSQL, SQL and ISO 8601.
pub(super) fn is_rounded(text: &str, resolution: i64) -> bool {
    let text = text.trim().to_ascii_lowercase();
    let is_numeric = |it: char| it.is_ascii_digit() || it == '.';
    let (mut rest, mut unit) = (text.as_str(), 0);
    while let Some(start) = rest.find(is_numeric) {
        let (separator, tail) = rest.split_at(start);
        let (number, after) = tail.split_at(tail.find(|it| !is_numeric(it)).unwrap_or(tail.len()));
        let is_iso_date = text.starts_with('p') && !text[..text.len() - tail.len()].contains('t');
        unit = match (separator, unit) {
            (":", HOUR) if !number.contains('.') => MINUTE,
            (":", _) => SECOND,
            ("-", YEAR) => MONTH,
            ("-", MONTH) => DAY,
            _ if is_iso_date && after.starts_with('m') => MONTH,
            _ => unit_before(after).unwrap_or(resolution.max(SECOND)),
        };
        if is_kept(number, unit, resolution) != Some(true) {
            return true;
        }
        rest = after;
    }
    false
}

/// The unit of the number that `text` follows. None if it is the column's last field.
fn unit_before(text: &str) -> Option<i64> {
    match text.bytes().next()? {
        b':' => Some(HOUR),
        b'-' => Some(YEAR),
        _ => {
            let named = UNITS.into_iter().find(|(name, _)| text.trim_start().starts_with(*name));
            named.map(|(_, unit)| unit).or_else(|| text.contains(':').then_some(DAY))
        }
    }
}

/// None if the number has too many digits.
fn is_kept(number: &str, unit: i64, resolution: i64) -> Option<bool> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let fraction = fraction.trim_end_matches('0');
    let digits: i128 = format!("0{whole}{fraction}").parse().ok()?;
    // The server never carries hours into days or days into months, and rounds years to months.
    let is_dropped = [DAY, MONTH].into_iter().any(|limit| unit < limit && limit <= resolution);
    let step = if unit >= YEAR { resolution.max(MONTH) } else { resolution };
    let divisor = 10_i128.checked_pow(fraction.len().try_into().ok()?)?.checked_mul(step.into())?;
    Some(digits == 0 || (!is_dropped && digits.checked_mul(unit.into())? % divisor == 0))
}
