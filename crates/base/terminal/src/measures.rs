//! Numbers, sizes, counts and durations as commands print them.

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
    fn durations_are_for_people() {
        let check = |seconds, text: &str| assert_eq!(duration(seconds), text);
        check(0, "0 s");
        check(59, "59 s");
        check(60, "1 min 0 s");
        check(3 * 3600 + 12 * 60 + 5, "3 h 12 min");
        check(40 * 86_400 + 3, "40 d 0 h");
    }
}
