//! A task: one partition of one sub-topology, as a pure core. It is given records and the time, and
//! returns records to produce and offsets to commit. The runtime, the simulation and the test
//! driver all run this code.
//!
//! ```text
//! add -> process -> take_output -> checkpoint -> (produce, commit the offsets) -> on_committed
//! ```
//!
//! A checkpoint is a consistent cut: its offsets, and all output up to it, reflect the same input
//! records. The task can continue while the checkpoint is being committed.
//!
//! Invariants:
//! - Local stores commit a checkpoint only after its changelog records and offsets are committed.
//! - After an error, every call fails. The owner drops the task, which discards the uncommitted
//!   writes; a new task continues from the committed offsets once its stores are restored.

#[cfg(test)]
mod async_tests;
mod commit_metadata;
mod horizon;
mod input;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use client::consumer::TopicStamp;
use client::{ConsumerRecord, OffsetAndMetadata, TopicPartition, Uuid};
use protocol::Collect;

use crate::error::{Error, ErrorKind, Result, catch_panic};
use crate::handler::{Handlers, Stage};
use crate::layout::ChangelogRetention;
use crate::limits::{Limits, Outline};
use crate::metrics::TaskParents;
use crate::processor::{
    Call, DropReason, Graph, GraphNode, Output, OutputKind, Overflow, PunctuationType, Schedule,
    Timestamps,
};
use crate::record::TaskId;
use crate::state::{BufferedBytes, Changelog, Store};
use crate::topology::{NodeKind, Plan, Subtopology};
#[cfg(test)]
pub(crate) use commit_metadata::stamped_offset;
pub(crate) use commit_metadata::stamped_topic_id;
pub(crate) use horizon::Horizons;
use input::{Input, Wait};

/// Ends a batch early, because one input record can have many results.
const BATCH_OUTPUT_MAX: usize = 2048;

/// Offsets with their metadata, by input partition.
pub(crate) type Offsets = BTreeMap<TopicPartition, OffsetAndMetadata>;

/// The configuration that all tasks share.
#[derive(Debug, Clone, Default)]
pub(crate) struct TaskSettings {
    /// `max.task.idle.ms`; -1 processes records without waiting for other partitions.
    pub(crate) max_idle_ms: i64,
    /// `default.timestamp.extractor`.
    pub(crate) timestamps: Timestamps,
    pub(crate) handlers: Handlers,
    /// Whether left and outer joins look for closed windows at most once per second.
    pub(crate) throttles_joins: bool,
    pub(crate) limits: Limits,
    /// Empty until the instance has connected.
    pub(crate) cluster_id: String,
}

/// The partitions and the state that a task starts with.
#[derive(Debug)]
pub(crate) struct TaskStart {
    pub(crate) id: TaskId,
    /// The input partitions, each with its committed offset. The task of a global store has all
    /// partitions of its topic.
    pub(crate) inputs: BTreeMap<TopicPartition, Option<OffsetAndMetadata>>,
    /// The stores of the sub-topology, restored.
    pub(crate) stores: Vec<Store>,
    pub(crate) global_stores: Vec<Store>,
}

/// The result of fetching from an input partition.
#[derive(Debug, Default)]
pub(crate) struct Fetched {
    /// A reset of the position between the earlier records and these.
    pub(crate) reset: Option<Reset>,
    /// The id of the topic that was read last, if it is known.
    pub(crate) topic_id: Option<Uuid>,
    /// May be empty.
    pub(crate) records: Vec<ConsumerRecord>,
    /// The consumer's position after these records, which may be past transaction markers.
    pub(crate) position: Option<OffsetAndMetadata>,
    /// The consumer's lag at that position, if it is known.
    pub(crate) lag: Option<u64>,
}

/// A move of the consumer's position because its log was truncated or its topic was recreated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Reset {
    /// The position at which the consumer continues.
    pub(crate) position: OffsetAndMetadata,
    /// Whether all earlier offsets are void, and not only those from `position` on.
    pub(crate) is_recreated: bool,
}

/// The reason why [`Task::process`] has returned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Progress {
    /// It has reached the limit, and may have more records.
    Limit,
    /// It has no more records.
    Drained,
    /// Its next record is from the future, and it waits for [`Task::set_horizons`].
    NeedsHorizons,
    /// It has records, but waits for this empty partition: for a fetch, or until a wall-clock time.
    Waiting { partition: TopicPartition, until_ms: Option<i64> },
}

