//! The nodes of one task and the state that they share.
//!
//! A record passes from parent to child as a `&mut dyn Any` on the stack, so an edge costs no
//! allocation. The builders guarantee that the types of parent and child match.
//!
//! Invariants:
//! - Parents precede their children in `nodes`.
//! - An error goes to a handler once, at the node where it occurs. If the handler does not skip the
//!   record, the task has failed, even if a parent ignores the error.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;
use std::mem;
use std::sync::Arc;

use bytes::Bytes;
use protocol::Collect;
use tokio::runtime::Handle;

use super::Processor;
use super::context::Context;
use super::notices::{DropReason, DroppedRecords};
use super::punctuation::{Punctuation, PunctuationType, Schedule, Schedules};
use super::sink::{Output, OutputKind};
use crate::error::{Error, ErrorKind, Location, Result, catch_panic};
use crate::handler::{Failure, Handlers, Stage};
use crate::metrics::{TaskMeter, TaskParents};
use crate::record::{Data, Origin, Record, RecordMetadata, TaskId};
use crate::state::Store;

/// Creates the instance of a processor or sink for a task.
pub(crate) type NodeFactory = Arc<dyn Fn() -> Box<dyn Node> + Send + Sync>;

/// Takes results, and may block until there is room for them. Its error fails the task.
pub(crate) type Overflow = Box<dyn FnMut(Vec<Output>) -> Result<()> + Send>;

/// The size of the results that are passed to an [`Overflow`].
const OVERFLOW_BYTES: usize = 2 << 20;

/// A [`Processor`] without its types.
pub(crate) trait Node: Send {
    fn call(&mut self, call: Call<'_>, graph: &mut Graph, index: usize) -> Result<()>;
}

/// A method of [`Processor`].
pub(crate) enum Call<'a> {
    Init,
    /// Holds an `Option<Record<K, V>>`, which the node takes.
    Process(&'a mut dyn Any),
    Punctuate(Punctuation),
    Flush,
}

/// A source, processor or sink of a task.
pub(crate) struct GraphNode {
    pub(crate) name: Arc<str>,
    /// None for a source, and during a call.
    pub(crate) node: Option<Box<dyn Node>>,
    /// Selects the handler for its errors.
    pub(crate) stage: Stage,
    pub(crate) children: Vec<usize>,
    /// The stores that are connected to it.
    pub(crate) stores: Vec<Store>,
}

pub(crate) struct Graph {
    pub(super) application_id: Arc<str>,
    pub(super) task_id: TaskId,
    pub(super) nodes: Vec<GraphNode>,
    pub(super) schedules: Schedules,
    /// The values that several processors of the task share, by name.
    pub(super) shared: BTreeMap<String, Arc<dyn Any + Send + Sync>>,
    handlers: Handlers,
    /// The first error that no handler has skipped.
    failure: Option<Error>,
    /// The nodes that have asynchronous calls in flight.
    pub(crate) awaiting: BTreeSet<usize>,
    /// Runs these calls, unless the task occupies its thread.
    pub(crate) runtime: Option<Handle>,
    /// Readable by every node.
    pub(crate) global_stores: Vec<Store>,
    pub(crate) origin: Origin,
    /// The key and value of the input record, for the handlers.
    pub(crate) input: (Option<Bytes>, Option<Bytes>),
    /// The input records that a handler has skipped since [`Self::origin`] was set to one.
    pub(crate) skipped: Vec<RecordMetadata>,
    /// The highest timestamp of any input record, or -1. A skipped leap into the future is undone.
    pub(crate) stream_time: i64,
    pub(crate) wall_clock_ms: i64,
    /// Window close times by store name, which are committed with the input offsets.
    pub(crate) processor_metadata: BTreeMap<String, i64>,
    pub(crate) throttles_joins: bool,
    pub(crate) is_commit_requested: bool,
    /// Whether the current flush is that of a checkpoint.
    pub(crate) is_checkpointing: bool,
    pub(crate) output: Vec<Output>,
    output_bytes: usize,
    pub(crate) overflow: Option<Overflow>,
    pub(crate) dropped: DroppedRecords,
    pub(crate) meter: TaskMeter,
}

impl Graph {
    pub(crate) fn new(
        application_id: Arc<str>,
        task_id: TaskId,
        nodes: Vec<GraphNode>,
        handlers: Handlers,
    ) -> Self {
        Self {
            application_id,
            task_id,
            nodes,
            schedules: Schedules::default(),
            shared: BTreeMap::new(),
            handlers,
            failure: None,
            awaiting: BTreeSet::new(),
            runtime: None,
            global_stores: Vec::new(),
            origin: Origin::default(),
            input: (None, None),
            skipped: Vec::new(),
            stream_time: -1,
            wall_clock_ms: 0,
            processor_metadata: BTreeMap::new(),
            throttles_joins: true,
            is_commit_requested: false,
            is_checkpointing: false,
            output: Vec::new(),
            output_bytes: 0,
            overflow: None,
            dropped: DroppedRecords::default(),
            meter: TaskMeter::default(),
        }
    }

