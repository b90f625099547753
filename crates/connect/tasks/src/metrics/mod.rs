//! The metrics of one task. They are recorded once for each batch, and for each failed record.

mod names;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use connect_api::drops::Drops;
use connect_core::TaskId;
use exposition::{Samples, Sampling, Summary};
use protocol::sync::lock;
use tokio::time::Instant;

use crate::host::{Metric, MetricValue};
use crate::worker_config::WorkerConfig;

pub(crate) use names::{Group, Measure};

pub(crate) struct TaskMetrics {
    sampling: Sampling,
    started_at: Instant,
    values: Mutex<Values>,
    pub(crate) drops: Drops,
}

struct Values {
    groups: Vec<Group>,
    sensors: BTreeMap<Measure, Samples>,
    texts: Vec<(String, String)>,
    status: &'static str,
    status_since: Instant,
    /// The time in each status before `status_since`.
    status_times: BTreeMap<&'static str, Duration>,
}

impl TaskMetrics {
    pub(crate) fn new(config: &WorkerConfig) -> Self {
        let window = config.duration("metrics.sample.window.ms");
        let count = config.integer("metrics.num.samples") as u32;
        let sampling = Sampling { window, count, is_aligned: false };
        let started_at = Instant::now();
        let values = Values {
            groups: vec![Group::TASK, Group::ERRORS],
            sensors: BTreeMap::new(),
            texts: Vec::new(),
            status: "unassigned",
            status_since: started_at,
            status_times: BTreeMap::new(),
        };
        Self { sampling, started_at, values: values.into(), drops: Drops::default() }
    }

    /// Adds the metrics of a source or of a sink.
    pub(crate) fn add_group(&self, group: Group, connector_type: &str) {
        let mut values = lock(&self.values);
        values.groups.push(group);
        values.texts.push(("connector-type".into(), connector_type.into()));
    }

    /// Adds `ROLE-class` and `ROLE-version`.
    pub(crate) fn add_plugin(&self, role: &str, class: &str, version: &str) {
        let texts = [("class", class), ("version", version)];
        lock(&self.values)
            .texts
            .extend(texts.map(|(name, text)| (format!("{role}-{name}"), text.into())));
    }

    pub(crate) fn set_status(&self, status: &'static str) {
        let values = &mut *lock(&self.values);
        let now = Instant::now();
        *values.status_times.entry(values.status).or_default() += now - values.status_since;
        (values.status, values.status_since) = (status, now);
    }

    pub(crate) fn record(&self, measure: Measure, value: i64) {
        let mut values = lock(&self.values);
        let samples = values.sensors.entry(measure).or_default();
        samples.add(Summary::spread(value, 1), self.sampling, self.started_at.elapsed());
    }

    pub(crate) fn count(&self, measure: Measure, count: usize) {
        self.record(measure, count as i64);
    }

    pub(crate) fn record_time(&self, measure: Measure, start: Instant) {
        self.record(measure, start.elapsed().as_nanos() as i64);
    }

    pub(crate) fn record_commit(&self, start: Instant, is_success: bool) {
        self.count(Measure::Commit, 1);
        self.count(Measure::CommitSuccess, is_success.into());
        self.count(Measure::CommitFailure, (!is_success).into());
        if is_success {
            self.record_time(Measure::CommitTime, start);
        }
    }

    pub(crate) fn samples(&self, id: &TaskId) -> Vec<Metric> {
        let (values, now) = (lock(&self.values), Instant::now());
        let tags =
            vec![("connector".into(), id.connector.clone()), ("task".into(), id.task.to_string())];
        let mut samples = Vec::new();
        let mut add = |group: &Group, name: &str, value| {
            let (group, name) = (group.name.into(), name.into());
            samples.push(Metric { group, name, tags: tags.clone(), value });
        };
        let age = now - self.started_at;
        for group in &values.groups {
            for (name, measure, statistic) in group.metrics {
                let sensor = values.sensors.get(measure);
                let value = sensor.map_or(0.0, |it| it.value(*statistic, self.sampling, age));
                // Without recent values the result is 0, where Kafka reports NaN.
                add(group, name, MetricValue::Number(if value.is_nan() { 0.0 } else { value }));
            }
        }
        let lifetime = age.max(Duration::from_nanos(1));
        for (name, status) in [("running-ratio", "running"), ("pause-ratio", "paused")] {
            let mut time = values.status_times.get(status).copied().unwrap_or_default();
            if status == values.status {
                time += now - values.status_since;
            }
            add(&Group::TASK, name, MetricValue::Number(time.div_duration_f64(lifetime)));
        }
        add(&Group::TASK, "status", MetricValue::Text(values.status.into()));
        for (name, text) in &values.texts {
            add(&Group::TASK, name, MetricValue::Text(text.clone()));
        }
        samples.extend(self.drops.counts().into_iter().map(|(reason, count)| Metric {
            group: Group::ERRORS.name.into(),
            name: "drop-total".into(),
            tags: tags.iter().cloned().chain([("reason".into(), reason.into())]).collect(),
            value: MetricValue::Number(count as f64),
        }));
        samples
    }
}
