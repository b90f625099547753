//! TLS and SASL against the listener of `net`.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::sync::Arc;

use net::BoxFuture;
use net::frame_budget::FrameBudget;
use net::request_context::{ListenerName, RequestContext};
use net::server::{
    Allowance, AnyRate, ConnectionLimits, Handled, ListenerSecurity, Observer, Reply, Request,
    SaslAcceptor, Server, ServerConfig, ServerParts, Service, TimeoutConfig,
};
use net::timers::Timers;
use net::tls::TlsAcceptor;
use net::transport::{Address, Transport};
use protocol::generated::RequestBody;
use protocol::wire::{Reader, Writer};
use security::Secret;
use security::sasl::scram::{ScramCredential, ScramCredentials, ScramMechanism};
use security::sasl::{EnabledMechanism, Mechanism, SaslServerConfig};
use security::tls::{ClientAuth, StoreFiles, Stores, TlsConfig};
use tokio::sync::watch;
use tokio::time::advance;

use super::SECOND;
use crate::mock_node::{MockCluster, Reaction};
use crate::{ClusterBuilder, ErrorKind, Properties, SaslMechanism};

/// It has the characters that JAAS must escape.
const PASSWORD: &str = "a \"b\"; \\n\n${c}";

/// Serves the default responses of the mock.
struct Node(MockCluster);

#[derive(Debug)]
struct Nothing;

#[derive(Debug)]
struct Alice;

