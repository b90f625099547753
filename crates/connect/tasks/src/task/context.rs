//! A task's configuration, and the reports of its progress to the supervisor.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use connect_api::Error;
use connect_core::{TargetState, TaskId};
use tokio::time::Instant;

use crate::connector::ConfiguredConnector;
use crate::control::Control;
use crate::host::RunEvent;
use crate::metrics::TaskMetrics;
use crate::variables::Resolved;
use crate::worker_config::WorkerConfig;

/// The interval at which a used topic is reported again.
const TOPIC_REPORT_INTERVAL: Duration = Duration::from_secs(2);

/// Keeps an idle task from spinning with `offset.flush.interval.ms=0`.
const COMMIT_INTERVAL_MIN: Duration = Duration::from_millis(10);

const CALL_BACKOFF: protocol::Backoff = protocol::Backoff::from_millis(100, 10_000);

pub(crate) struct TaskContext {
    pub(crate) id: TaskId,
    pub(crate) connector: ConfiguredConnector,
    pub(crate) task_config: Resolved,
    pub(crate) control: Arc<Control>,
}

/// Reports each state of a task once, and its topics periodically.
pub(crate) struct Progress {
    context: Arc<TaskContext>,
    state: Option<TargetState>,
    /// The time of the last report; `None` without `topic.tracking.enable`.
    topics: Option<HashMap<Arc<str>, Instant>>,
}

/// The delays between the attempts of a call to a connector.
#[derive(Default)]
pub(crate) struct Backoff {
    failure_count: u32,
}

impl TaskContext {
    pub(crate) fn worker_config(&self) -> &WorkerConfig {
        &self.connector.worker.config
    }

    pub(crate) fn metrics(&self) -> &TaskMetrics {
        &self.control.metrics
    }

    pub(crate) fn graceful_timeout(&self) -> Duration {
        self.worker_config().duration("task.shutdown.graceful.timeout.ms")
    }

    pub(crate) fn commit_interval(&self) -> Duration {
        self.worker_config().duration("offset.flush.interval.ms").max(COMMIT_INTERVAL_MIN)
    }

    /// Replaces provided values by their variables.
    pub(crate) fn redact(&self, text: &str) -> String {
        self.connector.resolved.redact(&self.task_config.redact(text))
    }

    /// Logs a failure that the task survives.
    pub(crate) fn warn(&self, action: &str, error: &impl ToString) {
        tracing::warn!("task {}: {action}: {}", self.id, self.redact(&error.to_string()));
    }
}

impl Progress {
    pub(crate) fn new(context: Arc<TaskContext>) -> Self {
        let topics = context.worker_config().boolean("topic.tracking.enable").then(HashMap::new);
        Self { context, state: None, topics }
    }

    /// The tasks of a stopped connector are paused until they are removed.
    pub(crate) fn reach(&mut self, target: TargetState) {
        let state = if target == TargetState::Started { target } else { TargetState::Paused };
        if self.state.replace(state) != Some(state) {
            let plugin_version = Some(self.context.connector.plugin.version.to_owned());
            self.context.control.report(RunEvent::Reached { state, plugin_version });
        }
    }

    pub(crate) fn use_topic(&mut self, topic: &Arc<str>, now: Instant) {
        if let Some(topics) = &mut self.topics
            && topics.get(topic).is_none_or(|last| now - *last >= TOPIC_REPORT_INTERVAL)
        {
            topics.insert(Arc::clone(topic), now);
            self.context.control.report(RunEvent::TopicUsed(topic.to_string()));
        }
    }
}

impl Backoff {
    /// Logs a retriable error of `call`, and returns the delay before the next attempt.
    pub(crate) fn after(&mut self, context: &TaskContext, call: &str, error: &Error) -> Duration {
        self.failure_count = self.failure_count.saturating_add(1);
        let delay = CALL_BACKOFF.delay(self.failure_count);
        context.warn(&format!("retrying {call} in {} ms", delay.as_millis()), error);
        delay
    }
}
