//! Counters of a consumer, and their names in Kafka's consumer.
//!
//! Metrics that exist only in Kafka's consumer are omitted.

use crate::metrics::{ConnectionMetrics, Metric, of_connections};
use crate::reader::FetchMetrics;

/// Counters of a consumer since its start.
#[derive(Debug, Clone)]
pub struct ConsumerMetrics {
    /// Counters of its fetches.
    pub fetches: FetchMetrics,
    /// Number of commits.
    pub commit_count: u64,
    /// Number of assignments that it got from its group.
    pub assignment_count: u64,
    /// The connections that it shares with other clients.
    pub connections: ConnectionMetrics,
}

impl ConsumerMetrics {
    /// The metrics with their names.
    pub fn list(&self) -> Vec<Metric> {
        let reader = &self.fetches;
        let fetch_ms = match reader.fetch_count {
            0 => f64::NAN,
            count => reader.fetch_time.as_secs_f64() * 1e3 / count as f64,
        };
        let fetches = "consumer-fetch-manager-metrics";
        let group = "consumer-coordinator-metrics";
        let mut all = of_connections("consumer-metrics", self.connections);
        all.extend([
            Metric::new(fetches, "bytes-consumed-total", reader.bytes as f64),
            Metric::new(fetches, "fetch-latency-avg", fetch_ms),
            Metric::new(fetches, "fetch-latency-max", reader.fetch_time_max.as_secs_f64() * 1e3),
            Metric::new(fetches, "fetch-total", reader.fetch_count as f64),
            Metric::new(fetches, "offset-reset-total", reader.reset_count as f64),
            Metric::new(fetches, "records-consumed-total", reader.record_count as f64),
            Metric::new(fetches, "records-lag-max", reader.lag_max as f64),
            Metric::new(group, "assigned-partitions", reader.partition_count as f64),
            Metric::new(group, "commit-total", self.commit_count as f64),
            Metric::new(group, "rebalance-total", self.assignment_count as f64),
        ]);
        all
    }
}
