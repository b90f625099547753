//! A partition with replicas on three brokers.

pub(super) mod away;
mod bulk;
mod catch_up;
mod handover;
mod hanging_disk;
mod many_partitions;
mod metrics;
mod paused_leader;
mod replaced_disk;
mod replaced_leader;
mod saturated_link;
mod silent_controller;
mod slow_follower;
mod slow_fsync;
mod sole_copy;
mod stale_dns;
mod stalled_directory;
mod throttling;
mod without_controller;

use super::cluster::{CONTROLLER, Machines, SECOND, address, create_replicated};
use super::*;
use context::testing::requests::reassignment_request;
use controller::testing::pass;
use metadata::image::ConfigResource;
use partitions::testing::{log_bytes, log_bytes_from, produce};
use partitions::{LocalPartition, ProduceAppend};
use protocol::generated::fetch_request::{FetchPartition, FetchTopic};
use protocol::generated::{AlterPartitionReassignmentsResponse, ElectLeadersRequest, FetchRequest};
use protocol::ids::{LeaderEpoch, Offset};
use protocol::wire::Records;
use replica::Acks;
use storage::directories::TopicIdPartition;
use storage::log::{AppendOrigin, Codecs};

/// The nodes of a cluster, with topic `t`, whose partition has a replica on each broker.
pub(super) struct Cluster {
    pub(super) machines: Machines,
    pub(super) controller: Node,
    pub(super) brokers: Vec<Node>,
}

impl Cluster {
    pub(super) async fn start(keys: &str) -> Self {
        Self::start_with_controller(keys, "").await
    }

    async fn start_with_controller(keys: &str, controller_keys: &str) -> Self {
        let machines = Machines::new(3).await;
        // Brokers that cannot be heard are not given up earlier than with Kafka.
        let session = format!("broker.session.timeout.ms=9000\n{controller_keys}");
        let controller = machines.start(CONTROLLER, &session).await.unwrap();
        let mut brokers = Vec::new();
        for id in 1..=3 {
            brokers.push(machines.start(id, keys).await.unwrap());
        }
        let client = machines.connect(1).await;
        assert_eq!(create_replicated(&client, "t", 1, 3).await, ErrorCode::NONE);
        let cluster = Self { machines, controller, brokers };
        let has_replica = |node: &Node| {
            replica(node).is_some_and(|replica| replica.leader_epoch() >= LeaderEpoch(0))
        };
        let are_there = |cluster: &Self| cluster.brokers.iter().all(has_replica);
        cluster.until("all replicas are there", are_there).await;
        cluster
    }

    pub(super) async fn led_by_broker_1() -> Self {
        Self::start("").await.with_leader_1().await
    }

    pub(super) async fn with_leader_1(self) -> Self {
        assert_eq!(self.reassign(&[1, 2, 3]).await, ErrorCode::NONE);
        self.elect_preferred().await;
        self.until("it leads", |it| replica(&it.brokers[0]).unwrap().is_leader()).await;
        self
    }

    pub(super) async fn elect_preferred(&self) {
        let request =
            ElectLeadersRequest { election_type: 0, topic_partitions: None, timeout_ms: 1000 };
        self.controller.context.controller.ask(&request, 2).await.unwrap();
    }

    /// Waits for a condition that does not take long.
    pub(super) async fn until(&self, what: &str, is_so: impl Fn(&Self) -> bool) {
        for _ in 0..6_000 {
            if is_so(self) {
                return;
            }
            pass(Duration::from_millis(10)).await;
        }
        panic!("{what}: not within a minute");
    }

    /// The place of the broker that leads, as the controller has it.
    pub(super) fn leader(&self) -> usize {
        let (leader, _) = self.registered();
        self.brokers.iter().position(|node| node.context.identity.node_id == leader).unwrap()
    }

    /// Leader and in-sync replicas.
    pub(super) fn registered(&self) -> (i32, Vec<i32>) {
        let published = self.controller.context.metadata.current();
        let partition = &published.image.topics().by_name("t").unwrap().partitions[&0];
        let mut isr = partition.isr.clone();
        isr.sort_unstable();
        (partition.leader, isr)
    }

    pub(super) async fn until_in_sync(&self, isr: &[i32]) {
        self.until("other replicas are in sync", |cluster| cluster.registered().1 == isr).await;
    }

