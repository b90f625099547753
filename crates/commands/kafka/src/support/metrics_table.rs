//! The metrics of a client, as `--print-metrics` prints them.

use std::io;

use client::metrics::Metric;
use terminal::json_line::Object;
use terminal::measures::decimal;
use terminal::output::Output;

/// Prints the metrics of a client, sorted by name.
///
/// # Errors
/// Fails if the output cannot be written.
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

/// Formats the metrics as an empty line, a header, and a line for each metric.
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
    use terminal::output::json_of;

    use super::*;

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
