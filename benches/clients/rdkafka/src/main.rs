//! Produces and consumes with rdkafka's cheapest interfaces, `BaseProducer` and `BaseConsumer`.

#[path = "../../workload.rs"]
mod workload;

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::message::Message;
use rdkafka::producer::{BaseProducer, BaseRecord, DeliveryResult, Producer, ProducerContext};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use rdkafka::{ClientConfig, ClientContext};

use workload::{PRODUCER_PROPERTIES, TIMEOUT, Volume, Workload};

/// Time for which a full queue is left to drain.
const QUEUE_FULL_BACKOFF: Duration = Duration::from_millis(10);

/// Number of acknowledged records.
#[derive(Default)]
struct Acknowledged(AtomicU64);

impl ClientContext for Acknowledged {}

impl ProducerContext for Acknowledged {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, (): ()) {
        self.0.fetch_add(result.is_ok().into(), Ordering::Relaxed);
    }
}

fn main() -> Result<()> {
    let workload = Workload::from_arguments()?;
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", &workload.bootstrap);
    let volume = match &workload.value {
        Some(value) => produce(&workload, config, value)?,
        None => consume(&workload, config)?,
    };
    workload.report(&volume)
}

fn produce(workload: &Workload, mut config: ClientConfig, value: &[u8]) -> Result<Volume> {
    for (name, value) in PRODUCER_PROPERTIES {
        config.set(name, value);
    }
    let producer: BaseProducer<Acknowledged> =
        config.create_with_context(Acknowledged::default())?;
    let mut sent = 0;
    while sent < workload.records {
        match producer.send(BaseRecord::<[u8], [u8]>::to(&workload.topic).payload(value)) {
            Ok(()) => sent += 1,
            Err((KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull), _)) => {
                producer.poll(QUEUE_FULL_BACKOFF);
            }
            Err((error, _)) => return Err(error.into()),
        }
    }
    producer.flush(TIMEOUT)?;
    let mut volume = Volume::default();
    volume.add(producer.context().0.load(Ordering::Relaxed), value.len());
    Ok(volume)
}

fn consume(workload: &Workload, mut config: ClientConfig) -> Result<Volume> {
    let consumer: BaseConsumer = config
        .set("group.id", "load")
        .set("enable.auto.commit", "false")
        // The other libraries verify checksums by default.
        .set("check.crcs", "true")
        // By default the fetcher waits a second whenever its queue is full.
        .set("fetch.queue.backoff.ms", "10")
        .create()?;
    let metadata = consumer.fetch_metadata(Some(&workload.topic), TIMEOUT)?;
    let mut partitions = TopicPartitionList::new();
    for partition in metadata.topics().iter().flat_map(|topic| topic.partitions()) {
        partitions.add_partition_offset(&workload.topic, partition.id(), Offset::Beginning)?;
    }
    consumer.assign(&partitions)?;
    let mut volume = Volume::default();
    while volume.records < workload.records {
        let message = consumer.poll(TIMEOUT).context("consume: no further records")??;
        volume.add(1, message.payload().map_or(0, <[u8]>::len));
    }
    Ok(volume)
}
