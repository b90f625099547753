//! The coordinator runtime of one internal topic: a task for each partition that this node leads,
//! and the routing of commands to it.
//!
//! Not the job of this module: the meaning of commands and records ([`CoordinatorShard`]).
//!
//! Invariants:
//! - A shard lives as long as the leadership of its partition, in one leader epoch.
//! - The tasks of a partition run one after the other.
//! - Commands reach a shard in the order in which they were sent.

mod acknowledgements;
mod batch;
pub(super) mod load;
mod load_times;
mod replay;
mod shard;
mod task;
mod waiters;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};

use metadata::image::{MetadataDelta, MetadataImage, PartitionRegistration};
use net::SpawnOnRuntime;
use protocol::compression::Compression;
use protocol::ids::BrokerId;
use protocol::sync::lock;
use tokio::runtime::Handle;
use tokio::sync::mpsc::{self, UnboundedSender};
use tokio::task::JoinHandle;

use crate::coordinators::durations::Durations;
use context::environment::Environment;
use load_times::LoadTimes;
use partitions::{AppliedReplicas, ElectedReplica, LocalPartition, Partitions};
use task::{ShardTask, TaskParts};

pub(super) use replay::Replays;
pub(super) use shard::{CoordinatorShard, ShardAppend, ShardEvent};
pub(super) use waiters::Waiters;

/// Runs shards of the type `S`. `G` holds the last values of a shard's gauges.
pub(super) struct CoordinatorRuntime<S: CoordinatorShard, G> {
    settings: RuntimeSettings,
    environment: Environment,
    /// The tokio runtime that serves requests, not the one that applies metadata.
    handle: Handle,
    load_times: Arc<LoadTimes>,
    table: Mutex<Table<S::Command, G>>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct RuntimeSettings {
    pub(super) broker_id: BrokerId,
    /// Number of partitions of the topic while it does not exist.
    pub(super) default_partition_count: i32,
    /// Size of one read of the log; at least one batch is read.
    pub(super) load_buffer_bytes: usize,
    pub(super) compression: Compression,
}

struct Table<C, G> {
    /// Number of partitions of the topic; none while it does not exist.
    partition_count: Option<i32>,
    led: BTreeMap<i32, LedPartition<C, G>>,
    /// The last task of each partition that was ever led here, which may have ended.
    tasks: BTreeMap<i32, JoinHandle<()>>,
}

struct LedPartition<C, G> {
    partition: Arc<LocalPartition>,
    /// Dropping it ends the task.
    commands: UnboundedSender<C>,
    gauges: G,
}

impl<S: CoordinatorShard, G: Default> CoordinatorRuntime<S, G> {
    /// Starts without any partition. Shards will run on the current tokio runtime.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub(super) fn new(settings: RuntimeSettings, environment: Environment) -> Self {
        let table = Table { partition_count: None, led: BTreeMap::new(), tasks: BTreeMap::new() };
        Self {
            settings,
            environment,
            handle: Handle::current(),
            load_times: Arc::default(),
            table: Mutex::new(table),
        }
    }

    /// Applies a change of the metadata, after the partitions have: stops the shards of partitions
    /// that are no longer led here, and starts one for each new leadership. `new_shard` gets the
    /// sender of the shard's commands. Does not wait for the logs, which the tasks replay.
    pub(super) fn apply(
        &self,
        applied: &AppliedReplicas,
        delta: &MetadataDelta,
        image: &MetadataImage,
        partitions: &Partitions,
        new_shard: impl Fn(&UnboundedSender<S::Command>) -> S,
    ) {
        let mut table = lock(&self.table);
        table.remove_lost(delta, self.settings.broker_id);
        let led = applied.led.iter();
        for elected in led.filter(|it| it.topic_partition.topic.as_str() == S::TOPIC) {
            self.start(&mut table, elected, partitions, &new_shard);
        }
        let topic = image.topics().by_name(S::TOPIC);
        table.partition_count = topic.and_then(|topic| topic.partitions.len().try_into().ok());
    }

