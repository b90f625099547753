//! Sends the output of tasks with a producer, and handles the records that are rejected.
//!
//! Invariant: a record is acknowledged, is skipped by the production handler, or causes a fault.
//! An invalid record that cannot be skipped restarts the tasks once, with a new rule in the
//! [limits](crate::limits).

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::producer::RecordMetadata;
use client::{ErrorCode, Producer, TopicPartition};
use protocol::Collect;
use protocol::sync::lock;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::fault::{Fault, RETRY_BACKOFF, is_invalid_record, is_recoverable, retry};
use super::meters::ThreadMeters;
use super::shared::Shared;
use crate::error::{Error, ErrorKind};
use crate::handler::{ERROR_HEADER_PREFIX, Failure, Stage};
use crate::limits::{Limits, Outline};
use crate::processor::{Output, OutputKind};
use crate::state::NextOffset;
use crate::task::Offsets;

/// The time within which a topic that a broker creates automatically appears in the metadata.
const TOPIC_TIMEOUT: Duration = Duration::from_secs(5);

/// Just below the default of `message.timestamp.after.max.ms`.
const FUTURE_MS_MAX: i64 = 50 * 60 * 1000;

pub(super) struct Sender {
    shared: Arc<Shared>,
    meters: Arc<ThreadMeters>,
    producer: Producer,
    /// The limits when the writer started. Its tasks have started later.
    limits: Limits,
    /// The topics that are known to exist.
    topics: BTreeSet<Arc<str>>,
    /// The owner passes each to [`Self::handle`] while it has nothing to send.
    pub(super) rejections: mpsc::UnboundedReceiver<Rejection>,
    reject: mpsc::UnboundedSender<Rejection>,
}

/// The offset after the last acknowledged record of each changelog of a task.
#[derive(Default)]
pub(super) struct ChangelogOffsets(Mutex<BTreeMap<Arc<str>, NextOffset>>);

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
    /// None if the record has not reached a broker.
    record: Option<Outline>,
    error: client::Error,
}

impl Sender {
    pub(super) fn new(shared: Arc<Shared>, meters: Arc<ThreadMeters>, producer: Producer) -> Self {
        // Otherwise the handler would also skip the valid records of a rejected batch.
        producer.isolate_invalid_records();
        let (topics, (reject, rejections)) = (BTreeSet::new(), mpsc::unbounded_channel());
        let limits = shared.current_limits();
        Self { shared, meters, producer, limits, topics, rejections, reject }
    }

    /// Waits until every record, including dead letters, is acknowledged or skipped.
    pub(super) async fn flush(&mut self) -> Result<(), Fault> {
        loop {
            // Each record has a callback, which reports a failure as a rejection.
            let _ = self.producer.flush().await;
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
        if self.limits.has_rules() {
            self.limits.expire(self.shared.cluster.wall_ms());
        }
        for Output { mut record, kind, partitioner } in output {
            if matches!(kind, OutputKind::DeadLetter(_)) {
                fit_dead_letter(&mut record, &self.limits, &self.shared);
            }
            let target = match &mut current {
                Some(target) if target.topic == record.topic => target,
                current => {
                    self.require_topic(&record.topic, &kind).await?;
                    current.insert(self.target(&record.topic, Arc::clone(changelog_offsets)))
                }
            };
            // The producer would reject the record too, but then its transaction could not commit.
            // Stores apply the learned rules themselves, with their own estimate of the size.
            let is_change = matches!(kind, OutputKind::Changelog(_));
            let limits = if is_change { &self.shared.settings.task.limits } else { &self.limits };
            if let Some(cause) = limits.refusal(&record.topic, Outline::of(&record)) {
                let error = production_error(&record.topic, &kind, &cause);
                if !matches!(kind, OutputKind::Sink(_)) {
                    return Err(error.into());
                }
                self.skip(error).await?;
                continue;
            }
            let Some(partitioner) = partitioner else {
                self.send(record, kind, target).await?;
                continue;
            };
            match partitioner(self.producer.partition_count(&record.topic).await?) {
                Ok(partitions) if partitions.is_empty() => {
                    let cause = "the partitioner has returned no partition";
                    self.note_skipped(&production_error(&record.topic, &kind, &cause));
                }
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
        if is_invalid_record(&rejection.error) {
            let _ = self.producer.flush().await;
        }
        self.handle_rejections().await?;
        self.handle(rejection).await
    }

    async fn try_send(
        &self,
        record: client::Record,
        kind: OutputKind,
        target: &Arc<Target>,
    ) -> Result<(), Rejection> {
        let (of_callback, unsent, outline) =
            (Arc::clone(target), kind.clone(), Outline::of(&record));
        let callback = move |result: client::Result<RecordMetadata>| match (result, kind) {
            (Ok(written), OutputKind::Changelog(_)) => {
                of_callback.changelog_offsets.advance(&of_callback.topic, written);
            }
            (Ok(_), _) => {}
            (Err(error), kind) => {
                // The writer may have ended.
                let _ = of_callback.reject.send(of_callback.rejection(kind, Some(outline), error));
            }
        };
        let sent = self.producer.send_with_callback(record, callback).await;
        sent.map_err(|error| target.rejection(unsent, None, error))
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
                self.shared.meters.incomplete_dead_letters.record(1);
                let failure = Failure::without_record(error, self.shared.cluster.wall_ms());
                let kind = OutputKind::EmptyDeadLetter(location.clone());
                self.send_dead_letter(failure.dead_letter(&rejection.topic), kind).await
            }
            (Fault::Fatal(error), _) if self.learn(&rejection) => {
                Err(Fault::Recoverable(rejection.error.with_message(error.to_string())))
            }
            (fault, _) => Err(fault),
        }
    }

    /// Returns whether restarted tasks will refuse the record.
    fn learn(&self, rejection: &Rejection) -> bool {
        let Rejection { topic, record, error, .. } = rejection;
        record.zip(error.code()).is_some_and(|(record, code)| {
            let now_ms = self.shared.cluster.wall_ms();
            lock(&self.shared.limits).learn((topic, record), code, rejection.cause(), now_ms)
        })
    }

    /// Lets the production handler decide about a result that cannot be written.
    async fn skip(&self, error: Error) -> Result<(), Fault> {
        let failure = Failure::without_record(error, self.shared.cluster.wall_ms());
        let dead_letter = self.shared.settings.task.handlers.handle(Stage::Production, &failure)?;
        self.note_skipped(&failure.error);
        let Some(record) = dead_letter else { return Ok(()) };
        self.send_dead_letter(record, OutputKind::DeadLetter(failure.error.location().cloned()))
            .await
    }

    fn note_skipped(&self, error: &Error) {
        tracing::warn!("Skipping a result: {error}");
        if let Some(location) = error.location() {
            self.meters.on_skipped(location.task);
        }
    }

    async fn send_dead_letter(
        &self,
        record: client::Record,
        kind: OutputKind,
    ) -> Result<(), Fault> {
        if let Some(cause) = self.limits.refusal(&record.topic, Outline::of(&record)) {
            return Err(production_error(&record.topic, &kind, &cause).into());
        }
        let target = self.target(&record.topic, Arc::default());
        self.try_send(record, kind, &target).await.map_err(|it| it.fault())
    }
}

impl Target {
    fn rejection(
        &self,
        kind: OutputKind,
        record: Option<Outline>,
        error: client::Error,
    ) -> Rejection {
        Rejection { topic: Arc::clone(&self.topic), kind, record, error }
    }
}

impl Rejection {
    fn fault(&self) -> Fault {
        if is_recoverable(&self.error) {
            return Fault::Recoverable(self.error.clone());
        }
        Fault::Fatal(production_error(&self.topic, &self.kind, &self.cause()))
    }

