//! Writes statuses in the background, in batches.
//!
//! Invariant: only the latest value of a key waits, so memory stays bounded while Kafka is down.

use std::collections::BTreeMap;
use std::time::Duration;

use connect_api::Result;
use connect_core::EncodedRecord;
use connect_core::status::StatusRecord;
use tokio::sync::watch;

use super::log::Log;

const RETRY_BACKOFF: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(crate) struct StatusWriter(watch::Sender<Queue>);

#[derive(Default)]
struct Queue {
    /// The records that are not acknowledged, by key, each with its sequence number.
    records: BTreeMap<String, (u64, EncodedRecord)>,
    enqueued_count: u64,
    written_count: u64,
}

impl StatusWriter {
    pub(crate) fn enqueue(&self, record: &StatusRecord) {
        let record = record.encode();
        self.0.send_modify(|queue| {
            queue.enqueued_count += 1;
            queue.records.insert(record.key.clone(), (queue.enqueued_count, record));
        });
    }

    /// Waits until the records that were enqueued before the call are written.
    pub(crate) async fn flush(&self) {
        let count = self.0.borrow().enqueued_count;
        drop(self.0.subscribe().wait_for(|queue| queue.written_count >= count).await);
    }

    /// Writes to `log` until the future is dropped.
    pub(crate) async fn run(&self, log: &Log) {
        while self.0.subscribe().wait_for(|queue| !queue.records.is_empty()).await.is_ok() {
            if let Err(error) = self.write_batch(log).await {
                tracing::warn!("{error}");
                tokio::time::sleep(RETRY_BACKOFF).await;
            }
        }
    }

    async fn write_batch(&self, log: &Log) -> Result<()> {
        let (count, records) = {
            let queue = self.0.borrow();
            (queue.enqueued_count, queue.records.values().map(|(_, it)| it.clone()).collect())
        };
        log.write(records).await?;
        self.0.send_modify(|queue| {
            queue.records.retain(|_, (sequence, _)| *sequence > count);
            queue.written_count = count;
        });
        Ok(())
    }
}
