//! Avro's logical types for dates and times, as text in ISO 8601.
//!
//! Invariant: parsing a printed value gives the same number. A number that has no such text, as in
//! a year after 9999, is not printed.

use java::calendar::{date_of_day, day_of_date, moment_ms};

use super::Node;

const SECONDS_PER_DAY: i64 = 86_400;

/// The meaning of an `int` or a `long`. `digits` counts the places after the decimal point.
#[derive(Clone, Copy)]
pub(super) enum Time {
    Date,
    OfDay { digits: u32 },
    Timestamp { digits: u32, is_local: bool },
}

impl Time {
    pub(super) fn of(node: &Node) -> Option<Self> {
        let name = node.property("logicalType")?.as_str()?;
        let Some((kind, unit)) = name.rsplit_once('-') else {
            return (name == "date").then_some(Self::Date);
        };
        let digits = match unit {
            "millis" => 3,
            "micros" => 6,
            "nanos" => 9,
            _ => return None,
        };
        match kind {
            "time" => Some(Self::OfDay { digits }),
            "timestamp" => Some(Self::Timestamp { digits, is_local: false }),
            "local-timestamp" => Some(Self::Timestamp { digits, is_local: true }),
            _ => None,
        }
    }

    pub(super) fn print(self, number: i64) -> Option<String> {
        match self {
            Self::Date => print_date(number),
            Self::OfDay { digits } => {
                (0..units_per_day(digits)).contains(&number).then(|| print_time(number, digits))
            }
            Self::Timestamp { digits, is_local } => {
                let date = print_date(number.div_euclid(units_per_day(digits)))?;
                let time = print_time(number.rem_euclid(units_per_day(digits)), digits);
                Some(format!("{date}T{time}{}", if is_local { "" } else { "Z" }))
            }
        }
    }

    /// A text with as many places as the type has.
    pub(super) fn example(self) -> String {
        self.print(1).unwrap_or_default()
    }

    /// Returns none for a text that is more precise than the type, because nothing may be dropped.
    pub(super) fn parse(self, text: &str) -> Option<i64> {
        let has_zone = |time: &str| time.contains(['Z', '+', '-']);
        match self {
            Self::Date => {
                let mut parts = text.split('-').map(|part| part.parse().ok());
                let day = day_of_date(parts.next()??, parts.next()??, parts.next()??);
                day.filter(|_| parts.next().is_none())
            }
            Self::OfDay { .. } if has_zone(text) => None,
            Self::OfDay { digits } => parse_timestamp(&format!("1970-01-01T{text}"), digits),
            Self::Timestamp { is_local: true, .. } if has_zone(text.split_once('T')?.1) => None,
            Self::Timestamp { digits, .. } => parse_timestamp(text, digits),
        }
    }
}

const fn units_per_day(digits: u32) -> i64 {
    SECONDS_PER_DAY * 10_i64.pow(digits)
}

fn print_date(day: i64) -> Option<String> {
    let (year, month, day_of_month) = date_of_day(i32::try_from(day).ok()?.into());
    (0..=9999).contains(&year).then(|| format!("{year:04}-{month:02}-{day_of_month:02}"))
}

fn print_time(units: i64, digits: u32) -> String {
    let (seconds, fraction) = (units / 10_i64.pow(digits), units % 10_i64.pow(digits));
    let time = format!("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
    let width = digits as usize;
    if fraction == 0 { time } else { format!("{time}.{fraction:0width$}") }
}

fn parse_timestamp(text: &str, digits: u32) -> Option<i64> {
    let (whole, rest) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let zone = rest.trim_start_matches(|it: char| it.is_ascii_digit());
    let fraction = rest[..rest.len() - zone.len()].trim_end_matches('0');
    let width = Some(digits as usize).filter(|width| fraction.len() <= *width)?;
    let fraction: i128 = format!("{fraction:0<width$}").parse().ok()?;
    let seconds =
        moment_ms(&format!("{whole}{zone}")).filter(|_| !zone.contains(['.', ',']))? / 1000;
    (i128::from(seconds) * 10_i128.pow(digits) + fraction).try_into().ok()
}
