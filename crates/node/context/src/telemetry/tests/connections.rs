//! Events of a server in the metrics and in the log.

use super::scrape;
use crate::telemetry::Telemetry;
use crate::telemetry::forwarded::error_counts;
use crate::testing::log::CapturedLog;
use crate::testing::requests::{anonymous_connection, request_context};
use net::framing::FrameError;
use net::request_context::{
    ClientSoftware, ConnectionContext, ConnectionId, ListenerName, RequestContext,
};
use net::server::{
    CloseReason, Fetcher, Observer, Refusal, ReplySummary, RequestSizes, RequestTimes,
};
use protocol::generated::{CreateTopicsResponse, create_topics_response::CreatableTopicResult};
use protocol::wire::{Message, Writer};
use protocol::{ApiKey, ErrorCode};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const MILLISECOND: Duration = Duration::from_millis(1);

fn peer() -> SocketAddr {
    "10.0.0.1:5000".parse().unwrap()
}

fn listener() -> ListenerName {
    ListenerName::new("PLAINTEXT")
}

fn connection() -> Arc<ConnectionContext> {
    Arc::new(ConnectionContext { id: ConnectionId(7), peer: peer(), ..anonymous_connection() })
}

fn observer(telemetry: &Telemetry) -> Arc<dyn Observer> {
    telemetry.observer(&listener())
}

fn answer(observer: &dyn Observer, api_key: ApiKey, api_version: i16, sizes: (usize, usize)) {
    answer_with(observer, &connection(), (api_key, api_version), sizes, &ReplySummary::default());
}

fn answer_with(
    observer: &dyn Observer,
    connection: &Arc<ConnectionContext>,
    (api_key, api_version): (ApiKey, i16),
    sizes: (usize, usize),
    summary: &ReplySummary,
) {
    let received_at = Instant::now();
    let context = RequestContext {
        connection: Arc::clone(connection),
        received_at,
        ..request_context(api_key, api_version)
    };
    let after = |count| received_at + count * MILLISECOND;
    let times = RequestTimes {
        received_at,
        started_at: after(1),
        handled_at: after(3),
        completed_at: after(7),
        send_started_at: after(15),
        sent_at: after(31),
    };
    let sizes = RequestSizes { request_bytes: sizes.0, response_bytes: sizes.1 };
    observer.request_answered(&context, &times, sizes, summary);
}

#[tokio::test]
async fn an_answered_request_is_counted_with_its_stages_and_sizes() {
    let telemetry = Telemetry::default();
    let observer = observer(&telemetry);
    answer(&*observer, ApiKey::Fetch, 12, (100, 5_000));
    answer(&*observer, ApiKey::Fetch, 12, (10_000, 0));
    let metrics = scrape(&telemetry).await;
    let fetch = ("request", "Fetch");
    let requests = "kafka_network_requestmetrics_requests_total";
    let labels = [fetch, ("version", "12")];
    assert_eq!(metrics.value(requests, &labels), Some(2.0));
    for (stage, time, bound) in [
        ("requestqueuetimems", 1.0, 1.024),
        ("localtimems", 2.0, 2.048),
        ("remotetimems", 4.0, 4.096),
        ("responsequeuetimems", 8.0, 8.192),
        ("responsesendtimems", 16.0, 16.384),
        ("totaltimems", 31.0, 32.768),
    ] {
        let name = format!("kafka_network_requestmetrics_{stage}");
        let buckets = metrics.buckets(&name, fetch);
        assert!(buckets.is_sorted_by(|one, next| one.0 < next.0 && one.1 <= next.1));
        let first = buckets.iter().find(|(_, count)| *count > 0.0);
        assert_eq!(first, Some(&(bound, 2.0)), "{stage}");
        assert_eq!(buckets.last(), Some(&(f64::INFINITY, 2.0)));
        let sum = metrics.value(&format!("{name}_sum"), &[fetch]);
        assert_eq!(sum, Some(2.0 * time));
        let count = metrics.value(&format!("{name}_count"), &[fetch]);
        assert_eq!(count, Some(2.0));
        assert_eq!(metrics.kinds[&name], "histogram");
    }
    let bytes = metrics.value("kafka_network_requestmetrics_requestbytes_sum", &[fetch]);
    assert_eq!(bytes, Some(10_100.0));
    for (direction, bytes) in [("incoming", 10_108.0), ("outgoing", 5_000.0)] {
        let name = format!("kafka_server_socket_server_metrics_{direction}_byte_total");
        let value = metrics.value(&name, &[("listener", "PLAINTEXT")]);
        assert_eq!(value, Some(bytes));
    }
}

