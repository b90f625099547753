//! The endpoint with correct, wrong, slow and too many clients.

use super::*;
use net::timers::Timers;
use net::transport::Connection;
use net::transport::memory::{MemoryFaults, MemoryNetwork, MemoryTransport};
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;

const SECOND: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Server {
    is_ready: AtomicBool,
}

impl Monitored for Server {
    fn metrics(&self) -> BoxFuture<'_, String> {
        Box::pin(async { "requests_total 0\n".repeat(100) })
    }

    fn unready_reason(&self) -> Option<String> {
        (!self.is_ready.load(Ordering::Relaxed)).then(|| "starting".to_owned())
    }

    fn respond<'a>(&'a self, path: &'a str, _: &'a str) -> BoxFuture<'a, Response> {
        Box::pin(async move {
            if path != "/slow" {
                return Response::plain(StatusCode::NOT_FOUND);
            }
            // The clock is paused, so this takes no real time.
            _ = tokio::time::timeout(5 * SECOND, std::future::pending::<()>()).await;
            Response::plain(StatusCode::OK)
        })
    }
}

struct Node {
    transport: MemoryTransport,
    server: Arc<Server>,
    endpoint: MetricsEndpoint,
    timers: Timers,
}

async fn start() -> Node {
    start_with(MemoryFaults::default()).await
}

async fn start_with(faults: MemoryFaults) -> Node {
    let transport = MemoryNetwork::new(1, faults).node("node", [10, 0, 0, 1].into());
    let server = Arc::new(Server::default());
    let address = Address::new("node", 9404);
    let (shared, timers) = (Arc::clone(&server), Timers::start());
    let endpoint = MetricsEndpoint::start(&transport, &address, shared);
    Node { endpoint: endpoint.await.unwrap(), transport, server, timers }
}

impl Node {
    async fn connect(&self) -> Connection {
        let address = self.endpoint.local_address().into();
        self.transport.connect(&address).await.unwrap()
    }

    /// The whole answer to these bytes.
    async fn ask(&self, bytes: &[u8]) -> String {
        let mut connection = self.connect().await;
        connection.writer.write_all(bytes).await.unwrap();
        answer(&mut connection).await
    }

    async fn check_status(&self, bytes: &[u8], status: &str) {
        let answer = self.ask(bytes).await;
        let expected = format!("HTTP/1.1 {status}\r\n");
        assert!(answer.starts_with(&expected), "{answer}");
    }
}

async fn answer(connection: &mut Connection) -> String {
    let mut answer = String::new();
    connection.reader.read_to_string(&mut answer).await.unwrap();
    answer
}

#[tokio::test(start_paused = true)]
async fn the_metrics_are_served_with_their_length_and_media_type() {
    let node = start().await;
    let answer = node.ask(b"GET /metrics HTTP/1.1\r\nHost: node\r\n\r\n").await;
    let body = node.server.metrics().await;
    let length = body.len();
    assert_eq!(
        answer,
        format!(
            "HTTP/1.1 200 OK\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n\
             Content-Length: {length}\r\nConnection: close\r\n\r\n{body}"
        )
    );
    let head = node.ask(b"HEAD /metrics HTTP/1.1\r\n\r\n").await;
    assert_eq!(head, answer.strip_suffix(&body).unwrap());
}

#[tokio::test(start_paused = true)]
async fn a_server_is_healthy_at_once_and_ready_while_it_says_so() {
    let node = start().await;
    let ready = b"GET /ready HTTP/1.1\r\n\r\n";
    node.check_status(b"GET /health HTTP/1.1\r\n\r\n", "200 OK").await;
    node.check_status(ready, "503 Service Unavailable").await;
    node.server.is_ready.store(true, Ordering::Relaxed);
    node.check_status(ready, "200 OK").await;
    node.check_status(b"GET /ready?a=b?c HTTP/1.1\n\nmore", "200 OK").await;
    node.server.is_ready.store(false, Ordering::Relaxed);
    node.check_status(ready, "503 Service Unavailable").await;
}

