//! Offsets of partitions: the first, the last, or by timestamp, of which there may be none.
//!
//! krafka's admin client takes an offset that does not exist for one that is not known yet, and
//! asks again until the time is over. Its consumer does not, so that it is asked where there may be
//! none.

use std::collections::BTreeMap;
use std::time::Duration;

use client::admin::AdminClient;
use client::krafka::admin::{ListOffsetsOptions, OffsetSpec};
use client::krafka::consumer::TopicPartition;
use client::krafka::{Kafka, KrafkaError};

/// A partition: topic and id.
pub(crate) type Partition = (String, i32);

/// The name of a partition in Kafka's clients, such as `topic-0`.
pub(crate) fn name((topic, id): &Partition) -> String {
    format!("{topic}-{id}")
}

/// The names of the first few partitions, and the number of the others.
pub(crate) fn some_names(partitions: &[Partition]) -> String {
    const NAMED_MAX: usize = 5;

    let names: Vec<_> = partitions.iter().take(NAMED_MAX).map(name).collect();
    match partitions.len() - names.len() {
        0 => names.join(", "),
        other_count => format!("{} and {other_count} more", names.join(", ")),
    }
}

/// Asks each partition's leader; none if there is no such offset. `timeout` is for all of them.
///
/// # Errors
/// When the client is closed.
pub(crate) async fn list(
    kafka: &Kafka,
    admin: &AdminClient,
    partitions: &[Partition],
    spec: OffsetSpec,
    timeout: Duration,
) -> Result<BTreeMap<Partition, Result<Option<i64>, KrafkaError>>, KrafkaError> {
    let timestamp = match spec {
        OffsetSpec::Timestamp(timestamp_ms) => timestamp_ms,
        OffsetSpec::MaxTimestamp => -3,
        OffsetSpec::EarliestLocal => -4,
        OffsetSpec::LatestTiered => -5,
        OffsetSpec::EarliestPendingUpload => -6,
        _ => return list_ends(admin, partitions, spec, timeout).await,
    };
    let names = partitions.iter().map(|(topic, id)| (topic.as_str(), *id));
    let names: Vec<(&str, i32)> = names.collect();
    let work = async {
        let consumer = kafka.consumer_without_group().build().await?;
        let offsets = consumer.offsets_for_times(&names, timestamp).await;
        consumer.close().await?;
        Ok::<_, KrafkaError>(offsets)
    };
    let too_late = |_| KrafkaError::timeout("list offsets");
    let offsets = tokio::time::timeout(timeout, work).await.map_err(too_late)??;
    let known = |offset: i64| (offset >= 0).then_some(offset);
    Ok(offsets.into_iter().map(|(partition, offset)| (partition, offset.map(known))).collect())
}

async fn list_ends(
    admin: &AdminClient,
    partitions: &[Partition],
    spec: OffsetSpec,
    timeout: Duration,
) -> Result<BTreeMap<Partition, Result<Option<i64>, KrafkaError>>, KrafkaError> {
    let specs = partitions.iter();
    let specs = specs.map(|(topic, id)| (TopicPartition::new(topic.as_str(), *id), spec));
    let options = ListOffsetsOptions::default().timeout(timeout);
    let listed = admin.list_offsets(specs.collect(), options).await?.into_iter();
    let listed = listed.map(|(partition, listed)| {
        let key = (partition.topic().to_owned(), partition.partition());
        (key, listed.map(|listed| Some(listed.offset)))
    });
    Ok(listed.collect())
}
