//! A reassignment leaves one replica, which is already in the ISR.

use super::*;

/// Returns a cluster that has committed a record which no replica has synced.
async fn with_unsynced_record(keys: &str) -> Cluster {
    let cluster = Cluster::start_with_controller(keys, keys).await.with_leader_1().await;
    append(&cluster.brokers[0], "a", Acks::All).await.unwrap();
    cluster
}

fn synced_end(cluster: &Cluster, id: i32) -> Offset {
    let node = cluster.brokers.iter().find(|node| node.context.identity.node_id == id).unwrap();
    replica(node).unwrap().log().synced_end_offset()
}

#[tokio::test(start_paused = true)]
async fn the_other_replicas_stay_until_the_last_one_has_synced() {
    for target in [1, 2] {
        let cluster = with_unsynced_record("").await;
        assert_eq!(synced_end(&cluster, target), Offset(0));
        cluster.machines.disk(target).stall_below(Path::new("/data/t-0"));
        assert_eq!(cluster.reassign(&[target]).await, ErrorCode::NONE);
        pass(SECOND / 2).await;
        assert_eq!(cluster.registered().1, [1, 2, 3], "target {target}");
        cluster.machines.disk(target).resume();
        pass(SECOND).await;
        assert_eq!(cluster.registered(), (target, vec![target]));
        assert_eq!(synced_end(&cluster, target), Offset(1));
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn every_record_that_is_committed_during_the_reassignment_is_synced() {
    for target in [1, 2] {
        let cluster = with_unsynced_record("").await;
        // The controller cannot hear the confirmation, and the leader keeps committing.
        cluster.machines.network.hold(address(1), address(CONTROLLER));
        assert_eq!(cluster.reassign(&[target]).await, ErrorCode::NONE);
        pass(SECOND / 10).await;
        for end in 2..5 {
            append(&cluster.brokers[0], "b", Acks::All).await.unwrap();
            assert_eq!(synced_end(&cluster, target), Offset(end));
        }
        cluster.machines.network.release(address(1), address(CONTROLLER));
        cluster.until_in_sync(&[target]).await;
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_last_replica_confirms_the_reassignment_itself_if_the_leader_stops() {
    let mut cluster = with_unsynced_record("klamm.handover.timeout.ms=100").await;
    cluster.machines.network.hold(address(2), address(1));
    assert_eq!(cluster.reassign(&[2]).await, ErrorCode::NONE);
    cluster.brokers.remove(0).stop().await;
    cluster.until_in_sync(&[2]).await;
    assert_eq!(synced_end(&cluster, 2), Offset(1));
}

#[tokio::test(start_paused = true)]
async fn without_handovers_the_reassignment_completes_at_once() {
    let cluster = with_unsynced_record("klamm.handover.timeout.ms=0").await;
    cluster.machines.disk(2).stall_below(Path::new("/data/t-0"));
    assert_eq!(cluster.reassign(&[2]).await, ErrorCode::NONE);
    pass(SECOND / 100).await;
    assert_eq!(cluster.registered(), (2, vec![2]));
}
