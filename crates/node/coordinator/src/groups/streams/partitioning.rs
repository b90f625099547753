//! The tasks and internal topics of a topology, given the topics that exist.
//!
//! A repartition topic has as many partitions as the largest input of its first writer, unless the
//! application or copartitioning says otherwise. A changelog has one partition for each task.
//!
//! Invariant: the counts of new topics are Kafka's, so the group can move between coordinators of
//! both kinds. They depend on the order in which Kafka visits the subtopologies.

use std::collections::BTreeMap;

use protocol::Collect;
use protocol::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use protocol::generated::group::streams_group_topology_value::{
    CopartitionGroup, Subtopology, TopicInfo,
};
use protocol::generated::streams_group_heartbeat_response::Status;
use protocol::streams_status::{
    INCORRECTLY_PARTITIONED_TOPICS, MISSING_INTERNAL_TOPICS, MISSING_SOURCE_TOPICS,
};

use super::tasks::Task;
use super::topology::{Topology, at, inputs, invalid};
use crate::groups::modern::error::GroupError;
use crate::groups::modern::metadata_hash::metadata_hash;
use crate::groups::topics::Topics;
use crate::names::SubtopologyId;

/// The number of topics that a status names.
const NAMED_COUNT_MAX: usize = 3;

#[derive(Debug, Default)]
pub(super) struct Partitioning {
    pub(super) metadata_hash: i64,
    /// The number of tasks of each subtopology; empty while there is an obstacle.
    pub(super) task_counts: BTreeMap<SubtopologyId, i32>,
    /// The reason why no task can be assigned.
    pub(super) obstacle: Option<Status<'static>>,
    pub(super) missing_topics: Vec<CreatableTopic<'static>>,
}

/// The partition counts that internal topics should have.
struct Counts<'a> {
    topics: &'a Topics,
    decided: BTreeMap<&'a str, i32>,
}

impl Partitioning {
    /// # Errors
    /// When the partition count of a repartition topic follows from nothing.
    pub(super) fn new(topology: &Topology, topics: &Topics) -> Result<Self, GroupError> {
        let metadata_hash = metadata_hash(topology.required_topics(), topics);
        let blocked = |status_code, detail: String| Self {
            metadata_hash,
            obstacle: Some(Status { status_code, status_detail: detail.into() }),
            ..Self::default()
        };
        let sources = topology.subtopologies().iter().flat_map(|it| &it.source_topics);
        let missing = sources.filter(|it| topics.with_name(it).is_none()).collect_set();
        if !missing.is_empty() {
            let names = summary(missing.into_iter().map(String::as_str));
            return Ok(blocked(
                MISSING_SOURCE_TOPICS,
                format!("Source topics {names} are missing."),
            ));
        }
        let mut counts = Counts { topics, decided: BTreeMap::new() };
        counts.decide_repartition_topics(topology)?;
        let missing_topics = match counts.decide_rest(topology) {
            Ok(missing_topics) => missing_topics,
            Err(detail) => return Ok(blocked(INCORRECTLY_PARTITIONED_TOPICS, detail)),
        };
        if !missing_topics.is_empty() {
            let names = summary(missing_topics.iter().map(|topic| &*topic.name));
            let detail = format!("Internal topics are missing: {names}");
            return Ok(Self { missing_topics, ..blocked(MISSING_INTERNAL_TOPICS, detail) });
        }
        let subtopologies = topology.subtopologies().iter();
        let task_counts =
            subtopologies.map(|it| (it.subtopology_id.as_str().into(), counts.of_tasks(it)));
        Ok(Self { metadata_hash, task_counts: task_counts.collect_map(), ..Self::default() })
    }

    pub(super) fn has_task(&self, task: &Task) -> bool {
        self.task_counts
            .get(&task.subtopology)
            .is_some_and(|count| (0..*count).contains(&task.partition))
    }
}

