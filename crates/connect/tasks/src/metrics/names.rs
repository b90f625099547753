//! Kafka's names for the metrics of a task, and the measurement behind each.

use exposition::Statistic::{
    self, Average, AverageMs, Current, Max, MaxMs, Min, SumRate, SumTotal,
};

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
            ("batch-size-max", Measure::Read, Max),
            ("offset-commit-avg-time-ms", Measure::CommitTime, AverageMs),
            ("offset-commit-max-time-ms", Measure::CommitTime, MaxMs),
            ("offset-commit-success-percentage", Measure::CommitSuccess, Average),
            ("offset-commit-failure-percentage", Measure::CommitFailure, Average),
        ],
    };

    pub(crate) const SOURCE: Self = Self {
        name: "source-task-metrics",
        metrics: &[
            ("poll-batch-avg-time-ms", Measure::CallTime, AverageMs),
            ("poll-batch-max-time-ms", Measure::CallTime, MaxMs),
            ("source-record-active-count", Measure::Active, Current),
            ("source-record-active-count-avg", Measure::Active, Average),
            ("source-record-active-count-max", Measure::Active, Max),
            ("source-record-poll-rate", Measure::Read, SumRate),
            ("source-record-poll-total", Measure::Read, SumTotal),
            ("source-record-write-rate", Measure::Written, SumRate),
            ("source-record-write-total", Measure::Written, SumTotal),
            ("transaction-size-avg", Measure::TransactionSize, Average),
            ("transaction-size-max", Measure::TransactionSize, Max),
            ("transaction-size-min", Measure::TransactionSize, Min),
        ],
    };

    pub(crate) const SINK: Self = Self {
        name: "sink-task-metrics",
        metrics: &[
            ("offset-commit-completion-rate", Measure::CommitSuccess, SumRate),
            ("offset-commit-completion-total", Measure::CommitSuccess, SumTotal),
            ("offset-commit-seq-no", Measure::Commit, SumTotal),
            ("offset-commit-skip-rate", Measure::CommitSkip, SumRate),
            ("offset-commit-skip-total", Measure::CommitSkip, SumTotal),
            ("partition-count", Measure::Partitions, Current),
            ("put-batch-avg-time-ms", Measure::CallTime, AverageMs),
            ("put-batch-max-time-ms", Measure::CallTime, MaxMs),
            ("sink-record-active-count", Measure::Active, Current),
            ("sink-record-active-count-avg", Measure::Active, Average),
            ("sink-record-active-count-max", Measure::Active, Max),
            ("sink-record-read-rate", Measure::Read, SumRate),
            ("sink-record-read-total", Measure::Read, SumTotal),
            ("sink-record-send-rate", Measure::Written, SumRate),
            ("sink-record-send-total", Measure::Written, SumTotal),
        ],
    };

    pub(crate) const ERRORS: Self = Self {
        name: "task-error-metrics",
        metrics: &[
            ("deadletterqueue-produce-failures", Measure::DeadLetterFailure, SumTotal),
            ("deadletterqueue-produce-requests", Measure::DeadLetter, SumTotal),
            ("last-error-timestamp", Measure::ErrorTimestamp, Current),
            ("total-errors-logged", Measure::Logged, SumTotal),
            ("total-record-errors", Measure::Error, SumTotal),
            ("total-record-failures", Measure::Failure, SumTotal),
            ("total-records-skipped", Measure::Skipped, SumTotal),
            ("total-retries", Measure::Retry, SumTotal),
        ],
    };
}
