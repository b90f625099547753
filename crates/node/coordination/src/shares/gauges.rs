//! The metrics of share sessions and share partitions: Kafka's `ShareSessionCache`,
//! `ShareGroupMetrics` and `SharePartitionMetrics`.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use coordinator::GroupId;
use protocol::sync::lock;
use replica::share::{Acknowledgement, DropCause, ShareCounts};

use super::Shares;
use super::dropped::label_of;
use super::partition::LedShare;
use context::telemetry::{Exposition, families};

/// The names of the acknowledge types from 1 on. Gaps are not counted.
const ACKNOWLEDGE_TYPES: [&str; 4] = ["Accept", "Release", "Reject", "Renew"];

/// The counters of all share partitions of a broker.
#[derive(Default)]
pub(super) struct ShareCounters {
    acknowledged: [AtomicU64; ACKNOWLEDGE_TYPES.len()],
    load_ms: Summary,
    evictions: AtomicU64,
    /// Only groups with a dead-letter topic have an entry.
    dead_letters: Mutex<BTreeMap<GroupId, DeadLetterCounts>>,
    dropped: Mutex<BTreeMap<(GroupId, DropCause), u64>>,
}

#[derive(Default)]
pub(super) struct DeadLetterCounts {
    pub(super) written: u64,
    pub(super) dropped: u64,
    pub(super) requests: u64,
    pub(super) failed_requests: u64,
    /// The end of the health finding about dropped letters, on the monotonic clock.
    pub(super) reported_until_ms: Option<u64>,
}

/// The count and the sum of some measurements.
#[derive(Default)]
struct Summary {
    count: AtomicU64,
    sum: AtomicU64,
}

/// The counters of a group's fetches. Its sessions share them.
#[derive(Default)]
pub struct FetchCounters {
    lock_wait_ms: Summary,
    readable_percent: Summary,
}

/// The use of a share partition's fetch lock.
#[derive(Default)]
pub(super) struct FetchLockCounters {
    held_ms: Summary,
    held_percent_sum: AtomicU64,
    /// On the monotonic clock.
    released_ms: AtomicU64,
}

impl Summary {
    fn add(&self, value: u64) {
        self.count.fetch_add(1, Ordering::Relaxed);
        self.sum.fetch_add(value, Ordering::Relaxed);
    }

    fn read(&self) -> (u64, u64) {
        (self.count.load(Ordering::Relaxed), self.sum.load(Ordering::Relaxed))
    }
}

impl FetchCounters {
    pub(super) fn count_lock_wait(&self, elapsed_ms: u64) {
        self.lock_wait_ms.add(elapsed_ms);
    }

    /// Counts a fetch. A partition is blocked if it is loading, has failed, or has a full window.
    pub fn count_fetch(&self, partition_count: usize, blocked_count: usize) {
        let readable = (100 * (partition_count - blocked_count)).checked_div(partition_count);
        readable.into_iter().for_each(|percent| self.readable_percent.add(percent as u64));
    }

    fn collect(&self, exposition: &mut Exposition, group: &GroupId) {
        for (family, summary) in [
            (&families::SHARE_FETCH_LOCK_WAIT, &self.lock_wait_ms),
            (&families::SHARE_READABLE_PARTITIONS, &self.readable_percent),
        ] {
            let (count, sum) = summary.read();
            exposition.labeled_summary(family, &[("group", group.as_str())], count, sum);
        }
    }
}

impl FetchLockCounters {
    pub(super) fn count_use(&self, locked_ms: u64, now_ms: u64) {
        let held_ms = now_ms - locked_ms;
        let cycle_ms = now_ms - self.released_ms.swap(now_ms, Ordering::Relaxed);
        self.held_ms.add(held_ms);
        self.held_percent_sum.fetch_add(100 * held_ms / cycle_ms.max(1), Ordering::Relaxed);
    }
}

impl ShareCounters {
    pub(super) fn count_acknowledgements(&self, acknowledgements: &[Acknowledgement]) {
        for (offsets, kind) in acknowledgements.iter().flat_map(Acknowledgement::runs) {
            let index = usize::try_from(kind - 1).ok();
            if let Some(counter) = index.and_then(|index| self.acknowledged.get(index)) {
                counter.fetch_add(offsets.end.0.abs_diff(offsets.start.0), Ordering::Relaxed);
            }
        }
    }