    /// Starts to report metrics. As in Java, only sources and terminal nodes have their own.
    pub(crate) fn attach_metrics(&mut self, parents: &TaskParents) {
        self.meter = TaskMeter::new(parents);
        // The initialization of the processors may have dropped records.
        (0..self.dropped.count()).for_each(|_| self.meter.on_dropped());
        for (index, GraphNode { name, node, children, .. }) in self.nodes.iter().enumerate() {
            if node.is_none() || children.is_empty() {
                self.meter.add_node(&parents.task, index, name, node.is_none());
            }
        }
    }

    /// Makes a call on every processor, parents first, without an input record.
    pub(crate) fn call_all(&mut self, call: impl Fn() -> Call<'static>) -> Result<()> {
        for index in 0..self.nodes.len() {
            if self.nodes[index].node.is_some() {
                self.clear_origin(self.stream_time.max(0));
                self.call(index, call())?;
            }
        }
        Ok(())
    }

    /// Waits for the asynchronous calls and forwards their results, parents first. Calls downstream
    /// of the node `except` continue, because its next record cannot overtake them.
    pub(crate) fn complete_calls(&mut self, except: Option<usize>) -> Result<()> {
        let is_due = |graph: &Self, index| except.is_none_or(|it| !graph.leads_to(it, index));
        while let Some(&index) = self.awaiting.iter().find(|index| is_due(self, **index)) {
            self.call(index, Call::Flush)?;
        }
        Ok(())
    }

    /// Runs the punctuations of this type that are due, and returns whether there were any.
    pub(crate) fn punctuate(&mut self, kind: PunctuationType) -> Result<bool> {
        let timestamp = self.time(kind);
        let mut has_punctuated = false;
        while let Some((index, punctuation)) = self.schedules.next_due(kind, timestamp) {
            self.complete_calls(None)?;
            self.clear_origin(timestamp);
            let started_at = self.meter.start();
            self.call(index, Call::Punctuate(punctuation))?;
            self.meter.end_punctuation(started_at);
            has_punctuated = true;
        }
        Ok(has_punctuated)
    }

    /// Passes a record to all children of a node.
    pub(super) fn forward<K: Data, V: Data>(
        &mut self,
        parent: usize,
        record: Record<K, V>,
    ) -> Result<()> {
        let Some(last) = self.nodes[parent].children.len().checked_sub(1) else {
            return Ok(());
        };
        for position in 0..last {
            self.process(self.nodes[parent].children[position], record.clone())?;
        }
        self.process(self.nodes[parent].children[last], record)
    }

    /// Passes a record to one node.
    pub(super) fn process<K: Data, V: Data>(
        &mut self,
        index: usize,
        record: Record<K, V>,
    ) -> Result<()> {
        if record.timestamp < 0 {
            let message = format!("forward a record: timestamp {} is negative", record.timestamp);
            return Err(Error::new(ErrorKind::Timestamp, message));
        }
        self.meter.on_node(index, record.timestamp, self.wall_clock_ms);
        let timestamp = mem::replace(&mut self.origin.timestamp, record.timestamp);
        let headers = mem::replace(&mut self.origin.headers, record.headers.clone());
        let result = self.call(index, Call::Process(&mut Some(record)));
        (self.origin.timestamp, self.origin.headers) = (timestamp, headers);
        result
    }

    /// Adds the result of a sink.
    pub(super) fn emit(&mut self, index: usize, output: Output) -> Result<()> {
        let client::Record { key, value, .. } = &output.record;
        let len = |part: &Option<Bytes>| part.as_ref().map_or(0, Bytes::len);
        self.output_bytes += size_of::<Output>() + len(key) + len(value);
        self.output.push(output);
        if self.output_bytes >= OVERFLOW_BYTES
            && let Some(overflow) = &mut self.overflow
        {
            self.output_bytes = 0;
            overflow(mem::take(&mut self.output)).map_err(|error| self.fail(index, error))?;
        }
        Ok(())
    }

    pub(crate) fn take_output(&mut self) -> Vec<Output> {
        self.output_bytes = 0;
        mem::take(&mut self.output)
    }

    /// Lets the handler of a node decide about an error. Returns `Ok` if the record is skipped.
    pub(crate) fn handle(&mut self, index: usize, error: Error) -> Result<()> {
        self.handle_as(self.nodes[index].stage, index, error)
    }

    /// As [`Self::handle`], with the handler of another stage.
    pub(crate) fn handle_as(&mut self, stage: Stage, index: usize, error: Error) -> Result<()> {
        if crate::serdes::schemas::has_failed() {
            return Err(self.fail(index, error));
        }
        let failure = Failure {
            error: error.at(self.location(index)),
            key: self.input.0.clone(),
            value: self.input.1.clone(),
            headers: self.origin.headers.clone(),
            timestamp: self.origin.timestamp,
        };
        let handled = self.handlers.handle(stage, &failure);
        let dead_letter = handled.map_err(|error| self.fail(index, error))?;
        let kind = OutputKind::DeadLetter(failure.error.location().cloned());
        self.output.extend(dead_letter.map(|record| Output::new(record, kind)));
        self.skipped.extend(self.origin.record.clone());
        self.drop_record(index, DropReason::Skipped, || failure.error.short_cause());
        Ok(())
    }

