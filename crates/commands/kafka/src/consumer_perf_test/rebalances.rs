//! Measures the time in which the consumer had no partitions.

use std::sync::{Arc, Mutex, MutexGuard};

use client::consumer::{Rebalance, RebalanceListener};
use client::group::Partitions;
use net::clock;
use protocol::sync::lock;

/// A rebalance listener that tracks the assigned partitions and the time spent without any.
#[derive(Debug, Clone)]
pub(super) struct Rebalances(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    assigned: Partitions,
    /// The time at which the last partition was revoked.
    start_ms: i64,
    total_ms: i64,
    since_report_ms: i64,
}

impl Rebalances {
    pub(super) fn new(now_ms: i64) -> Self {
        Self(Arc::new(Mutex::new(State {
            assigned: Partitions::new(),
            start_ms: now_ms,
            total_ms: 0,
            since_report_ms: 0,
        })))
    }

    pub(super) fn total_ms(&self) -> i64 {
        self.state().total_ms
    }

    /// Returns the time that the consumer has spent without partitions since the previous call.
    pub(super) fn take_since_report_ms(&self) -> i64 {
        std::mem::take(&mut self.state().since_report_ms)
    }

    fn assign(&self, partitions: &Partitions, now_ms: i64) {
        let mut state = self.state();
        if state.assigned.is_empty() {
            let elapsed_ms = now_ms - state.start_ms;
            state.total_ms += elapsed_ms;
            state.since_report_ms += elapsed_ms;
        }
        state.assigned.extend(partitions.iter().cloned());
    }

    fn revoke(&self, partitions: &Partitions, now_ms: i64) {
        let mut state = self.state();
        state.assigned.retain(|partition| !partitions.contains(partition));
        if state.assigned.is_empty() {
            state.start_ms = now_ms;
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.0)
    }
}

impl RebalanceListener for Rebalances {
    async fn on_assigned(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        self.assign(rebalance.partitions(), clock::wall_ms());
        Ok(())
    }

    async fn on_revoked(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        self.revoke(rebalance.partitions(), clock::wall_ms());
        Ok(())
    }

    async fn on_lost(&mut self, rebalance: &mut Rebalance) -> client::Result<()> {
        self.on_revoked(rebalance).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_without_partitions_is_counted() {
        let partition = Partitions::from([client::TopicPartition::new("t", 0)]);
        let other = Partitions::from([client::TopicPartition::new("t", 1)]);
        let rebalances = Rebalances::new(100);
        rebalances.assign(&partition, 150);
        assert_eq!(rebalances.take_since_report_ms(), 50);
        rebalances.assign(&other, 500);
        rebalances.revoke(&partition, 600);
        rebalances.revoke(&other, 700);
        rebalances.assign(&partition, 720);
        assert_eq!(rebalances.take_since_report_ms(), 20);
        assert_eq!(rebalances.total_ms(), 70);
    }
}
