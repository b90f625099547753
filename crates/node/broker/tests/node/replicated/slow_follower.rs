//! Followers that make progress, but much more slowly than the producers write.

use super::*;
use context::findings::Finding;
use protocol::generated::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use tokio::task::JoinSet;

/// Writes ten batches per second to broker 1, while each of the `slow` followers fetches one.
async fn overload(cluster: &Cluster, slow: &[i32], seconds: u32) {
    let (network, leader) = (&cluster.machines.network, replica(&cluster.brokers[0]).unwrap());
    let mut appends = JoinSet::new();
    for half in 0..2 * seconds {
        for (follower, leader) in slow.iter().map(|id| (address(*id), address(1))) {
            let (from, to) = if half % 2 == 0 { (follower, leader) } else { (leader, follower) };
            network.hold(from, to);
            network.release(to, from);
        }
        for _ in 0..5 {
            let (leader, mut batch) = (Arc::clone(&leader), batch(&[0; 1000]));
            appends.spawn(async move { append_to(&leader, &mut batch, Acks::All).await });
            pass(SECOND / 10).await;
        }
    }
}

async fn start(min_insync_replicas: &str) -> Cluster {
    let cluster = Cluster::start("replica.fetch.max.bytes=1000").await.with_leader_1().await;
    let topic = ConfigResource::topic("t");
    configure(&cluster, topic, "min.insync.replicas", Some(min_insync_replicas)).await;
    cluster
}

fn findings(cluster: &Cluster) -> Vec<Finding> {
    cluster.brokers[0].context.environment.findings.current()
}

#[tokio::test(start_paused = true)]
async fn one_slow_follower_leaves_the_isr_after_thirty_seconds_and_is_reported() {
    let cluster = start("2").await;
    overload(&cluster, &[3], 28).await;
    assert_eq!((cluster.registered().1, findings(&cluster)), (vec![1, 2, 3], vec![]));
    overload(&cluster, &[3], 8).await;
    assert_eq!(cluster.registered().1, [1, 2]);
    let leader = replica(&cluster.brokers[0]).unwrap();
    assert_eq!(leader.high_watermark(), leader.log().log_end_offset());
    let [finding] = findings(&cluster).try_into().unwrap();
    assert!(finding.message.starts_with("Broker 3 ") && finding.message.contains("left the ISR"));
    cluster.machines.network.release(address(1), address(3));
    cluster.until_in_sync(&[1, 2, 3]).await;
    cluster.until("the finding is withdrawn", |cluster| findings(cluster).is_empty()).await;
}

#[tokio::test(start_paused = true)]
async fn a_distant_follower_whose_fetches_get_everything_stays_in_the_isr() {
    let cluster = Cluster::start("").await.with_leader_1().await;
    let leader = replica(&cluster.brokers[0]).unwrap();
    append_to(&leader, &mut batch(b"the followers know their leader"), Acks::All).await.unwrap();
    for _ in 0..40 {
        overload(&cluster, &[3], 1).await;
        assert_eq!((cluster.registered().1, findings(&cluster)), (vec![1, 2, 3], vec![]));
    }
}

#[tokio::test(start_paused = true)]
async fn producers_wait_if_all_followers_are_slow_or_the_minimum_needs_them() {
    for (slow, min_insync_replicas) in [(&[2, 3][..], "1"), (&[3], "3")] {
        let cluster = start(min_insync_replicas).await;
        overload(&cluster, slow, 36).await;
        assert_eq!(cluster.registered().1, [1, 2, 3]);
        let findings = findings(&cluster);
        assert_eq!(findings.len(), slow.len());
        for (finding, id) in findings.iter().zip(slow) {
            assert!(finding.message.starts_with(&format!("Broker {id} ")), "{finding:?}");
            assert!(finding.message.contains("wait for it"), "{finding:?}");
        }
    }
}

/// Like librdkafka, the producer writes to one partition while the others are idle, so the follower
/// reaches each log end again and again.
#[tokio::test(start_paused = true)]
async fn a_follower_is_judged_by_the_waits_of_single_requests_across_partitions() {
    for (wait, isr_size) in [(3 * SECOND / 2, 2), (9 * SECOND / 10, 3)] {
        let cluster = Cluster::start("").await;
        let assign = |partition_index| CreatableReplicaAssignment {
            partition_index,
            broker_ids: vec![1, 2, 3],
        };
        let assignments = (0..6).map(assign).collect();
        let load = CreatableTopic { assignments, replication_factor: -1, ..topic("load", -1) };
        assert_eq!(create(&cluster.controller.context.controller, load).await, ErrorCode::NONE);
        pass(SECOND).await;
        let mut partitions = broker(&cluster.brokers[0]).partitions.all();
        partitions.retain(|it| it.topic_partition().topic.as_str() == "load");
        for partition in &partitions {
            append_to(partition, &mut batch(b"prompt"), Acks::All).await.unwrap();
        }
        let (network, begin) = (&cluster.machines.network, Instant::now());
        for partition in partitions.iter().cycle().take_while(|_| begin.elapsed() < 44 * SECOND) {
            assert!(begin.elapsed() > 29 * SECOND || findings(&cluster).is_empty());
            network.hold(address(1), address(3));
            let mut batch = batch(b"late");
            let release = async {
                pass(wait).await;
                network.release(address(1), address(3));
            };
            tokio::join!(append_to(partition, &mut batch, Acks::All), release).0.unwrap();
        }
        let published = cluster.controller.context.metadata.current();
        let load = published.image.topics().by_name("load").unwrap();
        let sizes: Vec<usize> = load.partitions.values().map(|it| it.isr.len()).collect();
        assert_eq!((sizes, findings(&cluster).len()), (vec![isr_size; 6], 3 - isr_size));
        cluster.until("the follower has rejoined", |cluster| findings(cluster).is_empty()).await;
    }
}
