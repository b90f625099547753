//! A sink's dead-letter topic, which receives the original bytes of failed records (KIP-298).
//!
//! A dead letter that cannot be written fails the task. Kafka logs the error and loses the record.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use client::admin::NewTopic;
use client::producer::Delivery;
use client::{ConsumerRecord, Producer, Record};
use connect_api::{Error, ErrorKind, Result};

use super::services::Location;
use crate::kafka::{ensure_topic, kafka_error, retry};
use crate::metrics::Measure;
use crate::task::{Failure, TaskContext};

/// A message may quote the whole record, with which the letter might not fit.
const MESSAGE_BYTES_MAX: usize = 8 << 10;

pub(super) struct DeadLetters {
    context: Arc<TaskContext>,
    topic: Arc<str>,
    has_headers: bool,
    producer: Producer,
    /// A letter stays in these queues until it is acknowledged, so a failure is permanent.
    unsent: VecDeque<(Location, Record)>,
    in_flight: VecDeque<(Location, Delivery)>,
}

impl DeadLetters {
    /// Creates the topic, if the connector names one.
    pub(super) async fn open(context: &Arc<TaskContext>) -> Result<Option<Self>> {
        let (connector, values) = (&context.connector, &context.connector.values);
        let name = values.string("errors.deadletterqueue.topic.name");
        if name.is_empty() {
            return Ok(None);
        }
        let key = "errors.deadletterqueue.topic.replication.factor";
        let factor = values.integer(key);
        let topic = NewTopic::new(name, 1, factor as i16);
        let admin = connector.admin(&format!("connector-dlq-adminclient-{}", context.id))?;
        let action =
            format!("Could not initialize dead letter queue with topic={name}, {key}={factor}");
        retry(|| ensure_topic(&admin, &topic)).await.map_err(kafka_error(action))?;
        let properties =
            connector.producer_properties(&format!("connector-dlq-producer-{}", context.id));
        Ok(Some(Self {
            context: Arc::clone(context),
            topic: name.into(),
            has_headers: values.boolean("errors.deadletterqueue.context.headers.enable"),
            producer: connector.producer(&properties)?,
            unsent: VecDeque::new(),
            in_flight: VecDeque::new(),
        }))
    }

    /// Queues a letter for each failed record of `batch`.
    pub(super) fn add(
        &mut self,
        batch: &[ConsumerRecord],
        mut failures: BTreeMap<Location, Failure>,
    ) -> Result<()> {
        if failures.is_empty() {
            return Ok(());
        }
        self.context.metrics().count(Measure::DeadLetter, failures.len());
        for record in batch {
            if let Some((location, failure)) = failures.remove_entry(&record.into()) {
                self.unsent.push_back((location, self.letter(record, failure)));
            }
        }
        let Some((late, _)) = failures.first_key_value() else { return Ok(()) };
        Err(Error::failed(format!("the connector reported {late} after its put had returned")))
    }

    /// Waits until all letters are stored. Cancel safe.
    pub(super) async fn flush(&mut self) -> Result<()> {
        let failed = |location: &Location, error| {
            self.context.metrics().count(Measure::DeadLetterFailure, 1);
            let action = format!("send {location} to the dead-letter topic '{}'", self.topic);
            Error { kind: ErrorKind::Failed, ..kafka_error(action)(error) }
        };
        while let Some((location, letter)) = self.unsent.front().cloned() {
            let delivery = self.producer.send(letter).await.map_err(|it| failed(&location, it))?;
            self.in_flight.push_back((location, delivery));
            self.unsent.pop_front();
        }
        if !self.in_flight.is_empty() {
            self.producer.begin_flush();
        }
        while let Some((location, delivery)) = self.in_flight.front_mut() {
            delivery.await.map_err(|error| failed(location, error))?;
            self.in_flight.pop_front();
        }
        Ok(())
    }

    fn letter(&self, record: &ConsumerRecord, Failure { stage, mut error }: Failure) -> Record {
        let ConsumerRecord { key, value, headers, timestamp, .. } = record.clone();
        let (topic, timestamp) = (Arc::clone(&self.topic), Some(timestamp).filter(|it| *it >= 0));
        let letter = Record { topic, partition: None, timestamp, key, value, headers };
        if !self.has_headers {
            return letter;
        }
        error.message = self.context.redact(&error.message);
        error.message.truncate(error.message.floor_char_boundary(MESSAGE_BYTES_MAX));
        let headers = [
            ("topic", record.topic.to_string()),
            ("partition", record.partition.to_string()),
            ("offset", record.offset.to_string()),
            ("connector.name", self.context.id.connector.clone()),
            ("task.id", self.context.id.task.to_string()),
            ("stage", stage.name.into()),
            ("class.name", stage.class.into()),
            ("exception.class.name", error.class.to_string()),
            ("exception.message", error.message.clone()),
            ("exception.stacktrace", error.trace() + "\n"),
        ];
        headers.into_iter().fold(letter, |letter, (name, value)| {
            letter.with_header(format!("__connect.errors.{name}"), value)
        })
    }
}
