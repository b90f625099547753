//! The state that a producer's callers share with its sender task, and the path of a record into
//! its batch.
//!
//! For a known topic and a buffer with space, a record costs one lock and one copy. It allocates
//! nothing unless it has headers or a callback, and wakes the sender only if a batch becomes due.
//!
//! Invariant: callbacks and listeners are called without the lock.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Poll;
use std::time::Duration;

use protocol::records::{Header, NewRecord};
use protocol::sync::lock;
use tokio::sync::Notify;
use tokio::task::coop::consume_budget;
use tokio::time::{Instant, sleep, timeout_at};

use super::batches::{Completed, Entry};
use super::buffer::{Buffer, Reservation};
use super::compression::CompressionRatio;
use super::delivery::{Completion, Failures, Slot};
use super::metrics::{ProducerMetrics, TopicMetrics};
use super::partitioner::Partitioner;
use super::pipeline::Pipeline;
use super::settings::{self, Settings};
use crate::cluster::{Metadata, Topic};
use crate::{Cluster, Error, ErrorKind, Record, Result, topics};

pub(super) struct Shared {
    pub(super) cluster: Cluster,
    pub(super) settings: Settings,
    pub(super) buffer: Buffer,
    /// Wakes the sender.
    pub(super) wake: Notify,
    /// Wakes the callers that wait for the pipeline.
    pub(super) changed: Notify,
    /// Held by the transactional call that is waiting.
    pub(super) transactional_call: tokio::sync::Mutex<()>,
    state: Mutex<State>,
}

pub(super) struct State {
    pub(super) pipeline: Pipeline,
    pub(super) topics: BTreeMap<Arc<str>, TopicState>,
    pub(super) counts: Counts,
    pub(super) failures: Failures,
    /// Whether the application has discarded the incomplete records, so their loss is expected.
    pub(super) is_discarding: bool,
    pub(super) on_warning: Arc<dyn Fn(&str) + Send + Sync>,
}

/// Everything that a record needs to know about its topic, behind one lookup.
pub(super) struct TopicState {
    /// None if the topic is no longer in the cluster's metadata.
    metadata: Option<Arc<Topic>>,
    /// Whether the metadata has missed its periodic refresh, because no record was sent.
    pub(super) is_idle: bool,
    partitioner: Partitioner,
    pub(super) ratio: CompressionRatio,
    /// The records and bytes that were sent.
    pub(super) record_count: u64,
    pub(super) bytes: u64,
}

/// The batches that were sent.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Counts {
    pub(super) batch_count: u64,
    pub(super) batch_bytes: u64,
    pub(super) uncompressed_bytes: u64,
    pub(super) failed_record_count: u64,
}

impl Shared {
    pub(super) fn new(cluster: &Cluster, settings: Settings) -> Self {
        let state = State {
            pipeline: Pipeline::new(settings.rules.clone(), Instant::now()),
            topics: BTreeMap::new(),
            counts: Counts::default(),
            failures: Failures::default(),
            is_discarding: false,
            on_warning: Arc::new(|warning| tracing::warn!("{warning}")),
        };
        Self {
            cluster: cluster.clone(),
            buffer: Buffer::new(settings.buffer_bytes),
            settings,
            wake: Notify::new(),
            changed: Notify::new(),
            transactional_call: tokio::sync::Mutex::new(()),
            state: Mutex::new(state),
        }
    }

    /// Queues a record. `on_queued` runs under the lock, so before the record can complete.
    pub(super) async fn send<T>(
        &self,
        record: &Record,
        on_queued: impl FnOnce(&Arc<Completion>, Slot) -> T,
    ) -> Result<T> {
        // A loop of sends must let the sender run on the same thread.
        consume_budget().await;
        let timestamp_ms = record.timestamp.unwrap_or_else(|| self.cluster.wall_ms());
        let bytes = settings::record_bytes(record);
        // The transaction that was open at first, and the end of `max.block.ms`.
        let mut blocked = None;
        let mut reservation = self.buffer.try_reserve(bytes);
        loop {
            let number = {
                let mut state = self.lock();
                let number = state.pipeline.check_send()?;
                if blocked.is_some_and(|(first, _)| first != number) {
                    let message = "Cannot send a record: its transaction has ended.";
                    return Err(Error::new(ErrorKind::IllegalState, message));
                }
                let checked = self.check(record, bytes);
                checked.map_err(|error| state.pipeline.reject(number, error))?;
                if reservation.is_some()
                    && let Some((partition, expected_bytes)) = state.place(record, bytes)
                {
                    let headers = headers(record);
                    let entry = Entry {
                        topic: &record.topic,
                        partition,
                        record: new_record(record, timestamp_ms, &headers),
                        bytes: expected_bytes,
                        buffer_bytes: bytes,
                    };
                    let appended = match state.pipeline.append(&entry, Instant::now) {
                        Ok(appended) => appended,
                        Err(error) => return Err(state.pipeline.reject(number, error)),
                    };
                    // The batch releases the space when it completes.
                    reservation.into_iter().for_each(Reservation::forget);
                    let is_due_earlier = appended.is_due_earlier;
                    let queued = on_queued(appended.completion, appended.slot);
                    drop(state);
                    if is_due_earlier {
                        self.wake.notify_one();
                    }
                    return Ok(queued);
                }
                number
            };
            drop(reservation);
            let (_, deadline) = *blocked.get_or_insert_with(|| (number, self.block_deadline()));
            // Boxed to keep the future of the usual path small.
            let waited = Box::pin(self.wait_for_topic_and_space(record, bytes, deadline)).await;
            reservation = Some(waited.map_err(|error| self.lock().pipeline.reject(number, error))?);
        }
    }

