//! The counters of a task and its nodes: plain sums that the task owns and publishes per batch.
//!
//! Invariant: the default meter, which the test driver uses, has no sensors and reads no clock.

use std::collections::BTreeMap;
use std::mem;
use std::sync::Arc;

use bytes::Bytes;
use client::{ConsumerRecord, Header};
use exposition::Summary;
use tokio::time::Instant;

use super::catalog::{self, Definition};
use super::registry::{Scope, Sensor, elapsed_ns};

/// Java counts the timestamp, offset and partition of a record toward its size.
const RECORD_FIXED_BYTES: usize = 20;

/// The tags of a task, and the sensors of its thread that it contributes to.
#[derive(Clone)]
pub(crate) struct TaskParents {
    pub(crate) task: Scope,
    pub(crate) process: Sensor,
    pub(crate) batch: Sensor,
    pub(crate) punctuate: Sensor,
}

#[derive(Default)]
pub(crate) struct TaskMeter {
    /// In the order of the task's nodes; none for a node that is neither a source nor terminal.
    nodes: Vec<Option<Box<NodeMeter>>>,
    process: Sensor,
    batch: Sensor,
    buffered: Sensor,
    punctuate: Tally,
    lateness: Tally,
    dropped: Tally,
    enforced: Tally,
}

struct NodeMeter {
    scope: Scope,
    end_to_end: Tally,
    /// Records consumed by a source, or produced by a sink.
    traffic: &'static Definition,
    /// The topic of the last record.
    current: Option<(Arc<str>, Tally)>,
    /// The other topics of this batch.
    pending: BTreeMap<Arc<str>, Tally>,
    /// All topics so far.
    topics: BTreeMap<Arc<str>, Sensor>,
}

/// The values that a sensor has not received yet.
#[derive(Default)]
struct Tally {
    pending: Summary,
    sensor: Sensor,
}

impl TaskMeter {
    pub(crate) fn new(parents: &TaskParents) -> Self {
        let task = &parents.task;
        let share = task.child(catalog::PROCESS_SHARE, &parents.process);
        Self {
            nodes: Vec::new(),
            process: task.child(catalog::TASK_PROCESS, &share),
            batch: parents.batch.clone(),
            buffered: task.sensor(catalog::BUFFERED),
            punctuate: Tally::new(task.child(catalog::TASK_PUNCTUATE, &parents.punctuate)),
            lateness: Tally::new(task.sensor(catalog::LATENESS)),
            dropped: Tally::new(task.sensor(catalog::DROPPED)),
            enforced: Tally::new(task.sensor(catalog::ENFORCED)),
        }
    }

    /// Adds a source or a terminal node, in ascending order of the indexes.
    pub(crate) fn add_node(&mut self, task: &Scope, index: usize, name: &str, is_source: bool) {
        let scope = task.tagged("processor-node-id", name);
        let latency = scope.sensor(catalog::END_TO_END);
        let (sensor, traffic) = if is_source {
            (scope.child(catalog::SOURCE_PROCESS, &latency), catalog::CONSUMED)
        } else {
            (latency, catalog::PRODUCED)
        };
        let (end_to_end, pending, topics) = (Tally::new(sensor), BTreeMap::new(), BTreeMap::new());
        self.nodes.resize_with(index, || None);
        let node = NodeMeter { scope, end_to_end, traffic, current: None, pending, topics };
        self.nodes.push(Some(Box::new(node)));
    }

    /// Counts the records of one fetch from one partition.
    pub(crate) fn on_consumed(&mut self, source: usize, records: &[ConsumerRecord]) {
        if let Some((Some(node), first)) = self.nodes.get_mut(source).zip(records.first()) {
            let sizes = node.sizes(&first.topic);
            for record in records {
                sizes.add(size(&record.topic, [&record.key, &record.value], &record.headers));
            }
        }
    }

    pub(crate) fn on_produced(&mut self, sink: usize, record: &client::Record) {
        if let Some(Some(node)) = self.nodes.get_mut(sink) {
            let size = size(&record.topic, [&record.key, &record.value], &record.headers);
            node.sizes(&record.topic).add(size);
        }
    }

    /// Counts an input record that is this far behind the stream time.
    #[inline]
    pub(crate) fn on_input(&mut self, lateness_ms: i64) {
        self.lateness.pending.add(lateness_ms);
    }

    /// Counts a record that has reached a node.
    #[inline]
    pub(crate) fn on_node(&mut self, index: usize, timestamp: i64, now_ms: i64) {
        if let Some(Some(node)) = self.nodes.get_mut(index) {
            node.end_to_end.pending.add(now_ms.saturating_sub(timestamp));
        }
    }

    pub(crate) fn on_dropped(&mut self) {
        self.dropped.pending.add(1);
    }

    /// Counts a record that is processed although another input partition is empty.
    pub(crate) fn on_enforced(&mut self) {
        self.enforced.pending.add(1);
    }

    pub(crate) fn end_punctuation(&mut self, started_at: Option<Instant>) {
        self.punctuate.pending.add(started_at.map_or(0, elapsed_ns));
    }

    /// Divides the time of a batch, without its punctuations, among its records, and publishes.
    pub(crate) fn end_batch(&mut self, started_at: Option<Instant>, buffered_count: usize) {
        let count = self.lateness.pending.count;
        if let Some(started_at) = started_at.filter(|_| count > 0) {
            let duration_ns = elapsed_ns(started_at) - self.punctuate.pending.sum as i64;
            self.process.add(Summary::spread(duration_ns, count));
            self.batch.record(count as usize);
        }
        self.buffered.record(buffered_count);
        self.publish();
    }

    pub(crate) fn publish(&mut self) {
        let Self { punctuate, lateness, dropped, enforced, nodes, .. } = self;
        [punctuate, lateness, dropped, enforced].into_iter().for_each(Tally::publish);
        for node in nodes.iter_mut().flatten() {
            node.end_to_end.publish();
            node.current.iter_mut().for_each(|(_, tally)| tally.publish());
            mem::take(&mut node.pending).values_mut().for_each(Tally::publish);
        }
    }

    /// The start time of a batch or a punctuation.
    pub(crate) fn start(&self) -> Option<Instant> {
        self.process.start()
    }
}

impl NodeMeter {
    fn sizes(&mut self, topic: &Arc<str>) -> &mut Summary {
        let is_other = |(last, _): &mut (Arc<str>, _)| !Arc::ptr_eq(last, topic) && last != topic;
        if let Some((last, tally)) = self.current.take_if(is_other) {
            self.pending.insert(last, tally);
        }
        let (_, tally) = self.current.get_or_insert_with(|| {
            self.pending.remove_entry(topic).unwrap_or_else(|| {
                let create = || self.scope.tagged("topic", topic).sensor(self.traffic);
                let sensor = self.topics.entry(Arc::clone(topic)).or_insert_with(create);
                (Arc::clone(topic), Tally::new(sensor.clone()))
            })
        });
        &mut tally.pending
    }
}

impl Tally {
    fn new(sensor: Sensor) -> Self {
        Self { pending: Summary::default(), sensor }
    }

    fn publish(&mut self) {
        self.sensor.add(mem::take(&mut self.pending));
    }
}

fn size(topic: &str, [key, value]: [&Option<Bytes>; 2], headers: &[Header]) -> i64 {
    let len = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
    let headers: usize = headers.iter().map(|header| header.key.len() + len(&header.value)).sum();
    (RECORD_FIXED_BYTES + topic.len() + len(key) + len(value) + headers) as i64
}
