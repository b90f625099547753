//! The average and the maximum of a duration, for a pair of Kafka's gauges.

use std::sync::atomic::{AtomicU64, Ordering};

use context::telemetry::{Exposition, Family};

/// All durations since the start of the node.
#[derive(Debug, Default)]
pub(crate) struct Durations {
    count: AtomicU64,
    sum_ms: AtomicU64,
    longest_ms: AtomicU64,
}

impl Durations {
    pub(crate) fn add(&self, elapsed_ms: u64) {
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
