//! A topology as the coordinator of a streams group knows it, and its form in requests.
//!
//! Invariant: lists have the same order as in Java's client. Kafka rejects a member whose topology
//! differs from the group's topology, even if only the order differs.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use protocol::Collect;
use protocol::generated::streams_group_heartbeat_request as heartbeat;
use protocol::generated::streams_group_topology_description_update_request as update;
use protocol::streams_status::{PROCESSOR_NODE, SINK_NODE, SOURCE_NODE};

/// The topics and nodes of an application.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Topology {
    /// By id.
    pub subtopologies: BTreeMap<String, Subtopology>,
    /// The source and the processor of each global store.
    pub global_stores: Vec<[TopologyNode; 2]>,
}

/// A part of a topology that is connected to the others only by topics.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Subtopology {
    /// The input topics that are not internal.
    pub source_topics: BTreeSet<String>,
    /// The internal topics that it reads.
    pub repartition_source_topics: BTreeMap<String, InternalTopic>,
    /// The internal topics that it writes to.
    pub repartition_sink_topics: BTreeSet<String>,
    /// The changelogs of its stores, which may be source topics too.
    pub changelog_topics: BTreeMap<String, InternalTopic>,
    /// Input topics that need the same number of partitions. A coordinator does not report them.
    pub copartition_groups: Vec<Vec<String>>,
    /// Empty if no member has described them (KIP-1331).
    pub nodes: Vec<TopologyNode>,
}

/// The settings with which the coordinator creates a topic.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InternalTopic {
    /// 0 if it follows from other topics.
    pub partitions: i32,
    /// 0 or -1 for the broker's default.
    pub replication_factor: i16,
    /// The topic configuration.
    pub configs: BTreeMap<String, String>,
}

/// A step of processing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopologyNode {
    /// Unique in the topology.
    pub name: String,
    /// Its role.
    pub kind: NodeKind,
    /// The names of the nodes that receive its output.
    pub successors: BTreeSet<String>,
}

/// The role of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NodeKind {
    /// Reads these topics.
    Source(BTreeSet<String>),
    /// Processes records with these stores.
    Processor(BTreeSet<String>),
    /// Writes to this topic, or to one that is chosen for each record.
    Sink(Option<String>),
}

impl Topology {
    /// The source and repartition topics of all sub-topologies.
    pub fn input_topics(&self) -> impl Iterator<Item = &str> {
        self.subtopologies.values().flat_map(Subtopology::input_topics)
    }

    pub(super) fn to_request(&self) -> heartbeat::Topology<'_> {
        let subtopologies = self.subtopologies.iter().map(|(id, it)| heartbeat::Subtopology {
            subtopology_id: id.into(),
            source_topics: names(&it.source_topics),
            source_topic_regex: Vec::new(),
            state_changelog_topics: topic_infos(&it.changelog_topics),
            repartition_sink_topics: names(&it.repartition_sink_topics),
            repartition_source_topics: topic_infos(&it.repartition_source_topics),
            copartition_groups: Vec::from_iter(it.copartition_groups.iter().map(|group| {
                heartbeat::CopartitionGroup {
                    source_topics: indexes(group, it.source_topics.iter()),
                    source_topic_regex: Vec::new(),
                    repartition_source_topics: indexes(group, it.repartition_source_topics.keys()),
                }
            })),
        });
        heartbeat::Topology { epoch: 0, subtopologies: subtopologies.collect() }
    }

    pub(super) fn to_description(&self) -> update::TopologyDescription<'_> {
        let subtopologies = self.subtopologies.iter().map(|(id, it)| {
            let nodes = it.nodes.iter().map(TopologyNode::to_request).collect();
            update::TopologyDescriptionSubtopology { subtopology_id: id.into(), nodes }
        });
        let global_stores = self.global_stores.iter().map(|nodes| {
            let [source, processor] = nodes.each_ref().map(TopologyNode::to_request);
            update::TopologyDescriptionGlobalStore { source, processor }
        });
        update::TopologyDescription {
            subtopologies: subtopologies.collect(),
            global_stores: global_stores.collect(),
        }
    }
}

impl Subtopology {
    /// The source and repartition topics that it reads.
    pub fn input_topics(&self) -> impl Iterator<Item = &str> {
        self.source_topics.iter().chain(self.repartition_source_topics.keys()).map(String::as_str)
    }
}

impl TopologyNode {
    fn to_request(&self) -> update::TopologyDescriptionNode<'_> {
        let mut node = update::TopologyDescriptionNode {
            name: self.name.as_str().into(),
            successors: names(&self.successors),
            ..Default::default()
        };
        match &self.kind {
            NodeKind::Source(it) => (node.node_type, node.source_topics) = (SOURCE_NODE, names(it)),
            NodeKind::Processor(it) => (node.node_type, node.stores) = (PROCESSOR_NODE, names(it)),
            NodeKind::Sink(it) => {
                (node.node_type, node.sink_topic) = (SINK_NODE, it.as_ref().map(Into::into))
            }
        }
        node
    }
}

pub(super) fn key_values(pairs: &BTreeMap<String, String>) -> Vec<heartbeat::KeyValue<'_>> {
    let pairs = pairs.iter();
    pairs.map(|(key, value)| heartbeat::KeyValue { key: key.into(), value: value.into() }).collect()
}

fn names(names: &BTreeSet<String>) -> Vec<Cow<'_, str>> {
    names.iter().map(Into::into).collect()
}

fn topic_infos(topics: &BTreeMap<String, InternalTopic>) -> Vec<heartbeat::TopicInfo<'_>> {
    let topics = topics.iter().map(|(name, topic)| heartbeat::TopicInfo {
        name: name.into(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        topic_configs: key_values(&topic.configs),
    });
    topics.collect()
}

/// The positions in `listed` of the topics of the group that it has.
fn indexes<'a>(group: &[String], listed: impl Iterator<Item = &'a String>) -> Vec<i16> {
    let positions = listed.zip(0..=i16::MAX).collect_map();
    group.iter().filter_map(|topic| positions.get(topic).copied()).collect()
}
