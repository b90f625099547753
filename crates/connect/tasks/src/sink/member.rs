//! The Kafka side of a sink task: its consumer, the current batch, dead letters and commits.
//!
//! Invariants:
//! - There is one batch at most, and no record is fetched until it is delivered.
//! - The consumer is polled during every call of the task, so it stays in its group.
//! - An offset is committed only after the dead letters before it are stored.
//! - Neither the worker nor the task commits an offset of a log that the consumer has left.
//! - A commit is stamped with its topic id, because older brokers commit by topic name. An offset
//!   whose stamp names a former topic is neither resumed nor passed to the task.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use client::consumer::TopicStamp;
use client::{Cluster, Consumer, ConsumerRecord, ErrorCode, OffsetAndMetadata, Uuid};
use connect_api::sink::{Commits, LogIdentity};
use connect_api::{Error, ErrorKind, Result, TopicPartition};
use protocol::Collect;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use super::commit_metadata::{add_stamp, omit_longest_stamps, take_stamp};
use super::dead_letters::DeadLetters;
use super::ledger::{Ledger, Position};
use super::services::{CommitRequest, Services};
use crate::kafka::{RETRY_BACKOFF, kafka_error, topic_ids};
use crate::metrics::Measure;
use crate::task::{Backoff, ErrorHandler, TaskContext};

/// A call that returns within this time does not need to pause the partitions.
const SLOW_CALL: Duration = Duration::from_millis(100);

/// Committed offsets with the task's own metadata, and the topic ids of their valid stamps.
type Stamped = BTreeMap<TopicPartition, (OffsetAndMetadata, Option<Uuid>)>;

pub(super) struct Member {
    pub(super) consumer: Consumer,
    pub(super) services: Arc<Services>,
    pub(super) ledger: Ledger,
    /// The consumed records that are not delivered yet.
    pub(super) batch: Vec<ConsumerRecord>,
    /// The state of all partitions; `None` after a change of the assignment.
    pub(super) is_paused: Option<bool>,
    /// The stamped offsets at which partitions were resumed.
    resumed: BTreeMap<TopicPartition, Position>,
    has_warned_of_stamps: bool,
    cluster: Cluster,
    context: Arc<TaskContext>,
    dead_letters: Option<DeadLetters>,
    commit_requests: mpsc::UnboundedReceiver<CommitRequest>,
}

impl Member {
    pub(super) async fn new(
        context: &Arc<TaskContext>,
        cluster: Cluster,
        consumer: Consumer,
    ) -> Result<Self> {
        let (commits, commit_requests) = mpsc::unbounded_channel();
        Ok(Self {
            consumer,
            services: Arc::new(Services::new(ErrorHandler::new(context), commits)),
            ledger: Ledger::default(),
            batch: Vec::new(),
            is_paused: None,
            resumed: BTreeMap::new(),
            has_warned_of_stamps: false,
            cluster,
            context: Arc::clone(context),
            dead_letters: DeadLetters::open(context).await?,
            commit_requests,
        })
    }

    /// Awaits a call of the task, and meanwhile polls the consumer and serves commit requests.
    pub(super) async fn attend<T>(&mut self, call: impl Future<Output = T>) -> T {
        tokio::select! {
            biased;
            output = call => output,
            never = self.serve() => match never {},
        }
    }

    pub(super) fn set_paused(&mut self, is_paused: bool) {
        if self.is_paused.replace(is_paused) != Some(is_paused) {
            let all = self.consumer.assignment();
            let set =
                if is_paused { self.consumer.pause(&all) } else { self.consumer.resume(&all) };
            set.expect("the partitions are assigned");
        }
    }

    pub(super) fn seek(&mut self, partition: &TopicPartition, to: Position) -> Result<()> {
        let next = OffsetAndMetadata { leader_epoch: to.log.leader_epoch, ..to.offset.into() };
        let sought = self.consumer.seek_validated(partition, &next, to.log.topic_id);
        sought.map_err(kafka_error(format!("resume {partition} at offset {}", to.offset)))
    }

