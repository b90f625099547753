//! The proleptic Gregorian calendar of `java.time`, and ISO 8601 timestamps, in UTC.
//!
//! Not the job of this module: clocks.

use std::fmt;

use jiff::civil::DateTime;
use jiff::fmt::temporal::Pieces;

/// The length of a day.
pub const MS_PER_DAY: i64 = 86_400_000;

/// A moment as date and time.
#[derive(Debug, Clone, Copy)]
pub struct Moment {
    /// Days since 1970-01-01.
    pub day: i64,
    pub year: i64,
    pub month: i64,
    pub day_of_month: i64,
    pub hour: i64,
    pub minute: i64,
    pub second: i64,
    pub ms: i64,
}

impl Moment {
    /// The moment at this time in milliseconds since 1970.
    pub fn at(at_ms: i64) -> Self {
        let day = at_ms.div_euclid(MS_PER_DAY);
        let ms = at_ms.rem_euclid(MS_PER_DAY);
        let (year, month, day_of_month) = date_of_day(day);
        Self {
            day,
            year,
            month,
            day_of_month,
            hour: ms / 3_600_000,
            minute: ms / 60_000 % 60,
            second: ms / 1000 % 60,
            ms: ms % 1000,
        }
    }
}

/// `2026-11-20 16:53:04`.
impl fmt::Display for Moment {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { year, month, day_of_month, hour, minute, second, .. } = self;
        write!(formatter, "{year:04}-{month:02}-{day_of_month:02} ")?;
        write!(formatter, "{hour:02}:{minute:02}:{second:02}")
    }
}

/// Year, month and day of the month of a day since 1970-01-01.
///
/// Years begin in March here, so that the leap day comes last.
pub fn date_of_day(day: i64) -> (i64, i64, i64) {
    let since_march_of_year_0 = day + DAYS_TO_1970;
    let era = since_march_of_year_0.div_euclid(DAYS_OF_400_YEARS);
    let day_of_era = since_march_of_year_0.rem_euclid(DAYS_OF_400_YEARS);
    let leap_days = day_of_era / 1460 - day_of_era / 36_524 + day_of_era / 146_096;
    let year_of_era = (day_of_era - leap_days) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    date_from_march(400 * era + year_of_era, day_of_year)
}

/// The day since 1970-01-01 of a date; none if there is no such date. The year 0 is 1 BC.
pub fn day_of_date(year: i64, month: i64, day_of_month: i64) -> Option<i64> {
    if i32::try_from(year).is_err() || !(1..=12).contains(&month) {
        return None;
    }
    let day = first_day_of_month(year, month) + day_of_month.clamp(0, 32) - 1;
    // The 31st of February is a day of March.
    (date_of_day(day) == (year, month, day_of_month)).then_some(day)
}

/// Milliseconds since 1970 of `YYYY-MM-DDThh:mm:ss.sss`, of which seconds and milliseconds may be
/// left out, with an offset from UTC such as `+02:00`, `+0200`, `+02` or `Z` behind it, or none;
/// none if the text is no such moment.
pub fn moment_ms(text: &str) -> Option<i64> {
    const EPOCH: DateTime = DateTime::constant(1970, 1, 1, 0, 0, 0, 0);
    let pieces = Pieces::parse(text).ok()?;
    let offset = pieces.to_numeric_offset();
    // The parser would ignore the name of a time zone, and would turn a leap second into 59.
    let is_exact = offset.is_some() || pieces.time_zone_annotation().is_none();
    let time = pieces.time().filter(|_| is_exact && text.contains(':') && !text.contains(":60"))?;
    let local = pieces.date().to_datetime(time).duration_since(EPOCH);
    let ms = i64::try_from(local.as_nanos().div_euclid(1_000_000)).ok()?;
    Some(ms - 1000 * i64::from(offset.map_or(0, |offset| offset.seconds())))
}

/// A moment in milliseconds since 1970, as Java writes one with its time zone:
/// `2026-11-20T16:31:58.5Z[UTC]`, as many digits behind the point as are needed.
pub fn zoned_text(at_ms: i64) -> String {
    let Moment { year, month, day_of_month, hour, minute, second, ms, .. } = Moment::at(at_ms);
    let fraction = match ms {
        0 => String::new(),
        ms => format!(".{ms:03}").trim_end_matches('0').to_owned(),
    };
    format!(
        "{year:04}-{month:02}-{day_of_month:02}T{hour:02}:{minute:02}:{second:02}{fraction}Z[UTC]"
    )
}

