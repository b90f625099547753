//! Observes an application from outside: its committed offsets, and its committed results.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use client::group::GroupOffsets;
use client::{Cluster, Consumer, ConsumerRecord, TopicPartition};
use tokio::time::{Instant, sleep};

use crate::{APPLICATION_ID, INPUT, OUTPUT};

/// The longest time without progress.
const TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Waits for the input topics first, because they feed the repartition topics.
pub(crate) async fn await_commits(cluster: &Cluster) -> Result<()> {
    let group = GroupOffsets::new(cluster, APPLICATION_ID);
    let is_input = |topic: &str| topic == INPUT;
    for is_awaited in [is_input, |topic: &str| topic.ends_with("-repartition")] {
        let (mut consumer, partitions) = consumer(cluster, is_awaited).await?;
        let ends = consumer.end_offsets(&partitions).await?;
        let (mut last_lag, mut progress_at) = (i64::MAX, Instant::now());
        while last_lag > 0 && !partitions.is_empty() {
            sleep(POLL_INTERVAL).await;
            ensure!(progress_at.elapsed() < TIMEOUT, "await commits: the lag stays at {last_lag}");
            let committed = match group.committed(&partitions).await {
                Err(error) if error.is_retriable() => continue,
                committed => committed?,
            };
            let offset = |partition| committed.get(partition).map_or(0, |it| it.offset);
            let lag = ends.iter().map(|(partition, end)| end - offset(partition)).sum();
            if std::mem::replace(&mut last_lag, lag) != lag {
                progress_at = Instant::now();
            }
        }
    }
    Ok(())
}

pub(crate) async fn sum(cluster: &Cluster) -> Result<i64> {
    let (mut consumer, partitions) = consumer(cluster, |topic| topic == OUTPUT).await?;
    let mut latest = HashMap::new();
    while partitions.iter().any(|partition| consumer.lag(partition) != Some(0)) {
        for record in consumer.poll(POLL_INTERVAL).await? {
            latest.insert(record.key.as_deref().map(<[u8]>::to_vec), number(&record)?);
        }
    }
    Ok(latest.values().sum())
}

/// A consumer of the committed records in all partitions of some topics, from their start.
async fn consumer(
    cluster: &Cluster,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<(Consumer, BTreeSet<TopicPartition>)> {
    let metadata = cluster.refresh_all().await?;
    let partitions = metadata.topics().filter(|topic| is_wanted(&topic.name)).flat_map(|topic| {
        topic.partitions.iter().map(|partition| TopicPartition::new(&*topic.name, partition.index))
    });
    let partitions: BTreeSet<_> = partitions.collect();
    let properties = [("isolation.level", "read_committed"), ("auto.offset.reset", "earliest")];
    let mut consumer = Consumer::new(cluster, &properties.into_iter().collect())?;
    consumer.assign(partitions.clone())?;
    Ok((consumer, partitions))
}

fn number(record: &ConsumerRecord) -> Result<i64> {
    let value = record.value.as_deref().context("consume: a result is null")?;
    Ok(i64::from_be_bytes(value.try_into()?))
}
