//! The group coordinators of a node: one for each partition of `__consumer_offsets` that it leads.
//!
//! Not the job of this module: the meaning of requests (crate `coordinator`), checking them against
//! authorization and topics (their handlers in `api`), and creating the topic.
//!
//! Invariants:
//! - Requests of one connection reach their coordinator in the order in which they were sent.
//! - Every request is answered: with NOT_COORDINATOR for a partition that is not led here, with
//!   COORDINATOR_LOAD_IN_PROGRESS while it is loading, each in the field that the response has for
//!   it.

mod command;
mod followed_metadata;
mod gauges;
mod removed_members;
mod settings;
mod shard;
mod surplus_groups;

#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex};

use config::ConsumerGroupsConfig;
use coordinator::{Coordinator, DeletedTopic, Effects, Response, WaiterId};
use metadata::image::{MetadataDelta, MetadataImage};
use protocol::ids::Offset;
use protocol::sync::lock;
use protocol::time::Now;
use storage::producer_state::TransactionGuard;
use tokio::sync::oneshot;

use super::runtime::{CoordinatorRuntime, CoordinatorShard, RuntimeSettings, ShardEvent};
use command::Command;
use context::environment::Environment;
use followed_metadata::{FollowedChange, FollowedMetadata};
use gauges::{EventCounters, LastCounts};
use partitions::{AppliedReplicas, Partitions};
use shard::GroupShard;
use surplus_groups::SurplusGroups;

pub(crate) use settings::GroupsSettings;

#[derive(Debug)]
pub struct Groups {
    settings: GroupsSettings,
    environment: Environment,
    runtime: CoordinatorRuntime<GroupShard, LastCounts>,
    events: Arc<EventCounters>,
    surplus_groups: Arc<SurplusGroups>,
    /// Locked while a change is sent and while shards start, so that no shard misses a change.
    followed: Mutex<FollowedMetadata>,
}

impl Groups {
    /// Starts without any partition. Coordinators will run on the current runtime, that of the
    /// requests.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn new(settings: GroupsSettings, environment: Environment) -> Self {
        let runtime = RuntimeSettings {
            broker_id: settings.broker_id,
            default_partition_count: settings.offsets_topic_partition_count,
            load_buffer_bytes: settings.load_buffer_bytes,
            compression: settings.compression,
        };
        Self {
            followed: Mutex::new(FollowedMetadata::new(settings.consumer_groups.clone())),
            surplus_groups: Arc::new(SurplusGroups::new(settings.broker_id, environment.clone())),
            settings,
            runtime: CoordinatorRuntime::new(runtime, environment.clone()),
            environment,
            events: Arc::default(),
        }
    }

    /// Takes over settings that were changed while the node runs.
    pub fn configure(&self, config: &ConsumerGroupsConfig) {
        let mut followed = lock(&self.followed);
        self.forward_change(followed.configure(config));
    }

    /// Applies a change of the metadata, after the partitions have; `version` is the offset behind
    /// it. Does not wait for the logs, which are replayed in tasks of their own.
    pub fn apply(
        &self,
        applied: &AppliedReplicas,
        delta: &MetadataDelta,
        image: &MetadataImage,
        partitions: &Partitions,
        version: Offset,
    ) {
        let mut followed = lock(&self.followed);
        let (configs, wall_ms) = (partitions.topic_configs(), self.environment.clock.now().wall_ms);
        self.forward_change(followed.apply(delta, image, version.0, configs, wall_ms));
        self.runtime.apply(applied, delta, image, partitions, |commands| {
            let mut coordinator = Coordinator::new(self.settings.group.clone());
            coordinator.configure_offsets(self.settings.safeguards);
            coordinator.configure_share_groups(self.settings.share_groups);
            coordinator.configure_streams_groups(self.settings.streams_session_ms_max);
            followed.begin(&mut coordinator);
            // The receiver belongs to the task that is about to start.
            let _ = commands.send(Command::KeepOffsetsOf(image.topics().clone()));
            self.shard(coordinator)
        });
        self.forward_deletions(delta);
    }

    /// Stops all coordinators and waits for them to end.
    pub async fn close(&self) {
        self.runtime.close().await;
    }

    /// The partition of the topic that has the group.
    pub fn partition_for(&self, group_id: &str) -> i32 {
        self.runtime.partition_for(group_id)
    }

    /// Whether `group.coordinator.rebalance.protocols` has `consumer`.
    pub fn serves_consumer_groups(&self) -> bool {
        self.settings.consumer_groups.is_served
    }

    /// Whether groups get the offset 0 in partitions that are added to their topics.
    pub fn initializes_added_partitions(&self) -> bool {
        self.settings.safeguards.initializes_added_partitions
    }

    pub fn led_partitions(&self) -> Vec<i32> {
        self.runtime.led_partitions()
    }

    /// Sends a request to the coordinator of a partition. Requests are handled in the order of the
    /// calls. The sender of the response is dropped without one only when the runtime ends.
    pub fn ask(
        &self,
        partition: i32,
        request: impl FnOnce(&mut Coordinator, Now, WaiterId) -> Effects + Send + 'static,
    ) -> oneshot::Receiver<Response> {
        self.ask_in_transaction(partition, None, request)
    }

    /// The same for a request whose records belong to a transaction in the log of the partition.
    pub fn ask_in_transaction(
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
    pub fn look<T: Send + 'static>(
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

    /// Without a shard here, an unloaded one responds: it knows where each response has its error.
    fn send(&self, partition: i32, command: Command) {
        if let Err(command) = self.runtime.send(partition, command) {
            let mut unloaded = self.shard(Coordinator::new(self.settings.group.clone()));
            let now = self.environment.clock.now();
            unloaded.on_event(now, ShardEvent::Unloaded);
            unloaded.execute(now, command);
        }
    }

    fn shard(&self, coordinator: Coordinator) -> GroupShard {
        GroupShard::new(coordinator, Arc::clone(&self.events), Arc::clone(&self.surplus_groups))
    }

    fn forward_change(&self, change: Option<FollowedChange>) {
        if let Some(change) = change {
            self.runtime.send_to_all(|_| Command::Follow(change.clone()));
        }
    }

    fn forward_deletions(&self, delta: &MetadataDelta) {
        let gone = delta.topics.iter().filter(|topic| topic.after.is_none());
        let gone: Arc<[DeletedTopic]> = gone
            .filter_map(|topic| topic.before.as_ref())
            .map(|topic| DeletedTopic { name: (*topic.name).into(), id: topic.id })
            .collect();
        if !gone.is_empty() {
            self.runtime.send_to_all(|_| Command::ForgetTopics(Arc::clone(&gone)));
        }
    }
}
