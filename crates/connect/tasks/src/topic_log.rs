//! A compacted topic as a replicated log: it is replayed, followed in the background and written.
//!
//! Invariant: when [`TopicLog::read_to_end`] returns, every record that was acknowledged before the
//! call has been applied. Under `read_committed` it therefore waits for open transactions.

use std::time::Duration;

use client::admin::{ConfigResource, NewTopic};
use client::state_topic::{Replayer, TopicFollower};
use client::{Admin, Cluster, Consumer, ConsumerRecord, ErrorCode, Properties, TopicPartition};
use connect_api::drops::Drops;
use connect_api::{Bytes, Error, Result};

use crate::kafka::{connect, ensure_topic, kafka_error};
use crate::log_writer::LogWriter;
use crate::worker_config::WorkerConfig;

/// The time for a created topic to appear in the metadata.
const METADATA_TIMEOUT: Duration = Duration::from_secs(60);

/// The topic of a [`TopicLog`], and the properties of its clients.
#[derive(Debug, Clone)]
pub struct TopicLogSettings {
    /// Created if it does not exist.
    pub topic: NewTopic,
    /// The configuration key that names the topic, for errors.
    pub topic_key: String,
    pub admin: Properties,
    pub consumer: Properties,
    pub producer: Properties,
    /// Counts skipped records and offset resets.
    pub drops: Drops,
}

/// A followed topic. Dropping it ends the following.
pub struct TopicLog {
    topic: String,
    follower: TopicFollower,
    writer: LogWriter,
}

/// Passes the records on, and counts the offset resets, which the consumer has logged.
struct Reader<F> {
    apply: F,
    drops: Drops,
}

impl TopicLogSettings {
    /// The settings for a distributed worker's `config`, `status` or `offset` storage.
    pub fn of_worker(config: &WorkerConfig, storage: &str, drops: Drops) -> Self {
        let plural = if storage == "status" { "es" } else { "s" };
        let admin = config.client_properties(&format!("{storage}{plural}"));
        let (mut consumer, mut producer) = (admin.clone(), admin.clone());
        if config.is_exactly_once() {
            consumer.set("isolation.level", "read_committed");
        }
        producer.set("delivery.timeout.ms", i32::MAX.to_string());
        let topic_key = format!("{storage}.storage.topic");
        Self { topic: config.storage_topic(storage), topic_key, admin, consumer, producer, drops }
    }
}

impl TopicLog {
    /// Creates or checks the topic, and starts to pass its records to `apply`, which must not
    /// block. Call [`Self::read_to_end`] to wait for the replay.
    pub async fn start(
        settings: TopicLogSettings,
        apply: impl FnMut(ConsumerRecord) + Send + 'static,
    ) -> Result<Self> {
        let TopicLogSettings { topic, topic_key, admin, mut consumer, producer, drops } = settings;
        let name = &topic.name;
        let failed = |verb| kafka_error(format!("{verb} topic '{name}' of {topic_key}"));
        let admin = Admin::new(&connect(&admin)?).map_err(failed("open"))?;
        let is_created = ensure_topic(&admin, &topic).await.map_err(|it| add_hint(it, &topic_key));
        if !is_created.map_err(failed("create"))? {
            verify_compaction(&admin, name, &topic_key).await?;
        }
        // A broker would create the topic without compaction.
        admin.cluster().disable_auto_creation([name.clone()]);
        let found = client::topics::wait_for(admin.cluster(), name, METADATA_TIMEOUT).await;
        let found = found.map_err(failed("open"))?;
        let partitions: Vec<_> =
            found.partitions.iter().map(|it| TopicPartition::new(name, it.index)).collect();

        let writer = LogWriter::new(name, producer)?;

        consumer.extend([("auto.offset.reset", "earliest"), ("enable.auto.commit", "false")]);
        // An open transaction must not keep a worker from reading to the end.
        consumer.set_default("isolation.level", "read_uncommitted");
        let consumer = Consumer::new(&connect(&consumer)?, &consumer).map_err(failed("open"))?;
        let follower = TopicFollower::start(admin, consumer, partitions, Reader { apply, drops });
        let follower = follower.map_err(failed("open"))?;
        Ok(Self { topic: topic.name, follower, writer })
    }

    pub fn topic(&self) -> &str {
        &self.topic
    }

    pub fn partition_count(&self) -> usize {
        self.follower.partitions().len()
    }

    /// The cluster, for further clients such as a transactional producer.
    pub fn cluster(&self) -> &Cluster {
        self.follower.admin().cluster()
    }

    /// Makes sure that the next end offsets do not come from a leader that has been replaced.
    pub async fn confirm_leaders(&self) {
        self.follower.confirm_leaders().await;
    }

    /// Waits until the records up to the current high watermarks are applied. Cancel safe, and
    /// without a timeout of its own.
    pub async fn read_to_end(&self) -> Result<()> {
        let read = self.follower.read_to_end().await;
        read.map_err(|error| kafka_error(format!("read topic '{}'", self.topic))(error))
    }

    /// Appends keys and values in order, and waits for their acknowledgements. If the future is
    /// dropped, they are not retried and concurrent writes fail; a sent request may still arrive.
    pub async fn write(&self, entries: Vec<(Bytes, Option<Bytes>)>) -> Result<()> {
        self.writer.write(entries).await
    }
}

impl<F: FnMut(ConsumerRecord) + Send + 'static> Replayer for Reader<F> {
    fn apply(&mut self, record: ConsumerRecord) {
        (self.apply)(record);
    }

    fn on_resets(&mut self, count: u64) {
        self.drops.add("offset-reset", count);
    }
}

/// Kafka's default of three replicas is too many for a single broker.
fn add_hint(error: client::Error, topic_key: &str) -> client::Error {
    if error.code() != Some(ErrorCode::INVALID_REPLICATION_FACTOR) {
        return error;
    }
    // A connector's `offsets.storage.topic` has the factor of the worker's offsets topic.
    let key = topic_key.replace("offsets.", "offset.").replace(".topic", ".replication.factor");
    let message = format!("{error} Start more brokers, or lower {key}.");
    error.with_message(message)
}

/// Rejects a topic from which retention would delete records.
async fn verify_compaction(admin: &Admin, topic: &str, topic_key: &str) -> Result<()> {
    let described = admin.describe_configs(&[ConfigResource::topic(topic)], false).await;
    let entries = match described.into_values().next().unwrap_or(Ok(Vec::new())) {
        Ok(entries) => entries,
        Err(error) => match error.code() {
            // As in Kafka, the check needs no permission. An unknown topic was just created.
            Some(
                ErrorCode::TOPIC_AUTHORIZATION_FAILED
                | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ) => return Ok(()),
            _ => return Err(kafka_error(format!("describe topic '{topic}'"))(error)),
        },
    };
    match entries.into_iter().find(|it| it.name == "cleanup.policy").and_then(|it| it.value) {
        Some(policy) if policy.split(',').any(|it| !matches!(it.trim(), "compact" | "")) => {
            Err(Error::config(format!(
                "Topic '{topic}' supplied via the '{topic_key}' property is required to have \
                 'cleanup.policy=compact', but has 'cleanup.policy={policy}', with which its \
                 records would eventually be deleted."
            )))
        }
        _ => Ok(()),
    }
}