/// The offsets to commit once all output up to here is acknowledged.
#[derive(Debug)]
pub(crate) struct Checkpoint {
    pub(crate) id: u64,
    /// The output that was not taken before.
    pub(crate) output: Vec<Output>,
    /// The partitions whose offset or metadata has changed, or all if none has: the coordinator
    /// fences a former owner of the task only in a transaction that has offsets.
    pub(crate) offsets: Offsets,
}

pub(crate) struct Task {
    id: TaskId,
    cluster_id: String,
    max_idle_ms: i64,
    graph: Graph,
    inputs: Vec<Input>,
    /// Each with its changelog topic.
    stores: Vec<(Store, Option<Arc<str>>)>,
    limits: Limits,
    /// None if they are not checked.
    horizons: Option<Horizons>,
    /// The offsets as of the last checkpoint.
    checkpointed: Offsets,
    /// The id and offsets of each checkpoint whose commit is in flight, oldest first.
    uncommitted: VecDeque<(u64, Offsets)>,
    checkpoint_count: u64,
    /// Whether a processor has run since the last checkpoint.
    is_dirty: bool,
    processed_count: u64,
    /// The number of inputs whose commit metadata was unreadable.
    time_reset_count: usize,
    must_yield: Arc<AtomicBool>,
}

impl Task {
    /// Creates and initializes the processors.
    pub(crate) fn start(
        plan: &Plan,
        settings: &TaskSettings,
        start: TaskStart,
        now_ms: i64,
    ) -> Result<Self> {
        let TaskStart { id, inputs, stores, global_stores } = start;
        let subtopology = plan.subtopology(id.subtopology);
        let subtopology = subtopology.ok_or_else(|| mismatch(id, "its sub-topology"))?;
        let application_id = &plan.topology.application_id;
        let nodes = catch_panic(|| Ok(create_nodes(plan, subtopology, &stores)))?;
        let mut graph = Graph::new(application_id.clone(), id, nodes, settings.handlers.clone());
        graph.global_stores = global_stores;
        graph.wall_clock_ms = now_ms;
        graph.throttles_joins = settings.throttles_joins;
        let stores = stores.into_iter().map(|store| {
            let topic = store.spec().changelog_topic(application_id).map(Arc::from);
            (store, topic)
        });
        let mut task = Self {
            id,
            cluster_id: settings.cluster_id.clone(),
            max_idle_ms: if subtopology.is_global { -1 } else { settings.max_idle_ms },
            graph,
            inputs: Vec::new(),
            stores: stores.collect(),
            limits: settings.limits.clone(),
            horizons: None,
            checkpointed: Offsets::new(),
            uncommitted: VecDeque::new(),
            checkpoint_count: 0,
            is_dirty: false,
            processed_count: 0,
            time_reset_count: 0,
            must_yield: Arc::default(),
        };
        for (partition, committed) in inputs {
            task.add_partition(plan, settings, partition, committed)?;
        }
        task.limit_stores();
        task.graph.call_all(|| Call::Init)?;
        task.is_dirty =
            task.buffered_bytes() != BufferedBytes::default() || !task.graph.output.is_empty();
        Ok(task)
    }

    /// Adds an input partition with its committed offset.
    pub(crate) fn add_partition(
        &mut self,
        plan: &Plan,
        settings: &TaskSettings,
        partition: TopicPartition,
        committed: Option<OffsetAndMetadata>,
    ) -> Result<()> {
        let source = plan.subtopology(self.id.subtopology).and_then(|subtopology| {
            let index = plan.source(subtopology, &partition.topic)?;
            Some((local_index(subtopology, index), &plan.topology.nodes[index].kind))
        });
        let Some((node, NodeKind::Source { factory, .. })) = source else {
            return Err(mismatch(self.id, &format!("a source for {partition}")));
        };
        self.add_input(Input::new(partition, node, factory(settings.timestamps)), committed);
        Ok(())
    }

    /// Reports metrics until the task is dropped.
    pub(crate) fn attach_metrics(&mut self, parents: &TaskParents) {
        self.graph.attach_metrics(parents);
    }

