//! The guarantee and the configuration of the application, which the seed selects.

use crate::random::{self, happens};

/// The seed selects one value of each. Small limits make pauses, early commits, warmups, cleanups
/// and interrupted restorations frequent.
const CHOICES: &[(&str, &[&str])] = &[
    ("acceptable.recovery.lag", &["10000", "10000", "20"]),
    ("buffered.records.per.partition", &["1000", "3"]),
    ("commit.interval.ms", &["100", "500", "2000"]),
    ("default.dsl.store", &["rocksDB", "rocksDB", "rocksDB", "in_memory"]),
    ("num.standby.replicas", &["0", "1"]),
    ("num.stream.threads", &["1", "1", "2"]),
    ("probing.rebalance.interval.ms", &["60000"]),
    ("repartition.purge.interval.ms", &["30000", "2000"]),
    ("restore.consumer.max.poll.records", &["10000", "2"]),
    ("state.cleanup.delay.ms", &["600000", "3000"]),
    ("statestore.cache.max.bytes", &["10485760", "1000", "0"]),
];

#[derive(Debug)]
pub(super) struct Profile {
    pub(super) is_exactly_once: bool,
    /// Whether there are faults that remove a running instance from the group.
    pub(super) has_zombies: bool,
    /// Whether the only faults are broker kills. A restart of an instance could hide its stall.
    pub(super) only_kills_brokers: bool,
    /// Whether tasks wait for both inputs, so that the join needs no grace period.
    pub(super) is_ordered: bool,
    /// The configuration of its streams group; empty in a classic group.
    pub(super) group_configs: Vec<(&'static str, &'static str)>,
    pub(super) properties: Vec<(&'static str, &'static str)>,
}

impl Profile {
    /// Every third seed has at-least-once, every sixth has no zombies, every fourth only kills
    /// brokers, and every fifth has a streams group.
    pub(super) fn of_seed(seed: u64) -> Self {
        let random = random::stream(seed, "profile");
        let is_exactly_once = !seed.is_multiple_of(3);
        // With at-least-once, a record that is processed again is late.
        let is_ordered = is_exactly_once && happens(&random, 50);
        let chosen =
            CHOICES.iter().map(|(name, values)| (*name, values[random.below(values.len())]));
        let mut properties: Vec<_> = chosen.collect();
        properties.extend(is_exactly_once.then_some(("processing.guarantee", "exactly_once_v2")));
        properties.extend(is_ordered.then_some(("max.task.idle.ms", "3600000")));
        let mut group_configs = Vec::new();
        if seed % 5 == 3 {
            properties.push(("group.protocol", "streams"));
            group_configs.push(("streams.num.standby.replicas", ["0", "1"][random.below(2)]));
        }
        Self {
            group_configs,
            is_exactly_once,
            has_zombies: !seed.is_multiple_of(6),
            only_kills_brokers: seed % 4 == 1,
            is_ordered,
            properties,
        }
    }
}
