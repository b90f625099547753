//! Sets the throttles that the steps in progress need, and removes them again.
//!
//! A change has two phases. [`Throttles::prepare`] records what is about to be changed, and after
//! the executor has stored that record, [`Throttles::apply`] changes the cluster.
//!
//! Invariants:
//! - Only list entries that the balancer has added are removed from a topic.
//! - A broker gets back the rate that an operator set last, even if that happened during the moves.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use client::admin::{ConfigOp, ConfigResource, ConfigSource};
use inspection::administration::Administration;
use inspection::failure::first_failure;
use protocol::{Collect, ErrorCode};
use serde::{Deserialize, Serialize};
use terminal::measures::join;

use crate::{Step, Survey, TOPIC};

pub(crate) const LEADER_RATE: &str = "leader.replication.throttled.rate";
pub(crate) const FOLLOWER_RATE: &str = "follower.replication.throttled.rate";
pub(crate) const DIRECTORIES_RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";
pub(crate) const LEADER_REPLICAS: &str = "leader.replication.throttled.replicas";
pub(crate) const FOLLOWER_REPLICAS: &str = "follower.replication.throttled.replicas";
/// A broker that has just stopped must not hold up the executor for long.
const TIMEOUT: Duration = Duration::from_secs(5);
const RATE_KEYS: [&str; 3] = [LEADER_RATE, FOLLOWER_RATE, DIRECTORIES_RATE];
const LIST_KEYS: [&str; 2] = [LEADER_REPLICAS, FOLLOWER_REPLICAS];
/// The last digits of each rate that the balancer sets, by which it recognizes its own rates.
const OWN_ENDING: &str = "999";

/// The entries of a topic's two lists of throttled replicas, each as `partition:broker`.
type Lists = [BTreeSet<String>; 2];
/// The dynamic configuration of a resource.
type Values = BTreeMap<String, String>;

/// The throttles that the balancer may have changed.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Throttles {
    /// The rates that each broker had before.
    earlier_rates: BTreeMap<i32, Values>,
    added_replicas: BTreeMap<String, Lists>,
}

/// Changes of configurations, and the record that remains once they have been made.
#[derive(Debug, Default)]
pub(super) struct Changes {
    operations: Vec<(ConfigResource, Vec<ConfigOp>)>,
    remaining: Throttles,
}

/// The throttles that the steps in progress need.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Wanted {
    rate: String,
    brokers: BTreeSet<i32>,
    lists: BTreeMap<String, Lists>,
    /// The brokers that respond. The rates of the other brokers cannot be changed.
    reachable: BTreeSet<i32>,
    /// True while others reassign partitions. Their copies share the rates, which must not rise.
    is_shared: bool,
}

impl Wanted {
    /// The brokers in `kept` stay throttled too, so that their rates are not restored between two
    /// steps.
    pub(super) fn of(
        steps: &[Step],
        bytes_per_second: u64,
        survey: &Survey,
        kept: Option<&Throttles>,
    ) -> Self {
        let mut wanted = Self {
            rate: format!("{}{OWN_ENDING}", (bytes_per_second.saturating_add(1) / 1000).max(2) - 1),
            brokers: kept.into_iter().flat_map(|it| it.earlier_rates.keys().copied()).collect_set(),
            lists: BTreeMap::new(),
            is_shared: survey
                .reassignments
                .keys()
                .any(|name| steps.iter().all(|it| it.name() != *name)),
            reachable: survey
                .cluster
                .brokers
                .iter()
                .filter(|it| !it.directories.is_empty())
                .map(|it| it.id)
                .collect_set(),
        };
        for step in steps.iter().filter(|step| !step.directories.is_empty()) {
            wanted.brokers.extend(step.from.iter().chain(&step.to));
            // The executor's own writes could outrun a low throttle.
            if step.added().next().is_some() && step.topic != TOPIC {
                let entry = |broker| format!("{}:{broker}", step.partition);
                let [leaders, followers] = wanted.lists.entry(step.topic.clone()).or_default();
                leaders.extend(step.from.iter().copied().map(entry));
                followers.extend(step.added().map(entry));
            }
        }
        wanted
    }
}

