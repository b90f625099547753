//! SASL on a listener: logins, their failures, re-authentication, and the limits before a login.

use super::*;
use net::connector::Identity;
use net::server::{HANDSHAKE_TIMEOUT, SaslAcceptor};
use net::transport::Connection;
use security::Secret;
use security::sasl::scram::{ScramCredential, ScramCredentials, ScramMechanism};
use security::sasl::{Credentials, EnabledMechanism, Mechanism, SaslServerConfig};
use std::num::NonZeroU64;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, advance};

const SCRAM: Mechanism = Mechanism::Scram(ScramMechanism::Sha512);
const FAILURE_DELAY: Duration = Duration::from_millis(100);
/// SaslHandshake for PLAIN in version 0, correlation id 7, no client id.
const OLD_HANDSHAKE: &[u8] = b"\0\0\0\x11\0\x11\0\0\0\0\0\x07\xff\xff\0\x05PLAIN";
/// Metadata for no topics in version 2.
const METADATA: &[u8] = b"\0\0\0\x0e\0\x03\0\x02\0\0\0\x08\xff\xff\0\0\0\0";

/// The password of every SCRAM user.
#[derive(Debug)]
struct Password(&'static str);

impl ScramCredentials for Password {
    fn get(&self, mechanism: ScramMechanism, _: &str) -> Option<ScramCredential> {
        let salted = mechanism.salt_password(&Secret::new(self.0), b"salt", 4096.try_into().ok()?);
        Some(mechanism.credential(salted.reveal(), b"salt", 4096))
    }
}

fn server(password: &'static str, lifetime_ms: u64) -> ListenerSecurity {
    let session_lifetime_ms = NonZeroU64::new(lifetime_ms);
    let enabled = |mechanism| EnabledMechanism { mechanism, session_lifetime_ms };
    let config = Arc::new(SaslServerConfig {
        mechanisms: [Mechanism::Plain, SCRAM].map(enabled).into(),
        plain_users: BTreeMap::from([("alice".to_owned(), Secret::new(password))]),
        frame_bytes_max: 512 << 10,
    });
    let scram = Arc::new(Password(password));
    let sasl = Some(SaslAcceptor {
        config,
        scram,
        revocations: None,
        oauth: None,
        kerberos: None,
        failure_delay: FAILURE_DELAY,
    });
    ListenerSecurity { sasl, ..ListenerSecurity::default() }
}

fn alice(mechanism: Mechanism, password: &str) -> ClientSecurity {
    let (user, password) = ("alice".to_owned(), Secret::new(password));
    let credentials = Credentials { mechanism, user, password, is_delegation_token: false };
    ClientSecurity { tls: None, credentials: Some(Identity::Password(credentials)) }
}

/// Sends bytes, and returns the next frame; none if the connection is closed.
async fn exchange(connection: &mut Connection, bytes: &[u8]) -> Option<Vec<u8>> {
    connection.writer.write_all(bytes).await.ok()?;
    let mut frame = vec![0; connection.reader.read_u32().await.ok()? as usize];
    connection.reader.read_exact(&mut frame).await.ok()?;
    Some(frame)
}

/// Logs in as clients before Kafka 1.0 do.
async fn log_in_with_bare_token(listener: &Listener, password: &str) -> Option<Connection> {
    let mut connection = listener.transport.connect(&address()).await.unwrap();
    assert_eq!(exchange(&mut connection, OLD_HANDSHAKE).await.unwrap()[..6], [0, 0, 0, 7, 0, 0]);
    let token = format!("\0alice\0{password}");
    let frame = [&(token.len() as u32).to_be_bytes(), token.as_bytes()].concat();
    assert_eq!(exchange(&mut connection, &frame).await?, b"");
    Some(connection)
}

#[tokio::test(start_paused = true)]
async fn a_login_gives_the_principal_and_a_failure_is_delayed() {
    let mut listener = Listener::start(server("secret", 0)).await;
    for (mechanism, message) in
        [(Mechanism::Plain, "Invalid username or password"), (SCRAM, "invalid credentials")]
    {
        let started = Instant::now();
        listener.check_rejects(alice(mechanism, "wrong"), message, "wrong password of").await;
        assert!(started.elapsed() >= FAILURE_DELAY);
    }
    let disabled = alice(Mechanism::Scram(ScramMechanism::Sha256), "secret");
    listener.check_rejects(disabled, "are [PLAIN, SCRAM-SHA-512]", "sasl.enabled.mechanisms").await;
    listener.check_rejects(ClientSecurity::default(), "closed", "Metadata without").await;
    for mechanism in [Mechanism::Plain, SCRAM] {
        assert_eq!(
            principal(&listener.peer(alice(mechanism, "secret"))).await.unwrap(),
            "User:alice"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn after_a_handshake_of_version_0_tokens_are_bare_frames() {
    let listener = Listener::start(server("secret", 0)).await;
    assert!(log_in_with_bare_token(&listener, "wrong").await.is_none());
    let mut connection = log_in_with_bare_token(&listener, "secret").await.unwrap();
    let response = exchange(&mut connection, METADATA).await.unwrap();
    assert!(String::from_utf8_lossy(&response).contains("User:alice"));
}

#[tokio::test(start_paused = true)]
async fn a_session_is_renewed_on_its_connection_with_current_credentials() {
    let mut listener = Listener::start(server("secret", 10_000)).await;
    let peer = listener.peer(alice(SCRAM, "secret"));
    let first = peer.connection().await.unwrap();
    for _ in 0..5 {
        advance(11 * SECOND).await;
        let (one, other) = tokio::join!(principal(&peer), principal(&peer));
        assert_eq!([one.unwrap(), other.unwrap()], ["User:alice"; 2]);
    }
    assert!(Arc::ptr_eq(&first, &peer.connection().await.unwrap()));
    listener.security.send_replace(server("changed", 10_000));
    advance(9 * SECOND).await;
    let error = principal(&peer).await.unwrap_err().to_string();
    assert!(error.contains("failed during re-authentication"), "{error}");
    assert!(listener.close_reason().await.contains("SASL re-authentication failed"));
}

#[tokio::test(start_paused = true)]
async fn a_client_renews_a_short_session_no_sooner_than_the_server_allows() {
    let listener = Listener::start(server("secret", 500)).await;
    let connection = listener.peer(alice(Mechanism::Plain, "secret")).connection().await.unwrap();
    for _ in 0..5 {
        advance(SECOND / 2).await;
        connection.send(2, &MetadataRequest::default(), SECOND).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn another_request_in_the_middle_of_a_login_closes_without_a_response() {
    let mut listener = Listener::start(server("secret", 0)).await;
    let mut connection = listener.transport.connect(&address()).await.unwrap();
    let mut handshake = OLD_HANDSHAKE.to_vec();
    handshake[7] = 1;
    exchange(&mut connection, &handshake).await.unwrap();
    assert_eq!(exchange(&mut connection, METADATA).await, None);
    assert!(listener.close_reason().await.contains("Metadata without completing"));
}

#[tokio::test(start_paused = true)]
async fn a_request_after_the_end_of_its_session_closes_the_connection() {
    let mut listener = Listener::start(server("secret", 10_000)).await;
    let mut connection = log_in_with_bare_token(&listener, "secret").await.unwrap();
    advance(11 * SECOND).await;
    assert_eq!(exchange(&mut connection, METADATA).await, None);
    assert!(listener.close_reason().await.contains("session has expired"));
}

#[tokio::test(start_paused = true)]
async fn frames_are_limited_to_512_kib_only_before_the_login() {
    let mut listener = Listener::start(server("secret", 0)).await;
    let size = (512_u32 << 10) + 1;
    let mut connection = listener.transport.connect(&address()).await.unwrap();
    assert_eq!(exchange(&mut connection, &size.to_be_bytes()).await, None);
    assert!(listener.close_reason().await.contains("exceed the maximum of 524288"));
    let mut large = [&size.to_be_bytes(), &METADATA[4..]].concat();
    large.resize(4 + size as usize, 0);
    let mut connection = log_in_with_bare_token(&listener, "secret").await.unwrap();
    assert!(exchange(&mut connection, &large).await.is_some());
}

#[tokio::test(start_paused = true)]
async fn the_deadline_ends_only_connections_without_a_login() {
    let mut listener = Listener::start(server("secret", 0)).await;
    let mut logged_in = log_in_with_bare_token(&listener, "secret").await.unwrap();
    let mut stalled = listener.transport.connect(&address()).await.unwrap();
    let started = Instant::now();
    exchange(&mut stalled, OLD_HANDSHAKE).await.unwrap();
    assert!(listener.close_reason().await.contains("SASL login in time"));
    assert_eq!(started.elapsed(), HANDSHAKE_TIMEOUT);
    assert!(exchange(&mut logged_in, METADATA).await.is_some());
}

#[tokio::test(start_paused = true)]
async fn a_flood_of_unfinished_logins_evicts_only_its_own() {
    let mut listener = Listener::start(server("secret", 0)).await;
    let mut slow = listener.transport.connect(&address()).await.unwrap();
    exchange(&mut slow, OLD_HANDSHAKE).await.unwrap();
    let flooder = listener.network.node("flooder", [10, 0, 0, 1].into());
    let mut flood = Vec::new();
    for _ in 0..3000 {
        let mut connection = flooder.connect(&address()).await.unwrap();
        // The start of the largest frame: together they use up the budget for large frames.
        connection
            .writer
            .write_all(&[&(512_u32 << 10).to_be_bytes()[..], &[0; 5000]].concat())
            .await
            .unwrap();
        flood.push(connection);
    }
    assert!(listener.close_reason().await.contains("too many connections"));
    assert_eq!(exchange(&mut slow, b"\0\0\0\x0d\0alice\0secret").await, Some(Vec::new()));
    assert_eq!(principal(&listener.peer(alice(SCRAM, "secret"))).await.unwrap(), "User:alice");
}