    /// A flag that ends a running [`Self::process`] after its current record.
    pub(crate) fn yield_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.must_yield)
    }

    /// Passes large amounts of results on while they are computed, before [`Self::take_output`].
    pub(crate) fn set_overflow(&mut self, overflow: Overflow) {
        self.graph.overflow = Some(overflow);
    }

    /// Runs asynchronous calls on a runtime whose threads do not call this task.
    pub(crate) fn set_runtime(&mut self, runtime: tokio::runtime::Handle) {
        self.graph.runtime = Some(runtime);
    }

    /// Checks the changes of records from the future from now on, if the task has a changelog.
    pub(crate) fn set_horizons(&mut self, horizons: Horizons) {
        self.horizons = (self.logged_stores().count() > 0).then_some(horizons);
    }

    /// The input topics and the changelogs.
    pub(crate) fn topics(&self) -> Vec<String> {
        let inputs = self.inputs.iter().map(|input| input.partition.topic.clone());
        inputs.chain(self.logged_stores().map(|(_, topic)| topic.to_string())).collect()
    }

    /// Buffers the records of an input partition, and updates its position and lag.
    pub(crate) fn add(&mut self, partition: &TopicPartition, fetched: Fetched) {
        let input = self.inputs.iter_mut().find(|input| input.partition == *partition);
        let input = input.expect("the partition is an input of the task");
        self.graph.meter.on_consumed(input.node, &fetched.records);
        input.add(fetched);
    }

    /// Runs the wall-clock punctuations that are due, and then processes up to `limit` records in
    /// the order of their timestamps.
    pub(crate) fn process(&mut self, limit: usize, now_ms: i64) -> Result<Progress> {
        let started_at = self.graph.meter.start();
        let progress = self.process_batch(limit, now_ms);
        self.count_store_drops();
        self.graph.meter.end_batch(started_at, self.inputs.iter().map(Input::buffered_count).sum());
        progress
    }

    fn process_batch(&mut self, limit: usize, now_ms: i64) -> Result<Progress> {
        self.graph.check()?;
        self.graph.wall_clock_ms = now_ms;
        if self.limits.expire(now_ms) {
            self.limit_stores();
        }
        self.is_dirty |= self.graph.punctuate(PunctuationType::WallClockTime)?;
        self.prefetch(limit);
        for _ in 0..limit {
            let Some((timestamp, next)) = self.earliest_input()? else {
                return self.graph.complete_calls(None).map(|()| Progress::Drained);
            };
            if let Some(waiting) = self.waiting(now_ms) {
                return self.graph.complete_calls(None).map(|()| waiting);
            }
            let horizons = self.horizons.as_ref().filter(|_| Horizons::apply_to(timestamp, now_ms));
            if horizons.is_some_and(|it| it.have_expired(now_ms)) {
                return self.graph.complete_calls(None).map(|()| Progress::NeedsHorizons);
            }
            let has_horizons = horizons.is_some_and(|it| self.restrict_stores(it, next, timestamp));
            self.is_dirty = true;
            self.processed_count += 1;
            if self.inputs.iter().any(|input| input.buffered_count() == 0) {
                self.graph.meter.on_enforced();
            }
            match self.refusal(timestamp) {
                Some(error) => self.inputs[next].refuse_head(&mut self.graph, error)?,
                None => self.inputs[next].process_head(&mut self.graph)?,
            }
            if has_horizons {
                self.graph.complete_calls(None)?;
                self.logged_stores().for_each(|(store, _)| store.set_horizon(i64::MAX));
            }
            self.graph.punctuate(PunctuationType::StreamTime)?;
            if self.graph.output.len() >= BATCH_OUTPUT_MAX
                || self.must_yield.load(Ordering::Relaxed)
            {
                break;
            }
        }
        Ok(Progress::Limit)
    }

    /// Logs and forwards the content of the record caches.
    pub(crate) fn flush_caches(&mut self) -> Result<()> {
        self.graph.check()?;
        // Parents are flushed first, so their changes reach the caches of their children in time.
        self.graph.call_all(|| Call::Flush)?;
        for (store, _) in &self.stores {
            store.flush_cache(false)?;
            store.end_flush();
        }
        self.count_store_drops();
        self.graph.meter.publish();
        Ok(())
    }

    /// Takes the records to produce, changelog records last. Those of one partition are in order.
    pub(crate) fn take_output(&mut self) -> Vec<Output> {
        let mut output = self.graph.take_output();
        // A change of a store must not be logged while its result is only in a later node's memory.
        if !self.graph.awaiting.is_empty() || self.stores.iter().any(|it| it.0.needs_flush()) {
            return output;
        }
        for (store, topic) in &self.stores {
            let Some(topic) = topic else { continue };
            output.extend(store.take_log().into_iter().map(|logged| {
                let record = client::Record {
                    topic: Arc::clone(topic),
                    partition: Some(self.id.partition),
                    timestamp: logged.timestamp,
                    key: Some(logged.key),
                    value: logged.value,
                    headers: logged.headers,
                };
                let (node, input) = logged.cause;
                Output::new(record, OutputKind::Changelog(self.graph.location_of(node, input)))
            }));
        }
        output
    }

    /// Flushes the caches and makes a consistent cut.
    pub(crate) fn checkpoint(&mut self) -> Result<Checkpoint> {
        self.graph.is_checkpointing = true;
        self.flush_caches()?;
        self.graph.is_checkpointing = false;
        self.checkpoint_count += 1;
        let id = self.checkpoint_count;
        self.stores.iter().for_each(|(store, _)| store.seal(id));
        let mut offsets = self.changed_offsets();
        self.checkpointed.extend(offsets.clone());
        if offsets.is_empty() {
            offsets = self.checkpointed.clone();
        }
        self.uncommitted.push_back((id, offsets.clone()));
        self.is_dirty = false;
        self.graph.is_commit_requested = false;
        Ok(Checkpoint { id, output: self.take_output(), offsets })
    }

    /// Commits the stores up to a checkpoint that the cluster has committed. `changelog_offsets`
    /// has the offset after the last record of that checkpoint, for the changelogs written to.
    pub(crate) fn on_committed(
        &mut self,
        checkpoint_id: u64,
        changelog_offsets: &Offsets,
    ) -> Result<()> {
        self.graph.check()?;
        let mut input_offsets = BTreeMap::new();
        while let Some((_, offsets)) = self.uncommitted.pop_front_if(|(id, _)| *id <= checkpoint_id)
        {
            input_offsets.extend(offsets);
        }
        for (store, topic) in &self.stores {
            let offsets = match (&store.spec().changelog, topic) {
                (Changelog::Source(topic), _) => input_offsets
                    .iter()
                    .filter(|(input, _)| input.topic == *topic)
                    .map(|(input, next)| (input.partition, next.into()))
                    .collect_map(),
                (_, Some(topic)) => {
                    let changelog = TopicPartition::new(&**topic, self.id.partition);
                    let offset = changelog_offsets.get(&changelog);
                    offset
                        .map(|offset| (changelog.partition, offset.into()))
                        .into_iter()
                        .collect_map()
                }
                (_, None) => BTreeMap::new(),
            };
            store.mark_current(self.graph.wall_clock_ms);
            store.commit(checkpoint_id, &offsets)?;
        }
        Ok(())
    }

    /// Logs the records that were dropped since the last call, and returns whether there were any.
    pub(crate) fn log_dropped(&mut self) -> bool {
        self.graph.dropped.log()
    }

    pub(crate) fn id(&self) -> TaskId {
        self.id
    }

    /// Whether a checkpoint would commit anything.
    pub(crate) fn needs_checkpoint(&self) -> bool {
        self.is_dirty || !self.changed_offsets().is_empty()
    }

    /// Whether a processor has requested a commit since the last checkpoint.
    pub(crate) fn is_commit_requested(&self) -> bool {
        self.graph.is_commit_requested
    }

    /// The wall-clock time at which [`Self::process`] has a punctuation to run.
    pub(crate) fn next_punctuation_ms(&self) -> Option<i64> {
        self.graph.next_punctuation_ms()
    }

    /// The wall-clock schedules that [`Self::process`] would run.
    pub(crate) fn due_punctuations(&self, now_ms: i64) -> impl Iterator<Item = Schedule> {
        self.graph.due_punctuations(now_ms)
    }

    /// Runs these wall-clock schedules of an earlier instance of the task with the next batch.
    /// Schedules that `init` creates have the same ids in each instance.
    pub(crate) fn repeat_punctuations(&mut self, schedules: BTreeSet<Schedule>) {
        self.graph.repeat_punctuations(schedules);
    }

    /// The number of unprocessed records of each input partition.
    pub(crate) fn buffered_counts(&self) -> impl Iterator<Item = (&TopicPartition, usize)> {
        self.inputs.iter().map(|input| (&input.partition, input.buffered_count()))
    }

    pub(crate) fn buffered_bytes(&self) -> BufferedBytes {
        let stores = self.stores.iter().map(|(store, _)| store.buffered_bytes());
        stores.fold(BufferedBytes::default(), |sum, store| BufferedBytes {
            cached: sum.cached + store.cached,
            uncommitted: sum.uncommitted + store.uncommitted,
        })
    }

    /// The highest event time that was processed, or -1.
    pub(crate) fn stream_time(&self) -> i64 {
        self.graph.stream_time
    }

    /// Whether the task has a store of windows or sessions.
    pub(crate) fn has_windows(&self) -> bool {
        let mut retentions = self.stores.iter().map(|(store, _)| store.spec().format.retention());
        retentions.any(|retention| matches!(retention, ChangelogRetention::Windowed { .. }))
    }

    pub(crate) fn processed_count(&self) -> u64 {
        self.processed_count
    }

    pub(crate) fn time_reset_count(&self) -> usize {
        self.time_reset_count
    }

    /// Adds an input, and continues from the times in its commit metadata.
    fn add_input(&mut self, mut input: Input, committed: Option<OffsetAndMetadata>) {
        if let Some(committed) = committed {
            let decoded = commit_metadata::decode(&committed.metadata);
            // The offsets of a global store, and those that a tool has set, have no metadata.
            if decoded.is_none() && !committed.metadata.is_empty() {
                self.time_reset_count += 1;
                tracing::warn!(
                    "Task {} cannot read the metadata of the committed offset {} of {}, and resets \
                     the time of that partition. Closed windows may accept late records, and emit \
                     their results again.",
                    self.id,
                    committed.offset,
                    input.partition
                );
            }
            let (time, values, _) = decoded.unwrap_or((-1, BTreeMap::new(), None));
            input.partition_time = time;
            self.graph.stream_time = self.graph.stream_time.max(time);
            for (key, value) in values {
                let highest = self.graph.processor_metadata.entry(key).or_insert(value);
                *highest = value.max(*highest);
            }
            self.checkpointed.insert(input.partition.clone(), committed);
        }
        self.inputs.push(input);
    }

    /// The stores that the task logs to, with their changelog topics.
    fn logged_stores(&self) -> impl Iterator<Item = (&Store, &Arc<str>)> {
        let stores = self.stores.iter().filter_map(|(store, topic)| Some((store, topic.as_ref()?)));
        stores.filter(|(store, _)| matches!(store.spec().changelog, Changelog::Internal(_)))
    }

    /// Announces the keys of the next batch, assuming that the inputs contribute equally.
    fn prefetch(&self, limit: usize) {
        let count = limit / self.inputs.iter().filter(|it| it.buffered_count() > 0).count().max(1);
        for (store, _) in &self.stores {
            store.prefetch(self.inputs.iter().flat_map(|input| input.next_keys(count)));
        }
    }

    fn limit_stores(&self) {
        self.logged_stores().for_each(|(store, topic)| store.set_limits(topic, &self.limits));
    }

    /// Sets the horizons that the next record of an input is beyond, and returns whether any is.
    fn restrict_stores(&self, horizons: &Horizons, input: usize, event_time: i64) -> bool {
        let (record, mut is_beyond) = (self.inputs[input].head(), false);
        for (store, topic) in self.logged_stores() {
            let horizon = horizons.of(topic, record, self.graph.wall_clock_ms);
            if event_time > horizon {
                store.set_horizon(horizon);
                is_beyond = true;
            }
        }
        is_beyond
    }

    /// The error for an input record whose event time a changelog does not accept. A store would
    /// refuse it too, but only after it has closed all windows.
    fn refusal(&self, timestamp: i64) -> Option<Error> {
        if !self.limits.has_rules() {
            return None;
        }
        self.logged_stores().find_map(|(_, topic)| {
            let reason = self.limits.refusal(topic, Outline::timestamp(timestamp))?;
            let message = format!("topic {topic} does not accept timestamp {timestamp}: {reason}");
            Some(Error::new(ErrorKind::Timestamp, message))
        })
    }

    fn count_store_drops(&mut self) {
        for (store, _) in &self.stores {
            for (node, record) in store.take_expired() {
                let details = || format!("the retention of store {} has passed", store.spec().name);
                self.graph.drop_at(self.graph.location_of(node, record), DropReason::Late, details);
            }
        }
    }

    /// The lowest timestamp of any input's next record, and the first input that has it.
    fn earliest_input(&mut self) -> Result<Option<(i64, usize)>> {
        let mut earliest: Option<(i64, usize)> = None;
        for (index, input) in self.inputs.iter_mut().enumerate() {
            if let Some(timestamp) = input.head_timestamp(&mut self.graph)?
                && earliest.is_none_or(|(lowest, _)| timestamp < lowest)
            {
                earliest = Some((timestamp, index));
            }
        }
        Ok(earliest)
    }

    /// The empty input that has to be waited for, if any (KIP-695).
    fn waiting(&mut self, now_ms: i64) -> Option<Progress> {
        if self.max_idle_ms < 0 {
            return None;
        }
        let mut waiting = None;
        // Every empty input is visited, so that their idle times run concurrently.
        for input in self.inputs.iter_mut().filter(|input| input.buffered_count() == 0) {
            let until_ms = match input.wait(self.max_idle_ms, now_ms) {
                Wait::No => continue,
                Wait::ForFetch => None,
                Wait::Until(deadline_ms) => Some(deadline_ms),
            };
            let partition = &input.partition;
            waiting.get_or_insert_with(|| Progress::Waiting {
                partition: partition.clone(),
                until_ms,
            });
        }
        waiting
    }

    fn changed_offsets(&self) -> Offsets {
        let offsets = self.inputs.iter().filter_map(|input| {
            let mut next = input.next_offset()?;
            let stamp = |id| TopicStamp::new(id, &self.cluster_id, &input.partition, next.offset);
            let (stamp, processors) = (input.topic_id.map(stamp), &self.graph.processor_metadata);
            next.metadata = commit_metadata::encode(input.partition_time, processors, stamp);
            let last = self.checkpointed.get(&input.partition);
            let is_unchanged = last
                .is_some_and(|last| last.offset == next.offset && last.metadata == next.metadata);
            (!is_unchanged).then(|| (input.partition.clone(), next))
        });
        offsets.collect_map()
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        protocol::mutant!(uncommitted_writes_stay_in_the_store {
            for (store, _) in &self.stores {
                store.seal(u64::MAX);
                let _ = store.commit(u64::MAX, &BTreeMap::new());
            }
        });
        self.stores.iter().for_each(|(store, _)| store.discard_uncommitted());
    }
}

