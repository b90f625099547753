//! Followers that make progress, but much more slowly than the producers write.

use super::*;
use context::findings::Finding;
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
