//! The configuration of groups of the newer protocols (KIP-848, KIP-932, KIP-1071).
//!
//! Not the job of this module: where their values are kept, and doing what they say.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use protocol::Collect;

use crate::dead_letters::DEAD_LETTER_TOPIC;
use crate::error::ConfigError;
use crate::key::ConfigKey;
use crate::keys::{broker_key, group_key, group_keys, group_synonym};
use crate::settings::Settings;
use crate::value::Value;

/// Keys of groups with the keys of the node that bound them from below and above.
const BOUNDS: &[(&str, Option<&str>, &str)] = &[
    (
        "consumer.heartbeat.interval.ms",
        Some("group.consumer.min.heartbeat.interval.ms"),
        "group.consumer.max.heartbeat.interval.ms",
    ),
    (
        "consumer.session.timeout.ms",
        Some("group.consumer.min.session.timeout.ms"),
        "group.consumer.max.session.timeout.ms",
    ),
    (
        "consumer.assignment.interval.ms",
        Some("group.consumer.min.assignment.interval.ms"),
        "group.consumer.max.assignment.interval.ms",
    ),
    (
        "share.heartbeat.interval.ms",
        Some("group.share.min.heartbeat.interval.ms"),
        "group.share.max.heartbeat.interval.ms",
    ),
    (
        "share.session.timeout.ms",
        Some("group.share.min.session.timeout.ms"),
        "group.share.max.session.timeout.ms",
    ),
    (
        "share.record.lock.duration.ms",
        Some("group.share.min.record.lock.duration.ms"),
        "group.share.max.record.lock.duration.ms",
    ),
    (
        "share.delivery.count.limit",
        Some("group.share.min.delivery.count.limit"),
        "group.share.max.delivery.count.limit",
    ),
    (
        "share.partition.max.record.locks",
        Some("group.share.min.partition.max.record.locks"),
        "group.share.max.partition.max.record.locks",
    ),
    (
        "share.assignment.interval.ms",
        Some("group.share.min.assignment.interval.ms"),
        "group.share.max.assignment.interval.ms",
    ),
    (
        "streams.heartbeat.interval.ms",
        Some("group.streams.min.heartbeat.interval.ms"),
        "group.streams.max.heartbeat.interval.ms",
    ),
    (
        "streams.session.timeout.ms",
        Some("group.streams.min.session.timeout.ms"),
        "group.streams.max.session.timeout.ms",
    ),
    ("streams.num.standby.replicas", None, "group.streams.max.standby.replicas"),
    ("streams.num.warmup.replicas", None, "group.streams.max.warmup.replicas"),
    (
        "streams.assignment.interval.ms",
        Some("group.streams.min.assignment.interval.ms"),
        "group.streams.max.assignment.interval.ms",
    ),
];

/// The end of the keys of intervals between assignments.
const ASSIGNMENT_INTERVAL: &str = "assignment.interval.ms";
const TASK_OFFSET_INTERVAL: &str = "streams.task.offset.interval.ms";

/// The only assignor of streams groups.
const ASSIGNOR: &str = "sticky";

/// The broker's default for a key of groups, and the bounds of a group's own value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Bounded {
    pub(super) default: i32,
    pub(super) bounds: RangeInclusive<i32>,
}

/// Reads `group.KIND.NAME`, `group.KIND.min.NAME` and `group.KIND.max.NAME`.
macro_rules! bounded {
    ($settings:ident, $kind:literal, $name:literal) => {
        Bounded {
            default: $settings.number(concat!("group.", $kind, ".", $name))?,
            bounds: $settings.number(concat!("group.", $kind, ".min.", $name))?
                ..=$settings.number(concat!("group.", $kind, ".max.", $name))?,
        }
    };
}
pub(super) use bounded;

impl Bounded {
    /// The value of a group. Its own was checked when it was set, but maybe against other bounds.
    pub(super) fn apply(&self, own: Option<&str>) -> i32 {
        let value = own.and_then(|text| text.trim().parse::<i32>().ok());
        value.map_or(self.default, |value| value.min(*self.bounds.end()).max(*self.bounds.start()))
    }