fn create_nodes(plan: &Plan, subtopology: &Subtopology, stores: &[Store]) -> Vec<GraphNode> {
    let specs = subtopology.nodes.iter().map(|index| &plan.topology.nodes[*index]);
    let nodes = specs.map(|spec| {
        let (node, stage) = match &spec.kind {
            NodeKind::Source { .. } => (None, Stage::Deserialization),
            NodeKind::Processor(factory) => (Some(factory()), Stage::Processing),
            NodeKind::Sink { factory, .. } => (Some(factory()), Stage::Production),
        };
        let connected = stores.iter().filter(|store| spec.stores.contains(&store.spec().name));
        GraphNode {
            name: Arc::clone(&spec.name),
            node,
            stage,
            children: spec.children.iter().map(|child| local_index(subtopology, *child)).collect(),
            stores: connected.cloned().collect(),
        }
    });
    nodes.collect()
}

/// The index within a sub-topology of a node of the topology.
fn local_index(subtopology: &Subtopology, index: usize) -> usize {
    subtopology.nodes.binary_search(&index).expect("the node is in the sub-topology")
}

fn mismatch(id: TaskId, missing: &str) -> Error {
    let message = format!(
        "task {id} was assigned, but this topology lacks {missing}: all instances of an \
         application must have the same topology"
    );
    Error::new(ErrorKind::Topology, message)
}
