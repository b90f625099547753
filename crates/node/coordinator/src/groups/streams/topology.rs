//! The topology of a streams group: the topics that each subtopology reads and writes.
//!
//! Departs from Kafka in that every malformed topology is STREAMS_INVALID_TOPOLOGY, where Kafka has
//! UNKNOWN_SERVER_ERROR for some. Only one subtopology may read a topic, as in Kafka Streams, so a
//! group has at most as many tasks as the cluster has partitions.

use std::collections::{BTreeMap, BTreeSet};

use protocol::generated::group::StreamsGroupTopologyValue;
use protocol::generated::group::streams_group_topology_value::{
    CopartitionGroup, Subtopology, TopicConfig, TopicInfo,
};
use protocol::generated::streams_group_heartbeat_request as request;
use protocol::{Collect, ErrorCode};

use crate::groups::modern::error::GroupError;

#[derive(Debug, PartialEq)]
pub(super) struct Topology {
    /// Its subtopologies are ordered by id, shorter ids first.
    pub(super) record: StreamsGroupTopologyValue,
    /// For each source topic, the index of its subtopology.
    readers: BTreeMap<String, usize>,
}

impl Topology {
    pub(super) fn new(mut record: StreamsGroupTopologyValue) -> Self {
        record
            .subtopologies
            .sort_by(|a, b| order(&a.subtopology_id).cmp(&order(&b.subtopology_id)));
        let readers = record.subtopologies.iter().enumerate();
        let readers =
            readers.flat_map(|(index, it)| inputs(it).map(move |name| (name.to_owned(), index)));
        Self { readers: readers.collect_map(), record }
    }

    pub(super) fn of_request(topology: &request::Topology<'_>) -> Result<Self, GroupError> {
        let subtopologies = topology.subtopologies.iter().map(subtopology_of).collect();
        let record = StreamsGroupTopologyValue {
            epoch: topology.epoch,
            subtopologies,
            description: Vec::new(),
        };
        let topology = Self::new(record);
        topology.check().map_err(invalid)?;
        Ok(topology)
    }

    pub(super) fn subtopologies(&self) -> &[Subtopology] {
        &self.record.subtopologies
    }

    pub(super) fn subtopology(&self, id: &str) -> Option<&Subtopology> {
        let found =
            self.subtopologies().binary_search_by(|it| order(&it.subtopology_id).cmp(&order(id)));
        self.subtopologies().get(found.ok()?)
    }

    /// The index of the subtopology that reads a topic.
    pub(super) fn reader_of(&self, topic: &str) -> Option<usize> {
        self.readers.get(topic).copied()
    }

    /// The source topics and the internal topics.
    pub(super) fn required_topics(&self) -> BTreeSet<&str> {
        let changelogs = self.subtopologies().iter().flat_map(|it| &it.state_changelog_topics);
        self.readers.keys().chain(changelogs.map(|it| &it.name)).map(String::as_str).collect_set()
    }

    fn check(&self) -> Result<(), String> {
        if self.record.epoch < 0 {
            return Err("Topology epoch must be non-negative.".to_owned());
        }
        let mut ids = BTreeSet::new();
        for (index, subtopology) in self.subtopologies().iter().enumerate() {
            let id = &subtopology.subtopology_id;
            if !ids.insert(id) {
                return Err(format!("Subtopology {id} is defined twice."));
            }
            if let Some(topic) = inputs(subtopology).find(|it| self.reader_of(it) != Some(index)) {
                return Err(format!("Topic {topic} is a source of several subtopologies."));
            }
            check_subtopology(subtopology)?;
        }
        Ok(())
    }
}

pub(super) fn invalid(message: impl Into<String>) -> GroupError {
    GroupError::new(ErrorCode::STREAMS_INVALID_TOPOLOGY, message)
}

/// The topics that a subtopology reads.
pub(super) fn inputs(subtopology: &Subtopology) -> impl Iterator<Item = &str> {
    let repartitioned = subtopology.repartition_source_topics.iter().map(|topic| &topic.name);
    subtopology.source_topics.iter().chain(repartitioned).map(String::as_str)
}

/// The element at an index of a copartition group.
pub(super) fn at<T>(topics: &[T], index: i16) -> Option<&T> {
    topics.get(usize::try_from(index).ok()?)
}

/// Ids are numbers in practice, and this is their order.
const fn order(id: &str) -> (usize, &str) {
    (id.len(), id)
}

fn check_subtopology(subtopology: &Subtopology) -> Result<(), String> {
    let Subtopology { subtopology_id: id, source_topics, repartition_source_topics, .. } =
        subtopology;
    if let Some(topic) = subtopology.state_changelog_topics.iter().find(|it| it.partitions != 0) {
        return Err(format!(
            "Changelog topic {} must have an undefined partition count, but it is set to {}.",
            topic.name, topic.partitions
        ));
    }
    if let Some(topic) = repartition_source_topics.iter().find(|it| it.partitions < 0) {
        return Err(format!("Repartition topic {} has a negative partition count.", topic.name));
    }
    if inputs(subtopology).next().is_none() {
        return Err(format!("No source topics found for subtopology {id}"));
    }
    let is_in_range = subtopology.copartition_groups.iter().all(|group| {
        group.source_topics.iter().all(|index| at(source_topics, *index).is_some())
            && (group.repartition_source_topics.iter())
                .all(|index| at(repartition_source_topics, *index).is_some())
    });
    if !is_in_range {
        return Err(format!("A copartition group of subtopology {id} has an index out of range."));
    }
    Ok(())
}

fn subtopology_of(subtopology: &request::Subtopology<'_>) -> Subtopology {
    let names =
        |names: &[std::borrow::Cow<'_, str>]| names.iter().map(ToString::to_string).collect();
    let groups = subtopology.copartition_groups.iter().map(|group| CopartitionGroup {
        source_topics: group.source_topics.clone(),
        source_topic_regex: group.source_topic_regex.clone(),
        repartition_source_topics: group.repartition_source_topics.clone(),
    });
    Subtopology {
        subtopology_id: subtopology.subtopology_id.to_string(),
        source_topics: names(&subtopology.source_topics),
        source_topic_regex: names(&subtopology.source_topic_regex),
        state_changelog_topics: subtopology.state_changelog_topics.iter().map(topic_of).collect(),
        repartition_sink_topics: names(&subtopology.repartition_sink_topics),
        repartition_source_topics: subtopology
            .repartition_source_topics
            .iter()
            .map(topic_of)
            .collect(),
        copartition_groups: groups.collect(),
    }
}

fn topic_of(topic: &request::TopicInfo<'_>) -> TopicInfo {
    let configs = topic.topic_configs.iter();
    let configs =
        configs.map(|it| TopicConfig { key: it.key.to_string(), value: it.value.to_string() });
    TopicInfo {
        name: topic.name.to_string(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        topic_configs: configs.collect(),
    }
}
