//! The partitions of a node with two log directories, and what a test does with them.

use std::sync::Arc;

use metadata::image::{MetadataDelta, MetadataImage};
use protocol::generated::metadata::{MetadataRecord, PartitionRecord};
use protocol::ids::Offset;
use protocol::records::{BatchTemplate, EndTransactionMarker, ProducerFields, TransactionResult};
use protocol::{ErrorCode, Uuid};
use replica::{Acks, ClientRead, Isolation};
use storage::directories::TopicIdPartition;
use storage::disk::simulated::SimulatedDisk;
use storage::log::{AppendOrigin, Appended, Codecs};
use tokio::time::Instant;

use crate::testing::{apply, follower_fetch, load_logs, partition_parts};
use crate::{
    Ack, AppliedReplicas, Found, LocalPartition, PartitionParts, PartitionRead, Partitions,
    ProduceAppend, ProduceFailure, ReadLimits, UpkeepSettings,
};
use context::clock::WallClock;
use context::environment::Environment;
use context::metadata_cache::{MetadataCache, Published};
use context::testing::environment::environment;
use context::testing::records;

pub(super) use crate::testing::{LAG_MS_MAX, produce};
pub(super) use context::testing::environment::directory_id;
pub(super) use context::testing::records::broker;

pub(super) const WALL_MS: i64 = 1_000_000;
pub(super) const TOPIC_ID: Uuid = Uuid::from_u128(500);
pub(super) const PATHS: [&str; 2] = ["/d1", "/d2"];

pub(super) const UPKEEP: UpkeepSettings = UpkeepSettings {
    flush_check_interval_ms: 1_000,
    initial_delay_ms: 30_000,
    retention_check_interval_ms: 300_000,
    recovery_point_checkpoint_interval_ms: 60_000,
    log_start_checkpoint_interval_ms: 60_000,
    high_watermark_checkpoint_interval_ms: 5_000,
    producer_check_interval_ms: 600_000,
};

pub(super) struct Node {
    pub(super) disk: Arc<SimulatedDisk>,
    pub(super) partitions: Arc<Partitions>,
    pub(super) metadata: Arc<MetadataCache>,
    pub(super) environment: Environment,
}

/// A wall clock that shows [`WALL_MS`] when the node starts, and goes with virtual time.
struct VirtualWallClock(Instant);

impl WallClock for VirtualWallClock {
    fn wall_ms(&self) -> i64 {
        WALL_MS + self.0.elapsed().as_millis() as i64
    }
}

impl Node {
    /// Starts on a disk, with what lies on it. A sole replica commits records without an fsync.
    pub(super) async fn start(disk: &Arc<SimulatedDisk>) -> Self {
        Self::start_with(disk, |_| ()).await
    }

    /// The same with changed parts.
    pub(super) async fn start_with(
        disk: &Arc<SimulatedDisk>,
        change: impl FnOnce(&mut PartitionParts),
    ) -> Self {
        let environment = environment(disk, VirtualWallClock(Instant::now()));
        let logs = load_logs(&environment, &PATHS).await;
        let mut parts = partition_parts(&environment, logs);
        change(&mut parts);
        Self {
            disk: Arc::clone(disk),
            metadata: Arc::clone(&parts.metadata),
            partitions: Partitions::start(parts),
            environment,
        }
    }

    /// Applies records on top of the metadata in effect, and puts them into effect.
    pub(super) async fn apply(&self, records: &[MetadataRecord]) -> AppliedReplicas {
        apply(&self.partitions, &self.metadata, records).await
    }

    /// Applies the first image, and puts it into effect.
    pub(super) async fn apply_image(&self, image: &MetadataImage) {
        let delta = MetadataDelta::between(&MetadataImage::default(), image);
        let applied = self.partitions.apply(&delta, image).await;
        assert!(applied.failures.is_empty(), "{:?}", applied.failures);
        self.metadata.publish(Published {
            image: image.clone(),
            end_offset: Offset(100),
            ..Published::default()
        });
    }

    pub(super) fn find(&self, index: i32) -> Arc<LocalPartition> {
        self.partitions.find(id(index)).unwrap()
    }
}

pub(super) fn id(partition: i32) -> TopicIdPartition {
    TopicIdPartition { topic_id: TOPIC_ID, partition }
}

pub(super) fn topic() -> MetadataRecord {
    records::topic("t", TOPIC_ID)
}

/// A partition with all replicas in sync, the first of which leads in epoch 0.
pub(super) fn partition(index: i32, replicas: &[i32]) -> MetadataRecord {
    MetadataRecord::Partition(registration(index, replicas))
}