impl Throttles {
    /// Returns the brokers whose earlier rates have not been restored.
    pub fn brokers(&self) -> Vec<i32> {
        self.earlier_rates.keys().copied().collect()
    }

    pub(super) fn has_topics(&self) -> bool {
        !self.added_replicas.is_empty()
    }

    /// Returns the lowest rate of an operator that stays in force while the steps run.
    pub(super) fn kept_rate(&self, wanted: &Wanted) -> Option<u64> {
        let earlier = self.earlier_rates.values().filter(|_| wanted.is_shared);
        earlier.flat_map(Values::values).filter_map(|rate| rate.parse().ok()).min()
    }

    /// Forgets the brokers that are no longer registered.
    pub(super) fn retain_registered(&mut self, survey: &Survey) {
        self.earlier_rates.retain(|id, _| survey.cluster.broker(*id).is_some());
    }

    /// Reads the current throttles, records what will change, and returns the changes.
    pub(super) async fn prepare(
        &mut self,
        cluster: &Administration,
        wanted: &Wanted,
    ) -> Result<Changes> {
        let brokers = wanted.brokers.iter().chain(self.earlier_rates.keys());
        let brokers = brokers
            .filter(|id| wanted.reachable.contains(id))
            .map(|id| ConfigResource::broker(*id));
        let topics =
            wanted.lists.keys().chain(self.added_replicas.keys()).map(ConfigResource::topic);
        let resources = Vec::from_iter(brokers.chain(topics).collect_set());
        let mut current = BTreeMap::new();
        for (resource, entries) in
            cluster.admin.with_timeout(TIMEOUT).describe_configs(&resources, false).await
        {
            let entries = match entries {
                Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {
                    continue;
                }
                entries => entries?.into_iter(),
            };
            let dynamic = entries.filter(|entry| {
                matches!(entry.source, ConfigSource::DynamicBroker | ConfigSource::DynamicTopic)
            });
            current.insert(
                resource,
                dynamic.filter_map(|it| Some((it.name, it.value?))).collect_map(),
            );
        }
        Ok(self.decide(wanted, &current))
    }

    pub(super) async fn apply(&mut self, cluster: &Administration, changes: Changes) -> Result<()> {
        let admin = cluster.admin.with_timeout(TIMEOUT);
        first_failure(admin.incremental_alter_configs(&changes.operations).await)?;
        *self = changes.remaining;
        Ok(())
    }

    fn decide(&mut self, wanted: &Wanted, current: &BTreeMap<ConfigResource, Values>) -> Changes {
        let mut operations = Vec::new();
        for id in &wanted.reachable {
            let resource = ConfigResource::broker(*id);
            let Some(values) = current.get(&resource) else { continue };
            let rate = wanted.brokers.contains(id).then_some((&wanted.rate, wanted.is_shared));
            operations.push((
                resource,
                decide_rates(self.earlier_rates.entry(*id).or_default(), values, rate),
            ));
        }
        let topics = wanted.lists.keys().chain(self.added_replicas.keys()).cloned().collect_set();
        for topic in topics {
            let resource = ConfigResource::topic(&topic);
            let Some(values) = current.get(&resource) else { continue };
            let lists = wanted.lists.get(&topic).cloned().unwrap_or_default();
            let added = self.added_replicas.entry(topic).or_default();
            let changes =
                [0, 1].map(|at| decide_list(&mut added[at], LIST_KEYS[at], values, &lists[at]));
            operations.push((resource, changes.into_iter().flatten().collect()));
        }
        operations.retain(|(_, operations)| !operations.is_empty());
        let mut remaining = self.clone();
        remaining
            .earlier_rates
            .retain(|id, _| wanted.brokers.contains(id) || !wanted.reachable.contains(id));
        remaining.added_replicas.retain(|topic, added| {
            let lists = wanted.lists.get(topic);
            lists
                .inspect(|lists| {
                    (0..2).for_each(|at| added[at].retain(|it| lists[at].contains(it)))
                })
                .is_some()
        });
        Changes { operations, remaining }
    }
}

