//! TLS handshakes in both versions, their failures as both sides report them, and large transfers.

use super::*;
use crate::files::MemoryFile;
use net::tls::{TlsAcceptor, TlsConnector};
use protocol::generated::FetchRequest;
use protocol::generated::metadata_request::MetadataRequestTopic;
use security::Secret;
use security::tls::{ClientAuth, PrincipalMapping, StoreFault, StoreFiles, Stores, TlsConfig};

const VERSIONS: [&str; 2] = ["TLSv1.2", "TLSv1.3"];

/// One side of a connection, with files from `tests/certificates`.
struct Side {
    config: TlsConfig,
    stores: Stores,
}

fn file(name: &str) -> Secret<Vec<u8>> {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/certificates");
    Secret::new(std::fs::read(format!("{folder}/{name}")).unwrap())
}

impl Side {
    fn new(identity: &str, trusted: &str, settings: &[(&str, &str)]) -> Self {
        let stores = [("ssl.keystore.location", identity), ("ssl.truststore.location", trusted)];
        let lookup = |key| stores.iter().chain(settings).find(|it| it.0 == key).map(|it| it.1);
        let config = TlsConfig::read(lookup).unwrap();
        let key_store = if identity.is_empty() { Secret::default() } else { file(identity) };
        let files = StoreFiles { key_store, trust_store: file(trusted) };
        Self { stores: Stores::parse(&config, &files).unwrap(), config }
    }

    fn of(identity: &str, version: &str) -> Self {
        Self::new(identity, "ca.crt", &[("ssl.enabled.protocols", version)])
    }

    /// Presents the certificate of another identity without having its key.
    fn impersonating(mut self, victim: &str) -> Self {
        self.stores.keys[0].certificate.der =
            Self::of(victim, "").stores.keys.remove(0).certificate.der;
        self
    }

    fn server(&self, client_auth: ClientAuth) -> ListenerSecurity {
        let tls = Some(TlsAcceptor::new(&self.config, &self.stores, client_auth).unwrap());
        ListenerSecurity { tls, ..ListenerSecurity::default() }
    }

    fn client(&self) -> ClientSecurity {
        let tls = Some(TlsConnector::new(&self.config, &self.stores).unwrap());
        ClientSecurity { tls, credentials: None }
    }
}

async fn mutual_tls() -> Listener {
    Listener::start(Side::of("node.pem", "").server(ClientAuth::Required)).await
}

