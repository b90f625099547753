//! Metrics.

use super::*;

pub(super) const METRICS_KEYS: &[ConfigKey] = keys! {
    "kafka.metrics.polling.interval.secs", Int, Is("10"), AtLeast(1), ReadOnly,
        WithoutMeaning(Java),
        "Polling interval of the reporters in kafka.metrics.reporters.";
    "kafka.metrics.reporters", List, Is(""), PartsNotEmpty, ReadOnly, WithoutMeaning(Java),
        "Java classes that report Yammer metrics.";
    "metric.reporters", List, Is("org.apache.kafka.common.metrics.JmxReporter"), PartsNotEmpty,
        ClusterWide, WithoutMeaning(Java),
        "Java classes that report metrics.";
    "metrics.num.samples", Int, Is("2"), AtLeast(1), ReadOnly, WithoutMeaning(Internals),
        "Number of samples over which rates are computed.";
    "metrics.recording.level", Text, Is("INFO"), Any, ReadOnly, NotYet,
        "Level of detail of recorded metrics.";
    "metrics.sample.window.ms", Long, Is("30000"), AtLeast(1), ReadOnly, WithoutMeaning(Internals),
        "Duration of one sample for computing rates.";
    "telemetry.max.bytes", Int, Is("1048576"), AtLeast(1), ReadOnly, Used,
        "Maximum size of one metrics push from a client.";
};
