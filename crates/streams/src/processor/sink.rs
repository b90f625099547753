//! Sinks, which serialize records, and the output of a task.
//!
//! A task does not know the partition counts of its output topics. If a record must bypass the
//! producer's partitioner, it therefore carries a function that maps the count to its partitions.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use super::Processor;
use super::context::Context;
use super::graph::{NodeFactory, node_factory};
use crate::error::{Error, ErrorKind, Location, Result, catch_panic};
use crate::record::{Record, copy_for_output};
use crate::serdes::schemas::in_output;
use crate::serdes::{Serde, encode_into};

/// The options of a sink.
#[must_use]
pub struct Produced<K, V> {
    pub(crate) name: Option<String>,
    partitioner: Option<Partitioner<K, V>>,
    /// Whether a windowed key is partitioned by its inner key. In Java, only the DSL's `to` is.
    pub(crate) ignores_windows: bool,
}

type Partitioner<K, V> = Arc<dyn Fn(&K, &V, i32) -> Vec<i32> + Send + Sync>;
type RecordPartitioner = Box<dyn FnOnce(i32) -> Result<Vec<i32>> + Send>;
type TopicExtractor<K, V> = Arc<dyn Fn(&Record<K, V>) -> String + Send + Sync>;

/// The topic of a sink.
#[derive(Clone)]
pub(crate) enum SinkTopic<K, V> {
    Static(Arc<str>),
    Dynamic(TopicExtractor<K, V>),
}

/// A record that a task has to produce.
pub(crate) struct Output {
    pub(crate) record: client::Record,
    pub(crate) kind: OutputKind,
    /// Computes the partitions from the partition count of the topic. Without it, the record has a
    /// partition or is left to the producer's partitioner.
    pub(crate) partitioner: Option<RecordPartitioner>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum OutputKind {
    /// A result or a repartition record, with its sink and input record. If it is rejected, the
    /// production handler decides.
    Sink(Location),
    /// A write to a store, with its processor and input record.
    Changelog(Location),
    /// A skipped record, with the location of its failure.
    DeadLetter(Option<Location>),
    /// Replaces a rejected dead letter, without its record.
    EmptyDeadLetter(Location),
}

impl<K: Serde, V: Serde> Produced<K, V> {
    /// The default options: records are partitioned by key, as by Java's producer.
    pub fn new() -> Self {
        Self { name: None, partitioner: None, ignores_windows: false }
    }

    /// Names the sink node.
    pub fn with_name(self, name: impl Into<String>) -> Self {
        Self { name: Some(name.into()), ..self }
    }

    /// Computes the partitions of a record from its key, its value and the number of partitions.
    /// The record is written to each of them, and dropped if there are none.
    pub fn with_partitioner<P: IntoIterator<Item = i32>>(
        self,
        partitioner: impl Fn(&K, &V, i32) -> P + Send + Sync + 'static,
    ) -> Self {
        let collecting =
            move |key: &K, value: &V, count| partitioner(key, value, count).into_iter().collect();
        Self { partitioner: Some(Arc::new(collecting)), ..self }
    }

    pub(crate) fn sink_factory(&self, topic: SinkTopic<K, V>) -> NodeFactory {
        let (partitioner, ignores_windows) = (self.partitioner.clone(), self.ignores_windows);
        node_factory(move || Sink {
            topic: topic.clone(),
            partitioner: partitioner.clone(),
            ignores_windows,
            scratch: Vec::new(),
        })
    }
}

impl<K: Serde, V: Serde> Default for Produced<K, V> {
    fn default() -> Self {
        Self::new()
    }
}

impl Output {
    pub(crate) fn new(record: client::Record, kind: OutputKind) -> Self {
        Self { record, kind, partitioner: None }
    }
}

impl fmt::Debug for Output {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = formatter.debug_struct("Output");
        fields.field("record", &self.record).field("kind", &self.kind).finish_non_exhaustive()
    }
}

struct Sink<K, V> {
    topic: SinkTopic<K, V>,
    partitioner: Option<Partitioner<K, V>>,
    ignores_windows: bool,
    scratch: Vec<u8>,
}

impl<K: Serde, V: Serde> Processor<K, V> for Sink<K, V> {
    type Key = ();
    type Value = ();

    fn process(&mut self, record: Record<K, V>, context: &mut Context<(), ()>) -> Result<()> {
        let topic = match &self.topic {
            SinkTopic::Static(topic) => Arc::clone(topic),
            SinkTopic::Dynamic(extractor) => extractor(&record).into(),
        };
        let mut headers = record.headers.to_vec();
        let key = in_output(&topic, true, &mut headers, || self.serialize(&record.key))?;
        let value = in_output(&topic, false, &mut headers, || self.serialize(&record.value))?;
        let timestamp = Some(record.timestamp);
        let serialized = client::Record { topic, partition: None, timestamp, key, value, headers };
        context.graph.meter.on_produced(context.index, &serialized);
        let location = context.graph.location(context.index);
        let mut output = Output::new(serialized, OutputKind::Sink(location));
        if let Some(partitioner) = self.partitioner.clone() {
            output.partitioner = Some(Box::new(move |count| {
                let partitions =
                    catch_panic(|| Ok(partitioner(&record.key, &record.value, count)))?;
                check_partitions(partitions, count)
            }));
        } else if self.ignores_windows
            && let Some(key) = &output.record.key
            && let Some(len) = K::partitioned_len(key)
        {
            let key = key.slice(..len);
            output.partitioner =
                Some(Box::new(move |count| Ok(vec![client::producer::key_partition(&key, count)])));
        }
        context.graph.emit(context.index, output)
    }
}

impl<K, V> Sink<K, V> {
    fn serialize<T: Serde>(&mut self, value: &T) -> Result<Option<Bytes>> {
        if value.is_null() {
            return Ok(None);
        }
        self.scratch.clear();
        encode_into(value, &mut self.scratch)?;
        Ok(Some(copy_for_output(&self.scratch)))
    }
}

fn check_partitions(partitions: Vec<i32>, count: i32) -> Result<Vec<i32>> {
    match partitions.iter().find(|partition| !(0..count).contains(partition)) {
        None => Ok(partitions),
        Some(partition) => {
            let message = format!("the partitioner chose partition {partition} of {count}");
            Err(Error::new(ErrorKind::Production, message))
        }
    }
}
