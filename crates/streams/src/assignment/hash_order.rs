//! The order in which Java derives the partition counts of repartition topics.
//!
//! In a cycle, such as that of a foreign-key join, a count is derived from the inputs whose counts
//! are known so far. The result depends on the iteration order of Java's hash tables, and a leader
//! refuses a topic with another count, so that order is reproduced here.

use std::collections::{BTreeMap, BTreeSet};

use java::hash;

use crate::layout::{ChangelogRetention, ChangelogTopic, Layout, SubtopologyLayout};

/// The repartition topics, given the input topics of each sub-topology.
pub(super) fn repartition_order<'a>(
    layout: &Layout,
    sources: &BTreeMap<i32, BTreeSet<&'a str>>,
) -> Vec<&'a str> {
    let readers = in_table_order(sources, |(number, inputs)| {
        subtopology_hash(&layout.subtopologies[number], inputs)
    });
    let topics = readers.into_iter().flat_map(|(_, inputs)| {
        let internal = inputs.iter().filter(|it| layout.repartition_topics.contains_key(**it));
        in_table_order(internal.copied(), |topic| hash::string(topic))
    });
    topics.collect()
}

fn in_table_order<T>(items: impl IntoIterator<Item = T>, hash: impl Fn(&T) -> i32) -> Vec<T> {
    let mut items = Vec::from_iter(items);
    hash::sort(&mut items, hash);
    items
}

fn subtopology_hash(topics: &SubtopologyLayout, inputs: &BTreeSet<&str>) -> i32 {
    let plain = ChangelogTopic::default();
    let reused = topics.source_changelog_topics.iter().map(|name| (name, &plain));
    let changelogs = topics.changelog_topics.iter().chain(reused);
    let low =
        hash::set(changelogs.map(|(name, topic)| hash::string(name) ^ changelog_hash(name, topic)));
    let high = hash::set(inputs.iter().copied().map(hash::string));
    ((i64::from(high) << 32 | i64::from(low)) % 0xffff_ffff) as i32
}

fn changelog_hash(name: &str, topic: &ChangelogTopic) -> i32 {
    let configs =
        topic.configs.iter().map(|(name, value)| hash::string(name) ^ hash::string(value));
    let time = match topic.retention {
        ChangelogRetention::Compacted => None,
        ChangelogRetention::Windowed { retention_ms: time }
        | ChangelogRetention::Versioned { history_ms: time } => Some(hash::long(time)),
    };
    hash::list(
        [hash::string(name), hash::set(configs)]
            .into_iter()
            .chain(time)
            .chain([hash::boolean(false)]),
    )
}
