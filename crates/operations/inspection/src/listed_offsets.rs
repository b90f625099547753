//! Partitions as the tools name them, and their offsets: the first, the last, or by timestamp.

use std::collections::BTreeMap;

use client::admin::OffsetSpec;
use client::{Admin, TopicPartition};

/// A partition: topic and id.
pub type Partition = (String, i32);

/// The name of a partition in Kafka's clients, such as `topic-0`.
pub fn name((topic, id): &Partition) -> String {
    format!("{topic}-{id}")
}

/// The names of the first few partitions, and the number of the others.
pub fn some_names(partitions: &[Partition]) -> String {
    const NAMED_MAX: usize = 5;

    let names: Vec<_> = partitions.iter().take(NAMED_MAX).map(name).collect();
    match partitions.len() - names.len() {
        0 => names.join(", "),
        other_count => format!("{} and {other_count} more", names.join(", ")),
    }
}

/// A partition as the admin client takes it.
pub fn to_client((topic, id): &Partition) -> TopicPartition {
    TopicPartition::new(topic.as_str(), *id)
}

/// A result of the admin client, with the partitions of the tools as its keys.
pub fn from_client<T>(map: BTreeMap<TopicPartition, T>) -> BTreeMap<Partition, T> {
    map.into_iter().map(|(key, value)| ((key.topic, key.partition), value)).collect()
}

/// Queries the leader of each partition; none if there is no such offset.
pub async fn list<'a>(
    admin: &Admin,
    partitions: impl IntoIterator<Item = &'a Partition>,
    spec: OffsetSpec,
) -> BTreeMap<Partition, client::Result<Option<i64>>> {
    let partitions: Vec<_> = partitions.into_iter().map(to_client).collect();
    let listed = from_client(admin.list_offsets(&partitions, spec).await).into_iter();
    listed.map(|(key, listed)| (key, listed.map(|it| it.map(|it| it.offset)))).collect()
}
