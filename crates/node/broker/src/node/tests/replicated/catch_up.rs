//! The probe that a rolling restart waits for.

use super::throttling::without_one;
use super::*;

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
