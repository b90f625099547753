//! The two clocks, as arguments for pure cores, and durations as text.

use std::time::Duration;

use jiff::{Span, SpanRelativeTo};

/// One moment on both clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Now {
    /// Milliseconds since some moment before the start of the process; never goes back. For
    /// deadlines.
    pub monotonic_ms: u64,
    /// Milliseconds since 1970; may jump. For timestamps.
    pub wall_ms: i64,
}

/// Reads a duration of ISO 8601 such as `P2DT3H4M5.5S`, as Java's `Duration` does; none if the text
/// is no duration, or a negative one.
pub fn parse_duration(text: &str) -> Option<Duration> {
    let upper = text.to_ascii_uppercase();
    // Java has neither weeks nor fractions of larger units. Kafka must accept our stored values.
    let is_of_java = upper.starts_with('P')
        && !upper.contains('W')
        && (upper.ends_with('S') || !upper.contains(['.', ',']));
    parse_any_duration(text).filter(|_| is_of_java)
}

/// Reads a duration of ISO 8601, or one with units such as `500ms`, `7d` or `1h30m`. A day has 24
/// hours. Returns `None` for a negative duration, and for months and years.
pub fn parse_any_duration(text: &str) -> Option<Duration> {
    let span: Span = if text.starts_with(['P', 'p']) {
        // Java also takes a plus sign before each number, and a point without a fraction.
        let forms = [("P+", "P"), ("T+", "T"), ("H+", "H"), ("M+", "M"), (".S", "S")];
        let plain = |text: String, (form, plain): &(&str, &str)| text.replacen(form, plain, 1);
        forms.iter().fold(text.to_ascii_uppercase(), plain).parse().ok()?
    } else {
        // `86,400s` would be read as a fraction, and the time of day `08:00:00` as eight hours.
        text.parse().ok().filter(|_| !text.contains([',', ':']))?
    };
    span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thousands_separator_or_a_time_of_day_is_no_duration() {
        assert_eq!(parse_any_duration("1.5h"), Some(Duration::from_secs(5_400)));
        for wrong in ["86,400s", "1,000ms", "08:00:00", "1d 08:00:00"] {
            assert_eq!(parse_any_duration(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn durations_are_read_as_java_reads_them() {
        let check = |text, seconds: Option<f64>| {
            assert_eq!(parse_duration(text), seconds.map(Duration::from_secs_f64), "{text}");
        };
        check("P1D", Some(86_400.0));
        check("PT1H30M", Some(5_400.0));
        check("P2DT0.5S", Some(172_800.5));
        check("pt5s", Some(5.0));
        check("P+1DT+1.S", Some(86_401.0));
        for wrong in [
            "",
            "P",
            "PT",
            "1D",
            "P1H",
            "PT1S1H",
            "PT1M1H",
            "PTH",
            "PT1.5H",
            "PT-1S",
            "PT1.x5S",
            "PT1",
            "PT1S ",
            "P1DT",
            "P1T1S",
            "P18446744073709551615D",
        ] {
            check(wrong, None);
        }
    }
}
