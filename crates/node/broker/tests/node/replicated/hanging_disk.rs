//! Disks that hang while a producer writes.

use super::*;
use context::testing::requests::{commit_request, produce_request};
use metadata::image::PartitionRegistration;
use net::request_connection::RequestError;
use protocol::generated::{ApiVersionsRequest, HeartbeatRequest, MetadataRequest, ProduceRequest};
use tokio::time::timeout;

const ONE_DISK: &str = "min.insync.replicas=2";
const TWO_DISKS: &str = "min.insync.replicas=2\nlog.dirs=/other\nmetadata.log.dir=/data";

/// A producer that writes to the leader that the controller knows, with `acks=all` and `acks=1`.
#[derive(Default)]
struct Producer {
    sent_count: usize,
    acknowledged: Vec<(Offset, String)>,
}

impl Producer {
    /// Returns how many records were acknowledged in this time.
    async fn run(&mut self, cluster: &Cluster, duration: Duration) -> usize {
        let (end, count) = (Instant::now() + duration, self.acknowledged.len());
        while Instant::now() < end {
            self.sent_count += 1;
            let value = format!("record {:05}", self.sent_count);
            let acks = [Acks::All, Acks::Leader][self.sent_count % 2];
            let partition = replica(&cluster.brokers[cluster.leader()]).unwrap();
            let mut batch = batch(value.as_bytes());
            // The broker continues with a request that its client has given up.
            let request = net::spawn(async move { append_to(&partition, &mut batch, acks).await });
            if let Ok(Ok(Ok(offset))) = timeout(SECOND, request).await {
                self.acknowledged.push((offset, value));
            }
            pass(SECOND / 4).await;
        }
        self.acknowledged.len() - count
    }

    /// Waits for a full ISR, and finds each acknowledged record at its offset on all replicas.
    async fn verify(&self, cluster: &Cluster) {
        cluster.until_in_sync(&[1, 2, 3]).await;
        cluster.until_all_have_the_same().await;
        let bytes = log_bytes(replica(&cluster.brokers[0]).unwrap().log()).await;
        let batch_bytes = batch(b"record 00000").len();
        for (offset, value) in &self.acknowledged {
            let stored = bytes.chunks(batch_bytes).nth(offset.0 as usize).unwrap_or_default();
            assert!(String::from_utf8_lossy(stored).contains(value), "{value} at {offset}");
        }
        assert!(cluster.brokers.iter().all(|node| findings(node).is_empty()));
    }
}

fn findings(node: &Node) -> Vec<&'static str> {
    node.context.environment.findings.current().iter().map(|it| it.check).collect()
}

fn is_active(cluster: &Cluster, id: i32) -> bool {
    cluster.controller.context.metadata.current().image.cluster().is_active(id)
}

/// Clients that get stale metadata from a broker must be sent to the others.
async fn is_in_own_metadata(cluster: &Cluster, id: i32) -> bool {
    let client = cluster.machines.connect(id).await;
    let response = client.send(12, &MetadataRequest::default(), SECOND).await.unwrap();
    response.decode().unwrap().brokers.iter().any(|broker| broker.node_id == id)
}

