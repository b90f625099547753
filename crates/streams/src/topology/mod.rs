//! Topologies: the graph of sources, processors, sinks and stores, before any task runs it.
//!
//! This file has the public, typed builder. `nodes` adds nodes by name, also for the DSL, and
//! `plan` validates the graph and splits it into sub-topologies.
//!
//! Invariant: nodes are kept in the order in which they were added, which determines the numbers of
//! the sub-topologies and thereby the task ids, exactly as in Java.

mod describe;
mod group_nodes;
mod mermaid;
mod nodes;
mod plan;

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;
use std::sync::Arc;

use crate::error::Error;
use crate::optimization::Optimization;
use crate::processor::{Consumed, Processor, Produced, SinkTopic, node_factory};
use crate::record::{Data, Record};
use crate::serdes::Serde;
use crate::state::{Changelog, StoreBuilder, StoreSpec, StoreView};

pub use describe::Description;
pub use nodes::Topics;

pub(crate) use nodes::{NodeKind, NodeSpec};
pub(crate) use plan::{Plan, Subtopology};

/// A topology that is built node by node with the Processor API.
///
/// The methods do not fail. The first mistake, such as a name that is used twice, is reported when
/// the topology is started or tested.
#[derive(Clone)]
pub struct Topology {
    pub(crate) application_id: Arc<str>,
    pub(crate) nodes: Vec<NodeSpec>,
    pub(crate) stores: BTreeMap<Arc<str>, StoreSpec>,
    /// The stores that every instance has a full copy of.
    pub(crate) global_stores: BTreeSet<Arc<str>>,
    /// By full name, each with its number of partitions if the application has set it.
    pub(crate) repartition_topics: BTreeMap<String, Option<i32>>,
    /// The names of sources whose topics are joined.
    pub(crate) copartitioned_sources: Vec<BTreeSet<String>>,
    pub(crate) optimizations: BTreeSet<Optimization>,
    /// Replacements of the names of parents, while the DSL writes a step that has been moved.
    pub(crate) moved_parents: BTreeMap<String, String>,
    error: Option<Error>,
}

/// A source or processor that forwards keys `K` and values `V`; the parent of further nodes.
#[derive(Debug, Clone)]
pub struct Node<K, V> {
    name: String,
    types: PhantomData<fn() -> (K, V)>,
}

impl Topology {
    /// An empty topology. The application id is the id of the consumer group, and the prefix of the
    /// names of internal topics.
    pub fn new(application_id: &str) -> Self {
        Self {
            application_id: application_id.into(),
            nodes: Vec::new(),
            stores: BTreeMap::new(),
            global_stores: BTreeSet::new(),
            repartition_topics: BTreeMap::new(),
            copartitioned_sources: Vec::new(),
            optimizations: BTreeSet::new(),
            moved_parents: BTreeMap::new(),
            error: None,
        }
    }

    /// Adds a source that reads one topic, several, or all that match a pattern.
    pub fn add_source<K: Serde, V: Serde>(
        &mut self,
        name: &str,
        topics: impl Into<Topics>,
    ) -> Node<K, V> {
        self.add_source_with(name, topics, Consumed::new())
    }

    /// As [`Self::add_source`], with options.
    pub fn add_source_with<K: Serde, V: Serde>(
        &mut self,
        name: &str,
        topics: impl Into<Topics>,
        consumed: Consumed<K, V>,
    ) -> Node<K, V> {
        self.add_node(name, NodeKind::source(topics.into(), &consumed), &[]);
        Node::new(name)
    }

    /// Adds a processor. `supplier` creates its instance for each task.
    pub fn add_processor<K: Data, V: Data, P: Processor<K, V>>(
        &mut self,
        name: &str,
        supplier: impl Fn() -> P + Send + Sync + 'static,
        parents: &[&Node<K, V>],
    ) -> Node<P::Key, P::Value> {
        self.add_node(name, NodeKind::Processor(node_factory(supplier)), &Node::names(parents));
        Node::new(name)
    }

    /// Adds a sink that writes to a topic.
    pub fn add_sink<K: Serde, V: Serde>(
        &mut self,
        name: &str,
        topic: &str,
        parents: &[&Node<K, V>],
    ) {
        self.add_sink_with(name, topic, Produced::new(), parents);
    }

    /// As [`Self::add_sink`], with options.
    pub fn add_sink_with<K: Serde, V: Serde>(
        &mut self,
        name: &str,
        topic: &str,
        produced: Produced<K, V>,
        parents: &[&Node<K, V>],
    ) {
        let kind = NodeKind::sink(SinkTopic::Static(topic.into()), &produced);
        self.add_node(name, kind, &Node::names(parents));
    }

    /// Adds a sink that computes the topic of each record. The topics must exist.
    pub fn add_dynamic_sink<K: Serde, V: Serde>(
        &mut self,
        name: &str,
        topic: impl Fn(&Record<K, V>) -> String + Send + Sync + 'static,
        parents: &[&Node<K, V>],
    ) {
        let kind = NodeKind::sink(SinkTopic::Dynamic(Arc::new(topic)), &Produced::new());
        self.add_node(name, kind, &Node::names(parents));
    }

    /// Adds a store, and connects it to the processors with these names. Processors that share a
    /// store are in one sub-topology.
    pub fn add_store<S: StoreView>(&mut self, store: StoreBuilder<S>, processors: &[&str]) {
        let name = Arc::clone(&store.spec.name);
        self.add_store_spec(store.spec);
        for processor in processors {
            self.connect_store(processor, &name);
        }
    }

    /// Adds a store that every instance has a full copy of, and that every processor can read. A
    /// source and a processor with these `names` update it from all partitions of `topic`.
    pub fn add_global_store<S: StoreView, K: Serde, V: Serde, P: Processor<K, V>>(
        &mut self,
        store: StoreBuilder<S>,
        topic: &str,
        consumed: Consumed<K, V>,
        names: (&str, &str),
        supplier: impl Fn() -> P + Send + Sync + 'static,
    ) {
        let (source, processor) = names;
        let mut store = store;
        store.spec.changelog = Changelog::Source(topic.to_owned());
        self.global_stores.insert(Arc::clone(&store.spec.name));
        let source = self.add_source_with(source, topic, consumed);
        self.add_processor(processor, supplier, &[&source]);
        self.add_store(store, &[processor]);
    }
}

impl<K, V> Node<K, V> {
    fn new(name: &str) -> Self {
        Self { name: name.to_owned(), types: PhantomData }
    }

    fn names<'a>(nodes: &[&'a Self]) -> Vec<&'a str> {
        nodes.iter().map(|node| node.name()).collect()
    }

    /// The name of the node.
    pub fn name(&self) -> &str {
        &self.name
    }
}
