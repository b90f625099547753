//! Dates, times and intervals under each `time.precision.mode` and `interval.handling.mode`.
//!
//! The calendar is the proleptic Gregorian one, and the session's time zone is UTC.

use connect_api::data::{Schema, SchemaBuilder, Type, Value};
use java::calendar::{MS_PER_DAY, day_of_date};

use crate::schemas::semantic;

const SECOND_US: i64 = 1_000_000;
const DAY_US: i64 = MS_PER_DAY * 1000;
/// A twelfth of 365.25 days.
const MONTH_US: i64 = DAY_US * 1461 / 48;
/// Debezium's values for `infinity` and `-infinity`.
const INFINITE_DAYS: [i32; 2] = [2_146_033_979, -2_147_472_691];
const INFINITE_MS: [i64; 2] = [9_223_372_036_825_200_000, -9_223_372_036_832_400_000];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TimeMode {
    Adaptive,
    AdaptiveTimeMicroseconds,
    Connect,
    IsoString,
    Microseconds,
    Nanoseconds,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Temporal {
    Date(Unit),
    Time(Unit),
    Timestamp(Unit),
    /// Debezium converts the time to UTC, which loses its zone.
    ZonedTime {
        keeps_zone: bool,
    },
    ZonedTimestamp {
        digits: usize,
    },
    Interval {
        is_text: bool,
    },
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Unit {
    Milliseconds,
    Microseconds,
    Nanoseconds,
    Connect,
    Iso,
}

/// The parts of `0044-03-15 12:00:00.5+00 BC`.
struct DateTime<'a> {
    /// The year 0 is 1 BC.
    year: i64,
    month_and_day: &'a str,
    time: &'a str,
}

impl TimeMode {
    pub(super) fn date(self) -> Temporal {
        Temporal::Date(self.unit(0))
    }

    pub(super) fn time(self, digits: i32) -> Temporal {
        Temporal::Time(self.unit(if self == Self::AdaptiveTimeMicroseconds { 6 } else { digits }))
    }

    pub(super) fn timestamp(self, digits: i32) -> Temporal {
        Temporal::Timestamp(self.unit(digits))
    }

    fn unit(self, digits: i32) -> Unit {
        match self {
            Self::Adaptive | Self::AdaptiveTimeMicroseconds if digits <= 3 => Unit::Milliseconds,
            Self::Connect => Unit::Connect,
            Self::IsoString => Unit::Iso,
            Self::Nanoseconds => Unit::Nanoseconds,
            _ => Unit::Microseconds,
        }
    }
}

impl Temporal {
    pub(super) fn schema(self) -> SchemaBuilder {
        let (name, kind) = match self {
            Self::Date(Unit::Connect) => return Schema::date(),
            Self::Time(Unit::Connect) => return Schema::time(),
            Self::Timestamp(Unit::Connect) => return Schema::timestamp(),
            Self::Date(Unit::Iso) => ("IsoDate", Type::String),
            Self::Date(_) => ("Date", Type::Int32),
            Self::Time(Unit::Milliseconds) => ("Time", Type::Int32),
            Self::Time(Unit::Microseconds) => ("MicroTime", Type::Int64),
            Self::Time(Unit::Nanoseconds) => ("NanoTime", Type::Int64),
            Self::Time(Unit::Iso) => ("IsoTime", Type::String),
            Self::Timestamp(Unit::Milliseconds) => ("Timestamp", Type::Int64),
            Self::Timestamp(Unit::Microseconds) => ("MicroTimestamp", Type::Int64),
            Self::Timestamp(Unit::Nanoseconds) => ("NanoTimestamp", Type::Int64),
            Self::Timestamp(Unit::Iso) => ("IsoTimestamp", Type::String),
            Self::ZonedTime { .. } => ("ZonedTime", Type::String),
            Self::ZonedTimestamp { .. } => ("ZonedTimestamp", Type::String),
            Self::Interval { is_text: true } => ("Interval", Type::String),
            Self::Interval { is_text: false } => ("MicroDuration", Type::Int64),
        };
        semantic(&format!("time.{name}"), kind)
    }

    pub(super) const fn zero_text(self) -> &'static str {
        match self {
            Self::Time(_) => "00:00:00",
            Self::ZonedTime { .. } => "00:00:00+00",
            Self::Interval { .. } => "PT0S",
            _ => "1970-01-01",
        }
    }

    pub(super) fn parse(self, text: &str) -> Option<Value> {
        if text.ends_with("infinity") {
            return Some(self.infinity(text));
        }
        Some(match self {
            Self::Date(Unit::Iso) => DateTime::split(text)?.iso(&[]),
            Self::Date(Unit::Connect) => {
                Value::Date(DateTime::split(text)?.day()?.checked_mul(MS_PER_DAY)?)
            }
            Self::Date(_) => Value::Int32(DateTime::split(text)?.day()?.try_into().ok()?),
            Self::Time(Unit::Iso) => format!("{text}Z").into(),
            Self::Time(Unit::Milliseconds) => {
                Value::Int32((time_us(text)? / 1000).try_into().ok()?)
            }
            Self::Time(unit) => unit.value(time_us(text)?)?,
            Self::Timestamp(Unit::Iso) => return Self::ZonedTimestamp { digits: 0 }.parse(text),
            // The last years overflow only as microseconds.
            Self::Timestamp(Unit::Milliseconds) => {
                let at = DateTime::split(text)?;
                at.day()?.checked_mul(MS_PER_DAY)?.checked_add(time_us(at.time)? / 1000)?.into()
            }
            Self::Timestamp(unit) => {
                let at = DateTime::split(text)?;
                let at_us = at.day()?.checked_mul(DAY_US)?.checked_add(time_us(at.time)?)?;
                // A sink reads the largest numbers as infinity, whatever their unit.
                unit.value(at_us).filter(|it| it.as_i64().is_none_or(|it| it < INFINITE_MS[0]))?
            }
            Self::ZonedTimestamp { digits } => {
                let at = DateTime::split(text)?;
                let fraction = at.time.len().saturating_sub("00:00:00".len());
                let padding = ".000000".get(fraction..=digits).filter(|_| digits > 0);
                at.iso(&["T", at.time, padding.unwrap_or_default()])
            }
            Self::ZonedTime { keeps_zone: true } => iso_time(text)?.into(),
            Self::ZonedTime { .. } => utc_time(text)?.into(),
            Self::Interval { is_text } => interval(text, is_text)?,
        })
    }

    fn infinity(self, text: &str) -> Value {
        let sign = usize::from(text.starts_with('-'));
        match self {
            Self::Date(Unit::Iso)
            | Self::Timestamp(Unit::Iso)
            | Self::ZonedTimestamp { .. }
            | Self::Interval { is_text: true } => text.into(),
            Self::Date(Unit::Connect) => Value::Date(i64::from(INFINITE_DAYS[sign]) * MS_PER_DAY),
            Self::Date(_) => INFINITE_DAYS[sign].into(),
            Self::Timestamp(Unit::Connect) => Value::Date(INFINITE_MS[sign]),
            Self::Timestamp(Unit::Milliseconds) => INFINITE_MS[sign].into(),
            _ => [i64::MAX, i64::MIN][sign].into(),
        }
    }
}