pub(super) fn registration(index: i32, replicas: &[i32]) -> PartitionRecord {
    records::partition(TOPIC_ID, index, replicas)
}

/// The election of a leader, into the next epoch.
pub(super) fn elected(index: i32, leader: i32) -> MetadataRecord {
    records::election(TOPIC_ID, index, leader)
}

pub(super) fn config(name: &str, value: &str) -> MetadataRecord {
    records::topic_config("t", name, value)
}

pub(super) fn image_of(records: &[MetadataRecord]) -> MetadataImage {
    let mut image = MetadataImage::default();
    for record in records {
        image.replay(record).unwrap();
    }
    image
}

/// A batch of one record.
pub(super) fn batch(value: &str) -> Vec<u8> {
    records::batch(BatchTemplate::new(0), &[value], WALL_MS)
}

pub(super) async fn append(
    partition: &LocalPartition,
    value: &str,
    acks: Acks,
) -> Result<(Appended, Ack), ProduceFailure> {
    let append = produce(acks);
    let mut codecs = Codecs::default();
    partition.append(&mut batch(value), append, &mut codecs).await
}

/// Appends and waits for the acknowledgement; returns the offset.
pub(super) async fn append_acked(partition: &LocalPartition, value: &str) -> Offset {
    let (appended, ack) = append(partition, value, Acks::All).await.unwrap();
    ack.wait().await.unwrap();
    appended.first_offset
}

/// Appends a record of this time; without waiting for it to be committed.
pub(super) async fn append_at(partition: &LocalPartition, timestamp_ms: i64) {
    let mut codecs = Codecs::default();
    let mut batch = records::batch(BatchTemplate::new(0), &["a"], timestamp_ms);
    let appended = partition.append(&mut batch, produce(Acks::Leader), &mut codecs);
    appended.await.unwrap();
}

/// Appends a record with a key.
pub(super) async fn append_keyed(partition: &LocalPartition, key: &[u8]) {
    let mut batch = records::keyed_batch(BatchTemplate::new(0), key, Some(b"value"), WALL_MS);
    let mut codecs = Codecs::default();
    let appended = partition.append(&mut batch, produce(Acks::Leader), &mut codecs);
    appended.await.unwrap();
}

/// Appends a record in a transaction.
pub(super) async fn append_in_transaction(partition: &LocalPartition, producer_id: i64) {
    let template = BatchTemplate {
        producer: Some(ProducerFields { id: producer_id, epoch: 0, base_sequence: 0 }),
        transactional: true,
        ..BatchTemplate::new(0)
    };
    let mut batch = records::batch(template, &["a"], WALL_MS);
    let mut codecs = Codecs::default();
    let appended = partition.append(&mut batch, produce(Acks::Leader), &mut codecs);
    appended.await.unwrap();
}

/// Appends the marker that aborts a transaction.
pub(super) async fn abort(partition: &LocalPartition, producer_id: i64) {
    let marker = EndTransactionMarker { result: TransactionResult::Abort, coordinator_epoch: 1 };
    let template = BatchTemplate::new(0);
    let mut batch = marker.batch(&template, producer_id, 0, WALL_MS).unwrap();
    let append = ProduceAppend {
        origin: AppendOrigin::EndTransaction { transaction_version: 0 },
        ..produce(Acks::Leader)
    };
    let mut codecs = Codecs::default();
    let appended = partition.append(&mut batch, append, &mut codecs);
    appended.await.unwrap();
}

pub(super) const fn read_from(fetch_offset: i64) -> ClientRead {
    ClientRead {
        current_leader_epoch: None,
        fetch_offset: Offset(fetch_offset),
        last_fetched_epoch: None,
        isolation: Isolation::ReadUncommitted,
        from_follower: false,
        is_repair: false,
    }
}

/// The second replica has everything below `offset`, all of epoch 0, and asks for more.
pub(super) async fn follower_fetches(
    partition: &LocalPartition,
    offset: i64,
) -> Result<PartitionRead, ErrorCode> {
    partition.read_for_follower(&follower_fetch(offset), LIMITS).await
}

pub(super) const LIMITS: ReadLimits = ReadLimits { size_max: 1 << 20, at_least_one_batch: true };

/// The bytes of an answer.
pub(super) async fn bytes_of(read: &PartitionRead) -> Vec<u8> {
    match &read.found {
        Found::Records { slice, .. } => slice.copy(usize::MAX).await.unwrap(),
        _ => Vec::new(),
    }
}
