//! A broker that validates OAuth tokens, with the key sets and tokens of `tests/oauth`.

use super::cluster::{CONTROLLER, Machines, SECOND};
use super::secured::{alter_through, secured_client};
use super::*;
use context::testing::log::CapturedLog;
use controller::testing::pass;
use net::connector::ClientSecurity;
use net::peer::{Peer, PeerConnection, PeerError};
use net::transport::{Acceptor, Transport};
use protocol::generated::SaslHandshakeRequest;
use security::Secret;
use security::jaas::OAUTH_MODULE;
use security::java_options::ALLOWED_URLS;
use security::sasl::oauth::VALIDATOR_HANDLERS;
use security::sasl::{Credentials, Mechanism};
use std::sync::atomic::{AtomicUsize, Ordering};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;

const JWKS_FILE: &str = "file:/jwks.json";
const JWKS_URL: &str = "http://provider/keys";
/// The expiry of the tokens.
const EXPIRY_MS: i64 = 4_733_510_400_000;

struct Cluster {
    machines: Machines,
    _controller: Node,
}

/// Serves a key set, or the status 503 while there is none.
#[derive(Default)]
struct Provider {
    keys: watch::Sender<Option<&'static str>>,
    request_count: AtomicUsize,
}

fn fixture(name: &str) -> String {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/oauth");
    std::fs::read_to_string(format!("{folder}/{name}")).unwrap()
}

fn validator_keys(listener: &str, url: &str) -> String {
    format!(
        "sasl.enabled.mechanisms=OAUTHBEARER\n\
         listener.name.{listener}.oauthbearer.sasl.server.callback.handler.class={}\n\
         sasl.oauthbearer.jwks.endpoint.url={url}\nsasl.oauthbearer.expected.audience=kafka\n\
         sasl.oauthbearer.expected.issuer=https://issuer.example",
        VALIDATOR_HANDLERS[0]
    )
}

impl Cluster {
    async fn new() -> Self {
        let mut machines = Machines::new(1).await;
        let options = format!("-D{ALLOWED_URLS}={JWKS_FILE},{JWKS_URL}");
        machines.variables.push(("KAFKA_OPTS".to_owned(), options));
        Self { _controller: machines.start(CONTROLLER, "").await.unwrap(), machines }
    }

    async fn start_broker(&self, url: &str, wall_ms: i64) -> Result<Node, StartError> {
        let keys = format!(
            "listeners=OAUTH://{{address}}:1,PLAINTEXT://{{address}}:2\n\
             listener.security.protocol.map=OAUTH:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,\
             CONTROLLER:PLAINTEXT\n{}",
            validator_keys("oauth", url)
        );
        self.machines.start_at(1, &keys, wall_ms).await
    }

    async fn write_keys(&self, content: &str) {
        let (disk, path) = (self.machines.disk(1).as_ref(), Path::new("/jwks.json"));
        storage::disk::replace_whole(disk, path, content.as_bytes()).await.unwrap();
    }

    async fn start_provider(&self) -> Arc<Provider> {
        let transport = self.machines.network.node("provider", [10, 0, 0, 50].into());
        let acceptor = transport.listen(&Address::new("provider", 80)).await.unwrap();
        let provider = Arc::new(Provider::default());
        net::spawn(Arc::clone(&provider).serve(acceptor));
        provider
    }

    async fn log_in(&self, token: &str) -> Result<Arc<PeerConnection>, PeerError> {
        self.client(token).connection().await
    }

    fn client(&self, token: &str) -> Peer {
        let credentials = Some(net::connector::Identity::Password(Credentials {
            mechanism: Mechanism::OAuthBearer,
            user: String::new(),
            password: Secret::new(fixture(&format!("{token}.jwt"))),
            is_delegation_token: false,
        }));
        secured_client(&self.machines, ClientSecurity { tls: None, credentials })
    }

    /// Whether the tokens of the old and of the new key log in.
    async fn admitted(&self) -> [bool; 2] {
        [self.log_in("alice").await.is_ok(), self.log_in("rotated").await.is_ok()]
    }
}

