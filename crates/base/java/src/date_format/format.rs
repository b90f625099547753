//! Formatting of a timestamp by a date pattern.

use std::fmt::Write;

use super::fields::{
    ERAS, Field, HALF_DAYS, MONTHS, Part, UTC_NAME, WEEKDAYS, date_of_day, find_day, week_start,
    weekday,
};
use crate::calendar::Moment;

pub(super) fn format(parts: &[Part], at_ms: i64) -> String {
    let mut moment = Moment::at(at_ms);
    (moment.year, moment.month, moment.day_of_month) = date_of_day(moment.day);
    let mut text = String::with_capacity(parts.len() * 3);
    for part in parts {
        match *part {
            Part::Literal(character) => text.push(character),
            Part::Field(field) if field.is_numeric() => {
                push_number(&mut text, field, number(field.letter, &moment));
            }
            Part::Field(field) => text.push_str(name(field, &moment)),
        }
    }
    text
}

fn push_number(text: &mut String, Field { letter, count }: Field, number: i64) {
    if number < 0 {
        text.push('-');
    }
    let is_short_year = matches!(letter, 'y' | 'Y') && count == 2;
    let digits = if is_short_year { number.abs() % 100 } else { number.abs() };
    let digit_count = digits.max(1).ilog10() as usize + 1;
    text.extend(std::iter::repeat_n('0', count.saturating_sub(digit_count)));
    write!(text, "{digits}").expect("a string accepts any write");
}

fn number(letter: char, moment: &Moment) -> i64 {
    let Moment { day, year, month, day_of_month, hour, minute, second, ms } = *moment;
    let first_day = |year, month| find_day(year, |month_start| month_start(year, month));
    let week_year = || date_of_day(week_start(day) + 6).0;
    match letter {
        'y' if year < 1 => 1 - year,
        'y' => year,
        'Y' => week_year(),
        'M' | 'L' => month,
        'w' => (day - week_start(first_day(week_year(), 1))) / 7 + 1,
        'W' => (day - week_start(first_day(year, month))) / 7 + 1,
        'D' => day - first_day(year, 1) + 1,
        'd' => day_of_month,
        'F' => (day - first_day(year, month)) / 7 + 1,
        'u' => (weekday(day) + 6) % 7 + 1,
        'H' => hour,
        'k' => (hour + 23) % 24 + 1,
        'K' => hour % 12,
        'h' => (hour + 11) % 12 + 1,
        'm' => minute,
        's' => second,
        _ => ms,
    }
}

fn name(Field { letter, count }: Field, moment: &Moment) -> &'static str {
    let shorten = |name: &'static str| if count > 3 { name } else { &name[..3] };
    match letter {
        'G' => ERAS[usize::from(moment.year > 0)],
        'M' | 'L' => shorten(MONTHS[moment.month as usize - 1]),
        'E' => shorten(WEEKDAYS[weekday(moment.day) as usize]),
        'a' => HALF_DAYS[usize::from(moment.hour >= 12)],
        'Z' => "+0000",
        'X' => "Z",
        _ if count > 3 => UTC_NAME,
        _ => "UTC",
    }
}