    /// Waits for the metadata of a topic for at most `max.block.ms`.
    pub(super) async fn partition_count(&self, topic: &str) -> Result<i32> {
        if self.lock().topics.get(topic).is_some_and(|it| it.is_idle) {
            self.refresh_idle(topic).await;
        }
        let topic = topics::wait_for(&self.cluster, topic, self.settings.block_max).await?;
        Ok(partition_count(&topic))
    }

    /// The topic may have more partitions by now. After `max.block.ms` the old count applies.
    async fn refresh_idle(&self, topic: &str) {
        let refresh = async {
            while self.cluster.refresh(&[topic]).await.is_err_and(|error| error.is_retriable()) {
                sleep(self.settings.rules.backoff.range.initial).await;
            }
        };
        let _ = timeout_at(self.block_deadline(), refresh).await;
        let mut state = self.lock();
        state.update_topics(&self.cluster.metadata());
        state.topics.get_mut(topic).into_iter().for_each(|it| it.is_idle = false);
    }

    /// Calls `poll` now and after each change, until it is ready.
    pub(super) async fn wait_until<T>(&self, mut poll: impl FnMut(&mut Pipeline) -> Poll<T>) -> T {
        loop {
            let changed = self.changed.notified();
            let polled = poll(&mut self.lock().pipeline);
            if let Poll::Ready(value) = polled {
                return value;
            }
            changed.await;
        }
    }

    /// Makes all records due. Returns the argument for `Batches::is_flushed`.
    pub(super) fn begin_flush(&self) -> u64 {
        let flush = self.lock().pipeline.batches.flush();
        self.wake.notify_one();
        flush
    }

    /// Reports completed batches and releases their buffer space.
    pub(super) fn report(&self, completed: &[Completed]) {
        if completed.is_empty() {
            return;
        }
        self.buffer.release(completed.iter().map(|batch| batch.buffer_bytes).sum());
        self.note_failures(completed);
        completed.iter().for_each(Completed::report);
        let mut state = self.lock();
        if completed.iter().any(|batch| batch.result.is_err()) {
            state.failures.extend(completed.iter().filter_map(Completed::failure));
        }
        completed.iter().for_each(|batch| state.pipeline.batches.forget(batch));
    }

    /// The application may have dropped the futures of the records. It learns of a failure in a
    /// transaction at the commit.
    fn note_failures(&self, completed: &[Completed]) {
        let failures = || completed.iter().filter_map(Completed::failure);
        let Some(error) = failures().next().map(|failure| failure.error) else { return };
        let count: usize = failures().map(|failure| failure.records.len()).sum();
        self.lock().counts.failed_record_count += count as u64;
        if self.settings.transactional_id.is_none() && !self.lock().is_discarding {
            tracing::warn!("Failed to send {count} record(s): {error}");
        }
    }

    /// Fails all incomplete records and all further calls.
    pub(super) fn close(&self) {
        let completed = self.lock().pipeline.close();
        self.report(&completed);
        self.changed.notify_waiters();
    }

    pub(super) fn warn(&self, warning: &str) {
        let listener = Arc::clone(&self.lock().on_warning);
        listener(warning);
    }

    pub(super) fn metrics(&self) -> ProducerMetrics {
        let state = self.lock();
        let topics = state.topics.iter().filter(|(_, state)| state.record_count > 0);
        let topics = topics.map(|(topic, state)| TopicMetrics {
            topic: topic.to_string(),
            record_count: state.record_count,
            bytes: state.bytes,
        });
        ProducerMetrics {
            topics: topics.collect(),
            batch_count: state.counts.batch_count,
            batch_bytes: state.counts.batch_bytes,
            plain_bytes: state.counts.uncompressed_bytes,
            failed_record_count: state.counts.failed_record_count,
            connections: self.cluster.connection_metrics(),
        }
    }