#[tokio::test]
async fn versions_that_do_not_exist_are_counted_together() {
    let telemetry = Telemetry::default();
    let observer = observer(&telemetry);
    for version in [i16::MIN, -1, 999, i16::MAX] {
        answer(&*observer, ApiKey::ApiVersions, version, (10, 10));
    }
    answer(&*observer, ApiKey::ApiVersions, 0, (10, 10));
    for key in ApiKey::ALL {
        answer(&*observer, key, *key.versions().end(), (10, 10));
    }
    let metrics = scrape(&telemetry).await;
    let count = |key: ApiKey, version: &str| {
        let labels = [("request", key.name()), ("version", version)];
        metrics.value("kafka_network_requestmetrics_requests_total", &labels)
    };
    assert_eq!(count(ApiKey::ApiVersions, "unknown"), Some(4.0));
    assert_eq!(count(ApiKey::ApiVersions, "0"), Some(1.0));
    assert_eq!(count(ApiKey::ApiVersions, "1"), None);
    for key in ApiKey::ALL {
        assert_eq!(count(key, &key.versions().end().to_string()), Some(1.0));
    }
}

#[tokio::test]
async fn connections_are_counted_by_listener_and_reason() {
    let telemetry = Telemetry::default();
    let observer = observer(&telemetry);
    let connection = connection();
    for _ in 0..4 {
        observer.connection_opened(&connection);
    }
    observer.connection_closed(&connection, &CloseReason::Idle);
    observer.connection_closed(&connection, &CloseReason::Frame(FrameError::Empty));
    let refusal = Refusal::TooManyFromAddress(peer().ip());
    observer.connection_refused(&listener(), peer(), refusal);
    let error = io::Error::other("no descriptors");
    // A listener that is opened again continues to count.
    let opened_again = telemetry.observer(&listener());
    opened_again.accept_failed(&listener(), &error);
    let metrics = scrape(&telemetry).await;
    let listener = ("listener", "PLAINTEXT");
    for (name, value) in [
        ("kafka_server_socket_server_metrics_connection_count", 2.0),
        ("kafka_server_socket_server_metrics_connection_creation_total", 4.0),
        ("kafka_server_socket_server_metrics_connection_close_total", 2.0),
        ("klamm_network_connections_refused_total", 1.0),
        ("klamm_network_accept_failures_total", 1.0),
    ] {
        assert_eq!(metrics.value(name, &[listener]), Some(value), "{name}");
    }
    for (reason, value) in [("idle", 1.0), ("malformed", 1.0), ("peer_closed", 0.0)] {
        let labels = [listener, ("reason", reason)];
        let count = metrics.value("klamm_network_connections_closed_total", &labels);
        assert_eq!(count, Some(value), "{reason}");
    }
}

fn check_logged(tell: impl FnOnce(&dyn Observer), expected: &str) {
    let observer = observer(&Telemetry::default());
    let log = CapturedLog::start();
    tell(&*observer);
    assert_eq!(log.lines(), [expected]);
}

fn check_close_logged(reason: CloseReason, expected: &str) {
    let (level, cause) = expected.split_once(' ').unwrap();
    let line = format!(
        "{level} message=close connection: {cause} \
         connection=7 listener=PLAINTEXT peer=10.0.0.1:5000"
    );
    let tell = |observer: &dyn Observer| observer.connection_closed(&connection(), &reason);
    check_logged(tell, &line);
}

#[test]
fn ends_of_connections_are_logged_as_loud_as_they_matter() {
    let failed = || io::Error::other("reset");
    check_close_logged(CloseReason::PeerClosed, "DEBUG the client closed the connection");
    check_close_logged(CloseReason::Idle, "DEBUG idle timeout expired");
    check_close_logged(CloseReason::Drained, "DEBUG the server is shutting down");
    check_close_logged(CloseReason::Write(failed()), "DEBUG send response: reset");
    check_close_logged(FrameError::Io(failed()).into(), "DEBUG read frame: reset");
    check_close_logged(FrameError::NegativeSize(-1).into(), "INFO read frame: its size is -1");
    check_close_logged(
        CloseReason::Silent,
        "INFO no request was received since the connection was opened",
    );
    check_close_logged(CloseReason::SlowFrame, "INFO a request is arriving too slowly");
    check_close_logged(
        CloseReason::Handler("no such version".to_owned()),
        "INFO closed by the handler: no such version",
    );
}

