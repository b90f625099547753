//! The time that loading the partitions of coordinators takes, for their metrics and the log.

use tracing::{debug, info};

use crate::coordinators::durations::Durations;
use partitions::LocalPartition;

/// The shortest time that clients notice: requests are answered with COORDINATOR_LOAD_IN_PROGRESS.
const SLOW_MS: u64 = 1_000;

/// Times of all partitions that were loaded since the start of the node.
#[derive(Debug, Default)]
pub(crate) struct LoadTimes(pub(super) Durations);

impl LoadTimes {
    /// Adds the time of a partition that this node coordinates from now on.
    pub(crate) fn add(&self, partition: &LocalPartition, elapsed_ms: u64) {
        let partition = partition.topic_partition();
        if elapsed_ms >= SLOW_MS {
            info!("coordinator finished loading {partition} in {elapsed_ms} ms");
        } else {
            debug!("coordinator finished loading {partition} in {elapsed_ms} ms");
        }
        self.0.add(elapsed_ms);
    }
}
