//! The nodes of a topology without their types, and the checks when one is added.

use std::collections::BTreeSet;
use std::sync::Arc;

use client::consumer::OffsetReset;
use client::topics::validate_name;

use super::Topology;
use crate::error::{Error, ErrorKind};
use crate::processor::{Consumed, NodeFactory, Produced, SinkTopic, SourceFactory};
use crate::serdes::Serde;
use crate::state::StoreSpec;

/// The topics of a source. A name, or an array or vector of names, converts to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Topics {
    /// The topics with these names, which must exist.
    Names(Vec<String>),
    /// All topics whose whole name matches a regular expression, also those created later. The
    /// syntax is Java's, without look-around and back references.
    Pattern(String),
}

#[derive(Clone)]
pub(crate) struct NodeSpec {
    pub(crate) name: Arc<str>,
    pub(crate) kind: NodeKind,
    /// Indexes of earlier nodes.
    pub(crate) parents: Vec<usize>,
    /// Indexes of later nodes, in the order in which they receive a record.
    pub(crate) children: Vec<usize>,
    pub(crate) stores: BTreeSet<Arc<str>>,
}

#[derive(Clone)]
pub(crate) enum NodeKind {
    Source {
        topics: Topics,
        offset_reset: Option<OffsetReset>,
        factory: SourceFactory,
    },
    Processor(NodeFactory),
    /// `topic` is none if it is computed for each record.
    Sink {
        topic: Option<Arc<str>>,
        factory: NodeFactory,
    },
}

impl NodeKind {
    pub(crate) fn source<K: Serde, V: Serde>(topics: Topics, consumed: &Consumed<K, V>) -> Self {
        let (offset_reset, factory) = (consumed.offset_reset, consumed.source_factory());
        Self::Source { topics, offset_reset, factory }
    }

    pub(crate) fn sink<K: Serde, V: Serde>(
        topic: SinkTopic<K, V>,
        produced: &Produced<K, V>,
    ) -> Self {
        let name = match &topic {
            SinkTopic::Static(name) => Some(Arc::clone(name)),
            SinkTopic::Dynamic(_) => None,
        };
        Self::Sink { topic: name, factory: produced.sink_factory(topic) }
    }

    /// The names of the topics that a source reads, unless it has a pattern.
    pub(crate) fn source_topics(&self) -> &[String] {
        match self {
            Self::Source { topics: Topics::Names(names), .. } => names,
            _ => &[],
        }
    }
}

impl Topology {
    /// Adds a node. The caller guarantees that it accepts the types that its parents forward.
    pub(crate) fn add_node(&mut self, name: &str, kind: NodeKind, parents: &[&str]) {
        if self.node_index(name).is_some() {
            return self.reject(format!("the node name {name} is used twice"));
        }
        let moved = |name| self.moved_parents.get(name).map_or(name, String::as_str);
        let parents: Option<Vec<usize>> =
            parents.iter().map(|name| self.node_index(moved(*name))).collect();
        let Some(parents) = parents else {
            return self.reject(format!("a parent of {name} is not a node of this topology"));
        };
        match &kind {
            NodeKind::Source { topics: Topics::Names(topics), .. } if topics.is_empty() => {
                self.reject(format!("source {name} has no topic"));
            }
            NodeKind::Source { .. } => {}
            _ if parents.is_empty() => self.reject(format!("{name} has no parent")),
            NodeKind::Sink { topic: Some(topic), .. } => self.check_topic_name(topic),
            _ => {}
        }
        for topic in kind.source_topics() {
            self.check_topic_name(topic);
            if self.nodes.iter().any(|node| node.kind.source_topics().contains(topic)) {
                self.reject(format!("topic {topic} is read by two sources; use one for both"));
            }
        }
        let index = self.nodes.len();
        for parent in &parents {
            self.nodes[*parent].children.push(index);
        }
        let (children, stores) = (Vec::new(), BTreeSet::new());
        self.nodes.push(NodeSpec { name: name.into(), kind, parents, children, stores });
    }

    pub(crate) fn add_store_spec(&mut self, spec: StoreSpec) {
        // The name becomes part of a topic name.
        if let Err(error) = validate_name(&spec.name) {
            self.reject(format!("the store name {:?} is invalid: {error}", spec.name));
        }
        if let Some(mistake) = spec.format.mistake() {
            self.reject(format!("store {} is invalid: {mistake}", spec.name));
        }
        if let Some(replaced) = self.stores.insert(Arc::clone(&spec.name), spec) {
            self.reject(format!("the store name {} is used twice", replaced.name));
        }
    }

    /// Connects a store, which may be added later, to a processor.
    pub(crate) fn connect_store(&mut self, processor: &str, store: &str) {
        match self.node_index(processor).map(|index| &mut self.nodes[index]) {
            Some(NodeSpec { kind: NodeKind::Processor(_), stores, .. }) => {
                stores.insert(store.into());
            }
            _ => self.reject(format!("connect store {store}: {processor} is not a processor")),
        }
    }

    /// Declares a repartition topic, and returns its full name.
    pub(crate) fn add_repartition_topic(&mut self, name: &str, partitions: Option<i32>) -> String {
        let topic = format!("{}-{name}", self.application_id);
        self.repartition_topics.insert(topic.clone(), partitions);
        topic
    }

    /// Makes the topology invalid. Only the first mistake is reported.
    pub(crate) fn reject(&mut self, mistake: String) {
        self.error.get_or_insert_with(|| invalid(mistake));
    }

    pub(crate) fn node_index(&self, name: &str) -> Option<usize> {
        self.nodes.iter().position(|node| *node.name == *name)
    }

    fn check_topic_name(&mut self, topic: &str) {
        if let Err(error) = validate_name(topic) {
            self.reject(error.to_string());
        }
    }
}

pub(super) fn invalid(mistake: String) -> Error {
    Error::new(ErrorKind::Topology, format!("invalid topology: {mistake}"))
}

impl From<&str> for Topics {
    fn from(name: &str) -> Self {
        [name].into()
    }
}

impl From<&String> for Topics {
    fn from(name: &String) -> Self {
        [name].into()
    }
}

impl From<String> for Topics {
    fn from(name: String) -> Self {
        [name].into()
    }
}

impl<T: Into<String>, const COUNT: usize> From<[T; COUNT]> for Topics {
    fn from(names: [T; COUNT]) -> Self {
        Vec::from(names).into()
    }
}

impl<T: Into<String>> From<Vec<T>> for Topics {
    fn from(names: Vec<T>) -> Self {
        Self::Names(names.into_iter().map(Into::into).collect())
    }
}
