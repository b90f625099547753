//! The life of connections: sharing, backoff, cancellation, throttling and closing.

use std::sync::{Arc, Mutex};

use protocol::ApiKey;
use protocol::generated::{HeartbeatRequest, MetadataRequest, RequestBody};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::{SECOND, nodes, servers};
use crate::backoff::RetryBackoff;
use crate::mock_node::{CLIENT, MockCluster, Reaction, address, ip, pass};
use crate::{ErrorKind, Purpose};

#[tokio::test(start_paused = true)]
async fn a_dedicated_purpose_has_its_own_connection_until_it_is_dropped() {
    let cluster = nodes(&[1]).await.connect().await;
    let purpose = cluster.dedicated();
    let (first, second) = tokio::join!(
        biased;
        cluster.connection(1, purpose.clone()),
        cluster.connection(1, purpose.clone())
    );
    drop((first.unwrap(), second.unwrap(), cluster.connection(1, Purpose::CONTROL).await.unwrap()));
    assert_eq!(cluster.connection_metrics().active_connections, 2);
    drop(purpose);
    pass(SECOND).await;
    let metrics = cluster.connection_metrics();
    assert_eq!((metrics.active_connections, metrics.connections_closed), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn dropping_the_cluster_ends_its_tasks() {
    let mock = nodes(&[1, 2]).await;
    mock.network.hold(CLIENT, ip(2));
    let task_count = || tokio::runtime::Handle::current().metrics().num_alive_tasks();
    let before = task_count();
    drop(mock.builder(&servers(&[2, 1])).connect().await.unwrap());
    pass(SECOND).await;
    assert_eq!(task_count(), before);
}

#[tokio::test(start_paused = true)]
async fn an_attempt_to_connect_outlives_its_caller() {
    let mock = nodes(&[1, 2]).await;
    let cluster = mock.connect().await;
    mock.network.hold(CLIENT, ip(2));
    assert!(timeout(SECOND, cluster.connection(2, Purpose::CONTROL)).await.is_err());
    mock.network.release(CLIENT, ip(2));
    pass(SECOND).await;
    assert_eq!(cluster.connection_metrics().active_connections, 2);
}

#[tokio::test(start_paused = true)]
async fn an_unreachable_node_is_reported_once_and_retried_after_the_backoff() {
    let mock = nodes(&[1, 2]).await;
    let builder = mock.builder(&servers(&[1])).property("reconnect.backoff.ms", "5000");
    let cluster = builder.connect().await.unwrap();
    let reported = Arc::new(Mutex::new(Vec::new()));
    let log = Arc::clone(&reported);
    cluster.on_unreachable(move |address, _| log.lock().unwrap().push(address.clone()));
    mock.network.crash(ip(2));
    assert!(cluster.connection(2, Purpose::CONTROL).await.unwrap_err().is_retriable());
    mock.add_node(2, |_| Reaction::Ignore).await;
    pass(4 * SECOND).await;
    assert!(cluster.connection(2, Purpose::CONTROL).await.is_err());
    pass(2 * SECOND).await;
    assert!(cluster.connection(2, Purpose::CONTROL).await.is_ok());
    assert_eq!(*reported.lock().unwrap(), [address(2)]);
}

#[tokio::test(start_paused = true)]
async fn retries_have_jitter_and_the_earliest_one_may_reconnect() {
    let mock = nodes(&[1, 2]).await;
    let cluster = mock.connect().await;
    let backoff = RetryBackoff::read(cluster.properties(), &cluster).unwrap();
    let delays = [1; 20].map(|count| backoff.delay(count).as_millis());
    assert!(delays.iter().all(|delay| (80..=120).contains(delay)), "{delays:?}");
    assert!(delays.iter().any(|delay| *delay != delays[0]), "{delays:?}");
    mock.network.crash(ip(2));
    assert!(cluster.connection(2, Purpose::CONTROL).await.is_err());
    mock.add_node(2, |_| Reaction::Ignore).await;
    // 80 % of `reconnect.backoff.ms`.
    tokio::time::advance(SECOND / 25).await;
    assert!(cluster.connection(2, Purpose::CONTROL).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_or_timed_out_request_retires_its_connection() {
    let cluster = nodes(&[1]).await.connect().await;
    let request = HeartbeatRequest::default();
    let first = cluster.connection(1, Purpose::CONTROL).await.unwrap();
    assert!(timeout(SECOND, first.send(&request, 4)).await.is_err());
    let second = cluster.connection(1, Purpose::CONTROL).await.unwrap();
    assert_eq!((first.is_usable(), second.is_usable()), (false, true));
    assert_eq!(second.send(&request, 4).await.unwrap_err().kind(), ErrorKind::Timeout);
    assert!(!second.is_usable());
}

#[tokio::test(start_paused = true)]
async fn closing_fails_the_requests_in_flight() {
    let connection = nodes(&[1]).await.connect().await.any_connection().await.unwrap();
    let pending = connection.enqueue(&HeartbeatRequest::default(), 4).await.unwrap();
    connection.close();
    assert!(!connection.is_usable());
    assert_eq!(pending.response().await.unwrap_err().kind(), ErrorKind::Network);
}

#[tokio::test(start_paused = true)]
async fn only_a_connection_without_requests_in_flight_is_closed_as_idle() {
    let mock = nodes(&[1]).await;
    let builder = mock.builder(&servers(&[1])).property("connections.max.idle.ms", "5000");
    let cluster = builder.connect().await.unwrap();
    let idle = cluster.any_connection().await.unwrap();
    let busy = cluster.connection(1, cluster.dedicated()).await.unwrap();
    let _pending = busy.enqueue(&HeartbeatRequest::default(), 4).await.unwrap();
    pass(4 * SECOND).await;
    cluster.refresh(&[]).await.unwrap();
    pass(4 * SECOND).await;
    assert!(idle.is_usable());
    pass(2 * SECOND).await;
    assert_eq!((idle.is_usable(), busy.is_usable()), (false, true));
    cluster.refresh(&[]).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn throttling_delays_a_request_without_timing_it_out() {
    let connection = nodes(&[1]).await.connect().await.any_connection().await.unwrap();
    connection.throttle(100 * SECOND);
    let request = MetadataRequest::default();
    let mut sending = std::pin::pin!(connection.send(&request, 12));
    assert!(timeout(99 * SECOND, &mut sending).await.is_err());
    assert_eq!(sending.await.unwrap().version(), 12);
}

#[tokio::test(start_paused = true)]
async fn a_request_without_a_response_is_not_lost_when_the_client_ends() {
    let (sender, mut received) = mpsc::unbounded_channel();
    let mock = MockCluster::new();
    let react = move |request: &RequestBody<'_>| {
        sender.send(request.api_key()).unwrap();
        Reaction::Ignore
    };
    mock.add_node(1, react).await;
    let connection = mock.connect().await.any_connection().await.unwrap();
    connection.send_without_response(&HeartbeatRequest::default(), 4).await.unwrap();
    drop(connection);
    assert_eq!(timeout(SECOND, received.recv()).await, Ok(Some(ApiKey::Heartbeat)));
}

#[tokio::test(start_paused = true)]
async fn a_missing_api_or_version_is_named() {
    let connection = nodes(&[1]).await.connect().await.any_connection().await.unwrap();
    let error = connection.version(ApiKey::BrokerHeartbeat, 1).unwrap_err();
    assert_eq!(error.message(), "The node does not support BROKER_HEARTBEAT");
    let error = connection.version(ApiKey::Fetch, 3).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::UnsupportedVersion);
    assert_eq!(connection.version(ApiKey::Fetch, 12), Ok(12));
}
