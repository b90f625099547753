//! A broker that catches up: its effect on other partitions, and the probe that a rolling restart
//! waits for.

use super::throttling::without_one;
use super::*;
use net::transport::memory::MemoryFaults;

const METRICS: &str = "klamm.metrics.listener={address}:9404";

#[tokio::test(start_paused = true)]
async fn a_restarted_broker_is_ready_at_once_and_caught_up_when_it_is_in_the_isr() {
    for has_new_disk in [false, true] {
        let (mut cluster, id) = without_one(METRICS, 1).await;
        if has_new_disk {
            cluster.machines.replace_disk(id).await;
        }
        let (follower, leader) = (address(id), address(cluster.registered().0));
        cluster.machines.network.hold(follower, leader);
        cluster.brokers.push(cluster.machines.start(id, METRICS).await.unwrap());
        let telemetry = Arc::clone(&cluster.brokers[2].telemetry);
        assert!(telemetry.lag_reason().is_some());
        pass(5 * SECOND).await;
        assert_eq!(telemetry.unready_reason(), None);
        assert_eq!(telemetry.lag_reason().unwrap(), "the broker is not in the ISR of t-0");

        cluster.machines.network.release(follower, leader);
        cluster.until("the broker has caught up", |_| telemetry.lag_reason().is_none()).await;
        cluster.until_in_sync(&[1, 2, 3]).await;

        cluster.machines.network.hold(follower, leader);
        append(&cluster.brokers[cluster.leader()], "a", Acks::All).await.unwrap();
        pass(SECOND).await;
        assert!(!cluster.registered().1.contains(&id));
        assert_eq!(telemetry.lag_reason(), None, "a later lag does not count");
        cluster.stop().await;
        assert!(telemetry.lag_reason().is_some());
    }
}

#[tokio::test(start_paused = true)]
async fn a_partition_without_a_leader_is_not_waited_for() {
    let (mut cluster, id) = without_one(METRICS, 1).await;
    while let Some(node) = cluster.brokers.pop() {
        node.stop().await;
    }
    cluster.brokers.push(cluster.machines.start(id, METRICS).await.unwrap());
    pass(SECOND).await;
    assert_eq!(cluster.registered().0, NO_LEADER);
    assert_eq!(cluster.brokers[0].telemetry.lag_reason(), None);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_slow_read_for_a_replica_that_catches_up_delays_no_acknowledgement() {
    let (mut cluster, id) = without_one(METRICS, 50).await;
    let throttled = "follower.replication.throttled";
    let (topic, brokers) = (ConfigResource::topic("t"), ConfigResource::all_brokers());
    configure(&cluster, topic, &format!("{throttled}.replicas"), Some("*")).await;
    configure(&cluster, brokers, &format!("{throttled}.rate"), Some("50000")).await;
    cluster.brokers.push(cluster.machines.start(id, METRICS).await.unwrap());
    let (leader_id, leader) = (cluster.registered().0, &cluster.brokers[cluster.leader()]);
    let client = cluster.machines.connect(leader_id).await;
    assert_eq!(create_replicated(&client, "u", 3, 3).await, ErrorCode::NONE);
    pass(SECOND).await;

    let disk = cluster.machines.disk(leader_id);
    disk.stall_below(&replica(leader).unwrap().log().directory());
    pass(5 * SECOND).await;
    let mut partitions = broker(leader).partitions.all().into_iter();
    let live = partitions.find(|it| it.is_leader() && it.topic_partition().topic.as_str() == "u");
    let begin = Instant::now();
    append_to(&live.unwrap(), &mut batch(b"a"), Acks::All).await.unwrap();
    assert!(begin.elapsed() < Duration::from_millis(100), "{:?}", begin.elapsed());

    disk.resume();
    cluster.until_in_sync(&[1, 2, 3]).await;
    // The fetcher that takes the replica back is waiting for records of `u`.
    let begin = Instant::now();
    append(leader, "a", Acks::All).await.unwrap();
    assert!(begin.elapsed() < Duration::from_millis(100), "{:?}", begin.elapsed());
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_replica_catches_up_with_a_leader_that_accepts_no_further_connection() {
    let cluster = Cluster::led_by_broker_1().await;
    assert_eq!(cluster.reassign(&[1, 2]).await, ErrorCode::NONE);
    cluster.until_in_sync(&[1, 2]).await;
    let value = "x".repeat(10_000);
    for _ in 0..50 {
        append(&cluster.brokers[0], &value, Acks::All).await.unwrap();
    }
    pass(5 * SECOND).await;
    // Open connections stay. The listener has a permit for one more, which a client takes.
    configure(&cluster, ConfigResource::broker(1), "max.connections", Some("1")).await;
    pass(SECOND).await;
    let _client = cluster.machines.connect(1).await;

    let begin = Instant::now();
    assert_eq!(cluster.reassign(&[1, 2, 3]).await, ErrorCode::NONE);
    cluster.until_in_sync(&[1, 2, 3]).await;
    assert!(begin.elapsed() < 5 * SECOND, "{:?}", begin.elapsed());
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_keeps_its_connection_if_one_for_new_partitions_is_refused() {
    let cluster = Cluster::led_by_broker_1().await;
    pass(5 * SECOND).await;
    let (key, none) = ("max.connections.per.ip.overrides", format!("{}:0", address(3)));
    configure(&cluster, ConfigResource::broker(1), key, Some(&none)).await;
    let client = cluster.machines.connect(2).await;
    assert_eq!(create_replicated(&client, "u", 3, 3).await, ErrorCode::NONE);
    pass(5 * SECOND).await;
    append(&cluster.brokers[0], "a", Acks::All).await.unwrap();
    assert_eq!(cluster.registered(), (1, vec![1, 2, 3]));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn slow_round_trips_do_not_shrink_the_fetches_of_a_catch_up() {
    let (mut cluster, id) = without_one("", 500).await;
    let delay = Duration::from_millis(100);
    let faults = MemoryFaults { delay_max: delay, window_bytes: 16 << 20, ..Default::default() };
    cluster.machines.network.set_faults(faults);
    let leader = replica(&cluster.brokers[cluster.leader()]).unwrap();
    cluster.brokers.push(cluster.machines.start(id, "").await.unwrap());
    let mut ends = std::collections::BTreeSet::new();
    while ends.last() != Some(&leader.log().log_end_offset()) {
        ends.extend(replica(&cluster.brokers[2]).map(|it| it.log().log_end_offset()));
        pass(SECOND / 1000).await;
    }
    // A fetch has room for about 100 of the values.
    assert!(ends.len() <= 6, "{ends:?}");
}
