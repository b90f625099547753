//! The view that a processor has of its task: children, stores, time and punctuations.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use super::graph::Graph;
use super::notices::DropReason;
use super::punctuation::{PunctuationType, Schedule};
use crate::error::{Error, ErrorKind, Result};
use crate::record::{Data, Origin, Record, RecordMetadata, TaskId};
use crate::state::{Store, StoreAccess, StoreView, Visible};

/// The operations of a [`Processor`](super::Processor) that forwards keys `K` and values `V`.
pub struct Context<'a, K, V> {
    pub(super) graph: &'a mut Graph,
    pub(super) index: usize,
    visible: Cell<Visible>,
    /// The writes that a lookup sees of the parent of a suppressed table.
    visible_if_suppressed: Visible,
    types: PhantomData<fn(K, V)>,
}

impl<'a, K: Data, V: Data> Context<'a, K, V> {
    pub(super) fn new(graph: &'a mut Graph, index: usize) -> Self {
        let (visible, visible_if_suppressed) = (Visible::All.into(), Visible::All);
        Self { graph, index, visible, visible_if_suppressed, types: PhantomData }
    }

    /// Passes a record to all children, which process it before this call returns.
    ///
    /// # Errors
    /// If the timestamp is negative, or the task has failed downstream. Return the error.
    pub fn forward(&mut self, record: Record<K, V>) -> Result<()> {
        self.graph.forward(self.index, record)
    }

    /// Passes a record to the child with this name.
    ///
    /// # Errors
    /// As [`Self::forward`], and if there is no such child.
    pub fn forward_to(&mut self, child: &str, record: Record<K, V>) -> Result<()> {
        let nodes = &self.graph.nodes;
        match nodes[self.index].children.iter().find(|index| *nodes[**index].name == *child) {
            Some(&index) => self.graph.process(index, record),
            None => Err(Error::new(ErrorKind::Topology, format!("{child} is not a child"))),
        }
    }

    /// Calls [`Processor::punctuate`](super::Processor::punctuate) periodically. Missed intervals
    /// are skipped.
    ///
    /// # Errors
    /// If the interval is shorter than a millisecond.
    pub fn schedule(&mut self, interval: Duration, kind: PunctuationType) -> Result<Schedule> {
        let now_ms = self.graph.time(kind);
        self.graph.schedules.add(self.index, kind, interval, None, now_ms)
    }

    /// As [`Self::schedule`], at `start_ms` plus multiples of the interval: for example, at every
    /// full hour with a start of 0.
    ///
    /// # Errors
    /// If the interval is shorter than a millisecond.
    pub fn schedule_from(
        &mut self,
        start_ms: i64,
        interval: Duration,
        kind: PunctuationType,
    ) -> Result<Schedule> {
        let now_ms = self.graph.time(kind);
        self.graph.schedules.add(self.index, kind, interval, Some(start_ms), now_ms)
    }

    /// Ends the punctuations of a schedule.
    pub fn cancel(&mut self, schedule: Schedule) {
        self.graph.schedules.cancel(schedule);
    }

    /// Requests a commit soon after the current record, before `commit.interval.ms` has elapsed.
    pub fn commit(&mut self) {
        self.graph.is_commit_requested = true;
    }

    /// A view of a store that is connected to this processor, or a read-only view of a global
    /// store. Writes carry the timestamp of the current record, so get the view in each call.
    ///
    /// # Errors
    /// If there is no such store, or it has other types.
    pub fn store<S: StoreView>(&self, name: &str) -> Result<S> {
        let has_name = |store: &&Store| *store.spec().name == *name;
        if let Some(store) = self.graph.nodes[self.index].stores.iter().find(has_name) {
            let origin = Origin { node: self.index, ..self.graph.origin.clone() };
            return StoreAccess::view(store, Some(origin));
        }
        let store = self.graph.global_stores.iter().find(has_name).ok_or_else(|| {
            let message = format!(
                "store {name} is not connected to this processor: add the store to the topology, \
                 and pass its name where the processor is added"
            );
            Error::new(ErrorKind::Topology, message)
        })?;
        StoreAccess::view(store, None)
    }

    /// The topic, partition and offset of the input record; none in a punctuation.
    pub fn record_metadata(&self) -> Option<&RecordMetadata> {
        self.graph.origin.record.as_ref()
    }

    /// The highest timestamp of any record that the task has processed, or -1. A skipped
    /// record from the future does not count.
    pub fn stream_time_ms(&self) -> i64 {
        self.graph.stream_time
    }

    /// The wall-clock time, which is virtual in tests. It is updated between batches of records.
    pub fn wall_clock_ms(&self) -> i64 {
        self.graph.wall_clock_ms
    }

