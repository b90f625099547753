//! Serves the metrics of the herder and the hosts in Prometheus' text format.
//!
//! The attribute `NAME` of Kafka's MBean `kafka.connect:type=GROUP` is `kafka_connect_GROUP_NAME`.
//! A text attribute becomes a label of a sample with the value 1.

use std::sync::Arc;

use connect_api::config::KeyError;
use connect_api::{Error, Result};
use connect_core::Job;
use connect_tasks::WorkerConfig;
use connect_tasks::host::{Metric, MetricValue};
use exposition::{Exposition, Family, Kind};
use net::BoxFuture;
use net::transport::Transport;
use protocol::panics;
use rest::{MetricsEndpoint, Monitored};
use tokio::sync::watch;

use super::descriptors;
use crate::rest::{Services, Startup, parse_address};

const LISTENER: &str = "klamm.metrics.listener";
const GAUGES: Family = Family {
    name: "kafka_connect_",
    kind: Kind::Gauge,
    help: "The Kafka Connect metric of this group and name.",
};
const COUNTERS: Family = Family { kind: Kind::Counter, ..GAUGES };
const RESTARTS: Family = Family {
    name: "klamm_connect_automatic_restarts_total",
    kind: Kind::Counter,
    help: "Automatic restarts of a task, or of a connector instance if the task label is empty.",
};
const PARSER_PANICS: Family =
    Family { name: panics::METRIC_NAME, kind: Kind::Counter, help: panics::METRIC_HELP };
const OPEN_FDS: Family =
    Family { name: "process_open_fds", help: "Open file descriptors.", ..GAUGES };
const MAX_FDS: Family =
    Family { name: "process_max_fds", help: "Limit on open file descriptors.", ..GAUGES };

struct WorkerMetrics(watch::Receiver<Startup>);

/// Opens the endpoint, if one is configured.
pub(super) async fn serve(
    transport: &dyn Transport,
    config: &WorkerConfig,
    startup: watch::Receiver<Startup>,
) -> Result<Option<MetricsEndpoint>> {
    let Some(text) = config.optional_string(LISTENER).filter(|text| !text.is_empty()) else {
        return Ok(None);
    };
    let invalid = |reason: &str| Error::from(KeyError::invalid(LISTENER, text, reason));
    let address = parse_address(text).ok_or_else(|| invalid("Expected HOST:PORT"))?;
    let metrics = Arc::new(WorkerMetrics(startup));
    let endpoint = MetricsEndpoint::start(transport, &address, metrics).await;
    endpoint.map(Some).map_err(|error| invalid(&error.to_string()))
}

impl Monitored for WorkerMetrics {
    fn metrics(&self) -> BoxFuture<'_, String> {
        let services = self.0.borrow().services.clone();
        Box::pin(async move {
            let Some(Services { herder, host }) = services else { return String::new() };
            let (of_herder, of_host) = tokio::join!(herder.metrics(), host.metrics());
            let of_host = of_host.into_iter().filter(|metric| !is_reported_by_herder(metric));
            let mut exposition = expose(of_herder.into_iter().chain(of_host));
            for (job, count) in herder.restart_counts() {
                let task =
                    if let Job::Task(id) = &job { id.task.to_string() } else { String::new() };
                exposition.sample(
                    &RESTARTS,
                    &[("connector", job.connector()), ("task", &task)],
                    count,
                );
            }
            exposition.sample(&PARSER_PANICS, &[], panics::count());
            if let Some(usage) = descriptors::usage() {
                exposition.sample(&OPEN_FDS, &[], usage.open_count);
                exposition.sample(&MAX_FDS, &[], usage.limit);
            }
            exposition.finish()
        })
    }

    fn unready_reason(&self) -> Option<String> {
        let startup = self.0.borrow();
        (!startup.is_complete).then(|| startup.message())
    }
}

/// Prometheus rejects duplicate samples.
fn is_reported_by_herder(metric: &Metric) -> bool {
    matches!(
        (&*metric.group, &*metric.name),
        ("connector-metrics", _) | ("connector-task-metrics", "status")
    )
}

fn expose(metrics: impl IntoIterator<Item = Metric>) -> Exposition {
    let mut exposition = Exposition::default();
    for Metric { group, name, mut tags, value } in metrics {
        let is_counter = name.ends_with("-total") || name.starts_with("total-");
        let family = if is_counter { &COUNTERS } else { &GAUGES };
        let suffix = format!("{group}-{name}");
        let number = match value {
            MetricValue::Number(number) => number,
            MetricValue::Text(text) => {
                tags.push((name, text));
                1.0
            }
        };
        let labels = tags.iter().map(|(tag, text)| (tag.as_str(), text.as_str()));
        exposition.suffixed_sample(family, &suffix, labels, number);
    }
    exposition
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_attribute_is_a_family_and_text_becomes_a_label() {
        let metric = |name: &str, value| Metric {
            group: "task-metrics".into(),
            name: name.into(),
            tags: vec![("connector".into(), "a \"b\"".into())],
            value,
        };
        let text = expose([
            metric("poll-total", MetricValue::Number(3.0)),
            metric("task-class", MetricValue::Text("C".into())),
        ])
        .finish();
        let expected = [
            "# TYPE kafka_connect_task_metrics_poll_total counter",
            r#"kafka_connect_task_metrics_poll_total{connector="a \"b\""} 3"#,
            "# TYPE kafka_connect_task_metrics_task_class gauge",
            r#"kafka_connect_task_metrics_task_class{connector="a \"b\"",task_class="C"} 1"#,
        ];
        assert!(text.lines().filter(|line| !line.starts_with("# HELP")).eq(expected), "{text}");
    }
}