#[test]
fn refusals_and_failures_to_accept_are_logged() {
    check_logged(
        |observer| {
            let refusal = Refusal::TooManyFromAddress(peer().ip());
            observer.connection_refused(&listener(), peer(), refusal);
        },
        "INFO message=refuse connection: 10.0.0.1 has reached max.connections.per.ip \
         listener=PLAINTEXT peer=10.0.0.1:5000",
    );
    check_logged(
        |observer| observer.accept_failed(&listener(), &io::Error::other("no descriptors")),
        "WARN message=accept connection: no descriptors listener=PLAINTEXT",
    );
    check_logged(
        |observer| observer.connection_opened(&connection()),
        "DEBUG message=open connection connection=7 listener=PLAINTEXT peer=10.0.0.1:5000",
    );
}

#[tokio::test(start_paused = true)]
async fn fetches_count_by_their_sender_and_once_in_the_total_and_the_queues() {
    let telemetry = Telemetry::default();
    let observer = observer(&telemetry);
    for fetcher in [Some(Fetcher::Consumer), Some(Fetcher::Follower), Some(Fetcher::Follower), None]
    {
        let summary = ReplySummary { fetcher, ..ReplySummary::default() };
        answer_with(&*observer, &connection(), (ApiKey::Fetch, 12), (1, 1), &summary);
    }
    tokio::time::advance(16 * MILLISECOND).await;
    let metrics = scrape(&telemetry).await;
    for (request, count) in [("Fetch", 4.0), ("FetchConsumer", 1.0), ("FetchFollower", 2.0)] {
        let name = "kafka_network_requestmetrics_totaltimems_sum";
        assert_eq!(metrics.value(name, &[("request", request)]), Some(31.0 * count));
    }
    assert_eq!(metrics.value("kafka_network_requestchannel_requestqueuesize", &[]), Some(0.25));
    assert_eq!(metrics.value("kafka_network_requestchannel_responsequeuesize", &[]), Some(2.0));
}

#[tokio::test]
async fn each_error_code_of_a_forwarded_response_is_counted() {
    let codes = [ErrorCode::INVALID_PARTITIONS, ErrorCode::NONE, ErrorCode::INVALID_PARTITIONS];
    let topics = codes.map(|error_code| CreatableTopicResult { error_code, ..Default::default() });
    let (response, mut writer) =
        (CreateTopicsResponse { topics: topics.into(), ..Default::default() }, Writer::new());
    response.encode(&mut writer, 7).unwrap();
    let error_counts = error_counts(ApiKey::CreateTopics, 7, writer.buffer()).unwrap();
    let (telemetry, summary) = (Telemetry::default(), ReplySummary { error_counts, fetcher: None });
    answer_with(&*observer(&telemetry), &connection(), (ApiKey::CreateTopics, 7), (1, 1), &summary);
    let metrics = scrape(&telemetry).await;
    for (error, count) in [("NONE", 1.0), ("INVALID_PARTITIONS", 2.0)] {
        let labels = [("request", "CreateTopics"), ("error", error)];
        assert_eq!(
            metrics.value("kafka_network_requestmetrics_errors_total", &labels),
            Some(count)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn open_connections_count_by_a_limited_number_of_client_libraries() {
    let telemetry = Telemetry::default();
    let observer = observer(&telemetry);
    let open = |id: u64| {
        let software = ClientSoftware { name: "java".into(), version: (id % 110).to_string() };
        let (id, software) = (ConnectionId(id), software.into());
        let connection =
            Arc::new(ConnectionContext { id, software, ..Arc::into_inner(connection()).unwrap() });
        observer.connection_opened(&connection);
        let summary = ReplySummary::default();
        answer_with(&*observer, &connection, (ApiKey::ApiVersions, 3), (1, 1), &summary);
        connection
    };
    (0..=110).for_each(|id| drop(open(id)));
    observer.connection_closed(&open(220), &CloseReason::PeerClosed);
    tokio::time::advance(2000 * MILLISECOND).await;
    let (metrics, listener) = (scrape(&telemetry).await, ("listener", "PLAINTEXT"));
    for (name, version, count) in [("java", "0", 2.0), ("unknown", "unknown", 10.0)] {
        let labels = [listener, ("clientSoftwareName", name), ("clientSoftwareVersion", version)];
        assert_eq!(
            metrics.value("kafka_server_socket_server_metrics_connections", &labels),
            Some(count)
        );
    }
    let rate = |of| format!("kafka_server_socket_server_metrics_connection_{of}_rate");
    assert_eq!(
        ["creation", "close"].map(|of| metrics.value(&rate(of), &[listener])),
        [Some(56.0), Some(0.5)]
    );
}
