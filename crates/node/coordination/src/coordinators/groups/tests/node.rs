//! A node with its partitions and groups, and the requests of a client.

use std::path::Path;
use std::sync::Arc;

use config::BrokerConfig;
use coordinator::{Caller, Response};
use metadata::image::{MetadataDelta, MetadataImage, NO_LEADER_CHANGE};
use protocol::generated::metadata::{MetadataRecord, PartitionChangeRecord, RemoveTopicRecord};
use protocol::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::generated::sync_group_request::SyncGroupRequestAssignment;
use protocol::generated::{
    HeartbeatRequest, JoinGroupResponse, OffsetCommitRequest, SyncGroupRequest, SyncGroupResponse,
};
use protocol::ids::{BrokerEpoch, BrokerId, Offset};
use protocol::{ErrorCode, Uuid};
use replica::{Acks, FollowerFetch};
use storage::directories::TopicIdPartition;
use storage::disk::simulated::SimulatedDisk;
use storage::log::{AppendOrigin, Codecs};
use tokio::sync::oneshot;

use crate::coordinators::groups::Groups;
use context::metadata_cache::{MetadataCache, Published};
use context::testing::environment::{NOON_MS, StoppedClock, environment};
use context::testing::records::{broker, election, partition, topic, topic_config};
use context::testing::requests::{join_request, offset_fetch_group};
use metadata::topic_names::CONSUMER_OFFSETS;
use partitions::testing::{apply, load_logs, partition_parts};
use partitions::{AppliedReplicas, LocalPartition, Partitions, ProduceAppend, ReadLimits};

pub(super) use context::testing::environment::NODE as LOCAL;

pub(super) const OTHER: i32 = 2;
/// The only partition, which has all groups.
pub(super) const PARTITION: i32 = 0;
pub(super) const OFFSETS_ID: Uuid = Uuid::from_u128(500);
/// A topic that groups consume.
pub(super) const TOPIC: &str = "t";
pub(super) const TOPIC_ID: Uuid = Uuid::from_u128(600);

pub(super) struct Node {
    pub(super) disk: Arc<SimulatedDisk>,
    pub(super) partitions: Arc<Partitions>,
    pub(super) groups: Groups,
    metadata: Arc<MetadataCache>,
}

impl Node {
    /// A node that leads the one partition of the topic alone.
    pub(super) async fn alone() -> Self {
        Self::leading(&[LOCAL]).await
    }

    /// A node that leads the one partition of the topic, which has these replicas.
    pub(super) async fn leading(replicas: &[i32]) -> Self {
        let node = Self::start(&Arc::new(SimulatedDisk::new(1))).await;
        node.apply(&records(replicas)).await;
        node.loaded().await;
        node
    }

    /// Starts on a disk with its present contents, and leads nothing yet.
    pub(super) async fn start(disk: &Arc<SimulatedDisk>) -> Self {
        let environment = environment(disk, StoppedClock(NOON_MS));
        let logs = load_logs(&environment, &["/d"]).await;
        let parts = partition_parts(&environment, logs);
        Self {
            disk: Arc::clone(disk),
            metadata: Arc::clone(&parts.metadata),
            partitions: Partitions::start(parts),
            groups: Groups::new((&config()).into(), environment),
        }
    }

    /// Applies records on top of the present metadata.
    pub(super) async fn apply(&self, records: &[MetadataRecord]) {
        let before = self.metadata.current().image.clone();
        let applied = self.apply_to_partitions(records).await;
        let image = self.metadata.current().image.clone();
        let delta = MetadataDelta::between(&before, &image);
        self.groups.apply(&applied, &delta, &image, &self.partitions, Offset(1));
    }

    /// Applies records to the partitions, but not to the groups.
    pub(super) async fn apply_to_partitions(&self, records: &[MetadataRecord]) -> AppliedReplicas {
        let applied = apply(&self.partitions, &self.metadata, records).await;
        assert!(applied.failures.is_empty(), "{:?}", applied.failures);
        applied
    }

    /// The other replica has everything below `offset`, and fetches from there.
    pub(super) async fn other_has(&self, offset: i64) {
        let partition = self.log_partition();
        let limits = ReadLimits { size_max: 1, at_least_one_batch: true };
        let fetch = FollowerFetch {
            replica: BrokerId(OTHER),
            broker_epoch: BrokerEpoch(10),
            current_leader_epoch: partition.leader_epoch(),
            fetch_offset: Offset(offset),
            last_fetched_epoch: None,
            log_start_offset: Offset(0),
        };
        partition.read_for_follower(&fetch, limits).await.unwrap();
    }

