//! Quotas of replication (KIP-73): how many bytes a second this broker sends to other replicas as a
//! leader, and fetches as a follower, of the replicas that topics name.
//!
//! Not the job of this module: holding back. Leaders do it in `api/01_fetch`, followers in
//! `replication`; both ask for the moment at which there is quota again, and wait for that.
//!
//! Invariants:
//! - A rate counts from its first sample on: unlike clients, replicas have no windows for free.
//! - Who waits as told finds the quota kept, unless others have used it meanwhile.

use super::rate::Rate;
use crate::clock::Clock;
use crate::telemetry::{Exposition, Family, GaugeSource, families};
use config::{ThrottledReplicas, Windows};
use metadata::image::{ConfigResource, MetadataDelta, MetadataImage, ResourceKind};
use protocol::ids::BrokerId;
use protocol::sync::lock;
use protocol::topic::TopicPartition;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError, RwLock};

/// The quotas of a broker.
#[derive(Debug)]
pub struct ReplicationQuotas {
    broker: BrokerId,
    pub leader: ReplicationQuota,
    pub follower: ReplicationQuota,
}

/// The quota of a broker in one of both roles.
#[derive(Debug)]
pub struct ReplicationQuota {
    keys: Keys,
    windows: Windows,
    clock: Clock,
    /// Bytes a second.
    limit: AtomicU64,
    /// By the name of the topic; none of them is empty.
    throttled: RwLock<BTreeMap<String, ThrottledReplicas>>,
    has_throttled: AtomicBool,
    rate: Mutex<Rate>,
}

#[derive(Debug, Clone, Copy)]
struct Keys {
    /// The limit, of brokers.
    rate: &'static str,
    /// The replicas that it holds for, of topics.
    replicas: &'static str,
}

const LEADER: Keys = Keys {
    rate: "leader.replication.throttled.rate",
    replicas: "leader.replication.throttled.replicas",
};
const FOLLOWER: Keys = Keys {
    rate: "follower.replication.throttled.rate",
    replicas: "follower.replication.throttled.replicas",
};
/// The limit of those who have none.
const UNLIMITED: u64 = i64::MAX as u64;

impl ReplicationQuotas {
    /// Without limits yet.
    pub fn new(broker: BrokerId, windows: Windows, clock: &Clock) -> Self {
        let of = |keys| ReplicationQuota::new(keys, windows, clock.clone());
        Self { broker, leader: of(LEADER), follower: of(FOLLOWER) }
    }

    /// Takes over what has changed in the configuration. Returns whether that concerns this broker.
    pub fn apply(&self, delta: &MetadataDelta, image: &MetadataImage) -> bool {
        let is_leader_changed = self.leader.apply(self.broker, delta, image);
        self.follower.apply(self.broker, delta, image) || is_leader_changed
    }

    /// Whether this broker's replica is throttled in either role. A reassignment lists all existing
    /// replicas as leaders, so this also tells whether the partition's leader is throttled.
    pub fn is_throttled(&self, partition: &TopicPartition) -> bool {
        self.follower.is_throttled(partition) || self.leader.is_throttled(partition)
    }
}

impl ReplicationQuota {
    fn new(keys: Keys, windows: Windows, clock: Clock) -> Self {
        Self {
            keys,
            windows,
            clock,
            limit: AtomicU64::new(UNLIMITED),
            throttled: RwLock::default(),
            has_throttled: AtomicBool::new(false),
            rate: Mutex::default(),
        }
    }

    /// Returns whether anything is another than before.
    fn apply(&self, broker: BrokerId, delta: &MetadataDelta, image: &MetadataImage) -> bool {
        let configs = image.configs();
        let (own, all) = (ConfigResource::broker(broker.0), ConfigResource::all_brokers());
        let mut has_changed = false;
        if delta.configs.contains(&own) || delta.configs.contains(&all) {
            let value = configs.value(&own, self.keys.rate);
            let value = value.or_else(|| configs.value(&all, self.keys.rate));
            let limit = value.and_then(|value| value.trim().parse().ok()).unwrap_or(UNLIMITED);
            has_changed = self.limit.swap(limit, Ordering::Relaxed) != limit;
            if has_changed {
                // What was left over by a lower limit would be made up for at once.
                *self.rate() = Rate::default();
            }
        }
        let topics = delta.configs.iter().filter(|resource| resource.kind == ResourceKind::TOPIC);
        for topic in topics {
            let value = configs.value(topic, self.keys.replicas).unwrap_or_default();
            has_changed |= self.throttle(&topic.name, ThrottledReplicas::on_broker(value, broker));
        }
        has_changed
    }

