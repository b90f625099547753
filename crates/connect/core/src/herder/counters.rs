//! The totals behind a worker's startup and rebalance metrics.

use crate::job::Job;

#[derive(Debug, Clone, Copy, Default)]
pub struct Counters {
    pub connector_startups: Startups,
    pub task_startups: Startups,
    pub rebalance_count: u64,
    pub rebalance_total_ms: u64,
    pub rebalance_max_ms: u64,
    /// The monotonic time at which the last rebalance completed.
    pub rebalanced_at_ms: Option<u64>,
}

#[derive(Debug, Clone, Copy, Default)]
pub struct Startups {
    pub success_count: u64,
    pub failure_count: u64,
}

impl Counters {
    pub(super) fn startups_of(&mut self, job: &Job) -> &mut Startups {
        match job {
            Job::Connector(_) => &mut self.connector_startups,
            Job::Task(_) => &mut self.task_startups,
        }
    }

    pub(super) fn record_rebalance(&mut self, started_ms: u64, now_ms: u64) {
        let duration_ms = now_ms.saturating_sub(started_ms);
        self.rebalance_count += 1;
        self.rebalance_total_ms += duration_ms;
        self.rebalance_max_ms = self.rebalance_max_ms.max(duration_ms);
        self.rebalanced_at_ms = Some(now_ms);
    }
}
