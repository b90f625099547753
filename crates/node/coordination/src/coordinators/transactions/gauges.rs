//! Gauges of transaction coordinators: Kafka's `TransactionMarkerChannelManager` and
//! `transaction-coordinator-metrics`.
//!
//! As for groups, coordinators count in their own tasks, and a collection gets the numbers of the
//! one before.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::Transactions;
use super::command::Command;
use context::telemetry::{Exposition, GaugeSource, families};

/// The number of transactions that had all their markers and were not recorded as complete, when
/// they were last counted.
pub(super) type UnrecordedCount = Arc<AtomicU64>;

impl GaugeSource for Transactions {
    fn collect(&self, exposition: &mut Exposition) {
        let mut unrecorded_count = 0;
        self.runtime.send_to_all(|count| {
            unrecorded_count += count.load(Ordering::Relaxed);
            let count = Arc::clone(count);
            Command::Look(Box::new(move |coordinator| {
                count.store(coordinator.unrecorded_count() as u64, Ordering::Relaxed);
            }))
        });
        exposition.sample(&families::LOG_APPEND_RETRY_QUEUE_SIZE, &[], unrecorded_count);
        let leaderless_count = self.markers.leaderless_count();
        exposition.sample(&families::UNKNOWN_DESTINATION_QUEUE_SIZE, &[], leaderless_count);
        let average = &families::TRANSACTION_LOAD_TIME_AVG;
        let longest = &families::TRANSACTION_LOAD_TIME_MAX;
        self.runtime.load_times().collect(exposition, average, longest);
    }
}
