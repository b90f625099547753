//! A log that passes every record, including those of this worker, to one reader.

use connect_api::drops::Drops;
use connect_api::{Bytes, Error, Result};
use connect_core::EncodedRecord;
use connect_tasks::{TopicLog, TopicLogSettings, WorkerConfig, WorkerMode};
use tokio::sync::Mutex;

/// Receives the offset, the key and the value of each record.
pub(crate) type Reader = Box<dyn Fn(i64, &[u8], Option<&[u8]>) + Send + Sync>;

pub(crate) enum Log {
    Topic(Box<TopicLog>),
    Memory { reader: Reader, end_offset: Mutex<i64> },
}

impl Log {
    /// Opens the worker's `config` or `status` storage, and replays it.
    pub(crate) async fn open(
        config: &WorkerConfig,
        storage: &str,
        reader: Reader,
        drops: Drops,
    ) -> Result<Self> {
        if config.mode() == WorkerMode::Standalone {
            return Ok(Self::Memory { reader, end_offset: Mutex::new(0) });
        }
        let settings = TopicLogSettings::of_worker(config, storage, drops);
        let log = TopicLog::start(settings, move |record| {
            let key = record.key.as_deref().unwrap_or_default();
            reader(record.offset, key, record.value.as_deref());
        });
        let log = log.await?;
        if storage == "config" && log.partition_count() > 1 {
            return Err(Error::config(format!(
                "Topic '{}' supplied via the 'config.storage.topic' property is required to have \
                 a single partition in order to guarantee consistency of connector \
                 configurations, but found {} partitions.",
                log.topic(),
                log.partition_count()
            )));
        }
        log.confirm_leaders().await;
        log.read_to_end().await?;
        Ok(Self::Topic(Box::new(log)))
    }

    /// Makes sure that the next read does not end at the offset of a former leader.
    pub(crate) async fn confirm_leaders(&self) {
        if let Self::Topic(log) = self {
            log.confirm_leaders().await;
        }
    }

    /// Waits until the reader has every record that was written before the call.
    pub(crate) async fn read_to_end(&self) -> Result<()> {
        match self {
            Self::Topic(log) => log.read_to_end().await,
            Self::Memory { .. } => Ok(()),
        }
    }

    pub(crate) async fn write(&self, records: Vec<EncodedRecord>) -> Result<()> {
        let entries = records.into_iter().map(|it| (it.key.into(), it.value.map(Bytes::from)));
        let entries: Vec<(Bytes, _)> = entries.collect();
        match self {
            Self::Topic(log) => log.write(entries).await,
            Self::Memory { reader, end_offset } => {
                let mut offset = end_offset.lock().await;
                for (key, value) in entries {
                    reader(*offset, &key, value.as_deref());
                    *offset += 1;
                }
                Ok(())
            }
        }
    }
}