    /// Appends batches as they are.
    pub(super) async fn append(&self, mut batches: Vec<u8>) {
        let append = ProduceAppend {
            acks: Acks::Leader,
            origin: AppendOrigin::Replication,
            produce_version: 13,
            timeout_ms: 0,
            leader_epoch: None,
            guard: None,
        };
        let partition = self.log_partition();
        let mut codecs = Codecs::default();
        let appended = partition.append(&mut batches, append, &mut codecs);
        appended.await.unwrap();
    }

    /// Cuts the power after all was synced, and starts again with the same metadata.
    pub(super) async fn restart(self) -> Self {
        self.groups.close().await;
        let image = self.metadata.current().image.clone();
        let partition = self.log_partition();
        let end = partition.log().log_end_offset();
        partition.log().flush(end, NOON_MS).await.unwrap();
        drop(partition);
        let disk = Arc::clone(&self.disk);
        drop(self);
        disk.crash();
        let node = Self::start(&disk).await;
        let delta = MetadataDelta::between(&MetadataImage::default(), &image);
        let applied = node.partitions.apply(&delta, &image).await;
        node.groups.apply(&applied, &delta, &image, &node.partitions, Offset(1));
        let end_offset = Offset(1);
        node.metadata.publish(Published { image, end_offset, ..Published::default() });
        node.loaded().await;
        node
    }

    /// Waits until the log is replayed.
    pub(super) async fn loaded(&self) {
        for _ in 0..100 {
            if self.committed("g").await != Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS) {
                return;
            }
            tokio::task::yield_now().await;
        }
        panic!("the log is not read");
    }

    pub(super) fn log_partition(&self) -> Arc<LocalPartition> {
        let id = TopicIdPartition { topic_id: OFFSETS_ID, partition: PARTITION };
        self.partitions.find(id).unwrap()
    }

    pub(super) fn join(&self, member_id: &str) -> oneshot::Receiver<Response> {
        let member_id = member_id.to_owned();
        self.groups.ask(PARTITION, move |coordinator, now, waiter| {
            let request = join_request("g", &member_id);
            coordinator.handle_join(now, &caller(waiter), &request, u128::from(waiter.0))
        })
    }

    /// Joins as a new member does: asks for an id, then joins with it.
    pub(super) async fn join_new(&self) -> (String, oneshot::Receiver<Response>) {
        let answer = join_answer(self.join("")).await;
        assert_eq!(answer.error_code, ErrorCode::MEMBER_ID_REQUIRED);
        let member_id = answer.member_id.into_owned();
        let joining = self.join(&member_id);
        (member_id, joining)
    }

    pub(super) fn sync(
        &self,
        member_id: &str,
        parts: &[(&str, &str)],
    ) -> oneshot::Receiver<Response> {
        let member_id = member_id.to_owned();
        let parts = parts.iter();
        let assignments = parts.map(|(member_id, part)| SyncGroupRequestAssignment {
            member_id: (*member_id).to_owned(),
            assignment: part.as_bytes().to_vec(),
        });
        let assignments: Vec<SyncGroupRequestAssignment> = assignments.collect();
        self.groups.ask(PARTITION, move |coordinator, now, waiter| {
            let request = SyncGroupRequest {
                group_id: "g".into(),
                generation_id: 1,
                member_id: member_id.as_str().into(),
                assignments,
                ..SyncGroupRequest::default()
            };
            coordinator.handle_sync(now, &caller(waiter), &request)
        })
    }

    pub(super) async fn heartbeat(&self, member_id: &str) -> ErrorCode {
        let member_id = member_id.to_owned();
        let answer = self.groups.ask(PARTITION, move |coordinator, now, waiter| {
            let request = HeartbeatRequest {
                group_id: "g".into(),
                generation_id: 1,
                member_id: member_id.as_str().into(),
                ..HeartbeatRequest::default()
            };
            coordinator.handle_heartbeat(now, &caller(waiter), &request)
        });
        match answer.await.unwrap() {
            Response::Heartbeat(response) => response.error_code,
            other => panic!("no answer to a heartbeat: {other:?}"),
        }
    }

    /// Commits without membership.
    pub(super) fn commit(&self, group: &str, offset: i64) -> oneshot::Receiver<Response> {
        self.commit_many(group, 1, offset)
    }

    /// Commits the same offset for several partitions.
    pub(super) fn commit_many(
        &self,
        group: &str,
        partition_count: i32,
        offset: i64,
    ) -> oneshot::Receiver<Response> {
        let group = group.to_owned();
        self.groups.ask(PARTITION, move |coordinator, now, waiter| {
            let partitions = (0..partition_count).map(|index| OffsetCommitRequestPartition {
                partition_index: index,
                committed_offset: offset,
                ..OffsetCommitRequestPartition::default()
            });
            let request = OffsetCommitRequest {
                group_id: group.as_str().into(),
                generation_id_or_member_epoch: -1,
                retention_time_ms: -1,
                topics: vec![OffsetCommitRequestTopic {
                    name: TOPIC.into(),
                    topic_id: TOPIC_ID,
                    partitions: partitions.collect(),
                }],
                ..OffsetCommitRequest::default()
            };
            coordinator.commit_offsets(now, &caller(waiter), &request)
        })
    }

    /// The committed offset of the group for partition 0.
    pub(super) async fn committed(&self, group: &str) -> Result<i64, ErrorCode> {
        let group = group.to_owned();
        let looked = self.groups.look(PARTITION, move |coordinator| {
            coordinator.fetch_offsets(&offset_fetch_group(&group, TOPIC))
        });
        let response = looked.await.unwrap();
        match response.error_code {
            ErrorCode::NONE => Ok(response.topics[0].partitions[0].committed_offset),
            error => Err(error),
        }
    }

    pub(super) async fn state(&self) -> String {
        let looked = self
            .groups
            .look(PARTITION, |coordinator| coordinator.describe_group("g", 5).group_state);
        looked.await.unwrap().into_owned()
    }

    /// Waits until the group is in a state.
    pub(super) async fn becomes(&self, state: &str) {
        for _ in 0..100 {
            if self.state().await == state {
                return;
            }
            tokio::task::yield_now().await;
        }
        panic!("the group is in state {}", self.state().await);
    }

    /// Two members of generation 1 with an assignment each; the first is the leader.
    pub(super) async fn stable_pair(&self) -> (String, String) {
        let (leader, leading) = self.join_new().await;
        let (follower, following) = self.join_new().await;
        let answer = join_answer(leading).await;
        assert_eq!((answer.error_code, answer.generation_id), (ErrorCode::NONE, 1));
        assert_eq!((&*answer.leader, answer.members.len()), (&*leader, 2));
        assert_eq!(join_answer(following).await.leader, leader.as_str());
        let waiting = self.sync(&follower, &[]);
        let led = self.sync(&leader, &[(&leader, "left"), (&follower, "right")]);
        assert_eq!(*sync_answer(led).await.assignment, *b"left");
        assert_eq!(*sync_answer(waiting).await.assignment, *b"right");
        (leader, follower)
    }
}

