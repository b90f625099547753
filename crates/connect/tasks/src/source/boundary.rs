//! The time of a source task's commits: periodically, or at its `transaction.boundary` (KIP-618).

use std::time::Duration;

use client::Properties;
use connect_api::config::ConfigValue;
use connect_api::{Error, Result};

use crate::task::TaskContext;
use crate::worker_config::milliseconds;

/// The default of a producer's `transaction.timeout.ms`.
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(60);
/// The default of a broker's `transaction.max.timeout.ms`.
const TRANSACTION_TIMEOUT_MAX: Duration = Duration::from_secs(900);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Boundary {
    Poll,
    Interval(Duration),
    Connector,
}

impl Boundary {
    pub(super) fn new(context: &TaskContext) -> Self {
        let values = &context.connector.values;
        let interval = values.value("transaction.boundary.interval.ms");
        match (
            context.worker_config().is_exactly_once(),
            values.string("transaction.boundary"),
            interval,
        ) {
            (true, "poll", _) => Self::Poll,
            (true, "connector", _) => Self::Connector,
            (true, _, ConfigValue::Integer(ms)) => Self::Interval(milliseconds(*ms)),
            _ => Self::Interval(context.commit_interval()),
        }
    }

    /// Whether a commit is due after a poll, at this time since the previous commit.
    pub(super) fn is_due(self, elapsed: Duration) -> bool {
        match self {
            Self::Poll => true,
            Self::Interval(interval) => elapsed >= interval,
            Self::Connector => false,
        }
    }

    /// Fits the interval and the producer's `transaction.timeout.ms` to each other. In Kafka, every
    /// transaction expires if the interval exceeds the timeout.
    pub(super) fn fit_timeout(self, producer: &mut Properties) -> Result<Self> {
        let Self::Interval(interval) = self else { return Ok(self) };
        let key = "transaction.timeout.ms";
        let given = producer.milliseconds(key).map_err(|error| Error::config(error.to_string()))?;
        let timeout =
            given.unwrap_or((2 * interval).clamp(TRANSACTION_TIMEOUT, TRANSACTION_TIMEOUT_MAX));
        producer.set(key, timeout.as_millis().to_string());
        Ok(Self::Interval(interval.min(timeout / 2)))
    }
}

/// Adds the remedy to an error that a transaction's timeout can cause.
pub(super) fn explain_timeout(mut error: Error) -> Error {
    error.message += match error.class.rsplit('.').next() {
        Some("InvalidTxnTimeoutException") => "\nLower producer.override.transaction.timeout.ms.",
        Some("InvalidProducerEpochException" | "ProducerFencedException") => {
            "\nUnless the task has moved, its transaction has timed out: raise \
             producer.override.transaction.timeout.ms, or use smaller transactions."
        }
        _ => "",
    };
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interval_ends_well_before_its_transaction_times_out() {
        let every = |seconds| Boundary::Interval(Duration::from_secs(seconds));
        for (interval, given, fitted, timeout) in [
            (1, None, 1, "60000"),
            (60, None, 60, "120000"),
            (3600, None, 450, "900000"),
            (60, Some("10000"), 5, "10000"),
            (3600, Some("7200000"), 3600, "7200000"),
        ] {
            let mut producer =
                Properties::from_iter(given.map(|ms| ("transaction.timeout.ms", ms)));
            assert_eq!(every(interval).fit_timeout(&mut producer), Ok(every(fitted)));
            assert_eq!(producer.get("transaction.timeout.ms"), Some(timeout));
        }
    }
}