    /// The highest value that any group can have.
    pub(super) fn max(&self) -> i32 {
        self.default.max(*self.bounds.end())
    }
}

/// The node's keys of intervals between assignments, with the keys that bound them.
pub(super) fn assignment_intervals() -> impl Iterator<Item = [&'static str; 3]> {
    let intervals = BOUNDS.iter().filter(|(name, ..)| name.ends_with(ASSIGNMENT_INTERVAL));
    intervals.filter_map(|(name, min, max)| Some([group_synonym(name)?.name, (*min)?, max]))
}

/// The value of a group's key that the group does not set.
pub(super) fn default_group_value(settings: &Settings, key: &ConfigKey) -> Option<Value> {
    // Where Kafka has a key only for each group, a key of our own may have the node's default.
    match group_synonym(key.name).or_else(|| broker_key(&format!("klamm.{}", key.name))) {
        Some(broker) => Value::of(broker, settings.given(broker.name)),
        None => Value::default_of(key),
    }
}

/// Checks the values that a group would have of its own.
pub(super) fn check_group(
    settings: &Settings,
    own: &BTreeMap<String, String>,
) -> Result<(), ConfigError> {
    let mut values: BTreeMap<&str, Value> = group_keys()
        .iter()
        .filter_map(|key| Some((key.name, default_group_value(settings, key)?)))
        .collect_map();
    for (name, text) in own {
        let Some(key) = group_key(name) else {
            return Err(ConfigError::Conflict(format!("Unknown group config name: {name}")));
        };
        values.insert(key.name, Value::parse(key, text)?);
    }
    for (name, min, max) in BOUNDS {
        // Defaults that change while the node runs are not held against a group.
        if name.ends_with(ASSIGNMENT_INTERVAL) && !own.contains_key(*name) {
            continue;
        }
        let value = integer(&values[name]);
        let bound = |name: &str| {
            let key = broker_key(name).expect("the table has every bound");
            let value = Value::of(key, settings.given(name));
            integer(&value.expect("every bound has a default"))
        };
        let (min, max) = (min.map(bound), bound(max));
        if value > max || min.is_some_and(|min| value < min) {
            let text = match min {
                Some(min) => format!("{name} must be in the range {min} to {max} inclusive."),
                None => format!("{name} must be less than or equal to {max}"),
            };
            return Err(ConfigError::Conflict(text));
        }
    }
    let key = broker_key("group.streams.min.task.offset.interval.ms").expect("the table has it");
    let min = Value::of(key, settings.given(key.name)).map_or(0, |min| integer(&min));
    if own.contains_key(TASK_OFFSET_INTERVAL) && integer(&values[TASK_OFFSET_INTERVAL]) < min {
        let text = format!("{TASK_OFFSET_INTERVAL} must be greater than or equal to {min}");
        return Err(ConfigError::Conflict(text));
    }
    if own.get(DEAD_LETTER_TOPIC).is_some_and(|name| name.trim().starts_with("__")) {
        let text = format!("{DEAD_LETTER_TOPIC}: DLQ topic name must not start with '__'");
        return Err(ConfigError::Conflict(text));
    }
    if own.get("streams.assignor.name").is_some_and(|name| name.trim() != ASSIGNOR) {
        return Err(ConfigError::Conflict(format!("streams.assignor.name must be {ASSIGNOR}")));
    }
    for kind in ["consumer", "share", "streams"] {
        let session = format!("{kind}.session.timeout.ms");
        let heartbeat = format!("{kind}.heartbeat.interval.ms");
        if integer(&values[&*session]) <= integer(&values[&*heartbeat]) {
            let text = format!("{session} must be greater than {heartbeat}");
            return Err(ConfigError::Conflict(text));
        }
    }
    Ok(())
}

fn integer(value: &Value) -> i64 {
    let Value::Integer(number) = value else {
        panic!("{value:?} is not a number");
    };
    *number
}
