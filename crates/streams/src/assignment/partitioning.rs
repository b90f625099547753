//! The tasks and the partition counts of internal topics that follow from the source topics.
//!
//! The rules are Java's, so that leaders in both languages arrive at the same topics.

use std::collections::{BTreeMap, BTreeSet};

use client::TopicPartition;
use protocol::Collect;

use super::hash_order::repartition_order;
use crate::error::{Error, ErrorKind, Result};
use crate::layout::{Layout, SubtopologyLayout};
use crate::record::TaskId;

/// The number of partitions by topic name.
pub(crate) type PartitionCounts = BTreeMap<String, i32>;

/// The tasks and internal topics of a topology.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Partitioning {
    /// The repartition and changelog topics.
    pub(crate) internal_topics: PartitionCounts,
    /// The input partitions of each task.
    pub(crate) tasks: BTreeMap<TaskId, BTreeSet<TopicPartition>>,
}

impl Partitioning {
    /// Source patterns are matched against all of `topics`. Fails if a source topic is missing or
    /// joined topics differ in their number of partitions.
    pub(crate) fn new(layout: &Layout, topics: &PartitionCounts) -> Result<Self> {
        let missing = external_sources(layout).filter(|topic| !topics.contains_key(*topic));
        let missing = Vec::from_iter(missing);
        if !missing.is_empty() {
            return Err(invalid(format!("missing source topics: {}", missing.join(", "))));
        }
        let sources = resolve_sources(layout, topics)?;
        let mut counts = topics.clone();
        count_repartitions(layout, &sources, &mut counts)?;
        for group in &layout.copartition_groups {
            copartition(layout, group, &mut counts)?;
        }
        let mut result = Self::default();
        for (&subtopology, inputs) in &sources {
            for &topic in inputs {
                for partition in 0..counts[topic] {
                    let task = result.tasks.entry(TaskId { subtopology, partition }).or_default();
                    task.insert(TopicPartition::new(topic, partition));
                }
            }
            if let Some(task_count) = inputs.iter().map(|topic| counts[*topic]).max() {
                let changelogs = layout.subtopologies[&subtopology].changelog_topics.keys();
                result.internal_topics.extend(changelogs.map(|topic| (topic.clone(), task_count)));
            }
        }
        counts.retain(|topic, _| layout.repartition_topics.contains_key(topic));
        result.internal_topics.append(&mut counts);
        Ok(result)
    }
}

/// The source topics that are given by name and are not repartition topics.
pub(crate) fn external_sources(layout: &Layout) -> impl Iterator<Item = &str> {
    let sources = layout.subtopologies.values().flat_map(|it| &it.source_topics);
    sources.filter(|topic| !layout.repartition_topics.contains_key(*topic)).map(String::as_str)
}

/// Whether a source pattern matches the topic.
pub(crate) fn is_matched(layout: &Layout, topic: &str) -> bool {
    layout.subtopologies.values().any(|subtopology| has_pattern_for(subtopology, topic))
}

fn has_pattern_for(subtopology: &SubtopologyLayout, topic: &str) -> bool {
    subtopology.source_patterns.iter().any(|pattern| pattern.is_match(topic))
}

/// The input topics by sub-topology.
type Sources<'a> = BTreeMap<i32, BTreeSet<&'a str>>;

fn resolve_sources<'a>(layout: &'a Layout, topics: &'a PartitionCounts) -> Result<Sources<'a>> {
    let mut sources = Sources::new();
    let mut read = BTreeSet::new();
    for (&number, subtopology) in &layout.subtopologies {
        let matched = topics.keys().filter(|topic| has_pattern_for(subtopology, topic));
        let inputs = matched.chain(&subtopology.source_topics).map(String::as_str);
        let inputs = inputs.collect_set();
        if let Some(topic) = inputs.iter().find(|topic| !read.insert(**topic)) {
            return Err(invalid(format!("topic {topic} matches more than one source")));
        }
        sources.insert(number, inputs);
    }
    Ok(sources)
}

/// Gives each repartition topic the largest count among the inputs of its writers, unless the
/// application has set a count.
fn count_repartitions(
    layout: &Layout,
    sources: &Sources<'_>,
    counts: &mut PartitionCounts,
) -> Result<()> {
    let mut order = repartition_order(layout, sources);
    order.retain(|topic| layout.repartition_topics[*topic].is_none());
    let mut open = Vec::new();
    // Only in a cycle must a count be derived from some of the inputs.
    for needs_all_inputs in [true, false] {
        counts.retain(|topic, _| !layout.repartition_topics.contains_key(topic));
        let fixed = layout.repartition_topics.iter();
        counts.extend(fixed.filter_map(|(topic, count)| Some((topic.clone(), (*count)?))));
        open.clone_from(&order);
        let mut previous_len = usize::MAX;
        while open.len() < previous_len {
            previous_len = open.len();
            open.retain(|&topic| {
                let all = layout.subtopologies.iter();
                let writers = all.filter(|(_, it)| it.sink_topics.contains(topic));
                let inputs = writers.flat_map(|(number, _)| &sources[number]);
                let known: Vec<_> = inputs.map(|input| counts.get(*input).copied()).collect();
                let is_ready = !(needs_all_inputs && known.contains(&None));
                let count = known.into_iter().flatten().max().filter(|_| is_ready);
                counts.extend(count.map(|count| (topic.to_owned(), count)));
                count.is_none()
            });
        }
        if open.is_empty() {
            return Ok(());
        }
    }
    Err(invalid(format!(
        "the number of partitions of repartition topic {} is unknown: \
         each source pattern must match at least one topic",
        open[0]
    )))
}

/// Adapts the repartition topics of a join to the topics whose count cannot change.
fn copartition(
    layout: &Layout,
    group: &BTreeSet<String>,
    counts: &mut PartitionCounts,
) -> Result<()> {
    let counted = group.iter().filter_map(|topic| Some((topic, *counts.get(topic)?)));
    let (flexible, fixed): (Vec<_>, Vec<_>) =
        counted.partition(|(topic, _)| layout.repartition_topics.get(*topic) == Some(&None));
    let deciding = if fixed.is_empty() { &flexible } else { &fixed };
    let Some(count) = deciding.iter().map(|(_, count)| *count).max() else {
        return Ok(());
    };
    if fixed.iter().any(|(_, other)| *other != count) {
        let topics = fixed.iter().map(|(topic, count)| format!("{topic} has {count}"));
        return Err(invalid(format!(
            "joined topics must have the same number of partitions, but {}",
            Vec::from_iter(topics).join(" and ")
        )));
    }
    counts.extend(flexible.into_iter().map(|(topic, _)| (topic.clone(), count)));
    Ok(())
}

fn invalid(message: String) -> Error {
    Error::new(ErrorKind::Topic, message)
}

#[cfg(test)]
mod tests;
