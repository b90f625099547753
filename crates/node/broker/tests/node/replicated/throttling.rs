//! Throttled replication (KIP-73): a replica that comes back copies within the limits.

use super::*;

/// Bytes of a value; batches are a little larger.
const VALUE_SIZE: usize = 10_000;
const RATE: &str = "50000";

/// A cluster whose partition lacks so many values on the broker that is returned, which is down.
pub(super) async fn without_one(keys: &str, value_count: usize) -> (Cluster, i32) {
    let mut cluster = Cluster::start(keys).await;
    let follower = (cluster.leader() + 1) % 3;
    let stopped = cluster.brokers.remove(follower);
    let id = stopped.context.identity.node_id;
    stopped.stop().await;
    let value = "x".repeat(VALUE_SIZE);
    for _ in 0..value_count {
        append(&cluster.brokers[cluster.leader()], &value, Acks::All).await.unwrap();
    }
    (cluster, id)
}

/// The Fetch requests that a node has answered.
async fn fetch_count(node: &Node) -> usize {
    let metrics = node.telemetry.exposition().await;
    let line = metrics.lines().find(|line| {
        line.starts_with("kafka_network_requestmetrics_requests_total")
            && line.contains("\"Fetch\"")
    });
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).unwrap()
}

/// Has the broker copy what it lacks, and returns how long that takes. Others write meanwhile, and
/// do not wait for it.
async fn catch_up(cluster: &mut Cluster, id: i32, keys: &str) -> Duration {
    let begin = Instant::now();
    cluster.brokers.push(cluster.machines.start(id, keys).await.unwrap());
    for _ in 0..10 {
        let begin = Instant::now();
        append(&cluster.brokers[cluster.leader()], "a", Acks::All).await.unwrap();
        assert!(begin.elapsed() < Duration::from_millis(100), "{:?}", begin.elapsed());
        pass(Duration::from_millis(20)).await;
    }
    cluster.until_in_sync(&[1, 2, 3]).await;
    begin.elapsed()
}

/// Has the broker copy 50 values at [`RATE`], without asking for them again and again.
async fn catch_up_at_the_rate(mut cluster: Cluster, id: i32, keys: &str) {
    let before = fetch_count(&cluster.brokers[cluster.leader()]).await;
    let taken = catch_up(&mut cluster, id, keys).await;
    assert!(taken > 8 * SECOND && taken < 13 * SECOND, "{taken:?}");
    let fetches = fetch_count(&cluster.brokers[cluster.leader()]).await - before;
    assert!(fetches < 200, "{fetches} fetches of two followers in {taken:?}");
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_sends_no_more_than_its_quota_to_replicas_that_are_not_in_sync() {
    let (cluster, id) = without_one("", 50).await;
    let topic = ConfigResource::topic("t");
    configure(&cluster, topic, "leader.replication.throttled.replicas", Some("*")).await;
    let all = ConfigResource::all_brokers();
    configure(&cluster, all, "leader.replication.throttled.rate", Some(RATE)).await;
    catch_up_at_the_rate(cluster, id, "").await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_fetches_no_more_than_its_quota_while_it_is_not_in_sync() {
    let (cluster, id) = without_one("", 50).await;
    let topic = ConfigResource::topic("t");
    let replicas = format!("0:{id}");
    configure(&cluster, topic, "follower.replication.throttled.replicas", Some(&replicas)).await;
    let own = ConfigResource::broker(id);
    configure(&cluster, own, "follower.replication.throttled.rate", Some(RATE)).await;
    catch_up_at_the_rate(cluster, id, "replica.fetch.max.bytes=50000").await;
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_is_held_back_goes_on_as_soon_as_the_limit_is_gone() {
    let (mut cluster, id) = without_one("", 50).await;
    for side in ["leader", "follower"] {
        let replicas = format!("{side}.replication.throttled.replicas");
        configure(&cluster, ConfigResource::topic("t"), &replicas, Some("*")).await;
        let rate = format!("{side}.replication.throttled.rate");
        configure(&cluster, ConfigResource::all_brokers(), &rate, Some("1000")).await;
    }
    let keys = "replica.fetch.max.bytes=50000";
    cluster.brokers.push(cluster.machines.start(id, keys).await.unwrap());
    pass(3 * SECOND).await;
    assert_ne!(cluster.registered().1, [1, 2, 3]);
    let begin = Instant::now();
    for side in ["leader", "follower"] {
        let rate = format!("{side}.replication.throttled.rate");
        configure(&cluster, ConfigResource::all_brokers(), &rate, None).await;
    }
    cluster.until_in_sync(&[1, 2, 3]).await;
    let taken = begin.elapsed();
    assert!(taken < 2 * SECOND, "{taken:?}");
    cluster.until_all_have_the_same().await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn throttled_replicas_do_not_delay_another_replica_that_catches_up() {
    for side in ["leader", "follower"] {
        let mut cluster = Cluster::led_by_broker_1().await;
        let client = cluster.machines.connect(1).await;
        assert_eq!(create_replicated(&client, "slow", 120, 3).await, ErrorCode::NONE);
        pass(SECOND).await;
        cluster.brokers.pop().unwrap().stop().await;
        pass(SECOND).await;
        let value = [7; 5 * VALUE_SIZE];
        for partition in broker(&cluster.brokers[0]).partitions.all() {
            let count = if partition.topic_partition().topic.as_str() == "t" { 40 } else { 4 };
            for _ in (0..count).filter(|_| partition.is_leader()) {
                append_to(&partition, &mut batch(&value), Acks::All).await.unwrap();
            }
        }
        let replicas = format!("{side}.replication.throttled.replicas");
        configure(&cluster, ConfigResource::topic("slow"), &replicas, Some("*")).await;
        let rate = format!("{side}.replication.throttled.rate");
        configure(&cluster, ConfigResource::all_brokers(), &rate, Some("1000")).await;
        let begin = Instant::now();
        cluster.brokers.push(cluster.machines.start(3, "").await.unwrap());
        cluster.until_in_sync(&[1, 2, 3]).await;
        assert!(begin.elapsed() < 2 * SECOND, "{side}: {:?}", begin.elapsed());
        cluster.stop().await;
    }
}

/// A quota that is used up by others must not cost a replica its place.
#[tokio::test(start_paused = true)]
async fn replicas_in_sync_are_not_held_back() {
    let cluster = Cluster::start("").await;
    for side in ["leader", "follower"] {
        let replicas = format!("{side}.replication.throttled.replicas");
        configure(&cluster, ConfigResource::topic("t"), &replicas, Some("*")).await;
        let rate = format!("{side}.replication.throttled.rate");
        configure(&cluster, ConfigResource::all_brokers(), &rate, Some("1")).await;
    }
    let value = "x".repeat(VALUE_SIZE);
    for _ in 0..100 {
        let begin = Instant::now();
        append(&cluster.brokers[cluster.leader()], &value, Acks::All).await.unwrap();
        assert!(begin.elapsed() < Duration::from_millis(100), "{:?}", begin.elapsed());
        pass(Duration::from_millis(200)).await;
        assert_eq!(cluster.registered().1, [1, 2, 3]);
    }
    cluster.stop().await;
}