fn file(name: &str) -> String {
    format!("{}/../../tests/certificates/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn tls(key_store: &str, client_auth: ClientAuth) -> Option<TlsAcceptor> {
    let locations = [("ssl.keystore.location", "key"), ("ssl.truststore.location", "trust")];
    let properties = Properties::from_iter(locations);
    let config = TlsConfig::read(|name| properties.get(name)).unwrap();
    let read = |name| Secret::new(std::fs::read(file(name)).unwrap());
    let files = StoreFiles { key_store: read(key_store), trust_store: read("ca.crt") };
    Some(TlsAcceptor::new(&config, &Stores::parse(&config, &files).unwrap(), client_auth).unwrap())
}

/// PLAIN and SCRAM-SHA-512 for alice, with sessions of one second.
fn sasl() -> Option<SaslAcceptor> {
    let session_lifetime_ms = NonZeroU64::new(1_000);
    let mechanisms = [Mechanism::Plain, Mechanism::Scram(ScramMechanism::Sha512)];
    let config = SaslServerConfig {
        mechanisms: mechanisms
            .map(|mechanism| EnabledMechanism { mechanism, session_lifetime_ms })
            .into(),
        plain_users: BTreeMap::from([("alice".to_owned(), Secret::new(PASSWORD))]),
        frame_bytes_max: 1 << 19,
    };
    Some(SaslAcceptor {
        config: Arc::new(config),
        scram: Arc::new(Alice),
        revocations: None,
        oauth: None,
        kerberos: None,
        failure_delay: SECOND,
    })
}

/// Starts a listener at `localhost` and `alias`, and returns a builder for a client of `host`.
async fn listener(
    tls: Option<TlsAcceptor>,
    sasl: Option<SaslAcceptor>,
    host: &str,
) -> (Server, ClusterBuilder) {
    let mock = MockCluster::new();
    mock.add_node(1, |_| Reaction::HangUp).await;
    mock.network.node("alias", [127, 0, 0, 1].into());
    let transport = mock.network.node("localhost", [127, 0, 0, 1].into());
    let acceptor = transport.listen(&Address::new("127.0.0.1", 9093)).await.unwrap();
    let limits =
        ConnectionLimits::new(Allowance::UNLIMITED, usize::MAX, BTreeMap::new(), Arc::new(AnyRate));
    let long = 60 * SECOND;
    let parts = ServerParts {
        config: ServerConfig {
            listener: ListenerName::new("SECURE"),
            request_bytes_max: 1 << 20,
            in_flight_count_max: 8,
            timeouts: TimeoutConfig {
                first_byte: long,
                frame_window: long,
                frame_bytes_min: 1,
                idle: long,
            },
        },
        security: watch::channel(ListenerSecurity { tls, sasl, ..Default::default() }).1,
        service: Arc::new(Node(mock.clone())),
        observer: Arc::new(Nothing),
        budget: FrameBudget::new(1 << 20),
        limits: limits.for_clients(Allowance::UNLIMITED),
        connection_ids: Arc::default(),
        timers: Timers::start(),
        tls_runtime: tokio::runtime::Handle::current(),
        bulk_runtime: tokio::runtime::Handle::current(),
    };
    (Server::start(acceptor, parts), mock.builder(&format!("{host}:9093")))
}

async fn assert_fails(client: ClusterBuilder, kind: ErrorKind, cause: &str) {
    let error = client.connect().await.unwrap_err();
    assert_eq!((error.kind(), error.is_fatal()), (kind, kind != ErrorKind::Network), "{error}");
    assert!(error.message().contains(cause), "{error}");
}

#[tokio::test(start_paused = true)]
async fn mutual_tls_works_with_every_store_format() {
    for (trust, key, password) in [
        ("ca.crt", "alice.pem", None),
        ("stores/ca.jks", "stores/node.jks", Some("störe-secret")),
        ("stores/ca.p12", "stores/node.p12", Some("store-secret")),
    ] {
        let (_server, client) =
            listener(tls("node.pem", ClientAuth::Required), None, "localhost").await;
        let client =
            client.tls_trust_store(file(trust), password).tls_key_store(file(key), password);
        let connected = client.property("ssl.key.password", "key-secret").connect().await;
        assert_eq!(connected.unwrap().metadata().nodes().len(), 1, "{key}");
    }
}

#[tokio::test(start_paused = true)]
async fn versions_cipher_suites_and_the_host_name_check_are_configurable() {
    let (_server, client) = listener(tls("node.pem", ClientAuth::None), None, "alias").await;
    let properties = Properties::from_iter([
        ("ssl.endpoint.identification.algorithm", ""),
        ("ssl.enabled.protocols", "TLSv1.2,TLSv1.1"),
        ("ssl.protocol", "TLSv1.2"),
        ("ssl.cipher.suites", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"),
        ("ssl.truststore.type", "PEM"),
        ("ssl.trustmanager.algorithm", "IbmPKIX"),
    ]);
    client.properties(&properties).tls_trust_store(file("ca.crt"), None).connect().await.unwrap();
    assert_eq!(properties.unread(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_tls_failure_is_fatal_and_names_its_cause() {
    for (key_store, client_auth, host, cause) in [
        ("expired.pem", ClientAuth::None, "localhost", "expired"),
        ("foreign.pem", ClientAuth::None, "localhost", "trust"),
        ("node.pem", ClientAuth::None, "alias", "alias"),
        ("node.pem", ClientAuth::Required, "localhost", "requires a client certificate"),
    ] {
        let (_server, client) = listener(tls(key_store, client_auth), None, host).await;
        assert_fails(client.tls_trust_store(file("ca.crt"), None), ErrorKind::Tls, cause).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_wrong_security_protocol_is_pointed_out() {
    let (_server, client) = listener(tls("node.pem", ClientAuth::None), None, "localhost").await;
    assert_fails(client, ErrorKind::Tls, "the peer uses TLS").await;
    let (_server, client) = listener(None, sasl(), "localhost").await;
    assert_fails(client, ErrorKind::Network, "may require SASL").await;
}

#[tokio::test(start_paused = true)]
async fn a_login_is_renewed_on_the_same_connection() {
    for mechanism in [SaslMechanism::Plain, SaslMechanism::ScramSha512] {
        let (_server, client) =
            listener(tls("node.pem", ClientAuth::None), sasl(), "localhost").await;
        let client = client.sasl(mechanism, "alice", PASSWORD);
        let cluster = client.tls_trust_store(file("ca.crt"), None).connect().await.unwrap();
        advance(2 * SECOND).await;
        cluster.refresh(&[]).await.unwrap();
        assert_eq!(cluster.connection_metrics().connections_created, 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_login_is_fatal_and_names_its_cause() {
    for (mechanism, cause) in [
        (SaslMechanism::Plain, "Invalid username or password"),
        (SaslMechanism::ScramSha256, "enabled mechanisms are [PLAIN, SCRAM-SHA-512]"),
    ] {
        let (_server, client) = listener(None, sasl(), "localhost").await;
        assert_fails(client.sasl(mechanism, "alice", "wrong"), ErrorKind::Authentication, cause)
            .await;
    }
}

impl Service for Node {
    fn call(self: Arc<Self>, request: Request) -> BoxFuture<'static, Handled> {
        let RequestContext { api_key, api_version, .. } = request.context;
        let body = RequestBody::decode(api_key, api_version, &mut Reader::new(request.body()));
        let mut writer = Writer::new();
        self.0.default_response(&body.unwrap()).unwrap().encode(&mut writer, api_version).unwrap();
        let reply = Reply::of_body(&request.context, writer.buffer()).unwrap();
        Box::pin(async { Handled::Done(reply.into()) })
    }
}

impl ScramCredentials for Alice {
    fn get(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let salted =
            mechanism.salt_password(&Secret::new(PASSWORD), b"salt", 4096.try_into().ok()?);
        (user == "alice").then(|| mechanism.credential(salted.reveal(), b"salt", 4096))
    }
}

impl Observer for Nothing {}
