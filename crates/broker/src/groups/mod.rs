//! The group coordinators of a node: one for each partition of `__consumer_offsets` that it leads.
//!
//! Not the job of this module: the meaning of requests (crate `coordinator`), checking them against
//! authorisation and topics (their handlers in `api`), and creating the topic.
//!
//! Invariants:
//! - A coordinator lives as long as the leadership of its partition, in one leader epoch.
//! - Requests of one connection reach their coordinator in the order in which they were sent.
//! - Every request is answered: with NOT_COORDINATOR for a partition that is not led here, with
//!   COORDINATOR_LOAD_IN_PROGRESS while it is loading, each in the field that the response has for
//!   it.

pub(crate) mod acknowledgements;
pub(crate) mod batch;
mod command;
mod followed_metadata;
mod gauges;
mod live_groups;
pub(crate) mod load;
pub(crate) mod load_times;
mod removed_members;
pub(crate) mod replay;
mod settings;
mod task;
mod waiters;

#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use config::ConsumerGroupsConfig;
use coordinator::{Coordinator, DeletedTopic, Effects, Response, WaiterId};
use metadata::image::{MetadataDelta, MetadataImage, TopicsImage};
use protocol::ids::Offset;
use protocol::time::Now;
use storage::producer_state::TransactionGuard;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};

use crate::environment::Environment;
use crate::led_coordinators::CoordinatorRuntime;
use crate::partitions::{AppliedReplicas, ElectedReplica, Partitions};
use crate::topic_names::CONSUMER_OFFSETS;
use command::Command;
use followed_metadata::{FollowedChange, FollowedMetadata};
use gauges::{EventCounters, LastCounts};
use live_groups::{LiveGroups, Loading};
use load_times::LoadTimes;
use task::{CoordinatorParts, CoordinatorTask};
use waiters::Waiters;

pub(crate) use settings::GroupsSettings;

pub(crate) struct Groups {
    settings: Arc<GroupsSettings>,
    environment: Environment,
    /// Runs the coordinators; another one follows the metadata.
    runtime: Handle,
    events: Arc<EventCounters>,
    load_times: Arc<LoadTimes>,
    live_groups: Arc<LiveGroups>,
    table: Mutex<Table>,
}

struct Table {
    followed: FollowedMetadata,
    coordinators: CoordinatorRuntime<Command, LastCounts>,
}

