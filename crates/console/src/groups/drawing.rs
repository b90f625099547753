//! The topology of a streams group, as nodes and edges for its page. Pure.

use std::collections::BTreeSet;

use client::group::streams::{NodeKind, Subtopology, Topology, TopologyNode};
use protocol::Collect;
use serde::Serialize;

/// A sub-topology.
#[derive(Debug, Serialize)]
pub(crate) struct Drawing {
    title: String,
    nodes: Vec<DrawnNode>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
struct DrawnNode {
    name: String,
    kind: &'static str,
    /// The topics of a source or sink, or the stores of a processor.
    details: BTreeSet<String>,
    successors: BTreeSet<String>,
}

pub(super) fn drawings(topology: Topology) -> Vec<Drawing> {
    let mut subtopologies = Vec::from_iter(topology.subtopologies);
    // Numbers in their order: 9 before 10.
    subtopologies.sort_by_key(|(id, _)| id.len());
    let local = subtopologies.into_iter().map(|(id, it)| (format!("Sub-topology {id}"), nodes(it)));
    let global = topology.global_stores.into_iter().map(|it| ("Global store".into(), it.into()));
    let drawing = |(title, nodes): (_, Vec<_>)| Drawing {
        title,
        nodes: nodes.into_iter().map(drawn).collect(),
    };
    local.chain(global).map(drawing).collect()
}

/// Without a description, one node stands for all processors.
fn nodes(subtopology: Subtopology) -> Vec<TopologyNode> {
    if !subtopology.nodes.is_empty() {
        return subtopology.nodes;
    }
    let node = |name: String, kind, successors| TopologyNode { name, kind, successors };
    let inputs = NodeKind::Source(subtopology.input_topics().map(Into::into).collect_set());
    let changelogs = NodeKind::Processor(subtopology.changelog_topics.into_keys().collect_set());
    let sinks = subtopology.repartition_sink_topics;
    let mut nodes = vec![
        node("Input topics".into(), inputs, ["All processors".into()].into()),
        node("All processors".into(), changelogs, sinks.clone()),
    ];
    nodes.extend(sinks.into_iter().map(|it| node(it, NodeKind::Sink(None), BTreeSet::new())));
    nodes
}

fn drawn(TopologyNode { name, kind, successors }: TopologyNode) -> DrawnNode {
    let (kind, details) = match kind {
        NodeKind::Source(topics) => ("source", topics),
        NodeKind::Processor(stores) => ("processor", stores),
        NodeKind::Sink(topic) => ("sink", topic.into_iter().collect_set()),
    };
    DrawnNode { name, kind, details, successors }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topology_without_a_description_is_drawn_from_its_topics() {
        let part = Subtopology {
            source_topics: ["orders".into()].into(),
            repartition_sink_topics: ["by-key".into()].into(),
            ..Subtopology::default()
        };
        let subtopologies = ["10", "9"].map(|id| (id.to_owned(), part.clone())).into();
        let drawn = drawings(Topology { subtopologies, global_stores: Vec::new() });
        assert_eq!([&drawn[0].title, &drawn[1].title], ["Sub-topology 9", "Sub-topology 10"]);
        let [source, processor, sink] = &drawn[0].nodes[..] else { panic!("{drawn:?}") };
        assert!(source.details.contains("orders") && source.successors.contains(&processor.name));
        assert!(processor.successors.contains(&sink.name));
    }
}
