//! The public handle of a topology under test.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use client::ConsumerRecord;

use super::application::Application;
use super::builder::TestDriverBuilder;
use super::typed::{TestInput, TestOutput};
use crate::error::{Error, ErrorKind, Result};
use crate::serdes::Serde;
use crate::state::{StoreAccess, StoreView};
use crate::topology::Topology;
use crate::windows::millis;

/// Runs a topology on topics in memory, with a virtual wall clock.
///
/// An error that would stop the application is returned by the call that caused it, and by all
/// later calls that process records. Committed output and state remain readable.
pub struct TestDriver {
    pub(super) application: Rc<RefCell<Application>>,
}

impl TestDriver {
    /// Starts a topology with one partition per topic and the default configuration.
    ///
    /// # Errors
    /// If the topology is invalid, or a processor fails to initialize.
    pub fn new(topology: impl Into<Topology>) -> Result<Self> {
        Self::builder(topology).build()
    }

    /// A driver with a configuration, more partitions, or crashes.
    pub fn builder(topology: impl Into<Topology>) -> TestDriverBuilder {
        TestDriverBuilder::new(topology.into())
    }

    /// A writer of keys `K` and values `V` to a topic that the topology reads.
    pub fn input<K: Serde, V: Serde>(&self, topic: &str) -> TestInput<K, V> {
        TestInput::new(&self.application, topic)
    }

    /// A reader of the keys `K` and values `V` that the topology writes to a topic.
    pub fn output<K: Serde, V: Serde>(&self, topic: &str) -> TestOutput<K, V> {
        TestOutput::new(&self.application, topic)
    }

    /// Processes a serialized record. Without a partition, it is placed by its key; without a
    /// timestamp, it has the wall-clock time.
    ///
    /// # Errors
    /// If the topology does not read its topic or partition, or the application fails.
    pub fn pipe_raw(&self, record: client::Record) -> Result<()> {
        self.application.borrow_mut().pipe(record)
    }

    /// Advances the wall clock, runs the punctuations that are due, and commits.
    ///
    /// # Errors
    /// If the application fails.
    pub fn advance_wall_clock(&self, duration: Duration) -> Result<()> {
        let duration_ms = millis(duration);
        self.application.borrow_mut().advance_wall_clock(duration_ms)
    }

    /// Commits all tasks until no record is left. Needed only with
    /// [`TestDriverBuilder::commit_every`].
    ///
    /// # Errors
    /// If the application fails.
    pub fn commit(&self) -> Result<()> {
        self.application.borrow_mut().commit()
    }

    /// All records that the topology has committed to a topic, in the order in which they were
    /// written. The names of changelogs and repartition topics start with the application id.
    pub fn records(&self, topic: &str) -> Vec<ConsumerRecord> {
        self.application.borrow().environment.log.output(topic).to_vec()
    }

    /// The names of the topics that the topology has written to, in ascending order.
    pub fn topics(&self) -> Vec<String> {
        self.application.borrow().environment.log.output_topics()
    }

    /// A read-only view of a global store, or of a store that has one partition.
    ///
    /// # Errors
    /// As [`Self::stores`], and if the store has several partitions.
    pub fn store<S: StoreView>(&self, name: &str) -> Result<S> {
        let [store] = self.stores(name)?.try_into().map_err(|stores: Vec<S>| {
            let message = format!("store {name} has {} partitions: use `stores`", stores.len());
            Error::new(ErrorKind::Topology, message)
        })?;
        Ok(store)
    }

    /// A read-only view of each partition of a store, in ascending order of partitions.
    ///
    /// # Errors
    /// If there is no such store, or it has other types.
    pub fn stores<S: StoreView>(&self, name: &str) -> Result<Vec<S>> {
        let stores = self.application.borrow().stores(name);
        if stores.is_empty() {
            return Err(Error::new(ErrorKind::Topology, format!("no task has a store {name}")));
        }
        stores.iter().map(|store| StoreAccess::view(store, None)).collect()
    }

    /// The virtual wall-clock time, in milliseconds since 1970.
    pub fn wall_clock_ms(&self) -> i64 {
        self.application.borrow().environment.now_ms
    }

    /// The number of times that a task has crashed; see [`TestDriverBuilder::crashes`].
    pub fn crash_count(&self) -> u64 {
        self.application.borrow().environment.crashes.count
    }
}