#[tokio::test(start_paused = true)]
async fn whoever_asks_otherwise_is_told_what_is_wrong() {
    let node = start().await;
    node.check_status(b"GET / HTTP/1.1\r\n\r\n", "404 Not Found").await;
    node.check_status(b"GET /metrics/ HTTP/1.1\r\n\r\n", "404 Not Found").await;
    for malformed in [
        &b"\x16\x03\x01\x02"[..],
        b"GET /metrics\r\n\r\n",
        b"GET  / HTTP/1.1\r\n\r\n",
        b"GET / HTTP/2.0\r\n\r\n",
        b"GET http://a/ HTTP/1.1\r\n\r\n",
        b"GET /\xff HTTP/1.1\r\n\r\n",
    ] {
        node.check_status(malformed, "400 Bad Request").await;
    }
    let answer = node.ask(b"DELETE /metrics HTTP/1.1\r\n\r\n").await;
    assert!(answer.starts_with("HTTP/1.1 405 "), "{answer}");
    assert!(answer.contains("\r\nAllow: GET, HEAD\r\n"), "{answer}");
    let too_large = "431 Request Header Fields Too Large";
    let endless = [&b"GET /metrics HTTP/1.1\r\nA: "[..], &[b'a'; 60_000]].concat();
    node.check_status(&endless, too_large).await;
    // It works on.
    node.check_status(b"GET /health HTTP/1.1\r\n\r\n", "200 OK").await;
}

#[tokio::test(start_paused = true)]
async fn a_client_that_stops_sending_gets_a_response_only_to_a_complete_request() {
    let node = start().await;
    for (request, status) in [("GET /slow HTTP/1.0\n\n", Some("200")), ("GET / HTTP/1.1\n", None)] {
        let mut connection = node.connect().await;
        connection.writer.write_all(request.as_bytes()).await.unwrap();
        connection.writer.shutdown().await.unwrap();
        assert_eq!(answer(&mut connection).await.split(' ').nth(1), status);
    }
}

#[tokio::test(start_paused = true)]
async fn silent_and_dripping_clients_are_cut() {
    let node = start().await;
    let begin = Instant::now();
    let mut silent = node.connect().await;
    assert!(answer(&mut silent).await.starts_with("HTTP/1.1 408 "));
    assert_eq!(begin.elapsed(), READ_TIME);

    let begin = Instant::now();
    let Connection { mut reader, mut writer, .. } = node.connect().await;
    let timers = node.timers.clone();
    let dripping = net::spawn(async move {
        while writer.write_all(b"A").await.is_ok() {
            timers.sleep(SECOND).await;
        }
    });
    let mut answer = String::new();
    reader.read_to_string(&mut answer).await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 408 "), "{answer}");
    assert_eq!(begin.elapsed(), READ_TIME);
    dripping.await.unwrap();
    assert!(begin.elapsed() <= READ_TIME + LINGER_TIME + 2 * SECOND);
}

#[tokio::test(start_paused = true)]
async fn a_client_that_does_not_take_its_answer_is_cut() {
    let node = start_with(MemoryFaults { window_bytes: 16, ..MemoryFaults::default() }).await;
    let mut connection = node.connect().await;
    let begin = Instant::now();
    connection.writer.write_all(b"GET /metrics HTTP/1.1\r\n\r\n").await.unwrap();
    let closed = async {
        while connection.writer.write_all(b"A").await.is_ok() {
            node.timers.sleep(SECOND).await;
        }
    };
    tokio::time::timeout(60 * SECOND, closed).await.unwrap();
    let elapsed = begin.elapsed();
    assert!((WRITE_TIME..WRITE_TIME + 2 * SECOND).contains(&elapsed), "{elapsed:?}");
}