impl<'a> Counts<'a> {
    /// That of the topic if it exists; 0 if it is not known.
    fn of(&self, name: &str) -> i32 {
        let existing = self.topics.with_name(name).map(|topic| topic.partition_count);
        existing.or_else(|| self.decided.get(name).copied()).unwrap_or(0)
    }

    fn of_tasks(&self, subtopology: &Subtopology) -> i32 {
        inputs(subtopology).map(|name| self.of(name)).max().unwrap_or(0)
    }

    fn decide_repartition_topics(&mut self, topology: &'a Topology) -> Result<(), GroupError> {
        let subtopologies = topology.subtopologies();
        let read = || subtopologies.iter().flat_map(|it| &it.repartition_source_topics);
        self.decided
            .extend(read().filter(|it| it.partitions > 0).map(|it| (&*it.name, it.partitions)));
        let order = visiting_order(topology);
        let positions = order.iter().copied().zip(0..).collect_map();
        // Kafka makes passes until all counts are known. A visit is a pass and a position, and a
        // subtopology without a known input is visited again only when it gets one.
        let mut visits = (0..order.len()).map(|position| (0, position)).collect_set();
        let mut is_done = vec![false; order.len()];
        while let Some((pass, position)) = visits.pop_first() {
            let subtopology = &subtopologies[order[position]];
            let sources = subtopology.source_topics.iter().map(|name| self.of(name));
            let repartitioned = subtopology.repartition_source_topics.iter();
            let repartitioned = repartitioned.filter_map(|it| self.decided.get(&*it.name).copied());
            let count = if is_done[position] { None } else { sources.chain(repartitioned).max() };
            let Some(count) = count else { continue };
            is_done[position] = true;
            for sink in &subtopology.repartition_sink_topics {
                self.decided.entry(sink).or_insert(count);
                let reader = topology.reader_of(sink).map(|index| positions[&index]);
                visits.extend(reader.map(|it| (pass + usize::from(it <= position), it)));
            }
        }
        let failed = "Failed to compute number of partitions for all repartition topics";
        let mut written = subtopologies.iter().flat_map(|it| &it.repartition_sink_topics);
        if written.any(|name| !self.decided.contains_key(name.as_str())) {
            let reason = "There may be loops in the topology that cannot be resolved.";
            return Err(invalid(format!("{failed}. {reason}")));
        }
        if read().any(|topic| !self.decided.contains_key(&*topic.name)) {
            let reason = "a repartition source topic is never used as a sink topic.";
            return Err(invalid(format!("{failed}, because {reason}")));
        }
        // Unlike Kafka, keep a larger topic: a classic leader also counts later inputs.
        for topic in read().filter(|topic| topic.partitions == 0) {
            let existing = self.of(&topic.name);
            self.decided.entry(&topic.name).and_modify(|count| *count = existing.max(*count));
        }
        Ok(())
    }

