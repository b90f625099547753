//! Partitions of node 1 on a simulated disk, with metadata that a test applies by itself.

#![allow(clippy::unwrap_used, reason = "a failure here fails a test")]

use crate::{AppliedReplicas, PartitionParts, PartitionSettings, Partitions, ProduceAppend};
use config::{Base, BrokerConfig, Sources};
use context::broker_peers::BrokerPeers;
use context::environment::Environment;
use context::metadata_cache::{MetadataCache, Published};
use context::testing::environment::directory_id;
use context::testing::environment::{CLUSTER, NODE};
use metadata::image::MetadataDelta;
use protocol::generated::metadata::MetadataRecord;
use protocol::ids::{BrokerEpoch, BrokerId, LeaderEpoch, Offset};
use protocol::topic::TopicName;
use replica::{Acks, FollowerFetch};
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use storage::config::LogConfig;
use storage::directories::{
    ClaimedDirectories, ConfiguredDirectory, DirectorySettings, ExpectedNode, LogDirectories,
    NodeIdentity,
};
use storage::log::{AppendOrigin, Log, ReadOutcome, ReadRequest};

/// `replica.lag.time.max.ms`.
pub const LAG_MS_MAX: u64 = 30_000;

/// Loads the logs of log directories, which are formatted first unless they are there.
pub async fn load_logs(environment: &Environment, paths: &[&str]) -> Arc<LogDirectories> {
    let disk = &environment.disk;
    let present = disk.list(Path::new("/")).await.unwrap_or_default();
    for (index, path) in paths.iter().enumerate() {
        if present.iter().any(|entry| path.ends_with(&entry.name)) {
            continue;
        }
        let identity = NodeIdentity { node_id: NODE, cluster_id: CLUSTER.to_owned() };
        let path = Path::new(path);
        let formatted =
            storage::directories::format(disk.as_ref(), path, &identity, directory_id(index));
        formatted.await.unwrap();
    }
    let configured =
        paths.iter().map(|path| ConfiguredDirectory { path: path.into(), new_id: None });
    let configured: Vec<_> = configured.collect();
    let node = ExpectedNode { node_id: NODE, cluster_id: Some(CLUSTER.to_owned()) };
    let claimed = ClaimedDirectories::claim(Arc::clone(disk), &node, &configured).await;
    let settings = DirectorySettings {
        concurrency: NonZeroUsize::new(4).unwrap(),
        file_delete_delay_ms: 60_000,
        jitter_seed: 7,
        unflushed_bytes_max: DirectorySettings::UNFLUSHED_BYTES_MAX,
    };
    let configs = |_: &TopicName| LogConfig::default();
    let now_ms = environment.clock.now().wall_ms;
    let loaded = claimed.unwrap().load(settings, &configs, &|_| None, now_ms).await;
    Arc::new(loaded.unwrap().0)
}

/// A configuration under which a sole replica commits records without the upkeep task that would
/// sync them.
fn config_without_fsync() -> BrokerConfig {
    let overrides = &[format!("log.flush.interval.messages={}", i64::MAX)];
    let base = Base::Standalone(Path::new("/data"));
    BrokerConfig::load(&Sources { base, environment: &[], overrides }).unwrap().0
}

/// Parts with empty metadata, in the epoch of [`broker`](context::testing::records::broker).
pub fn partition_parts(environment: &Environment, logs: Arc<LogDirectories>) -> PartitionParts {
    let (connector, metadata) = (environment.plaintext_connector(), Arc::default());
    let disk_peers = BrokerPeers::new(&connector, &metadata, "PLAINTEXT", BrokerId(NODE), "disks");
    PartitionParts {
        disk_peers: Arc::new(disk_peers),
        settings: PartitionSettings {
            replica_fetch_bytes_max: 1 << 20,
            local: BrokerId(NODE),
            replica_lag_time_max_ms: LAG_MS_MAX,
            apply_concurrency: NonZeroUsize::new(8).unwrap(),
        },
        environment: environment.clone(),
        metadata,
        logs,
        topic_configs: Arc::new(config_without_fsync()),
        telemetry: Arc::default(),
        broker_epoch: Arc::new(AtomicI64::new(10)),
    }
}

/// Applies records on top of the metadata in effect, and puts them into effect.
pub async fn apply(
    partitions: &Arc<Partitions>,
    metadata: &MetadataCache,
    records: &[MetadataRecord],
) -> AppliedReplicas {
    let before = metadata.current();
    let mut image = before.image.clone();
    for record in records {
        image.replay(record).unwrap();
    }
    let delta = MetadataDelta::between(&before.image, &image);
    let applied = partitions.apply(&delta, &image).await;
    let end_offset = before.end_offset.next();
    metadata.publish(Published { image, end_offset, ..Published::default() });
    applied
}

/// All bytes of a log.
pub async fn log_bytes(log: &Log) -> Vec<u8> {
    log_bytes_from(log, log.log_start_offset()).await
}

/// The batches from an offset on, as far as one segment has them.
pub async fn log_bytes_from(log: &Log, fetch_offset: Offset) -> Vec<u8> {
    let read = ReadRequest::new(fetch_offset, log.log_end_offset(), usize::MAX);
    let ReadOutcome::Slice(slice) = log.read(&read).await.unwrap() else {
        return Vec::new();
    };
    let mut bytes = vec![0; slice.size];
    slice.file.read_at(&mut bytes, slice.position).await.unwrap();
    bytes
}

/// The append of a client.
pub const fn produce(acks: Acks) -> ProduceAppend {
    ProduceAppend {
        acks,
        origin: AppendOrigin::Client,
        produce_version: 9,
        timeout_ms: 1_000,
        leader_epoch: None,
        guard: None,
    }
}

/// A fetch of broker 2, which has all records below `offset`, all of epoch 0.
pub fn follower_fetch(offset: i64) -> FollowerFetch {
    FollowerFetch {
        replica: BrokerId(2),
        broker_epoch: BrokerEpoch(10),
        current_leader_epoch: LeaderEpoch(0),
        fetch_offset: Offset(offset),
        last_fetched_epoch: (offset > 0).then_some(LeaderEpoch(0)),
        log_start_offset: Offset(0),
    }
}