impl Unit {
    fn value(self, microseconds: i64) -> Option<Value> {
        Some(match self {
            Self::Connect => Value::Date(microseconds.div_euclid(1000)),
            Self::Milliseconds => microseconds.div_euclid(1000).into(),
            Self::Nanoseconds => microseconds.checked_mul(1000)?.into(),
            _ => microseconds.into(),
        })
    }
}

impl<'a> DateTime<'a> {
    fn split(text: &'a str) -> Option<Self> {
        let before_christ = text.strip_suffix(" BC");
        let (year, rest) = before_christ.unwrap_or(text).split_once('-')?;
        let (month_and_day, time) = rest.split_once(' ').unwrap_or((rest, "00:00:00"));
        let year = i64::from(year.parse::<u32>().ok()?);
        let year = if before_christ.is_some() { 1 - year } else { year };
        Some(Self { year, month_and_day, time: time.strip_suffix("+00").unwrap_or(time) })
    }

    fn day(&self) -> Option<i64> {
        let (month, day) = self.month_and_day.split_once('-')?;
        day_of_date(self.year, month.parse::<u8>().ok()?.into(), day.parse::<u8>().ok()?.into())
    }

    fn iso(&self, time: &[&str]) -> Value {
        let year = self.year;
        let year =
            if (0..10_000).contains(&year) { format!("{year:04}") } else { format!("{year:+05}") };
        [&[&year, "-", self.month_and_day], time, &["Z"]].concat().concat().into()
    }
}

