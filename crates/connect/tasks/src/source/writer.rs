//! Converts and sends a source's records, and follows their acknowledgements.
//!
//! Invariant: an offset is in [`Writer::acknowledged`] only after its record and all earlier
//! records were acknowledged, dropped by a transform or skipped by `errors.tolerance`.

use std::collections::{BTreeSet, VecDeque};
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};

use client::producer::Delivery;
use client::{ErrorCode, Producer};
use connect_api::source::{SourceOffset, SourceRecord};
use connect_api::{Record, Result};
use futures_util::FutureExt;
use tokio::time::Instant;

use super::keys::{Key, Keys};
use super::latest::LatestOffsets;
use super::topics::Topics;
use crate::kafka::kafka_error;
use crate::metrics::Measure;
use crate::offsets::json;
use crate::task::{ErrorHandler, Pipeline, Progress, Retries, Stage, TaskContext};

pub(super) struct Writer {
    pub(super) producer: Producer,
    pub(super) progress: Progress,
    /// The offsets that the next commit may store.
    pub(super) acknowledged: LatestOffsets,
    /// Whether any record has been acknowledged.
    pub(super) has_written: bool,
    /// Whether any offset has been acknowledged that follows such a record.
    pub(super) has_advanced: bool,
    context: Arc<TaskContext>,
    pipeline: Pipeline,
    errors: ErrorHandler,
    topics: Topics,
    /// The topic of the previous record of this batch, which needs no further lookup.
    last_topic: Option<Arc<str>>,
    batch_time: Instant,
    batch_time_ms: i64,
    /// The next records of this batch, if they were converted early to find their topics.
    converted: VecDeque<Result<Option<client::Record>>>,
    in_flight: VecDeque<InFlight>,
    keys: Keys,
}

struct InFlight {
    /// The result, unless nothing was sent.
    delivery: Option<(Delivery, Destination)>,
    offset: Option<SourceOffset>,
}

/// Names a record in errors.
#[derive(Clone)]
struct Destination {
    topic: Arc<str>,
    /// Only for a record without a source offset.
    key: Option<Key>,
}

impl Writer {
    pub(super) fn new(context: &Arc<TaskContext>, producer: Producer) -> Result<Self> {
        Ok(Self {
            producer,
            progress: Progress::new(Arc::clone(context)),
            acknowledged: LatestOffsets::default(),
            has_written: false,
            has_advanced: false,
            context: Arc::clone(context),
            pipeline: Pipeline::new(context)?,
            errors: ErrorHandler::new(context),
            topics: Topics::new(context)?,
            last_topic: None,
            batch_time: Instant::now(),
            batch_time_ms: 0,
            converted: VecDeque::new(),
            in_flight: VecDeque::new(),
            keys: Keys::default(),
        })
    }

    /// Reads the clocks for all records of a poll.
    pub(super) fn begin_batch(&mut self) {
        self.last_topic = None;
        self.batch_time = Instant::now();
        self.batch_time_ms = std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64;
    }

    /// Returns whether a record was sent. `following` is the rest of the batch, which the next
    /// calls must pass in order.
    pub(super) async fn write(
        &mut self,
        record: Option<Record>,
        offset: Option<SourceOffset>,
        following: &mut [SourceRecord],
    ) -> Result<bool> {
        let record = match self.converted.pop_front() {
            Some(converted) => converted?,
            None => self.encode(record, offset.as_ref()).await?,
        };
        let mut delivery = None;
        if let Some(mut record) = record {
            let topic = Arc::clone(&record.topic);
            if self.last_topic.as_ref() != Some(&topic) {
                if self.converted.is_empty() && self.topics.is_new(&topic) {
                    Box::pin(self.look_ahead(&topic, following)).await;
                }
                self.topics.prepare(&topic, &self.producer).await?;
                self.progress.use_topic(&topic, self.batch_time);
                self.last_topic = Some(Arc::clone(&topic));
            }
            record.timestamp.get_or_insert(self.batch_time_ms);
            let key =
                record.key.as_ref().filter(|_| offset.is_none()).map(|key| self.keys.push(key));
            let destination = Destination { topic, key };
            match self.producer.send(record).await {
                Ok(sent) => delivery = Some((sent, destination)),
                Err(error) => {
                    // In a transaction, the cause may be the failure of an earlier record.
                    self.collect()?;
                    self.reject(error, &destination, offset.as_ref())?;
                    destination.key.iter().for_each(|key| self.keys.pop(key));
                }
            }
        }
        let is_sent = delivery.is_some();
        self.in_flight.push_back(InFlight { delivery, offset });
        Ok(is_sent)
    }

    /// Collects the acknowledgements that have arrived.
    pub(super) fn collect(&mut self) -> Result<()> {
        let _ = self.poll_in_flight(&mut Context::from_waker(Waker::noop()), 0)?;
        self.context.metrics().count(Measure::Active, self.in_flight.len());
        Ok(())
    }