    pub(super) async fn until_all_have_the_same(&self) {
        self.until("the logs have the same end", |cluster| {
            let ends =
                cluster.brokers.iter().map(|node| replica(node).unwrap().log().log_end_offset());
            let ends: Vec<Offset> = ends.collect();
            ends.iter().all(|end| *end == ends[0])
        })
        .await;
        let first = log_bytes(replica(&self.brokers[0]).unwrap().log()).await;
        for other in &self.brokers[1..] {
            assert_eq!(log_bytes(replica(other).unwrap().log()).await, first);
        }
    }

    pub(super) async fn reassign(&self, replicas: &[i32]) -> ErrorCode {
        let request = reassignment_request("t", replicas);
        let response = self.controller.context.controller.ask(&request, 0).await.unwrap();
        let response: AlterPartitionReassignmentsResponse<'_> = response.decode().unwrap();
        response.responses[0].partitions[0].error_code
    }

    pub(super) async fn stop(self) {
        for node in self.brokers.into_iter().chain([self.controller]) {
            node.stop().await;
        }
    }
}

pub(super) fn replica(node: &Node) -> Option<Arc<LocalPartition>> {
    let published = node.context.metadata.current();
    let topic_id = published.image.topics().by_name("t")?.id;
    broker(node).partitions.find(TopicIdPartition { topic_id, partition: 0 }).ok()
}

pub(super) async fn append(node: &Node, value: &str, acks: Acks) -> Result<Offset, ErrorCode> {
    append_all(node, &[value], acks).await
}

/// Changes a configuration on all brokers, or removes it.
pub(super) async fn configure(
    cluster: &Cluster,
    resource: ConfigResource,
    name: &str,
    value: Option<&str>,
) {
    let request = config_request(resource.kind, &resource.name, name, value);
    let answer = cluster.controller.context.controller.ask(&request, 1).await.unwrap();
    let response: IncrementalAlterConfigsResponse<'_> = answer.decode().unwrap();
    assert_eq!(response.responses[0].error_code, ErrorCode::NONE);
    let end_offset = cluster.controller.metadata_log.quorum().high_watermark().unwrap();
    for node in &cluster.brokers {
        node.context.metadata.wait_until_applied(end_offset).await;
    }
}

/// Appends a batch.
async fn append_all(node: &Node, values: &[&str], acks: Acks) -> Result<Offset, ErrorCode> {
    let mut batch = records::batch(BatchTemplate::new(0), values, NOON_MS);
    append_batch(node, &mut batch, acks).await
}

async fn append_batch(node: &Node, batch: &mut [u8], acks: Acks) -> Result<Offset, ErrorCode> {
    append_to(&replica(node).unwrap(), batch, acks).await
}

pub(super) async fn append_to(
    partition: &LocalPartition,
    batch: &mut [u8],
    acks: Acks,
) -> Result<Offset, ErrorCode> {
    let append = ProduceAppend { timeout_ms: 30_000, ..produce(acks) };
    let mut codecs = Codecs::default();
    let appended = partition.append(batch, append, &mut codecs).await;
    let (appended, ack) = appended.map_err(|failure| failure.error_code)?;
    ack.wait().await?;
    Ok(appended.first_offset)
}

