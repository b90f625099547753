//! Resolution of parsed fields to a timestamp, by the documented rules of a lenient `Calendar`.
//!
//! If fields conflict, the combination that was completed last wins. Values outside a field's
//! range carry over, and missing fields default to 1970-01-01 00:00.

use super::fields::{MonthStart, find_day, week_start, weekday};
use crate::calendar::{MS_PER_DAY, day_of_date};

#[derive(Clone, Copy)]
pub(super) enum Unit {
    Era,
    Year,
    WeekYear,
    Month,
    WeekOfYear,
    WeekOfMonth,
    DayOfYear,
    DayOfMonth,
    WeekdayInMonth,
    Weekday,
    HalfDay,
    HourOfDay,
    Hour,
    Minute,
    Second,
    Millisecond,
    ZoneMinutes,
}

const UNIT_COUNT: usize = Unit::ZoneMinutes as usize + 1;

#[derive(Default)]
pub(super) struct ParsedFields {
    values: [i64; UNIT_COUNT],
    /// The order in which the fields were set, from 1; 0 for a missing field.
    ranks: [usize; UNIT_COUNT],
    set_count: usize,
}

impl ParsedFields {
    pub(super) const fn set(&mut self, unit: Unit, value: i64) {
        self.set_count += 1;
        self.values[unit as usize] = value;
        self.ranks[unit as usize] = self.set_count;
    }

    pub(super) const fn add_century(&mut self) {
        self.values[Unit::Year as usize] += 100;
        self.values[Unit::WeekYear as usize] += 100;
    }

    /// Milliseconds since the epoch, which wrap on overflow as in Java.
    pub(super) fn resolve(&self) -> i64 {
        let hour = if self.rank(Unit::HourOfDay) > self.joint_rank(Unit::Hour, Unit::HalfDay) {
            self.value(Unit::HourOfDay, 0)
        } else {
            self.value(Unit::Hour, 0) + 12 * self.value(Unit::HalfDay, 0)
        };
        let seconds = (hour * 60 + self.value(Unit::Minute, 0)) * 60 + self.value(Unit::Second, 0);
        let ms = seconds * 1000 + self.value(Unit::Millisecond, 0);
        let day =
            find_day(self.year(), |month_start| self.day(month_start) + ms.div_euclid(MS_PER_DAY));
        let ms = ms.rem_euclid(MS_PER_DAY) - self.value(Unit::ZoneMinutes, 0) * 60_000;
        day.wrapping_mul(MS_PER_DAY).wrapping_add(ms)
    }

    /// Whether no field carries over into a larger one that the text also has. The end of a day,
    /// 24:00, and a leap second exist.
    pub(super) fn exists(&self) -> bool {
        let fits = |unit, larger, last| {
            self.rank(larger) == 0 || (0..=last).contains(&self.value(unit, 0))
        };
        let (month, day) = (self.value(Unit::Month, 1), self.value(Unit::DayOfMonth, 1));
        (self.rank(Unit::Month) == 0 || day_of_date(self.year(), month, day).is_some())
            && fits(Unit::HourOfDay, Unit::DayOfMonth, 24)
            && fits(Unit::Minute, Unit::HourOfDay, 59)
            && fits(Unit::Second, Unit::Minute, 60)
    }

    fn day(&self, month_start: MonthStart) -> i64 {
        let day_of_week = self.value(Unit::Weekday, 0);
        let year = self.year();
        let week_of_year =
            || week_start(month_start(year, 1)) + 7 * (self.value(Unit::WeekOfYear, 1) - 1);
        if self.is_week_date() {
            // Java reads a weekday outside its range as counted from Monday.
            let shift = if (0..7).contains(&day_of_week) {
                day_of_week
            } else {
                7 * day_of_week.div_euclid(7) + (day_of_week + 1).rem_euclid(7)
            };
            return week_of_year() + shift;
        }
        let month = self.value(Unit::Month, 1);
        let first_day = month_start(year, month);
        // Java counts the days within a month in 32 bits, which wrap on overflow.
        let wrapped = |days: i64| i64::from(days as i32);
        match self.deciding_unit() {
            unit @ Unit::DayOfYear => month_start(year, 1) + self.value(unit, 1) - 1,
            Unit::WeekOfYear => week_of_year() + day_of_week.rem_euclid(7),
            unit @ Unit::WeekOfMonth => {
                let days = wrapped(7 * (self.value(unit, 1) - 1));
                week_start(first_day) + days + day_of_week.rem_euclid(7)
            }
            unit @ Unit::WeekdayInMonth => {
                let days_to_week_end = match self.value(unit, 1) {
                    from_end @ ..0 => month_start(year, month + 1) - first_day + 7 * (from_end + 1),
                    ordinal => 7 * ordinal,
                };
                let earliest = first_day + wrapped(days_to_week_end) - 7;
                earliest + (day_of_week - weekday(earliest)).rem_euclid(7)
            }
            unit => first_day + self.value(unit, 1) - 1,
        }
    }

    const fn year(&self) -> i64 {
        if self.is_week_date() {
            return self.value(Unit::WeekYear, 0);
        }
        let year = self.value(Unit::Year, 1970);
        if self.value(Unit::Era, 1) == 0 { 1 - year } else { year }
    }

    const fn is_week_date(&self) -> bool {
        self.rank(Unit::WeekYear) > self.rank(Unit::Year)
    }

    /// The field that selects the day. A week is complete only together with a weekday.
    fn deciding_unit(&self) -> Unit {
        let later =
            |first, second| if self.rank(second) > self.rank(first) { second } else { first };
        let day = later(Unit::DayOfMonth, Unit::DayOfYear);
        let week = later(later(Unit::WeekdayInMonth, Unit::WeekOfMonth), Unit::WeekOfYear);
        let week_rank = match self.rank(day) {
            0 => self.rank(later(week, Unit::Weekday)),
            _ => self.joint_rank(week, Unit::Weekday),
        };
        if week_rank > self.rank(day) { week } else { day }
    }

    fn joint_rank(&self, first: Unit, second: Unit) -> usize {
        let (first, second) = (self.rank(first), self.rank(second));
        if first.min(second) == 0 { 0 } else { first.max(second) }
    }

    const fn rank(&self, unit: Unit) -> usize {
        self.ranks[unit as usize]
    }

    const fn value(&self, unit: Unit, default: i64) -> i64 {
        if self.rank(unit) == 0 { default } else { self.values[unit as usize] }
    }
}
