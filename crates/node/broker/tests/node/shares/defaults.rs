//! Queues without settings: no job is skipped, invented or given up.

use super::*;

/// The check and the message of each finding of the leader, and whether the finding is critical.
fn findings(cluster: &Cluster) -> Vec<(&'static str, bool, String)> {
    let current = broker(&cluster.brokers[cluster.leader()]).environment.findings.current();
    current.into_iter().map(|it| (it.check, it.is_critical, it.message)).collect()
}

async fn produce_batch(cluster: &Cluster, count: usize) {
    let partition = replica(&cluster.brokers[cluster.leader()]).unwrap();
    let mut batch = records::batch(BatchTemplate::new(0), &vec!["job"; count], NOON_MS);
    append_to(&partition, &mut batch, Acks::All).await.unwrap();
}

/// Releases the record at offset 0 in each of these deliveries.
async fn fail(worker: &mut Worker, delivery_counts: std::ops::RangeInclusive<i16>) {
    worker.max_wait_ms = 70_000;
    for delivery_count in delivery_counts {
        assert_eq!(worker.fetch(10).await, [(0, 0, delivery_count)]);
        assert_eq!(worker.acknowledge(&[(0, 0, RELEASE)]).await, ErrorCode::NONE);
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_group_starts_at_the_first_record_and_drops_nothing() {
    let cluster = Cluster::start(KEYS).await;
    produce(&cluster, 5).await;
    let partition = replica(&cluster.brokers[cluster.leader()]).unwrap();
    partition.delete_records(Some(Offset(2)), 0).await.unwrap();
    join_group(&cluster).await;
    assert_eq!(Worker::connect(&cluster, "a").await.fetch(10).await, [(2, 4, 1)]);
    let metrics = cluster.brokers[cluster.leader()].telemetry.exposition().await;
    assert!(!metrics.contains("klamm_share_dropped_records_total{"));
}

#[tokio::test(start_paused = true)]
async fn an_existing_state_without_a_start_offset_starts_at_the_end() {
    let cluster = start_cluster().await;
    produce(&cluster, 2).await;
    let (state, key) = (&broker(&cluster.brokers[0]).shares.state, key_of(&cluster, "g"));
    for request in
        [StateRequest::Delete, StateRequest::Initialize { state_epoch: 1, start_offset: -1 }]
    {
        state.send_all(vec![(key.clone(), request)]).await.remove(0).1.unwrap();
    }
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(10).await, []);
    produce(&cluster, 1).await;
    assert_eq!(worker.fetch(10).await, [(2, 2, 1)]);
}

#[tokio::test(start_paused = true)]
async fn a_failing_job_is_reported_and_outlives_its_leader_while_other_jobs_are_done() {
    let mut cluster = start_cluster().await;
    produce(&cluster, 1).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    fail(&mut worker, 1..=4).await;
    assert_eq!(findings(&cluster), []);
    fail(&mut worker, 5..=12).await;
    let message = "The workers of share group \"g\" have failed on the record at offset 0 of t-0 \
                   at least 5 times. The broker keeps retrying, and also delivers the other \
                   records.";
    assert_eq!(findings(&cluster), [("failing-jobs", false, message.to_owned())]);

    produce_batch(&cluster, 1_000).await;
    assert_eq!(worker.fetch(1_000).await, [(1, 1_000, 1)]);
    let outcomes =
        (1..=1_000).map(|offset| (offset, offset, [ACCEPT, REJECT][offset as usize % 2]));
    assert_eq!(worker.acknowledge(&Vec::from_iter(outcomes)).await, ErrorCode::NONE);
    fail(&mut worker, 13..=13).await;
    let coordinator = leader_of(&cluster, SHARE_GROUP_STATE).unwrap();
    let state = &broker(&cluster.brokers[coordinator as usize - 1]).shares.state;
    let read = vec![(key_of(&cluster, "g"), StateRequest::Read { leader_epoch: -1 })];
    assert_eq!(state.send_all(read).await.remove(0).1.unwrap().batches.len(), 2);

    let leader = cluster.registered().0;
    restart(&mut cluster, leader).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    fail(&mut worker, 14..=14).await;
    assert_eq!(findings(&cluster).len(), 1);
    assert_eq!(worker.fetch(10).await, [(0, 0, 15)]);
    assert_eq!(worker.acknowledge(&[(0, 0, ACCEPT)]).await, ErrorCode::NONE);
    assert_eq!(findings(&cluster), []);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn an_outage_pauses_the_partition_and_loses_no_job() {
    let cluster = start_cluster().await;
    produce_batch(&cluster, 2_100).await;
    produce_batch(&cluster, 500).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    let (mut held, mut accepted_count, mut kind) = (Vec::new(), 0, RELEASE);
    let start = Instant::now();
    while accepted_count < 2_600 {
        let outcomes = Vec::from_iter(held.iter().map(|&(first, last, _)| (first, last, kind)));
        if kind == ACCEPT {
            accepted_count += outcomes.iter().map(|it| it.1 - it.0 + 1).sum::<i64>();
        }
        held = worker.exchange(500, &outcomes).await.1;
        if findings(&cluster).iter().any(|it| (it.0, it.1) == ("failing-jobs", true)) {
            kind = ACCEPT;
        }
        assert!(start.elapsed() < 120 * SECOND, "{accepted_count} jobs are done");
    }
    assert_eq!(findings(&cluster), []);
}

#[tokio::test(start_paused = true)]
async fn a_failing_job_waits_until_the_dead_letter_topic_takes_it() {
    let cluster = start_cluster().await;
    configure_group(&cluster, "errors.deadletterqueue.topic.name", "unprefixed").await;
    produce(&cluster, 1).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    fail(&mut worker, 1..=7).await;
    let current = broker(&cluster.brokers[cluster.leader()]).environment.findings.current();
    let finding = current.iter().find(|it| it.check == "failing-jobs").unwrap();
    assert!(finding.next_step.contains("\"unprefixed\": its name does not"), "{finding:?}");
    configure_group(&cluster, "errors.deadletterqueue.topic.name", "dlq.g").await;
    fail(&mut worker, 8..=8).await;
    assert_eq!(worker.fetch(10).await, []);
    let letter = "null t 0 0 g 8 Offset delivery count exceeded the threshold.";
    assert_eq!(
        (dead_letters::letters(&cluster).await, findings(&cluster)),
        (vec![letter.into()], vec![])
    );
}

#[tokio::test(start_paused = true)]
async fn the_keys_of_the_node_restore_the_behavior_of_kafka() {
    let keys = "klamm.share.auto.offset.reset=latest\nklamm.share.release.backoff.ms=0\n\
                group.share.delivery.count.limit=5";
    let cluster = start_cluster_with(keys).await;
    let mut worker = Worker::connect(&cluster, "a").await;
    assert_eq!(worker.fetch(10).await, []);
    produce(&cluster, 1).await;
    let start = Instant::now();
    fail(&mut worker, 1..=5).await;
    assert!(start.elapsed() < SECOND);
    assert_eq!((worker.fetch(10).await, findings(&cluster)), (vec![], vec![]));
}
