//! Sends the output of tasks with a producer, and decides about the records that are rejected.
//!
//! Invariant: a record is acknowledged, is skipped by the production handler, or causes a fault.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::producer::RecordMetadata;
use client::{ErrorCode, OffsetAndMetadata, Producer, TopicPartition};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::fault::{Fault, RETRY_BACKOFF, is_invalid_record, is_recoverable, retry};
use super::meters::ThreadMeters;
use super::shared::Shared;
use crate::error::{Error, ErrorKind};
use crate::handler::{ERROR_HEADER_PREFIX, Failure, Stage};
use crate::processor::{Output, OutputKind};
use crate::sync::lock;
use crate::task::Offsets;

/// The time within which a topic that a broker creates automatically appears in the metadata.
const TOPIC_TIMEOUT: Duration = Duration::from_secs(5);

/// An upper bound of the bytes of a batch with one record, without key, value and headers.
const RECORD_OVERHEAD_BYTES: usize = 100;

/// Just below the default of `message.timestamp.after.max.ms`.
const FUTURE_MS_MAX: i64 = 50 * 60 * 1000;

pub(super) struct Sender {
    shared: Arc<Shared>,
    meters: Arc<ThreadMeters>,
    producer: Producer,
    /// `max.request.size`.
    record_bytes_max: usize,
    /// The topics that are known to exist.
    topics: BTreeSet<Arc<str>>,
    /// The owner passes each to [`Self::handle`] while it has nothing to send.
    pub(super) rejections: mpsc::UnboundedReceiver<Rejection>,
    reject: mpsc::UnboundedSender<Rejection>,
}

/// The offset after the last acknowledged record of each changelog of a task.
#[derive(Default)]
pub(super) struct ChangelogOffsets(Mutex<BTreeMap<Arc<str>, i64>>);

/// The part of a callback that consecutive records of one topic share.
struct Target {
    topic: Arc<str>,
    changelog_offsets: Arc<ChangelogOffsets>,
    reject: mpsc::UnboundedSender<Rejection>,
}

/// A record that the producer or the broker has not accepted.
pub(super) struct Rejection {
    topic: Arc<str>,
    kind: OutputKind,
    error: client::Error,
}

impl Sender {
    pub(super) fn new(
        shared: Arc<Shared>,
        meters: Arc<ThreadMeters>,
        producer: Producer,
        record_bytes_max: usize,
    ) -> Self {
        // Otherwise the handler would also skip the valid records of a rejected batch.
        producer.isolate_invalid_records();
        let (topics, (reject, rejections)) = (BTreeSet::new(), mpsc::unbounded_channel());
        Self { shared, meters, producer, record_bytes_max, topics, rejections, reject }
    }

    /// Waits until every record, including dead letters, is acknowledged or skipped.
    pub(super) async fn flush(&mut self) -> Result<(), Fault> {
        loop {
            self.producer.flush().await;
            if self.rejections.is_empty() {
                return Ok(());
            }
            self.handle_rejections().await?;
        }
    }

    pub(super) async fn send_all(
        &mut self,
        output: Vec<Output>,
        changelog_offsets: &Arc<ChangelogOffsets>,
    ) -> Result<(), Fault> {
        let mut current: Option<Arc<Target>> = None;
        for Output { mut record, kind, partitioner } in output {
            if matches!(kind, OutputKind::DeadLetter(_)) {
                fit_dead_letter(&mut record, self.record_bytes_max, self.shared.cluster.wall_ms());
            }
            let target = match &mut current {
                Some(target) if target.topic == record.topic => target,
                current => {
                    self.require_topic(&record.topic, &kind).await?;
                    current.insert(self.target(&record.topic, Arc::clone(changelog_offsets)))
                }
            };
            // The producer would reject the record too, but then its transaction could not commit.
            let bytes = record_bytes(&record);
            if bytes > self.record_bytes_max && matches!(kind, OutputKind::Sink(_)) {
                let max = self.record_bytes_max;
                let cause = format!("it has about {bytes} bytes, and max.request.size is {max}");
                self.skip(production_error(&record.topic, &kind, &cause)).await?;
                continue;
            }
            let Some(partitioner) = partitioner else {
                self.send(record, kind, target).await?;
                continue;
            };
            match partitioner(self.producer.partition_count(&record.topic).await?) {
                Ok(partitions) => {
                    for partition in partitions {
                        let record = record.clone().with_partition(partition);
                        self.send(record, kind.clone(), target).await?;
                    }
                }
                Err(error) => self.skip(production_error(&record.topic, &kind, &error)).await?,
            }
        }
        Ok(())
    }

