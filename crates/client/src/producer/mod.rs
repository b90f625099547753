//! The producer: sends records in batches, idempotently by default, and optionally in transactions.
//! It takes the properties of Kafka's Java producer. Start at [`Producer`].
//!
//! Three modules make the decisions without I/O: `batches` schedules the batches, `transaction`
//! implements the coordinator protocol, and `pipeline` combines the two. `shared` encodes records
//! into batches on the caller's task, and `sender` is the single task that performs the requests.
//!
//! Invariants:
//! - Every queued record completes exactly once, with its offset or an error.
//! - With idempotence, an acknowledged record is in its partition once, in the order of the sends.

mod batches;
mod buffer;
mod builder;
mod compression;
mod content;
mod coordinators;
mod delivery;
mod failure;
mod metrics;
mod nodes;
mod partitioner;
mod pipeline;
mod produce;
mod sender;
mod settings;
mod shared;
mod transaction;
mod transactional;

use std::fmt;
use std::sync::{Arc, Mutex};
use std::task::Poll;

use protocol::sync::lock;
use tokio::task::AbortHandle;

use crate::telemetry::Telemetry;
use crate::{Cluster, Properties, Record, Result};
use sender::Sender;
use settings::Settings;
use shared::Shared;

pub use builder::{Acks, Compression, ProducerBuilder};
pub use delivery::{Delivery, RecordMetadata};
pub use metrics::{ProducerMetrics, TopicMetrics};
pub use protocol::partitioning::key_partition;
pub use settings::block_max;
pub use settings::{DEFAULT_BUFFER_MEMORY, DEFAULT_MAX_REQUEST_SIZE};

/// Sends records to a cluster. Clones share batches, connections and the transaction, and can be
/// used from several tasks.
///
/// Dropping the last clone fails all incomplete records; call [`close`](Self::close) first.
///
/// ```no_run
/// # async fn example() -> klamm_client::Result<()> {
/// use klamm_client::{Cluster, Producer, Record};
///
/// let cluster = Cluster::builder("localhost:9092").connect().await?;
/// let producer = Producer::builder(&cluster).build()?;
/// let delivery = producer.send(Record::new("orders", "two apples").with_key("alice")).await?;
/// let written = delivery.await?;
/// println!("partition {}, offset {}", written.partition, written.offset);
/// producer.close().await?;
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Producer {
    shared: Arc<Shared>,
    tasks: Arc<Tasks>,
}

/// The background tasks, which end with the last clone of their producer.
struct Tasks {
    sender: AbortHandle,
    telemetry: Mutex<Option<Telemetry>>,
}

impl Producer {
    /// Starts a typed configuration.
    ///
    /// ```no_run
    /// # fn example(cluster: &klamm_client::Cluster) -> klamm_client::Result<()> {
    /// use std::time::Duration;
    /// use klamm_client::producer::{Compression, Producer};
    ///
    /// let producer = Producer::builder(cluster)
    ///     .compression(Compression::Zstd)
    ///     .linger(Duration::from_millis(20))
    ///     .build()?;
    /// # Ok(()) }
    /// ```
    pub fn builder(cluster: &Cluster) -> ProducerBuilder {
        ProducerBuilder::new(cluster)
    }

