//! Changes that a running node refuses although it could be started with them, and values that are
//! clamped instead.
//!
//! Not the job of this module: carrying a change out. The words are Kafka's, which wraps those of
//! the part that refuses.

use crate::broker::BrokerConfig;
use crate::error::{ConfigError, ConfigWarning};
use crate::group::assignment_intervals;
use crate::settings::Settings;

/// Threads may at most double or halve at a time. Here no threads follow from most of them.
const THREAD_COUNTS: &[&str] = &[
    "num.network.threads",
    "num.io.threads",
    "num.replica.fetchers",
    "num.recovery.threads.per.data.dir",
    "background.threads",
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
    "remote.log.reader.threads",
];
const CLEANER_THREADS: &str = "log.cleaner.threads";
const CONNECTION_LIMITS: &[&str] = &["max.connections", "max.connection.creation.rate"];

/// Checks that a node can go from one configuration to another.
pub(super) fn check_change(now: &BrokerConfig, next: &BrokerConfig) -> Result<(), ConfigError> {
    for name in CONNECTION_LIMITS {
        let limit: i64 = next.settings().number(name)?;
        if limit <= 0 {
            return Err(refusal(&format!("Invalid {name} {limit}")));
        }
    }
    for name in THREAD_COUNTS {
        check_thread_count(name, now, next)?;
    }
    check_cleaner_threads(now, next)
}

/// Checks that the listeners and their security protocols stay as they were at the node's start.
pub(super) fn check_listeners(now: &BrokerConfig, next: &BrokerConfig) -> Result<(), ConfigError> {
    if now.listeners != next.listeners {
        let text = "change listeners: not implemented while the node runs, set them in its file";
        return Err(ConfigError::Conflict(text.to_owned()));
    }
    Ok(())
}

/// Intervals between assignments of groups that lie outside of their bounds are cut to these, as in
/// Kafka, and that is told.
pub(super) fn clamp_assignment_intervals(settings: &mut Settings) -> Vec<ConfigWarning> {
    let mut warnings = Vec::new();
    for [name, min, max] in assignment_intervals() {
        let numbers = (
            settings.number::<i64>(name),
            settings.number::<i64>(min),
            settings.number::<i64>(max),
        );
        let (Ok(interval_ms), Ok(min), Ok(max)) = numbers else {
            continue;
        };
        let taken = interval_ms.min(max).max(min);
        if taken != interval_ms && settings.given(name).is_some() {
            settings.replace(name, &taken.to_string());
            warnings.push(ConfigWarning::Unwise(format!(
                "{name} is {interval_ms}, which is not between {min} and {max}: using {taken}"
            )));
        }
    }
    warnings
}

fn check_thread_count(
    name: &'static str,
    now: &BrokerConfig,
    next: &BrokerConfig,
) -> Result<(), ConfigError> {
    let old: i64 = now.settings().number(name)?;
    let new: i64 = next.settings().number(name)?;
    if new == old {
        return Ok(());
    }
    let text = if new < old / 2 {
        format!("value should be at least half the current value {old}")
    } else if new > old * 2 {
        format!("value should not be greater than double the current value {old}")
    } else {
        return Ok(());
    };
    Err(refusal(&format!("Dynamic thread count update validation failed for {name}={new}, {text}")))
}

fn check_cleaner_threads(now: &BrokerConfig, next: &BrokerConfig) -> Result<(), ConfigError> {
    let old: i64 = now.settings().number(CLEANER_THREADS)?;
    let new: i64 = next.settings().number(CLEANER_THREADS)?;
    if new == old {
        Ok(())
    } else if new < 1 {
        Err(refusal("Log cleaner threads should be at least 1"))
    } else if new < old / 2 {
        Err(refusal(&format!(
            "Log cleaner threads cannot be reduced to less than half the current value {old}"
        )))
    } else if new > old * 2 {
        Err(refusal(&format!(
            "Log cleaner threads cannot be increased to more than double the current value {old}"
        )))
    } else {
        Ok(())
    }
}

/// As Kafka tells that a part of the node refuses.
fn refusal(text: &str) -> ConfigError {
    let value = format!("org.apache.kafka.common.config.ConfigException: {text}");
    ConfigError::Conflict(format!(
        "Invalid value {value} for configuration Invalid dynamic configuration"
    ))
}
