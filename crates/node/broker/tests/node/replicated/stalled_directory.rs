//! Followers in a log directory whose disk does not answer, and those in another one.

use super::*;

const PARTITION_COUNT: i32 = 12;
const KEYS: &str = "log.dirs=/data,/other\nklamm.metrics.listener={address}:9404";

/// The replicas of a partition of topic `u`, on its leader and on one follower.
struct Copied {
    led: Arc<LocalPartition>,
    followed: Arc<LocalPartition>,
}

fn replica_of(node: &Node, partition: i32) -> Arc<LocalPartition> {
    let published = node.context.metadata.current();
    let topic_id = published.image.topics().by_name("u").unwrap().id;
    broker(node).partitions.find(TopicIdPartition { topic_id, partition }).unwrap()
}

fn leads(node: &Node, partition: i32) -> bool {
    let published = node.context.metadata.current();
    let topic = published.image.topics().by_name("u");
    topic.is_some_and(|_| replica_of(node, partition).is_leader())
}

/// Partitions that one broker leads and another one follows, one for each directory there.
fn copied(cluster: &Cluster, leader: usize, follower: usize) -> Option<[Copied; 2]> {
    let (leader, follower) = (&cluster.brokers[leader], &cluster.brokers[follower]);
    let find = |directory: &str| {
        let led = (0..PARTITION_COUNT).filter(|index| leads(leader, *index));
        let copied = led.map(|index| Copied {
            led: replica_of(leader, index),
            followed: replica_of(follower, index),
        });
        copied.into_iter().find(|it| it.followed.log().directory().starts_with(directory))
    };
    Some([find("/other")?, find("/data")?])
}

/// Whether partitions are copied by more fetchers than `num.replica.fetchers`.
async fn has_more_fetchers(node: &Node) -> bool {
    node.telemetry.exposition().await.contains("ReplicaFetcherThread-1-")
}

#[tokio::test(start_paused = true)]
async fn a_follower_copies_on_in_other_directories() {
    let cluster = Cluster::start(KEYS).await;
    let client = cluster.machines.connect(1).await;
    assert_eq!(create_replicated(&client, "u", PARTITION_COUNT, 3).await, ErrorCode::NONE);
    cluster
        .until("all partitions have a leader", |cluster| {
            let has_leader = |index| cluster.brokers.iter().any(|node| leads(node, index));
            (0..PARTITION_COUNT).all(has_leader)
        })
        .await;
    let pairs = [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)];
    let found = pairs
        .into_iter()
        .find_map(|(leader, follower)| Some((follower, copied(&cluster, leader, follower)?)));
    let (follower, [slow, fast]) = found.unwrap();
    let disk = cluster.machines.disk(cluster.brokers[follower].context.identity.node_id);
    for round in 0..3 {
        disk.stall_below(Path::new("/other"));
        append_to(&slow.led, &mut batch(b"a"), Acks::Leader).await.unwrap();
        pass(Duration::from_millis(10)).await;
        let begin = Instant::now();
        append_to(&fast.led, &mut batch(b"a"), Acks::All).await.unwrap();
        let waited = begin.elapsed();
        assert!(waited < Duration::from_millis(10), "round {round}: {waited:?}");
        // A write to a real disk would block the fetcher's thread, so the directory is set apart.
        pass(SECOND / 2).await;
        disk.resume();
        append_to(&slow.led, &mut batch(b"b"), Acks::All).await.unwrap();
        assert_eq!(log_bytes(slow.followed.log()).await, log_bytes(slow.led.log()).await);
    }
    assert!(has_more_fetchers(&cluster.brokers[follower]).await);
    // Some time later all directories are trusted again.
    for _ in 0..2 {
        pass(600 * SECOND).await;
        for copied in [&slow, &fast] {
            append_to(&copied.led, &mut batch(b"c"), Acks::All).await.unwrap();
        }
    }
    assert_eq!(log_bytes(fast.followed.log()).await, log_bytes(fast.led.log()).await);
    assert!(!has_more_fetchers(&cluster.brokers[follower]).await);
    cluster.stop().await;
}
