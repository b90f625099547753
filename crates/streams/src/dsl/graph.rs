//! The logical graph of the DSL, the counter of generated names, and a position in the graph.
//!
//! Invariants:
//! - An operator takes a number from the counter wherever Java does, even if the name is not used.
//! - A step is written after its parents, and otherwise in the order in which steps were attached.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use client::topics::validate_name;
use protocol::Collect;
use protocol::sync::lock;

use super::lineage::Flag;
use super::merge_repartitions::merge_repartitions;
use super::step::{Role, Step};
use crate::optimization::Optimization;
use crate::processor::{NodeFactory, Processor, from_fn, node_factory};
use crate::record::{Data, Record};
use crate::topology::{NodeKind, Topology};

pub(super) const SOURCE: &str = "KSTREAM-SOURCE-";
pub(super) const SINK: &str = "KSTREAM-SINK-";
pub(super) const FILTER: &str = "KSTREAM-FILTER-";

/// A shared handle of the logical graph of one application.
#[derive(Clone)]
pub(super) struct Graph(Arc<Mutex<Steps>>);

#[derive(Default)]
struct Steps {
    all: Vec<Step>,
    name_count: u32,
    attach_count: usize,
    /// Sets of the names of sources.
    copartitioned: Vec<BTreeSet<String>>,
    mistake: Option<String>,
    optimizations: BTreeSet<Optimization>,
    has_java_table_changes: Flag,
}

/// The node that the next operator of a stream or table is attached to.
#[derive(Clone)]
pub(super) struct Cursor {
    pub(super) graph: Graph,
    pub(super) step: usize,
    pub(super) name: String,
    /// The sources that the records come from, in this sub-topology.
    pub(super) sources: BTreeSet<String>,
    /// Whether the key may have changed since the source.
    pub(super) needs_repartition: bool,
    /// The grace period of the windowed aggregation that the records come from.
    pub(super) grace_ms: Option<i64>,
    /// The size of its time windows, which is not in the bytes of their keys.
    pub(super) window_size_ms: Option<i64>,
    /// The name that the application has given to the next operator.
    pub(super) next_name: Option<String>,
}

impl Graph {
    pub(super) fn new(optimizations: &[Optimization]) -> Self {
        let optimizations = optimizations.iter().copied().collect_set();
        Self(Arc::new(Mutex::new(Steps { optimizations, ..Steps::default() })))
    }

    pub(super) fn applies(&self, optimization: Optimization) -> bool {
        lock(&self.0).optimizations.contains(&optimization)
    }

    pub(super) fn has_java_table_changes(&self) -> Flag {
        lock(&self.0).has_java_table_changes.clone()
    }

    pub(super) fn generate_name(&self, prefix: &str) -> String {
        let mut steps = lock(&self.0);
        steps.name_count += 1;
        format!("{prefix}{:010}", steps.name_count - 1)
    }

    pub(super) fn store_name(&self, prefix: &str) -> String {
        self.generate_name(&format!("{prefix}STATE-STORE-"))
    }

    /// The given name with a suffix, or a generated name. Takes a number in both cases.
    pub(super) fn name(&self, given: Option<&str>, suffix: &str, prefix: &str) -> String {
        let generated = self.generate_name(prefix);
        let Some(given) = given else { return generated };
        if let Err(error) = validate_name(given) {
            self.reject(format!("the name {given:?} is invalid: {error}"));
        }
        format!("{given}{suffix}")
    }

    /// Adds a step, and returns its index.
    pub(super) fn add(
        &self,
        parents: &[&Cursor],
        write: impl Fn(&mut Topology, bool) + Send + Sync + 'static,
    ) -> usize {
        let parents = parents.iter().filter(|parent| self.has(parent));
        let parents = parents.map(|parent| parent.step).collect();
        let mut steps = lock(&self.0);
        let priority = steps.next_priority();
        steps.all.push(Step::new(parents, priority, Arc::new(write)));
        steps.all.len() - 1
    }

    /// Requires the topics of the sources of both cursors to have the same number of partitions,
    /// and returns the sources.
    pub(super) fn copartition(&self, left: &Cursor, right: &Cursor) -> BTreeSet<String> {
        let sources = &left.sources | &right.sources;
        if self.has(right) {
            lock(&self.0).copartitioned.push(sources.clone());
        }
        sources
    }

    /// Makes the topology invalid. Only the first mistake is reported.
    pub(super) fn reject(&self, mistake: String) {
        lock(&self.0).mistake.get_or_insert(mistake);
    }

    /// Whether the cursor belongs to this graph. If not, the topology is invalid.
    pub(super) fn has(&self, cursor: &Cursor) -> bool {
        let is_own = Arc::ptr_eq(&self.0, &cursor.graph.0);
        if !is_own {
            self.reject(format!("{} belongs to another application", cursor.name));
        }
        is_own
    }

    pub(super) fn write(&self, topology: &mut Topology) {
        let steps = lock(&self.0);
        if let Some(mistake) = &steps.mistake {
            topology.reject(mistake.clone());
        }
        topology.optimizations.clone_from(&steps.optimizations);
        let (mut all, mut replaced) = (steps.all.clone(), BTreeMap::new());
        if steps.optimizations.contains(&Optimization::MergeRepartitionTopics) {
            match merge_repartitions(&mut all) {
                Ok(sources) => replaced = sources,
                Err(mistake) => return topology.reject(mistake),
            }
        }
        let mut waiting: Vec<usize> = (0..all.len()).collect();
        waiting.sort_by_key(|index| all[*index].priority);
        let mut written = BTreeSet::new();
        while let Some(position) = waiting
            .iter()
            .position(|index| all[*index].parents.iter().all(|it| written.contains(it)))
        {
            let index = waiting.remove(position);
            topology.moved_parents.clone_from(&all[index].moved_parents);
            (all[index].write)(topology, all[index].keeps_null_keys);
            written.insert(index);
        }
        topology.moved_parents.clear();
        let groups = &mut topology.copartitioned_sources;
        for sources in &steps.copartitioned {
            let sources: BTreeSet<String> =
                sources.iter().map(|name| replaced.get(name).unwrap_or(name).clone()).collect_set();
            let overlapping = groups.extract_if(.., |group| !group.is_disjoint(&sources));
            let merged = overlapping.flatten().chain(sources.iter().cloned()).collect_set();
            groups.push(merged);
        }
    }
}

