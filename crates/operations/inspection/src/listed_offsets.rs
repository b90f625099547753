//! Lists of partitions in messages, and their offsets: the first, the last, or by timestamp.

use std::collections::BTreeMap;

use client::admin::OffsetSpec;
use client::{Admin, TopicPartition};
use protocol::Collect;

/// The names of the first few partitions, and the number of the others.
pub fn some_names(partitions: &[TopicPartition]) -> String {
    const NAMED_MAX: usize = 5;

    let names: Vec<_> = partitions.iter().take(NAMED_MAX).map(ToString::to_string).collect();
    match partitions.len() - names.len() {
        0 => names.join(", "),
        other_count => format!("{} and {other_count} more", names.join(", ")),
    }
}

/// Queries the leader of each partition; none if there is no such offset.
pub async fn list<'a>(
    admin: &Admin,
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
    spec: OffsetSpec,
) -> BTreeMap<TopicPartition, client::Result<Option<i64>>> {
    let partitions: Vec<_> = partitions.into_iter().cloned().collect();
    let listed = admin.list_offsets(&partitions, spec).await.into_iter();
    listed.map(|(key, listed)| (key, listed.map(|it| it.map(|it| it.offset)))).collect_map()
}
