//! The fields of a date pattern, and the calendar that they refer to.
//!
//! As in `GregorianCalendar`, dates before 15 October 1582 are Julian. Weeks start on Sunday, and
//! the first week of a year or month is the week of its first day.

use crate::calendar;

pub(super) const LETTERS: &str = "GyYMLwWDdFEuaHkKhmsSzZX";
pub(super) const ERAS: [&str; 2] = ["BC", "AD"];
pub(super) const HALF_DAYS: [&str; 2] = ["AM", "PM"];
pub(super) const UTC_NAME: &str = "Coordinated Universal Time";
pub(super) const WEEKDAYS: [&str; 7] =
    ["Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"];
pub(super) const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

const FIRST_GREGORIAN_DAY: i64 = -141_427;
const FIRST_GREGORIAN_YEAR: i64 = 1582;

/// The first day of a month, given the year and the month, in one calendar.
pub(super) type MonthStart = fn(i64, i64) -> i64;

#[derive(Debug, Clone, Copy)]
pub(super) enum Part {
    Literal(char),
    Field(Field),
}

/// A pattern letter and its number of repetitions.
#[derive(Debug, Clone, Copy)]
pub(super) struct Field {
    pub(super) letter: char,
    pub(super) count: usize,
}

impl Field {
    pub(super) const fn is_numeric(self) -> bool {
        match self.letter {
            'M' | 'L' => self.count < 3,
            'G' | 'E' | 'a' | 'z' | 'Z' | 'X' => false,
            _ => true,
        }
    }
}

/// Year, month and day of the month.
pub(super) fn date_of_day(day: i64) -> (i64, i64, i64) {
    if day < FIRST_GREGORIAN_DAY {
        calendar::julian_date_of_day(day)
    } else {
        calendar::date_of_day(day)
    }
}

/// Computes a day from the fields of `year`. A Julian year stays Julian however far they carry.
pub(super) fn find_day(year: i64, compute: impl Fn(MonthStart) -> i64) -> i64 {
    let day = compute(calendar::first_day_of_month);
    if day < FIRST_GREGORIAN_DAY || year < FIRST_GREGORIAN_YEAR {
        compute(calendar::first_day_of_julian_month)
    } else {
        day
    }
}

/// The index in [`WEEKDAYS`].
pub(super) const fn weekday(day: i64) -> i64 {
    (day + 4).rem_euclid(7)
}

pub(super) const fn week_start(day: i64) -> i64 {
    day - weekday(day)
}
