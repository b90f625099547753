//! Kafka's names for the metrics of a task, and the measurement behind each.

use super::sensor::Statistic::{self, Average, Last, Maximum, Minimum, Rate, Total};

/// A quantity that a task records.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Measure {
    /// Records of a batch before the transforms.
    Read,
    /// Records of a batch after the transforms.
    Written,
    /// Records that are not acknowledged (source) or not committed (sink).
    Active,
    /// Duration of `poll` or `put`.
    CallTime,
    Commit,
    CommitTime,
    CommitSuccess,
    CommitFailure,
    /// A commit that has timed out, so that its result is ignored.
    CommitSkip,
    Partitions,
    TransactionSize,
    DeadLetter,
    DeadLetterFailure,
    /// A failed attempt to process a record.
    Failure,
    Retry,
    /// A record whose last attempt has failed.
    Error,
    ErrorTimestamp,
    Logged,
    Skipped,
}

pub(crate) struct Group {
    pub(super) name: &'static str,
    pub(super) metrics: &'static [(&'static str, Measure, Statistic)],
}

impl Group {
    pub(crate) const TASK: Self = Self {
        name: "connector-task-metrics",
        metrics: &[
            ("batch-size-avg", Measure::Read, Average),
            ("batch-size-max", Measure::Read, Maximum),
            ("offset-commit-avg-time-ms", Measure::CommitTime, Average),
            ("offset-commit-max-time-ms", Measure::CommitTime, Maximum),
            ("offset-commit-success-percentage", Measure::CommitSuccess, Average),
            ("offset-commit-failure-percentage", Measure::CommitFailure, Average),
        ],
    };

    pub(crate) const SOURCE: Self = Self {
        name: "source-task-metrics",
        metrics: &[
            ("poll-batch-avg-time-ms", Measure::CallTime, Average),
            ("poll-batch-max-time-ms", Measure::CallTime, Maximum),
            ("source-record-active-count", Measure::Active, Last),
            ("source-record-active-count-avg", Measure::Active, Average),
            ("source-record-active-count-max", Measure::Active, Maximum),
            ("source-record-poll-rate", Measure::Read, Rate),
            ("source-record-poll-total", Measure::Read, Total),
            ("source-record-write-rate", Measure::Written, Rate),
            ("source-record-write-total", Measure::Written, Total),
            ("transaction-size-avg", Measure::TransactionSize, Average),
            ("transaction-size-max", Measure::TransactionSize, Maximum),
            ("transaction-size-min", Measure::TransactionSize, Minimum),
        ],
    };

    pub(crate) const SINK: Self = Self {
        name: "sink-task-metrics",
        metrics: &[
            ("offset-commit-completion-rate", Measure::CommitSuccess, Rate),
            ("offset-commit-completion-total", Measure::CommitSuccess, Total),
            ("offset-commit-seq-no", Measure::Commit, Total),
            ("offset-commit-skip-rate", Measure::CommitSkip, Rate),
            ("offset-commit-skip-total", Measure::CommitSkip, Total),
            ("partition-count", Measure::Partitions, Last),
            ("put-batch-avg-time-ms", Measure::CallTime, Average),
            ("put-batch-max-time-ms", Measure::CallTime, Maximum),
            ("sink-record-active-count", Measure::Active, Last),
            ("sink-record-active-count-avg", Measure::Active, Average),
            ("sink-record-active-count-max", Measure::Active, Maximum),
            ("sink-record-read-rate", Measure::Read, Rate),
            ("sink-record-read-total", Measure::Read, Total),
            ("sink-record-send-rate", Measure::Written, Rate),
            ("sink-record-send-total", Measure::Written, Total),
        ],
    };

    pub(crate) const ERRORS: Self = Self {
        name: "task-error-metrics",
        metrics: &[
            ("deadletterqueue-produce-failures", Measure::DeadLetterFailure, Total),
            ("deadletterqueue-produce-requests", Measure::DeadLetter, Total),
            ("last-error-timestamp", Measure::ErrorTimestamp, Last),
            ("total-errors-logged", Measure::Logged, Total),
            ("total-record-errors", Measure::Error, Total),
            ("total-record-failures", Measure::Failure, Total),
            ("total-records-skipped", Measure::Skipped, Total),
            ("total-retries", Measure::Retry, Total),
        ],
    };
}
