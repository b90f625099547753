//! The leader's transactional producer for the config topic (KIP-618).
//!
//! All leaders of a cluster use one transactional id, so a new leader fences the previous one.

use client::{Producer, Properties, Record};
use connect_api::{Bytes, Result};
use connect_core::EncodedRecord;
use connect_tasks::{WorkerConfig, WorkerMode, connect, kafka_error};
use futures_util::future::try_join_all;

/// Readers of the config topic wait this long for the open transaction of a leader that has died.
const TRANSACTION_TIMEOUT_MS: &str = "10000";

pub(crate) struct FencableProducer {
    topic: String,
    properties: Properties,
    /// `None` until it is claimed, and after a write that failed or was cancelled.
    producer: Option<Producer>,
}

impl FencableProducer {
    /// Returns `None` unless exactly-once support is preparing or enabled.
    pub(crate) fn new(config: &WorkerConfig) -> Option<Self> {
        if config.mode() == WorkerMode::Standalone
            || config.string("exactly.once.source.support") == "disabled"
        {
            return None;
        }
        let mut properties = config.client_properties("configs-leader");
        let id = format!("connect-cluster-{}", config.string("group.id"));
        properties.extend([
            ("transactional.id", id.as_str()),
            ("transaction.timeout.ms", TRANSACTION_TIMEOUT_MS),
            ("enable.idempotence", "true"),
            ("acks", "all"),
        ]);
        Some(Self { topic: config.storage_topic("config").name, properties, producer: None })
    }

    /// Drops the producer of an earlier leadership, which has probably been fenced.
    pub(crate) fn release(&mut self) {
        self.producer = None;
    }

    /// Fences the previous leader and aborts its open transaction, unless that is done already.
    pub(crate) async fn claim(&mut self) -> Result<()> {
        self.producer = Some(self.take_producer().await?);
        Ok(())
    }

    /// Writes the batches in one transaction, the second after the acknowledgement of the first:
    /// while exactly-once support is preparing, workers also read aborted records.
    pub(crate) async fn write(&mut self, batches: [Vec<EncodedRecord>; 2]) -> Result<()> {
        let producer = self.take_producer().await?;
        let transaction = async {
            producer.begin_transaction()?;
            for batch in batches {
                let mut deliveries = Vec::new();
                for EncodedRecord { key, value } in batch {
                    let value = value.map(Bytes::from);
                    let record = Record { value, ..Record::tombstone(self.topic.as_str(), key) };
                    deliveries.push(producer.send(record).await?);
                }
                producer.begin_flush();
                try_join_all(deliveries).await?;
            }
            producer.commit_transaction().await
        };
        if let Err(error) = transaction.await {
            // An open transaction blocks all readers. If the abort fails, it times out.
            let _ = producer.abort_transaction().await;
            return Err(kafka_error(format!("write topic '{}'", self.topic))(error));
        }
        self.producer = Some(producer);
        Ok(())
    }

    async fn take_producer(&mut self) -> Result<Producer> {
        if let Some(producer) = self.producer.take() {
            return Ok(producer);
        }
        let id = self.properties.get("transactional.id").unwrap_or_default();
        let failed = || kafka_error(format!("initialize the leader's transactional id {id}"));
        let cluster = connect(&self.properties)?;
        cluster.disable_auto_creation([self.topic.clone()]);
        let producer = Producer::new(&cluster, &self.properties).map_err(failed())?;
        producer.init_transactions().await.map_err(failed())?;
        Ok(producer)
    }
}
