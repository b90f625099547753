//! Coordinators whose heartbeats get no response from the controller.

use super::*;
use protocol::generated::{
    EndTxnRequest, FindCoordinatorRequest, InitProducerIdRequest, OffsetFetchRequest,
};

const KEYS: &str = "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1";
const GROUP: i8 = 0;
const TRANSACTION: i8 = 1;

/// A cluster, the id of its coordinator of this type, and a connection to the coordinator.
async fn start_coordinator(key_type: i8) -> (Cluster, i32, RequestConnection) {
    let cluster = Cluster::start(KEYS).await;
    let client = cluster.machines.connect(1).await;
    let request = FindCoordinatorRequest { key: "a".into(), key_type, ..Default::default() };
    // The first request creates the topic.
    client.send(3, &request, 10 * SECOND).await.unwrap();
    pass(5 * SECOND).await;
    let id = client.send(3, &request, SECOND).await.unwrap().decode().unwrap().node_id;
    let client = cluster.machines.connect(id).await;
    (cluster, id, client)
}

async fn cut_off_from_controller(cluster: &Cluster, brokers: &[i32]) {
    for id in brokers {
        cluster.machines.network.hold(address(*id), address(CONTROLLER));
        cluster.machines.network.hold(address(CONTROLLER), address(*id));
    }
    pass(5 * SECOND).await;
}

/// The error code of a stable OffsetFetch; none if the connection is closed.
async fn fetch_offsets(client: &RequestConnection) -> Option<ErrorCode> {
    let request =
        OffsetFetchRequest { group_id: "a".into(), require_stable: true, ..Default::default() };
    let response = client.send(7, &request, 30 * SECOND).await.ok()?;
    Some(response.decode().unwrap().error_code)
}

#[tokio::test(start_paused = true)]
async fn offsets_are_served_without_a_controller() {
    let (cluster, _, client) = start_coordinator(GROUP).await;
    cut_off_from_controller(&cluster, &[1, 2, 3]).await;
    assert_eq!(fetch_offsets(&client).await, Some(ErrorCode::NONE));
}

#[tokio::test(start_paused = true)]
async fn a_coordinator_that_was_just_replaced_serves_no_offsets() {
    let (cluster, id, client) = start_coordinator(GROUP).await;
    cut_off_from_controller(&cluster, &[id]).await;
    let has_successor = |cluster: &Cluster| {
        let leads = |node: &&Node| !broker(node).groups.led_partitions().is_empty();
        cluster.brokers.iter().filter(leads).count() == 2
    };
    cluster.until("another broker is the coordinator", has_successor).await;
    assert_eq!(fetch_offsets(&client).await, None);
}

#[tokio::test(start_paused = true)]
async fn a_producer_learns_that_it_is_fenced_without_a_controller() {
    let (cluster, _, client) = start_coordinator(TRANSACTION).await;
    let init = InitProducerIdRequest {
        transactional_id: Some("a".into()),
        transaction_timeout_ms: 60_000,
        ..Default::default()
    };
    let first = client.send(4, &init, 10 * SECOND).await.unwrap().decode().unwrap();
    cut_off_from_controller(&cluster, &[1, 2, 3]).await;
    client.send(4, &init, SECOND).await.unwrap();
    let commit = EndTxnRequest {
        transactional_id: "a".into(),
        producer_id: first.producer_id,
        producer_epoch: first.producer_epoch,
        committed: true,
    };
    let response = client.send(3, &commit, 30 * SECOND).await.unwrap();
    assert_eq!(response.decode().unwrap().error_code, ErrorCode::PRODUCER_FENCED);
}
