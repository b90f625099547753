//! The share coordinators of a node: one for each partition of `__share_group_state` that it leads.
//!
//! Not the job of this module: the meaning of requests (crate `coordinator`), and finding the
//! coordinator on another broker (`shares`).

mod shard;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use config::BrokerConfig;
use coordinator::share_state::{
    ShareCoordinatorConfig, SharePartitionKey, StateRequest, StateResult,
};
use metadata::image::{MetadataDelta, MetadataImage};
use metadata::topic_names::SHARE_GROUP_STATE;
use protocol::ErrorCode;
use protocol::compression::Compression;
use tokio::sync::oneshot;

use super::durations::Durations;
use super::runtime::{CoordinatorRuntime, RuntimeSettings};
use context::environment::Environment;
use context::telemetry::{Exposition, families};
use partitions::{AppliedReplicas, Partitions};
use shard::{Command, ShareShard};

#[derive(Debug)]
pub struct ShareCoordinators {
    config: ShareCoordinatorConfig,
    /// With each shard, whether it was loaded at the last collection of metrics.
    runtime: CoordinatorRuntime<ShareShard, Arc<AtomicBool>>,
    environment: Environment,
    write_count: AtomicU64,
    write_times: Arc<Durations>,
}

impl ShareCoordinators {
    /// Starts without any partition.
    ///
    /// # Panics
    /// Outside a tokio runtime.
    pub fn new(config: &BrokerConfig, environment: &Environment) -> Self {
        let (share, topic) = (&config.groups.share, &config.internal_topics.share);
        let runtime = RuntimeSettings {
            broker_id: config.node.id,
            default_partition_count: topic.partition_count,
            load_buffer_bytes: share.load_buffer_bytes,
            compression: Compression::with_default_level(topic.codec),
        };
        Self {
            config: ShareCoordinatorConfig {
                updates_per_snapshot: share.updates_per_snapshot,
                write_timeout_ms: share.write_timeout_ms,
                prune_interval_ms: share.prune_interval_ms,
            },
            runtime: CoordinatorRuntime::new(runtime, environment.clone()),
            environment: environment.clone(),
            write_count: AtomicU64::new(0),
            write_times: Arc::default(),
        }
    }

    /// Applies a change of the metadata, after the partitions have.
    pub fn apply(
        &self,
        applied: &AppliedReplicas,
        delta: &MetadataDelta,
        image: &MetadataImage,
        partitions: &Partitions,
    ) {
        let retain = || Command::RetainTopics(image.topics().clone());
        if delta.topics.iter().any(|topic| topic.after.is_none()) {
            self.runtime.send_to_all(|_| retain());
        }
        self.runtime.apply(applied, delta, image, partitions, |commands| {
            // The receiver belongs to the task that is about to start.
            let _ = commands.send(retain());
            ShareShard::new(self.config)
        });
    }

    /// Stops all coordinators and waits for them to end.
    pub async fn close(&self) {
        self.runtime.close().await;
    }

    pub fn collect(&self, exposition: &mut Exposition) {
        let (mut loading, mut active) = (0_u64, 0_u64);
        self.runtime.send_to_all(|is_loaded| {
            *if is_loaded.load(Ordering::Relaxed) { &mut active } else { &mut loading } += 1;
            Command::ReportLoaded(Arc::clone(is_loaded))
        });
        for (state, count) in [("loading", loading), ("active", active)] {
            exposition.sample(&families::SHARE_COORDINATOR_PARTITIONS, &[("state", state)], count);
        }
        for partition in self.runtime.led_replicas() {
            let index = partition.id().partition.to_string();
            let labels = [("topic", SHARE_GROUP_STATE), ("partition", &index)];
            let offset = partition.log().log_start_offset().0;
            exposition.sample(&families::SHARE_LAST_PRUNED_OFFSET, &labels, offset);
        }
        let write_count = self.write_count.load(Ordering::Relaxed);
        exposition.sample(&families::SHARE_COORDINATOR_WRITES, &[], write_count);
        let (average, longest) = (&families::SHARE_WRITE_TIME_AVG, &families::SHARE_WRITE_TIME_MAX);
        self.write_times.collect(exposition, average, longest);
        let (average, longest) = (&families::SHARE_LOAD_TIME_AVG, &families::SHARE_LOAD_TIME_MAX);
        self.runtime.load_times().collect(exposition, average, longest);
    }

    /// The partition of the topic that has the state of a share partition.
    pub fn partition_for(&self, key: &SharePartitionKey) -> i32 {
        self.runtime.partition_for(&key.coordinator_key())
    }

    /// Sends requests to the coordinator of a partition, and returns a result for each.
    pub fn execute(
        &self,
        partition: i32,
        requests: Vec<(SharePartitionKey, StateRequest)>,
    ) -> impl Future<Output = Vec<StateResult>> + Send + use<> {
        let writes = requests.iter().filter(|(_, it)| matches!(it, StateRequest::Write(_)));
        let write_count = writes.count() as u64;
        self.write_count.fetch_add(write_count, Ordering::Relaxed);
        let (clock, write_times) = (self.environment.clock.clone(), Arc::clone(&self.write_times));
        let began_ms = clock.monotonic_ms();
        let ((sender, results), count) = (oneshot::channel(), requests.len());
        // Without a coordinator the sender is dropped.
        let _ = self.runtime.send(partition, Command::Execute(requests, sender));
        let refuse = move |_| vec![Err(ErrorCode::NOT_COORDINATOR); count];
        async move {
            let results = results.await.unwrap_or_else(refuse);
            if write_count > 0 {
                write_times.add(clock.monotonic_ms() - began_ms);
            }
            results
        }
    }
}