    /// `application.id`.
    pub fn application_id(&self) -> &str {
        &self.graph.application_id
    }

    /// The task that this instance of the processor belongs to.
    pub fn task_id(&self) -> TaskId {
        self.graph.task_id
    }

    /// The name of this processor.
    pub fn name(&self) -> &str {
        &self.graph.nodes[self.index].name
    }

    /// Forwards a change that was flushed from the cache, on behalf of the record that caused it.
    pub(crate) fn forward_flushed(&mut self, origin: Origin, record: Record<K, V>) -> Result<()> {
        self.on_behalf_of(origin, |context| context.forward(record))
    }

    /// Does work that an earlier record has caused.
    pub(crate) fn on_behalf_of(
        &mut self,
        origin: Origin,
        work: impl FnOnce(&mut Self) -> Result<()>,
    ) -> Result<()> {
        let current = mem::replace(&mut self.graph.origin, origin);
        // A dead letter must not get the key and value of the record that triggered the flush.
        let input = mem::take(&mut self.graph.input);
        let result = work(self);
        (self.graph.origin, self.graph.input) = (current, input);
        result
    }

    /// This context without its types, for reading stores.
    pub(crate) fn untyped(&mut self) -> Context<'_, (), ()> {
        Context::new(self.graph, self.index)
    }

    /// As [`Self::untyped`], for looking up the values that tables had at the last checkpoint.
    pub(crate) fn at_checkpoint(&mut self) -> Context<'_, (), ()> {
        Context { visible: Visible::Checkpointed.into(), ..self.untyped() }
    }

    /// As [`Self::untyped`], for a join that also receives the changes of the table that it looks
    /// up. A cached value has yet to reach a suppression buffer, which may never forward it.
    pub(crate) fn for_table_join(&mut self) -> Context<'_, (), ()> {
        Context { visible_if_suppressed: Visible::Forwarded, ..self.untyped() }
    }

    /// Runs a lookup in the parent of a suppressed table.
    pub(crate) fn behind_suppression<T>(&self, look_up: impl FnOnce() -> T) -> T {
        let visible = self.visible.get();
        if visible == Visible::All {
            self.visible.set(self.visible_if_suppressed);
        }
        let found = look_up();
        self.visible.set(visible);
        found
    }

    /// As [`Self::store`], for the lookups of a table, which may see only some of its writes.
    pub(crate) fn table_store<S: StoreView>(&self, name: &str) -> Result<S> {
        let stores = &self.graph.nodes[self.index].stores;
        if self.visible.get() != Visible::All
            && let Some(store) = stores.iter().find(|store| *store.spec().name == *name)
        {
            return StoreAccess::view(&store.restricted_to(self.visible.get()), None);
        }
        self.store(name)
    }

    /// The stores with these names, whichever processors they are connected to.
    pub(crate) fn task_stores(&self, names: &[Arc<str>]) -> impl Iterator<Item = &Store> {
        let stores = || self.graph.nodes.iter().flat_map(|node| &node.stores);
        names.iter().filter_map(move |name| stores().find(|store| store.spec().name == *name))
    }

    /// Whether the current flush is that of a checkpoint.
    pub(crate) fn is_checkpointing(&self) -> bool {
        self.graph.is_checkpointing
    }

    /// The values that are committed with the input offsets. Of several, the highest is restored.
    pub(crate) fn processor_metadata(&mut self) -> &mut BTreeMap<String, i64> {
        &mut self.graph.processor_metadata
    }

    /// Whether joins and aggregations look for closed windows at most once per second.
    pub(crate) fn throttles_joins(&self) -> bool {
        self.graph.throttles_joins
    }

    /// The value that the processors of this task share under a name. The first caller sets it.
    pub(crate) fn share<T: Send + Sync + 'static>(&mut self, name: &str, value: T) -> Arc<T> {
        let shared = self.graph.shared.entry(name.to_owned()).or_insert_with(|| Arc::new(value));
        Arc::clone(shared).downcast().expect("a shared name has one type")
    }

    /// Lets the next call of [`Self::share`] set a new value.
    pub(crate) fn unshare(&mut self, name: &str) {
        self.graph.shared.remove(name);
    }

    /// Counts the current record as dropped. `details` is called for the first of a series.
    pub(crate) fn drop_record(&mut self, reason: DropReason, details: impl FnOnce() -> String) {
        self.graph.drop_record(self.index, reason, details);
    }

    /// Lets the handler decide about an error after which the processor can continue.
    pub(crate) fn handle(&mut self, error: Error) -> Result<()> {
        self.graph.handle(self.index, error)
    }

    /// The input record or punctuation that is being processed.
    pub(crate) fn origin(&self) -> &Origin {
        &self.graph.origin
    }
}