#[tokio::test(start_paused = true)]
async fn idle_connections_make_room_and_a_request_in_progress_does_not() {
    let node = start().await;
    let mut busy = node.connect().await;
    busy.writer.write_all(b"GET /slow HTTP/1.1\r\n\r\n").await.unwrap();
    let mut silent = Vec::new();
    for _ in 0..2 * CONNECTION_COUNT_MAX {
        silent.push(node.connect().await);
    }
    let health = node.check_status(b"GET /health HTTP/1.1\r\n\r\n", "200 OK");
    tokio::time::timeout(SECOND, health).await.unwrap();
    assert!(answer(&mut busy).await.starts_with("HTTP/1.1 200 "));
}

#[tokio::test(start_paused = true)]
async fn a_burst_beyond_the_limit_is_served_completely() {
    let node = start().await;
    let mut burst = Vec::new();
    for _ in 0..2 * CONNECTION_COUNT_MAX {
        let mut connection = node.connect().await;
        connection.writer.write_all(b"GET /slow HTTP/1.1\r\n\r\n").await.unwrap();
        burst.push(connection);
    }
    for mut connection in burst {
        assert!(answer(&mut connection).await.starts_with("HTTP/1.1 200 "));
    }
}

#[tokio::test(start_paused = true)]
async fn a_burst_with_delayed_requests_is_served_completely() {
    let node = start().await;
    let mut burst = Vec::new();
    for _ in 0..=CONNECTION_COUNT_MAX {
        burst.push(node.connect().await);
    }
    node.timers.sleep(Duration::from_millis(300)).await;
    for mut connection in burst {
        connection.writer.write_all(b"GET /health HTTP/1.1\r\n\r\n").await.unwrap();
        assert!(answer(&mut connection).await.starts_with("HTTP/1.1 200 "));
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_scrape_is_not_replaced() {
    let node = start_with(MemoryFaults { window_bytes: 16, ..MemoryFaults::default() }).await;
    let mut scrape = node.connect().await;
    scrape.writer.write_all(b"GET /metrics HTTP/1.1\r\n\r\n").await.unwrap();
    let mut silent = Vec::new();
    for _ in 0..2 * CONNECTION_COUNT_MAX {
        silent.push(node.connect().await);
    }
    node.timers.sleep(5 * SECOND).await;
    assert!(answer(&mut scrape).await.ends_with(&node.server.metrics().await));
}

#[tokio::test(start_paused = true)]
async fn a_probe_does_not_wait_for_stalled_scrapes() {
    let node = start_with(MemoryFaults { window_bytes: 64, ..MemoryFaults::default() }).await;
    let mut stalled = Vec::new();
    for _ in 0..2 * REQUEST_COUNT_MAX {
        let mut connection = node.connect().await;
        connection.writer.write_all(b"GET /metrics HTTP/1.1\r\n\r\n").await.unwrap();
        stalled.push(connection);
    }
    let health = node.check_status(b"GET /health HTTP/1.1\r\n\r\n", "200 OK");
    tokio::time::timeout(SECOND, health).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_dropped_endpoint_is_closed_with_its_connections() {
    let Node { transport, endpoint, timers, .. } = start().await;
    let address = endpoint.local_address().into();
    let mut open = transport.connect(&address).await.unwrap();
    // Accepted, not only waiting.
    open.writer.write_all(b"GET ").await.unwrap();
    timers.sleep(Duration::from_millis(1)).await;
    drop(endpoint);
    let begin = Instant::now();
    let mut rest = Vec::new();
    // End or reset, whichever the transport makes of it.
    let _ = open.reader.read_to_end(&mut rest).await;
    assert!(rest.is_empty());
    assert_eq!(begin.elapsed(), Duration::ZERO);
    assert!(transport.connect(&address).await.is_err());
}

#[tokio::test(start_paused = true)]
async fn the_port_of_a_closed_endpoint_is_free_immediately() {
    let Node { transport, endpoint, .. } = start().await;
    let address = endpoint.local_address().into();
    endpoint.close().await;
    assert!(transport.listen(&address).await.is_ok());
}
