//! The options of a test driver.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use super::application::Application;
use super::crash::Crashes;
use super::driver::TestDriver;
use super::log::Log;
use super::runner::Environment;
use crate::config::{Config, Settings};
use crate::error::{Error, ErrorKind, Result};
use crate::task::TaskSettings;
use crate::topology::{Plan, Topology};

/// The options of a [`TestDriver`].
#[must_use]
pub struct TestDriverBuilder {
    topology: Topology,
    config: Option<Config>,
    default_partition_count: i32,
    partition_counts: BTreeMap<String, i32>,
    wall_clock_ms: i64,
    records_per_commit: usize,
    crash_seed: Option<u64>,
    is_exactly_once: bool,
    throttles_joins: bool,
}

impl TestDriverBuilder {
    pub(super) fn new(topology: Topology) -> Self {
        Self {
            topology,
            config: None,
            default_partition_count: 1,
            partition_counts: BTreeMap::new(),
            wall_clock_ms: 0,
            records_per_commit: 1,
            crash_seed: None,
            is_exactly_once: true,
            throttles_joins: false,
        }
    }

    /// Uses the error handlers, dead-letter topic, timestamp extractor, `max.task.idle.ms` and
    /// `statestore.cache.max.bytes` of a configuration. Its other properties are only validated.
    pub fn config(self, config: Config) -> Self {
        Self { config: Some(config), ..self }
    }

    /// Sets the number of partitions of the input and output topics, which is 1 by default. That of
    /// internal topics follows from it, as in production.
    pub fn partitions(self, count: i32) -> Self {
        Self { default_partition_count: count, ..self }
    }

    /// Sets the number of partitions of one input or output topic.
    pub fn topic_partitions(mut self, topic: &str, count: i32) -> Self {
        self.partition_counts.insert(topic.to_owned(), count);
        self
    }

    /// Sets the initial wall-clock time, which is 0 by default.
    pub fn wall_clock_ms(self, wall_clock_ms: i64) -> Self {
        Self { wall_clock_ms, ..self }
    }

    /// Commits a task after this number of its input records instead of after each, so that the
    /// record cache takes effect. Output is visible once it is committed; end the input with
    /// [`TestDriver::commit`].
    pub fn commit_every(self, record_count: usize) -> Self {
        Self { records_per_commit: record_count, ..self }
    }

    /// Crashes a task at about every fourth commit, as the seed determines: before the commit, or
    /// between the commit and that of its local stores, and with or without losing these stores.
    /// The task is then restored from its changelogs and continues at its committed offsets.
    ///
    /// The results equal those of a run without crashes, unless they depend on what a restart
    /// loses in production too: fields of processors, stores without a changelog, and the times
    /// of the next punctuations.
    pub fn crashes(self, seed: u64) -> Self {
        Self { crash_seed: Some(seed), ..self }
    }

    /// Keeps the output of a task that crashes before its commit, so that records are duplicated
    /// as with `at_least_once`. By default that output is aborted, as with `exactly_once_v2`.
    pub fn at_least_once(self) -> Self {
        Self { is_exactly_once: false, ..self }
    }

    /// Makes left and outer joins of two streams look for closed windows at most once per second of
    /// wall-clock time, as in production. By default they do not wait, as in Java's test driver.
    /// The same applies to aggregations that emit on window close.
    pub fn throttle_joins(self) -> Self {
        Self { throttles_joins: true, ..self }
    }

    /// Starts the tasks.
    ///
    /// # Errors
    /// If the topology, the configuration or a number of partitions is invalid, or a processor
    /// fails to initialize.
    pub fn build(self) -> Result<TestDriver> {
        let plan = Plan::new(self.topology)?;
        let counts = self.partition_counts.values().chain([&self.default_partition_count]);
        if let Some(count) = counts.min().filter(|count| **count < 1) {
            let message = format!("a topic cannot have {count} partitions");
            return Err(Error::new(ErrorKind::Config, message));
        }
        let (settings, cache_bytes) = match &self.config {
            Some(config) => {
                let settings = Settings::read(config, &plan.topology.application_id)?;
                crate::optimization::check(
                    settings.optimization.as_deref(),
                    &plan.topology.optimizations,
                )?;
                (settings.task, settings.cache_bytes)
            }
            None => (TaskSettings::default(), usize::MAX),
        };
        crate::serdes::schemas::Schemas::use_mock(&plan.topology.application_id);
        let application = Application::start(Environment {
            plan,
            settings: TaskSettings { throttles_joins: self.throttles_joins, ..settings },
            cache_bytes,
            records_per_commit: self.records_per_commit,
            is_exactly_once: self.is_exactly_once,
            crashes: Crashes::new(self.crash_seed),
            now_ms: self.wall_clock_ms,
            log: Log::new(self.default_partition_count, self.partition_counts),
            global_stores: Vec::new(),
        })?;
        Ok(TestDriver { application: Rc::new(RefCell::new(application)) })
    }
}
