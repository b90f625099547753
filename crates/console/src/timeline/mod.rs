//! The events of the last hour, derived from successive states of the cluster.
//!
//! The timeline begins when the identity's poller starts. A change that is undone between two polls
//! leaves no event.
//!
//! Invariant: its size is bounded, however long a node flaps.

mod event;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};

use client::{Cluster, TopicPartition};
use inspection::quorum::QuorumState;
use inspection::{PartitionState, Topology};
use protocol::Collect;
use protocol::sync::lock;
use serde::Serialize;

use crate::cluster::nodes::{BrokerState, brokers};
use crate::cluster::{ClusterView, Monitor, topics};
use event::{Change, Event, Severity};

const HISTORY_MS: i64 = 3_600_000;
const EVENT_COUNT_MAX: usize = 500;
/// The time for which the map shows the previous leader of a partition.
const LEADER_MOVE_MS: i64 = 60_000;

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Timeline {
    /// The start of the observed time.
    since_ms: Option<i64>,
    /// Newest first.
    events: VecDeque<Event>,
    /// Newest first.
    outages: VecDeque<Outage>,
    /// The previous leader of each partition whose leader has just changed, with the time.
    #[serde(skip)]
    leader_moves: BTreeMap<TopicPartition, (i32, i64)>,
    #[serde(skip)]
    previous: Option<Observation>,
}

/// A time in which a broker was not up.
#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
struct Outage {
    node: i32,
    from_ms: i64,
    to_ms: Option<i64>,
}

#[derive(Debug, Clone)]
struct Observation {
    is_reachable: bool,
    topology: Arc<Topology>,
    brokers: BTreeMap<i32, BrokerState>,
    /// The number of offline log directories of each broker that has described them.
    failed_disks: BTreeMap<i32, usize>,
    /// The active controller, if there is one. The outer value is none if that is unknown.
    controller: Option<Option<i32>>,
}

/// Feeds the timeline until the future is dropped.
pub(crate) async fn record(timeline: Arc<Mutex<Timeline>>, monitor: Monitor, cluster: Cluster) {
    let mut views = monitor.subscribe();
    views.mark_changed();
    while views.changed().await.is_ok() {
        let view = views.borrow_and_update().clone();
        if let Some(observation) = Observation::of(view) {
            lock(&timeline).observe(cluster.wall_ms(), observation);
        }
    }
}

impl Observation {
    fn of(view: ClusterView) -> Option<Self> {
        let (topology, details) = (view.topology?, view.details?);
        let is_reachable = view.error.is_none();
        let brokers = brokers(&topology, &details).into_iter().map(|it| (it.id, it.state));
        let controller = match &details.snapshot.quorum {
            QuorumState::Active(quorum) => Some(Some(quorum.leader_id)),
            QuorumState::Missing => Some(None),
            QuorumState::Unknown(_) => None,
        };
        let failed_disks = details
            .log_dirs
            .iter()
            .map(|(id, all)| (*id, all.iter().filter(|it| it.is_offline).count()))
            .collect_map();
        Some(Self {
            is_reachable,
            brokers: brokers.collect_map(),
            failed_disks,
            topology,
            controller,
        })
    }

    fn is_down(&self, node: i32) -> bool {
        self.brokers.get(&node).is_some_and(|it| *it != BrokerState::Up || !self.is_reachable)
    }
}

impl Timeline {
    pub(crate) fn previous_leader(&self, partition: &TopicPartition) -> Option<i32> {
        self.leader_moves.get(partition).map(|(leader, _)| *leader)
    }

    fn observe(&mut self, now_ms: i64, mut now: Observation) {
        if let Some(before) = self.previous.take() {
            now.controller = now.controller.or(before.controller);
            let mut event = node_changes(now_ms, &before, &now);
            if !Arc::ptr_eq(&before.topology, &now.topology) {
                self.push(topic_changes(now_ms, &before.topology, &now.topology));
                for (partition, state) in &now.topology.partitions {
                    if let Some(old) = before.topology.partitions.get(partition) {
                        self.compare_partition(partition, old, state, &mut event);
                    }
                }
            }
            self.push(event);
        }
        self.update_outages(now_ms, &now);
        self.previous = Some(now);
        let oldest_ms = now_ms - HISTORY_MS;
        self.since_ms = Some(self.since_ms.unwrap_or(now_ms).clamp(oldest_ms, now_ms));
        self.events.retain(|event| event.time_ms >= oldest_ms);
        self.events.truncate(EVENT_COUNT_MAX);
        self.outages.retain(|outage| outage.to_ms.is_none_or(|ms| ms >= oldest_ms));
        self.outages.truncate(EVENT_COUNT_MAX);
        self.leader_moves.retain(|_, (_, ms)| now_ms - *ms < LEADER_MOVE_MS);
    }

