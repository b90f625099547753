//! The worker's job counts, job states and rebalance metrics, under Kafka's names, and its drops.

use std::collections::BTreeMap;

use connect_core::herder::{HerderCore, Startups};
use connect_core::{Job, State};
use connect_tasks::host::{Metric, MetricValue};

use super::Herder;

const WORKER: &str = "connect-worker-metrics";
const REBALANCE: &str = "connect-worker-rebalance-metrics";

impl Herder {
    pub(crate) async fn metrics(&self) -> Vec<Metric> {
        let machine = self.machine();
        let mut metrics = machine.read(|core| {
            let mut metrics = job_metrics(core);
            metrics.extend(task_statuses(core));
            if machine.group.get().is_some() {
                metrics.extend(rebalance_metrics(core, machine.now().monotonic_ms));
                metrics.extend(assignment_metrics(core));
            }
            metrics
        });
        metrics.extend(self.0.parts.drops.counts().into_iter().map(|(reason, count)| Metric {
            tags: vec![("reason".into(), reason.into())],
            ..number(WORKER, "drop-total", count as f64)
        }));
        let connectors: Vec<_> = machine.read(|core| {
            let local = core.local_states().filter(|(job, _)| matches!(job, Job::Connector(_)));
            local.map(|(job, _)| job.connector().to_owned()).collect()
        });
        for name in connectors {
            metrics.extend(self.connector_metrics(&name).await.into_iter().flatten());
        }
        metrics
    }

    pub(crate) fn restart_counts(&self) -> Vec<(Job, u64)> {
        self.machine()
            .read(|core| core.restart_counts().map(|(job, count)| (job.clone(), count)).collect())
    }

    async fn connector_metrics(&self, name: &str) -> Option<[Metric; 4]> {
        let status = self.connector_status(name).await.ok()?;
        let class = self.connector_info(name).await.ok()?.config.0.remove("connector.class")?;
        let attributes = [
            ("connector-class", class),
            ("connector-type", format!("{:?}", status.kind).to_lowercase()),
            ("connector-version", status.connector.version.unwrap_or_default()),
            ("status", status.connector.state.to_lowercase()),
        ];
        Some(attributes.map(|(attribute, text)| Metric {
            tags: vec![("connector".into(), name.into())],
            ..metric("connector-metrics", attribute, MetricValue::Text(text))
        }))
    }
}

fn job_metrics(core: &HerderCore) -> Vec<Metric> {
    let mut connector_count = 0;
    let mut tasks = BTreeMap::<&str, Vec<State>>::new();
    for (job, state) in core.local_states() {
        match job {
            Job::Connector(_) => connector_count += 1,
            Job::Task(id) => tasks.entry(&id.connector).or_default().push(state),
        }
    }
    let (counters, task_count) = (core.counters(), tasks.values().map(Vec::len).sum());
    let mut metrics = Vec::from(totals("connector", connector_count, counters.connector_startups));
    metrics.extend(totals("task", task_count, counters.task_startups));
    for (connector, states) in tasks {
        let counts = State::ALL.into_iter().filter(|state| *state != State::Stopped).map(|state| {
            (state.name().to_lowercase(), states.iter().filter(|it| **it == state).count())
        });
        metrics.extend(counts.chain([("total".into(), states.len())]).map(|(state, count)| {
            Metric {
                tags: vec![("connector".into(), connector.into())],
                ..number(WORKER, &format!("connector-{state}-task-count"), count as f64)
            }
        }));
    }
    metrics
}

/// A host cannot report these: a failed task has none.
fn task_statuses(core: &HerderCore) -> impl Iterator<Item = Metric> {
    core.local_states().filter_map(|(job, state)| {
        let Job::Task(id) = job else { return None };
        let tags = vec![
            ("connector".into(), job.connector().into()),
            ("task".into(), id.task.to_string()),
        ];
        let status = MetricValue::Text(state.name().to_lowercase());
        Some(Metric { tags, ..metric("connector-task-metrics", "status", status) })
    })
}

fn totals(kind: &str, count: usize, startups: Startups) -> [Metric; 6] {
    let (successes, failures) = (startups.success_count as f64, startups.failure_count as f64);
    let attempts = successes + failures;
    [
        ("count", count as f64),
        ("startup-attempts-total", attempts),
        ("startup-success-total", successes),
        ("startup-failure-total", failures),
        ("startup-success-percentage", successes / attempts.max(1.0)),
        ("startup-failure-percentage", failures / attempts.max(1.0)),
    ]
    .map(|(name, value)| number(WORKER, &format!("{kind}-{name}"), value))
}

fn rebalance_metrics(core: &HerderCore, now_ms: u64) -> Vec<Metric> {
    let counters = core.counters();
    let count = counters.rebalance_count as f64;
    let since_ms = counters.rebalanced_at_ms.map(|at_ms| now_ms.saturating_sub(at_ms) as f64);
    let numbers = [
        ("completed-rebalances-total", count),
        ("epoch", core.generation().map_or(-1, |generation| generation.id).into()),
        ("rebalancing", core.is_rebalancing().into()),
        ("rebalance-avg-time-ms", counters.rebalance_total_ms as f64 / count),
        ("rebalance-max-time-ms", counters.rebalance_max_ms as f64),
        ("time-since-last-rebalance-ms", since_ms.unwrap_or(f64::INFINITY)),
    ];
    let texts = core.generation().into_iter().flat_map(|generation| {
        let protocol = generation.protocol.name().to_uppercase();
        [("connect-protocol", protocol), ("leader-name", generation.leader_url.clone())]
    });
    let texts = texts.map(|(name, text)| metric(REBALANCE, name, MetricValue::Text(text)));
    texts.chain(numbers.map(|(name, value)| number(REBALANCE, name, value))).collect()
}

fn assignment_metrics(core: &HerderCore) -> [Metric; 2] {
    let jobs = core.generation().into_iter().flat_map(|generation| &generation.jobs);
    let task_count = jobs.clone().filter(|job| matches!(job, Job::Task(_))).count();
    [("assigned-connectors", jobs.count() - task_count), ("assigned-tasks", task_count)]
        .map(|(name, count)| number("connect-coordinator-metrics", name, count as f64))
}

fn number(group: &str, name: &str, value: f64) -> Metric {
    metric(group, name, MetricValue::Number(value))
}

fn metric(group: &str, name: &str, value: MetricValue) -> Metric {
    Metric { group: group.into(), name: name.into(), tags: Vec::new(), value }
}
