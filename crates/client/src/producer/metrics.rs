//! Counters of a producer, and their names in Kafka's producer.
//!
//! Metrics that exist only in Kafka's producer are omitted.

use crate::metrics::{ConnectionMetrics, Metric, of_connections};

/// Counters of a producer since its start. As in Kafka, a retry counts again for its topic.
#[derive(Debug, Clone)]
pub struct ProducerMetrics {
    /// Records by topic.
    pub topics: Vec<TopicMetrics>,
    /// Number of batches.
    pub batch_count: u64,
    /// Bytes of all batches.
    pub batch_bytes: u64,
    /// The same before compression.
    pub plain_bytes: u64,
    /// Number of records that were queued and have failed.
    pub failed_record_count: u64,
    /// The connections that it shares with other clients.
    pub connections: ConnectionMetrics,
}

/// Counters of the records that were sent to a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicMetrics {
    /// The topic.
    pub topic: String,
    /// Number of records.
    pub record_count: u64,
    /// Bytes of their batches.
    pub bytes: u64,
}

impl ProducerMetrics {
    /// The metrics with their names.
    pub fn list(&self) -> Vec<Metric> {
        let group = "producer-metrics";
        let share = |bytes: u64, of: u64, none| match of {
            0 => none,
            of => bytes as f64 / of as f64,
        };
        let records = self.topics.iter().map(|topic| topic.record_count);
        let (bytes, plain_bytes) = (self.batch_bytes, self.plain_bytes);
        let mut all = of_connections(group, self.connections);
        all.extend([
            Metric::new(group, "record-send-total", records.sum::<u64>() as f64),
            Metric::new(group, "record-error-total", self.failed_record_count as f64),
            Metric::new(group, "batch-size-avg", share(bytes, self.batch_count, f64::NAN)),
            Metric::new(group, "compression-rate-avg", share(bytes, plain_bytes, 1.0)),
        ]);
        for topic in &self.topics {
            let values = [("record-send-total", topic.record_count), ("byte-total", topic.bytes)];
            all.extend(values.map(|(name, value)| Metric {
                topic: Some(topic.topic.clone()),
                ..Metric::new("producer-topic-metrics", name, value as f64)
            }));
        }
        all
    }
}
