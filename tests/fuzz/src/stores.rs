//! A key store and a trust store of any format, and a peer's certificate. No input panics.

use security::Secret;
use security::tls::{Purpose, StoreFiles, Stores, Timestamp, TlsConfig, TrustStore};

const NOW: Timestamp = Timestamp(1_800_000_000);

pub fn run(bytes: &[u8]) {
    let files = StoreFiles { key_store: Secret::new(bytes), trust_store: Secret::new(bytes) };
    // Without a store password, no digest keeps a changed JKS file from the parser.
    for location in ["ssl.keystore.location", "ssl.truststore.location"] {
        let lookup = |key| match key {
            "ssl.key.password" => Some("key-secret"),
            key => (key == location).then_some("store"),
        };
        let config = TlsConfig::read(lookup).expect("the settings are valid");
        let _ = Stores::parse(&config, &files).map(|it| it.problems(&[Purpose::Server], NOW));
    }
    let trust = TrustStore::new(Vec::new());
    assert!(trust.verify(&bytes.into(), &[bytes.into()], Purpose::Client, None, NOW).is_err());
}
