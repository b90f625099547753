//! Runs a sink task: consumes and converts records, delivers them and commits their offsets.
//!
//! Invariants:
//! - The task's methods are called one at a time, so a rebalance waits for a running `put`.
//! - A record that fails the task is the first one that is neither delivered nor committed, so a
//!   restart repeats nothing before it.
//! - A task never holds records of two logs of a partition: after a truncation, or if the topic was
//!   recreated, the partition is closed and opened again.

mod commit_metadata;
mod dead_letters;
mod ledger;
mod member;
mod services;
mod subscription;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use client::{Consumer, ConsumerRecord};
use connect_api::drops;
use connect_api::sink::{LogIdentity, SinkConnector, SinkRecord, SinkTask, without_metadata};
use connect_api::{Error, ErrorKind, Result, TopicPartition};
use connect_core::TargetState;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};

use crate::control::CLEANUP_TIMEOUT;
use crate::kafka::{RETRY_BACKOFF, connect, kafka_error};
use crate::metrics::Measure;
use crate::task::{Backoff, Pipeline, Progress, Retries, TaskContext};
use ledger::Position;
use member::{Member, runs};
use subscription::{Change, ChangeKind};

/// The interval of empty calls to `put`.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);

struct Sink {
    context: Arc<TaskContext>,
    task: Box<dyn SinkTask>,
    member: Member,
    changes: mpsc::UnboundedReceiver<Change>,
    pipeline: Pipeline,
    progress: Progress,
    /// The member's batch after conversion and transforms.
    records: Vec<SinkRecord>,
    /// Fails the task once the records before the invalid one are delivered. It outlives a
    /// revocation, because the consumer has passed the rest of the batch in the other partitions.
    invalid_record: Option<Error>,
    /// False after a failure that leaves the task's offsets or the assignment in doubt.
    may_commit: bool,
    /// True from a failure of `pre_commit` until `reopen`. Nothing is committed meanwhile.
    must_rewind: bool,
    /// The consumer's offset resets that were counted.
    reset_count: u64,
    backoff: Backoff,
    put_at: Instant,
    commit_at: Instant,
}

/// Runs the task until it is stopped or fails.
pub(crate) async fn run(context: &Arc<TaskContext>, connector: &dyn SinkConnector) -> Result<()> {
    let (control, grace) = (&context.control, context.graceful_timeout());
    let started = control.until_stopped(Duration::ZERO, Sink::start(context, connector)).await;
    let Some(mut sink) = started.transpose()? else { return Ok(()) };
    let result = control.until_stopped(grace, sink.run()).await;
    let partitions = sink.member.ledger.partitions();
    if result.is_some() && sink.may_commit && !partitions.is_empty() {
        let revoked = control.until_stopped(grace, timeout(grace, sink.revoke(&partitions))).await;
        if let Some(Ok(Err(error))) = revoked {
            context.warn("close partitions", &error);
        }
    }
    drop(sink.changes);
    let _ = timeout(CLEANUP_TIMEOUT, async { tokio::join!(sink.member.close(), sink.task.stop()) })
        .await;
    result.unwrap_or(Ok(()))
}

impl Sink {
    async fn start(context: &Arc<TaskContext>, connector: &dyn SinkConnector) -> Result<Self> {
        let mut pipeline = Pipeline::new(context)?;
        let mut properties =
            context.connector.consumer_properties(&format!("connector-consumer-{}", context.id));
        if let Some(count) = connector.poll_records_max(&context.task_config.config)
            && properties.get("max.poll.records").is_none()
        {
            properties.set("max.poll.records", count.to_string());
        }
        let cluster = connect(&properties)?;
        let consumer = Consumer::new(&cluster, &properties);
        let consumer = consumer.map_err(kafka_error("create consumer"))?;
        let mut member = Member::new(context, cluster, consumer).await?;
        context.connector.warn_of_unused("consumer", &properties);
        let task =
            connector.start_task(&context.task_config.config, member.services.clone()).await?;
        pipeline.keeps_truncations = task.applies_truncations();
        Ok(Self {
            context: Arc::clone(context),
            task,
            changes: subscription::subscribe(context, &mut member.consumer)?,
            member,
            pipeline,
            progress: Progress::new(Arc::clone(context)),
            records: Vec::new(),
            invalid_record: None,
            may_commit: true,
            must_rewind: false,
            reset_count: 0,
            backoff: Backoff::default(),
            put_at: Instant::now() + IDLE_INTERVAL,
            commit_at: Instant::now() + context.commit_interval(),
        })
    }

