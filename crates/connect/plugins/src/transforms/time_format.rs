//! Date patterns in which `S` is a fraction of a second.
//!
//! In Java's `SimpleDateFormat`, `S` counts milliseconds, so `00.123456` is read as two minutes,
//! and 5 ms are written as `.000005` or `.5`. Here `S` is a fraction if it follows a period, a
//! comma or a colon, or if it has more than three letters.
//!
//! Java also reads the month 28 as April two years later. Here such a text does not parse.

use java::{DateFormat, DateFormatError};

use super::timestamp_converter::NS_PER_MS;

const MS_DIGITS: usize = 3;
const NS_DIGITS: usize = 9;
const SEPARATORS: [char; 3] = ['.', ',', ':'];

pub(super) struct TimeFormat {
    whole: DateFormat,
    fraction: Option<Fraction>,
}

/// The letters `S` of a pattern, with the parts around them.
struct Fraction {
    before: DateFormat,
    letter_count: usize,
    has_separator: bool,
    after: DateFormat,
}

impl TimeFormat {
    pub(super) fn new(pattern: &str) -> Result<Self, DateFormatError> {
        let whole = DateFormat::new(pattern)?;
        let mut letters = pattern.match_indices('S').map(|(index, _)| pattern.split_at(index));
        let unquoted = letters.find(|(before, _)| before.matches('\'').count() % 2 == 0);
        let Some((before, rest)) = unquoted else { return Ok(Self { whole, fraction: None }) };
        let after = rest.trim_start_matches('S');
        let fraction = Fraction {
            before: DateFormat::new(before)?,
            letter_count: rest.len() - after.len(),
            has_separator: before.trim_end_matches('\'').ends_with(SEPARATORS),
            after: DateFormat::new(after)?,
        };
        let fraction = Some(fraction).filter(|it| it.has_separator || it.letter_count > MS_DIGITS);
        Ok(Self { whole, fraction })
    }

    /// Formats milliseconds since the epoch, and the nanoseconds within the last of them.
    pub(super) fn format(&self, at_ms: i64, nanoseconds: u32) -> String {
        let Some(Fraction { before, letter_count, after, .. }) = &self.fraction else {
            return self.whole.format(at_ms);
        };
        let ms = at_ms.rem_euclid(1000);
        let count = if ms == 0 { *letter_count } else { MS_DIGITS.max(*letter_count) };
        let digits = format!("{ms:03}{nanoseconds:06}");
        format!("{}{digits:0<count$.count$}{}", before.format(at_ms), after.format(at_ms))
    }

    /// Returns nanoseconds since the epoch. `now_ms` decides the century of two-digit years.
    pub(super) fn parse(&self, text: &str, now_ms: i64) -> Option<i128> {
        let in_ns = |at_ms| i128::from(at_ms) * NS_PER_MS;
        let exact = self.fraction.as_ref().and_then(|fraction| {
            fraction.candidates(text).find_map(|[before, digits, after]| {
                // The digits are the fraction if a 1 in their place adds one millisecond.
                let with =
                    |digits| self.whole.parse_existing(&[before, digits, after].concat(), now_ms);
                let at_ms = with("000").filter(|at_ms| with("001") == at_ms.checked_add(1))?;
                let nanoseconds: i128 = format!("{digits:0<NS_DIGITS$.NS_DIGITS$}").parse().ok()?;
                Some(in_ns(at_ms) + nanoseconds)
            })
        });
        exact.or_else(|| self.whole.parse_existing(text, now_ms).map(in_ns))
    }
}

impl Fraction {
    /// Splits `text` around each run of digits that could be the fraction, from the last run on.
    fn candidates<'a>(&self, text: &'a str) -> impl Iterator<Item = [&'a str; 3]> {
        /// Bounds the work for a long text. A date has fewer numbers.
        const COUNT_MAX: usize = 16;
        let is_digit = |it: char| it.is_ascii_digit();
        let mut rest = text;
        let runs = std::iter::from_fn(move || {
            let end = rest.rfind(is_digit)? + 1;
            rest = text[..end].trim_end_matches(is_digit);
            Some((rest.len(), end))
        });
        runs.take(COUNT_MAX).map(move |(start, end)| {
            let length_max = if self.has_separator { end } else { self.letter_count };
            let start = start.max(end.saturating_sub(length_max));
            [&text[..start], &text[start..end], &text[end..]]
        })
    }
}