    async fn require_topic(&mut self, topic: &str, kind: &OutputKind) -> Result<(), Fault> {
        if self.topics.contains(topic) {
            return Ok(());
        }
        await_topic(&self.shared.cluster, topic, kind).await?;
        self.topics.insert(topic.into());
        Ok(())
    }

    async fn send(
        &mut self,
        record: client::Record,
        kind: OutputKind,
        target: &Arc<Target>,
    ) -> Result<(), Fault> {
        let Err(rejection) = self.try_send(record, kind, target).await else {
            return Ok(());
        };
        // An earlier rejection may be the cause.
        self.handle_rejections().await?;
        self.handle(rejection).await
    }

    async fn try_send(
        &self,
        record: client::Record,
        kind: OutputKind,
        target: &Arc<Target>,
    ) -> Result<(), Rejection> {
        let (of_callback, unsent) = (Arc::clone(target), kind.clone());
        let callback = move |result: client::Result<RecordMetadata>| match (result, kind) {
            (Ok(written), OutputKind::Changelog(_)) => {
                of_callback.changelog_offsets.advance(&of_callback.topic, written.offset);
            }
            (Ok(_), _) => {}
            // The writer may have ended.
            (Err(error), kind) => drop(of_callback.reject.send(of_callback.rejection(kind, error))),
        };
        let sent = self.producer.send_with_callback(record, callback).await;
        sent.map_err(|error| target.rejection(unsent, error))
    }

    fn target(&self, topic: &Arc<str>, changelog_offsets: Arc<ChangelogOffsets>) -> Arc<Target> {
        Arc::new(Target {
            topic: Arc::clone(topic),
            changelog_offsets,
            reject: self.reject.clone(),
        })
    }

    async fn handle_rejections(&mut self) -> Result<(), Fault> {
        while let Ok(rejection) = self.rejections.try_recv() {
            self.handle(rejection).await?;
        }
        Ok(())
    }

    /// Only a result can be skipped, and a dead letter replaced by one without the record. Neither
    /// is possible if the rejection has doomed a transaction.
    pub(super) async fn handle(&self, rejection: Rejection) -> Result<(), Fault> {
        let is_skippable =
            is_invalid_record(&rejection.error) && !self.shared.settings.is_exactly_once;
        match (rejection.fault(), &rejection.kind) {
            (Fault::Fatal(error), OutputKind::Sink(_)) if is_skippable => self.skip(error).await,
            (Fault::Fatal(error), OutputKind::DeadLetter(Some(location))) if is_skippable => {
                tracing::warn!("Writing a dead letter without its record: {error}");
                let failure = Failure::without_record(error, self.shared.cluster.wall_ms());
                let kind = OutputKind::EmptyDeadLetter(location.clone());
                self.send_dead_letter(failure.dead_letter(&rejection.topic), kind).await
            }
            (fault, _) => Err(fault),
        }
    }

    /// Lets the production handler decide about a result that cannot be written.
    async fn skip(&self, error: Error) -> Result<(), Fault> {
        let failure = Failure::without_record(error, self.shared.cluster.wall_ms());
        let dead_letter = self.shared.settings.task.handlers.handle(Stage::Production, &failure)?;
        tracing::warn!("Skipping a result: {}", failure.error);
        if let Some(location) = failure.error.location() {
            self.meters.on_skipped(location.task);
        }
        let Some(record) = dead_letter else { return Ok(()) };
        self.send_dead_letter(record, OutputKind::DeadLetter(failure.error.location().cloned()))
            .await
    }

    async fn send_dead_letter(
        &self,
        record: client::Record,
        kind: OutputKind,
    ) -> Result<(), Fault> {
        let target = self.target(&record.topic, Arc::default());
        self.try_send(record, kind, &target).await.map_err(|it| it.fault())
    }
}

impl Target {
    fn rejection(&self, kind: OutputKind, error: client::Error) -> Rejection {
        Rejection { topic: Arc::clone(&self.topic), kind, error }
    }
}

