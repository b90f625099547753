//! The typed way to configure a [`Producer`]. Each method only sets a property.

use std::time::Duration;

use super::Producer;
use crate::{Cluster, Properties, Result};

/// Configures a [`Producer`]; see [`Producer::builder`]. The defaults are those of Kafka's Java
/// producer.
#[derive(Debug)]
#[must_use]
pub struct ProducerBuilder {
    cluster: Cluster,
    properties: Properties,
}

/// The replicas that must have a record before it is acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Acks {
    /// None: the broker sends no response.
    None,
    /// The leader.
    Leader,
    /// All in-sync replicas. Idempotence and transactions require this.
    All,
}

/// The codec of batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Compression {
    /// No compression.
    None,
    /// gzip.
    Gzip,
    /// Snappy.
    Snappy,
    /// LZ4.
    Lz4,
    /// Zstandard.
    Zstd,
}

impl ProducerBuilder {
    pub(super) fn new(cluster: &Cluster) -> Self {
        Self { cluster: cluster.clone(), properties: Properties::new() }
    }

    /// Sets a property by its name in Kafka's Java producer.
    pub fn property(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.properties.set(name, value);
        self
    }

    /// `transactional.id`, which enables transactions. Give each instance of a service its own id,
    /// and keep it across restarts.
    pub fn transactional_id(self, id: impl Into<String>) -> Self {
        self.property("transactional.id", id)
    }

    /// `transaction.timeout.ms`, after which the coordinator aborts a transaction. One minute by
    /// default.
    pub fn transaction_timeout(self, timeout: Duration) -> Self {
        self.time("transaction.timeout.ms", timeout)
    }

    /// `acks`; [`Acks::All`] by default.
    pub fn acks(self, acks: Acks) -> Self {
        let value = match acks {
            Acks::None => "0",
            Acks::Leader => "1",
            Acks::All => "all",
        };
        self.property("acks", value)
    }

    /// `enable.idempotence`; on by default, unless `acks` or `retries` rule it out.
    pub fn idempotence(self, is_enabled: bool) -> Self {
        self.property("enable.idempotence", is_enabled.to_string())
    }

    /// `compression.type`; none by default.
    pub fn compression(self, compression: Compression) -> Self {
        let value = match compression {
            Compression::None => "none",
            Compression::Gzip => "gzip",
            Compression::Snappy => "snappy",
            Compression::Lz4 => "lz4",
            Compression::Zstd => "zstd",
        };
        self.property("compression.type", value)
    }

    /// `linger.ms`, for which a batch waits for more records; 5 ms by default.
    pub fn linger(self, linger: Duration) -> Self {
        self.time("linger.ms", linger)
    }

    /// `batch.size`; 16 KiB by default.
    pub fn batch_size(self, bytes: usize) -> Self {
        self.property("batch.size", bytes.to_string())
    }

    /// `buffer.memory`, the total size of incomplete records; 32 MiB by default.
    pub fn buffer_memory(self, bytes: usize) -> Self {
        self.property("buffer.memory", bytes.to_string())
    }

    /// `delivery.timeout.ms`, after which a queued record fails; two minutes by default.
    pub fn delivery_timeout(self, timeout: Duration) -> Self {
        self.time("delivery.timeout.ms", timeout)
    }

    /// `max.block.ms`, the timeout of `send` and the transactional methods; one minute by default.
    pub fn max_block(self, timeout: Duration) -> Self {
        self.time("max.block.ms", timeout)
    }

    /// Creates the producer.
    ///
    /// # Errors
    /// When a property is invalid, or is not a producer property.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn build(self) -> Result<Producer> {
        let producer = Producer::new(&self.cluster, &self.properties)?;
        self.properties.check_read("producer", |_| true)?;
        Ok(producer)
    }

    fn time(self, name: &str, time: Duration) -> Self {
        self.property(name, time.as_millis().to_string())
    }
}
