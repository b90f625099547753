//! A producer: sends records in batches, with Kafka's properties.
//!
//! krafka's producer ignores `retries` and sends a record again until `delivery.timeout.ms` is
//! over, so that it may be written twice. It is used for transactions only.
//!
//! Parts: `batches` decides what is sent when and how often, `partitioner` where to, and `sender`
//! sends it over the connections of `nodes`.
//!
//! Not the job of this module: which records are sent.
//!
//! Invariant: the function that comes with a record is called once, unless the record is refused.

mod batches;
mod buffer;
mod compression;
mod metrics;
mod nodes;
mod partitioner;
mod refusal;
mod sender;
mod settings;
mod transactional;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use krafka::{__private as inner, Kafka, KrafkaError, Record};
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout_at};

use crate::exception::Exception;
use crate::properties::{Properties, PropertyError};
use crate::telemetry::Telemetry;
use crate::topics;
use batches::{Batches, Ended};
use buffer::{Buffer, Room};
use compression::CompressionRatios;
use partitioner::Partitioner;
use settings::Settings;

pub use metrics::{ProducerMetrics, TopicMetrics};
pub use settings::block_max;
pub use transactional::TransactionalProducer;

const TRANSACTIONAL_ID: &str = "transactional.id";

/// A producer. Records that wait when it is dropped are lost; see [`Producer::close`].
pub struct Producer {
    shared: Arc<Shared>,
    sender: JoinHandle<()>,
    telemetry: Option<Telemetry>,
}

/// The position of a record that was written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Written {
    /// Its topic.
    pub topic: String,
    /// Its partition.
    pub partition: i32,
    /// Its offset, or -1 if the node did not say: with `acks=0`, or when only a repetition was
    /// answered.
    pub offset: i64,
}

/// Called with the outcome of a record.
type OnEnd = Box<dyn FnOnce(Result<Written, Exception>) + Send>;

