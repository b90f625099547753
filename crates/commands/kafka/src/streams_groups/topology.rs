//! `--describe --topology`: the nodes of a topology, as text and as JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use client::group::streams::{NodeKind, Topology, TopologyNode};
use terminal::json_line::Object;
use terminal::output::Output;

/// The id of a sub-topology, whether the sub-topology belongs to a global store, and its nodes.
type Part<'a> = (String, bool, &'a [TopologyNode]);

pub(super) fn print(group: &str, topology: &Topology, out: &mut dyn Output) -> io::Result<()> {
    let subtopologies = topology.subtopologies.iter();
    let mut parts: Vec<Part<'_>> =
        subtopologies.map(|(id, it)| (id.clone(), false, &*it.nodes)).collect();
    // The ids are sorted as text, so a stable sort by length puts 9 before 10.
    parts.sort_by_key(|(id, ..)| id.len());
    for nodes in &topology.global_stores {
        parts.push((parts.len().to_string(), true, nodes));
    }
    let objects = parts.iter().flat_map(|(id, is_global, nodes)| {
        nodes.iter().map(move |node| {
            let (kind, key, names) = match &node.kind {
                NodeKind::Source(topics) => ("source", "topics", Vec::from_iter(topics.clone())),
                NodeKind::Processor(stores) => {
                    ("processor", "stores", Vec::from_iter(stores.clone()))
                }
                NodeKind::Sink(topic) => ("sink", "topics", Vec::from_iter(topic.clone())),
            };
            let object = Object::new().with("group", group).with("subtopology", id.as_str());
            let object = object.with("global", *is_global).with("node", node.name.as_str());
            let successors = Vec::from_iter(node.successors.clone());
            object.with("type", kind).with(key, names).with("successors", successors)
        })
    });
    out.rows(objects, || format!("Topologies:\n{}\n", String::from_iter(parts.iter().map(text))))
}

fn text((id, is_global, nodes): &Part<'_>) -> String {
    let mut predecessors = BTreeMap::<_, BTreeSet<_>>::new();
    for node in *nodes {
        for successor in &node.successors {
            predecessors.entry(successor).or_default().insert(node.name.clone());
        }
    }
    let nodes = nodes.iter().map(|TopologyNode { name, kind, successors }| {
        let to = arrow("-->", successors);
        let from = arrow("<--", &predecessors.remove(name).unwrap_or_default());
        match kind {
            NodeKind::Source(it) => format!("    Source: {name} (topics: [{}])\n{to}", joined(it)),
            NodeKind::Processor(it) => {
                format!("    Processor: {name} (stores: [{}])\n{to}{from}", joined(it))
            }
            NodeKind::Sink(it) => {
                format!("    Sink: {name} (topic: {})\n{from}", it.as_deref().unwrap_or("null"))
            }
        }
    });
    let remark = if *is_global { " for global store (will not generate tasks)" } else { "" };
    format!("   Sub-topology: {id}{remark}\n{}\n", String::from_iter(nodes))
}

fn arrow(direction: &str, names: &BTreeSet<String>) -> String {
    let names = if names.is_empty() { "none".to_owned() } else { joined(names) };
    format!("      {direction} {names}\n")
}

fn joined(names: &BTreeSet<String>) -> String {
    Vec::from_iter(names.iter().map(String::as_str)).join(", ")
}
