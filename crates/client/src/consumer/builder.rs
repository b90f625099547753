//! The typed configuration of a consumer. It only fills in properties.

use std::time::Duration;

use super::Consumer;
use crate::cluster::Cluster;
use crate::error::Result;
use crate::group::Assignor;
use crate::properties::Properties;

/// The configuration of a [`Consumer`]. Each method sets the property that it names.
///
/// # Examples
/// ```no_run
/// # fn example(cluster: &klamm_client::Cluster) -> klamm_client::Result<()> {
/// use klamm_client::Consumer;
/// use klamm_client::consumer::{IsolationLevel, OffsetReset};
///
/// let consumer = Consumer::builder(cluster)
///     .group_id("billing")
///     .consumer_protocol()
///     .auto_offset_reset(OffsetReset::Earliest)
///     .isolation_level(IsolationLevel::ReadCommitted)
///     .enable_auto_commit(false)
///     .build()?;
/// # Ok(()) }
/// ```
#[derive(Debug, Clone)]
#[must_use]
pub struct ConsumerBuilder {
    cluster: Cluster,
    properties: Properties,
}

/// The start of a partition that has no valid position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OffsetReset {
    /// The first retained record.
    Earliest,
    /// The end of the partition.
    Latest,
    /// The first record that is at most this old.
    ByDuration(Duration),
    /// None: a poll fails until the application seeks.
    None,
}

/// The visibility of transactional records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IsolationLevel {
    /// All records, including those of open and aborted transactions.
    ReadUncommitted,
    /// Records outside transactions and those of committed transactions.
    ReadCommitted,
}

impl ConsumerBuilder {
    pub(super) fn new(cluster: &Cluster) -> Self {
        Self { cluster: cluster.clone(), properties: Properties::new() }
    }

    /// Sets any property of Kafka's consumer.
    pub fn property(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.properties.set(name, value);
        self
    }

    /// `group.id`.
    pub fn group_id(self, id: impl Into<String>) -> Self {
        self.property("group.id", id)
    }

    /// `group.instance.id`: a static member keeps its partitions across restarts.
    pub fn group_instance_id(self, id: impl Into<String>) -> Self {
        self.property("group.instance.id", id)
    }

    /// `group.protocol=consumer`: the coordinator assigns partitions (KIP-848, Kafka 4.0).
    pub fn consumer_protocol(self) -> Self {
        self.property("group.protocol", "consumer")
    }

    /// `group.remote.assignor`, for the consumer protocol.
    pub fn remote_assignor(self, name: impl Into<String>) -> Self {
        self.property("group.remote.assignor", name)
    }

    /// `partition.assignment.strategy` in order of preference, for the classic protocol.
    pub fn assignors(self, assignors: &[Assignor]) -> Self {
        let classes: Vec<_> = assignors.iter().map(|assignor| assignor.class()).collect();
        self.property("partition.assignment.strategy", classes.join(","))
    }

    /// `session.timeout.ms`, for the classic protocol. The default is 45 s.
    pub fn session_timeout(self, timeout: Duration) -> Self {
        self.milliseconds("session.timeout.ms", timeout)
    }

    /// `heartbeat.interval.ms`, for the classic protocol. The default is 3 s.
    pub fn heartbeat_interval(self, interval: Duration) -> Self {
        self.milliseconds("heartbeat.interval.ms", interval)
    }

    /// `max.poll.interval.ms`, after which a consumer that is not polled loses its partitions. The
    /// default is 5 minutes.
    pub fn max_poll_interval(self, interval: Duration) -> Self {
        self.milliseconds("max.poll.interval.ms", interval)
    }

    /// `max.poll.records`. The default is 500.
    pub fn max_poll_records(self, count: usize) -> Self {
        self.property("max.poll.records", count.to_string())
    }

    /// `enable.auto.commit`. The default is true.
    pub fn enable_auto_commit(self, is_enabled: bool) -> Self {
        self.property("enable.auto.commit", is_enabled.to_string())
    }

    /// `enable.auto.offset.store`. The default is true: a record counts as processed once it is
    /// returned. Otherwise it must be passed to the [`OffsetStore`](super::OffsetStore).
    pub fn enable_auto_offset_store(self, is_enabled: bool) -> Self {
        self.property("enable.auto.offset.store", is_enabled.to_string())
    }

    /// `auto.commit.interval.ms`. The default is 5 s.
    pub fn auto_commit_interval(self, interval: Duration) -> Self {
        self.milliseconds("auto.commit.interval.ms", interval)
    }

    /// `auto.offset.reset`. Without it, a partition that has no committed offset starts at its end,
    /// unless it was created while the consumer runs. Such a partition starts at its beginning, and
    /// so does a partition whose position was deleted by retention or with its topic.
    pub fn auto_offset_reset(self, reset: OffsetReset) -> Self {
        let value = match reset {
            OffsetReset::Earliest => "earliest".to_owned(),
            OffsetReset::Latest => "latest".to_owned(),
            OffsetReset::None => "none".to_owned(),
            OffsetReset::ByDuration(age) => {
                format!("by_duration:PT{}.{:03}S", age.as_secs(), age.subsec_millis())
            }
        };
        self.property("auto.offset.reset", value)
    }

    /// `isolation.level`. The default is [`IsolationLevel::ReadCommitted`].
    pub fn isolation_level(self, level: IsolationLevel) -> Self {
        let value = match level {
            IsolationLevel::ReadUncommitted => "read_uncommitted",
            IsolationLevel::ReadCommitted => "read_committed",
        };
        self.property("isolation.level", value)
    }

    /// `client.rack`, which lets the consumer fetch from a nearby follower.
    pub fn rack(self, rack: impl Into<String>) -> Self {
        self.property("client.rack", rack)
    }

    /// `fetch.min.bytes`. The default is 1.
    pub fn fetch_min_bytes(self, bytes: usize) -> Self {
        self.property("fetch.min.bytes", bytes.to_string())
    }

    /// `fetch.max.bytes`. The default is 50 MiB. Up to two responses of each broker are buffered.
    pub fn fetch_max_bytes(self, bytes: usize) -> Self {
        self.property("fetch.max.bytes", bytes.to_string())
    }

    /// `max.partition.fetch.bytes`. The default is 1 MiB.
    pub fn max_partition_fetch_bytes(self, bytes: usize) -> Self {
        self.property("max.partition.fetch.bytes", bytes.to_string())
    }

    /// `fetch.max.wait.ms`. The default is 500 ms.
    pub fn fetch_max_wait(self, wait: Duration) -> Self {
        self.milliseconds("fetch.max.wait.ms", wait)
    }

    /// `default.api.timeout.ms`, the timeout of commits and offset lookups. The default is 60 s.
    pub fn api_timeout(self, timeout: Duration) -> Self {
        self.milliseconds("default.api.timeout.ms", timeout)
    }

    /// Creates the consumer.
    ///
    /// # Errors
    /// If a property is invalid, or is not a consumer property.
    ///
    /// # Panics
    /// Outside a Tokio runtime.
    pub fn build(self) -> Result<Consumer> {
        let consumer = Consumer::new(&self.cluster, &self.properties)?;
        self.properties.check_read("consumer", |_| true)?;
        Ok(consumer)
    }

    fn milliseconds(self, name: &str, duration: Duration) -> Self {
        self.property(name, duration.as_millis().to_string())
    }
}
