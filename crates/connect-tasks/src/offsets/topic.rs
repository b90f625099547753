//! Offsets in a compacted topic, of which the latest value of each key is kept in memory.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use client::ConsumerRecord;
use connect_api::{Bytes, Result, async_trait};

use super::json::decode_key;
use crate::host::{OffsetEntry, OffsetStore};
use crate::sync::lock;
use crate::topic_log::{TopicLog, TopicLogSettings};

/// The timestamp and value, by connector and key.
type Table = BTreeMap<String, BTreeMap<Bytes, (i64, Bytes)>>;

pub(super) struct TopicStore {
    log: TopicLog,
    table: Arc<Mutex<Table>>,
}

impl TopicStore {
    pub(super) async fn open(settings: TopicLogSettings) -> Result<Self> {
        let table = Arc::default();
        let followed = Arc::clone(&table);
        let log = TopicLog::start(settings, move |record| apply(&followed, &record)).await?;
        Ok(Self { log, table })
    }
}

#[async_trait]
impl OffsetStore for TopicStore {
    /// The newest entry comes last, so it wins among keys for the same partition.
    async fn read(&self, connector: &str) -> Result<Vec<(Bytes, Bytes)>> {
        self.log.read_to_end().await?;
        let mut entries =
            Vec::from_iter(lock(&self.table).get(connector).cloned().unwrap_or_default());
        entries.sort_by_key(|(_, (timestamp, _))| *timestamp);
        Ok(entries.into_iter().map(|(key, (_, value))| (key, value)).collect())
    }

    async fn write(&self, entries: Vec<OffsetEntry>) -> Result<()> {
        self.log.write(entries).await
    }
}

fn apply(table: &Mutex<Table>, record: &ConsumerRecord) {
    let key = record.key.as_deref().unwrap_or_default();
    let Some((connector, _)) = decode_key(key) else {
        let (partition, offset) = (record.topic_partition(), record.offset);
        return tracing::warn!("ignoring offset {offset} of {partition}: unknown key format");
    };
    let mut table = lock(table);
    let entries = table.entry(connector).or_default();
    // Copies, so that the fetch response is freed.
    match record.value.as_deref().map(Bytes::copy_from_slice) {
        Some(value) => entries.insert(Bytes::copy_from_slice(key), (record.timestamp, value)),
        None => entries.remove(key),
    };
}
