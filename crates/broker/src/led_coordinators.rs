//! The coordinators that a node has for one internal topic: a task for each partition that it
//! leads, and the way to it.
//!
//! Not the job of this module: starting a coordinator with what it needs, and its commands
//! (`groups`, `transactions`).
//!
//! Invariants:
//! - A coordinator lives as long as the leadership of its partition.
//! - The coordinators of a partition run one after the other.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::image::{MetadataDelta, MetadataImage, PartitionRegistration};
use protocol::Uuid;
use storage::directories::TopicIdPartition;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// Coordinators that take the commands `C`, each beside a state `S` for whoever asks.
pub(crate) struct CoordinatorRuntime<C, S> {
    /// Number of partitions of the topic; none while it does not exist.
    partition_count: Option<i32>,
    led: BTreeMap<i32, Led<C, S>>,
    /// The last task of each partition that was ever led here, which may have ended.
    tasks: BTreeMap<i32, JoinHandle<()>>,
}

pub(crate) struct Led<C, S> {
    topic_id: Uuid,
    /// Dropping it ends the task.
    commands: mpsc::UnboundedSender<C>,
    pub(crate) state: S,
}

impl<C, S: Default> CoordinatorRuntime<C, S> {
    /// Dismisses the coordinators of partitions that are led elsewhere after a change.
    pub(crate) fn dismiss_lost(&mut self, delta: &MetadataDelta, broker_id: i32) {
        let is_led_elsewhere = |after: &Arc<PartitionRegistration>| after.leader != broker_id;
        for topic in &delta.topics {
            let topic_id = topic.topic().map(|topic| topic.id);
            let lost = topic.partitions.iter();
            let lost = lost.filter(|change| change.after.as_ref().is_none_or(is_led_elsewhere));
            for change in lost {
                let present = self.led.get(&change.index);
                // Other topics have partitions of the same number.
                if present.is_some_and(|led| Some(led.topic_id) == topic_id) {
                    self.dismiss(change.index);
                }
            }
        }
    }

    /// Ends the coordinator of a partition, if it has one.
    pub(crate) fn dismiss(&mut self, partition: i32) {
        self.led.remove(&partition);
    }

    /// Starts a coordinator, which is given the last one of its partition to wait for.
    pub(crate) fn begin<F>(
        &mut self,
        id: TopicIdPartition,
        commands: mpsc::UnboundedSender<C>,
        runtime: &Handle,
        run: impl FnOnce(Option<JoinHandle<()>>) -> F,
    ) where
        F: Future<Output = ()> + Send + 'static,
    {
        let before = self.tasks.remove(&id.partition);
        self.tasks.insert(id.partition, runtime.spawn(run(before)));
        let led = Led { topic_id: id.topic_id, commands, state: S::default() };
        self.led.insert(id.partition, led);
    }

    /// Takes over the number of partitions that the topic has now.
    pub(crate) fn count_partitions(&mut self, image: &MetadataImage, topic: &str) {
        let topic = image.topics().by_name(topic);
        self.partition_count = topic.and_then(|topic| topic.partitions.len().try_into().ok());
    }

    /// Number of partitions of the topic; none while it does not exist.
    pub(crate) fn partition_count(&self) -> Option<i32> {
        self.partition_count
    }

    pub(crate) fn led_partitions(&self) -> Vec<i32> {
        self.led.keys().copied().collect()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Led<C, S>> {
        self.led.values()
    }

    /// Returns the command if the partition has no coordinator here.
    pub(crate) fn send(&self, partition: i32, command: C) -> Result<(), C> {
        match self.led.get(&partition) {
            Some(led) => led.commands.send(command).map_err(|error| error.0),
            None => Err(command),
        }
    }

    /// Sends a command to every coordinator.
    pub(crate) fn send_to_all(&self, command: impl Fn() -> C) {
        self.led.values().for_each(|led| led.send(command()));
    }

    /// Stops all coordinators; the result waits for them to end.
    pub(crate) fn close(&mut self) -> impl Future<Output = ()> + Send + use<C, S> {
        self.led.clear();
        let tasks = std::mem::take(&mut self.tasks);
        async move {
            for task in tasks.into_values() {
                // It fails only by a panic, which has been reported, or with its runtime.
                let _ = task.await;
            }
        }
    }
}

impl<C, S> Led<C, S> {
    /// Sends a command that a coordinator which has ended need not carry out.
    pub(crate) fn send(&self, command: C) {
        let _ = self.commands.send(command);
    }
}

impl<C, S> Default for CoordinatorRuntime<C, S> {
    fn default() -> Self {
        Self { partition_count: None, led: BTreeMap::new(), tasks: BTreeMap::new() }
    }
}
