//! The time of a record, and the directory for that time.

use connect_api::data::Value;
use connect_api::{Error, Record, Result};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use object_store::path::Path;

/// `timestamp.extractor`
#[derive(PartialEq, Eq)]
pub(crate) enum TimeSource {
    Wallclock,
    Record,
    Field(String),
}

/// `path.format` with `partition.duration.ms`.
pub(crate) struct PathFormat {
    /// The pattern, translated for `strftime`.
    pattern: String,
    pub(crate) period_ms: i64,
    time_zone: TimeZone,
    /// The local start and the directory of the latest period.
    latest: (Option<i64>, String),
}

impl TimeSource {
    pub(super) fn time_ms(&self, record: &Record, now_ms: i64) -> Result<i64> {
        let name = match self {
            Self::Wallclock => return Ok(now_ms),
            Self::Record => {
                return record.timestamp.ok_or_else(|| Error::data("the record has no timestamp"));
            }
            Self::Field(name) => name,
        };
        let time_ms = field(&record.value.value, name).and_then(|value| match value {
            Value::Date(ms) | Value::PreciseDate(ms, _) => Some(*ms),
            Value::String(text) => parse_iso(text),
            _ => value.as_i64(),
        });
        time_ms.ok_or_else(|| {
            Error::data(format!("timestamp.field {name:?} has no milliseconds or ISO 8601 time"))
        })
    }
}

impl PathFormat {
    pub(crate) fn new(
        pattern: &str,
        locale: &str,
        period_ms: i64,
        time_zone: TimeZone,
    ) -> Result<Self, String> {
        let is_english = matches!(locale, "" | "US") || locale.starts_with("en");
        let pattern = translate(pattern, is_english)?;
        let pattern = Path::parse(pattern).map_err(|error| error.to_string())?.into();
        Ok(Self { pattern, period_ms, time_zone, latest: (None, String::new()) })
    }

    pub(super) fn directory(&mut self, time_ms: i64) -> Result<&str> {
        let out_of_range = || Error::data(format!("the time {time_ms} ms is out of range"));
        let local = local_ms(&self.time_zone, time_ms).ok_or_else(out_of_range)?;
        let start = local - local.rem_euclid(self.period_ms);
        if self.latest.0 != Some(start) {
            let time = Timestamp::from_millisecond(start).map_err(|_| out_of_range())?;
            let directory = jiff::fmt::strtime::format(&self.pattern, time);
            self.latest = (Some(start), directory.map_err(|_| out_of_range())?);
        }
        Ok(&self.latest.1)
    }
}

/// Shifts a time by the zone's offset. `None` beyond the year 9999.
pub(super) fn local_ms(zone: &TimeZone, time_ms: i64) -> Option<i64> {
    let offset = zone.to_offset(Timestamp::from_millisecond(time_ms).ok()?);
    Some(time_ms + i64::from(offset.seconds()) * 1000)
}

/// The field with this name, or else the nested field with this dotted path.
pub(super) fn field<'a>(value: &'a Value, name: &str) -> Option<&'a Value> {
    value.get(name).or_else(|| name.split('.').try_fold(value, |value, name| value.get(name)))
}

/// A time without an offset is in UTC.
fn parse_iso(text: &str) -> Option<i64> {
    let time = text.parse::<Timestamp>().or_else(|_| TimeZone::UTC.to_timestamp(text.parse()?));
    Some(time.ok()?.as_millisecond())
}

/// Translates a pattern of Joda-Time, whose `Y`, `w` and `e` differ from `SimpleDateFormat`'s.
fn translate(pattern: &str, is_english: bool) -> Result<String, String> {
    let (mut out, mut is_quoted) = (String::new(), false);
    let mut characters = pattern.chars().peekable();
    while let Some(letter) = characters.next() {
        if letter == '\'' && characters.next_if_eq(&'\'').is_none() {
            is_quoted = !is_quoted;
        } else if is_quoted || !letter.is_ascii_alphabetic() {
            out.extend(std::iter::repeat_n(letter, if letter == '%' { 2 } else { 1 }));
        } else {
            let count = 1 + std::iter::from_fn(|| characters.next_if_eq(&letter)).count();
            let unsupported = || format!("{} is not supported", letter.to_string().repeat(count));
            let directive = directive(letter, count).ok_or_else(unsupported)?;
            if !is_english && "aAbBp".contains(directive) {
                return Err("names of months and days need an English locale".into());
            }
            out.extend([if count == 1 { "%-" } else { "%" }, directive]);
        }
    }
    Ok(out)
}

const fn directive(letter: char, count: usize) -> Option<&'static str> {
    Some(match (letter, count) {
        ('Y' | 'y', 2) => "y",
        ('Y' | 'y', ..=4) => "Y",
        ('x', 2) => "g",
        ('x', ..=4) => "G",
        ('M', ..=2) => "m",
        ('M', 3) => "b",
        ('M', _) => "B",
        ('w', ..=2) => "V",
        ('D', 1 | 3) => "j",
        ('d', ..=2) => "d",
        ('e', 1) => "u",
        ('E', ..=3) => "a",
        ('E', _) => "A",
        ('a', _) => "p",
        ('H', ..=2) => "H",
        ('h', ..=2) => "I",
        ('m', ..=2) => "M",
        ('s', ..=2) => "S",
        ('S', 3) => "3f",
        _ => return None,
    })
}