/// The configuration of a single node.
pub(super) fn config() -> BrokerConfig {
    let mut config = BrokerConfig::standalone(Path::new("/d")).unwrap();
    config.node.id = BrokerId(LOCAL);
    config.groups.initial_rebalance_delay_ms = 3_000;
    config
}

pub(super) fn caller(waiter: coordinator::WaiterId) -> Caller<'static> {
    Caller { waiter, api_version: 9, client_id: "c", client_host: "/127.0.0.1" }
}

pub(super) async fn join_answer(answer: oneshot::Receiver<Response>) -> JoinGroupResponse<'static> {
    match answer.await.unwrap() {
        Response::Join(response) => response,
        other => panic!("no answer to a join: {other:?}"),
    }
}

pub(super) async fn sync_answer(answer: oneshot::Receiver<Response>) -> SyncGroupResponse<'static> {
    match answer.await.unwrap() {
        Response::Sync(response) => response,
        other => panic!("no answer to a sync: {other:?}"),
    }
}

pub(super) async fn commit_error(answer: oneshot::Receiver<Response>) -> ErrorCode {
    match answer.await.unwrap() {
        Response::CommitOffsets(response) => response.topics[0].partitions[0].error_code,
        other => panic!("no answer to a commit: {other:?}"),
    }
}

/// Two brokers, the topic of the groups with one partition on some of them, all in sync and led by
/// the first, and a topic that groups consume.
pub(super) fn records(replicas: &[i32]) -> Vec<MetadataRecord> {
    vec![
        broker(LOCAL),
        broker(OTHER),
        topic(CONSUMER_OFFSETS, OFFSETS_ID),
        MetadataRecord::Partition(partition(OFFSETS_ID, PARTITION, replicas)),
        topic(TOPIC, TOPIC_ID),
        MetadataRecord::Partition(partition(TOPIC_ID, 0, &[OTHER])),
    ]
}

pub(super) fn elect(leader: i32) -> MetadataRecord {
    election(OFFSETS_ID, PARTITION, leader)
}

/// The controller has these replicas of the groups' partition in sync.
pub(super) fn in_sync(replicas: &[i32]) -> MetadataRecord {
    MetadataRecord::PartitionChange(PartitionChangeRecord {
        partition_id: PARTITION,
        topic_id: OFFSETS_ID,
        leader: NO_LEADER_CHANGE,
        isr: Some(replicas.to_vec()),
        ..PartitionChangeRecord::default()
    })
}

pub(super) fn remove(topic_id: Uuid) -> MetadataRecord {
    MetadataRecord::RemoveTopic(RemoveTopicRecord { topic_id })
}

pub(super) fn set_on_offsets(key: &str, value: &str) -> MetadataRecord {
    topic_config(CONSUMER_OFFSETS, key, value)
}
