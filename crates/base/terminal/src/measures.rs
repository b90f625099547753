//! Numbers, sizes, counts and durations as commands print and read them.

/// A number with this many digits behind the point.
pub fn decimal(value: f64, digit_count: usize) -> String {
    if value.is_infinite() {
        return if value < 0.0 { "-Infinity" } else { "Infinity" }.to_owned();
    }
    format!("{value:.digit_count$}")
}

pub fn mebibytes(byte_count: u64) -> f64 {
    byte_count as f64 / (1024.0 * 1024.0)
}

/// A size in its largest binary unit, such as `1.5 GiB`.
pub fn bytes(byte_count: u64) -> String {
    let mut amount = byte_count as f64;
    let mut unit = "B";
    for larger in ["KiB", "MiB", "GiB", "TiB", "PiB"] {
        if amount >= 1024.0 {
            (amount, unit) = (amount / 1024.0, larger);
        }
    }
    if unit == "B" { format!("{byte_count} B") } else { format!("{amount:.1} {unit}") }
}

/// Joins items with commas.
pub fn join<'a, T: ToString + 'a>(items: impl IntoIterator<Item = &'a T>) -> String {
    let items: Vec<String> = items.into_iter().map(ToString::to_string).collect();
    items.join(",")
}

/// The ending of a noun for this number.
pub const fn plural(count: usize) -> &'static str {
    if count == 1 { "" } else { "s" }
}

/// A count with its noun, such as `3 partitions`.
pub fn count_of(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", plural(count))
}

/// Ids after their noun, such as `brokers 1, 3`.
pub fn id_list(noun: &str, ids: &[i32]) -> String {
    let texts: Vec<_> = ids.iter().map(ToString::to_string).collect();
    format!("{noun}{} {}", plural(ids.len()), texts.join(", "))
}

/// A duration in its two largest units.
pub fn duration(seconds: u64) -> String {
    let units = [(86_400, "d"), (3600, "h"), (60, "min"), (1, "s")];
    let first = units.iter().position(|(unit, _)| seconds >= *unit);
    let first = first.unwrap_or(units.len() - 1);
    let mut left = seconds;
    let parts = units[first..].iter().take(2).map(|(unit, name)| {
        let count = left / unit;
        left %= unit;
        format!("{count} {name}")
    });
    parts.collect::<Vec<_>>().join(" ")
}

/// Reads a duration with units, such as `500ms`, `7d` or `1h30m`, as milliseconds. A year, `1y`,
/// has 365 days.
pub fn parse_duration_ms(text: &str) -> Option<i64> {
    let text = text.trim();
    let years = text.strip_suffix('y').and_then(|count| count.trim_end().parse::<u32>().ok());
    let in_days = years.map(|count| format!("{}d", u64::from(count) * 365));
    let duration = protocol::time::parse_any_duration(in_days.as_deref().unwrap_or(text))?;
    let is_whole = duration.subsec_nanos() % 1_000_000 == 0;
    duration.as_millis().try_into().ok().filter(|_| is_whole)
}

/// Reads a size with a unit, such as `10MB`, `1.5GiB` or Kubernetes' `10Gi`, as bytes.
pub fn parse_bytes(text: &str) -> Option<i64> {
    const UNITS: [(&str, i64); 9] = [
        ("B", 1),
        ("kB", 1000),
        ("MB", 1_000_000),
        ("GB", 1_000_000_000),
        ("TB", 1_000_000_000_000),
        ("KiB", 1 << 10),
        ("MiB", 1 << 20),
        ("GiB", 1 << 30),
        ("TiB", 1 << 40),
    ];
    let text = text.trim();
    let (number, name) = text.split_at(text.find(|it: char| !it.is_ascii_digit() && it != '.')?);
    let name = name.trim_start();
    let name = if name.ends_with('i') { &format!("{name}B") } else { name };
    let (_, unit) = UNITS.iter().find(|unit| unit.0.eq_ignore_ascii_case(name))?;
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: i128 = format!("{whole}{fraction}").parse().ok()?;
    let divisor = 10_i128.checked_pow(fraction.len().try_into().ok()?)?;
    // A fraction of a byte is refused.
    let product = digits.checked_mul((*unit).into()).filter(|it| it % divisor == 0)?;
    (product / divisor).try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_look_as_java_prints_them() {
        assert_eq!(decimal(19_193.857_965, 2), "19193.86");
        assert_eq!(decimal(f64::INFINITY, 2), "Infinity");
        assert_eq!(decimal(f64::NAN, 2), "NaN");
    }

    #[test]
    fn durations_and_sizes_are_read_with_their_units() {
        let durations = ["500ms", "1h30m", "1 h 30 min", "1.5h", "7d", "2w"].map(parse_duration_ms);
        let expected = [500, 5_400_000, 5_400_000, 5_400_000, 604_800_000, 1_209_600_000];
        assert_eq!(durations, expected.map(Some));
        let sizes = ["1B", "10MB", "1.5GiB", "1 kib"].map(parse_bytes);
        assert_eq!(sizes, [1, 10_000_000, 3 << 29, 1024].map(Some));
        assert_eq!(parse_duration_ms("1y"), Some(365 * 86_400_000));
        assert_eq!(parse_bytes("10Gi"), Some(10 << 30));
        for text in [
            "",
            "y",
            "1i",
            "7",
            "h",
            "-1h",
            "1M",
            "1G",
            "0.5ms",
            "1h30",
            "9999999999999w",
            "1.2.3s",
        ] {
            assert_eq!((parse_duration_ms(text), parse_bytes(text)), (None, None), "{text}");
        }
    }

    #[test]
    fn durations_are_for_people() {
        let check = |seconds, text: &str| assert_eq!(duration(seconds), text);
        check(0, "0 s");
        check(59, "59 s");
        check(60, "1 min 0 s");
        check(3 * 3600 + 12 * 60 + 5, "3 h 12 min");
        check(40 * 86_400 + 3, "40 d 0 h");
    }
}
