//! Gauges and counters of groups: Kafka's `GroupMetadataManager` and `group-coordinator-metrics`.
//!
//! Coordinators count their groups in their own tasks, and collecting does not wait for them: the
//! numbers are those of the previous collection, none at first. Kafka's are up to a minute old.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use coordinator::{GroupCounts, GroupEvents, STREAMS_GROUP_STATES};
use protocol::ErrorCode;
use protocol::sync::lock;

use super::{Command, Groups};
use context::telemetry::Exposition;
use context::telemetry::GaugeSource;
use context::telemetry::families;

/// The last counts of a coordinator; at first an error that says it is loading.
#[derive(Debug, Clone)]
pub(super) struct LastCounts(Arc<Mutex<Result<GroupCounts, ErrorCode>>>);

impl Default for LastCounts {
    fn default() -> Self {
        let loading = Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
        Self(Arc::new(Mutex::new(loading)))
    }
}

impl LastCounts {
    fn set(&self, counts: Result<GroupCounts, ErrorCode>) {
        *lock(&self.0) = counts;
    }

    fn get(&self) -> Result<GroupCounts, ErrorCode> {
        *lock(&self.0)
    }
}

/// Counters of all coordinators since the start of the node.
#[derive(Debug, Default)]
pub(super) struct EventCounters {
    completed_rebalances: AtomicU64,
    consumer_group_epochs: AtomicU64,
    streams_group_epochs: AtomicU64,
    committed_offsets: AtomicU64,
    expired_offsets: AtomicU64,
    deleted_offsets: AtomicU64,
}

impl EventCounters {
    pub(super) fn add(&self, events: GroupEvents) {
        if events == GroupEvents::default() {
            return;
        }
        for (counter, count) in [
            (&self.completed_rebalances, events.completed_rebalances),
            (&self.consumer_group_epochs, events.consumer_group_epochs),
            (&self.streams_group_epochs, events.streams_group_epochs),
            (&self.committed_offsets, events.committed_offsets),
            (&self.expired_offsets, events.expired_offsets),
            (&self.deleted_offsets, events.deleted_offsets),
        ] {
            counter.fetch_add(count, Ordering::Relaxed);
        }
    }

    fn collect(&self, exposition: &mut Exposition) {
        for (family, counter) in [
            (&families::COMPLETED_REBALANCES, &self.completed_rebalances),
            (&families::CONSUMER_GROUP_REBALANCES, &self.consumer_group_epochs),
            (&families::STREAMS_GROUP_REBALANCES, &self.streams_group_epochs),
            (&families::OFFSET_COMMITS, &self.committed_offsets),
            (&families::OFFSET_EXPIRATIONS, &self.expired_offsets),
            (&families::OFFSET_DELETIONS, &self.deleted_offsets),
        ] {
            exposition.sample(family, &[], counter.load(Ordering::Relaxed));
        }
    }
}

impl GaugeSource for Groups {
    fn collect(&self, exposition: &mut Exposition) {
        let mut counts = GroupCounts::default();
        let (mut active, mut loading, mut failed) = (0_u64, 0_u64, 0_u64);
        self.runtime.send_to_all(|last| {
            match last.get() {
                Ok(counted) => {
                    active += 1;
                    counts = counts.plus(counted);
                }
                Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS) => loading += 1,
                Err(_) => failed += 1,
            }
            let last = last.clone();
            Command::Look(Box::new(move |coordinator| last.set(coordinator.counts())))
        });
        for (family, count) in [
            (&families::NUM_GROUPS, counts.groups()),
            (&families::NUM_GROUPS_EMPTY, counts.empty),
            (&families::NUM_GROUPS_PREPARING_REBALANCE, counts.preparing_rebalance),
            (&families::NUM_GROUPS_COMPLETING_REBALANCE, counts.completing_rebalance),
            (&families::NUM_GROUPS_STABLE, counts.stable),
            // Dead groups do not exist as such.
            (&families::NUM_GROUPS_DEAD, 0),
            (&families::NUM_OFFSETS, counts.offsets),
        ] {
            exposition.sample(family, &[], count);
        }
        let (consumer, share) = (counts.consumer_groups, counts.share_groups);
        for (protocol, count) in [
            ("classic", counts.groups()),
            ("consumer", consumer.groups()),
            ("share", share.empty + share.stable),
            ("streams", counts.streams_groups.iter().sum()),
        ] {
            exposition.sample(&families::GROUP_COUNT, &[("protocol", protocol)], count);
        }
        for (state, count) in [
            ("Empty", consumer.empty),
            ("Assigning", consumer.assigning),
            ("Reconciling", consumer.reconciling),
            ("Stable", consumer.stable),
        ] {
            exposition.sample(&families::CONSUMER_GROUP_COUNT, &[("state", state)], count);
        }
        for (state, count) in [("Empty", share.empty), ("Stable", share.stable)] {
            exposition.sample(&families::SHARE_GROUP_COUNT, &[("state", state)], count);
        }
        for (state, count) in STREAMS_GROUP_STATES.into_iter().zip(counts.streams_groups) {
            exposition.sample(&families::STREAMS_GROUP_COUNT, &[("state", state)], count);
        }
        for (state, count) in [("loading", loading), ("active", active), ("failed", failed)] {
            exposition.sample(&families::NUM_PARTITIONS, &[("state", state)], count);
        }
        self.events.collect(exposition);
        let (average, longest) = (&families::GROUP_LOAD_TIME_AVG, &families::GROUP_LOAD_TIME_MAX);
        self.runtime.load_times().collect(exposition, average, longest);
    }
}
