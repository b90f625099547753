//! Session resumption, with a client that offers it.

use super::*;
use rustls::HandshakeKind;
use security::Secret;
use security::tls::StoreFiles;
use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

/// The kind of the second handshake of one client.
async fn second_handshake(version: &str, client_auth: ClientAuth) -> Option<HandshakeKind> {
    let config = TlsConfig::read(|key| match key {
        "ssl.keystore.location" | "ssl.truststore.location" => Some("file"),
        "ssl.enabled.protocols" => Some(version),
        _ => None,
    });
    let files = StoreFiles {
        key_store: Secret::new(&include_bytes!("../../../../../tests/certificates/node.pem")[..]),
        trust_store: Secret::new(&include_bytes!("../../../../../tests/certificates/ca.crt")[..]),
    };
    let config = config.unwrap();
    let stores = Stores::parse(&config, &files).unwrap();
    let server = TlsAcceptor::new(&config, &stores, client_auth).unwrap().0;
    let mut client = ClientConfig::clone(TlsConnector::new(&config, &stores).unwrap().0.config());
    client.resumption = Resumption::default();
    let client = tokio_rustls::TlsConnector::from(Arc::new(client));
    let mut kind = None;
    for _ in 0..2 {
        let (near, far) = duplex(1 << 16);
        let connecting = client.connect("localhost".try_into().unwrap(), near);
        let (mut near, mut far) = tokio::try_join!(connecting, server.accept(far)).unwrap();
        // The client takes its tickets when it reads.
        far.write_u8(0).await.unwrap();
        near.read_u8().await.unwrap();
        kind = near.get_ref().1.handshake_kind();
    }
    kind
}

#[tokio::test]
async fn a_session_is_resumed_only_without_client_certificates() {
    for version in ["TLSv1.2", "TLSv1.3"] {
        for (client_auth, expected) in [
            (ClientAuth::None, HandshakeKind::Resumed),
            (ClientAuth::Requested, HandshakeKind::Full),
            (ClientAuth::Required, HandshakeKind::Full),
        ] {
            assert_eq!(second_handshake(version, client_auth).await, Some(expected), "{version}");
        }
    }
}
