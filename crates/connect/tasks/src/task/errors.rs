//! The `errors.*` keys (KIP-298): a failed record is retried, logged, and skipped or fatal.

use std::sync::{Arc, Once};
use std::time::{Duration, UNIX_EPOCH};

use connect_api::{Error, ErrorKind, Record, Result};
use protocol::Backoff;
use tokio::time::{Instant, sleep_until};

use super::context::TaskContext;
use crate::metrics::Measure;
use crate::worker_config::milliseconds;

const RETRY_DELAY_MIN: Duration = Duration::from_millis(300);

/// A step in the processing of a record, under Kafka's names.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stage {
    pub(crate) name: &'static str,
    pub(crate) class: &'static str,
}

/// The error of a record, and its stage.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) stage: Stage,
    pub(crate) error: Error,
}

pub(crate) struct ErrorHandler {
    pub(crate) context: Arc<TaskContext>,
    is_tolerant: bool,
    logs_errors: bool,
    logs_records: bool,
    retry_timeout: Duration,
    retry_delay_max: Duration,
    first_skip: Once,
}

/// The deadline and the number of retries of one record, from its first failure on.
#[derive(Default)]
pub(crate) struct Retries(Option<(Instant, u32)>);

impl Stage {
    pub(crate) const PUT: Self =
        Self { name: "TASK_PUT", class: "org.apache.kafka.connect.sink.SinkTask" };
    pub(crate) const PRODUCE: Self =
        Self { name: "KAFKA_PRODUCE", class: "org.apache.kafka.connect.runtime.WorkerSourceTask" };

    pub(crate) const fn failure(self, error: Error) -> Failure {
        Failure { stage: self, error }
    }
}

impl ErrorHandler {
    pub(crate) fn new(context: &Arc<TaskContext>) -> Self {
        let values = &context.connector.values;
        let timeout_ms = values.integer("errors.retry.timeout");
        let logs_errors = values.boolean("errors.log.enable");
        Self {
            context: Arc::clone(context),
            is_tolerant: values.string("errors.tolerance") == "all",
            logs_errors,
            logs_records: logs_errors && values.boolean("errors.log.include.messages"),
            retry_timeout: milliseconds(if timeout_ms < 0 { i64::MAX } else { timeout_ms }),
            retry_delay_max: milliseconds(values.integer("errors.retry.delay.max.ms")),
            first_skip: Once::new(),
        }
    }

    /// Whether a source must keep a copy of each record for a retry or for the log.
    pub(crate) const fn needs_original(&self) -> bool {
        self.logs_records || !self.retry_timeout.is_zero()
    }

    /// Waits for the next attempt, or returns false if there is none.
    pub(crate) async fn wait_for_retry(&self, failure: &Failure, retries: &mut Retries) -> bool {
        let now = Instant::now();
        let (deadline, count) = retries.0.get_or_insert((now + self.retry_timeout, 0));
        if failure.error.kind != ErrorKind::Retriable || now >= *deadline {
            return false;
        }
        self.context.metrics().count(Measure::Failure, 1);
        *count = count.saturating_add(1);
        let delay = Backoff::new(RETRY_DELAY_MIN, self.retry_delay_max).delay(*count);
        sleep_until((now + delay).min(*deadline)).await;
        self.context.metrics().count(Measure::Retry, 1);
        true
    }

    /// Prevents the automatic restarts after `error`, each of which would write `output` again.
    pub(crate) fn without_restart(error: Error, output: &str) -> Error {
        let message = format!(
            "{error}\nThe task is not restarted automatically, because that would duplicate \
             {output}."
        );
        Error { kind: ErrorKind::Permanent, message, ..error }
    }

    pub(crate) fn has_dead_letter_topic(&self) -> bool {
        !self.context.connector.values.string("errors.deadletterqueue.topic.name").is_empty()
    }

    /// Counts and logs the final failure of the record at `location`. Fails unless it is skipped.
    pub(crate) fn handle(
        &self,
        failure: &Failure,
        location: &str,
        record: Option<&Record>,
    ) -> Result<()> {
        let metrics = self.context.metrics();
        metrics.count(Measure::Failure, 1);
        metrics.count(Measure::Error, 1);
        metrics.record(
            Measure::ErrorTimestamp,
            UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64,
        );
        let Stage { name, class } = failure.stage;
        let what = format!("Executing stage '{name}' with class '{class}' for {location}");
        let cause = failure.error.trace();
        if self.logs_errors {
            let content = record.filter(|_| self.logs_records).map(|record| {
                format!(" with key={}, value={}", record.key.value, record.value.value)
            });
            let text =
                self.context.redact(&format!("{what}{}: {cause}", content.unwrap_or_default()));
            tracing::error!("Error encountered in task {}. {text}", self.context.id);
            metrics.count(Measure::Logged, 1);
        }
        if !self.is_tolerant {
            let message =
                format!("Tolerance exceeded in error handler. {what}\nCaused by: {cause}");
            return Err(Error::failed(message));
        }
        if !self.logs_errors {
            let action =
                "skipping invalid records; errors.log.enable=true logs each with its cause";
            self.first_skip.call_once(|| self.context.warn(action, &what));
        }
        metrics.count(Measure::Skipped, 1);
        Ok(())
    }
}
