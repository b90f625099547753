//! Dates, times and timestamps in PostgreSQL's input syntax.

use std::fmt::{Result, Write};

use java::calendar::date_of_day;
use jiff::tz::TimeZone;

const SECONDS_PER_DAY: i64 = 86_400;
/// The numbers that Debezium sends for infinite timestamps, in any unit.
const INFINITY: i64 = 9_223_372_036_825_200_000;
const NEGATIVE_INFINITY: i64 = -9_223_372_036_832_400_000;
/// Likewise for dates. Both are outside the range of PostgreSQL.
const INFINITE_DAY: i64 = 2_146_033_979;
const NEGATIVE_INFINITE_DAY: i64 = -2_147_472_691;

pub(super) fn write_date(out: &mut String, day: i64) -> Result {
    match day {
        INFINITE_DAY => out.write_str("infinity"),
        NEGATIVE_INFINITE_DAY => out.write_str("-infinity"),
        _ => write_day(out, day).and_then(|era| out.write_str(era)),
    }
}

/// A time outside of a day is valid for an `interval` column.
pub(super) fn write_time(out: &mut String, units: i64, units_per_second: i64) -> Result {
    let sign = if units < 0 { "-" } else { "" };
    let (seconds, fraction) = ((units / units_per_second).abs(), (units % units_per_second).abs());
    let (hour, minute, second) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    let digits = units_per_second.ilog10() as usize;
    write!(out, "{sign}{hour:02}:{minute:02}:{second:02}.{fraction:0digits$}")
}

pub(super) fn write_timestamp(
    out: &mut String,
    units: i64,
    units_per_second: i64,
    zone: &TimeZone,
) -> Result {
    match units {
        INFINITY.. => out.write_str("infinity"),
        ..=NEGATIVE_INFINITY => out.write_str("-infinity"),
        _ => {
            let seconds = units.div_euclid(units_per_second);
            write_moment(out, seconds, units.rem_euclid(units_per_second), units_per_second, zone)
        }
    }
}

/// Writes the local time and its offset, which a column without a time zone ignores.
pub(super) fn write_moment(
    out: &mut String,
    seconds: i64,
    fraction: i64,
    units_per_second: i64,
    zone: &TimeZone,
) -> Result {
    let offset = jiff::Timestamp::from_second(seconds).map_or(0, |it| zone.to_offset(it).seconds());
    let local = seconds + i64::from(offset);
    let era = write_day(out, local.div_euclid(SECONDS_PER_DAY))?;
    out.push(' ');
    let time = local.rem_euclid(SECONDS_PER_DAY) * units_per_second;
    write_time(out, time + fraction, units_per_second)?;
    let (sign, offset) = (if offset < 0 { '-' } else { '+' }, offset.abs());
    write!(out, "{sign}{:02}", offset / 3600)?;
    if offset % 3600 != 0 {
        write!(out, ":{:02}:{:02}", offset / 60 % 60, offset % 60)?;
    }
    out.write_str(era)
}

/// Rewrites the signed years and the year zero of ISO 8601, which PostgreSQL rejects.
pub(super) fn write_iso(out: &mut String, text: &str) -> Result {
    let year_end = text.match_indices('-').map(|(index, _)| index).find(|index| *index > 0);
    let (year, rest) = text.split_at(year_end.unwrap_or(0));
    let Ok(year) = year.parse::<i32>() else { return out.write_str(text) };
    let (year, era) = year_and_era(year.into());
    write!(out, "{year:04}{rest}{era}")
}

/// Returns the era, which ends the value.
fn write_day(out: &mut String, day: i64) -> std::result::Result<&'static str, std::fmt::Error> {
    let (year, month, day) = date_of_day(day);
    let (year, era) = year_and_era(year);
    write!(out, "{year:04}-{month:02}-{day:02}").map(|()| era)
}

const fn year_and_era(year: i64) -> (i64, &'static str) {
    if year > 0 { (year, "") } else { (1 - year, " BC") }
}
