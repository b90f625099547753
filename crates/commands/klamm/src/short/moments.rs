//! Reads a point in time, as people type it and as Klamm prints it.
//!
//! A date without a zone is in UTC, as in Kafka's tools. A time of day without a zone is local,
//! because the user has read it on a clock.

use java::calendar::{self, MS_PER_DAY, Moment};
use jiff::Timestamp;
use jiff::civil::Time;
use jiff::tz::TimeZone;
use terminal::measures::parse_duration_ms;

/// The forms of a time, for an error.
pub(super) const EXAMPLES: &str = "such as 20m, 14:00 or 2027-01-31T08:00Z";
/// A smaller number would be a time before 2001, and is more likely a mistake.
const MILLISECONDS_MIN: i64 = 1_000_000_000_000;

/// The present time, and the time zone of the user.
pub(super) struct Clock {
    now_ms: i64,
    zone: TimeZone,
}

impl Clock {
    pub(super) fn of_system() -> Self {
        Self { now_ms: net::clock::wall_ms(), zone: TimeZone::system() }
    }

    /// Reads a time. A time of day is the latest such time that has passed.
    pub(super) fn moment_ms(&self, text: &str) -> Option<i64> {
        self.read(text, |today_ms| if today_ms > self.now_ms { -1 } else { 0 }, self.now_ms)
    }

    /// Reads the end of a period. A time of day is the first such time after the period's start.
    pub(super) fn end_ms(&self, text: &str, start_ms: i64) -> Option<i64> {
        self.read(text, |same_day_ms| i64::from(same_day_ms < start_ms), start_ms)
    }

    /// For a time of day, `shift` returns the number of days to add to the day of `near_ms`.
    fn read(&self, text: &str, shift: impl Fn(i64) -> i64, near_ms: i64) -> Option<i64> {
        let text = text.trim();
        // The log prints its times in brackets.
        let text = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
        let text = &text.strip_suffix(" UTC").map_or(text.to_owned(), |rest| format!("{rest}Z"));
        let ago_ms = parse_duration_ms(text.strip_suffix(" ago").unwrap_or(text));
        let moment_ms = ago_ms
            .map(|ago_ms| self.now_ms.saturating_sub(ago_ms))
            .or_else(|| calendar::moment_ms(text))
            .or_else(|| calendar::moment_ms(&format!("{text}T00:00")))
            .or_else(|| {
                text.parse().ok().filter(|ms| (MILLISECONDS_MIN..=self.now_ms).contains(ms))
            })
            .or_else(|| {
                let days = shift(self.on_day_of(text, near_ms, 0)?);
                self.on_day_of(text, near_ms, days)
            });
        // A negative timestamp has a special meaning in ListOffsets.
        moment_ms.map(|moment_ms| moment_ms.max(0))
    }

    /// Returns a time of day, on the day that is `days` after the day of `near_ms`.
    fn on_day_of(&self, text: &str, near_ms: i64, days: i64) -> Option<i64> {
        let (hour, rest) = text.split_once(':')?;
        let text = format!("{hour:0>2}:{rest}");
        if let Some(in_first_day_ms) = calendar::moment_ms(&format!("1970-01-01T{text}"))
            && text.contains(['Z', '+', '-'])
        {
            let day = near_ms.div_euclid(MS_PER_DAY) + days;
            return Some(day * MS_PER_DAY + in_first_day_ms.rem_euclid(MS_PER_DAY));
        }
        let near = self.zone.to_datetime(Timestamp::from_millisecond(near_ms).ok()?);
        let date = near.date().checked_add(jiff::Span::new().days(days)).ok()?;
        let local = date.to_datetime(text.parse::<Time>().ok()?);
        Some(self.zone.to_timestamp(local).ok()?.as_millisecond())
    }
}

/// Formats a time in UTC.
pub(super) fn text(moment_ms: i64) -> String {
    format!("{}Z", Moment::at(moment_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The clock shows 14:10, two hours ahead of UTC.
    fn clock() -> Clock {
        let now_ms = calendar::moment_ms("2027-01-31T12:10Z").unwrap();
        Clock { now_ms, zone: TimeZone::fixed(jiff::tz::offset(2)) }
    }

    #[test]
    fn every_printed_form_of_a_time_is_read() {
        for printed in [
            "2027-01-31 12:00:00Z",
            "2027-01-31 12:00:00 UTC",
            "2027-01-31 12:00:00",
            "2027-01-31 14:00:00.000+02:00",
            "2027-01-31T12:00:00Z[UTC]",
            "[2027-01-31 12:00:00,000Z]",
            "1801396800000",
            "10 min 0 s",
            "10m ago",
            "14:00",
            "14:00:00",
            "12:00:00Z",
            "07:00-05:00",
        ] {
            assert_eq!(clock().moment_ms(printed).map(text).unwrap(), "2027-01-31 12:00:00Z");
        }
        for wrong in ["", "501", "1400", "25:00", "yesterday", "9999999999999"] {
            assert_eq!(clock().moment_ms(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_period_starts_in_the_past_and_ends_after_its_start() {
        let period = |since, until| {
            let start_ms = clock().moment_ms(since).unwrap();
            [start_ms, clock().end_ms(until, start_ms).unwrap()].map(text)
        };
        assert_eq!(period("14:00", "14:20"), ["2027-01-31 12:00:00Z", "2027-01-31 12:20:00Z"]);
        assert_eq!(period("23:50", "0:10"), ["2027-01-30 21:50:00Z", "2027-01-30 22:10:00Z"]);
        assert_eq!(period("2027-01-02", "9:00"), ["2027-01-02 00:00:00Z", "2027-01-02 07:00:00Z"]);
    }
}