    /// Stops all shards and waits for their tasks to end.
    pub(super) async fn close(&self) {
        let tasks = {
            let mut table = lock(&self.table);
            table.led.clear();
            std::mem::take(&mut table.tasks)
        };
        for task in tasks.into_values() {
            // It fails only by a panic, which has been reported, or with its runtime.
            let _ = task.await;
        }
    }

    /// The partition of the topic that holds a group id or a transactional id.
    pub(super) fn partition_for(&self, key: &str) -> i32 {
        let count = lock(&self.table).partition_count;
        coordinator::partition_for(key, count.unwrap_or(self.settings.default_partition_count))
    }

    pub(super) fn led_partitions(&self) -> Vec<i32> {
        lock(&self.table).led.keys().copied().collect()
    }

    /// Sends a command to the shard of a partition.
    ///
    /// # Errors
    /// Returns the command if the partition has no shard here, or the shard may be blocked by a
    /// hanging disk while another broker takes over.
    pub(super) fn send(&self, partition: i32, command: S::Command) -> Result<(), S::Command> {
        match lock(&self.table).led.get(&partition).filter(|led| !led.partition.is_failing_over()) {
            Some(led) => led.commands.send(command).map_err(|error| error.0),
            None => Err(command),
        }
    }

    /// Sends a command to every shard; `command` gets the shard's gauges.
    pub(super) fn send_to_all(&self, mut command: impl FnMut(&G) -> S::Command) {
        for led in lock(&self.table).led.values() {
            // A task that has ended needs no commands.
            let _ = led.commands.send(command(&led.gauges));
        }
    }

    pub(super) fn led_replicas(&self) -> Vec<Arc<LocalPartition>> {
        lock(&self.table).led.values().map(|led| Arc::clone(&led.partition)).collect()
    }

    pub(super) fn load_times(&self) -> &Durations {
        &self.load_times.0
    }

    /// Starts the shard of a new leadership, in place of an earlier one.
    fn start(
        &self,
        table: &mut Table<S::Command, G>,
        elected: &ElectedReplica,
        partitions: &Partitions,
        new_shard: impl Fn(&UnboundedSender<S::Command>) -> S,
    ) {
        let id = elected.id;
        table.led.remove(&id.partition);
        // An offline replica has no coordinator.
        let Ok(partition) = partitions.find(id) else {
            return;
        };
        let (commands, receiver) = mpsc::unbounded_channel();
        let parts = TaskParts {
            settings: self.settings,
            environment: self.environment.clone(),
            partition: Arc::clone(&partition),
            leader_epoch: elected.leader_epoch,
            load_times: Arc::clone(&self.load_times),
        };
        let task = ShardTask::new(parts, new_shard(&commands), receiver);
        let previous = table.tasks.remove(&id.partition);
        table.tasks.insert(id.partition, self.handle.spawn_boxed(task.run(previous)));
        let led = LedPartition { partition, commands, gauges: G::default() };
        table.led.insert(id.partition, led);
    }
}

impl<C, G> Table<C, G> {
    /// Removes the partitions that were deleted or are led elsewhere after a change.
    fn remove_lost(&mut self, delta: &MetadataDelta, broker_id: BrokerId) {
        let is_led_elsewhere = |after: &Arc<PartitionRegistration>| after.leader != broker_id.0;
        for topic in &delta.topics {
            let topic_id = topic.topic().map(|topic| topic.id);
            let lost = topic.partitions.iter();
            let lost = lost.filter(|change| change.after.as_ref().is_none_or(is_led_elsewhere));
            for change in lost {
                let present = self.led.get(&change.index);
                // Other topics have partitions of the same number.
                if present.is_some_and(|led| Some(led.partition.id().topic_id) == topic_id) {
                    self.led.remove(&change.index);
                }
            }
        }
    }
}

impl<S: CoordinatorShard, G: Default> fmt::Debug for CoordinatorRuntime<S, G> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("CoordinatorRuntime")
            .field("led", &self.led_partitions())
            .finish_non_exhaustive()
    }
}