    /// Applies copartitioning, and decides on the changelogs. Returns the topics to create, or the
    /// description of a mismatch.
    fn decide_rest(
        &mut self,
        topology: &'a Topology,
    ) -> Result<Vec<CreatableTopic<'static>>, String> {
        let read = topology.subtopologies().iter().flat_map(|it| &it.repartition_source_topics);
        let fixed = read.map(|it| it.partitions).filter(|count| *count > 0).collect_set();
        let common_fixed = fixed.first().copied().filter(|_| fixed.len() == 1);
        for index in visiting_order(topology) {
            let subtopology = &topology.subtopologies()[index];
            for group in &subtopology.copartition_groups {
                self.copartition(subtopology, group, common_fixed)?;
            }
        }
        let mut missing = BTreeMap::new();
        for subtopology in topology.subtopologies() {
            let task_count = self.of_tasks(subtopology);
            let repartitioned = subtopology.repartition_source_topics.iter();
            let repartitioned = repartitioned.map(|it| (it, self.decided[&*it.name]));
            let changelogs = subtopology.state_changelog_topics.iter().map(|it| (it, task_count));
            for (topic, expected) in repartitioned.chain(changelogs) {
                match self.topics.with_name(&topic.name).map(|it| it.partition_count) {
                    None => drop(missing.insert(&topic.name, creatable(topic, expected))),
                    Some(found) if found == expected => {}
                    Some(found) => {
                        return Err(format!(
                            "Existing topic {} has different number of partitions: expected \
                             {expected}, found {found}",
                            topic.name
                        ));
                    }
                }
            }
        }
        Ok(missing.into_values().collect())
    }

    /// Source topics decide, or else repartition topics with a fixed count, or else the largest.
    /// As in Kafka, a fixed count anywhere in the topology also applies, unless a topic of the
    /// group exists with a different count.
    fn copartition(
        &mut self,
        subtopology: &'a Subtopology,
        group: &CopartitionGroup,
        common_fixed: Option<i32>,
    ) -> Result<(), String> {
        let repartitioned = group.repartition_source_topics.iter();
        let repartitioned =
            repartitioned.filter_map(|it| at(&subtopology.repartition_source_topics, *it));
        let repartitioned = Vec::from_iter(repartitioned);
        let fixed = || repartitioned.iter().filter(|topic| topic.partitions > 0);
        let sources =
            group.source_topics.iter().filter_map(|it| at(&subtopology.source_topics, *it));
        let mut deciding = sources.map(|name| (name, self.of(name))).collect_map();
        if deciding.is_empty() {
            deciding.extend(fixed().map(|topic| (&topic.name, topic.partitions)));
        }
        if deciding.values().min() != deciding.values().max() {
            let counts = Vec::from_iter(deciding.iter().map(|(name, it)| format!("{name}={it}")));
            let mismatch = "Following topics do not have the same number of partitions";
            return Err(format!("{mismatch}: [{{{}}}]", counts.join(", ")));
        }
        let largest = || repartitioned.iter().map(|topic| self.of(&topic.name)).max();
        let mut existing = repartitioned.iter().filter_map(|it| self.topics.with_name(&it.name));
        let common_fixed =
            common_fixed.filter(|count| existing.all(|it| it.partition_count == *count));
        let count = deciding.into_values().next().or(common_fixed).or_else(largest).unwrap_or(0);
        if let Some(TopicInfo { name, partitions, .. }) = fixed().find(|it| it.partitions != count)
        {
            return Err(format!(
                "Number of partitions [{partitions}] of repartition topic [{name}] doesn't match \
                 number of partitions [{count}] of the source topic."
            ));
        }
        self.decided.extend(repartitioned.iter().map(|topic| (&*topic.name, count)));
        Ok(())
    }
}

/// The indexes of the subtopologies, in the order of a Java `HashMap` by their ids.
fn visiting_order(topology: &Topology) -> Vec<usize> {
    let subtopologies = topology.subtopologies();
    let mut order = Vec::from_iter(0..subtopologies.len());
    java::hash::sort(&mut order, |index| java::hash::string(&subtopologies[*index].subtopology_id));
    order
}

fn creatable(topic: &TopicInfo, num_partitions: i32) -> CreatableTopic<'static> {
    let configs = topic.topic_configs.iter().map(|it| CreatableTopicConfig {
        name: it.key.clone().into(),
        value: Some(it.value.clone().into()),
    });
    CreatableTopic {
        name: topic.name.clone().into(),
        num_partitions,
        replication_factor: if topic.replication_factor == 0 {
            -1
        } else {
            topic.replication_factor
        },
        configs: configs.collect(),
        ..CreatableTopic::default()
    }
}

fn summary<'a>(names: impl ExactSizeIterator<Item = &'a str>) -> String {
    let omitted = names.len().saturating_sub(NAMED_COUNT_MAX);
    let named = Vec::from_iter(names.take(NAMED_COUNT_MAX)).join(", ");
    if omitted == 0 { named } else { format!("{named} and {omitted} additional topics") }
}