    /// Moves newly assigned partitions to their stamped offsets. The consumer resets those of a
    /// former topic before it fetches.
    pub(super) async fn resume(&mut self, partitions: &[TopicPartition]) -> Result<()> {
        let partitions = partitions.iter().cloned().collect_set();
        let mut backoff = Backoff::default();
        let stamped = loop {
            match self.fetch_offsets(&partitions).await {
                Err(error) if error.kind == ErrorKind::Retriable => {
                    let delay = backoff.after(&self.context, "the assignment", &error);
                    self.attend(sleep(delay)).await;
                }
                result => break result?,
            }
        };
        self.resumed.retain(|partition, _| self.ledger.is_open(partition));
        for (partition, (next, topic_id)) in stamped {
            if topic_id.is_some() {
                let log = LogIdentity::new(topic_id, next.leader_epoch);
                let position = Position { offset: next.offset, log };
                self.seek(&partition, position)?;
                self.resumed.insert(partition, position);
            }
        }
        Ok(())
    }

    /// Notes the consumer's positions, which any poll may have reset. Without a commit of the first
    /// position, `auto.offset.reset=latest` would skip records at the next start.
    pub(super) fn note_positions(&mut self) {
        let positions = self.consumer.positions();
        for partition in self.consumer.assignment() {
            let topic_id = self.consumer.topic_id(&partition);
            let next = positions.get(&partition).map(|it| Position {
                offset: it.offset,
                log: LogIdentity::new(topic_id, it.leader_epoch),
            });
            // Until a fetch has succeeded, the stamp may name a former topic.
            if next.is_some_and(|it| self.resumed.get(&partition) == Some(&it))
                && self.consumer.lag(&partition).is_none()
            {
                continue;
            }
            self.ledger.note_position(&partition, next);
            if let Some(Position { offset, log }) = next {
                self.ledger.note_epoch(&partition, offset..=offset, log.leader_epoch);
            }
        }
    }

    /// Fails if the task has reported a record of an earlier batch, whose bytes are gone.
    pub(super) fn queue_dead_letters(&mut self) -> Result<()> {
        let failures = self.services.take_failures();
        self.dead_letters.as_mut().map_or(Ok(()), |letters| letters.add(&self.batch, failures))
    }

    pub(super) async fn store_dead_letters(&mut self) -> Result<()> {
        self.queue_dead_letters()?;
        let Some(dead_letters) = &mut self.dead_letters else { return Ok(()) };
        dead_letters.flush().await
    }

    /// Commits offsets at the request of the task, during one of its calls.
    pub(super) async fn commit_for_task(&mut self, offsets: Commits) -> Result<()> {
        self.store_dead_letters().await?;
        self.note_positions();
        self.commit(offsets).await
    }

    /// Commits offsets whose dead letters are stored, as those of delivered batches are. The
    /// positions must have been noted since the last poll. A failed request is a retriable error.
    pub(super) async fn commit(&mut self, mut offsets: Commits) -> Result<()> {
        self.queue_dead_letters()?;
        if offsets.is_empty() {
            return Ok(());
        }
        if let Some(partition) = offsets.keys().find(|it| !self.ledger.is_open(it)) {
            return Err(Error::retriable(format!("{partition} is not assigned to this task")));
        }
        if let Some(partition) = offsets.keys().find(|it| self.ledger.is_in_doubt(it)) {
            return Err(Error::retriable(format!("the position of {partition} was reset")));
        }
        for (partition, next) in &mut offsets {
            next.leader_epoch =
                next.leader_epoch.or(self.ledger.epoch_before(partition, next.offset));
        }
        let limit = self.context.worker_config().duration("offset.flush.timeout.ms");
        let start = Instant::now();
        let result = timeout(limit, self.commit_stamped(&offsets)).await;
        let metrics = self.context.metrics();
        metrics.record_commit(start, result == Ok(Ok(())));
        metrics.count(Measure::CommitSkip, result.is_err().into());
        let result = result.map_err(|_| Error::retriable("offset.flush.timeout.ms has elapsed"))?;
        result.map_err(|error| Error::retriable(error.message()))?;
        self.ledger
            .set_committed(&offsets.into_iter().map(|(key, it)| (key, it.offset)).collect_map());
        metrics.count(Measure::Active, self.ledger.uncommitted_count());
        Ok(())
    }

