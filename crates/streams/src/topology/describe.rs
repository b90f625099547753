//! The description of a topology, as the text of Java's `Topology#describe()` and as a diagram.
//!
//! Nodes are ordered as in Java: by the size of their subtree, largest first, and then by name.
//! Java prints the topics, stores, children and parents of a node in an order that depends on hash
//! codes; here topics and stores are ordered by name, and children and parents like all nodes.

use std::cmp::Reverse;
use std::fmt::{self, Formatter};

use protocol::Collect;

use super::{NodeKind, Plan, Topics, Topology};
use crate::error::Result;

/// The sub-topologies and nodes of a valid topology. It is displayed as Java displays it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Description {
    /// The index is the number of the sub-topology.
    pub(super) subtopologies: Vec<SubtopologyDescription>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SubtopologyDescription {
    pub(super) is_global: bool,
    pub(super) nodes: Vec<NodeDescription>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NodeDescription {
    pub(super) name: String,
    pub(super) role: Role,
    pub(super) children: Vec<String>,
    parents: Vec<String>,
}

/// The kind of a node. The names of repartition topics lack the application id, as in Java.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Role {
    Source { topics: Vec<String> },
    PatternSource { pattern: String },
    Processor { stores: Vec<String> },
    Sink { topic: String },
    DynamicSink,
}

impl Topology {
    /// Describes the sub-topologies and their nodes.
    ///
    /// # Errors
    /// If the topology is invalid.
    pub fn describe(&self) -> Result<Description> {
        let plan = Plan::new(self.clone())?;
        let sizes = self.subtree_sizes();
        let subtopologies = plan.subtopologies.iter().map(|subtopology| {
            let nodes = self.ordered(&subtopology.nodes, &sizes).into_iter();
            SubtopologyDescription {
                is_global: subtopology.is_global,
                nodes: nodes.map(|index| self.describe_node(index, &sizes)).collect(),
            }
        });
        Ok(Description { subtopologies: subtopologies.collect() })
    }

    /// The size of the subtree of each node, in which a node counts once for each path to it.
    fn subtree_sizes(&self) -> Vec<u64> {
        let mut sizes = vec![1; self.nodes.len()];
        for (index, node) in self.nodes.iter().enumerate().rev() {
            let children = node.children.iter().map(|child| sizes[*child]);
            sizes[index] = children.fold(1, u64::saturating_add);
        }
        sizes
    }

    fn ordered(&self, indexes: &[usize], sizes: &[u64]) -> Vec<usize> {
        let mut indexes = indexes.to_vec();
        indexes.sort_by_cached_key(|index| {
            // Java compares strings by their UTF-16 code units.
            let name: Vec<u16> = self.nodes[*index].name.encode_utf16().collect();
            (Reverse(sizes[*index]), name)
        });
        indexes.dedup();
        indexes
    }

    fn describe_node(&self, index: usize, sizes: &[u64]) -> NodeDescription {
        let node = &self.nodes[index];
        let role = match &node.kind {
            NodeKind::Source { topics: Topics::Names(names), .. } => {
                let topics = names.iter().map(|name| self.short_name(name)).collect_set();
                Role::Source { topics: topics.into_iter().collect() }
            }
            NodeKind::Source { topics: Topics::Pattern(pattern), .. } => {
                Role::PatternSource { pattern: pattern.clone() }
            }
            NodeKind::Processor(_) => {
                Role::Processor { stores: node.stores.iter().map(ToString::to_string).collect() }
            }
            NodeKind::Sink { topic: Some(name), .. } => Role::Sink { topic: self.short_name(name) },
            NodeKind::Sink { topic: None, .. } => Role::DynamicSink,
        };
        let names = |indexes: &[usize]| {
            let indexes = self.ordered(indexes, sizes).into_iter();
            indexes.map(|index| self.nodes[index].name.to_string()).collect()
        };
        let (children, parents) = (names(&node.children), names(&node.parents));
        NodeDescription { name: node.name.to_string(), role, children, parents }
    }

    fn short_name(&self, topic: &str) -> String {
        let unprefixed = topic.strip_prefix(&format!("{}-", self.application_id));
        let is_internal = self.repartition_topics.contains_key(topic);
        unprefixed.filter(|_| is_internal).unwrap_or(topic).to_owned()
    }
}

impl fmt::Display for Description {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        formatter.write_str("Topologies:\n ")?;
        for (number, subtopology) in self.subtopologies.iter().enumerate() {
            let (remark, end) = if subtopology.is_global {
                (" for global store (will not generate tasks)", "")
            } else {
                ("", "\n")
            };
            writeln!(formatter, "  Sub-topology: {number}{remark}")?;
            subtopology.nodes.iter().try_for_each(|node| write!(formatter, "{node}"))?;
            formatter.write_str(end)?;
        }
        Ok(())
    }
}

impl fmt::Display for NodeDescription {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        let (kind, details) = match &self.role {
            Role::Source { topics } => ("Source", format!("topics: [{}]", topics.join(", "))),
            Role::PatternSource { pattern } => ("Source", format!("topics: {pattern}")),
            Role::Processor { stores } => ("Processor", format!("stores: [{}]", stores.join(", "))),
            Role::Sink { topic } => ("Sink", format!("topic: {topic}")),
            Role::DynamicSink => ("Sink", "extractor class: closure".to_owned()),
        };
        writeln!(formatter, "    {kind}: {} ({details})", self.name)?;
        if !self.children.is_empty() {
            writeln!(formatter, "      --> {}", self.children.join(", "))?;
        } else if !matches!(self.role, Role::Sink { .. } | Role::DynamicSink) {
            writeln!(formatter, "      --> none")?;
        }
        if !self.parents.is_empty() {
            writeln!(formatter, "      <-- {}", self.parents.join(", "))?;
        }
        Ok(())
    }
}