impl Groups {
    /// Starts without any partition. Coordinators will run on the current runtime, that of the
    /// requests.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub(crate) fn new(settings: GroupsSettings, environment: Environment) -> Self {
        Self {
            table: Mutex::new(Table::new(settings.consumer_groups.clone())),
            settings: Arc::new(settings),
            environment,
            runtime: Handle::current(),
            events: Arc::default(),
            load_times: Arc::default(),
            live_groups: Arc::default(),
        }
    }

    /// Takes over settings that were changed while the node runs.
    pub(crate) fn configure(&self, config: &ConsumerGroupsConfig) {
        let mut table = self.lock();
        let change = table.followed.configure(config);
        table.follow(change);
    }

    /// Applies a change of the metadata, after the partitions have; `version` is the offset behind
    /// it. Does not wait for the logs, which are replayed in tasks of their own.
    pub(crate) fn apply(
        &self,
        applied: &AppliedReplicas,
        delta: &MetadataDelta,
        image: &MetadataImage,
        partitions: &Partitions,
        version: Offset,
    ) {
        let mut table = self.lock();
        let change = table.followed.apply(delta, image, version.0);
        table.follow(change);
        table.coordinators.dismiss_lost(delta, self.settings.broker_id.0);
        // Keeps the first partition from being the last one that is loading.
        let _all = Loading::new(&self.live_groups);
        let led = applied.led.iter();
        for elected in led.filter(|it| it.topic_partition.topic.as_str() == CONSUMER_OFFSETS) {
            self.begin(&mut table, elected, image.topics(), partitions);
        }
        table.coordinators.count_partitions(image, CONSUMER_OFFSETS);
        table.forward_deletions(delta);
    }

    /// Stops all coordinators and waits for them to end.
    pub(crate) async fn close(&self) {
        let ended = self.lock().coordinators.close();
        ended.await;
    }

    /// The partition of the topic that has the group.
    pub(crate) fn partition_for(&self, group_id: &str) -> i32 {
        let count = self.lock().coordinators.partition_count();
        let count = count.unwrap_or(self.settings.offsets_topic_partition_count);
        coordinator::partition_for(group_id, count)
    }

    /// Whether `group.coordinator.rebalance.protocols` has `consumer`.
    pub(crate) fn serves_consumer_groups(&self) -> bool {
        self.settings.consumer_groups.is_served
    }

    pub(crate) fn led_partitions(&self) -> Vec<i32> {
        self.lock().coordinators.led_partitions()
    }

    /// Sends a request to the coordinator of a partition. Requests are handled in the order of the
    /// calls. The sender of the response is dropped without one only when the runtime ends.
    pub(crate) fn ask(
        &self,
        partition: i32,
        request: impl FnOnce(&mut Coordinator, Now, WaiterId) -> Effects + Send + 'static,
    ) -> oneshot::Receiver<Response> {
        self.ask_in_transaction(partition, None, request)
    }

    /// The same for a request whose records belong to a transaction in the log of the partition.
    pub(crate) fn ask_in_transaction(
        &self,
        partition: i32,
        guard: Option<TransactionGuard>,
        request: impl FnOnce(&mut Coordinator, Now, WaiterId) -> Effects + Send + 'static,
    ) -> oneshot::Receiver<Response> {
        let (answer, response) = oneshot::channel();
        let request = Box::new(request);
        self.send(partition, Command::Ask { request, answer, guard });
        response
    }

    /// Reads from the coordinator of a partition.
    pub(crate) fn look<T: Send + 'static>(
        &self,
        partition: i32,
        look: impl FnOnce(&Coordinator) -> T + Send + 'static,
    ) -> oneshot::Receiver<T> {
        let (answer, seen) = oneshot::channel();
        let look = move |coordinator: &Coordinator| {
            // The receiver may be gone.
            let _ = answer.send(look(coordinator));
        };
        self.send(partition, Command::Look(Box::new(look)));
        seen
    }

    fn send(&self, partition: i32, command: Command) {
        let sent = self.lock().coordinators.send(partition, command);
        if let Err(command) = sent {
            self.refuse(command);
        }
    }

    /// Answers as a coordinator does whose partition is led elsewhere.
    fn refuse(&self, command: Command) {
        let mut unloaded = Coordinator::new(self.settings.group.clone());
        // It has no waiters yet.
        let _ = unloaded.on_unloaded();
        let mut waiters = Waiters::default();
        match command {
            Command::Ask { request, answer, .. } => {
                let waiter = waiters.add(answer);
                let effects = request(&mut unloaded, self.environment.clock.now(), waiter);
                waiters.answer(effects.completed);
            }
            Command::Look(look) => look(&unloaded),
            Command::ForgetTopics(_) | Command::Follow(_) => {}
        }
    }

    fn begin(
        &self,
        table: &mut Table,
        elected: &ElectedReplica,
        topics: &TopicsImage,
        partitions: &Partitions,
    ) {
        let id = elected.id;
        table.coordinators.dismiss(id.partition);
        // A replica that cannot be used has no coordinator.
        let Ok(partition) = partitions.find(id) else {
            return;
        };
        let (commands, receiver) = mpsc::unbounded_channel();
        let task = CoordinatorTask::new(CoordinatorParts {
            settings: Arc::clone(&self.settings),
            environment: self.environment.clone(),
            partition,
            leader_epoch: elected.leader_epoch,
            topics: topics.clone(),
            followed: &table.followed,
            commands: receiver,
            events: Arc::clone(&self.events),
            load_times: Arc::clone(&self.load_times),
            loading: Loading::new(&self.live_groups),
        });
        table.coordinators.begin(id, commands, &self.runtime, |before| task.run(before));
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Table {
    fn new(config: ConsumerGroupsConfig) -> Self {
        let coordinators = CoordinatorRuntime::default();
        Self { followed: FollowedMetadata::new(config), coordinators }
    }

    fn follow(&self, change: Option<FollowedChange>) {
        if let Some(change) = change {
            self.coordinators.send_to_all(|| Command::Follow(change.clone()));
        }
    }

    fn forward_deletions(&self, delta: &MetadataDelta) {
        let gone = delta.topics.iter().filter(|topic| topic.after.is_none());
        let gone: Arc<[DeletedTopic]> = gone
            .filter_map(|topic| topic.before.as_ref())
            .map(|topic| DeletedTopic { name: (*topic.name).into(), id: topic.id })
            .collect();
        if !gone.is_empty() {
            self.coordinators.send_to_all(|| Command::ForgetTopics(Arc::clone(&gone)));
        }
    }
}

impl fmt::Debug for Groups {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Groups")
            .field("led", &self.led_partitions())
            .finish_non_exhaustive()
    }
}