    /// Omits the stamps of the longest metadata for as long as the broker finds it too large.
    async fn commit_stamped(&mut self, offsets: &Commits) -> client::Result<()> {
        let (metadata, mut stamped) = (self.cluster.metadata(), offsets.clone());
        for (partition, next) in &mut stamped {
            if let Some(topic_id) = self.consumer.topic_id(partition) {
                add_stamp(metadata.cluster_id().unwrap_or(""), partition, next, topic_id);
            }
        }
        loop {
            let result = self.consumer.commit(&stamped).await;
            let code = result.as_ref().err().and_then(client::Error::code);
            if code != Some(ErrorCode::OFFSET_METADATA_TOO_LARGE)
                || !omit_longest_stamps(&mut stamped, offsets)
            {
                return result;
            }
            if !std::mem::replace(&mut self.has_warned_of_stamps, true) {
                let reason = "offset.metadata.max.bytes leaves no room for the topic id, so an \
                              offset of a deleted topic may be applied to its successor";
                self.context.warn("commit offsets", &reason);
            }
        }
    }

    async fn fetch_offsets(&mut self, partitions: &BTreeSet<TopicPartition>) -> Result<Stamped> {
        let committed = self.consumer.committed(partitions).await;
        let committed = committed.map_err(kafka_error("fetch offsets"))?;
        let mut metadata = self.cluster.metadata();
        if metadata.cluster_id().is_none() {
            metadata = self.cluster.refresh(&[]).await.map_err(kafka_error("fetch metadata"))?;
        }
        let stamped = committed.into_iter().map(|(partition, mut next)| {
            let topic_id = take_stamp(metadata.cluster_id().unwrap_or(""), &partition, &mut next);
            (partition, (next, topic_id))
        });
        Ok(stamped.collect_map())
    }

    /// The committed offsets, except those of former topics. An unconfirmed topic id is a
    /// retriable error.
    async fn committed(&mut self, partitions: &BTreeSet<TopicPartition>) -> Result<Commits> {
        let mut stamped = self.fetch_offsets(partitions).await?;
        let expected: Vec<(&str, Uuid)> = stamped
            .iter()
            .filter_map(|(partition, (_, id))| id.map(|id| (partition.topic.as_str(), id)))
            .collect();
        let refreshed = self.cluster.refresh_confirmed(&expected).await;
        let metadata = refreshed.map_err(kafka_error("fetch metadata"))?;
        metadata.check_confirmed().map_err(kafka_error("fetch offsets"))?;
        stamped.retain(|partition, (_, topic_id)| {
            !TopicStamp::is_former(*topic_id, metadata.topic(&partition.topic).map(|it| it.id))
        });
        Ok(stamped.into_iter().map(|(partition, (next, _))| (partition, next)).collect_map())
    }

    /// Leaves the group.
    pub(super) async fn close(self) {
        drop(self.commit_requests);
        if let Err(error) = self.consumer.close().await {
            self.context.warn("leave group", &error);
        }
    }

    async fn serve(&mut self) -> Infallible {
        loop {
            let mut request = timeout(SLOW_CALL, self.commit_requests.recv()).await.ok().flatten();
            if request.is_none() {
                self.set_paused(true);
                // New partitions return nothing either, until the task has opened them.
                tokio::select! {
                    received = self.commit_requests.recv() => request = received,
                    polled = self.consumer.recv() => {
                        self.context.warn("consume", &polled.expect_err("all is paused"));
                        sleep(RETRY_BACKOFF).await;
                    }
                }
            }
            match request {
                Some(CommitRequest::Store(offsets, result)) => {
                    let _ = result.send(self.commit_for_task(offsets).await);
                }
                Some(CommitRequest::Fetch(partitions, result)) => {
                    let _ = result.send(self.committed(&partitions).await);
                }
                Some(CommitRequest::TopicIds(partitions, result)) => {
                    let ids = topic_ids(&self.cluster, &partitions).await;
                    let _ = result.send(ids.map_err(kafka_error("fetch topic ids")));
                }
                None => {}
            }
        }
    }
}

/// The first and the last record of each run of one partition and leader epoch.
pub(super) fn runs(batch: &[ConsumerRecord]) -> impl Iterator<Item = [&ConsumerRecord; 2]> {
    let runs = batch.chunk_by(|left, right| {
        (left.partition, left.leader_epoch, &left.topic)
            == (right.partition, right.leader_epoch, &right.topic)
    });
    runs.map(|run| [&run[0], &run[run.len() - 1]])
}