/// The microseconds of `12`, `12:30` or `12:30:01.5`.
fn time_us(text: &str) -> Option<i64> {
    let mut parts = text.splitn(3, ':').zip([3600, 60, 1]);
    parts.try_fold(0_i64, |sum, (part, unit)| sum.checked_add(millionths(part)?.checked_mul(unit)?))
}

/// A signed number with up to six fraction digits, multiplied by a million.
fn millionths(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let unit = 10_i64.pow(6_usize.checked_sub(fraction.len())? as u32);
    let fraction = fraction.parse::<i64>().ok()? * if text.starts_with('-') { -unit } else { unit };
    whole.parse::<i64>().ok()?.checked_mul(SECOND_US)?.checked_add(fraction)
}

/// Rewrites the offset of a time, which PostgreSQL prints without its minutes if they are zero.
fn iso_time(text: &str) -> Option<String> {
    let (local, zone) = text.split_at(text.find(['+', '-'])?);
    Some(match zone {
        "+00" => format!("{local}Z"),
        _ if zone.contains(':') => text.to_owned(),
        _ => format!("{text}:00"),
    })
}

fn utc_time(text: &str) -> Option<String> {
    let (local, zone) = text.split_once(['+', '-'])?;
    let offset = time_us(zone)?.checked_mul(if text.contains('-') { -1 } else { 1 })?;
    let second = time_us(local)?.checked_sub(offset)?.rem_euclid(DAY_US) / SECOND_US;
    let fraction = local.find('.').map_or("", |point| &local[point..]);
    Some(format!("{:02}:{:02}:{:02}{fraction}Z", second / 3600, second / 60 % 60, second % 60))
}

/// Converts `P1Y-2DT3.5S`.
fn interval(text: &str, is_text: bool) -> Option<Value> {
    let text = text.strip_prefix('P')?;
    let (date, time) = text.split_once('T').unwrap_or((text, ""));
    let [years, months, days] = designated(date, ['Y', 'M', 'D']);
    let [hours, minutes, seconds] = designated(time, ['H', 'M', 'S']);
    if is_text {
        return Some(format!("P{years}Y{months}M{days}DT{hours}H{minutes}M{seconds}S").into());
    }
    let units = [12 * MONTH_US, MONTH_US, DAY_US, 3600 * SECOND_US, 60 * SECOND_US];
    let mut sum = millionths(seconds)?;
    for (count, unit) in [years, months, days, hours, minutes].into_iter().zip(units) {
        sum = sum.checked_add(count.parse::<i64>().ok()?.checked_mul(unit)?)?;
    }
    Some(sum.into())
}

/// The number before each designator, or 0.
fn designated(mut text: &str, designators: [char; 3]) -> [&str; 3] {
    designators.map(|designator| {
        let number;
        (number, text) = text.split_once(designator).unwrap_or(("0", text));
        number
    })
}
