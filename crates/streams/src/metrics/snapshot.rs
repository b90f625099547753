//! The metrics of an instance at one moment, and their rendering for Prometheus.

use std::collections::BTreeMap;
use std::ops::Deref;

use exposition::{Exposition, Family, Kind};

const GAUGES: Family = Family { name: "kafka_streams_", kind: Kind::Gauge, help: "" };
const COUNTERS: Family = Family { kind: Kind::Counter, ..GAUGES };

/// The metrics of an instance: a slice of [`Metric`], ordered by group, name and tags.
#[derive(Debug, Clone)]
pub struct Metrics(Vec<Metric>);

/// A metric, identified as by Java's `MetricName`.
#[derive(Debug, Clone, PartialEq)]
pub struct Metric {
    /// The group, such as `stream-thread-metrics`.
    pub group: &'static str,
    /// The name, such as `process-total`.
    pub name: String,
    /// The tags, such as `thread-id` and `task-id`.
    pub tags: BTreeMap<&'static str, String>,
    /// The value at the time of the snapshot.
    pub value: MetricValue,
    /// Whether the value only grows.
    pub(super) is_counter: bool,
}

/// The value of a [`Metric`].
#[derive(Debug, Clone, PartialEq)]
pub enum MetricValue {
    /// A number; NaN for the average, minimum or maximum of no values.
    Number(f64),
    /// A name or a description.
    Text(String),
}

impl Metrics {
    pub(super) fn new(mut metrics: Vec<Metric>) -> Self {
        metrics.sort_by(|a, b| (a.group, &a.name, &a.tags).cmp(&(b.group, &b.name, &b.tags)));
        Self(metrics)
    }

    /// The metrics with this group and name: one for each thread, task, node or store.
    pub fn named(&self, group: &str, name: &str) -> impl Iterator<Item = &Metric> {
        self.iter().filter(move |metric| metric.group == group && metric.name == name)
    }

    /// The numeric metrics in the text format of Prometheus, version 0.0.4. Each is named
    /// `kafka_streams_<group>_<name>` and has its tags as labels, with `_` for `-`.
    pub fn to_prometheus(&self) -> String {
        let mut exposition = Exposition::default();
        for Metric { group, name, tags, value, is_counter } in &self.0 {
            let Some(value) = value.number() else { continue };
            let family = if *is_counter { &COUNTERS } else { &GAUGES };
            let labels = tags.iter().map(|(tag, text)| (*tag, text.as_str()));
            exposition.suffixed_sample(family, &format!("{group}-{name}"), labels, value);
        }
        exposition.finish()
    }
}

impl Deref for Metrics {
    type Target = [Metric];

    fn deref(&self) -> &[Metric] {
        &self.0
    }
}

impl MetricValue {
    /// The number, unless the value is text.
    pub fn number(&self) -> Option<f64> {
        match self {
            Self::Number(number) => Some(*number),
            Self::Text(_) => None,
        }
    }
}

impl From<f64> for MetricValue {
    fn from(number: f64) -> Self {
        Self::Number(number)
    }
}

impl From<String> for MetricValue {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}