    /// Marks the task as failed, and returns its first error.
    pub(crate) fn fail(&mut self, index: usize, error: Error) -> Error {
        let located = error.at(self.location(index));
        self.failure.get_or_insert(located).clone()
    }

    /// Counts the current record as dropped by a node.
    pub(crate) fn drop_record(
        &mut self,
        index: usize,
        reason: DropReason,
        details: impl FnOnce() -> String,
    ) {
        self.drop_at(self.location(index), reason, details);
    }

    /// Counts any record as dropped.
    pub(crate) fn drop_at(
        &mut self,
        location: Location,
        reason: DropReason,
        details: impl FnOnce() -> String,
    ) {
        self.dropped.add(location, reason, details);
        self.meter.on_dropped();
    }

    pub(crate) fn due_punctuations(&self, now_ms: i64) -> impl Iterator<Item = Schedule> {
        self.schedules.due(now_ms)
    }

    pub(crate) fn repeat_punctuations(&mut self, schedules: BTreeSet<Schedule>) {
        self.schedules.repeat(schedules);
    }

    /// The wall-clock time of the next punctuation.
    pub(crate) fn next_punctuation_ms(&self) -> Option<i64> {
        self.schedules.next_time(PunctuationType::WallClockTime)
    }

    /// Returns the error that the task has failed with, if any.
    pub(crate) fn check(&self) -> Result<()> {
        self.failure.clone().map_or(Ok(()), Err)
    }

    pub(super) fn time(&self, kind: PunctuationType) -> i64 {
        match kind {
            PunctuationType::StreamTime => self.stream_time,
            PunctuationType::WallClockTime => self.wall_clock_ms,
        }
    }

    pub(super) fn location(&self, index: usize) -> Location {
        self.location_of(index, self.origin.record.clone())
    }

    pub(crate) fn location_of(&self, index: usize, record: Option<RecordMetadata>) -> Location {
        let processor = Arc::clone(&self.nodes[index].name);
        Location { task: self.task_id, processor, record }
    }

    fn call(&mut self, index: usize, call: Call<'_>) -> Result<()> {
        // Skipping the rest of an initialization or a flush would lose more than one record.
        let is_skippable = matches!(call, Call::Process(_) | Call::Punctuate(_));
        let mut node = self.nodes[index].node.take().expect("a topology has no cycles");
        let result = catch_panic(|| node.call(call, self, index));
        self.nodes[index].node = Some(node);
        self.check()?;
        match result {
            Ok(()) => Ok(()),
            Err(error) if is_skippable => self.handle(index, error),
            Err(error) => Err(self.fail(index, error)),
        }
    }

    /// Whether records from upstream of a node also reach its descendants, or their stores, on
    /// another path.
    pub(crate) fn is_bypassed(&self, index: usize) -> bool {
        let mut beside = BTreeSet::new();
        for (other, node) in self.nodes.iter().enumerate().filter(|(it, _)| *it != index) {
            if beside.contains(&other) || self.leads_to(other, index) {
                beside.extend(node.children.iter().copied().chain([other]));
            }
        }
        let stores_of = |node: usize| self.nodes[node].stores.iter().map(|it| &it.spec().name);
        let stores = beside.iter().flat_map(|it| stores_of(*it)).collect_set();
        let mut descendants = (0..self.nodes.len()).filter(|it| self.leads_to(index, *it));
        descendants.any(|it| beside.contains(&it) || stores_of(it).any(|it| stores.contains(it)))
    }

    fn leads_to(&self, ancestor: usize, index: usize) -> bool {
        let children = &self.nodes[ancestor].children;
        children.iter().any(|&it| it == index || it < index && self.leads_to(it, index))
    }

    fn clear_origin(&mut self, timestamp: i64) {
        self.origin = Origin { timestamp, ..Origin::default() };
        self.input = (None, None);
    }
}

/// Erases the types of a supplier of processors.
pub(crate) fn node_factory<K: Data, V: Data, P: Processor<K, V>>(
    supplier: impl Fn() -> P + Send + Sync + 'static,
) -> NodeFactory {
    Arc::new(move || Box::new(TypedNode(supplier(), PhantomData)))
}

struct TypedNode<K, V, P>(P, PhantomData<fn(K, V)>);

impl<K: Data, V: Data, P: Processor<K, V>> Node for TypedNode<K, V, P> {
    fn call(&mut self, call: Call<'_>, graph: &mut Graph, index: usize) -> Result<()> {
        let context = &mut Context::new(graph, index);
        match call {
            Call::Init => self.0.init(context),
            Call::Process(slot) => {
                let record = slot.downcast_mut::<Option<Record<K, V>>>().and_then(Option::take);
                self.0.process(record.expect("parent and child have the same types"), context)
            }
            Call::Punctuate(punctuation) => self.0.punctuate(punctuation, context),
            Call::Flush => self.0.flush(context),
        }
    }
}
