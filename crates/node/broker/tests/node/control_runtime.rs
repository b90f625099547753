//! The control runtime serves other nodes by itself.

use super::*;
use context::testing::environment::directory_id;
use net::timers::Timers;
use protocol::ApiKey;
use protocol::generated::BrokerHeartbeatRequest;
use std::sync::atomic::Ordering;
use tokio::runtime::Builder;

/// Sends a heartbeat that changes the metadata; returns the error code of the answer.
async fn heartbeat(node: &Node) -> ErrorCode {
    let is_controllers = |listener: &&BoundListener| listener.is_controllers;
    let address = node.listeners().iter().find(is_controllers).unwrap().address.into();
    let options = RequestConnectionOptions {
        client_id: "broker".to_owned(),
        response_bytes_max: 1 << 20,
        in_flight_count_max: 1,
        connect_timeout: Duration::from_secs(5),
    };
    let (transport, timers) = (node.context.environment.transport.as_ref(), Timers::start());
    let connection = RequestConnection::open(transport, &address, options, &timers).await;
    let request = BrokerHeartbeatRequest {
        broker_id: NODE,
        broker_epoch: broker(node).broker_epoch.load(Ordering::Acquire),
        current_metadata_offset: node.context.metadata.current().end_offset.0 - 1,
        cordoned_log_dirs: Some(vec![directory_id(0)]),
        ..BrokerHeartbeatRequest::default()
    };
    let version = *ApiKey::BrokerHeartbeat.stable_versions().end();
    let answer = connection.unwrap().send(version, &request, Duration::from_secs(5)).await;
    answer.unwrap().decode().unwrap().error_code
}

#[test]
fn a_heartbeat_is_answered_while_nothing_else_of_the_node_gets_on() {
    let control = Builder::new_multi_thread().worker_threads(1).enable_time().build().unwrap();
    let data = Builder::new_current_thread().enable_time().build().unwrap();
    let node = data.block_on(async {
        let disk = formatted_disk_with(&["/data"]).await;
        let environment = Environment {
            control: control.handle().clone(),
            ..environment(&disk, StoppedClock(NOON_MS))
        };
        start_in(environment, &[]).await.unwrap()
    });
    // The data runtime stands still from here on.
    let before = node.metadata_log.quorum().high_watermark();
    assert_eq!(control.block_on(heartbeat(&node)), ErrorCode::NONE);
    assert!(node.metadata_log.quorum().high_watermark() > before);
    data.block_on(node.stop());
}
