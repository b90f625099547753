//! Copies each record of the topic `input` to the topic `output` exactly once.

#![allow(clippy::print_stderr, reason = "an example has no logger")]

use std::time::Duration;

use klamm_client::consumer::{OffsetReset, SeekTo};
use klamm_client::{Cluster, Consumer, ConsumerRecord, Producer, Record, Result};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let servers = std::env::var("BOOTSTRAP_SERVERS").unwrap_or_else(|_| "127.0.0.1:9092".into());
    let instance = std::env::args().nth(1).unwrap_or_else(|| "copier-1".into());
    let cluster = Cluster::builder(&servers).connect().await?;

    let producer = Producer::builder(&cluster).transactional_id(&instance).build()?;
    // Ends the transaction that the previous run of this instance has left open.
    producer.init_transactions().await?;

    let mut consumer = Consumer::builder(&cluster)
        .group_id("copier")
        .group_instance_id(&instance)
        .enable_auto_commit(false)
        .auto_offset_reset(OffsetReset::Earliest)
        .build()?;
    consumer.subscribe(["input"])?;

    let mut abort_count = 0;
    loop {
        let records = consumer.poll(Duration::from_secs(1)).await?;
        if records.is_empty() {
            continue;
        }
        match copy(records, &consumer, &producer).await {
            Ok(()) => abort_count = 0,
            // Some errors return with every attempt, such as a record that is too large.
            Err(error) if error.is_abortable() && abort_count < 10 => {
                eprintln!("abort the transaction: {error}");
                abort_count += 1;
                producer.abort_transaction().await?;
                rewind(&mut consumer).await?;
            }
            Err(error) => return Err(error),
        }
    }
}

/// Writes the records and commits the consumer's positions in one transaction.
async fn copy(
    records: Vec<ConsumerRecord>,
    consumer: &Consumer,
    producer: &Producer,
) -> Result<()> {
    producer.begin_transaction()?;
    for ConsumerRecord { key, value, headers, .. } in records {
        producer.send(Record { key, value, headers, ..Record::new("output", "") }).await?;
    }
    producer.send_positions_to_transaction(consumer).await?;
    producer.commit_transaction().await
}

/// Returns to the committed offsets, so that the aborted records are copied again.
async fn rewind(consumer: &mut Consumer) -> Result<()> {
    let partitions = consumer.assignment();
    let committed = consumer.committed(&partitions).await?;
    for partition in &partitions {
        let offset = committed.get(partition).map(|committed| committed.offset);
        consumer.seek(partition, offset.map_or(SeekTo::Beginning, SeekTo::Offset))?;
    }
    Ok(())
}