    /// Returns whether others were throttled before.
    fn throttle(&self, topic: &str, replicas: ThrottledReplicas) -> bool {
        let mut throttled = self.throttled.write().unwrap_or_else(PoisonError::into_inner);
        if throttled.get(topic).map_or(replicas.is_empty(), |before| *before == replicas) {
            return false;
        }
        match replicas.is_empty() {
            true => throttled.remove(topic),
            false => throttled.insert(topic.to_owned(), replicas),
        };
        self.has_throttled.store(!throttled.is_empty(), Ordering::Release);
        true
    }

    /// Whether the quota holds for the replica of this partition.
    pub fn is_throttled(&self, partition: &TopicPartition) -> bool {
        if !self.has_throttled.load(Ordering::Acquire) {
            return false;
        }
        let throttled = self.throttled.read().unwrap_or_else(PoisonError::into_inner);
        let of_topic = throttled.get(partition.topic.as_str());
        of_topic.is_some_and(|replicas| replicas.contains(partition.partition))
    }

    /// Records bytes of throttled replicas, also of those that are not held back.
    pub fn record(&self, bytes: usize) {
        if bytes > 0 {
            self.rate().record(self.windows, bytes as f64, self.now_ms());
        }
    }

    /// The moment on the monotonic clock from which on the quota is kept again if nothing more is
    /// recorded; none if it is kept now.
    pub fn exceeded_until_ms(&self) -> Option<u64> {
        let limit = self.limit.load(Ordering::Relaxed);
        if limit == UNLIMITED {
            return None;
        }
        let now_ms = self.now_ms();
        let (bytes, elapsed_ms) = self.rate().recorded(self.windows, now_ms);
        let needed_ms = (bytes * 1000.0 / limit as f64).ceil();
        if bytes == 0.0 || needed_ms <= elapsed_ms.max(self.windows.size_ms) as f64 {
            return None;
        }
        // After all windows everything is forgotten.
        let wait_ms = (needed_ms as u64).saturating_sub(elapsed_ms).min(self.windows.span_ms());
        Some(now_ms + wait_ms.max(1))
    }

    /// The bytes of one window. Whoever sends more at a time exceeds the quota for so long that it
    /// is forgotten before it is made up for.
    pub fn window_bytes(&self) -> usize {
        let limit = self.limit.load(Ordering::Relaxed);
        usize::try_from(limit.saturating_mul(self.windows.size_ms) / 1000).unwrap_or(usize::MAX)
    }

    fn bytes_per_second(&self) -> f64 {
        let (bytes, elapsed_ms) = self.rate().recorded(self.windows, self.now_ms());
        bytes * 1000.0 / elapsed_ms.max(self.windows.size_ms) as f64
    }

    fn rate(&self) -> MutexGuard<'_, Rate> {
        lock(&self.rate)
    }

    fn now_ms(&self) -> u64 {
        self.clock.now().monotonic_ms
    }
}