impl Rejection {
    fn fault(&self) -> Fault {
        if is_recoverable(&self.error) {
            return Fault::Recoverable(self.error.clone());
        }
        let mut cause = self.error.to_string();
        if self.error.code() == Some(ErrorCode::INVALID_TIMESTAMP) {
            cause.push_str(
                "; results carry the event time of their input, which must be within the topic's \
                 message.timestamp.after.max.ms and message.timestamp.before.max.ms of the \
                 broker's clock",
            );
        }
        Fault::Fatal(production_error(&self.topic, &self.kind, &cause))
    }
}

impl ChangelogOffsets {
    /// Produce responses have no leader epoch. That of the metadata may be too low, in which case
    /// the next start restores the store from scratch.
    pub(super) fn take(&self, partition: i32, metadata: &client::Metadata) -> Offsets {
        let offsets = mem::take(&mut *lock(&self.0)).into_iter().map(|(topic, offset)| {
            let known = metadata.topic(&topic).and_then(|topic| topic.partition(partition));
            let leader_epoch = known.map(|it| it.leader_epoch).filter(|epoch| *epoch >= 0);
            let next = OffsetAndMetadata { leader_epoch, ..OffsetAndMetadata::new(offset) };
            (TopicPartition::new(&*topic, partition), next)
        });
        offsets.collect()
    }

    /// An unknown offset leaves the position behind, which only lengthens the next restoration.
    fn advance(&self, topic: &Arc<str>, written_offset: i64) {
        if written_offset >= 0 {
            lock(&self.0).insert(Arc::clone(topic), written_offset + 1);
        }
    }
}

/// Fails for a missing topic, for which the producer would only time out.
pub(super) async fn await_topic(
    cluster: &client::Cluster,
    topic: &str,
    kind: &OutputKind,
) -> Result<(), Error> {
    let (names, deadline) = ([topic], Instant::now() + TOPIC_TIMEOUT);
    loop {
        let refreshed = retry(|| cluster.refresh_creating(&names)).await;
        // The producer reports any other error.
        if !refreshed.is_ok_and(|metadata| is_unknown_topic(metadata.topic_error(topic))) {
            return Ok(());
        }
        if Instant::now() >= deadline {
            return Err(production_error(topic, kind, &"the topic does not exist"));
        }
        sleep(RETRY_BACKOFF).await;
    }
}

/// Removes what would have a dead letter rejected. Its headers still locate the input record.
pub(super) fn fit_dead_letter(letter: &mut client::Record, bytes_max: usize, now_ms: i64) {
    letter.timestamp.take_if(|timestamp| *timestamp > now_ms + FUTURE_MS_MAX);
    if record_bytes(letter) > bytes_max {
        omit_record(letter, &"it exceeds max.request.size");
    }
}

pub(super) fn omit_record(letter: &mut client::Record, reason: &dyn std::fmt::Display) {
    tracing::warn!("Writing a dead letter to {} without its record: {reason}", letter.topic);
    (letter.key, letter.value, letter.timestamp) = (None, None, None);
    letter.headers.retain(|header| header.key.starts_with(ERROR_HEADER_PREFIX));
}

/// `max.request.size`.
pub(super) fn record_bytes_max(producer: &client::Properties) -> client::Result<usize> {
    Ok(producer.number("max.request.size")?.unwrap_or(1 << 20))
}

/// An upper bound of the size of a record in a batch of its own.
pub(super) fn record_bytes(record: &client::Record) -> usize {
    let len = |bytes: &Option<bytes::Bytes>| bytes.as_ref().map_or(0, bytes::Bytes::len);
    let headers = record.headers.iter().map(|header| 10 + header.key.len() + len(&header.value));
    RECORD_OVERHEAD_BYTES + len(&record.key) + len(&record.value) + headers.sum::<usize>()
}

pub(super) fn is_unknown_topic(code: Option<ErrorCode>) -> bool {
    code == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
}

pub(super) fn production_error(
    topic: &str,
    kind: &OutputKind,
    cause: &dyn std::fmt::Display,
) -> Error {
    let error = |what: &str| {
        Error::new(ErrorKind::Production, format!("write {what} to topic {topic}: {cause}"))
    };
    match kind {
        OutputKind::Sink(location) => error("a record").at(location.clone()),
        OutputKind::Changelog(location) => error("a change of a store").at(location.clone()),
        OutputKind::DeadLetter(Some(location)) | OutputKind::EmptyDeadLetter(location) => {
            error("a dead letter").at(location.clone())
        }
        OutputKind::DeadLetter(None) => error("a dead letter"),
    }
}