/// The first day of a month. A month outside 1 to 12 belongs to another year.
pub(crate) fn first_day_of_month(year: i64, month: i64) -> i64 {
    let (year, day_of_year) = month_from_march(year, month);
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    365 * year + leap_days + day_of_year - DAYS_TO_1970
}

/// As [`first_day_of_month`], in the Julian calendar.
pub(crate) fn first_day_of_julian_month(year: i64, month: i64) -> i64 {
    let (year, day_of_year) = month_from_march(year, month);
    365 * year + year.div_euclid(4) + day_of_year - JULIAN_DAYS_TO_1970
}

/// As [`date_of_day`], in the Julian calendar.
pub(crate) fn julian_date_of_day(day: i64) -> (i64, i64, i64) {
    let year = (4 * (day + JULIAN_DAYS_TO_1970) + 3).div_euclid(1461);
    date_from_march(year, day - first_day_of_julian_month(year, 3))
}

const DAYS_OF_400_YEARS: i64 = 146_097;

/// From 1 March of the year 0.
const DAYS_TO_1970: i64 = 719_468;
const JULIAN_DAYS_TO_1970: i64 = DAYS_TO_1970 + 2;

/// The year that begins in March and contains a month, and the month's first day in that year.
fn month_from_march(year: i64, month: i64) -> (i64, i64) {
    (year + (month - 3).div_euclid(12), (153 * (month - 3).rem_euclid(12) + 2) / 5)
}

fn date_from_march(year: i64, day_of_year: i64) -> (i64, i64, i64) {
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day_of_month = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = (month_from_march + 2) % 12 + 1;
    (year + i64::from(month <= 2), month, day_of_month)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_and_dates_belong_together() {
        for day in (-800_000..3_000_000).step_by(97) {
            let (year, month, day_of_month) = date_of_day(day);
            assert_eq!(day_of_date(year, month, day_of_month), Some(day));
            let (year, month, day_of_month) = julian_date_of_day(day);
            assert_eq!(first_day_of_julian_month(year, month) + day_of_month - 1, day);
        }
        assert_eq!(day_of_date(2000, 2, 29), Some(11_016));
        assert_eq!(day_of_date(2100, 2, 29), None);
        assert_eq!(day_of_date(2026, 13, 1), None);
    }

    #[test]
    fn moments_are_written_with_their_zone() {
        assert_eq!(zoned_text(1_577_836_800_000), "2020-01-01T00:00:00Z[UTC]");
        assert_eq!(zoned_text(1_577_836_799_050), "2019-12-31T23:59:59.05Z[UTC]");
        assert_eq!(zoned_text(-1), "1969-12-31T23:59:59.999Z[UTC]");
    }

    #[test]
    fn moments_are_read_with_and_without_an_offset() {
        let check = |text, ms| assert_eq!(moment_ms(text), ms, "{text}");
        check("1970-01-01T00:00:00.000", Some(0));
        check("2020-01-01T00:00:00.000", Some(1_577_836_800_000));
        check("2020-01-01T02:30:00.001+02:30", Some(1_577_836_800_001));
        check("2020-01-01T02:30:00.001+0230", Some(1_577_836_800_001));
        check("2019-12-31T22:00:00.000-02", Some(1_577_836_800_000));
        check("2020-01-01T00:00:00.000Z", Some(1_577_836_800_000));
        check("2020-01-01T00:00:00.5Z", Some(1_577_836_800_500));
        check("2020-01-01T00:00:00[Europe/Berlin]", None);
        check("2016-12-31T23:59:60Z", None);
        check("2020-01-01", None);
        check("2020-01-01T00:00:00", Some(1_577_836_800_000));
        check("2020-01-01T00:00:00Z", Some(1_577_836_800_000));
        check("2020-01-01T02:30+02:30", Some(1_577_836_800_000));
        check("2020-01-01T00", None);
        check("2020-01-32T00:00:00.000", None);
        check("2020-01-01T24:00:00.000", None);
        check("2020-01-01T00:00:00.000+é", None);
    }
}
