//! Metrics, sizes, counts and durations as the tools print them.

use std::io;

use client::metrics::Metric;

use crate::json_line::Object;
use crate::shell::output::Output;

/// A number with this many digits behind the point.
pub(crate) fn decimal(value: f64, digit_count: usize) -> String {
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

/// A count with its noun, such as `3 partitions`.
pub fn count_of(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Ids after their noun, such as `brokers 1, 3`.
pub fn id_list(noun: &str, ids: &[i32]) -> String {
    let texts: Vec<_> = ids.iter().map(ToString::to_string).collect();
    format!("{noun}{} {}", if ids.len() == 1 { "" } else { "s" }, texts.join(", "))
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

/// Prints the metrics of a client in the order of their names.
///
/// # Errors
/// When they cannot be written.
pub fn print(metrics: &[Metric], client_id: &str, out: &mut dyn Output) -> io::Result<()> {
    let metrics = metrics.iter().map(|metric| (full_name(metric, client_id), metric.value));
    let mut metrics: Vec<_> = metrics.collect();
    metrics.sort_by(|one, other| one.0.cmp(&other.0));
    let objects = metrics.iter().map(|(name, value)| {
        let object = Object::new().with("metric", name.as_str());
        object.with("value", *value)
    });
    out.rows(objects, || table(&metrics))
}

/// `group:name:{tags}`, as Kafka's tools print it.
fn full_name(metric: &Metric, client_id: &str) -> String {
    let Metric { group, name, topic, .. } = metric;
    let topic = topic.as_ref().map(|topic| format!(", topic={topic}")).unwrap_or_default();
    format!("{group}:{name}:{{client-id={client_id}{topic}}}")
}

/// A line for each metric, below an empty line.
fn table(metrics: &[(String, f64)]) -> String {
    let width = metrics.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    let mut text = format!("\n{:width$}   Value\n", "Metric Name");
    for (name, value) in metrics {
        text.push_str(&format!("{name:width$} : {}\n", decimal(*value, 3)));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shell::output::json_of;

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

    #[test]
    fn metrics_are_in_the_order_of_their_names() {
        let metrics = [
            Metric { group: "a", name: "long-name", topic: Some("t".to_owned()), value: 0.5 },
            Metric { group: "a", name: "b", topic: None, value: 1.0 },
        ];
        let expected = "
Metric Name                          Value
a:b:{client-id=c}                  : 1.000
a:long-name:{client-id=c, topic=t} : 0.500
";
        let mut text = Vec::new();
        print(&metrics, "c", &mut text).unwrap();
        assert_eq!(String::from_utf8(text).unwrap(), expected);
        let (json, printed) = json_of(|out| print(&metrics, "c", out));
        printed.unwrap();
        let expected = "{\"metric\":\"a:b:{client-id=c}\",\"value\":1.0}\n\
                        {\"metric\":\"a:long-name:{client-id=c, topic=t}\",\"value\":0.5}\n";
        assert_eq!(json, expected);
    }
}
