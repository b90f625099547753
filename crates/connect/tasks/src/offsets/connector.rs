//! The offsets of one source connector, in the worker's store and in a topic of its own (KIP-618).
//!
//! Invariant: the connector's topic takes precedence, and the worker's store is a best-effort copy.
//! A reset reaches the copy first, because the copy would otherwise reappear.

use std::sync::Arc;
use std::time::Duration;

use client::admin::NewTopic;
use client::producer::key_partition;
use client::{Producer, Record};
use connect_api::drops::{self, Drops};
use connect_api::source::{OffsetMap, SourceContext, SourceOffset};
use connect_api::{Bytes, FileAccess, Result, async_trait};
use protocol::Collect;
use tokio::sync::{MappedMutexGuard, Mutex, MutexGuard};
use tokio::time::{Instant, timeout};

use super::json;
use super::snapshot::Snapshot;
use super::topic::TopicStore;
use crate::connector::{ConfiguredConnector, Worker};
use crate::host::{OffsetEntry, OffsetStore};
use crate::kafka::{kafka_error, retry};
use crate::topic_log::TopicLogSettings;
use crate::worker_config::WorkerMode;

/// Lookups within this time share one read of the stores.
const SNAPSHOT_AGE_MAX: Duration = Duration::from_secs(1);

/// A partition and its new offset; `None` resets it.
pub(crate) type OffsetChange = (OffsetMap, Option<OffsetMap>);

pub(crate) struct ConnectorOffsets {
    connector: String,
    worker: Arc<Worker>,
    /// The topic that transactions write to.
    topic: String,
    own_store: Option<TopicStore>,
    value_converter: String,
    /// The time of the last read, and its result with the later commits of this value.
    snapshot: Mutex<(Option<Instant>, Snapshot)>,
}

impl ConnectorOffsets {
    /// `owner` is the task or connector in the client ids.
    pub(crate) async fn open(connector: &ConfiguredConnector, owner: &str) -> Result<Self> {
        let config = &connector.worker.config;
        let shared = config.storage_topic("offset");
        let named = connector.values.optional_string("offsets.storage.topic");
        let topic = connector.offsets_topic().to_owned();
        let producer = connector.producer_properties(&format!("connector-producer-{owner}"));
        let servers = producer.get("bootstrap.servers").unwrap_or_default().split(',');
        let servers = servers.map(|server| server.trim().to_owned()).collect_set();
        let is_shared = topic == shared.name
            && servers == config.list("bootstrap.servers").iter().cloned().collect_set();
        let needs_topic = named.is_some() || config.is_exactly_once();
        let mut own_store = None;
        if config.mode() == WorkerMode::Distributed && needs_topic && !is_shared {
            let consumer = connector.consumer_properties(&format!("connector-consumer-{owner}"));
            let settings = TopicLogSettings {
                topic: NewTopic { name: topic.clone(), ..shared },
                topic_key: "offsets.storage.topic".into(),
                admin: connector.admin_properties(&format!("connector-adminclient-{owner}")),
                consumer,
                producer,
                drops: Drops::current(),
            };
            own_store = Some(TopicStore::open(settings, config).await?);
        }
        let converter = connector.config().get("value.converter");
        let value_converter = converter.unwrap_or(config.string("value.converter")).to_owned();
        let (connector, worker) = (connector.name.clone(), Arc::clone(&connector.worker));
        Ok(Self {
            connector,
            worker,
            topic,
            own_store,
            value_converter,
            snapshot: Mutex::default(),
        })
    }

    pub(crate) async fn offsets(&self) -> Result<Vec<SourceOffset>> {
        self.snapshot(SNAPSHOT_AGE_MAX).await?.offsets()
    }

    /// The partitions that have an offset, even an invalid one.
    pub(crate) async fn partitions(&self) -> Result<Vec<OffsetMap>> {
        Ok(self.snapshot(SNAPSHOT_AGE_MAX).await?.partitions())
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
                let committed = self.commit_transaction(producer, entries.clone()).await;
                committed.map_err(kafka_error("commit transaction"))?;
            }
            (None, Some(store)) => store.write(entries.clone()).await?,
            (None, None) => self.worker.offsets.write(entries.clone()).await?,
        }
        for entry in entries {
            self.snapshot(Duration::MAX).await?.apply(entry)?;
        }
        if !copies.is_empty() {
            let limit = self.worker.config.duration("offset.flush.timeout.ms") / 2;
            if timeout(limit, self.worker.offsets.write(copies)).await != Ok(Ok(())) {
                tracing::warn!("{}: failed to copy offsets to the worker's topic", self.connector);
                drops::count("uncopied-offsets", 1);
            }
        }
        Ok(())
    }

    /// Reads the stores unless the last read is more recent than `age_max`.
    async fn snapshot(&self, age_max: Duration) -> Result<MappedMutexGuard<'_, Snapshot>> {
        let mut cached = self.snapshot.lock().await;
        if cached.0.is_none_or(|read_at| read_at.elapsed() >= age_max) {
            let mut entries = self.worker.offsets.read(&self.connector).await?;
            if let Some(store) = &self.own_store {
                entries.extend(store.read(&self.connector).await?);
            }
            let mut snapshot = Snapshot::default();
            entries.into_iter().try_for_each(|(key, value)| snapshot.apply((key, Some(value))))?;
            *cached = (Some(Instant::now()), snapshot);
        }
        Ok(MutexGuard::map(cached, |(_, snapshot)| snapshot))
    }

    async fn entries(&self, changes: &[OffsetChange]) -> Result<Vec<OffsetEntry>> {
        let (snapshot, mut entries) = (self.snapshot(Duration::MAX).await?, Vec::new());
        for (partition, offset) in changes {
            let value = offset.as_ref().map(json::encode).transpose()?.map(Bytes::from);
            let keys = snapshot.keys(&self.connector, partition)?;
            entries.extend(keys.into_iter().map(|key| (key, value.clone())));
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
        self.snapshot(SNAPSHOT_AGE_MAX).await?.offset(partition)
    }

    fn value_converter(&self) -> String {
        self.value_converter.clone()
    }

    fn file_access(&self) -> FileAccess {
        self.worker.config.file_access()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::task::testing::task_context;

    #[tokio::test(start_paused = true)]
    async fn lookups_share_a_read_and_see_their_own_commits() {
        let context = task_context(&[("connector.class", "FileStreamSource"), ("topic", "t")]);
        let store = &context.connector.worker.offsets;
        let key = Bytes::from(r#"["n",{"b":2,"a":1}]"#);
        let partition = json::decode(br#"{"a":1,"b":2}"#).unwrap();
        let at = |line: i64| Some(OffsetMap::new([("line", line.into())]));
        let offsets = ConnectorOffsets::open(&context.connector, "n").await.unwrap();
        assert_eq!(offsets.offset(&partition).await, Ok(None));
        store.write(vec![(key.clone(), Some(r#"{"line":1}"#.into()))]).await.unwrap();
        assert_eq!(offsets.offset(&partition).await, Ok(None));
        tokio::time::advance(SNAPSHOT_AGE_MAX).await;
        assert_eq!(offsets.offset(&partition).await, Ok(at(1)));
        offsets.commit(&[(partition.clone(), at(2))], None).await.unwrap();
        assert_eq!(offsets.offset(&partition).await, Ok(at(2)));
        assert_eq!(store.read("n").await.unwrap(), [(key, r#"{"line":2}"#.into())]);
    }
}