#[tokio::test(start_paused = true)]
async fn every_kind_of_certificate_authenticates_both_sides_in_both_versions() {
    for (identity, trusted, subject) in [
        ("node.pem", "ca.crt", "CN=node,O=Klamm"),
        ("stores/node-pkcs1.pem", "ca.crt", "CN=node,O=Klamm"),
        ("node-renewed.pem", "ca.crt", "CN=node,O=Klamm"),
        ("v1.pem", "ca.crt", "CN=localhost,O=Klamm"),
        ("pinned.pem", "pinned.pem", "CN=localhost"),
    ] {
        for version in VERSIONS {
            let side = Side::new(identity, trusted, &[("ssl.enabled.protocols", version)]);
            let listener = Listener::start(side.server(ClientAuth::Required)).await;
            let seen = principal(&listener.peer(side.client())).await;
            assert_eq!(seen.unwrap(), format!("User:{subject}"), "{identity} {version}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_rejected_client_certificate_is_explained_on_both_sides() {
    let mut listener = mutual_tls().await;
    for version in VERSIONS {
        for (identity, at_client, at_server) in [
            ("", "requires a client certificate", "sent no certificate"),
            ("expired.pem", "as expired", "\"CN=expired\" expired on 2021-01-01"),
            ("foreign.pem", "does not trust the CA", "\"CN=foreign\" is issued by \"CN=Test CA\""),
            ("server-only.pem", "key usage", "does not allow clientAuth"),
        ] {
            listener
                .check_rejects(Side::of(identity, version).client(), at_client, at_server)
                .await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_rejected_server_certificate_is_explained_on_both_sides() {
    for version in VERSIONS {
        for (identity, at_client, at_server) in [
            ("expired.pem", "expired on 2021-01-01", "as expired"),
            ("foreign.pem", "does not lead to a CA", "does not trust the CA"),
            ("alice.pem", "does not allow serverAuth", "key usage"),
        ] {
            let mut listener =
                Listener::start(Side::of(identity, "").server(ClientAuth::None)).await;
            listener.check_rejects(Side::of("", version).client(), at_client, at_server).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_host_name_check_can_be_turned_off_but_not_the_chain_check() {
    let unchecked = Side::new("", "ca.crt", &[("ssl.endpoint.identification.algorithm", "")]);
    let server = Side::of("node-without-ip.pem", "").server(ClientAuth::None);
    let mut listener = Listener::start(server).await;
    let by_ip = |client| listener.peer_at(Address::new("127.0.0.1", 1), client);
    let error = principal(&by_ip(Side::of("", "").client())).await.unwrap_err().to_string();
    assert!(error.contains("not valid for 127.0.0.1; its subject alternative names are [DNS:"));
    let peer = by_ip(unchecked.client());
    assert_eq!(principal(&peer).await.unwrap(), "User:ANONYMOUS");
    assert!(listener.close_reason().await.contains("subject alternative name"));
    listener.security.send_replace(Side::of("foreign.pem", "").server(ClientAuth::None));
    listener.check_rejects(unchecked.client(), "does not lead to a CA", "does not trust").await;
}

#[tokio::test(start_paused = true)]
async fn a_certificate_is_useless_without_its_key() {
    for version in VERSIONS {
        for (own, victim) in [("node.pem", "v1.pem"), ("foreign.pem", "node-renewed.pem")] {
            let impostor = Side::of(own, version).impersonating(victim);
            mutual_tls()
                .await
                .check_rejects(impostor.client(), "DecryptError", "BadSignature")
                .await;
            let mut listener = Listener::start(impostor.server(ClientAuth::None)).await;
            listener.check_rejects(Side::of("", "").client(), "BadSignature", "DecryptError").await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_requested_certificate_may_be_missing_but_not_bad_or_unmapped() {
    let principal_mapping =
        PrincipalMapping::parse("RULE:^CN=(.*?),OU=Users,.*$/$1/U").unwrap().into();
    let server = Side::of("node.pem", "").server(ClientAuth::Requested);
    let mut listener = Listener::start(ListenerSecurity { principal_mapping, ..server }).await;
    listener.check_rejects(Side::of("foreign.pem", "").client(), "does not trust", "issued").await;
    listener.check_rejects(Side::of("node.pem", "").client(), "connection", "no rule").await;
    for (identity, expected) in [("", "User:ANONYMOUS"), ("stores/alice-sec1.pem", "User:ALICE")] {
        assert_eq!(
            principal(&listener.peer(Side::of(identity, "").client())).await.unwrap(),
            expected
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_wrong_protocol_is_explained_on_both_sides() {
    let plaintext = ClientSecurity::default();
    mutual_tls().await.check_rejects(plaintext, "the peer uses TLS", "does not use TLS").await;
    let mut listener = Listener::start(ListenerSecurity::default()).await;
    listener.check_rejects(Side::of("", "").client(), "may not use TLS", "the peer uses TLS").await;
    let mut listener =
        Listener::start(Side::of("node.pem", "TLSv1.3").server(ClientAuth::None)).await;
    listener
        .check_rejects(Side::of("", "TLSv1.2").client(), "no TLS version", "no TLS version")
        .await;
}

#[tokio::test(start_paused = true)]
async fn a_new_trust_store_keeps_connections_and_ends_resumption() {
    let mut listener = mutual_tls().await;
    let alice = Side::of("alice.pem", "").client();
    let open = listener.peer(alice.clone());
    principal(&open).await.unwrap();
    listener
        .security
        .send_replace(Side::new("node.pem", "other-ca.crt", &[]).server(ClientAuth::Required));
    listener.check_rejects(alice, "does not trust the CA", "CN=alice").await;
    principal(&open).await.unwrap();
}

#[test]
fn a_server_key_that_fits_no_cipher_suite_is_rejected() {
    let suites = [("ssl.cipher.suites", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384")];
    for (identity, fits) in [("node.pem", false), ("node-renewed.pem", true)] {
        let Side { config, stores } = Side::new(identity, "ca.crt", &suites);
        assert_eq!(TlsAcceptor::new(&config, &stores, ClientAuth::None).is_ok(), fits);
    }
}

#[test]
fn a_key_that_is_weak_or_of_another_certificate_is_rejected() {
    let fault = |side: Side| TlsConnector::new(&side.config, &side.stores).unwrap_err().fault;
    assert_eq!(fault(Side::of("weak.pem", "")), StoreFault::UnsupportedKey("CN=weak".to_owned()));
    let mut mixed = Side::of("alice.pem", "");
    mixed.stores.keys[0].certificate =
        Side::of("expired.pem", "").stores.keys.remove(0).certificate;
    assert_eq!(fault(mixed), StoreFault::KeyMismatch("CN=expired".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn large_requests_and_file_slices_arrive_whole() {
    let content: Vec<u8> = (0..3_000_000_u32).map(|index| (index % 251) as u8).collect();
    let source = Arc::new(MemoryFile(content.clone()));
    let slice = FileSlice { source, position: 1, size: content.len() - 1 };
    let side = Side::of("node.pem", "");
    let listener = Listener::start_with(side.server(ClientAuth::None), Some(slice)).await;
    let peer = listener.peer(side.client());
    let topic =
        MetadataRequestTopic { name: Some("t".repeat(30_000).into()), ..Default::default() };
    let large = MetadataRequest { topics: Some(vec![topic; 100]), ..Default::default() };
    for _ in 0..2 {
        peer.ask(SECOND, |_| large.clone()).await.unwrap();
        let response = peer.ask(SECOND, |_| FetchRequest::default()).await.unwrap();
        let response = response.decode().unwrap();
        let records = response.responses[0].partitions[0].records.as_ref();
        assert!(matches!(records, Some(Records::Inline(bytes)) if bytes[..] == content[1..]));
    }
}

#[tokio::test(start_paused = true)]
async fn a_handshake_waits_for_its_own_runtime_until_it_times_out() {
    let stalled = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let security = Side::of("node.pem", "").server(ClientAuth::None);
    let mut listener = Listener::start_on(security, None, stalled.handle().clone()).await;
    principal(&listener.peer(Side::of("", "").client())).await.unwrap_err();
    let (reason, task_count) = (listener.close_reason().await, stalled.metrics().num_alive_tasks());
    stalled.shutdown_background();
    assert!(reason.ends_with("its TLS handshake or SASL login in time"), "{reason}");
    assert_eq!(task_count, 1);
}
