//! Dead-letter topics, which the brokers create on demand here.

use protocol::compression::Decompressor;

use super::*;
use crate::cluster::create_replicated;
use partitions::{Found, ReadLimits};

const TOPIC: &str = "dlq.g";

/// A group with a dead-letter topic, whose member holds the records from offset 0 to 3.
async fn start_queue(topic: &str) -> (Cluster, Worker) {
    let cluster = start_cluster().await;
    configure_group(&cluster, "errors.deadletterqueue.topic.name", topic).await;
    produce(&cluster, 4).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(10).await, [(0, 3, 1)]);
    (cluster, worker)
}

/// The value and the header values of each dead letter.
pub(super) async fn letters(cluster: &Cluster) -> Vec<String> {
    let mut replicas = cluster.brokers.iter().flat_map(|node| broker(node).partitions.all());
    let leader = replicas.find(|it| it.topic_partition().topic.as_str() == TOPIC && it.is_leader());
    let read = replica::ClientRead {
        current_leader_epoch: None,
        fetch_offset: Offset::ZERO,
        last_fetched_epoch: None,
        isolation: replica::Isolation::ReadUncommitted,
        from_follower: false,
        is_repair: false,
    };
    let limits = ReadLimits { size_max: 1 << 20, at_least_one_batch: true };
    let Found::Records { slice, .. } = leader.unwrap().read(&read, limits).await.unwrap().found
    else {
        return Vec::new();
    };
    let (bytes, mut letters) = (slice.copy(slice.size).await.unwrap(), Vec::new());
    for batch in StoredBatches::new(&bytes, 0) {
        let mut decompressor = Decompressor::default();
        for record in batch.unwrap().records(&mut decompressor, 1 << 20).unwrap() {
            let record = record.unwrap();
            let headers =
                record.headers().filter(|it| it.key != config::SOURCE_TOPIC_ID.as_bytes());
            let parts = [record.value].into_iter().chain(headers.map(|it| it.value));
            let parts = parts.map(|it| String::from_utf8_lossy(it.unwrap_or(b"null")));
            letters.push(Vec::from_iter(parts).join(" "));
        }
    }
    letters
}

async fn metrics(cluster: &Cluster) -> String {
    cluster.brokers[cluster.leader()].telemetry.exposition().await
}

#[tokio::test(start_paused = true)]
async fn rejected_and_exhausted_records_become_dead_letters_with_a_copy_if_it_fits() {
    let (cluster, mut worker) = start_queue(TOPIC).await;
    configure_group(&cluster, "share.delivery.count.limit", "2").await;
    assert_eq!(worker.acknowledge(&[(0, 0, REJECT)]).await, ErrorCode::NONE);
    pass(5 * SECOND).await;
    configure_group(&cluster, "errors.deadletterqueue.copy.record.enable", "true").await;
    configure(&cluster, ConfigResource::topic(TOPIC), "max.message.bytes", Some("400")).await;
    append(&cluster.brokers[cluster.leader()], &"x".repeat(300), Acks::All).await.unwrap();
    let outcomes = [(1, 1, RELEASE), (2, 3, REJECT)];
    assert_eq!(worker.acknowledge(&outcomes).await, ErrorCode::NONE);
    assert_eq!(worker.fetch(1).await, [(1, 1, 2)]);
    assert_eq!(worker.fetch(1).await, [(4, 4, 1)]);
    pass(SECOND).await;
    assert_eq!(worker.acknowledge(&[(1, 1, RELEASE), (4, 4, REJECT)]).await, ErrorCode::NONE);
    pass(SECOND).await;
    let expected = [
        "null t 0 0 g 1 Offset rejected by client.",
        "job t 0 2 g 1 Offset rejected by client.",
        "job t 0 3 g 1 Offset rejected by client.",
        "job t 0 1 g 2 Offset delivery count exceeded the threshold.",
        "null t 0 4 g 1 Offset rejected by client.",
    ];
    assert_eq!(letters(&cluster).await, expected);
    assert!(metrics(&cluster).await.contains("deadletterqueuerecordcount_total{group=\"g\"} 5\n"));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_dead_letter_waits_for_its_topic_and_survives_a_failover() {
    let (mut cluster, mut worker) = start_queue(TOPIC).await;
    create_replicated(&cluster.machines.connect(1).await, TOPIC, 1, 3).await;
    for (name, value) in [(config::DEAD_LETTERS_ENABLE, "true"), ("min.insync.replicas", "3")] {
        configure(&cluster, ConfigResource::topic(TOPIC), name, Some(value)).await;
    }
    let (leader, absent) = (cluster.registered().0, cluster.registered().0 % 3 + 1);
    cluster.brokers.remove(absent as usize - 1).stop().await;
    assert_eq!(worker.acknowledge(&[(0, 0, REJECT), (1, 3, ACCEPT)]).await, ErrorCode::NONE);
    pass(200 * SECOND).await;
    assert_eq!(letters(&cluster).await, [""; 0]);
    while let Some(node) = cluster.brokers.pop() {
        node.stop().await;
    }
    for id in [leader].into_iter().chain((1..=3).filter(|id| *id != leader)) {
        cluster.brokers.push(cluster.machines.start(id, KEYS).await.unwrap());
    }
    pass(30 * SECOND).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    worker.max_wait_ms = 20_000;
    assert_eq!(worker.fetch(10).await, []);
    assert_eq!(letters(&cluster).await, ["null t 0 0 g 1 Offset rejected by client."]);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn records_are_archived_and_counted_if_the_topic_cannot_take_dead_letters() {
    for topic in ["t", "unprefixed", "dlq.disabled"] {
        let (cluster, mut worker) = start_queue(topic).await;
        let client = cluster.machines.connect(1).await;
        create_replicated(&client, "dlq.disabled", 1, 3).await;
        pass(SECOND).await;
        assert_eq!(worker.acknowledge(&[(0, 3, REJECT)]).await, ErrorCode::NONE);
        pass(SECOND).await;
        let metrics = metrics(&cluster).await;
        assert!(metrics.contains("dead_letters_dropped_total{group=\"g\"} 4\n"), "{topic}");
        assert!(
            metrics.contains("inflightmessagecount{group=\"g\",topic=\"t\",partition=\"0\"} 0\n")
        );
        let findings = broker(&cluster.brokers[cluster.leader()]).environment.findings.clone();
        assert_eq!(findings.current()[0].check, "dead-letters-dropped");
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_finding_about_dropped_dead_letters_ends_ten_minutes_after_the_last_drop() {
    let (cluster, mut worker) = start_queue("unprefixed").await;
    let findings = broker(&cluster.brokers[cluster.leader()]).environment.findings.clone();
    assert_eq!(worker.acknowledge(&[(0, 3, REJECT)]).await, ErrorCode::NONE);
    pass(500 * SECOND).await;
    assert_eq!(findings.current().len(), 1, "the first drop is recent");
    produce(&cluster, 1).await;
    assert_eq!(worker.fetch(1).await, [(4, 4, 1)]);
    assert_eq!(worker.acknowledge(&[(4, 4, REJECT)]).await, ErrorCode::NONE);
    pass(590 * SECOND).await;
    assert_eq!(findings.current().len(), 1, "the second drop is recent");
    pass(20 * SECOND).await;
    assert_eq!(findings.current(), []);
    cluster.stop().await;
}