impl GaugeSource for ReplicationQuotas {
    fn collect(&self, exposition: &mut Exposition) {
        let rates: [(&Family, &ReplicationQuota); 2] = [
            (&families::LEADER_REPLICATION_BYTE_RATE, &self.leader),
            (&families::FOLLOWER_REPLICATION_BYTE_RATE, &self.follower),
        ];
        for (family, quota) in rates {
            exposition.sample(family, &[], quota.bytes_per_second());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::environment::StoppedClock;
    use protocol::generated::metadata::{ConfigRecord, MetadataRecord};
    use std::sync::Arc;
    use std::time::Duration;
    use tokio::time::advance;

    const KB: usize = 1000;

    fn quotas() -> ReplicationQuotas {
        let clock = Clock::new(Arc::new(StoppedClock(0)));
        ReplicationQuotas::new(BrokerId(2), Windows::default(), &clock)
    }

    fn set(
        quotas: &ReplicationQuotas,
        image: &mut MetadataImage,
        resource: &ConfigResource,
        (name, value): (&str, Option<&str>),
    ) -> bool {
        let before = image.clone();
        let record = ConfigRecord {
            resource_type: resource.kind.0,
            resource_name: resource.name.clone(),
            name: name.to_owned(),
            value: value.map(str::to_owned),
        };
        image.replay(&MetadataRecord::Config(record)).unwrap();
        quotas.apply(&MetadataDelta::between(&before, image), image)
    }

    fn limited(bytes_per_second: &str) -> ReplicationQuotas {
        let quotas = quotas();
        let rate = (LEADER.rate, Some(bytes_per_second));
        set(&quotas, &mut MetadataImage::default(), &ConfigResource::broker(2), rate);
        quotas
    }

    #[tokio::test(start_paused = true)]
    async fn limits_hold_for_the_replicas_that_topics_name() {
        let (quotas, mut image) = (quotas(), MetadataImage::default());
        let partition = |name| TopicPartition { topic: "t".parse().unwrap(), partition: name };
        let topic = ConfigResource::topic("t");
        assert!(!quotas.follower.is_throttled(&partition(0)));
        let replicas = (FOLLOWER.replicas, Some("0:1,1:2"));
        assert!(set(&quotas, &mut image, &topic, replicas));
        assert!(!quotas.follower.is_throttled(&partition(0)));
        assert!(quotas.follower.is_throttled(&partition(1)));
        assert!(!quotas.leader.is_throttled(&partition(1)));
        assert!(set(&quotas, &mut image, &topic, (LEADER.replicas, Some("*"))));
        assert!(quotas.leader.is_throttled(&partition(7)));
        assert!(set(&quotas, &mut image, &topic, (FOLLOWER.replicas, None)));
        assert!(!quotas.follower.is_throttled(&partition(1)));
    }

    #[tokio::test(start_paused = true)]
    async fn the_limit_of_the_broker_goes_before_that_of_all() {
        let (quotas, mut image) = (quotas(), MetadataImage::default());
        let limit = || quotas.follower.limit.load(Ordering::Relaxed);
        let (own, all) = (ConfigResource::broker(2), ConfigResource::all_brokers());
        for (resource, value, expected) in
            [(&all, Some("5"), 5), (&own, Some("7"), 7), (&all, None, 7), (&own, None, UNLIMITED)]
        {
            assert!(set(&quotas, &mut image, resource, (FOLLOWER.rate, value)) || expected == 7);
            assert_eq!(limit(), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn who_waits_as_told_keeps_the_rate_from_the_start() {
        let quotas = limited("100000");
        let (start_ms, mut sent) = (quotas.leader.now_ms(), 0);
        assert_eq!(quotas.leader.window_bytes(), 100 * KB);
        for size in [10 * KB, 100 * KB, 60 * KB, 90 * KB].into_iter().cycle().take(200) {
            while let Some(free_ms) = quotas.leader.exceeded_until_ms() {
                advance(Duration::from_millis(free_ms - quotas.leader.now_ms())).await;
            }
            quotas.leader.record(size);
            sent += size;
            let seconds = (quotas.leader.now_ms() - start_ms) as usize / 1000;
            assert!(sent <= (seconds + 3) * 100 * KB, "{sent} bytes in {seconds} s");
        }
        let seconds = (quotas.leader.now_ms() - start_ms) as usize / 1000;
        assert!(sent >= seconds * 95 * KB, "{sent} bytes in {seconds} s");
    }

    #[tokio::test(start_paused = true)]
    async fn a_higher_limit_does_not_hold_for_the_time_before() {
        let quotas = limited("100000");
        for _ in 0..5 {
            quotas.leader.record(100 * KB);
            advance(Duration::from_secs(1)).await;
        }
        let rate = (LEADER.rate, Some("200000"));
        set(&quotas, &mut MetadataImage::default(), &ConfigResource::broker(2), rate);
        quotas.leader.record(200 * KB);
        assert_eq!(quotas.leader.exceeded_until_ms(), None);
        quotas.leader.record(1);
        assert!(quotas.leader.exceeded_until_ms().is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn without_any_quota_something_gets_through_when_all_is_forgotten() {
        let quotas = limited("0");
        assert_eq!(quotas.leader.exceeded_until_ms(), None);
        assert_eq!(quotas.leader.bytes_per_second().to_string(), "0");
        quotas.leader.record(1);
        let span_ms = Windows::default().span_ms();
        assert_eq!(quotas.leader.exceeded_until_ms(), Some(quotas.leader.now_ms() + span_ms));
        advance(Duration::from_millis(span_ms)).await;
        assert_eq!(quotas.leader.exceeded_until_ms(), None);
    }
}
