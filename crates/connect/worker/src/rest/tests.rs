//! The server before its herder exists, on a network in memory and in virtual time.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use connect_api::{ConfigMap, Result};
use connect_tasks::{WorkerConfig, WorkerMode};
use net::tls::TlsConnector;
use net::transport::memory::{MemoryFaults, MemoryNetwork, MemoryTransport};
use net::transport::{Address, Connection, Transport};
use rest::RestClient;
use security::java_options::JavaOptions;
use security::tls::TlsConfig;
use tempfile::NamedTempFile;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;
use tokio::time::timeout;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::{Registry, reload};

use super::authentication::{PASSWORD_FILE, load_users};
use super::{Api, Loggers, RestServer, Startup};

struct Fixture {
    server: RestServer,
    transport: MemoryTransport,
    startup: watch::Sender<Startup>,
    _log: reload::Layer<Targets, Registry>,
}

fn config(entries: &[(&str, &str)]) -> WorkerConfig {
    let required =
        ["bootstrap.servers", "key.converter", "value.converter", "offset.storage.file.filename"];
    let properties = required.iter().map(|key| (*key, "unused")).chain(entries.iter().copied());
    WorkerConfig::new(WorkerMode::Standalone, properties.collect(), &[]).unwrap()
}

async fn start(entries: &[(&str, &str)]) -> Result<Fixture> {
    start_at(Ipv4Addr::new(10, 0, 0, 1), entries).await
}

async fn start_at(ip: Ipv4Addr, entries: &[(&str, &str)]) -> Result<Fixture> {
    let faults = MemoryFaults {
        delay_min: Duration::ZERO,
        delay_max: Duration::ZERO,
        resets_per_million_writes: 0,
        window_bytes: 1 << 20,
    };
    let transport = MemoryNetwork::new(0, faults).node("worker", ip.into());
    let startup =
        watch::Sender::new(Startup { cluster_id: Some("id".into()), ..Startup::default() });
    let (log, filter) = reload::Layer::new(Targets::new());
    let api =
        Api { startup: startup.subscribe(), loggers: Arc::new(Loggers::new(Arc::new(filter))) };
    let client = RestClient::new(ConfigMap::default());
    let server = RestServer::start(&transport, &config(entries), &api, client).await?;
    Ok(Fixture { server, transport, startup, _log: log })
}

fn file(text: &str) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    file
}

impl Fixture {
    async fn connect(&self, port: u16) -> Connection {
        self.transport.connect(&Address::new("worker", port)).await.unwrap()
    }

    /// All that the server sends until it closes the connection.
    async fn exchange(&self, port: u16, request: &str) -> String {
        let mut connection = self.connect(port).await;
        connection.writer.write_all(request.as_bytes()).await.unwrap();
        let mut response = String::new();
        connection.reader.read_to_string(&mut response).await.unwrap();
        response
    }

    /// `rest` has the headers, the empty line and the body.
    async fn check(&self, line: &str, rest: &str, expected: &str) -> String {
        let response = self.exchange(8083, &format!("{line} HTTP/1.1\n{rest}")).await;
        assert!(response.contains(expected), "{line}: {response}");
        response
    }
}

