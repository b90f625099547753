//! Produces and consumes with `klamm-client`, on a runtime with one thread.

#![forbid(unsafe_code)]

#[path = "../../workload.rs"]
mod workload;

use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context, Result, ensure};
use client::consumer::OffsetReset;
use client::producer::RecordMetadata;
use client::{Cluster, Consumer, Producer, Record, TopicPartition};

use workload::{PRODUCER_PROPERTIES, TIMEOUT, Volume, Workload};

static ACKNOWLEDGED: AtomicU64 = AtomicU64::new(0);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let workload = Workload::from_arguments()?;
    let cluster = Cluster::builder(&workload.bootstrap).connect().await?;
    let volume = match &workload.value {
        Some(value) => produce(&workload, &cluster, value).await?,
        None => consume(&workload, &cluster).await?,
    };
    workload.report(&volume)
}

async fn produce(workload: &Workload, cluster: &Cluster, value: &[u8]) -> Result<Volume> {
    let producer = Producer::new(cluster, &PRODUCER_PROPERTIES.into_iter().collect())?;
    let record = Record::new(workload.topic.as_str(), value.to_vec());
    let count = |result: client::Result<RecordMetadata>| {
        ACKNOWLEDGED.fetch_add(result.is_ok().into(), Ordering::Relaxed);
    };
    for _ in 0..workload.records {
        producer.send_with_callback(record.clone(), count).await?;
    }
    producer.close().await?;
    let mut volume = Volume::default();
    volume.add(ACKNOWLEDGED.load(Ordering::Relaxed), value.len());
    Ok(volume)
}

async fn consume(workload: &Workload, cluster: &Cluster) -> Result<Volume> {
    let name = workload.topic.as_str();
    let metadata = cluster.refresh(&[name]).await?;
    let partitions = &metadata.topic(name).context("consume: no such topic")?.partitions;
    let mut consumer =
        Consumer::builder(cluster).auto_offset_reset(OffsetReset::Earliest).build()?;
    consumer.assign(partitions.iter().map(|each| TopicPartition::new(name, each.index)))?;
    let mut volume = Volume::default();
    while volume.records < workload.records {
        let records = consumer.poll(TIMEOUT).await?;
        ensure!(!records.is_empty(), "consume: no further records");
        for record in records {
            volume.add(1, record.value.map_or(0, |value| value.len()));
        }
    }
    consumer.close().await?;
    Ok(volume)
}
