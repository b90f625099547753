//! The metrics of share sessions and share partitions: Kafka's `ShareSessionCache`,
//! `ShareGroupMetrics` and `SharePartitionMetrics`.

use std::sync::atomic::{AtomicU64, Ordering};

use replica::share::Acknowledgement;

use super::Shares;
use super::partition::{LedShare, Life};
use crate::telemetry::{Exposition, families};

/// The names of the acknowledge types from 1 on. Gaps are not counted.
const ACKNOWLEDGE_TYPES: [&str; 4] = ["Accept", "Release", "Reject", "Renew"];

/// The acknowledged records of each type.
#[derive(Default)]
pub(super) struct AcknowledgementCounters([AtomicU64; ACKNOWLEDGE_TYPES.len()]);

impl AcknowledgementCounters {
    pub(super) fn add(&self, acknowledgements: &[Acknowledgement]) {
        for (offsets, kind) in acknowledgements.iter().flat_map(Acknowledgement::runs) {
            if let Some(counter) = usize::try_from(kind - 1).ok().and_then(|it| self.0.get(it)) {
                counter.fetch_add(offsets.end.0.abs_diff(offsets.start.0), Ordering::Relaxed);
            }
        }
    }
}

impl Shares {
    pub(crate) fn collect(&self, exposition: &mut Exposition) {
        let (session_count, partition_count) = self.sessions.counts();
        exposition.sample(&families::SHARE_SESSIONS, &[], session_count as u64);
        exposition.sample(&families::SHARE_SESSION_PARTITIONS, &[], partition_count as u64);
        let partitions = &self.sessions.partitions;
        for (name, counter) in ACKNOWLEDGE_TYPES.into_iter().zip(&partitions.acknowledged.0) {
            let count = counter.load(Ordering::Relaxed);
            exposition.sample(&families::SHARE_ACKNOWLEDGEMENTS, &[("acktype", name)], count);
        }
        for share in partitions.all() {
            share.collect(exposition);
        }
    }
}

impl LedShare {
    fn collect(&self, exposition: &mut Exposition) {
        let Some(partition) = self.partition.upgrade().filter(|it| self.is_led_in(it)) else {
            return;
        };
        let counts = match &self.lock().life {
            Life::Active { core, .. } => core.counts(),
            Life::Loading | Life::Ended(_) => return,
        };
        let (id, index) = (partition.topic_partition(), self.key.partition.to_string());
        let labels = [
            ("group", self.key.group.as_str()),
            ("topic", id.topic.as_str()),
            ("partition", &index),
        ];
        exposition.sample(&families::SHARE_IN_FLIGHT_RECORDS, &labels, counts.window_size);
        exposition.sample(&families::SHARE_LOCK_TIMEOUTS, &labels, counts.expired);
    }
}
