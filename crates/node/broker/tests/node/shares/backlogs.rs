//! Queues whose workers are slow, throttled, absent or unevenly loaded.

use protocol::generated::alter_client_quotas_request::{EntityData, EntryData, OpData};
use protocol::generated::create_partitions_request::CreatePartitionsTopic;
use protocol::generated::{AlterClientQuotasRequest, CreatePartitionsRequest};

use super::*;

async fn group_coordinator(cluster: &Cluster) -> RequestConnection {
    cluster.machines.connect(leader_of(cluster, CONSUMER_OFFSETS).unwrap()).await
}

/// Sends the heartbeat of a joining member, and returns its partitions.
async fn join(cluster: &Cluster, member: &str) -> Vec<i32> {
    let request = ShareGroupHeartbeatRequest {
        group_id: "g".into(),
        member_id: member.into(),
        subscribed_topic_names: Some(vec!["t".into()]),
        ..Default::default()
    };
    let response = group_coordinator(cluster).await.send(1, &request, SECOND).await.unwrap();
    let topics = response.decode().unwrap().assignment.unwrap().topic_partitions;
    topics.into_iter().flat_map(|topic| topic.partitions).collect()
}

/// The partitions of members `a` and `b` after they have sent heartbeats for this long.
async fn assignment_after(cluster: &Cluster, seconds: u32) -> [Vec<i32>; 2] {
    for _ in 0..seconds {
        join(cluster, "a").await;
        join(cluster, "b").await;
        pass(SECOND).await;
    }
    let mut assignment = [join(cluster, "a").await, join(cluster, "b").await];
    assignment.sort();
    assignment
}

async fn add_partition(cluster: &Cluster) {
    let topic = CreatePartitionsTopic { name: "t".into(), count: 2, assignments: None };
    let request =
        CreatePartitionsRequest { topics: vec![topic], timeout_ms: 1000, validate_only: false };
    cluster.controller.context.controller.ask(&request, 3).await.unwrap();
}

async fn has_metric(cluster: &Cluster, id: i32, line: &str) -> bool {
    cluster.brokers[id as usize - 1].telemetry.exposition().await.contains(&format!("{line}\n"))
}

#[tokio::test(start_paused = true)]
async fn a_slow_worker_gets_a_record_without_waiting_for_a_load() {
    let cluster = start_cluster().await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(1).await, []);
    produce(&cluster, 1).await;
    pass(6 * SECOND).await;
    // A partition that is loading yields to the worker's other partitions.
    worker.max_wait_ms = 0;
    assert_eq!(worker.fetch(1).await, [(0, 0, 1)]);
}

#[tokio::test(start_paused = true)]
async fn a_group_that_is_created_again_inherits_nothing_from_a_backoff() {
    let cluster = start_cluster().await;
    configure_group(&cluster, "share.release.backoff.ms", "20000").await;
    configure_group(&cluster, "share.auto.offset.reset", "earliest").await;
    produce(&cluster, 3).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(10).await, [(0, 2, 1)]);
    assert_eq!(worker.acknowledge(&[(0, 1, ACCEPT), (2, 2, RELEASE)]).await, ErrorCode::NONE);
    drop(worker);
    let (state, key) = (&broker(&cluster.brokers[0]).shares.state, key_of(&cluster, "g"));
    let stored = state.send_all(vec![(key.clone(), StateRequest::Summarize)]).await.remove(0).1;
    let state_epoch = stored.unwrap().state_epoch;
    for request in
        [StateRequest::Delete, StateRequest::Initialize { state_epoch, start_offset: -1 }]
    {
        state.send_all(vec![(key.clone(), request)]).await.remove(0).1.unwrap();
    }
    assert_eq!(Worker::connect(&cluster, "b").await.fetch(10).await, [(0, 2, 1)]);
}

#[tokio::test(start_paused = true)]
async fn an_added_partition_starts_at_0_and_an_idle_member_shares_a_backlog() {
    let cluster = start_cluster().await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(1).await, []);
    add_partition(&cluster).await;
    assert_eq!(assignment_after(&cluster, 5).await, [[0], [1]]);
    let added = SharePartitionKey { partition: 1, ..key_of(&cluster, "g") };
    let state = &broker(&cluster.brokers[0]).shares.state;
    let stored = state.send_all(vec![(added, StateRequest::Summarize)]).await.remove(0).1;
    assert_eq!(stored.unwrap().start_offset, 0);

    produce(&cluster, 2).await;
    assert_eq!(assignment_after(&cluster, 13).await, [vec![0], vec![0, 1]]);
    assert_eq!(worker.fetch(10).await, [(0, 1, 1)]);
    assert_eq!(worker.acknowledge(&[(0, 1, ACCEPT)]).await, ErrorCode::NONE);
    assert_eq!(assignment_after(&cluster, 42).await, [[0], [1]]);
}