    /// Waits until at most `count` records are in flight. Cancel safe.
    pub(super) async fn drain_to(&mut self, count: usize) -> Result<()> {
        if self.in_flight.len() > count {
            self.producer.begin_flush();
        }
        poll_fn(|context| self.poll_in_flight(context, count)).await
    }

    /// Prepares all topics of a batch together. One at a time, the round trips for many topics
    /// would outlast a transaction, again after every restart.
    async fn look_ahead(&mut self, topic: &Arc<str>, following: &mut [SourceRecord]) {
        for SourceRecord { record, offset, .. } in following {
            let converted = self.encode(record.take(), offset.as_ref()).await;
            self.converted.push_back(converted);
            if self.converted.back().is_some_and(Result::is_err) {
                break;
            }
        }
        let mut names = BTreeSet::from([topic]);
        names.extend(self.converted.iter().flatten().flatten().map(|record| &record.topic));
        self.topics.prepare_all(names, &self.producer).await;
    }

    async fn encode(
        &mut self,
        record: Option<Record>,
        offset: Option<&SourceOffset>,
    ) -> Result<Option<client::Record>> {
        let Some(mut record) = record else { return Ok(None) };
        let (topic, mut retries) = (Arc::clone(&record.topic), Retries::default());
        loop {
            let original = self.errors.needs_original().then(|| record.clone());
            let failure = match self.pipeline.encode(record, &self.context).await? {
                Ok(encoded) => return Ok(encoded),
                Err(failure) => failure,
            };
            let is_retried = self.errors.wait_for_retry(&failure, &mut retries).await;
            match original {
                Some(original) if is_retried => record = original,
                _ => {
                    let location = format!("{} for topic '{topic}'", location(offset, None));
                    return self
                        .errors
                        .handle(&failure, &location, original.as_ref())
                        .map(|()| None);
                }
            }
        }
    }

    fn poll_in_flight(&mut self, context: &mut Context<'_>, count: usize) -> Poll<Result<()>> {
        while self.in_flight.len() > count {
            if let Some((delivery, destination)) = &mut self.in_flight[0].delivery
                && let Err(error) =
                    ready!(delivery.poll_unpin(context)).inspect(|_| self.has_written = true)
            {
                let destination = destination.clone();
                let would_duplicate = self.is_skippable(&error) && self.in_flight.len() > 1;
                let mut skipped =
                    self.reject(error, &destination, self.in_flight[0].offset.as_ref());
                if would_duplicate {
                    let output = "the records after this one";
                    skipped = skipped.map_err(|it| ErrorHandler::without_restart(it, output));
                }
                // The task fails, and its last commit must stop before this record.
                skipped.inspect_err(|_| self.in_flight.clear())?;
            }
            let InFlight { delivery, offset } = self.in_flight.pop_front().expect("it was polled");
            if let Some(key) = delivery.and_then(|(_, destination)| destination.key) {
                self.keys.release(&key);
            }
            if let Some(offset) = offset {
                self.acknowledged.advance(offset)?;
                self.has_advanced = self.has_written;
            }
        }
        Poll::Ready(Ok(()))
    }

    /// Whether `errors.tolerance` applies: the record itself is invalid, and no transaction has
    /// failed. Skipping for any other cause, such as an expired password or an invalid topic name,
    /// would lose all records.
    fn is_skippable(&self, error: &client::Error) -> bool {
        let is_invalid = matches!(
            error.kind(),
            client::ErrorKind::InvalidArgument
                | client::ErrorKind::Broker(
                    ErrorCode::MESSAGE_TOO_LARGE
                        | ErrorCode::RECORD_LIST_TOO_LARGE
                        | ErrorCode::INVALID_RECORD
                        | ErrorCode::INVALID_TIMESTAMP
                )
        );
        is_invalid && !self.context.worker_config().is_exactly_once()
    }

    /// Handles a record that the producer has failed.
    fn reject(
        &self,
        error: client::Error,
        Destination { topic, key }: &Destination,
        offset: Option<&SourceOffset>,
    ) -> Result<()> {
        let location = location(offset, key.as_ref().map(|key| self.keys.text(key)));
        if !self.is_skippable(&error) {
            return Err(kafka_error(format!("send {location} to topic '{topic}'"))(error));
        }
        let error = kafka_error(format!("send to topic '{topic}'"))(error);
        self.errors.handle(&Stage::PRODUCE.failure(error), &location, None)
    }
}

fn location(offset: Option<&SourceOffset>, key: Option<String>) -> String {
    let Some(SourceOffset { partition, offset }) = offset else {
        let Some(key) = key else { return "a record without a source offset".into() };
        return format!("the record with key {key}");
    };
    let [partition, offset] = [partition, offset].map(|map| json::encode(map).unwrap_or_default());
    format!("the record with source partition {partition} and offset {offset}")
}
