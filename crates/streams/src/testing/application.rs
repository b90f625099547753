//! All tasks of a test driver, and the routing of records from topics to tasks.
//!
//! Invariant: a record that a task writes reaches other tasks only once it is committed.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use client::ConsumerRecord;
use protocol::Collect;

use super::log::Log;
use super::queue::RecordQueue;
use super::runner::{Environment, Runner};
use crate::assignment::{Partitioning, external_sources};
use crate::error::{Error, ErrorKind, Result};
use crate::record::TaskId;
use crate::state::Store;
use crate::topology::Plan;

pub(super) struct Application {
    pub(super) environment: Environment,
    runners: BTreeMap<TaskId, Runner>,
    queue: RecordQueue,
    /// The error that has stopped all tasks.
    failure: Option<Error>,
}

impl Application {
    pub(super) fn start(mut environment: Environment) -> Result<Self> {
        let Environment { plan, log, cache_bytes, .. } = &mut environment;
        let Partitioning { internal_topics, mut tasks } = partition(plan, log)?;
        log.partition_counts.extend(internal_topics);
        let numbered = (0..).zip(&plan.subtopologies);
        for (number, _) in numbered.filter(|(_, subtopology)| subtopology.is_global) {
            // Its partitions are added with their first records.
            tasks.insert(TaskId::new(number, 0), BTreeSet::new());
        }
        let mut runners = BTreeMap::new();
        for (id, inputs) in tasks {
            let subtopology = plan.subtopology(id.subtopology).expect("the plan has its tasks");
            runners.insert(id, Runner::new(id, subtopology, inputs, *cache_bytes > 0)?);
        }
        let global_runners = runners.values().filter(|runner| runner.is_global);
        environment.global_stores =
            global_runners.flat_map(|runner| runner.stores.clone()).collect();
        runners.values_mut().try_for_each(|runner| runner.start(&environment))?;
        Ok(Self { environment, runners, queue: RecordQueue::default(), failure: None })
    }

    pub(super) fn pipe(&mut self, record: client::Record) -> Result<()> {
        let (topic, count) = (&record.topic, self.environment.log.partition_count(&record.topic));
        if self.reader(topic, 0).is_none() {
            let message = format!("pipe to topic {topic}: the topology does not read it");
            return Err(Error::new(ErrorKind::Topic, message));
        }
        if let Some(partition) = record.partition.filter(|index| !(0..count).contains(index)) {
            let message = format!("pipe to topic {topic}: it has no partition {partition}");
            return Err(Error::new(ErrorKind::Topic, message));
        }
        self.run(|application| {
            let Environment { log, now_ms, .. } = &mut application.environment;
            let record = log.append(record, *now_ms);
            application.route(record)?;
            application.drain()
        })
    }

    pub(super) fn advance_wall_clock(&mut self, duration_ms: i64) -> Result<()> {
        // Input that is repeated after a crash must find the same time.
        self.commit()?;
        self.environment.now_ms = self.environment.now_ms.saturating_add(duration_ms);
        self.run(|application| application.call_all(Runner::punctuate).map(drop))?;
        self.commit()
    }

    pub(super) fn commit(&mut self) -> Result<()> {
        self.run(|application| {
            while application.call_all(Runner::commit)? {}
            Ok(())
        })
    }

    /// The partitions of a store, in ascending order.
    pub(super) fn stores(&self, name: &str) -> Vec<Store> {
        let stores = self.runners.values().flat_map(|runner| &runner.stores);
        stores.filter(|store| *store.spec().name == *name).cloned().collect()
    }

    /// Runs an action unless the application has failed, and stops all tasks if the action fails.
    fn run(&mut self, action: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        self.failure.clone().map_or(Ok(()), Err)?;
        action(self).inspect_err(|error| {
            self.failure = Some(error.clone());
            self.runners.values_mut().for_each(Runner::stop);
        })
    }

    /// Makes a call on every task and processes the output. Returns whether there was any.
    fn call_all(&mut self, call: fn(&mut Runner, &mut Environment) -> Result<()>) -> Result<bool> {
        let mut written = Vec::new();
        for runner in self.runners.values_mut() {
            call(runner, &mut self.environment)?;
            written.append(&mut runner.written);
        }
        let has_written = !written.is_empty();
        written.into_iter().try_for_each(|record| self.route(record))?;
        self.drain().map(|()| has_written)
    }

    fn drain(&mut self) -> Result<()> {
        while let Some(record) = self.queue.pop() {
            self.deliver(record)?;
        }
        Ok(())
    }

    /// Queues a record for the task that reads it. As in Java, a global store is updated at once.
    fn route(&mut self, record: ConsumerRecord) -> Result<()> {
        match self.reader(&record.topic, record.partition) {
            Some(id) if self.runners[&id].is_global => return self.deliver(record),
            Some(_) => self.queue.push(record),
            None => {}
        }
        Ok(())
    }

    fn deliver(&mut self, record: ConsumerRecord) -> Result<()> {
        let id = self.reader(&record.topic, record.partition);
        let runner = id.and_then(|id| self.runners.get_mut(&id)).expect("the record was routed");
        runner.receive(record, &mut self.environment)?;
        mem::take(&mut runner.written).into_iter().try_for_each(|record| self.route(record))
    }

    /// The task that reads a partition.
    fn reader(&self, topic: &str, partition: i32) -> Option<TaskId> {
        let plan = &self.environment.plan;
        let mut subtopologies = (0..).zip(&plan.subtopologies);
        let (number, subtopology) =
            subtopologies.find(|(_, subtopology)| plan.source(subtopology, topic).is_some())?;
        let id = TaskId::new(number, if subtopology.is_global { 0 } else { partition });
        self.runners.contains_key(&id).then_some(id)
    }
}

/// The tasks and internal topics, as the leader of a group computes them.
fn partition(plan: &Plan, log: &Log) -> Result<Partitioning> {
    let mut layout = plan.layout();
    // Any topic can appear later, so a stand-in gives a pattern its tasks from the start.
    let mut stand_ins = BTreeSet::new();
    for (number, subtopology) in &mut layout.subtopologies {
        for pattern in mem::take(&mut subtopology.source_patterns) {
            let matched = log.partition_counts.keys().filter(|topic| pattern.is_match(topic));
            let stand_in = format!("the topics of sub-topology {number}");
            subtopology.source_topics.extend(matched.chain([&stand_in]).cloned());
            stand_ins.insert(stand_in);
        }
    }
    let counts = external_sources(&layout).map(|topic| (topic.into(), log.partition_count(topic)));
    let mut partitioning = Partitioning::new(&layout, &counts.collect_map())?;
    for inputs in partitioning.tasks.values_mut() {
        inputs.retain(|input| !stand_ins.contains(&input.topic));
    }
    Ok(partitioning)
}
