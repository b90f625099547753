//! The description of a topology that a streams group keeps for tools and the console (KIP-1331).

use client::group::streams::{self, NodeKind, TopologyNode};
use protocol::Collect;

use super::Topology;
use super::describe::{NodeDescription, Role};
use crate::error::Result;

impl Topology {
    /// Adds the nodes and the global stores to the topics that the group knows.
    pub(crate) fn add_nodes_to(&self, topics: &mut streams::Topology) -> Result<()> {
        for (number, described) in self.describe()?.subtopologies.into_iter().enumerate() {
            let nodes = Vec::from_iter(described.nodes.into_iter().map(|it| self.group_node(it)));
            match topics.subtopologies.get_mut(&number.to_string()) {
                Some(subtopology) => subtopology.nodes = nodes,
                None => topics.global_stores.extend(<[_; 2]>::try_from(nodes)),
            }
        }
        Ok(())
    }

    /// Unlike the text of a description, it has the full names of repartition topics.
    fn group_node(&self, node: NodeDescription) -> TopologyNode {
        let full_name = |topic: String| {
            let prefixed = format!("{}-{topic}", self.application_id);
            if self.repartition_topics.contains_key(&prefixed) { prefixed } else { topic }
        };
        let kind = match node.role {
            Role::Source { topics } => {
                NodeKind::Source(topics.into_iter().map(full_name).collect_set())
            }
            Role::PatternSource { pattern } => NodeKind::Source([pattern].into()),
            Role::Processor { stores } => NodeKind::Processor(stores.into_iter().collect_set()),
            Role::Sink { topic } => NodeKind::Sink(Some(full_name(topic))),
            Role::DynamicSink => NodeKind::Sink(None),
        };
        TopologyNode { name: node.name, kind, successors: node.children.into_iter().collect_set() }
    }
}
