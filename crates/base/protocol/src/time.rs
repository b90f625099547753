//! The two clocks, as arguments for pure cores, and durations as text.

use std::time::Duration;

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
    let text = text.to_ascii_uppercase();
    let text = text.strip_prefix('P')?;
    if text.is_empty() || text.ends_with('T') {
        return None;
    }
    let (mut days, mut time) = text.split_once('T').unwrap_or((text, ""));
    let hours = take_number(&mut days, 'D')?.checked_mul(24)?;
    let hours = hours.checked_add(take_number(&mut time, 'H')?)?;
    let minutes = hours.checked_mul(60)?.checked_add(take_number(&mut time, 'M')?)?;
    let seconds = time.strip_suffix('S');
    if !days.is_empty() || seconds.is_none() && !time.is_empty() {
        return None;
    }
    let seconds = seconds.unwrap_or("0");
    let (seconds, fraction) = seconds.split_once('.').unwrap_or((seconds, ""));
    let has_digits = fraction.len() <= 9 && fraction.bytes().all(|byte| byte.is_ascii_digit());
    let nanoseconds = format!("{fraction:0<9}").parse().ok().filter(|_| has_digits)?;
    let seconds = minutes.checked_mul(60)?.checked_add(seconds.parse().ok()?)?;
    Some(Duration::new(seconds, nanoseconds))
}

/// Takes the number in front of a unit from a text; 0 if it does not have the unit.
fn take_number(text: &mut &str, unit: char) -> Option<u64> {
    let Some((number, rest)) = text.split_once(unit) else {
        return Some(0);
    };
    *text = rest;
    number.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_java_reads_them() {
        let check = |text, seconds: Option<f64>| {
            assert_eq!(parse_duration(text), seconds.map(Duration::from_secs_f64), "{text}");
        };
        check("P1D", Some(86_400.0));
        check("PT1H30M", Some(5_400.0));
        check("P2DT0.5S", Some(172_800.5));
        check("pt5s", Some(5.0));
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
