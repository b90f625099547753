//! Offsets in a compacted topic, of which the latest value of each key is kept in memory.
//!
//! Invariants:
//! - The clients run on the runtime that opened the store. A caller's runtime may block or end, and
//!   would take their shared connections with it.
//! - A write is retried only until its timeout or until it is settled. Kafka retries for 24 days,
//!   and can then overwrite the offset of a successor or undo a reset.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::ConsumerRecord;
use connect_api::drops::Drops;
use connect_api::{Bytes, Error, Result, async_trait};
use futures_util::future::join_all;
use protocol::sync::lock;
use tokio::runtime::Handle;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::INVALID_RECORD;
use super::json::decode_key;
use crate::host::{OffsetEntry, OffsetStore};
use crate::topic_log::{TopicLog, TopicLogSettings};
use crate::worker_config::WorkerConfig;

/// The range of a write's timeout. The minimum lets a write outlast a very short flush timeout.
const WRITE_TIMEOUT_MIN: Duration = Duration::from_secs(5);
const WRITE_TIMEOUT_MAX: Duration = Duration::from_millis(i32::MAX as u64);
/// Lets the producer expire its records first, which unlike a cancellation fails no other write.
const EXPIRY_MARGIN: Duration = Duration::from_secs(1);

/// The timestamp and value, by connector and key.
type Table = BTreeMap<String, BTreeMap<Bytes, (i64, Bytes)>>;

pub(super) struct TopicStore {
    log: Arc<TopicLog>,
    table: Arc<Mutex<Table>>,
    runtime: Handle,
    write_timeout: Duration,
    /// The writes that may be incomplete.
    writes: Mutex<Vec<Write>>,
}

#[derive(Clone)]
struct Write {
    connector: String,
    task: AbortHandle,
    ended: CancellationToken,
}

impl TopicStore {
    pub(super) async fn open(
        mut settings: TopicLogSettings,
        config: &WorkerConfig,
    ) -> Result<Self> {
        // The offset of an aborted transaction would skip records, also after exactly-once support
        // has been disabled.
        settings.consumer.set("isolation.level", "read_committed");
        let write_timeout =
            config.duration("offset.flush.timeout.ms").clamp(WRITE_TIMEOUT_MIN, WRITE_TIMEOUT_MAX);
        for key in ["delivery.timeout.ms", "request.timeout.ms"] {
            settings.producer.set(key, write_timeout.as_millis().to_string());
        }
        settings.producer.set("linger.ms", "0");
        let table = Arc::default();
        let (followed, drops) = (Arc::clone(&table), settings.drops.clone());
        let log =
            TopicLog::start(settings, move |record| apply(&followed, &record, &drops)).await?;
        let (log, runtime) = (Arc::new(log), Handle::current());
        Ok(Self { log, table, runtime, write_timeout, writes: Mutex::default() })
    }
}

#[async_trait]
impl OffsetStore for TopicStore {
    /// The newest entry comes last, so it wins among keys for the same partition.
    async fn read(&self, connector: &str) -> Result<Vec<(Bytes, Bytes)>> {
        let (log, mut reading) = (Arc::clone(&self.log), JoinSet::new());
        let read_to_end = async move {
            // A former leader's end offset would hide the latest offsets, and records would repeat.
            log.confirm_leaders().await;
            log.read_to_end().await
        };
        reading.spawn_on(read_to_end, &self.runtime);
        let read = reading.join_next().await.and_then(Result::ok);
        read.ok_or_else(|| Error::failed("the worker is stopping"))??;
        let mut entries =
            Vec::from_iter(lock(&self.table).get(connector).cloned().unwrap_or_default());
        entries.sort_by_key(|(_, (timestamp, _))| *timestamp);
        Ok(entries.into_iter().map(|(key, (_, value))| (key, value)).collect())
    }

    async fn write(&self, entries: Vec<OffsetEntry>) -> Result<()> {
        let key = entries.first().and_then(|(key, _)| decode_key(key));
        let connector = key.map(|(connector, _)| connector).unwrap_or_default();
        let (log, limit) = (Arc::clone(&self.log), self.write_timeout + EXPIRY_MARGIN);
        let ended = CancellationToken::new();
        let guard = ended.clone().drop_guard();
        let task = self.runtime.spawn(async move {
            let _guard = guard;
            let written = timeout(limit, log.write(entries)).await;
            written.map_err(|_| Error::retriable("offset.flush.timeout.ms has elapsed"))?
        });
        lock(&self.writes).retain(|write| !write.task.is_finished());
        lock(&self.writes).push(Write { connector, task: task.abort_handle(), ended });
        task.await.map_err(|_| Error::retriable("a task of the connector has been stopped"))?
    }

    async fn settle(&self, connector: &str, limit: Duration) {
        let writes = Vec::from_iter(
            lock(&self.writes).iter().filter(|it| it.connector == connector).cloned(),
        );
        let all_ended = || join_all(writes.iter().map(|write| write.ended.cancelled()));
        if timeout(limit, all_ended()).await.is_err() {
            tracing::warn!("{connector}: cancelling an offset commit, because a task has stopped");
            writes.iter().for_each(|write| write.task.abort());
            all_ended().await;
        }
    }
}

fn apply(table: &Mutex<Table>, record: &ConsumerRecord, drops: &Drops) {
    let key = record.key.as_deref().unwrap_or_default();
    let Some((connector, _)) = decode_key(key) else {
        let (partition, offset) = (record.topic_partition(), record.offset);
        drops.add(INVALID_RECORD, 1);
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