    /// Creates a producer from the properties of Kafka's Java producer. Connection properties, such
    /// as `client.id` and `security.protocol`, belong to the cluster. Afterwards,
    /// [`Properties::unread`] lists the unknown names.
    ///
    /// ```no_run
    /// # fn example(cluster: &klamm_client::Cluster) -> klamm_client::Result<()> {
    /// use klamm_client::{Producer, Properties};
    ///
    /// let properties = Properties::from_iter([("compression.type", "lz4"), ("linger.ms", "20")]);
    /// let producer = Producer::new(cluster, &properties)?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// When a property is invalid.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn new(cluster: &Cluster, properties: &Properties) -> Result<Self> {
        let settings = Settings::read(properties, cluster)?;
        let shared = Arc::new(Shared::new(cluster, settings));
        let measured = Arc::clone(&shared);
        let telemetry = Telemetry::start(cluster, properties, move || measured.metrics().list())?;
        let sender = net::spawn(Sender::new(Arc::clone(&shared)).run()).abort_handle();
        Ok(Self { shared, tasks: Arc::new(Tasks { sender, telemetry: Mutex::new(telemetry) }) })
    }

    /// Calls `listener` for each failure that the producer retries, such as a lost connection. It
    /// replaces the previous listener, and must not block.
    ///
    /// ```no_run
    /// # fn example(producer: &klamm_client::Producer) {
    /// producer.on_warning(|warning| eprintln!("WARN {warning}"));
    /// # }
    /// ```
    pub fn on_warning(&self, listener: impl Fn(&str) + Send + Sync + 'static) {
        self.shared.lock().on_warning = Arc::new(listener);
    }

    /// Makes an invalid record fail alone. A broker rejects a whole batch for one record with an
    /// invalid timestamp, or without a key in a compacted topic. By default all records of the
    /// batch then fail, as in Kafka's producer; after this call the batch is retried in halves.
    ///
    /// ```no_run
    /// # fn example(producer: &klamm_client::Producer) {
    /// producer.isolate_invalid_records();
    /// # }
    /// ```
    pub fn isolate_invalid_records(&self) {
        self.shared.lock().pipeline.batches.isolates_invalid_records = true;
    }

    /// Queues a record, and returns a future for its result. This waits only for the topic's
    /// metadata and for space in `buffer.memory`, together for at most `max.block.ms`.
    ///
    /// For throughput, queue many records before awaiting their deliveries:
    ///
    /// ```no_run
    /// # async fn example(producer: &klamm_client::Producer) -> klamm_client::Result<()> {
    /// use klamm_client::Record;
    ///
    /// let mut deliveries = Vec::new();
    /// for number in 0..1000 {
    ///     deliveries.push(producer.send(Record::new("numbers", number.to_string())).await?);
    /// }
    /// for delivery in deliveries {
    ///     delivery.await?;
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// When the record is not queued: it is too large, its topic is invalid, `max.block.ms` has
    /// elapsed, the producer is closed, or a transactional producer has no open transaction.
    ///
    /// If a delivery fails with a retriable error, the producer has exhausted its own retries and
    /// the record may have been written. In a transaction, any failure of a record, here or in its
    /// delivery, prevents the commit.
    ///
    /// # Cancel safety
    /// If this future is dropped before it completes, the record is not queued.
    pub async fn send(&self, record: Record) -> Result<Delivery> {
        self.shared.send(&record, Delivery::new).await
    }

    /// As [`send`](Self::send), but passes the result to `callback`. The callbacks of a partition's
    /// acknowledged records are called in order, on the producer's task, and must not block.
    ///
    /// ```no_run
    /// # async fn example(producer: &klamm_client::Producer) -> klamm_client::Result<()> {
    /// let record = klamm_client::Record::new("clicks", "home");
    /// producer.send_with_callback(record, |result| println!("{result:?}")).await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// When the record is not queued. `callback` is not called then.
    ///
    /// # Cancel safety
    /// If this future is dropped before it completes, the record is not queued.
    pub async fn send_with_callback(
        &self,
        record: Record,
        callback: impl FnOnce(Result<RecordMetadata>) + Send + 'static,
    ) -> Result<()> {
        let callback = Box::new(callback);
        self.shared.send(&record, |completion, slot| completion.add_callback(slot, callback)).await
    }

    /// Sends a record without lingering, and waits for its result.
    ///
    /// ```no_run
    /// # async fn example(producer: &klamm_client::Producer) -> klamm_client::Result<()> {
    /// let written = producer.send_and_wait(klamm_client::Record::new("orders", "a pear")).await?;
    /// println!("offset {}", written.offset);
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// When the record is not queued or its delivery fails; see [`send`](Self::send).
    ///
    /// # Cancel safety
    /// If this future is dropped, the record may still be sent.
    pub async fn send_and_wait(&self, record: Record) -> Result<RecordMetadata> {
        let delivery = self.send(record).await?;
        self.begin_flush();
        delivery.await
    }

    /// Sends all queued records without lingering, and returns at once.
    ///
    /// ```no_run
    /// # fn example(producer: &klamm_client::Producer) {
    /// producer.begin_flush();
    /// # }
    /// ```
    pub fn begin_flush(&self) {
        self.shared.begin_flush();
    }

    /// Sends all queued records without lingering, and waits until each has succeeded or failed.
    ///
    /// ```no_run
    /// # async fn example(producer: &klamm_client::Producer) -> klamm_client::Result<()> {
    /// producer.flush().await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// The first failure, since the previous flush of any clone, of a record that has no callback
    /// and whose [`Delivery`] nobody has awaited. Kafka's producer reports nothing here.
    ///
    /// # Cancel safety
    /// If this future is dropped, the records are still sent.
    pub async fn flush(&self) -> Result<()> {
        self.wait_for_queued().await;
        self.shared.lock().failures.take_first()
    }

    async fn wait_for_queued(&self) {
        let flush = self.shared.begin_flush();
        let poll = |pipeline: &mut pipeline::Pipeline| {
            if pipeline.batches.is_flushed(flush) { Poll::Ready(()) } else { Poll::Pending }
        };
        self.shared.wait_until(poll).await;
    }

    /// Closes the producer and all its clones. It rejects further records, aborts an open
    /// transaction, and waits until the queued records have completed, which takes at most
    /// `delivery.timeout.ms`.
    ///
    /// ```no_run
    /// # async fn example(producer: klamm_client::Producer) -> klamm_client::Result<()> {
    /// producer.close().await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// As [`flush`](Self::flush). The producer is closed in any case.
    ///
    /// # Cancel safety
    /// If this future is dropped, the producer continues to send its queued records, and `close`
    /// can be called again.
    pub async fn close(&self) -> Result<()> {
        self.shared.lock().pipeline.begin_close();
        self.end_open_transaction().await;
        self.wait_for_queued().await;
        self.shared.close();
        self.tasks.sender.abort();
        let telemetry = lock(&self.tasks.telemetry).take();
        if let Some(telemetry) = telemetry {
            telemetry.close().await;
        }
        self.shared.lock().failures.take_first()
    }

    /// Closes the producer at once, and fails its incomplete records without logging a warning. A
    /// record whose request has been sent may still be written.
    ///
    /// ```no_run
    /// # fn example(producer: klamm_client::Producer) {
    /// producer.discard();
    /// # }
    /// ```
    pub fn discard(&self) {
        self.shared.lock().is_discarding = true;
        self.tasks.sender.abort();
        self.shared.close();
    }

    /// The number of partitions of a topic. As in [`send`](Self::send), this waits for the topic
    /// for at most `max.block.ms`, and a broker may create it.
    ///
    /// ```no_run
    /// # async fn example(producer: &klamm_client::Producer) -> klamm_client::Result<()> {
    /// let count = producer.partition_count("orders").await?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// When the name is invalid, access is denied, or the topic does not appear in time.
    ///
    /// # Cancel safety
    /// This future is cancel safe.
    pub async fn partition_count(&self, topic: &str) -> Result<i32> {
        self.shared.partition_count(topic).await
    }

    /// The counters of this producer.
    ///
    /// ```no_run
    /// # fn example(producer: &klamm_client::Producer) {
    /// println!("{} batches sent", producer.metrics().batch_count);
    /// # }
    /// ```
    pub fn metrics(&self) -> ProducerMetrics {
        self.shared.metrics()
    }
}

impl fmt::Debug for Producer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = &self.shared.settings.transactional_id;
        formatter.debug_struct("Producer").field("transactional_id", id).finish_non_exhaustive()
    }
}

impl Drop for Tasks {
    fn drop(&mut self) {
        self.sender.abort();
    }
}

#[cfg(test)]
mod simulation;
#[cfg(test)]
mod tests;
