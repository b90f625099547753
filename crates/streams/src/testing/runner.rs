//! One task of a test driver: its commits, its crashes and its restoration.
//!
//! Invariant: after a crash the task receives its uncommitted input in the original order, one
//! record at a time, so a task with several inputs repeats the same steps.

use std::collections::BTreeMap;

use client::{ConsumerRecord, OffsetAndMetadata, TopicPartition};
use protocol::Collect;

use super::crash::Crashes;
use super::log::Log;
use crate::engine::MemoryEngine;
use crate::error::Result;
use crate::handler::{Failure, Stage};
use crate::processor::{Output, OutputKind};
use crate::record::TaskId;
use crate::state::{Changelog, Persistence, Store};
use crate::task::{Fetched, Offsets, Progress, Task, TaskSettings, TaskStart};
use crate::topology::{Plan, Subtopology};

/// All that the tasks of a driver share.
pub(super) struct Environment {
    pub(super) plan: Plan,
    pub(super) settings: TaskSettings,
    pub(super) cache_bytes: usize,
    pub(super) records_per_commit: usize,
    pub(super) is_exactly_once: bool,
    pub(super) crashes: Crashes,
    pub(super) now_ms: i64,
    pub(super) log: Log,
    pub(super) global_stores: Vec<Store>,
}

pub(super) struct Runner {
    id: TaskId,
    pub(super) is_global: bool,
    /// None while the task is stopped.
    task: Option<Task>,
    pub(super) stores: Vec<Store>,
    /// Each with its committed offset.
    inputs: BTreeMap<TopicPartition, Option<OffsetAndMetadata>>,
    /// The input after the committed offsets, in the order in which the task received it.
    uncommitted: Vec<ConsumerRecord>,
    /// Committed output that was not passed to the tasks that read it yet.
    pub(super) written: Vec<ConsumerRecord>,
}

impl Runner {
    /// A stopped task with empty stores.
    pub(super) fn new(
        id: TaskId,
        subtopology: &Subtopology,
        inputs: impl IntoIterator<Item = TopicPartition>,
        has_cache: bool,
    ) -> Result<Self> {
        let stores = subtopology.stores.iter();
        let stores =
            stores.map(|spec| Store::open(spec, Box::<MemoryEngine>::default(), has_cache));
        Ok(Self {
            id,
            is_global: subtopology.is_global,
            task: None,
            stores: stores.collect::<Result<_>>()?,
            inputs: inputs.into_iter().map(|partition| (partition, None)).collect_map(),
            uncommitted: Vec::new(),
            written: Vec::new(),
        })
    }

    /// Restores the stores, starts the task, and processes the input that is not committed.
    pub(super) fn start(&mut self, environment: &Environment) -> Result<()> {
        self.stores.iter().try_for_each(|store| self.restore(store, environment))?;
        let start = TaskStart {
            id: self.id,
            inputs: self.inputs.clone(),
            stores: self.stores.clone(),
            global_stores: environment.global_stores.clone(),
        };
        let Environment { plan, settings, now_ms, .. } = environment;
        let mut task = Task::start(plan, settings, start, *now_ms)?;
        self.inputs.keys().for_each(|partition| task.add(partition, caught_up(Vec::new())));
        for record in &self.uncommitted {
            task.add(&record.topic_partition(), caught_up(vec![record.clone()]));
            while step(&mut task, environment)? == Progress::Limit {}
        }
        self.task = Some(task);
        Ok(())
    }

    /// Drops the task, and with it all uncommitted writes.
    pub(super) fn stop(&mut self) {
        self.task = None;
    }

    /// Passes a record to the task, and processes it unless the task waits for another input.
    pub(super) fn receive(
        &mut self,
        record: ConsumerRecord,
        environment: &mut Environment,
    ) -> Result<()> {
        let partition = record.topic_partition();
        // The task of a pattern or of a global store starts without knowing all its partitions.
        if !self.inputs.contains_key(&partition) {
            self.inputs.insert(partition.clone(), None);
            let Environment { plan, settings, .. } = environment;
            self.task().add_partition(plan, settings, partition.clone(), None)?;
        }
        self.uncommitted.push(record.clone());
        self.task().add(&partition, caught_up(vec![record]));
        self.process(environment)
    }

    /// Runs the wall-clock punctuations that are due.
    pub(super) fn punctuate(&mut self, environment: &mut Environment) -> Result<()> {
        self.task().process(0, environment.now_ms)?;
        self.commit(environment)?;
        self.process(environment)
    }

