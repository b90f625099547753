//! Java's `SimpleDateFormat`, in UTC and the locale `en_US`.

mod fields;
mod format;
mod parse;
mod resolve;

use std::sync::LazyLock;

use fields::{Field, Part};

/// A compiled date pattern.
#[derive(Debug, Clone)]
pub struct DateFormat {
    parts: Vec<Part>,
}

/// An invalid date pattern, with Java's message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DateFormatError {
    #[error("Illegal pattern character '{0}'")]
    Letter(char),
    #[error("Unterminated quote")]
    Quote,
    #[error("invalid ISO 8601 format: length={0}")]
    ZoneLength(usize),
}

/// As `Date.toString`: `Thu Jan 01 00:00:00 UTC 1970`.
pub fn date_to_string(at_ms: i64) -> String {
    static FORMAT: LazyLock<DateFormat> =
        LazyLock::new(|| DateFormat::new("EEE MMM dd HH:mm:ss z y").expect("the pattern is valid"));
    FORMAT.format(at_ms)
}

impl DateFormat {
    /// Compiles a pattern. Letters are fields unless quoted, and `''` is a literal quote.
    pub fn new(pattern: &str) -> Result<Self, DateFormatError> {
        let mut parts = Vec::new();
        let mut is_quoted = false;
        let mut characters = pattern.chars().peekable();
        while let Some(letter) = characters.next() {
            if letter == '\'' && characters.next_if_eq(&'\'').is_none() {
                is_quoted = !is_quoted;
            } else if is_quoted || !letter.is_ascii_alphabetic() {
                parts.push(Part::Literal(letter));
            } else if fields::LETTERS.contains(letter) {
                let count = 1 + std::iter::from_fn(|| characters.next_if_eq(&letter)).count();
                if letter == 'X' && count > 3 {
                    return Err(DateFormatError::ZoneLength(count));
                }
                parts.push(Part::Field(Field { letter, count }));
            } else {
                return Err(DateFormatError::Letter(letter));
            }
        }
        if is_quoted { Err(DateFormatError::Quote) } else { Ok(Self { parts }) }
    }

    /// Formats milliseconds since the epoch.
    pub fn format(&self, at_ms: i64) -> String {
        format::format(&self.parts, at_ms)
    }

    /// Parses the start of `text` leniently: 32 January is 1 February. A two-digit year falls
    /// between 80 years before `now_ms` and 20 years after it.
    pub fn parse(&self, text: &str, now_ms: i64) -> Option<i64> {
        parse::parse(&self.parts, text, now_ms).map(|fields| fields.resolve())
    }

    /// As [`Self::parse`], but rejects a date or time that does not exist, such as 32 January.
    pub fn parse_existing(&self, text: &str, now_ms: i64) -> Option<i64> {
        let fields = parse::parse(&self.parts, text, now_ms)?;
        fields.exists().then(|| fields.resolve())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-11-20 16:16:19.615 UTC.
    const NOW_MS: i64 = 1_795_191_379_615;

    #[test]
    fn every_letter_is_formatted() {
        let check = |pattern, expected: &str| {
            assert_eq!(DateFormat::new(pattern).unwrap().format(NOW_MS), expected);
        };
        check("yyyy-MM-dd HH:mm:ss:SSS", "2026-11-20 16:16:19:615");
        check("d/M/yy h:mm a", "20/11/26 4:16 PM");
        check("EEE, MMMM D 'o''clock' ''z", "Fri, November 324 o'clock 'UTC");
        check("EEEE MMM k K XZ", "Friday Nov 16 4 Z+0000");
        check("G Y w W F u L", "AD 2026 47 3 3 5 11");
    }

    #[test]
    fn dates_before_the_gregorian_reform_are_julian() {
        assert_eq!(date_to_string(-12_219_292_800_001), "Thu Oct 04 23:59:59 UTC 1582");
        assert_eq!(date_to_string(i64::MIN), "Sun Dec 02 16:47:04 UTC 292269055");
    }

    #[test]
    fn parsing_is_lenient() {
        let check = |pattern, text, expected| {
            let parsed = DateFormat::new(pattern).unwrap().parse(text, NOW_MS);
            assert_eq!(parsed, crate::calendar::moment_ms(expected), "{text}");
        };
        check("yyyy-MM-dd", "2020-13-32 and more", "2021-02-01T00:00");
        check("yyyy-MM", "1500-6001", "2000-01-14T00:00");
        check("yyMMdd", "461119", "2046-11-19T00:00");
        check("yyMMdd", "461121", "1946-11-21T00:00");
        check("h:mm a XXX", "12:30 pm +02:00", "1970-01-01T10:30");
        check("YYYY-MM-dd", "2020-06-15", "2019-12-29T00:00");
        check("yyyy-MM-dd", "2020/01/01", "");
    }

    #[test]
    fn huge_weeks_of_a_month_overflow_as_in_java() {
        let parse = |pattern, text| DateFormat::new(pattern).unwrap().parse(text, NOW_MS).unwrap();
        assert_eq!(parse("mmF", "123456123456"), -136_247_575_909_680_000);
        assert_eq!(parse("F", "400000000"), -129_165_173_769_600_000);
        assert_eq!(parse("W", "400000000"), -129_165_174_115_200_000);
    }

    #[test]
    fn invalid_patterns_are_rejected() {
        let error = |pattern| DateFormat::new(pattern).unwrap_err().to_string();
        assert_eq!(error("yyyy b"), "Illegal pattern character 'b'");
        assert_eq!(error("'open"), "Unterminated quote");
    }
}