impl Steps {
    fn next_priority(&mut self) -> usize {
        self.attach_count += 1;
        self.attach_count
    }
}

impl Cursor {
    /// The position at a source node that a step adds.
    pub(super) fn at_source(graph: &Graph, step: usize, name: String) -> Self {
        Self {
            graph: graph.clone(),
            step,
            sources: [name.clone()].into(),
            name,
            needs_repartition: false,
            grace_ms: None,
            window_size_ms: None,
            next_name: None,
        }
    }

    /// Adds a node that forwards the records of all parents, of which there is at least one.
    pub(super) fn merge<K: Data, V: Data>(parents: &[&Self], name: String) -> Self {
        let mut names: Vec<String> = parents.iter().map(|parent| parent.name.clone()).collect();
        names.dedup();
        let node = name.clone();
        let step = parents[0].graph.add(parents, move |topology, _| {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            let forward = from_fn(|record: Record<K, V>, context| context.forward(record));
            write_processor(topology, &node, node_factory(forward), &names, &[]);
        });
        Self {
            sources: parents.iter().flat_map(|parent| &parent.sources).cloned().collect_set(),
            needs_repartition: parents.iter().any(|parent| parent.needs_repartition),
            ..parents[0].child(step, name)
        }
    }

    pub(super) fn name_next(&self, name: &str) -> Self {
        Self { next_name: Some(name.to_owned()), ..self.clone() }
    }

    pub(super) fn generate_name(&self, prefix: &str) -> String {
        self.graph.generate_name(prefix)
    }

    pub(super) fn store_name(&self, prefix: &str) -> String {
        self.graph.store_name(prefix)
    }

    /// The name of the next operator. Takes a number also if the application has named it.
    pub(super) fn operator_name(&self, prefix: &str) -> String {
        self.part_name("", prefix)
    }

    /// As [`Self::operator_name`], for one of several nodes. A given name gets the suffix.
    pub(super) fn part_name(&self, suffix: &str, prefix: &str) -> String {
        self.graph.name(self.next_name.as_deref(), suffix, prefix)
    }

    /// As [`Self::operator_name`], but a given name takes no number.
    pub(super) fn given_or_generated_name(&self, prefix: &str) -> String {
        self.next_name.clone().unwrap_or_else(|| self.generate_name(prefix))
    }

    pub(super) fn reject(&self, mistake: String) {
        self.graph.reject(mistake);
    }

    /// Adds a processor that is connected to stores.
    pub(super) fn add_processor<K: Data, V: Data, P: Processor<K, V>>(
        &self,
        name: String,
        stores: Vec<Arc<str>>,
        supplier: impl Fn() -> P + Send + Sync + 'static,
    ) -> Self {
        let factory = node_factory(supplier);
        self.add_late(name, move |_| (Arc::clone(&factory), stores.clone()))
    }

    /// Adds a processor that is defined, with the names of its stores, when the graph is complete.
    pub(super) fn add_late(
        &self,
        name: String,
        define: impl Fn(&mut Topology) -> (NodeFactory, Vec<Arc<str>>) + Send + Sync + 'static,
    ) -> Self {
        let (parent, child) = (self.name.clone(), name.clone());
        let step = self.graph.add(&[self], move |topology, _| {
            let (factory, stores) = define(topology);
            write_processor(topology, &child, factory, &[&parent], &stores);
        });
        self.child(step, name)
    }

    /// The position at a node of a step below this one, in the same sub-topology.
    pub(super) fn child(&self, step: usize, name: String) -> Self {
        Self { step, name, next_name: None, ..self.clone() }
    }

    pub(super) fn set_role(&self, role: Role) {
        let step = &mut lock(&self.graph.0).all[self.step];
        (step.role, step.name) = (role, self.name.clone());
    }

    /// Moves this step behind all others, as Java does when it attaches a node a second time.
    pub(super) fn attach_again(&self) {
        let mut steps = lock(&self.graph.0);
        steps.all[self.step].priority = steps.next_priority();
    }

    /// Lets records with a null key pass all repartition topics on their way to this step.
    pub(super) fn keep_null_keys(&self) {
        let mut steps = lock(&self.graph.0);
        let mut unvisited = vec![self.step];
        while let Some(index) = unvisited.pop() {
            let step = &mut steps.all[index];
            if !step.keeps_null_keys {
                step.keeps_null_keys = true;
                unvisited.extend(&step.parents);
            }
        }
    }
}

impl AsRef<Self> for Graph {
    fn as_ref(&self) -> &Self {
        self
    }
}

impl AsRef<Graph> for Cursor {
    fn as_ref(&self) -> &Graph {
        &self.graph
    }
}

pub(super) fn write_processor(
    topology: &mut Topology,
    name: &str,
    factory: NodeFactory,
    parents: &[&str],
    stores: &[Arc<str>],
) {
    topology.add_node(name, NodeKind::Processor(factory), parents);
    for store in stores {
        topology.connect_store(name, store);
    }
}