#[tokio::test(start_paused = true)]
async fn a_record_that_all_are_to_have_is_soon_everywhere() {
    let cluster = Cluster::start("").await;
    let leader = &cluster.brokers[cluster.leader()];
    let begin = Instant::now();
    for offset in 0..3 {
        assert_eq!(append(leader, "a", Acks::All).await, Ok(Offset(offset)));
    }
    let waited = begin.elapsed();
    assert!(waited < Duration::from_millis(100), "{waited:?}: nobody waits for a time-out");
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn another_broker_leads_when_one_stops_and_the_first_comes_back_in_sync() {
    let mut cluster = Cluster::start("min.insync.replicas=2").await;
    let first = cluster.leader();
    append(&cluster.brokers[first], "a", Acks::All).await.unwrap();
    let begin = Instant::now();
    let stopped = cluster.brokers.remove(first);
    let id = stopped.context.identity.node_id;
    stopped.stop().await;
    let next = &cluster.brokers[cluster.leader()];
    cluster.until("the next leader knows it", |_| replica(next).unwrap().is_leader()).await;
    assert_eq!(append(next, "b", Acks::All).await, Ok(Offset(1)));
    let waited = begin.elapsed();
    assert!(waited < 5 * SECOND, "{waited:?}");
    let again = cluster.machines.start(id, "min.insync.replicas=2").await.unwrap();
    cluster.brokers.push(again);
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_that_lives_and_cannot_fetch_holds_acknowledgements_up_for_ten_seconds() {
    let cluster = Cluster::start("").await;
    let leader = cluster.leader();
    let (leader_id, _) = cluster.registered();
    let cut_off = if leader_id == 1 { 2 } else { 1 };
    let (from, to) = (address(cut_off), address(leader_id));
    cluster.machines.network.hold(from, to);
    let begin = Instant::now();
    append(&cluster.brokers[leader], "a", Acks::All).await.unwrap();
    let waited = begin.elapsed();
    assert!(waited > 5 * SECOND && waited < 11 * SECOND, "{waited:?}");
    let others: Vec<i32> = (1..=3).filter(|id| *id != cut_off).collect();
    cluster.until_in_sync(&others).await;
    cluster.machines.network.release(from, to);
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_was_cut_off_drops_what_only_it_has() {
    let cluster = Cluster::start("min.insync.replicas=2").await;
    let first = cluster.leader();
    let (first_id, _) = cluster.registered();
    append(&cluster.brokers[first], "a", Acks::All).await.unwrap();
    let others: Vec<i32> = (1..=3).filter(|id| *id != first_id).collect();
    let network = &cluster.machines.network;
    for other in others.iter().chain([&CONTROLLER]) {
        network.hold(address(first_id), address(*other));
        network.hold(address(*other), address(first_id));
    }
    append(&cluster.brokers[first], "nobody else has this", Acks::Leader).await.unwrap();
    cluster.until("another broker leads", |cluster| cluster.registered().0 != first_id).await;
    let next = &cluster.brokers[cluster.leader()];
    cluster.until("it knows", |_| replica(next).unwrap().is_leader()).await;
    assert_eq!(append(next, "b", Acks::All).await, Ok(Offset(1)));
    for other in others.iter().chain([&CONTROLLER]) {
        network.release(address(first_id), address(*other));
        network.release(address(*other), address(first_id));
    }
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.until_all_have_the_same().await;
    let kept = replica(&cluster.brokers[first]).unwrap();
    assert_eq!(kept.log().log_end_offset(), Offset(2));
    cluster.stop().await;
}

/// The leader has deleted records meanwhile, and nobody writes.
#[tokio::test(start_paused = true)]
async fn a_replica_that_has_truncated_is_in_sync_without_another_record() {
    let cluster = Cluster::start("min.insync.replicas=2").await;
    let first = cluster.leader();
    let (first_id, _) = cluster.registered();
    append(&cluster.brokers[first], "a", Acks::All).await.unwrap();
    cluster.until_all_have_the_same().await;
    let network = &cluster.machines.network;
    let others = [1, 2, 3, CONTROLLER].into_iter().filter(|id| *id != first_id);
    for other in others.clone() {
        network.hold(address(first_id), address(other));
        network.hold(address(other), address(first_id));
    }
    append(&cluster.brokers[first], "nobody else has this", Acks::Leader).await.unwrap();
    cluster.until("another broker leads", |cluster| cluster.registered().0 != first_id).await;
    let next = replica(&cluster.brokers[cluster.leader()]).unwrap();
    cluster.until("it knows", |_| next.is_leader()).await;
    next.delete_records(Some(Offset(1)), 1_000).await.unwrap().wait().await.unwrap();
    for other in others {
        network.release(address(first_id), address(other));
        network.release(address(other), address(first_id));
    }
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_replica_copies_a_log_that_begins_within_a_batch() {
    let mut cluster = Cluster::start("").await;
    append(&cluster.brokers[cluster.leader()], "a", Acks::All).await.unwrap();
    let follower = (cluster.leader() + 1) % 3;
    let stopped = cluster.brokers.remove(follower);
    let id = stopped.context.identity.node_id;
    stopped.stop().await;
    let leader = replica(&cluster.brokers[cluster.leader()]).unwrap();
    append_all(&cluster.brokers[cluster.leader()], &["b", "c", "d"], Acks::All).await.unwrap();
    leader.delete_records(Some(Offset(2)), 1_000).await.unwrap().wait().await.unwrap();
    cluster.brokers.push(cluster.machines.start(id, "").await.unwrap());
    cluster.until_in_sync(&[1, 2, 3]).await;
    let copied = replica(cluster.brokers.last().unwrap()).unwrap();
    cluster
        .until("records are deleted there as well", |_| {
            copied.log().log_start_offset() == Offset(2)
                && copied.log().log_end_offset() == Offset(4)
        })
        .await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn partitions_are_copied_on_by_another_number_of_fetchers() {
    let cluster = Cluster::start("").await;
    let leader = &cluster.brokers[cluster.leader()];
    for (count, offset) in [(3, 0), (1, 1), (2, 2)] {
        for node in &cluster.brokers {
            node.broker.as_ref().unwrap().replication.distribution().set_fetcher_count(count);
        }
        assert_eq!(append(leader, "a", Acks::All).await, Ok(Offset(offset)));
    }
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn consumers_read_from_the_replica_in_their_rack() {
    let keys = "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";
    let machines = Machines::new(3).await;
    let controller = machines.start(CONTROLLER, "").await.unwrap();
    let mut brokers = Vec::new();
    for id in 1..=3 {
        let keys = format!("{keys}\nbroker.rack=r{id}");
        brokers.push(machines.start(id, &keys).await.unwrap());
    }
    let client = machines.connect(1).await;
    assert_eq!(create_replicated(&client, "t", 1, 3).await, ErrorCode::NONE);
    let cluster = Cluster { machines, controller, brokers };
    let (leader, _) = cluster.registered();
    cluster
        .until("it leads", |cluster| {
            replica(&cluster.brokers[cluster.leader()]).is_some_and(|replica| replica.is_leader())
        })
        .await;
    append(&cluster.brokers[cluster.leader()], "a", Acks::All).await.unwrap();
    let other = leader % 3 + 1;
    let named = fetch_in_rack(&cluster, leader, other).await;
    assert_eq!((named.preferred_read_replica, named.records_size), (other, 0));
    let read = fetch_in_rack(&cluster, other, other).await;
    assert_eq!(read.preferred_read_replica, -1);
    assert!(read.records_size > 0);
    let at_home = fetch_in_rack(&cluster, leader, leader).await;
    assert_eq!(at_home.preferred_read_replica, -1);
    assert!(at_home.records_size > 0);
    // Followers need not wait for their next fetch to hear that a record is committed.
    let begin = Instant::now();
    append(&cluster.brokers[cluster.leader()], "b", Acks::All).await.unwrap();
    cluster
        .until("it can be read everywhere", |cluster| {
            let mut replicas = cluster.brokers.iter().filter_map(replica);
            replicas.all(|replica| replica.high_watermark() == Offset(2))
        })
        .await;
    assert!(begin.elapsed() < Duration::from_millis(100), "{:?}", begin.elapsed());
    cluster.stop().await;
}

struct Fetched {
    preferred_read_replica: i32,
    records_size: usize,
}

/// Fetches from a broker as a consumer in the rack of another, until there is an answer with news.
async fn fetch_in_rack(cluster: &Cluster, broker: i32, rack: i32) -> Fetched {
    let published = cluster.controller.context.metadata.current();
    let topic_id = published.image.topics().by_name("t").unwrap().id;
    let client = cluster.machines.connect(broker).await;
    let request = FetchRequest {
        max_wait_ms: 5_000,
        min_bytes: 1,
        rack_id: format!("r{rack}").into(),
        topics: vec![FetchTopic {
            topic: "".into(),
            topic_id,
            partitions: vec![FetchPartition {
                partition_max_bytes: 1 << 20,
                ..FetchPartition::default()
            }],
        }],
        ..FetchRequest::default()
    };
    let answer = client.send(17, &request, 60 * SECOND).await.unwrap();
    let response = answer.decode().unwrap();
    let data = &response.responses[0].partitions[0];
    assert_eq!(data.error_code, ErrorCode::NONE);
    let records_size = match data.records {
        Some(Records::Inline(records)) => records.len(),
        _ => 0,
    };
    Fetched { preferred_read_replica: data.preferred_read_replica, records_size }
}
