//! A leader whose process stands still, while a producer with `acks=1` writes to it.
//!
//! All nodes of a test share one clock. So a leader is first cut off, and then the clock jumps.

use super::*;
use context::testing::requests::produce_request;
use protocol::generated::ProduceRequest;
use tokio::time::advance;

async fn produce(client: &RequestConnection) -> ErrorCode {
    let batch = batch(b"a");
    let request = ProduceRequest { acks: 1, timeout_ms: 30_000, ..produce_request("t", 0, &batch) };
    let response = client.send(9, &request, 60 * SECOND).await.unwrap();
    response.decode().unwrap().responses[0].partition_responses[0].error_code
}

fn cut_off(cluster: &Cluster, others: &[i32], is_cut: bool) {
    let network = &cluster.machines.network;
    for (from, to) in others.iter().flat_map(|id| [(1, *id), (*id, 1)]) {
        match is_cut {
            true => network.hold(address(from), address(to)),
            false => network.release(address(from), address(to)),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_was_replaced_during_its_pause_acknowledges_nothing() {
    let cluster = Cluster::led_by_broker_1().await;
    let client = cluster.machines.connect(1).await;
    cut_off(&cluster, &[2, 3, CONTROLLER], true);
    cluster.until("another broker leads", |cluster| cluster.registered().0 != 1).await;
    // Heartbeats then pass, but the broker cannot apply the metadata yet.
    cluster.machines.disk(1).stall_below(Path::new("/data/__cluster_metadata-0"));
    advance(2 * SECOND).await;
    // A process that stands still sends no heartbeats, so none may arrive late.
    cluster.machines.network.reset(address(1), address(CONTROLLER));
    let resume = async {
        cut_off(&cluster, &[2, 3, CONTROLLER], false);
        pass(3 * SECOND).await;
        assert_eq!(replica(&cluster.brokers[0]).unwrap().log().log_end_offset(), Offset::ZERO);
        cluster.machines.disk(1).resume();
    };
    assert_eq!(tokio::join!(produce(&client), resume).0, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    cluster.until_in_sync(&[1, 2, 3]).await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_waits_once_after_a_pause_and_needs_no_controller() {
    for (silent, wait_max) in [(&[][..], 1), (&[CONTROLLER], 1200), (&[2, 3, CONTROLLER], 5100)] {
        let cluster = Cluster::led_by_broker_1().await;
        let client = cluster.machines.connect(1).await;
        pass(SECOND).await;
        cut_off(&cluster, silent, true);
        // A pause of all nodes replaces no leader, unless the controller misses its heartbeats.
        cluster.machines.network.hold(address(CONTROLLER), address(2));
        cluster.machines.network.hold(address(CONTROLLER), address(3));
        advance(2 * SECOND).await;
        for wait_max in [wait_max.max(100), 1] {
            let start = Instant::now();
            assert_eq!(produce(&client).await, ErrorCode::NONE);
            assert!(start.elapsed().as_millis() <= wait_max, "{silent:?}: {:?}", start.elapsed());
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_follower_with_stale_metadata_does_not_make_a_replaced_leader_acknowledge() {
    let cluster = Cluster::led_by_broker_1().await;
    configure(&cluster, ConfigResource::topic("t"), "min.insync.replicas", Some("2")).await;
    let client = cluster.machines.connect(1).await;
    cluster.machines.disk(3).stall_below(Path::new("/data/__cluster_metadata-0"));
    cut_off(&cluster, &[2, CONTROLLER], true);
    cluster.until("another broker leads", |cluster| cluster.registered().0 != 1).await;
    advance(2 * SECOND).await;
    let resume = async {
        pass(3 * SECOND).await;
        cut_off(&cluster, &[2, CONTROLLER], false);
        cluster.machines.disk(3).resume();
    };
    assert_eq!(tokio::join!(produce(&client), resume).0, ErrorCode::NOT_LEADER_OR_FOLLOWER);
}
