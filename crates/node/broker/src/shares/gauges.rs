//! The metrics of share sessions and share partitions: Kafka's `ShareSessionCache`,
//! `ShareGroupMetrics` and `SharePartitionMetrics`.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use coordinator::GroupId;
use protocol::sync::lock;
use replica::share::{Acknowledgement, ShareCounts};

use super::Shares;
use super::partition::LedShare;
use crate::telemetry::{Exposition, families};

/// The names of the acknowledge types from 1 on. Gaps are not counted.
const ACKNOWLEDGE_TYPES: [&str; 4] = ["Accept", "Release", "Reject", "Renew"];

/// The counters of all share partitions of a broker.
#[derive(Default)]
pub(super) struct ShareCounters {
    acknowledged: [AtomicU64; ACKNOWLEDGE_TYPES.len()],
    load_count: AtomicU64,
    load_ms: AtomicU64,
    evictions: AtomicU64,
    /// Only groups with a dead-letter topic have an entry.
    dead_letters: Mutex<BTreeMap<GroupId, DeadLetterCounts>>,
}

#[derive(Default)]
pub(super) struct DeadLetterCounts {
    pub(super) written: u64,
    pub(super) dropped: u64,
    pub(super) requests: u64,
    pub(super) failed_requests: u64,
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
        self.load_count.fetch_add(1, Ordering::Relaxed);
        self.load_ms.fetch_add(elapsed_ms, Ordering::Relaxed);
    }

    pub(super) fn count_eviction(&self) {
        self.evictions.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_dead_letters(
        &self,
        group: &GroupId,
        count: impl FnOnce(&mut DeadLetterCounts),
    ) {
        count(lock(&self.dead_letters).entry(group.clone()).or_default());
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
        exposition.summary(&families::SHARE_LOAD_TIME, read(&self.load_count), read(&self.load_ms));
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
    pub(crate) fn collect(&self, exposition: &mut Exposition) {
        let (session_count, partition_count) = self.sessions.counts();
        exposition.sample(&families::SHARE_SESSIONS, &[], session_count as u64);
        exposition.sample(&families::SHARE_SESSION_PARTITIONS, &[], partition_count as u64);
        self.sessions.partitions.counters.collect(exposition);
        for share in self.sessions.partitions.all() {
            share.collect(exposition);
        }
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
    }
}