impl Provider {
    async fn serve(self: Arc<Self>, acceptor: Box<dyn Acceptor>) {
        while let Ok(mut connection) = acceptor.accept().await {
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                request.push(connection.reader.read_u8().await.unwrap());
            }
            self.request_count.fetch_add(1, Ordering::Relaxed);
            let keys = self.keys.borrow().map(fixture);
            let status = if keys.is_some() { 200 } else { 503 };
            let response = format!("HTTP/1.1 {status}\r\n\r\n{}", keys.unwrap_or_default());
            connection.writer.write_all(response.as_bytes()).await.unwrap();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn invalid_tokens_are_rejected_alike_and_no_token_is_logged() {
    let (log, cluster) = (CapturedLog::start(), Cluster::new().await);
    let error = cluster.start_broker(JWKS_FILE, NOON_MS).await.unwrap_err().to_string();
    assert!(error.contains("read file:/jwks.json: the file does not exist"), "{error}");
    cluster.write_keys(&fixture("jwks.json")).await;
    let _broker = cluster.start_broker(JWKS_FILE, NOON_MS).await.unwrap();
    for token in ["expired", "wrong-audience", "forged", "unsigned", "hmac-of-public-key"] {
        let Err(PeerError::Authentication { error, message, .. }) = cluster.log_in(token).await
        else {
            panic!("{token} is not rejected");
        };
        assert_eq!((error.0, message.as_str()), (58, r#"{"status":"invalid_token"}"#));
    }
    pass(SECOND).await;
    let lines = log.lines().concat();
    assert!(lines.contains("invalid OAUTHBEARER token: it has expired"), "{lines}");
    assert!(!lines.contains("eyJ"), "{lines}");

    for (keys, admitted) in [("{", [true, false]), (&fixture("jwks-rotated.json"), [false, true])] {
        cluster.write_keys(keys).await;
        pass(21 * SECOND).await;
        assert_eq!(cluster.admitted().await, admitted);
    }
}

#[tokio::test(start_paused = true)]
async fn keys_from_a_url_survive_an_outage_and_unknown_keys_cause_few_requests() {
    let cluster = Cluster::new().await;
    let provider = cluster.start_provider().await;
    let broker = cluster.start_broker(JWKS_URL, NOON_MS).await.unwrap();
    assert!(cluster.log_in("alice").await.is_err());
    assert!(broker.warnings().concat().contains("it has no OAuth signing keys"));
    provider.keys.send_replace(Some("jwks.json"));
    pass(60 * SECOND).await;
    assert_eq!(broker.warnings(), [""; 0]);

    provider.request_count.store(0, Ordering::Relaxed);
    for _ in 0..20 {
        assert_eq!(cluster.admitted().await, [true, false]);
    }
    assert_eq!(provider.request_count.load(Ordering::Relaxed), 1);

    for (keys, admitted) in [(None, [true, false]), (Some("jwks-rotated.json"), [false, true])] {
        provider.keys.send_replace(keys);
        pass(30 * SECOND).await;
        assert_eq!(cluster.admitted().await, admitted);
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_of_the_rules_during_an_outage_keeps_the_keys() {
    let cluster = Cluster::new().await;
    let provider = cluster.start_provider().await;
    provider.keys.send_replace(Some("jwks.json"));
    let _broker = cluster.start_broker(JWKS_URL, NOON_MS).await.unwrap();
    provider.keys.send_replace(None);
    let key = "listener.name.oauth.sasl.oauthbearer.expected.audience";
    for (audiences, is_admitted) in [("kafka,more", true), ("more", false)] {
        assert_eq!(alter_through(&cluster.client("alice"), key, audiences).await, None);
        pass(SECOND).await;
        assert_eq!(cluster.log_in("alice").await.is_ok(), is_admitted);
    }
}

#[tokio::test(start_paused = true)]
async fn a_second_reauthentication_within_a_second_gets_illegal_sasl_state() {
    let cluster = Cluster::new().await;
    cluster.write_keys(&fixture("jwks.json")).await;
    let _broker = cluster.start_broker(JWKS_FILE, EXPIRY_MS - 10_000).await.unwrap();
    let connection = cluster.log_in("alice").await.unwrap();
    pass(9 * SECOND).await;
    // The session is near its end, so the connection re-authenticates before it sends this.
    let request = SaslHandshakeRequest { mechanism: "OAUTHBEARER".into() };
    let response = connection.send(1, &request, SECOND).await.unwrap();
    assert_eq!(response.decode().unwrap().error_code, ErrorCode::ILLEGAL_SASL_STATE);
}

#[tokio::test(start_paused = true)]
async fn a_broker_logs_in_to_the_controller_with_its_own_token() {
    let mut machines = Machines::new(1).await;
    let options = format!("-D{ALLOWED_URLS}={JWKS_FILE},file:/alice.jwt");
    machines.variables.push(("KAFKA_OPTS".to_owned(), options));
    let keys = format!(
        "{}\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n\
         sasl.mechanism.controller.protocol=OAUTHBEARER\n\
         sasl.oauthbearer.token.endpoint.url=file:/alice.jwt\n\
         listener.name.controller.oauthbearer.sasl.jaas.config={OAUTH_MODULE} required;",
        validator_keys("controller", JWKS_FILE)
    );
    for (id, name) in [(CONTROLLER, "jwks.json"), (CONTROLLER, "alice.jwt"), (1, "alice.jwt")] {
        let (disk, path) = (machines.disk(id).as_ref(), Path::new("/").join(name));
        storage::disk::replace_whole(disk, &path, fixture(name).as_bytes()).await.unwrap();
    }
    let _controller = machines.start(CONTROLLER, &keys).await.unwrap();
    let broker = machines.start(1, &keys).await.unwrap();
    assert!(broker.context.metadata.current().image.cluster().broker(1).is_some());
}
