//! The timers and records of the automatic balancer, which survive a change of the watcher. This
//! module does no I/O.
//!
//! Invariant: all times are on the ledger's own clock, which advances only while a broker watches.
//! Neither an outage of the whole cluster nor a jump of the wall clock can therefore end a wait.

use std::collections::{BTreeMap, BTreeSet};

use client::TopicPartition;
use protocol::{Collect, mutant};
use serde::{Deserialize, Serialize};

use crate::Survey;

pub(crate) const DAY_MS: u64 = 86_400_000;
/// The most partitions that are held individually, so that the ledger fits in a record.
const HELD_COUNT_MAX: usize = 10_000;
/// If more than this percentage of the brokers is down, the cause is probably not the brokers.
const DOWN_PERCENT_MAX: usize = 40;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Ledger {
    pub(crate) now_ms: u64,
    /// The time for which each broker has been down.
    pub(crate) down_ms: BTreeMap<i32, u64>,
    /// The brokers that have had their share of the replicas. Any other broker is new.
    pub(crate) filled: BTreeSet<i32>,
    /// The start of the current day's budget, and the bytes that the goals have copied since.
    budget_start_ms: u64,
    pub(crate) spent_bytes: u64,
    /// The partitions that have moved in the last day, by topic, each with the end of its hold.
    held: BTreeMap<String, BTreeMap<i32, (u64, Mover)>>,
    /// The time until which all partitions count as moved.
    all_held_until_ms: u64,
    /// The last report of each broker about its saved records. See [`Survey::saved`].
    saved: BTreeMap<i32, BTreeSet<Option<(String, i32)>>>,
}

/// The party that has chosen the brokers of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Mover {
    Balancer,
    Operator,
}

impl Ledger {
    /// Starts a ledger in which only the brokers without replicas are new.
    pub(crate) fn of(survey: &Survey) -> Self {
        Self { filled: with_replicas(survey), ..Self::default() }
    }

    /// Advances the timers. Returns false if too many brokers are down for any action.
    pub(crate) fn advance(&mut self, survey: &Survey, elapsed_ms: u64) -> bool {
        self.now_ms += elapsed_ms;
        let registered = survey.cluster.brokers.iter().map(|broker| broker.id).collect_set();
        // A broker that is down and has no replicas needs no healing, so it does not count.
        let used = with_replicas(survey);
        let down = registered.iter().filter(|id| used.contains(id) && !survey.running.contains(id));
        let down = down.copied().collect_set();
        let may_act = down.len() * 100 <= (down.len() + survey.running.len()) * DOWN_PERCENT_MAX;
        mutant!(balancer_heals_when_most_brokers_are_down: may_act = true);
        let counted_ms = if may_act { elapsed_ms } else { 0 };
        let down_for = |id| (id, self.down_ms.get(&id).map_or(0, |ms| ms + counted_ms));
        let down_ms = down.into_iter().map(down_for).collect_map();
        // A broker that was emptied while it was down needs replicas again when it returns.
        let was_emptied = |id: &i32| !used.contains(id) && self.down_ms.contains_key(id);
        self.filled.retain(|id| registered.contains(id) && !was_emptied(id));
        self.down_ms = down_ms;
        self.held.retain(|_, partitions| {
            partitions.retain(|_, (until_ms, _)| *until_ms > self.now_ms);
            !partitions.is_empty()
        });
        if self.now_ms >= self.budget_start_ms + DAY_MS {
            (self.budget_start_ms, self.spent_bytes) = (self.now_ms, 0);
        }
        self.note_saved_records(survey, &registered);
        may_act
    }

    /// Keeps the last report of a broker that does not respond.
    fn note_saved_records(&mut self, survey: &Survey, registered: &BTreeSet<i32>) {
        self.saved.retain(|id, _| registered.contains(id) && !survey.with_balancer.contains(id));
        let pair = |name: &TopicPartition| (name.topic.clone(), name.partition);
        for (id, names) in &survey.saved {
            self.saved.insert(*id, names.iter().map(|name| name.as_ref().map(pair)).collect_set());
        }
    }

    pub(crate) fn has_saved_records(&self, broker: i32, topic: &str, partition: i32) -> bool {
        let mut names = self.saved.get(&broker).into_iter().flatten();
        names.any(|name| name.as_ref().is_none_or(|name| (&*name.0, name.1) == (topic, partition)))
    }

    /// Holds these partitions for a day.
    pub(crate) fn hold(&mut self, moved: Vec<(TopicPartition, Mover)>) {
        let until_ms = self.now_ms + DAY_MS;
        for (TopicPartition { topic, partition }, mover) in moved {
            let held = self.held.entry(topic).or_default().entry(partition).or_insert((0, mover));
            *held = (until_ms, held.1.max(mover));
        }
        if self.held.values().map(BTreeMap::len).sum::<usize>() > HELD_COUNT_MAX {
            (self.held, self.all_held_until_ms) = (BTreeMap::new(), until_ms);
        }
    }

    /// Returns who has moved a partition in the last day.
    pub(crate) fn mover(&self, topic: &str, partition: i32) -> Option<Mover> {
        let held = self.held.get(topic).and_then(|partitions| partitions.get(&partition));
        let are_all_held = self.all_held_until_ms > self.now_ms;
        held.map(|(_, mover)| *mover).or(are_all_held.then_some(Mover::Balancer))
    }

    /// Returns true if the ledger should replace `stored`. The clock alone is stored only once an
    /// hour, because a clock that lags only makes the holds last longer.
    pub(crate) fn outdates(&self, stored: &Self) -> bool {
        self.now_ms.abs_diff(stored.now_ms) > DAY_MS / 24
            || *stored != Self { now_ms: stored.now_ms, ..self.clone() }
    }
}

fn with_replicas(survey: &Survey) -> BTreeSet<i32> {
    let mut brokers = BTreeSet::new();
    brokers.extend(survey.cluster.partitions().flat_map(|it| &it.replicas).map(|it| it.broker));
    brokers.extend(survey.reassignments.values().flat_map(|running| &running.replicas));
    brokers
}