async fn check_leader(keys: &str, directory: &str, holds_metadata: bool) {
    let cluster = Cluster::start(keys).await;
    let mut producer = Producer::default();
    assert!(producer.run(&cluster, SECOND).await > 0);
    let (first, id) = (&cluster.brokers[cluster.leader()], cluster.registered().0);
    cluster.machines.disk(id).stall_below(Path::new(directory));
    producer.run(&cluster, 7 * SECOND).await;
    assert_ne!(cluster.registered().0, id);
    assert_eq!(producer.run(&cluster, SECOND).await, 4);
    assert_eq!(findings(first), ["log-dir-stalled"]);
    assert!(is_active(&cluster, id));
    assert_eq!(is_in_own_metadata(&cluster, id).await, !holds_metadata);
    pass(30 * SECOND).await;
    assert_eq!(is_active(&cluster, id), !holds_metadata);
    cluster.machines.disk(id).resume();
    producer.run(&cluster, 3 * SECOND).await;
    producer.verify(&cluster).await;
    assert!(is_in_own_metadata(&cluster, id).await);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_with_a_hanging_disk_resigns_and_returns_with_the_disk() {
    check_leader(TWO_DISKS, "/other", false).await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_metadata_log_hangs_too_resigns_and_is_fenced_later() {
    check_leader(ONE_DISK, "/data", true).await;
}

#[tokio::test(start_paused = true)]
async fn a_blocked_producer_is_disconnected_when_its_partition_fails_over() {
    let cluster = Cluster::start(TWO_DISKS).await;
    let (leader, _) = cluster.registered();
    let (blocked, idle) =
        (cluster.machines.connect(leader).await, cluster.machines.connect(leader).await);
    let batch = batch(b"a");
    let request = ProduceRequest { acks: 1, timeout_ms: 0, ..produce_request("t", 0, &batch) };
    cluster.machines.disk(leader).stall_below(Path::new("/other"));
    let error = blocked.send(9, &request, 7 * SECOND).await.unwrap_err();
    assert!(matches!(error, RequestError::Closed), "{error}");
    idle.send(0, &ApiVersionsRequest::default(), SECOND).await.unwrap();
    cluster.machines.disk(leader).resume();
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_coordinator_with_a_hanging_disk_sends_its_clients_away() {
    let cluster = Cluster::start(ONE_DISK).await;
    let client = cluster.machines.connect(1).await;
    assert_eq!(create_replicated(&client, "__consumer_offsets", 1, 3).await, ErrorCode::NONE);
    pass(SECOND).await;
    let published = cluster.controller.context.metadata.current();
    let id = published.image.topics().by_name("__consumer_offsets").unwrap().partitions[&0].leader;
    let commit = commit_request(0);
    let blocked = cluster.machines.connect(id).await;
    cluster.machines.disk(id).stall();
    let error = blocked.send(8, &commit, 7 * SECOND).await.unwrap_err();
    assert!(matches!(error, RequestError::Closed), "{error}");
    let heartbeat = HeartbeatRequest { group_id: "g".into(), ..Default::default() };
    let response = cluster.machines.connect(id).await.send(4, &heartbeat, SECOND).await.unwrap();
    assert_eq!(response.decode().unwrap().error_code, ErrorCode::NOT_COORDINATOR);
    cluster.machines.disk(id).resume();
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_with_a_hanging_disk_is_reported_and_leaves_the_isr() {
    let cluster = Cluster::start(TWO_DISKS).await;
    let mut producer = Producer::default();
    producer.run(&cluster, SECOND).await;
    let (leader, _) = cluster.registered();
    let follower = leader % 3 + 1;
    cluster.machines.disk(follower).stall_below(Path::new("/other"));
    producer.run(&cluster, 12 * SECOND).await;
    assert_eq!(producer.run(&cluster, SECOND).await, 4);
    assert_eq!(cluster.registered().0, leader);
    assert_eq!(findings(&cluster.brokers[follower as usize - 1]), ["log-dir-stalled"]);
    cluster.machines.disk(follower).resume();
    producer.run(&cluster, 3 * SECOND).await;
    producer.verify(&cluster).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn no_leader_moves_when_all_disks_are_slow() {
    let cluster = Cluster::start(TWO_DISKS).await;
    let mut producer = Producer::default();
    producer.run(&cluster, SECOND).await;
    let epoch = replica(&cluster.brokers[0]).unwrap().leader_epoch();
    for _ in 0..3 {
        (1..=3).for_each(|id| cluster.machines.disk(id).stall_below(Path::new("/other")));
        producer.run(&cluster, 8 * SECOND).await;
        assert!(cluster.registered().1.len() >= 2);
        (1..=3).for_each(|id| cluster.machines.disk(id).resume());
        assert!(producer.run(&cluster, 4 * SECOND).await > 0);
    }
    producer.verify(&cluster).await;
    assert_eq!(replica(&cluster.brokers[0]).unwrap().leader_epoch(), epoch);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn partitions_that_are_created_on_an_idle_disk_that_hangs_fail_over() {
    let cluster = Cluster::start(TWO_DISKS).await;
    pass(10 * SECOND).await;
    let all_have = |topic: &str, is_expected: fn(&PartitionRegistration) -> bool| {
        let published = cluster.controller.context.metadata.current();
        let partitions = &published.image.topics().by_name(topic).unwrap().partitions;
        partitions.values().all(|partition| is_expected(partition))
    };
    cluster.machines.disk(1).stall_below(Path::new("/other"));
    let client = cluster.machines.connect(2).await;
    // The first topic reveals the stall, and the second one is created during it.
    for (topic, seconds) in [("u", 7), ("v", 1)] {
        assert_eq!(create_replicated(&client, topic, 3, 3).await, ErrorCode::NONE);
        pass(seconds * SECOND).await;
        assert_eq!(findings(&cluster.brokers[0]), ["log-dir-stalled"]);
        assert!(all_have(topic, |it| it.leader > 1), "{topic}");
    }
    cluster.machines.disk(1).resume();
    let have_rejoined =
        |_: &Cluster| ["u", "v"].iter().all(|it| all_have(it, |it| it.isr.len() == 3));
    cluster.until("all replicas are in sync", have_rejoined).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_partition_that_is_created_while_all_disks_hang_keeps_a_leader() {
    let cluster = Cluster::start(TWO_DISKS).await;
    for id in 1..=3 {
        cluster.machines.disk(id).stall_below(Path::new("/other"));
    }
    let client = cluster.machines.connect(1).await;
    assert_eq!(create_replicated(&client, "u", 1, 3).await, ErrorCode::NONE);
    let registered = || {
        let published = cluster.controller.context.metadata.current();
        Arc::clone(&published.image.topics().by_name("u").unwrap().partitions[&0])
    };
    pass(15 * SECOND).await;
    assert_eq!((registered().leader_epoch, registered().isr.len()), (0, 3));
    for id in 1..=3 {
        cluster.machines.disk(id).resume();
    }
    cluster.until("all replicas are in sync", |_| registered().isr.len() == 3).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_of_all_disks_closes_no_connection_and_fences_no_broker() {
    for seconds in [9, 40] {
        let cluster = Cluster::start(ONE_DISK).await;
        let (leader, _) = cluster.registered();
        let client = cluster.machines.connect(leader).await;
        let batch = batch(b"a");
        let request = ProduceRequest { acks: 1, ..produce_request("t", 0, &batch) };
        (1..=3).for_each(|id| cluster.machines.disk(id).stall());
        let thaw = async {
            pass(seconds * SECOND).await;
            assert!(is_active(&cluster, leader));
            (1..=3).for_each(|id| cluster.machines.disk(id).resume());
        };
        let (response, ()) = tokio::join!(client.send(9, &request, 60 * SECOND), thaw);
        let error =
            response.unwrap().decode().unwrap().responses[0].partition_responses[0].error_code;
        pass(5 * SECOND).await;
        assert_eq!((error, cluster.registered()), (ErrorCode::NONE, (leader, vec![1, 2, 3])));
    }
}

#[tokio::test(start_paused = true)]
async fn a_past_stall_blocks_no_write_while_there_is_no_controller() {
    let cluster = Cluster::start(TWO_DISKS).await;
    let (leader, _) = cluster.registered();
    let mut producer = Producer::default();
    let Cluster { machines, controller, brokers } = cluster;
    controller.stop().await;
    let partition = replica(&brokers[leader as usize - 1]).unwrap();
    machines.disk(leader).stall_below(Path::new("/other"));
    let thaw = async {
        pass(10 * SECOND).await;
        machines.disk(leader).resume();
        pass(3 * SECOND).await;
    };
    let mut first = batch(b"record 00001");
    let _ = tokio::join!(append_to(&partition, &mut first, Acks::All), thaw);
    let offset = append_to(&partition, &mut batch(b"record 00002"), Acks::All).await.unwrap();
    producer.acknowledged.push((offset, "record 00002".to_owned()));
    let controller = machines.start(CONTROLLER, "").await.unwrap();
    let cluster = Cluster { machines, controller, brokers };
    pass(15 * SECOND).await;
    producer.verify(&cluster).await;
    assert_eq!(cluster.registered().0, leader);
}
