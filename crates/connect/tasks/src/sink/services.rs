//! The [`SinkContext`] of a task, which also collects the failed records of the current batch.
//!
//! Invariant: a record is reported once, however often its batch is redelivered.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use client::ConsumerRecord;
use connect_api::sink::{Commits, LogIdentity, SinkContext, SinkRecord, TopicIds};
use connect_api::{Error, FileAccess, Origin, Result, TopicPartition, async_trait};
use protocol::Collect;
use protocol::sync::lock;
use tokio::sync::{mpsc, oneshot};

use crate::task::{ErrorHandler, Failure, Stage};

/// A call of [`SinkContext`] that needs the consumer.
pub(super) enum CommitRequest {
    Store(Commits, oneshot::Sender<Result<()>>),
    Fetch(BTreeSet<TopicPartition>, oneshot::Sender<Result<Commits>>),
    TopicIds(Vec<TopicPartition>, oneshot::Sender<Result<TopicIds>>),
}

pub(super) struct Services {
    pub(super) errors: ErrorHandler,
    commits: mpsc::UnboundedSender<CommitRequest>,
    is_commit_requested: AtomicBool,
    skipped: Mutex<BTreeSet<Location>>,
    /// The logs of the current batch, by the first record that has each.
    logs: Mutex<BTreeMap<Location, LogIdentity>>,
    /// The failures that have no dead letter yet.
    failures: Mutex<BTreeMap<Location, Failure>>,
    /// The first report that was not tolerated.
    fatal_report: OnceLock<Error>,
}

/// The topic, partition and offset of a record.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Location {
    topic: Arc<str>,
    partition: i32,
    offset: i64,
}

impl Services {
    pub(super) fn new(errors: ErrorHandler, commits: mpsc::UnboundedSender<CommitRequest>) -> Self {
        let (is_commit_requested, skipped, logs, failures, fatal_report) = Default::default();
        Self { errors, commits, is_commit_requested, skipped, logs, failures, fatal_report }
    }

    pub(super) fn begin_batch(&self, logs: BTreeMap<Location, LogIdentity>) {
        lock(&self.skipped).clear();
        *lock(&self.logs) = logs;
    }

    /// Fails unless the record is skipped. As in Kafka, it gets a dead letter in both cases.
    pub(super) fn reject(&self, location: Location, failure: Failure) -> Result<()> {
        if lock(&self.skipped).contains(&location) {
            return Ok(());
        }
        let skipped = self.errors.handle(&failure, &location.to_string(), None);
        lock(&self.failures).insert(location.clone(), failure);
        skipped.map_err(|error| match self.errors.has_dead_letter_topic() {
            true => ErrorHandler::without_restart(error, "the dead letter"),
            false => error,
        })?;
        lock(&self.skipped).insert(location);
        Ok(())
    }

    /// Fails after a report that was not tolerated, even if the task has ignored that error.
    pub(super) fn check_reports(&self) -> Result<()> {
        self.fatal_report.get().cloned().map_or(Ok(()), Err)
    }

    pub(super) fn take_failures(&self) -> BTreeMap<Location, Failure> {
        std::mem::take(&mut lock(&self.failures))
    }

    pub(super) fn take_commit_request(&self) -> bool {
        self.is_commit_requested.swap(false, Ordering::Relaxed)
    }

    async fn call<T>(
        &self,
        request: impl FnOnce(oneshot::Sender<Result<T>>) -> CommitRequest,
    ) -> Result<T> {
        let (sender, result) = oneshot::channel();
        let _ = self.commits.send(request(sender));
        result
            .await
            .map_err(|_| Error::retriable("access offsets: the call of the task has ended"))?
    }
}

#[async_trait]
impl SinkContext for Services {
    fn report(&self, record: &SinkRecord, error: Error) -> Result<()> {
        self.reject(record.into(), Stage::PUT.failure(error))
            .inspect_err(|error| _ = self.fatal_report.set(error.clone()))
    }

    fn log_identity(&self, record: &SinkRecord) -> LogIdentity {
        let location = Location::from(record);
        let partition = Location { offset: 0, ..location.clone() }..=location;
        lock(&self.logs).range(partition).next_back().map(|(_, log)| *log).unwrap_or_default()
    }

    fn file_access(&self) -> FileAccess {
        self.errors.context.worker_config().file_access()
    }

    fn request_commit(&self) {
        self.is_commit_requested.store(true, Ordering::Relaxed);
    }

    async fn commit_with_metadata(&self, commits: Commits) -> Result<()> {
        self.check_reports()?;
        self.call(|result| CommitRequest::Store(commits, result)).await
    }

    async fn committed(&self, partitions: &[TopicPartition]) -> Result<Commits> {
        let partitions = partitions.iter().cloned().collect_set();
        self.call(|result| CommitRequest::Fetch(partitions, result)).await
    }

    async fn topic_ids(&self, partitions: &[TopicPartition]) -> Result<TopicIds> {
        self.call(|result| CommitRequest::TopicIds(partitions.to_vec(), result)).await
    }
}

impl From<&ConsumerRecord> for Location {
    fn from(record: &ConsumerRecord) -> Self {
        Self {
            topic: Arc::clone(&record.topic),
            partition: record.partition,
            offset: record.offset,
        }
    }
}

impl From<&SinkRecord> for Location {
    fn from(record: &SinkRecord) -> Self {
        let Origin { topic, partition, offset, .. } = record.origin.clone();
        Self { topic, partition, offset }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { topic, partition, offset } = self;
        write!(formatter, "the record at topic '{topic}', partition {partition}, offset {offset}")
    }
}
