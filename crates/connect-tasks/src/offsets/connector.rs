//! The offsets of one source connector, in the worker's store and in a topic of its own (KIP-618).
//!
//! Invariants:
//! - A partition is written under every key that it already has, whatever the order of the fields
//!   in the key, so that a Java task finds the offset again.
//! - The connector's topic takes precedence, and the worker's store is a best-effort copy. A reset
//!   reaches the copy first, because the copy would otherwise reappear.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use client::admin::NewTopic;
use client::producer::key_partition;
use client::{Producer, Record};
use connect_api::source::{OffsetMap, SourceContext, SourceOffset};
use connect_api::{Bytes, Result, async_trait};
use tokio::time::timeout;

use super::json;
use super::topic::TopicStore;
use crate::connector::{ConfiguredConnector, Worker};
use crate::host::{OffsetEntry, OffsetStore};
use crate::kafka::{kafka_error, retry};
use crate::sync::lock;
use crate::topic_log::TopicLogSettings;
use crate::worker_config::WorkerMode;

/// A partition and its new offset; `None` resets it.
pub(crate) type OffsetChange = (OffsetMap, Option<OffsetMap>);

pub(crate) struct ConnectorOffsets {
    connector: String,
    worker: Arc<Worker>,
    /// The topic that transactions write to.
    topic: String,
    own_store: Option<TopicStore>,
    /// The stored keys, by the identity of their partition; `None` before the first read.
    keys: Mutex<Option<BTreeMap<String, BTreeSet<Bytes>>>>,
}

impl ConnectorOffsets {
    /// `owner` is the task or connector in the client ids.
    pub(crate) async fn open(connector: &ConfiguredConnector, owner: &str) -> Result<Self> {
        let config = &connector.worker.config;
        let shared = config.storage_topic("offset");
        let named = connector.values.optional_string("offsets.storage.topic");
        let topic = named.unwrap_or(&shared.name).to_owned();
        let producer = connector.producer_properties(&format!("connector-producer-{owner}"));
        let servers = producer.get("bootstrap.servers").unwrap_or_default().split(',');
        let is_shared =
            topic == shared.name && servers.map(str::trim).eq(config.list("bootstrap.servers"));
        let needs_topic = named.is_some() || config.is_exactly_once();
        let mut own_store = None;
        if config.mode() == WorkerMode::Distributed && needs_topic && !is_shared {
            let mut consumer =
                connector.consumer_properties(&format!("connector-consumer-{owner}"));
            consumer.set("isolation.level", "read_committed");
            let settings = TopicLogSettings {
                topic: NewTopic { name: topic.clone(), ..shared },
                topic_key: "offsets.storage.topic".into(),
                admin: connector.admin_properties(&format!("connector-adminclient-{owner}")),
                consumer,
                producer,
            };
            own_store = Some(TopicStore::open(settings).await?);
        }
        let (connector, worker) = (connector.name.clone(), Arc::clone(&connector.worker));
        Ok(Self { connector, worker, topic, own_store, keys: Mutex::default() })
    }

    pub(crate) async fn offsets(&self) -> Result<Vec<SourceOffset>> {
        let decode = |(partition, value): (_, Bytes)| {
            Ok(SourceOffset { partition, offset: json::decode(&value)? })
        };
        self.read().await?.into_values().map(decode).collect()
    }

    /// The partitions that have an offset, even an invalid one.
    pub(crate) async fn partitions(&self) -> Result<Vec<OffsetMap>> {
        Ok(self.read().await?.into_values().map(|(partition, _)| partition).collect())
    }

    /// Stores offsets. With `transaction`, it adds them to that open transaction and commits it.
    pub(crate) async fn commit(
        &self,
        changes: &[OffsetChange],
        transaction: Option<&Producer>,
    ) -> Result<()> {
        let entries = self.entries(changes).await?;
        let copied = entries.iter().filter(|_| self.own_store.is_some()).cloned();
        let (resets, copies): (Vec<_>, Vec<_>) = copied.partition(|(_, value)| value.is_none());
        if !resets.is_empty() {
            self.worker.offsets.write(resets).await?;
        }
        match (transaction, &self.own_store) {
            (Some(producer), _) => {
                let committed = self.commit_transaction(producer, entries).await;
                committed.map_err(kafka_error("commit transaction"))?;
            }
            (None, Some(store)) => store.write(entries).await?,
            (None, None) => self.worker.offsets.write(entries).await?,
        }
        if !copies.is_empty() {
            let limit = self.worker.config.duration("offset.flush.timeout.ms") / 2;
            if timeout(limit, self.worker.offsets.write(copies)).await != Ok(Ok(())) {
                tracing::warn!("{}: failed to copy offsets to the worker's topic", self.connector);
            }
        }
        Ok(())
    }

    /// Each partition and its stored value, by identity.
    async fn read(&self) -> Result<BTreeMap<String, (OffsetMap, Bytes)>> {
        let mut entries = self.worker.offsets.read(&self.connector).await?;
        if let Some(store) = &self.own_store {
            entries.extend(store.read(&self.connector).await?);
        }
        let (mut offsets, mut keys) = (BTreeMap::new(), BTreeMap::<_, BTreeSet<_>>::new());
        for (key, value) in entries {
            let partition = json::decode_key(&key).map(|it| json::decode(it.1.get().as_bytes()));
            if let Some(Ok(partition)) = partition {
                let identity = json::identity(&partition)?;
                keys.entry(identity.clone()).or_default().insert(key);
                offsets.insert(identity, (partition, value));
            }
        }
        *lock(&self.keys) = Some(keys);
        Ok(offsets)
    }

    async fn entries(&self, changes: &[OffsetChange]) -> Result<Vec<OffsetEntry>> {
        if lock(&self.keys).is_none() {
            self.read().await?;
        }
        let (stored, mut entries) = (lock(&self.keys), Vec::new());
        for (partition, offset) in changes {
            let value = offset.as_ref().map(json::encode).transpose()?.map(Bytes::from);
            let identity = json::identity(partition)?;
            match stored.as_ref().and_then(|keys| keys.get(&identity)) {
                Some(keys) => entries.extend(keys.iter().map(|key| (key.clone(), value.clone()))),
                None => entries.push((json::encode_key(&self.connector, partition)?, value)),
            }
        }
        Ok(entries)
    }

    async fn commit_transaction(
        &self,
        producer: &Producer,
        entries: Vec<OffsetEntry>,
    ) -> client::Result<()> {
        let count = producer.partition_count(&self.topic).await?;
        for (key, value) in entries {
            // The connector may have overridden the partitioner.
            let partition = Some(key_partition(&key, count.max(1)));
            producer
                .send(Record { partition, value, ..Record::tombstone(&*self.topic, key) })
                .await?;
        }
        retry(|| producer.commit_transaction()).await
    }
}

#[async_trait]
impl SourceContext for ConnectorOffsets {
    async fn offset(&self, partition: &OffsetMap) -> Result<Option<OffsetMap>> {
        let stored = self.read().await?.remove(&json::identity(partition)?);
        stored.map(|(_, value)| json::decode(&value)).transpose()
    }
}
