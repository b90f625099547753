//! The keys of Java's Kafka Streams that are not implemented.
//!
//! Invariant: a value is refused if ignoring it would change names, bytes in topics or results.
//! Any other key becomes a warning, so that a Java application's file can be used as it is.

use client::properties::librdkafka_hint;

use super::values::{Values, invalid, refused};
use crate::error::Result;

const NO_CLASSES: &str = "a Java class cannot be loaded";

/// Keys, each with its only supported value and the reason.
const FIXED: [(&str, &str, &str); 5] = [
    ("dsl.store.format", "default", "stores with headers are not supported; use DEFAULT"),
    ("config.providers", "", "variables are not resolved; set the values with Config::set"),
    ("task.assignor.class", "", NO_CLASSES),
    (
        "default.client.supplier",
        "org.apache.kafka.streams.processor.internals.DefaultKafkaClientSupplier",
        NO_CLASSES,
    ),
    (
        "processor.wrapper.class",
        "org.apache.kafka.streams.processor.internals.NoOpProcessorWrapper",
        NO_CLASSES,
    ),
];

/// The beginnings of keys without effect, with the reason.
const WITHOUT_EFFECT: [(&[&str], &str); 9] = [
    (
        &["default.key.serde", "default.value.serde", "default.list.", "window.size", "windowed."],
        "the type of a key or value determines its serde",
    ),
    (
        &["key.serializer", "key.deserializer", "value.serializer", "value.deserializer"],
        "Streams sets it",
    ),
    (
        &["schema.registry.", "basic.auth.", "bearer.auth.", "auto.register.schemas"],
        "it needs schema.registry.url, and the feature `schemas` of klamm-streams",
    ),
    (&["rocksdb."], "stores do not use RocksDB; see statestore.memory.max.bytes"),
    (&["metric.", "metrics.", "built.in.metrics."], "read metrics with Instance::metrics"),
    (&["rack.aware.assignment."], "active tasks are assigned without regard to racks"),
    (&["global.consumer."], "global stores have no consumer configuration of their own"),
    (&["task.timeout.ms"], "timeouts are retried without a limit"),
    (
        &[
            "allow.os.group.write.access",
            "ensure.explicit.internal.resource.naming",
            "log.summary.interval.ms",
            "poll.ms",
            "processing.exception.handler.global.enabled",
        ],
        "it is not implemented",
    ),
];

/// Frameworks translate these keys. Ignoring them could disable exactly-once or TLS.
const FRAMEWORK_PREFIXES: [&str; 5] = [
    "kafka-streams.",
    "ksql.streams.",
    "quarkus.kafka-streams.",
    "spring.cloud.stream.kafka.",
    "spring.kafka.",
];

/// The first version that writes the current format of repartition records.
const UPGRADE_FROM_MIN: (u32, u32) = (3, 5);

pub(super) fn refuse_unsupported(values: &mut Values) -> Result<()> {
    let is_of_framework = |name: &&String| FRAMEWORK_PREFIXES.iter().any(|it| name.starts_with(it));
    if let Some(name) = values.unread.keys().find(is_of_framework) {
        let reason = "the keys of Spring, Quarkus and ksqlDB are not translated; use Kafka's keys \
                      without a prefix, such as bootstrap.servers and processing.guarantee";
        return Err(refused(name, reason));
    }
    for (name, supported, reason) in FIXED {
        if let Some(value) = values.text(name).filter(|it| !it.eq_ignore_ascii_case(supported)) {
            return Err(invalid(name, &value, reason));
        }
    }
    let name = "upgrade.from";
    if let Some(value) = values.text(name) {
        let mut numbers = value.split('.').map(|number| number.parse().ok());
        let version = numbers.next().flatten().zip(numbers.next().flatten());
        if version.is_none_or(|version| version < UPGRADE_FROM_MIN) {
            let reason = "eager rebalancing and the record formats of versions before 3.5 are not \
                          supported; complete the upgrade of the Java instances first";
            return Err(invalid(name, &value, reason));
        }
        values.ignore(name, "that version uses the current formats");
    }
    Ok(())
}

/// The warning for a key that nothing has read.
pub(super) fn warning(name: &str) -> String {
    let matches = |starts: &[&str]| starts.iter().any(|start| name.starts_with(start));
    match WITHOUT_EFFECT.iter().find(|(starts, _)| matches(starts)) {
        Some((_, reason)) => format!("{name} has no effect: {reason}"),
        None if !is_printable(name) => format!(
            "An unknown key of {} characters is not shown, because it may be part of a secret; \
             a value continues on the next line only after a backslash",
            name.chars().count()
        ),
        None => format!("{name} is not a known key{}", librdkafka_hint(name).unwrap_or_default()),
    }
}

/// Whether a name starts like a key. Each line of a PEM key or a token that was pasted without
/// backslashes is parsed as a key too.
pub(super) fn is_printable(name: &str) -> bool {
    let is_word = |word: &str| word.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
    matches!(name, "acks" | "retries") || name.split_once('.').is_some_and(|(it, _)| is_word(it))
}