/// Returns the operations that set a broker's rates to `rate`, or that restore the earlier rates.
/// If the flag of `rate` is set, a lower earlier rate stays in force.
fn decide_rates(
    earlier: &mut Values,
    current: &Values,
    rate: Option<(&String, bool)>,
) -> Vec<ConfigOp> {
    let decide = |key: &str| {
        match current.get(key) {
            Some(value) if value.ends_with(OWN_ENDING) && earlier.contains_key(key) => {}
            // An empty value records that the broker had no rate.
            value => _ = earlier.insert(key.to_owned(), value.cloned().unwrap_or_default()),
        }
        let number = |text: &String| text.parse().unwrap_or(u64::MAX);
        let rate =
            rate.filter(|(rate, is_shared)| !is_shared || number(rate) < number(&earlier[key]));
        match rate.map(|(rate, _)| rate).or(earlier.get(key)).filter(|value| !value.is_empty()) {
            value if value == current.get(key) => None,
            Some(value) => Some(ConfigOp::set(key, value)),
            None => Some(ConfigOp::delete(key)),
        }
    };
    RATE_KEYS.into_iter().filter_map(decide).collect()
}

/// Returns the operation that makes a topic's list consist of the operator's entries and `wanted`.
fn decide_list(
    added: &mut BTreeSet<String>,
    key: &str,
    current: &Values,
    wanted: &BTreeSet<String>,
) -> Option<ConfigOp> {
    let entries = current.get(key).into_iter().flat_map(|list| list.split(','));
    let listed = entries.map(|it| it.trim().to_owned()).filter(|it| !it.is_empty()).collect_set();
    if listed.contains("*") {
        return None;
    }
    added.extend(wanted.difference(&listed).cloned());
    match listed.difference(added).chain(wanted).cloned().collect_set() {
        target if target == listed => None,
        target if target.is_empty() => Some(ConfigOp::delete(key)),
        target => Some(ConfigOp::set(key, join(&target))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(pairs: &[(&str, &str)]) -> Values {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn a_broker_gets_back_the_last_rate_of_its_operator() {
        let (mut earlier, own) = (Values::new(), "5999".to_owned());
        let set =
            decide_rates(&mut earlier, &values(&[(LEADER_RATE, "1999")]), Some((&own, false)));
        assert_eq!(set, RATE_KEYS.map(|key| ConfigOp::set(key, &own)));
        let current =
            values(&[(LEADER_RATE, &own), (FOLLOWER_RATE, &own), (DIRECTORIES_RATE, "70")]);
        let restored = [ConfigOp::set(LEADER_RATE, "1999"), ConfigOp::delete(FOLLOWER_RATE)];
        assert_eq!(decide_rates(&mut earlier, &current, None), restored);
    }

    #[test]
    fn the_throttle_of_an_operators_reassignment_is_not_raised() {
        let (own, current) =
            ("5999".to_owned(), values(&[(LEADER_RATE, "100"), (FOLLOWER_RATE, "9000")]));
        let set = decide_rates(&mut Values::new(), &current, Some((&own, true)));
        assert_eq!(set, [FOLLOWER_RATE, DIRECTORIES_RATE].map(|key| ConfigOp::set(key, &own)));
    }

    #[test]
    fn a_topic_keeps_the_entries_of_its_operator() {
        let (mut added, key) = (BTreeSet::new(), LEADER_REPLICAS);
        let mut decide = |listed: &str, wanted: &[&str]| {
            let wanted = wanted.iter().map(ToString::to_string).collect();
            decide_list(&mut added, key, &values(&[(key, listed)]), &wanted)
        };
        assert_eq!(decide("*", &["0:1"]), None);
        assert_eq!(decide("0:1", &["0:1", "0:2"]), Some(ConfigOp::set(key, "0:1,0:2")));
        assert_eq!(decide("0:1,0:2,7:7", &[]), Some(ConfigOp::set(key, "0:1,7:7")));
        assert_eq!(decide("0:2", &[]), Some(ConfigOp::delete(key)));
    }

    #[test]
    fn an_own_rate_is_recognizable_and_not_above_the_limit() {
        let rate = |limit| Wanted::of(&[], limit, &Survey::default(), None).rate;
        assert_eq!([1_000_000, 999_999, 0].map(rate), ["999999", "999999", "1999"]);
    }
}