#[tokio::test(start_paused = true)]
async fn requests_report_an_unreachable_broker() {
    let fixture = start(&[]).await.unwrap();
    fixture.check("GET /connectors", "\n", "Request timed out").await;
    fixture.startup.send_modify(|startup| startup.problem = Some("No broker".into()));
    let expected = r#"{"error_code":503,"message":"Worker is still starting up. No broker"}"#;
    fixture.check("GET /connectors/", "\n", expected).await;
    fixture.check("GET /health", "\n", r#"{"status":"starting","#).await;
}

#[tokio::test(start_paused = true)]
async fn slow_clients_and_large_bodies_are_cut_off() {
    let fixture = start(&[]).await.unwrap();
    assert_eq!(fixture.exchange(8083, "GET / HT").await, "");
    fixture.check("POST /connectors", "Content-Length: 9\n\n{", " 408 ").await;
    fixture.check("POST /connectors", "Content-Length: 999999999999\n\n", " 413 ").await;
    let chunk = format!("100000\r\n{}\r\n", "x".repeat(1 << 20));
    let chunked = format!("Transfer-Encoding: chunked\n\n{}", chunk.repeat(17));
    fixture.check("POST /connectors", &chunked, " 413 ").await;
}

#[tokio::test(start_paused = true)]
async fn idle_connections_and_unfinished_requests_lock_no_client_out() {
    for sent in ["", "GET / HTTP/1.1\n\n", "POST /connectors HTTP/1.1\nContent-Length: 9\n\n{"] {
        let fixture = start(&[]).await.unwrap();
        let mut idle = Vec::new();
        for _ in 0..1030 {
            let mut connection = fixture.connect(8083).await;
            connection.writer.write_all(sent.as_bytes()).await.unwrap();
            idle.push(connection);
        }
        let served = fixture.check("GET /", "Connection: close\n\n", " 200 ");
        timeout(Duration::from_secs(5), served).await.expect(sent);
    }
}

#[tokio::test(start_paused = true)]
async fn every_path_and_listener_needs_the_password() {
    let users = file("\u{feff}a: b:c\r\n");
    let path = users.path().to_str().unwrap();
    let fixture = start(&[(PASSWORD_FILE, path), ("admin.listeners", "http://:1")]).await.unwrap();
    let valid = "Authorization: basic YTpiOmM=\n\n";
    fixture.check("GET /", valid, " 200 ").await;
    for invalid in ["Basic YTpi", "Basic !", "Bearer YTpiOmM=", ""] {
        fixture.check("GET /", &format!("Authorization: {invalid}\n\n"), " 401 ").await;
    }
    fixture.check("POST /connectors/a/tasks", "\n", " 401 ").await;
    fixture.check("GET /admin/loggers", valid, " 404 ").await;
    for (headers, status) in [("\n", " 401 "), (valid, " 200 ")] {
        let response =
            fixture.exchange(1, &format!("GET /admin/loggers HTTP/1.1\n{headers}")).await;
        assert!(response.contains(status), "{response}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_local_listener_rejects_other_hosts_and_origins() {
    let entries = [
        ("listeners", "http://127.0.0.1:8083"),
        ("rest.advertised.host.name", "advertised"),
        ("access.control.allow.origin", "http://ui"),
    ];
    let fixture = start_at(Ipv4Addr::LOCALHOST, &entries).await.unwrap();
    for (headers, status) in [
        ("Host: other.example:8083", " 403 "),
        ("Host: other.example\nOrigin: http://ui", " 403 "),
        ("Host: localhost:8083\nOrigin: http://localhost:8000", " 403 "),
        ("Host: localhost:8083\nOrigin: null", " 403 "),
        ("Host: localhost:8083\nOrigin: http://localhost:8083", " 200 "),
        ("Host: 127.0.0.1:8083\nOrigin: http://ui", " 200 "),
        ("Host: advertised:8083", " 200 "),
        ("Accept: */*", " 200 "),
    ] {
        fixture.check("GET /", &format!("{headers}\n\n"), status).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_allowed_hosts_turn_the_check_on_or_off() {
    for (ip, allowed, status) in [
        ([10, 0, 0, 1], "", " 200 "),
        ([10, 0, 0, 1], "worker.example", " 403 "),
        ([127, 0, 0, 1], "worker.example, Proxy.example", " 200 "),
        ([127, 0, 0, 1], "*", " 200 "),
    ] {
        let ip = Ipv4Addr::from(ip);
        let url = format!("http://{ip}:8083");
        let entries = [("listeners", url.as_str()), ("klamm.rest.allowed.hosts", allowed)];
        let fixture = start_at(ip, &entries).await.unwrap();
        fixture.check("GET /", "Host: proxy.example\n\n", status).await;
    }
}

#[tokio::test]
async fn servers_and_clients_use_renewed_stores_and_keep_the_last_usable_ones() {
    let install = |file: &NamedTempFile, name: &str| {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/certificates");
        std::fs::copy(format!("{folder}/{name}"), file).unwrap();
    };
    let [server_key, server_trust, client_key, client_trust] =
        ["node.pem", "ca.crt", "alice.pem", "ca.crt"].map(|name| {
            let store = file("");
            install(&store, name);
            store
        });
    let entries = [
        ("listeners", "https://:8083"),
        ("ssl.client.auth", "required"),
        ("ssl.keystore.location", server_key.path().to_str().unwrap()),
        ("ssl.truststore.location", server_trust.path().to_str().unwrap()),
    ];
    let fixture = start(&entries).await.unwrap();
    let config = TlsConfig::read(|key| match key {
        "ssl.keystore.location" => client_key.path().to_str(),
        "ssl.truststore.location" => client_trust.path().to_str(),
        _ => None,
    });
    let client = TlsConnector::reloading(&config.unwrap(), |path| std::fs::read(path)).unwrap();
    for (store, name, is_served) in [
        (&server_key, "foreign.pem", false),
        (&client_trust, "other-ca.crt", true),
        (&server_key, "expired.pem", true),
        (&server_key, "generate", true),
        (&server_trust, "other-ca.crt", false),
        (&client_key, "foreign.pem", true),
    ] {
        install(store, name);
        let mut response = String::new();
        if let Ok(mut secured) = client.connect(fixture.connect(8083).await, "localhost").await {
            let _ = secured.writer.write_all(b"GET / HTTP/1.0\n\n").await;
            let _ = secured.writer.flush().await;
            let _ = secured.reader.read_to_string(&mut response).await;
        }
        assert_eq!(response.contains(" 200 "), is_served, "{name}: {response}");
    }
}

#[tokio::test]
async fn settings_that_cannot_be_applied_prevent_the_start() {
    let empty = file("# nobody\n");
    for (key, value, cause) in [
        ("rest.extension.classes", "com.example.Guard", "com.example.Guard is not supported"),
        (PASSWORD_FILE, empty.path().to_str().unwrap(), "USER=PASSWORD"),
        ("listeners", "https://:1", "ssl.keystore.location"),
        ("listeners", "tcp://:1", "Expected http://"),
        ("listeners", "", "at least one URL"),
        ("response.http.headers.config", "drop Server: x", "Expected rules"),
    ] {
        let message = start(&[(key, value)]).await.err().unwrap().message;
        assert!(message.contains(cause), "{message}");
    }
    let config = config(&[("rest.extension.classes", "BasicAuthSecurityRestExtension")]);
    let jaas = file("KafkaConnect { com.example.Ldap required file=users; };");
    let option = format!("-Djava.security.auth.login.config={}", jaas.path().display());
    for (options, cause) in [("", "KAFKA_OPTS"), (&option, "exactly one login module")] {
        let message = load_users(&config, &JavaOptions::parse(options)).err().unwrap().message;
        assert!(message.contains(cause), "{message}");
    }
}

#[tokio::test]
async fn a_listener_on_all_interfaces_advertises_the_machine_and_causes_a_warning() {
    let server = start(&[]).await.unwrap().server;
    assert_eq!(server.url, "http://10.0.0.1:8083/");
    assert!(server.warnings[0].contains("without HTTPS and authentication"));
    let advertised = [
        ("rest.advertised.host.name", "::2"),
        ("rest.advertised.port", "443"),
        ("rest.advertised.listener", "HTTPS"),
    ];
    assert_eq!(start(&advertised).await.unwrap().server.url, "https://[::2]:443/");
}

#[tokio::test(start_paused = true)]
async fn configured_headers_are_added() {
    let rules = r#"add A: 1, "set B: 2, 3", setDate Expires: 9223372036854775807"#;
    let origin = ("access.control.allow.origin", "http://ui");
    let fixture = start(&[("response.http.headers.config", rules), origin]).await.unwrap();
    fixture.check("GET /", "\n", "A: 1\r\nB: 2, 3\r\nExpires: Fri, 31 Dec 9999").await;
    fixture.check("GET /", "Origin: http://ui\n\n", "Allow-Origin: http://ui\r").await;
    assert!(!fixture.check("GET /", "Origin: http://ui.x\n\n", " 200 ").await.contains("Allow"));
    let preflight = "Origin: http://ui\nAccess-Control-Request-Method: POST\n\n";
    fixture.check("OPTIONS /connectors", preflight, "Allow-Methods: GET,POST,HEAD").await;
}

#[tokio::test(start_paused = true)]
async fn a_namespace_of_kafka_selects_the_equivalent_modules() {
    let fixture = start(&[]).await.unwrap();
    let body = "Content-Type: application/json\nContent-Length: 17\n\n{\"level\":\"DEBUG\"}";
    let expected = r#"["klamm_client","org.apache.kafka.clients"]"#;
    fixture.check("PUT /admin/loggers/org.apache.kafka.clients", body, expected).await;
    fixture.check("GET /admin/loggers/klamm_client", "\n", r#"{"level":"DEBUG","#).await;
}
