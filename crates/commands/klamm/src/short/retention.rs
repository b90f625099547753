//! Finds out whether a new retention would delete records at once.

use std::collections::BTreeMap;

use client::admin::OffsetSpec;
use client::{Admin, Topic, TopicPartition};
use inspection::topic_settings::{lacks_unit, with_units};
use inspection::{SILENCE, listed_offsets};
use net::clock;
use protocol::Collect;
use terminal::measures::{bytes, count_of};

/// Describes a retention whose unit has probably been forgotten, as the change to confirm.
pub(super) fn unit_warning(topic: &str, key: &str, value: &str) -> Option<String> {
    lacks_unit(key, value).then(|| {
        format!(
            "keep the records of {topic} for only {value} milliseconds (for days, write {value}d)"
        )
    })
}

/// Describes the records that a shorter retention would delete now, as the change to confirm.
pub(super) async fn loss(admin: &Admin, topic: &Topic, key: &str, value: &str) -> Option<String> {
    let (name, admin) = (&*topic.name, &admin.with_timeout(2 * SILENCE));
    if let Some(warning) = unit_warning(name, key, value) {
        return Some(warning);
    }
    let limit = value.parse::<i64>().ok().filter(|limit| *limit >= 0)?;
    let partitions =
        topic.partitions.iter().map(|partition| TopicPartition::new(name, partition.index));
    let partitions = Vec::from_iter(partitions);
    let amount = match key {
        "retention.ms" => older_count(admin, &partitions, limit).await.map(|count| {
            (count > 0).then(|| count_of(count.try_into().unwrap_or(usize::MAX), "record"))
        }),
        "retention.bytes" => excess_bytes(admin, topic, &partitions, limit)
            .await
            .map(|excess| (excess > 0).then(|| bytes(excess.unsigned_abs()))),
        _ => return None,
    };
    let amount = amount.unwrap_or_else(|| Some("an unknown number of records".to_owned()))?;
    Some(format!("delete up to {amount} of {name} now, with {key}={}", with_units(key, value)))
}

/// Returns the number of offsets before the first record that is young enough to stay.
async fn older_count(admin: &Admin, partitions: &[TopicPartition], age_ms: i64) -> Option<i64> {
    let list = |spec| listed_offsets::list(admin, partitions, spec);
    let cutoff = OffsetSpec::Timestamp(clock::wall_ms().saturating_sub(age_ms).max(0));
    let (starts, kept, ends) =
        tokio::join!(list(OffsetSpec::Earliest), list(cutoff), list(OffsetSpec::Latest));
    let counts = partitions.iter().map(|partition| {
        let [start, kept, end] =
            [&starts, &kept, &ends].map(|all| all.get(partition)?.clone().ok());
        Some((kept?.or(end?)? - start??).max(0))
    });
    counts.sum()
}

/// Returns the bytes by which the partitions exceed the limit. It is unknown for a partition whose
/// oldest records are only in an object store.
async fn excess_bytes(
    admin: &Admin,
    topic: &Topic,
    partitions: &[TopicPartition],
    limit: i64,
) -> Option<i64> {
    let list = |spec| listed_offsets::list(admin, partitions, spec);
    let (starts, local_starts) =
        tokio::join!(list(OffsetSpec::Earliest), list(OffsetSpec::EarliestLocal));
    // Brokers before Kafka 3.5 refuse the second request, and have no object store.
    let is_remote = |partition| match (&local_starts[partition], &starts[partition]) {
        (Ok(local), Ok(start)) => local > start,
        _ => false,
    };
    if partitions.iter().any(is_remote) {
        return None;
    }
    let leaders = Vec::from_iter(topic.partitions.iter().filter_map(|it| it.leader).collect_set());
    let mut sizes = BTreeMap::new();
    for directories in admin.describe_log_dirs(&leaders, Some(partitions)).await.into_values() {
        for (partition, replica) in
            directories.ok()?.into_values().flatten().flat_map(|it| it.replicas)
        {
            sizes.insert(partition, replica.size_bytes);
        }
    }
    partitions.iter().map(|partition| Some((sizes.get(partition)? - limit).max(0))).sum()
}