    async fn run(&mut self) -> Result<()> {
        let mut reached = TargetState::Started;
        while let Some(state) = self.context.control.target_state() {
            // A paused task commits at once, also if it was busy when the state changed.
            if std::mem::replace(&mut reached, state) != state {
                self.commit_at = Instant::now();
            }
            self.progress.reach(state);
            if self.must_reopen() {
                self.reopen().await.inspect_err(|_| self.may_commit = false)?;
            }
            let is_paused = state != TargetState::Started;
            self.member.set_paused(
                is_paused || !self.member.batch.is_empty() || self.invalid_record.is_some(),
            );
            let wake_at = if is_paused { self.commit_at } else { self.commit_at.min(self.put_at) };
            tokio::select! {
                biased;
                () = self.context.control.changed_from(state) => continue,
                Some(change) = self.changes.recv() => {
                    self.rebalance(&change).await.inspect_err(|_| self.may_commit = false)?;
                }
                polled = self.member.consumer.poll(wake_at - Instant::now()) => match polled {
                    Ok(batch) if batch.is_empty() => {}
                    Ok(batch) => self.convert(batch).await?,
                    Err(error) if error.is_retriable() => {
                        self.context.warn("consume", &error);
                        sleep(RETRY_BACKOFF).await;
                    }
                    Err(error) => return Err(consume_error(&self.context.id.connector, error)),
                },
            }
            if !is_paused && Instant::now() >= self.put_at && !self.must_reopen() {
                self.put().await?;
            }
            if self.member.services.take_commit_request() || Instant::now() >= self.commit_at {
                self.commit().await.inspect_err(|_| self.may_commit = false)?;
            }
            // Lets heartbeats and fetches run even if the task never waits.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// The consumer logs them.
    fn count_offset_resets(&mut self) {
        let total = self.member.consumer.metrics().fetches.reset_count;
        if total > self.reset_count {
            drops::count("offset-reset", total - std::mem::replace(&mut self.reset_count, total));
        }
    }

    async fn convert(&mut self, mut batch: Vec<ConsumerRecord>) -> Result<()> {
        let (services, parts) = (Arc::clone(&self.member.services), self.task.inspects());
        self.put_at = Instant::now();
        self.context.metrics().count(Measure::Read, batch.len());
        let mut logs = BTreeMap::new();
        for [first, last] in runs(&batch) {
            let (partition, leader_epoch) = (first.topic_partition(), first.leader_epoch);
            self.progress.use_topic(&first.topic, self.put_at);
            let topic_id = self.member.consumer.topic_id(&partition);
            let (ledger, log) = (&mut self.member.ledger, LogIdentity::new(topic_id, leader_epoch));
            ledger.note_position(&partition, Some(Position { offset: first.offset, log }));
            ledger.note_epoch(&partition, first.offset + 1..=last.offset + 1, leader_epoch);
            ledger.set_consumed(&partition, last.offset + 1);
            logs.insert(first.into(), log);
        }
        // These records are consumed again once their partition is reopened.
        let replaced = self.member.ledger.replacements();
        if !replaced.is_empty() {
            batch.retain(|record| !replaced.contains_key(&record.topic_partition()));
        }
        services.begin_batch(logs);
        self.member.batch = batch;
        let (mut index, mut retries) = (0, Retries::default());
        while let Some(raw) = self.member.batch.get(index) {
            match self.pipeline.decode(raw, parts) {
                Ok(record) => self.records.extend(record),
                Err(failure) => {
                    let location = raw.into();
                    let preparing = self.pipeline.prepare(failure, &self.context);
                    let failure = match self.member.attend(preparing).await {
                        Ok(None) => continue,
                        Ok(Some(failure)) => failure,
                        Err(error) => {
                            self.invalid_record = Some(error);
                            break;
                        }
                    };
                    if self
                        .member
                        .attend(services.errors.wait_for_retry(&failure, &mut retries))
                        .await
                    {
                        continue;
                    }
                    if let Err(error) = services.reject(location, failure) {
                        self.invalid_record = Some(error);
                        break;
                    }
                }
            }
            (index, retries) = (index + 1, Retries::default());
        }
        // Before `put`, because a sink may store offsets itself.
        self.member.store_dead_letters().await?;
        self.member.batch.truncate(index);
        Ok(())
    }

    async fn put(&mut self) -> Result<()> {
        let start = Instant::now();
        let result = self.member.attend(self.task.put(&self.records)).await;
        self.member.queue_dead_letters().inspect_err(|_| self.may_commit = false)?;
        self.member.store_dead_letters().await?;
        self.member.services.check_reports()?;
        match result {
            Err(error) if error.kind == ErrorKind::Retriable => {
                self.put_at = Instant::now() + self.backoff.after(&self.context, "put", &error);
                return Ok(());
            }
            result => result?,
        }
        (self.backoff, self.put_at) = (Backoff::default(), Instant::now() + IDLE_INTERVAL);
        let batch = std::mem::take(&mut self.member.batch);
        for [_, last] in runs(&batch) {
            self.member.ledger.set_delivered(&last.topic_partition(), last.next_offset().offset);
        }
        if !batch.is_empty() {
            let metrics = self.context.metrics();
            metrics.record_time(Measure::CallTime, start);
            metrics.count(Measure::Written, self.records.len());
            metrics.count(Measure::Active, self.member.ledger.uncommitted_count());
        }
        self.records.clear();
        self.invalid_record.take().map_or(Ok(()), Err)
    }

    async fn commit(&mut self) -> Result<()> {
        self.count_offset_resets();
        self.member.note_positions();
        if self.must_rewind {
            return Ok(());
        }
        let current = self.member.ledger.current();
        let result = match self.member.attend(self.task.pre_commit(current)).await {
            Ok(proposed) => {
                // The consumer was polled during the call.
                self.member.note_positions();
                let accepted = self.member.ledger.accept(proposed);
                self.member.commit(without_metadata(accepted)).await
            }
            Err(error) => {
                self.must_rewind = true;
                Err(error)
            }
        };
        self.commit_at = Instant::now() + self.context.commit_interval();
        match result {
            Err(error) if error.kind == ErrorKind::Retriable => {
                self.context.warn("commit offsets", &error)
            }
            result => result?,
        }
        Ok(())
    }

    fn must_reopen(&self) -> bool {
        self.must_rewind || !self.member.ledger.replacements().is_empty()
    }

    /// Closes and opens the partitions whose log was replaced, or all after a failed flush. Their
    /// uncommitted records, which the task may discard, are delivered again if they still exist.
    async fn reopen(&mut self) -> Result<()> {
        self.commit().await?;
        let replacements = self.member.ledger.replacements();
        let mut partitions = self.member.ledger.partitions();
        partitions.retain(|it| self.must_rewind || replacements.contains_key(it));
        for partition in &partitions {
            if let Some(position) = self.member.ledger.first_uncommitted(partition) {
                self.member.seek(partition, position)?;
            }
        }
        if !partitions.is_empty() {
            self.close(&partitions).await?;
            self.member.attend(sleep(RETRY_BACKOFF)).await;
            self.open(&partitions).await?;
        }
        // An offset that the task has stored must not skip records of the new log, and neither must
        // the second reset that its former topic id would cause.
        let positions = self.member.consumer.positions();
        for (partition, next) in replacements {
            let ids = self.member.consumer.topic_id(&partition).zip(next.log.topic_id);
            if ids.is_some_and(|(stored, id)| stored != id)
                || positions.get(&partition).is_some_and(|it| it.offset > next.offset)
            {
                self.member.seek(&partition, next)?;
            }
        }
        self.must_rewind = false;
        Ok(())
    }

    async fn rebalance(&mut self, change: &Change) -> Result<()> {
        self.member.is_paused = None;
        match change.kind {
            ChangeKind::Assigned => {
                self.member.resume(&change.partitions).await?;
                self.open(&change.partitions).await?;
            }
            ChangeKind::Revoked => self.revoke(&change.partitions).await?,
            ChangeKind::Lost => self.close(&change.partitions).await?,
        }
        self.context.metrics().count(Measure::Partitions, self.member.ledger.partitions().len());
        Ok(())
    }

    async fn open(&mut self, partitions: &[TopicPartition]) -> Result<()> {
        partitions.iter().for_each(|partition| self.member.ledger.open(partition));
        let mut backoff = Backoff::default();
        let stored = loop {
            match self.member.attend(self.task.open(partitions)).await {
                Err(error) if error.kind == ErrorKind::Retriable => {
                    self.member.attend(sleep(backoff.after(&self.context, "open", &error))).await;
                }
                result => break result?,
            }
        };
        for (partition, offset) in partitions.iter().filter_map(|it| stored.get_key_value(it)) {
            let log = self.task.stored_identity(partition);
            self.member.seek(partition, Position { offset: *offset, log })?;
        }
        Ok(())
    }

    async fn revoke(&mut self, partitions: &[TopicPartition]) -> Result<()> {
        self.commit().await?;
        self.close(partitions).await
    }

    async fn close(&mut self, partitions: &[TopicPartition]) -> Result<()> {
        let ledger = &mut self.member.ledger;
        for partition in partitions {
            if let Some(offsets) = ledger.close(partition) {
                let (first, last) = (offsets.start, offsets.end - 1);
                let loss = format!(
                    "the log was truncated or recreated, and its former offsets {first} to {last} \
                     may not have been written"
                );
                self.context.warn(&format!("close {partition}"), &loss);
                drops::count("record-of-replaced-log", offsets.end.abs_diff(first));
            }
        }
        let is_open = |topic: &str, index| ledger.is_open(&TopicPartition::new(topic, index));
        self.member.batch.retain(|record| is_open(&record.topic, record.partition));
        self.records.retain(|record| is_open(&record.origin.topic, record.origin.partition));
        self.member.attend(self.task.close(partitions)).await
    }
}

/// A position that does not fit its log stays a failure: once the log has grown, a restart would
/// accept the position and skip records.
fn consume_error(connector: &str, error: client::Error) -> Error {
    let is_misfit =
        matches!(error.kind(), client::ErrorKind::IllegalState | client::ErrorKind::NoOffset);
    if !is_misfit || error.partition().is_none() {
        return kafka_error("consume")(error);
    }
    Error::permanent(format!(
        "consume: {error} Run `klamm connectors stop {connector}`, set the partition's offset with \
         `klamm connectors offsets --alter FILE {connector}`, and run `klamm connectors resume \
         {connector}`. If a former leader was only isolated, restart the task instead."
    ))
}
