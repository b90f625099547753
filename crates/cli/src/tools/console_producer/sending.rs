//! Sends records, and reports those that fail on standard error. The producer is created when the
//! first broker answers.
//!
//! Not the job of this module: where records come from.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Error, Result};
use client::Properties;
use client::exception::Exception;
use client::krafka::{Kafka, Record};
use client::producer::{self, Producer, Written};
use tokio::time::{Instant, timeout};

use crate::cluster;
use crate::json_line::Object;

/// A producer for one topic.
pub(super) struct Sending {
    bootstrap_servers: String,
    properties: Properties,
    topic: Arc<str>,
    block_max: Duration,
    /// None until a broker has answered.
    producer: Option<Producer>,
    on_arrival: OnArrival,
    /// Whether records were queued since the last flush.
    is_queued: bool,
}

/// The output for an acknowledged record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OnArrival {
    SayNothing,
    /// Its position, as an object.
    PrintJson,
}

/// The sizes of key and value in bytes.
#[derive(Debug, Clone, Copy)]
struct Sizes {
    key: Option<usize>,
    value: Option<usize>,
}

impl Sending {
    /// Connects if a broker answers at once; otherwise [`Self::send`] goes on trying.
    ///
    /// # Errors
    /// When a property cannot be applied, or a broker refuses the connection for good.
    pub(super) async fn open(
        bootstrap_servers: String,
        properties: Properties,
        topic: &str,
        on_arrival: OnArrival,
    ) -> Result<Self> {
        let mut sending = Self {
            block_max: producer::block_max(&properties)?,
            bootstrap_servers,
            properties,
            topic: topic.into(),
            producer: None,
            on_arrival,
            is_queued: false,
        };
        let connecting = cluster::connect(&sending.bootstrap_servers, &sending.properties);
        match timeout(sending.block_max, connecting).await {
            Ok(Ok(kafka)) => sending.produce_to(&kafka)?,
            Ok(Err(error)) if !cluster::is_retriable(&error) => return Err(with_class(&error)),
            Ok(Err(_)) | Err(_) => {}
        }
        Ok(sending)
    }

    /// Queues a record. A failure is logged to standard error.
    pub(super) async fn send(&mut self, record: Record) {
        let sizes = Sizes::of(&record);
        let (topic, on_arrival) = (Arc::clone(&self.topic), self.on_arrival);
        let queued = match self.producer().await {
            Err(error) => Err(error),
            Ok(producer) => {
                let queued = producer.send(record, move |outcome| match outcome {
                    Ok(written) => on_arrival.tell(&written),
                    Err(exception) => log_failure(&topic, sizes, &exception.with_class()),
                });
                queued.await.map_err(Error::from)
            }
        };
        match queued {
            Ok(()) => self.is_queued = true,
            Err(error) => log_failure(&self.topic, sizes, &cluster::exception_of(&error)),
        }
    }

    /// Sends a record and waits for its acknowledgement.
    ///
    /// # Errors
    /// The failure, in the words of Kafka's tool.
    pub(super) async fn send_and_wait(&mut self, record: Record) -> Result<()> {
        let on_arrival = self.on_arrival;
        let sent = match self.producer().await {
            Ok(producer) => producer.send_and_wait(record).await.map_err(Error::from),
            Err(error) => Err(error),
        };
        let failed = "java.util.concurrent.ExecutionException";
        sent.map(|written| on_arrival.tell(&written))
            .map_err(|error| Error::msg(format!("{failed}: {}", cluster::exception_of(&error))))
    }

    /// Sends queued records without waiting for a batch to fill.
    pub(super) fn begin_flush(&mut self) {
        if let Some(producer) = &self.producer
            && std::mem::take(&mut self.is_queued)
        {
            producer.begin_flush();
        }
    }

    /// Waits until all that is queued is acknowledged or has failed.
    pub(super) async fn close(self) {
        if let Some(producer) = self.producer {
            producer.close().await;
        }
    }

    /// The producer; a broker is waited for as long as a record may wait.
    async fn producer(&mut self) -> Result<&Producer> {
        if self.producer.is_none() {
            let deadline = Some(Instant::now() + self.block_max);
            let (servers, properties) = (&self.bootstrap_servers, &self.properties);
            let connected = cluster::connect_until(servers, properties, deadline).await;
            let kafka = connected.map_err(|error| match cluster::is_retriable(&error) {
                true => Exception::no_metadata(&self.topic, self.block_max).into(),
                false => error,
            })?;
            self.produce_to(&kafka)?;
        }
        Ok(self.producer.as_ref().expect("it was created"))
    }

    fn produce_to(&mut self, kafka: &Kafka) -> Result<()> {
        let producer = Producer::new(kafka, &self.properties, cluster::warn);
        self.producer = Some(producer.map_err(|error| with_class(&error.into()))?);
        cluster::warn_of_unknown(&self.properties);
        cluster::warn_of_missing_topic(kafka, &self.topic);
        Ok(())
    }
}

/// The error with the class of its exception, as Kafka's tool prints it.
fn with_class(error: &Error) -> Error {
    Error::msg(cluster::exception_of(error))
}

impl OnArrival {
    fn tell(self, record: &Written) {
        if self == Self::PrintJson {
            // Records are sent even if nothing reads the output.
            let _ = writeln!(io::stdout(), "{}", place(record).finish());
        }
    }
}

/// The position of a record. Its offset is unknown if acknowledgements are off.
fn place(record: &Written) -> Object {
    Object::new()
        .with("topic", record.topic.as_str())
        .with("partition", record.partition)
        .with("offset", Some(record.offset).filter(|offset| *offset >= 0))
}

fn log_failure(topic: &str, sizes: Sizes, exception: &str) {
    cluster::log_error(&failure(topic, sizes), exception);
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