    /// The end of `max.block.ms` for a call that begins now.
    pub(super) fn block_deadline(&self) -> Instant {
        Instant::now() + self.settings.block_max
    }

    /// No user code runs under the lock, so poisoning is ignored.
    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    fn check(&self, record: &Record, bytes: usize) -> Result<()> {
        if let Some(partition @ ..0) = record.partition {
            let message = format!(
                "Invalid partition: {partition}. Partition number should always be non-negative or \
                 null."
            );
            return Err(Error::new(ErrorKind::InvalidArgument, message));
        }
        let Settings { rules, buffer_bytes, .. } = &self.settings;
        settings::check_size(bytes, rules.request_bytes_max, *buffer_bytes)
    }

    async fn wait_for_topic_and_space(
        &self,
        record: &Record,
        bytes: usize,
        deadline: Instant,
    ) -> Result<Reservation<'_>> {
        self.wait_for_partition(record, deadline).await?;
        self.add_topic(&record.topic);
        let reservation = self.buffer.reserve(bytes, deadline, &self.wake).await;
        reservation.ok_or_else(|| {
            let message = format!(
                "Failed to allocate {bytes} bytes within the configured max blocking time {} ms. \
                 Total memory: {} bytes. Available memory: {} bytes.",
                self.settings.block_max.as_millis(),
                self.settings.buffer_bytes,
                self.buffer.free_bytes()
            );
            Error::new(ErrorKind::Timeout, message)
        })
    }

    /// Waits until the record's topic exists, and has the partition that the record names.
    async fn wait_for_partition(&self, record: &Record, deadline: Instant) -> Result<()> {
        let (topic, partition) = (&*record.topic, record.partition.unwrap_or(0));
        let mut backoff = Duration::ZERO;
        loop {
            let count = self.partition_count(topic).await?;
            if partition < count {
                return Ok(());
            }
            let refresh = async {
                sleep(backoff).await;
                self.cluster.refresh(&[topic]).await
            };
            if timeout_at(deadline, refresh).await.is_err() || deadline <= Instant::now() {
                let message = format!(
                    "Partition {partition} of topic {topic} with partition count {count} is not \
                     present in metadata after {} ms.",
                    self.settings.block_max.as_millis()
                );
                return Err(Error::new(ErrorKind::Timeout, message));
            }
            backoff = self.settings.rules.backoff.range.initial;
        }
    }

    fn add_topic(&self, topic: &Arc<str>) {
        let Settings { strategy, is_adaptive, .. } = self.settings;
        let topics = &mut self.lock().topics;
        let state = topics.entry(Arc::clone(topic)).or_insert_with(|| TopicState {
            metadata: None,
            is_idle: false,
            partitioner: Partitioner::new(strategy, is_adaptive, self.cluster.random()),
            ratio: CompressionRatio::default(),
            record_count: 0,
            bytes: 0,
        });
        state.metadata = self.cluster.metadata().topic(topic).cloned();
    }
}

impl State {
    pub(super) fn update_topics(&mut self, metadata: &Metadata) {
        for (name, topic) in &mut self.topics {
            topic.metadata = metadata.topic(name).cloned();
        }
    }

    /// The partition of a record and its expected size on the wire; none if metadata is missing.
    fn place(&mut self, record: &Record, bytes: usize) -> Option<(i32, usize)> {
        let TopicState { metadata, partitioner, ratio, .. } =
            self.topics.get_mut(&record.topic).filter(|it| !it.is_idle)?;
        let topic = metadata.as_ref()?;
        let count =
            Some(partition_count(topic)).filter(|it| *it > record.partition.unwrap_or(0))?;
        let bytes = ratio.compressed_bytes(bytes);
        let partition = record.partition.unwrap_or_else(|| {
            partitioner.choose(record.key.as_deref(), bytes, count, |index| {
                topic.partition(index)?.leader?;
                Some(self.pipeline.batches.waiting_count(&record.topic, index))
            })
        });
        Some((partition, bytes))
    }
}

fn partition_count(topic: &Topic) -> i32 {
    i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX)
}

fn headers(record: &Record) -> Vec<Header<'_>> {
    let headers = record.headers.iter();
    headers.map(|it| Header { key: it.key.as_bytes(), value: it.value.as_deref() }).collect()
}

fn new_record<'a>(
    record: &'a Record,
    timestamp_ms: i64,
    headers: &'a [Header<'a>],
) -> NewRecord<'a> {
    NewRecord { timestamp_ms, key: record.key.as_deref(), value: record.value.as_deref(), headers }
}