#[tokio::test(start_paused = true)]
async fn the_backlog_and_the_dropped_records_are_metrics_also_without_workers() {
    let cluster = start_cluster().await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(1).await, []);
    let partition = replica(&cluster.brokers[cluster.leader()]).unwrap();
    for age_ms in [9000, 8000, 7000, 6000, 5000] {
        let mut batch = records::batch(BatchTemplate::new(0), &["job"], NOON_MS - age_ms);
        append_to(&partition, &mut batch, Acks::All).await.unwrap();
    }
    partition.delete_records(Some(Offset(2)), 0).await.unwrap();
    assert_eq!(worker.fetch(1).await, [(2, 2, 1)]);
    assert_eq!(worker.acknowledge(&[(2, 2, REJECT)]).await, ErrorCode::NONE);
    drop(worker);
    pass(60 * SECOND).await;
    let (leader, coordinator) =
        (cluster.registered().0, leader_of(&cluster, CONSUMER_OFFSETS).unwrap());
    for (id, line) in [
        (leader, r#"klamm_share_dropped_records_total{group="g",reason="deleted"} 2"#),
        (leader, r#"klamm_share_dropped_records_total{group="g",reason="rejected"} 1"#),
        (coordinator, r#"klamm_share_backlog_records{group="g",topic="t",partition="0"} 2"#),
        (coordinator, r#"oldest_record_age_seconds{group="g",topic="t",partition="0"} 6"#),
    ] {
        assert!(has_metric(&cluster, id, line).await, "{line}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_quota_slows_a_worker_down_without_outlasting_its_locks() {
    let cluster = start_cluster().await;
    let entry = EntryData {
        entity: vec![EntityData { entity_type: "client-id".into(), entity_name: None }],
        ops: vec![OpData { key: "consumer_byte_rate".into(), value: 100.0, remove: false }],
    };
    let quota = AlterClientQuotasRequest { entries: vec![entry], validate_only: false };
    cluster.controller.context.controller.ask(&quota, 1).await.unwrap();
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(1).await, []);
    let partition = replica(&cluster.brokers[cluster.leader()]).unwrap();
    for _ in 0..2 {
        append_to(&partition, &mut batch(&[0; 6000]), Acks::All).await.unwrap();
    }
    let start = Instant::now();
    assert_eq!((worker.fetch(1).await, worker.throttle_ms), (vec![(0, 0, 1)], 7500));
    assert_eq!(Worker::connect(&cluster, "b").await.fetch(1).await, [], "the quota is shared");
    assert_eq!(worker.exchange(1, &[(0, 0, ACCEPT)]).await, (ErrorCode::NONE, vec![]));
    while worker.fetch(1).await.is_empty() {}
    assert!(start.elapsed() > 50 * SECOND, "{:?}", start.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_dead_letter_topic_that_cannot_be_used_is_one_finding() {
    use protocol::generated::UpdateFeaturesRequest;
    use protocol::generated::update_features_request::FeatureUpdateKey;
    let cluster = Cluster::start("").await;
    configure_group(&cluster, "errors.deadletterqueue.topic.name", "dlq.g").await;
    let findings = || {
        let all = cluster.brokers.iter().flat_map(|it| it.context.environment.findings.current());
        Vec::from_iter(all.map(|it| it.message))
    };
    for (max_version_level, upgrade_type, reason) in [(1, 2, "below 2"), (2, 1, "does not exist")] {
        let feature = "share.version".into();
        let update =
            FeatureUpdateKey { feature, max_version_level, upgrade_type, ..Default::default() };
        let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
        cluster.controller.context.controller.ask(&request, 1).await.unwrap();
        pass(SECOND).await;
        let [finding] = &findings()[..] else { panic!("{:?}", findings()) };
        assert!(finding.contains("\"dlq.g\" of share group \"g\"") && finding.contains(reason));
    }
    configure_group(&cluster, "errors.deadletterqueue.topic.name", "").await;
    pass(SECOND).await;
    assert_eq!(findings(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_backlog_lacks_deleted_records_and_includes_a_partition_that_no_worker_has_seen() {
    let cluster = start_cluster().await;
    assert_eq!(Worker::connect(&cluster, "a").await.fetch(1).await, []);
    pass(60 * SECOND).await;
    add_partition(&cluster).await;
    produce(&cluster, 5).await;
    let partition = replica(&cluster.brokers[cluster.leader()]).unwrap();
    partition.delete_records(Some(Offset(2)), 0).await.unwrap();
    pass(SECOND).await;
    let mut replicas = cluster.brokers.iter().flat_map(|node| broker(node).partitions.all());
    let added = replicas.find(|it| it.topic_partition().to_string() == "t-1" && it.is_leader());
    append_to(&added.unwrap(), &mut batch(b"job"), Acks::All).await.unwrap();
    pass(11 * SECOND).await;
    let coordinator = leader_of(&cluster, CONSUMER_OFFSETS).unwrap();
    for line in [r#"partition="0"} 3"#, r#"partition="1"} 1"#] {
        let line = format!(r#"klamm_share_backlog_records{{group="g",topic="t",{line}"#);
        assert!(has_metric(&cluster, coordinator, &line).await, "{line}");
    }
}
