//! Gauges of replicas and their logs: Kafka's `ReplicaManager`, `Partition` and `Log`.

use super::GaugeSource;
use crate::clock::Clock;
use crate::telemetry::families;
use exposition::Exposition;
use protocol::ids::Offset;
use std::sync::Arc;

/// Source of the states of a node's replicas.
pub trait Replicas: Send + Sync {
    /// Calls `see` once for each of them. Must not wait.
    fn visit(&self, see: &mut dyn FnMut(&ReplicaStatus<'_>));
}

/// State of a replica.
#[derive(Debug, Clone)]
pub struct ReplicaStatus<'a> {
    /// State of the partition, if this replica leads it and is online.
    pub leadership: Option<LeadershipStatus>,
    /// Its log, unless the log directory has failed.
    pub log: Option<LogStatus<'a>>,
}

/// State of a partition that is led here.
#[derive(Debug, Clone)]
pub struct LeadershipStatus {
    /// Replicas, without those that a reassignment is adding.
    pub replica_count: usize,
    /// In-sync replicas.
    pub isr_count: usize,
    /// `min.insync.replicas`, at most the number of replicas.
    pub isr_count_min: usize,
    /// Whether a reassignment is adding or removing replicas.
    pub is_reassigning: bool,
    /// The last write in the earliest open transaction, in milliseconds since 1970.
    pub transaction_ms: Option<i64>,
}

/// Size and offsets of a log.
#[derive(Debug, Clone)]
pub struct LogStatus<'a> {
    /// The topic's name.
    pub topic: &'a str,
    /// The partition's index.
    pub partition: i32,
    /// Bytes in its segments.
    pub size_bytes: u64,
    /// Number of segments.
    pub segment_count: usize,
    /// The first offset that may be read.
    pub start_offset: Offset,
    /// The offset the next record will get.
    pub end_offset: Offset,
    /// The distance from the last stable offset to the high watermark.
    pub last_stable_offset_lag: i64,
    /// The producer ids that the log remembers.
    pub producer_count: usize,
}

/// Gauges of a broker.
pub struct ReplicaGauges {
    replicas: Arc<dyn Replicas>,
    clock: Clock,
    /// `transaction.max.timeout.ms`, and five minutes.
    transaction_ms_max: i64,
}

#[derive(Default)]
struct Counts {
    replicas: u64,
    leaders: u64,
    offline: u64,
    under_replicated: u64,
    under_min_isr: u64,
    at_min_isr: u64,
    with_late_transaction: u64,
    reassigning: u64,
    producers: u64,
}

impl ReplicaGauges {
    /// From these replicas, in whose transactions something is written every `timeout_ms` at least.
    pub fn new(replicas: Arc<dyn Replicas>, clock: Clock, timeout_ms: i32) -> Self {
        Self { replicas, clock, transaction_ms_max: i64::from(timeout_ms) + 5 * 60_000 }
    }
}

impl GaugeSource for ReplicaGauges {
    fn collect(&self, exposition: &mut Exposition) {
        let mut counts = Counts::default();
        let late_ms = self.clock.now().wall_ms - self.transaction_ms_max;
        self.replicas.visit(&mut |replica| {
            counts.add(replica, late_ms);
            if let Some(log) = &replica.log {
                let partition = log.partition.to_string();
                let labels = [("topic", log.topic), ("partition", partition.as_str())];
                collect_log(log, &labels, exposition);
                collect_partition(replica.leadership.as_ref(), &labels, exposition);
            }
        });
        for (family, count) in [
            (&families::PARTITION_COUNT, counts.replicas),
            (&families::LEADER_COUNT, counts.leaders),
            (&families::OFFLINE_REPLICA_COUNT, counts.offline),
            (&families::UNDER_REPLICATED_PARTITIONS, counts.under_replicated),
            (&families::UNDER_MIN_ISR_PARTITION_COUNT, counts.under_min_isr),
            (&families::AT_MIN_ISR_PARTITION_COUNT, counts.at_min_isr),
            (&families::LATE_TRANSACTIONS, counts.with_late_transaction),
            (&families::REASSIGNING_PARTITIONS, counts.reassigning),
            (&families::PRODUCER_ID_COUNT, counts.producers),
        ] {
            exposition.sample(family, &[], count);
        }
    }
}

impl Counts {
    /// Transactions are late that nobody has written to since `late_ms`.
    fn add(&mut self, replica: &ReplicaStatus<'_>, late_ms: i64) {
        self.replicas += 1;
        self.offline += u64::from(replica.log.is_none());
        self.producers += replica.log.as_ref().map_or(0, |log| log.producer_count as u64);
        if let Some(led) = &replica.leadership {
            self.reassigning += u64::from(led.is_reassigning);
            self.leaders += 1;
            self.under_replicated += u64::from(led.is_under_replicated());
            self.under_min_isr += u64::from(led.is_under_min_isr());
            self.at_min_isr += u64::from(led.is_at_min_isr());
            let is_late = led.transaction_ms.is_some_and(|transaction_ms| transaction_ms < late_ms);
            self.with_late_transaction += u64::from(is_late);
        }
    }
}

impl LeadershipStatus {
    const fn is_under_replicated(&self) -> bool {
        self.isr_count < self.replica_count
    }

    const fn is_under_min_isr(&self) -> bool {
        self.isr_count < self.isr_count_min
    }

    const fn is_at_min_isr(&self) -> bool {
        self.isr_count == self.isr_count_min
    }
}

fn collect_log(log: &LogStatus<'_>, labels: &[(&str, &str)], exposition: &mut Exposition) {
    exposition.sample(&families::LOG_SIZE, labels, log.size_bytes);
    let segment_count = log.segment_count as u64;
    exposition.sample(&families::LOG_SEGMENTS, labels, segment_count);
    exposition.sample(&families::LOG_START_OFFSET, labels, log.start_offset.0);
    exposition.sample(&families::LOG_END_OFFSET, labels, log.end_offset.0);
    exposition.sample(&families::LAST_STABLE_OFFSET_LAG, labels, log.last_stable_offset_lag);
}

/// As in Kafka, everything is 0 for a partition that is led elsewhere.
fn collect_partition(
    led: Option<&LeadershipStatus>,
    labels: &[(&str, &str)],
    exposition: &mut Exposition,
) {
    let count = |of: fn(&LeadershipStatus) -> usize| led.map_or(0, of) as u64;
    let holds = |of: fn(&LeadershipStatus) -> bool| u64::from(led.is_some_and(of));
    for (family, value) in [
        (&families::REPLICAS_COUNT, count(|led| led.replica_count)),
        (&families::IN_SYNC_REPLICAS_COUNT, count(|led| led.isr_count)),
        (&families::UNDER_REPLICATED, holds(LeadershipStatus::is_under_replicated)),
        (&families::UNDER_MIN_ISR, holds(LeadershipStatus::is_under_min_isr)),
        (&families::AT_MIN_ISR, holds(LeadershipStatus::is_at_min_isr)),
    ] {
        exposition.sample(family, labels, value);
    }
}
