//! Writes statuses in the background, in batches.
//!
//! Invariant: only the latest value of a key waits, so memory stays bounded while Kafka is down.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use connect_api::Result;
use connect_core::Job;
use connect_core::status::StatusRecord;
use tokio::sync::watch;

use super::log::Log;

const RETRY_BACKOFF: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(crate) struct StatusWriter(watch::Sender<Queue>);

#[derive(Default)]
struct Queue {
    /// The records that are not acknowledged, by key, each with its sequence number.
    records: BTreeMap<String, (u64, StatusRecord)>,
    enqueued_count: u64,
    written_count: u64,
    discarded_count: usize,
}

impl StatusWriter {
    pub(crate) fn enqueue(&self, record: StatusRecord) {
        let key = record.encode().key;
        self.0.send_modify(|queue| {
            queue.enqueued_count += 1;
            queue.records.insert(key, (queue.enqueued_count, record));
        });
    }

    /// Discards the unwritten statuses of all other jobs, even if they are being retried.
    pub(crate) fn retain(&self, jobs: &BTreeSet<Job>) {
        self.0.send_modify(|queue| {
            let count = queue.records.len();
            queue.records.retain(|_, (_, it)| it.job().is_none_or(|job| jobs.contains(job)));
            queue.discarded_count += count - queue.records.len();
        });
    }

    /// Waits until the records that were enqueued before the call are written or discarded.
    pub(crate) async fn flush(&self) {
        let count = self.0.borrow().enqueued_count;
        let is_flushed = |queue: &Queue| queue.written_count >= count || queue.records.is_empty();
        drop(self.0.subscribe().wait_for(is_flushed).await);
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
        let mut changes = self.0.subscribe();
        let (count, discarded_count, records) = {
            let queue = changes.borrow();
            let records = queue.records.values().map(|(_, record)| record.encode());
            (queue.enqueued_count, queue.discarded_count, records.collect())
        };
        tokio::select! {
            biased;
            _ = changes.wait_for(|queue| queue.discarded_count > discarded_count) => return Ok(()),
            written = log.write(records) => written?,
        }
        self.0.send_modify(|queue| {
            queue.records.retain(|_, (sequence, _)| *sequence > count);
            queue.written_count = count;
        });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::mpsc;

    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn a_stalled_status_is_not_written_after_its_job_has_moved() {
        let (sender, keys) = mpsc::channel();
        let log = Log::Memory {
            reader: Box::new(move |_, key, _| sender.send(key.to_vec()).unwrap()),
            end_offset: 0.into(),
        };
        let Log::Memory { end_offset, .. } = &log else { unreachable!() };
        let (writer, stall) = (StatusWriter::default(), end_offset.try_lock().unwrap());
        for name in ["kept", "moved"] {
            writer.enqueue(StatusRecord::Job { job: Job::Connector(name.into()), status: None });
        }
        let mut running = pin!(writer.run(&log));
        assert!(running.as_mut().now_or_never().is_none());
        writer.retain(&[Job::Connector("kept".into())].into());
        drop(stall);
        assert!(running.now_or_never().is_none() && writer.flush().now_or_never().is_some());
        assert_eq!(Vec::from_iter(keys.try_iter()), [b"status-connector-kept"]);
    }
}
