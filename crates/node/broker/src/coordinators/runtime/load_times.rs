//! The time that loading the partitions of coordinators takes, for their metrics and the log.

use std::sync::atomic::{AtomicU64, Ordering};

use tracing::{debug, info};

use crate::partitions::LocalPartition;
use crate::telemetry::{Exposition, Family};

/// The shortest time that clients notice: requests are answered with COORDINATOR_LOAD_IN_PROGRESS.
const SLOW_MS: u64 = 1_000;

/// Times of all partitions that were loaded since the start of the node.
#[derive(Debug, Default)]
pub(crate) struct LoadTimes {
    count: AtomicU64,
    sum_ms: AtomicU64,
    longest_ms: AtomicU64,
}

impl LoadTimes {
    /// Adds the time of a partition that this node coordinates from now on.
    pub(crate) fn add(&self, partition: &LocalPartition, elapsed_ms: u64) {
        let partition = partition.topic_partition();
        if elapsed_ms >= SLOW_MS {
            info!("coordinator finished loading {partition} in {elapsed_ms} ms");
        } else {
            debug!("coordinator finished loading {partition} in {elapsed_ms} ms");
        }
        self.sum_ms.fetch_add(elapsed_ms, Ordering::Relaxed);
        self.count.fetch_add(1, Ordering::Relaxed);
        self.longest_ms.fetch_max(elapsed_ms, Ordering::Relaxed);
    }

    /// Writes the average and the longest time, in milliseconds.
    pub(crate) fn collect(
        &self,
        exposition: &mut Exposition,
        average: &'static Family,
        longest: &'static Family,
    ) {
        let count = self.count.load(Ordering::Relaxed).max(1);
        let average_ms = self.sum_ms.load(Ordering::Relaxed) as f64 / count as f64;
        exposition.sample(average, &[], average_ms);
        exposition.sample(longest, &[], self.longest_ms.load(Ordering::Relaxed));
    }
}