    pub(super) fn count_load(&self, elapsed_ms: u64) {
        self.load_ms.add(elapsed_ms);
    }

    pub(super) fn count_eviction(&self) {
        self.evictions.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_dropped(&self, group: &GroupId, cause: DropCause, count: u64) {
        *lock(&self.dropped).entry((group.clone(), cause)).or_default() += count;
    }

    pub(super) fn count_dead_letters<T>(
        &self,
        group: &GroupId,
        count: impl FnOnce(&mut DeadLetterCounts) -> T,
    ) -> T {
        count(lock(&self.dead_letters).entry(group.clone()).or_default())
    }

    fn collect(&self, exposition: &mut Exposition) {
        let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        for (name, counter) in ACKNOWLEDGE_TYPES.into_iter().zip(&self.acknowledged) {
            exposition.sample(
                &families::SHARE_ACKNOWLEDGEMENTS,
                &[("acktype", name)],
                read(counter),
            );
        }
        exposition.sample(&families::SHARE_SESSION_EVICTIONS, &[], read(&self.evictions));
        let (load_count, load_ms) = self.load_ms.read();
        exposition.summary(&families::SHARE_LOAD_TIME, load_count, load_ms);
        for ((group, cause), count) in &*lock(&self.dropped) {
            let labels = [("group", group.as_str()), ("reason", label_of(*cause))];
            exposition.sample(&families::SHARE_DROPPED_RECORDS, &labels, *count);
        }
        for (group, counts) in &*lock(&self.dead_letters) {
            for (family, count) in [
                (&families::DEAD_LETTERS, counts.written),
                (&families::DROPPED_DEAD_LETTERS, counts.dropped),
                (&families::DEAD_LETTER_REQUESTS, counts.requests),
                (&families::FAILED_DEAD_LETTER_REQUESTS, counts.failed_requests),
            ] {
                exposition.sample(family, &[("group", group.as_str())], count);
            }
        }
    }
}

impl Shares {
    pub fn collect(&self, exposition: &mut Exposition) {
        let (session_count, partition_count) = self.sessions.counts();
        exposition.sample(&families::SHARE_SESSIONS, &[], session_count as u64);
        exposition.sample(&families::SHARE_SESSION_PARTITIONS, &[], partition_count as u64);
        self.sessions.partitions.counters.collect(exposition);
        for (group, counters) in self.sessions.fetch_counters() {
            counters.collect(exposition, &group);
        }
        for share in self.sessions.partitions.all() {
            share.collect(exposition);
        }
        self.backlogs.collect(exposition, self.sessions.partitions.environment.clock.wall_ms());
        self.coordinators.collect(exposition);
    }
}

impl LedShare {
    fn collect(&self, exposition: &mut Exposition) {
        let Some(ShareCounts { window_size, span_count, totals, .. }) = self.counts() else {
            return;
        };
        let index = self.key.partition.to_string();
        let labels = [
            ("group", self.key.group.as_str()),
            ("topic", self.name.topic.as_str()),
            ("partition", &index),
        ];
        for (family, count) in [
            (&families::SHARE_IN_FLIGHT_RECORDS, window_size),
            (&families::SHARE_IN_FLIGHT_BATCHES, span_count as u64),
            (&families::SHARE_LOCK_TIMEOUTS, totals.expired_locks),
            (&families::SHARE_REDELIVERIES, totals.redeliveries),
        ] {
            exposition.sample(family, &labels, count);
        }
        let (use_count, held_ms) = self.fetch_lock_counters.held_ms.read();
        let held_percent_sum = self.fetch_lock_counters.held_percent_sum.load(Ordering::Relaxed);
        for (family, count, sum) in [
            (&families::SHARE_DELIVERY_SIZE, totals.deliveries, totals.delivered_records),
            (&families::SHARE_FETCH_LOCK_TIME, use_count, held_ms),
            (&families::SHARE_FETCH_LOCK_RATIO, use_count, held_percent_sum),
        ] {
            exposition.labeled_summary(family, &labels, count, sum);
        }
    }
}
