//! When a source task commits: periodically, or at its `transaction.boundary` (KIP-618).

use std::time::Duration;

use connect_api::config::ConfigValue;

use crate::task::TaskContext;
use crate::worker_config::milliseconds;

/// The default of a producer's `transaction.timeout.ms`.
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(60);
/// The default of a broker's `transaction.max.timeout.ms`.
const TRANSACTION_TIMEOUT_MAX: Duration = Duration::from_secs(900);

#[derive(Clone, Copy, PartialEq, Eq)]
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

    /// The default timeout. Unlike Kafka's, it outlasts a long interval.
    pub(super) fn transaction_timeout(self) -> Duration {
        let Self::Interval(interval) = self else { return TRANSACTION_TIMEOUT };
        (2 * interval).clamp(TRANSACTION_TIMEOUT, TRANSACTION_TIMEOUT_MAX)
    }
}
