//! Sends records, and reports failed records on standard error. The producer is created when the
//! first broker responds.

use std::io::{self, Write};
use std::sync::Arc;

use anyhow::{Error, Result, anyhow};
use client::exception::Exception;
use client::producer::{self, Producer, RecordMetadata};
use client::{Cluster, ErrorKind, Record};
use target::{Target, cluster};
use terminal::json_line::Object;
use tokio::time::timeout;

use crate::support::{outcome, producing};

/// A producer for one topic.
pub(super) struct Sending {
    target: Target,
    topic: Arc<str>,
    /// `None` until a broker has responded.
    producer: Option<(Cluster, Producer)>,
    on_arrival: OnArrival,
    /// Whether records were queued since the last flush.
    is_queued: bool,
}

/// The output of the tool when a record is acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OnArrival {
    PrintNothing,
    /// Prints the record's topic, partition and offset as a JSON object.
    PrintJson,
}

/// The sizes of key and value in bytes.
#[derive(Debug, Clone, Copy)]
struct Sizes {
    key: Option<usize>,
    value: Option<usize>,
}

impl Sending {
    /// Connects if a broker responds to the first attempt. Otherwise, [`Self::send`] keeps trying.
    ///
    /// # Errors
    /// Fails if a property is invalid, or if connecting fails with an error that is not retriable.
    pub(super) async fn open(target: Target, topic: &str, on_arrival: OnArrival) -> Result<Self> {
        let block_max = producer::block_max(&target.properties)?;
        let mut sending =
            Self { target, topic: topic.into(), producer: None, on_arrival, is_queued: false };
        let connecting = cluster::connect(&sending.target);
        match timeout(block_max, connecting).await {
            Ok(Ok(cluster)) => sending.produce_to(cluster).await?,
            Ok(Err(error)) if !cluster::is_retriable(&error) => return Err(with_class(&error)),
            Ok(Err(_)) | Err(_) => {}
        }
        Ok(sending)
    }

    /// Queues a record. A failure is logged to standard error.
    pub(super) async fn send(&mut self, record: Record) {
        let sizes = Sizes::of(&record);
        let (topic, on_arrival) = (Arc::clone(&self.topic), self.on_arrival);
        let report = move |result: client::Result<RecordMetadata>| match result {
            Ok(written) => on_arrival.report(&topic, written),
            // A second signal has closed the producer, so do not report each unsent record.
            Err(error) if error.kind() == ErrorKind::Closed => {}
            Err(error) => log_failure(&topic, sizes, &Exception::from(error).with_class()),
        };
        let queued = self.queue(async |producer| producer.send_with_callback(record, report).await);
        if let Err(error) = queued.await {
            log_failure(&self.topic, sizes, &outcome::exception_of(&error));
        }
    }

    /// Sends a record and waits for its acknowledgment.
    ///
    /// # Errors
    /// Fails with the message of Kafka's tool if the record cannot be sent.
    pub(super) async fn send_and_wait(&mut self, record: Record) -> Result<()> {
        let sent = async {
            let delivery = self.queue(async |producer| producer.send(record).await).await?;
            self.begin_flush();
            self.on_arrival.report(&self.topic, delivery.await?);
            Ok(())
        };
        let failed = "java.util.concurrent.ExecutionException";
        sent.await.map_err(|error| anyhow!("{failed}: {}", outcome::exception_of(&error)))
    }

    /// Sends queued records without waiting for a batch to fill.
    pub(super) fn begin_flush(&mut self) {
        if let Some((_, producer)) = &self.producer
            && std::mem::take(&mut self.is_queued)
        {
            producer.begin_flush();
        }
    }

    /// Waits until each queued record is acknowledged or has failed.
    pub(super) async fn close(self) {
        if let Some((_, producer)) = self.producer {
            // Each record has a callback or is awaited, so any failure is already reported.
            let _ = producer.close().await;
        }
    }

    /// Queues a record with `send`. Without a connection, waits up to `max.block.ms` for a broker.
    async fn queue<T>(
        &mut self,
        send: impl AsyncFnOnce(&Producer) -> client::Result<T>,
    ) -> Result<T> {
        if self.producer.is_none() {
            let connecting = producing::connect(&self.target, &self.topic);
            let cluster = connecting.await?;
            self.produce_to(cluster).await?;
        }
        let (cluster, producer) = self.producer.as_ref().expect("it was created");
        let queued = send(producer).await;
        self.is_queued |= queued.is_ok();
        Ok(queued.map_err(|error| producing::rejection(&error, cluster, &self.topic))?)
    }

    async fn produce_to(&mut self, cluster: Cluster) -> Result<()> {
        let producer = producing::non_transactional(&cluster, &self.target.properties);
        let producer = producer.map_err(|error| with_class(&error))?;
        cluster::warn_of_unknown(&self.target.properties);
        cluster::warn_if_topic_is_missing(&cluster, &self.topic).await;
        self.producer = Some((cluster, producer));
        Ok(())
    }
}

/// Prefixes the error with its exception class, as Kafka's tool does.
fn with_class(error: &Error) -> Error {
    Error::msg(outcome::exception_of(error))
}

impl OnArrival {
    fn report(self, topic: &str, record: RecordMetadata) {
        if self == Self::PrintJson {
            // Ignore write errors, because records must be sent even if nothing reads the output.
            let _ = writeln!(io::stdout(), "{}", place(topic, record).finish());
        }
    }
}

/// Returns the position of a record as JSON. With `acks=0`, the offset is unknown and thus null.
fn place(topic: &str, record: RecordMetadata) -> Object {
    Object::new()
        .with("topic", topic)
        .with("partition", record.partition)
        .with("offset", Some(record.offset).filter(|offset| *offset >= 0))
}

fn log_failure(topic: &str, sizes: Sizes, exception: &str) {
    outcome::log_error(&failure(topic, sizes), exception);
}

fn failure(topic: &str, sizes: Sizes) -> String {
    let size = |bytes: Option<usize>| match bytes {
        None => "null".to_owned(),
        Some(bytes) => format!("{bytes} bytes"),
    };
    let (key, value) = (size(sizes.key), size(sizes.value));
    let what = "Error when sending message to topic";
    format!("{what} {topic} with key: {key}, value: {value} with error:")
}

impl Sizes {
    fn of(record: &Record) -> Self {
        Self {
            key: record.key.as_ref().map(|key| key.len()),
            value: record.value.as_ref().map(|value| value.len()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_names_the_topic_and_the_sizes() {
        let record = Record::new("t", "ab");
        let expected =
            "Error when sending message to topic t with key: null, value: 2 bytes with error:";
        assert_eq!(failure("t", Sizes::of(&record)), expected);
    }
}
