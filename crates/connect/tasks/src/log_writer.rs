//! Appends to a compacted topic, and stops retrying the records of a canceled write.
//!
//! A producer cannot withdraw single records, so a cancellation replaces the producer and fails
//! all writes that are using it.

use std::sync::{Arc, Mutex};

use client::{Cluster, Producer, Properties, Record};
use connect_api::{Bytes, Error, Result};
use protocol::sync::lock;
use tokio_util::sync::CancellationToken;

use crate::kafka::{connect, kafka_error};

pub(crate) struct LogWriter {
    topic: String,
    cluster: Cluster,
    properties: Properties,
    /// `None` from a cancellation until the next write.
    session: Mutex<Option<Arc<Session>>>,
}

struct Session {
    /// Locked while records are queued, so that writes that wait for metadata keep their order.
    producer: tokio::sync::Mutex<Producer>,
    ended: CancellationToken,
}

/// Ends its session if it is dropped before it is complete.
struct Write<'a> {
    writer: &'a LogWriter,
    session: Arc<Session>,
    is_complete: bool,
}

impl LogWriter {
    pub(crate) fn new(topic: &str, mut properties: Properties) -> Result<Self> {
        // Compaction needs all records of a key in one partition.
        properties.extend([("partitioner.class", ""), ("partitioner.ignore.keys", "false")]);
        properties.set("acks", "all");
        let cluster = connect(&properties)?;
        cluster.disable_auto_creation([topic.to_owned()]);
        let writer = Self { topic: topic.into(), cluster, properties, session: Mutex::default() };
        // Reports an invalid property at once.
        writer.session()?;
        Ok(writer)
    }

    pub(crate) async fn write(&self, entries: Vec<(Bytes, Option<Bytes>)>) -> Result<()> {
        let mut write = Write { writer: self, session: self.session()?, is_complete: false };
        let appending = write.session.append(&self.topic, entries);
        let result = write.session.ended.run_until_cancelled(appending).await;
        write.is_complete = true;
        let action = format!("write topic '{}'", self.topic);
        match result {
            Some(result) => result.map_err(kafka_error(action)),
            None => Err(Error::retriable(format!("{action}: a concurrent write was cancelled"))),
        }
    }

    fn session(&self) -> Result<Arc<Session>> {
        let mut current = lock(&self.session);
        if let Some(session) = &*current {
            return Ok(Arc::clone(session));
        }
        let producer = Producer::new(&self.cluster, &self.properties);
        let producer = producer.map_err(kafka_error(format!("open topic '{}'", self.topic)))?;
        let session = Session { producer: producer.into(), ended: CancellationToken::new() };
        Ok(Arc::clone(current.insert(Arc::new(session))))
    }
}

impl Session {
    /// Even after a failure, this returns only when none of its records is queued.
    async fn append(
        &self,
        topic: &str,
        entries: Vec<(Bytes, Option<Bytes>)>,
    ) -> client::Result<()> {
        let (mut deliveries, mut result) = (Vec::with_capacity(entries.len()), Ok(()));
        let producer = self.producer.lock().await;
        for (key, value) in entries {
            let sent = producer.send(Record { value, ..Record::tombstone(topic, key) }).await;
            result = sent.map(|delivery| deliveries.push(delivery));
            if result.is_err() {
                break;
            }
        }
        producer.begin_flush();
        drop(producer);
        for delivery in deliveries {
            result = result.and(delivery.await.map(drop));
        }
        result
    }
}

impl Drop for Session {
    /// Any record that is still queued belongs to a write that was canceled or has failed.
    fn drop(&mut self) {
        self.producer.get_mut().discard();
    }
}

impl Drop for Write<'_> {
    fn drop(&mut self) {
        if !self.is_complete {
            lock(&self.writer.session).take_if(|current| Arc::ptr_eq(current, &self.session));
            self.session.ended.cancel();
        }
    }
}