/// Reports a failure after which a batch is sent again.
type Warn = fn(fmt::Arguments<'_>);

/// A record that has not ended, without its content.
struct Pending {
    on_end: OnEnd,
    /// Its share of the buffer.
    _room: Room,
}

struct Shared {
    kafka: Kafka,
    settings: Settings,
    warn: Warn,
    state: Mutex<State>,
    /// Notified when something is due earlier than the sender knows.
    wake: Notify,
    /// Changes when records have ended.
    ended: watch::Sender<()>,
    buffer: Buffer,
}

struct State {
    batches: Batches<Pending>,
    partitioner: Partitioner,
    ratios: CompressionRatios,
    counts: Counts,
}

#[derive(Debug, Clone, Default)]
struct Counts {
    /// Records and their bytes, by topic.
    topics: BTreeMap<String, (u64, u64)>,
    batch_count: u64,
    batch_bytes: u64,
    plain_bytes: u64,
}

impl Producer {
    /// A producer with the properties of Kafka's. It sends on the present runtime, and calls `warn`
    /// for failures after which it tries again.
    ///
    /// # Errors
    /// When a property has a value that it does not take, or asks for transactions, for which there
    /// is [`TransactionalProducer`].
    pub fn new(kafka: &Kafka, properties: &Properties, warn: Warn) -> Result<Self, PropertyError> {
        if properties.get(TRANSACTIONAL_ID).is_some() {
            return Err(PropertyError::Unsupported {
                name: TRANSACTIONAL_ID,
                reason: "records would be written without transactions".to_owned(),
            });
        }
        let settings = Settings::read(properties)?;
        let state = State {
            batches: Batches::new(settings.rules.clone(), Instant::now()),
            partitioner: Partitioner::new(settings.strategy, settings.is_adaptive),
            ratios: CompressionRatios::default(),
            counts: Counts::default(),
        };
        let shared = Arc::new(Shared {
            kafka: kafka.clone(),
            buffer: Buffer::new(settings.buffer_bytes),
            settings,
            warn,
            state: Mutex::new(state),
            wake: Notify::new(),
            ended: watch::Sender::new(()),
        });
        let measured = Arc::clone(&shared);
        let measure = move || measured.metrics().list();
        let telemetry = Telemetry::start(kafka, properties, measure)?;
        let sender = tokio::spawn(sender::run(Arc::clone(&shared)));
        Ok(Self { shared, sender, telemetry })
    }

    /// Queues a record. `on_end` is called when it is written or has failed.
    ///
    /// # Errors
    /// When the record is not queued: it is too large, its topic is not there, or the buffer is
    /// full for longer than `max.block.ms`. `on_end` is not called then.
    pub async fn send(
        &self,
        mut record: Record,
        on_end: impl FnOnce(Result<Written, Exception>) + Send + 'static,
    ) -> Result<(), Exception> {
        let Settings { block_max, buffer_bytes, rules, .. } = &self.shared.settings;
        let deadline = Instant::now() + *block_max;
        topics::check_name(&record.topic)?;
        let count = self.partition_count(&record, deadline).await?;
        let bytes = settings::record_bytes(&record);
        settings::check_size(bytes, rules.request_bytes_max, *buffer_bytes)?;
        let pending =
            Pending { on_end: Box::new(on_end), _room: self.room(bytes, deadline).await? };
        record.timestamp.get_or_insert_with(|| {
            let now = SystemTime::now().duration_since(UNIX_EPOCH);
            i64::try_from(now.unwrap_or_default().as_millis()).unwrap_or(i64::MAX)
        });
        let metadata = inner::kafka_metadata(&self.shared.kafka);
        let mut state = self.shared.lock();
        let State { batches, partitioner, ratios, .. } = &mut *state;
        let bytes = ratios.compressed_bytes(&record.topic, bytes);
        let partition = record.partition.unwrap_or_else(|| {
            let queue_of = |index| {
                metadata.leader(&record.topic, index)?;
                Some(batches.waiting_count(&(record.topic.clone(), index)))
            };
            let key = record.key.as_deref();
            partitioner.choose((&record.topic, key), bytes, count, queue_of)
        });
        let partition = (record.topic.clone(), partition);
        if batches.append(partition, (record, pending), bytes, Instant::now()) {
            self.shared.wake.notify_one();
        }
        Ok(())
    }

    /// Sends a record without waiting for others, and waits until it is written.
    ///
    /// # Errors
    /// When it is not.
    pub async fn send_and_wait(&self, record: Record) -> Result<Written, Exception> {
        let (sender, ended) = oneshot::channel();
        // Nobody may be waiting any more.
        self.send(record, |outcome| drop(sender.send(outcome))).await?;
        self.begin_flush();
        let ended = ended.await;
        ended.unwrap_or_else(|_| Err(Exception::of(&KrafkaError::closed("producer"))))
    }

    /// Sends all records that are queued, without waiting for batches to fill.
    pub fn begin_flush(&self) {
        self.shared.lock().batches.flush();
        self.shared.wake.notify_one();
    }

    /// Sends all records that are queued, and waits until each of them has ended.
    pub async fn flush(&self) {
        let mut ended = self.shared.ended.subscribe();
        let flush = self.shared.lock().batches.flush();
        self.shared.wake.notify_one();
        while !self.shared.lock().batches.is_flushed(flush) {
            // Its sender lives as long as the producer.
            let _ = ended.changed().await;
        }
    }

    /// Waits until all records have ended.
    pub async fn close(mut self) {
        self.flush().await;
        if let Some(telemetry) = self.telemetry.take() {
            telemetry.close().await;
        }
    }

    /// The counters of this producer.
    pub fn metrics(&self) -> ProducerMetrics {
        self.shared.metrics()
    }

    /// The number of partitions of a record's topic. As long as there is no such topic, or not the
    /// partition that the record names, it is waited for.
    async fn partition_count(&self, record: &Record, deadline: Instant) -> Result<i32, Exception> {
        let Shared { kafka, settings, .. } = &*self.shared;
        let (topic, block_max) = (record.topic.as_str(), settings.block_max);
        let names = [topic];
        loop {
            let count = topics::partition_count(kafka, topic, block_max).await?;
            let Some(partition) = record.partition.filter(|partition| *partition >= count) else {
                return Ok(count);
            };
            let refreshed = inner::kafka_metadata(kafka).force_refresh(Some(&names));
            if timeout_at(deadline, refreshed).await.is_err() {
                let ms = block_max.as_millis();
                return Err(Exception {
                    class: "TimeoutException",
                    message: format!(
                        "Partition {partition} of topic {topic} with partition count {count} is \
                         not present in metadata after {ms} ms."
                    ),
                });
            }
        }
    }

    /// Room in the buffer, which is sent at once while it is full.
    async fn room(&self, bytes: usize, deadline: Instant) -> Result<Room, Exception> {
        let Shared { buffer, settings, wake, .. } = &*self.shared;
        let room = buffer.take(bytes, deadline, wake).await;
        room.ok_or_else(|| Exception {
            class: "org.apache.kafka.clients.producer.BufferExhaustedException",
            message: format!(
                "Failed to allocate {bytes} bytes within the configured max blocking time {} ms. \
                 Total memory: {} bytes. Available memory: {} bytes.",
                settings.block_max.as_millis(),
                settings.buffer_bytes,
                buffer.free_bytes()
            ),
        })
    }
}

impl Drop for Producer {
    fn drop(&mut self) {
        self.sender.abort();
    }
}

impl Shared {
    /// A thread that panicked left the state consistent.
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn metrics(&self) -> ProducerMetrics {
        let counts = self.lock().counts.clone();
        let topics = counts.topics.into_iter();
        let topics = topics.map(|(topic, (record_count, bytes))| TopicMetrics {
            topic,
            record_count,
            bytes,
        });
        ProducerMetrics {
            topics: topics.collect(),
            batch_count: counts.batch_count,
            batch_bytes: counts.batch_bytes,
            plain_bytes: counts.plain_bytes,
            connections: inner::kafka_pool(&self.kafka).metrics(),
        }
    }

    /// Reports the outcome of records that have ended.
    fn end(&self, ended: Vec<Ended<Pending>>) {
        for batch in ended {
            let (topic, partition) = batch.partition;
            for (index, pending) in batch.kept.into_iter().enumerate() {
                let outcome = batch.outcome.clone().map(|offset| Written {
                    topic: topic.clone(),
                    partition,
                    offset: if offset < 0 { -1 } else { offset + index as i64 },
                });
                (pending.on_end)(outcome);
            }
            self.lock().batches.forget(batch.generation);
            self.ended.send_replace(());
        }
    }
}

#[cfg(test)]
mod tests;