    fn cause(&self) -> String {
        let mut cause = self.error.to_string();
        if self.error.code() == Some(ErrorCode::INVALID_TIMESTAMP) {
            cause.push_str(
                "; results carry the event time of their input, which must be within the topic's \
                 message.timestamp.after.max.ms and message.timestamp.before.max.ms of the \
                 broker's clock",
            );
        }
        cause
    }
}

impl ChangelogOffsets {
    pub(super) fn take(&self, partition: i32) -> Offsets {
        let offsets = mem::take(&mut *lock(&self.0)).into_iter();
        offsets
            .map(|(topic, next)| (TopicPartition::new(&*topic, partition), next.into()))
            .collect_map()
    }

    /// An unknown offset leaves the position behind, and an outdated epoch restores the store from
    /// scratch. Both only lengthen the next restoration.
    fn advance(&self, topic: &Arc<str>, written: RecordMetadata) {
        if written.offset >= 0 {
            let next =
                NextOffset { offset: written.offset + 1, leader_epoch: written.leader_epoch };
            lock(&self.0).insert(Arc::clone(topic), next);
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
pub(super) fn fit_dead_letter(letter: &mut client::Record, limits: &Limits, shared: &Shared) {
    let now_ms = shared.cluster.wall_ms();
    let future = letter.timestamp.take_if(|timestamp| *timestamp > now_ms + FUTURE_MS_MAX);
    if let Some(reason) = limits.refusal(&letter.topic, Outline::of(letter)) {
        omit_record(letter, &reason, shared);
    } else if let Some(future) = future {
        tracing::warn!("Writing a dead letter to {} without its timestamp {future}", letter.topic);
        shared.meters.incomplete_dead_letters.record(1);
    }
}

pub(super) fn omit_record(
    letter: &mut client::Record,
    reason: &dyn std::fmt::Display,
    shared: &Shared,
) {
    tracing::warn!("Writing a dead letter to {} without its record: {reason}", letter.topic);
    shared.meters.incomplete_dead_letters.record(1);
    (letter.key, letter.value, letter.timestamp) = (None, None, None);
    // An input record that was a dead letter itself has earlier headers with these keys.
    let mut keys = BTreeSet::new();
    letter.headers.reverse();
    letter
        .headers
        .retain(|it| it.key.starts_with(ERROR_HEADER_PREFIX) && keys.insert(it.key.clone()));
    letter.headers.reverse();
}

/// An upper bound of the size of records, each in a batch of its own.
pub(super) fn output_bytes(output: &[Output]) -> usize {
    output.iter().map(|it| Outline::of(&it.record).bytes).sum()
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