    /// Commits the task, which may crash in the attempt.
    pub(super) fn commit(&mut self, environment: &mut Environment) -> Result<()> {
        while self.task().needs_checkpoint() {
            let checkpoint = self.task().checkpoint()?;
            let crash = if self.is_global { None } else { environment.crashes.draw() };
            let is_committed = crash.is_none_or(|crash| !crash.is_before_commit);
            let mut end_offsets = BTreeMap::new();
            if is_committed || !environment.is_exactly_once {
                end_offsets = self.write(checkpoint.output, environment)?;
            }
            if is_committed {
                self.commit_offsets(checkpoint.offsets);
            }
            let Some(crash) = crash else {
                return self.task().on_committed(checkpoint.id, &end_offsets);
            };
            self.stop();
            for store in &self.stores {
                if crash.loses_state || store.spec().persistence == Persistence::Memory {
                    store.clear()?;
                }
            }
            self.start(environment)?;
        }
        Ok(())
    }

    fn process(&mut self, environment: &mut Environment) -> Result<()> {
        loop {
            let progress = step(self.task(), environment)?;
            if self.is_global
                || self.uncommitted.len() >= environment.records_per_commit
                || self.task().is_commit_requested()
            {
                self.commit(environment)?;
            }
            if progress != Progress::Limit {
                return Ok(());
            }
        }
    }

    /// Appends all of the output or none, and returns the end offsets of its partitions.
    fn write(&mut self, outputs: Vec<Output>, environment: &mut Environment) -> Result<Offsets> {
        let records = outputs.into_iter().map(|output| place(output, environment));
        let mut end_offsets = BTreeMap::new();
        for record in records.collect::<Result<Vec<_>>>()?.into_iter().flatten() {
            let record = environment.log.append_output(record, environment.now_ms);
            end_offsets.insert(record.topic_partition(), record.next_offset());
            self.written.push(record);
        }
        Ok(end_offsets)
    }

    fn commit_offsets(&mut self, offsets: Offsets) {
        self.uncommitted.retain(|record| {
            offsets.get(&record.topic_partition()).is_none_or(|next| record.offset >= next.offset)
        });
        self.inputs.extend(offsets.into_iter().map(|(partition, next)| (partition, Some(next))));
    }

    fn task(&mut self) -> &mut Task {
        self.task.as_mut().expect("only a failed application has stopped tasks")
    }

    fn restore(&self, store: &Store, environment: &Environment) -> Result<()> {
        let application_id = &environment.plan.topology.application_id;
        let Some(topic) = store.spec().changelog_topic(application_id) else { return Ok(()) };
        let changelog = TopicPartition::new(topic, self.id.partition);
        let mut records = environment.log.records(&changelog);
        if matches!(store.spec().changelog, Changelog::Source(_)) {
            // The task itself processes the records after the committed offset.
            let committed = self.inputs.get(&changelog).and_then(Option::as_ref);
            records = &records[..committed.map_or(0, |next| next.offset as usize)];
        }
        let start = store.position().offset(changelog.partition).unwrap_or(0);
        let end = records.len() as i64;
        store.restore(&records[start as usize..], changelog.partition, end.into())
    }
}

/// Processes at most one record.
fn step(task: &mut Task, environment: &Environment) -> Result<Progress> {
    let progress = task.process(1, environment.now_ms)?;
    if task.buffered_bytes().cached > environment.cache_bytes {
        task.flush_caches()?;
    }
    Ok(progress)
}

fn caught_up(records: Vec<ConsumerRecord>) -> Fetched {
    Fetched { records, lag: Some(0), ..Fetched::default() }
}

/// The records for an output: one for each partition that its partitioner chooses.
fn place(output: Output, environment: &Environment) -> Result<Vec<client::Record>> {
    let Output { record, kind, partitioner } = output;
    let (Some(partitioner), OutputKind::Sink(location)) = (partitioner, kind) else {
        return Ok(vec![record]);
    };
    match partitioner(environment.log.partition_count(&record.topic)) {
        Ok(partitions) => {
            Ok(partitions.into_iter().map(|index| record.clone().with_partition(index)).collect())
        }
        Err(error) => {
            let failure = Failure {
                error: error.at(location),
                key: None,
                value: None,
                headers: record.headers.into(),
                timestamp: record.timestamp.unwrap_or(environment.now_ms),
            };
            let dead_letter = environment.settings.handlers.handle(Stage::Production, &failure)?;
            Ok(dead_letter.into_iter().collect())
        }
    }
}