    fn compare_partition(
        &mut self,
        partition: &TopicPartition,
        old: &PartitionState,
        new: &PartitionState,
        event: &mut Event,
    ) {
        let time_ms = event.time_ms;
        let mut count = |change| event.count(change, &partition.topic);
        match (old.leader, new.leader) {
            (Some(from), Some(to)) if from != to => {
                self.leader_moves.insert(partition.clone(), (from, time_ms));
                count(Change::LeaderMoved);
            }
            (Some(_), None) => count(Change::PartitionOffline),
            (None, Some(_)) => count(Change::PartitionOnline),
            _ => {}
        }
        for id in &new.replicas {
            match (old.isr.contains(id), new.isr.contains(id)) {
                _ if !old.replicas.contains(id) => count(Change::ReplicaAdded),
                (true, false) => count(Change::LeftIsr),
                (false, true) => count(Change::JoinedIsr),
                _ => {}
            }
        }
        let removed = old.replicas.iter().filter(|id| !new.replicas.contains(id));
        removed.for_each(|_| count(Change::ReplicaRemoved));
    }

    fn update_outages(&mut self, now_ms: i64, now: &Observation) {
        let mut down = now.brokers.keys().filter(|id| now.is_down(**id)).collect_set();
        for outage in self.outages.iter_mut().filter(|outage| outage.to_ms.is_none()) {
            outage.to_ms = (!down.remove(&outage.node)).then_some(now_ms);
        }
        for &node in down {
            self.outages.push_front(Outage { node, from_ms: now_ms, to_ms: None });
        }
    }

    fn push(&mut self, event: Event) {
        match self.events.front_mut() {
            _ if event.is_empty() => {}
            Some(last) if last.is_continued_by(&event) => last.merge(event),
            _ => self.events.push_front(event),
        }
    }
}

fn node_changes(now_ms: i64, before: &Observation, now: &Observation) -> Event {
    let mut event = Event::at(now_ms);
    match (before.is_reachable, now.is_reachable) {
        (true, false) => event.add_cause(Severity::Critical, "cluster unreachable".into()),
        (false, true) => event.add_cause(Severity::Ok, "cluster reachable again".into()),
        _ => {}
    }
    for id in before.brokers.keys().chain(now.brokers.keys()).collect_set() {
        let (severity, verb) = match (before.brokers.get(id), now.brokers.get(id)) {
            (old, new) if old == new => continue,
            (_, None) => (Severity::Info, "removed"),
            (None, Some(BrokerState::Up | BrokerState::Fenced)) => (Severity::Info, "registered"),
            // A broker that returns is unfenced before the next poll has reached it.
            (Some(BrokerState::Fenced | BrokerState::Missing), Some(BrokerState::Unreachable)) => {
                continue;
            }
            (_, Some(BrokerState::Up)) => (Severity::Ok, "up"),
            (_, Some(BrokerState::Unreachable)) => (Severity::Critical, "unreachable"),
            (_, Some(BrokerState::Fenced)) => (Severity::Critical, "fenced"),
            (_, Some(BrokerState::Missing)) => (Severity::Critical, "down"),
        };
        event.add_cause(severity, format!("broker {id} {verb}"));
    }
    for (id, count) in &now.failed_disks {
        if before.failed_disks.get(id).is_some_and(|old| old < count) {
            event.add_cause(Severity::Critical, format!("disk of broker {id} failed"));
        }
    }
    event.controller =
        now.controller.filter(|new| before.controller.is_some_and(|old| old != *new));
    event
}

fn topic_changes(now_ms: i64, before: &Topology, now: &Topology) -> Event {
    let mut event = Event::at(now_ms);
    let [old, new] = [before, now].map(|topology| BTreeSet::from_iter(topics::names(topology)));
    new.difference(&old).for_each(|topic| event.count(Change::TopicCreated, topic));
    old.difference(&new).for_each(|topic| event.count(Change::TopicDeleted, topic));
    for partition @ TopicPartition { topic, .. } in now.partitions.keys() {
        if !before.partitions.contains_key(partition) && old.contains(topic.as_str()) {
            event.count(Change::PartitionAdded, topic);
        }
    }
    event
}
