//! Stores, certificates and the verifier, on files that OpenSSL and keytool wrote, and on the cases
//! whose verdicts `tests/compat/tls` records from Java.

use base64::prelude::{BASE64_STANDARD, Engine};
use rustls_pki_types::{CertificateDer, ServerName};
use x509_parser::asn1_rs::FromDer;
use x509_parser::x509::X509Name;

use super::*;
use crate::Secret;

/// 2027-01-15.
const NOW: Timestamp = Timestamp(1_800_000_000);
const JKS_PASSWORD: &str = "störe-secret";
const P12_PASSWORD: &str = "store-secret";
const KEY_PASSWORD: &str = "key-secret";

macro_rules! file {
    ($($part:expr),*) => {
        &include_bytes!(concat!("../../../../../tests/certificates/", $($part),*))[..]
    };
}

/// The chains of version 1 and of version 3 that an issuer has signed.
macro_rules! issued_by {
    ($issuer:literal) => {
        [file!("chains/v1-of-", $issuer, ".crt"), file!("chains/v3-of-", $issuer, ".crt")]
    };
}

fn config(settings: &[(&str, &str)]) -> TlsConfig {
    TlsConfig::read(|key| settings.iter().find(|it| it.0 == key).map(|it| it.1)).unwrap()
}

fn keys(file: &[u8], password: &str, key_password: &str) -> Result<Vec<KeyEntry>, StoreFault> {
    let config = config(&[
        ("ssl.keystore.location", "/store"),
        ("ssl.keystore.password", password),
        ("ssl.key.password", key_password),
    ]);
    let files = StoreFiles { key_store: Secret::new(file), ..StoreFiles::default() };
    Stores::parse(&config, &files).map(|stores| stores.keys).map_err(|error| error.fault)
}

fn trust(file: &[u8], password: &str) -> Result<TrustStore, StoreFault> {
    let config =
        config(&[("ssl.truststore.location", "/a"), ("ssl.truststore.password", password)]);
    let files = StoreFiles { trust_store: Secret::new(file), ..StoreFiles::default() };
    Stores::parse(&config, &files).map(|stores| stores.trust).map_err(|error| error.fault)
}

fn stores(identity: &[u8]) -> Stores {
    Stores { keys: keys(identity, "", "").unwrap(), trust: trust(file!("ca.crt"), "").unwrap() }
}

fn chain(pem: &[u8]) -> Vec<CertificateDer<'static>> {
    trust(pem, "").unwrap().certificates().iter().map(|it| it.der.clone()).collect()
}

/// Verifies a server's chain for a host; an empty host is not checked.
fn verify_with(trusted: &[u8], pem: &[u8], host: &str) -> Result<(), Rejection> {
    let (chain, host) = (chain(pem), ServerName::try_from(host).ok());
    let trust = trust(trusted, "").unwrap();
    let verified = trust.verify(&chain[0], &chain[1..], Purpose::Server, host.as_ref(), NOW);
    verified.map_err(|error| error.rejection)
}

fn verify(pem: &[u8], host: &str) -> Result<(), Rejection> {
    verify_with(file!("ca.crt"), pem, host)
}

/// Compares the result of each row's case with the recorded verdict; no result is a rejection.
fn check_verdicts(table: &[u8], result_of: impl Fn(&[&str]) -> Option<String>) {
    let rows: Vec<&str> = str::from_utf8(table).unwrap().lines().skip(1).collect();
    let mut differences = Vec::new();
    for row in &rows {
        let cells: Vec<&str> = row.split('\t').collect();
        let (case, verdicts) = cells.split_at(cells.len() - 2);
        let expected = if verdicts[1] == "same" { verdicts[0] } else { verdicts[1] };
        let found = result_of(case).unwrap_or_else(|| "rejected".to_owned());
        if found != expected {
            differences.push(format!("{case:?}: {found} instead of {expected}"));
        }
    }
    assert!(!rows.is_empty() && differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn chains_get_the_verdicts_of_java() {
    let lines = str::from_utf8(file!("verdicts/certificates.txt")).unwrap().lines();
    let all: Vec<Vec<u8>> = lines.map(|line| BASE64_STANDARD.decode(line).unwrap()).collect();
    let select = |indexes: &str| -> Vec<CertificateDer<'static>> {
        indexes.split(' ').map(|it| all[it.parse::<usize>().unwrap()].clone().into()).collect()
    };
    check_verdicts(file!("verdicts/chains.tsv"), |case| {
        let (trusted, sent) = (select(case[2]), select(case[3]));
        let trust =
            TrustStore::new(trusted.iter().filter_map(|it| Certificate::parse(it)).collect());
        let (purpose, host) = match case[1] {
            "client" => (Purpose::Client, None),
            "server" => (Purpose::Server, None),
            host => (Purpose::Server, Some(ServerName::try_from(host).unwrap())),
        };
        trust.verify(&sent[0], &sent[1..], purpose, host.as_ref(), NOW).ok()?;
        Some(format!("User:{}", Certificate::parse(&sent[0])?.subject))
    });
}

#[test]
fn rsa_pss_is_rejected_only_with_a_salt_longer_than_the_digest() {
    let verdict = |pem: &[u8]| verify_with(file!("chains/rsa-root.crt"), pem, "localhost");
    assert_eq!(verdict(file!("chains/pss.crt")), Ok(()));
    let rejection = verdict(file!("chains/pss-long-salt.crt")).unwrap_err().to_string();
    assert!(rejection.contains("RSA-PSS whose salt is longer"), "{rejection}");
}

#[test]
fn mapping_rules_give_the_principals_of_kafka() {
    check_verdicts(file!("verdicts/rules.tsv"), |case| match PrincipalMapping::parse(case[0]) {
        Ok(mapping) => mapping.principal(case[1]).map(|principal| principal.to_string()),
        Err(_) => Some("invalid".to_owned()),
    });
}

#[test]
fn stores_get_the_verdicts_of_kafka() {
    macro_rules! by_name {
        ($($name:literal),*) => { [$(($name, file!("stores/", $name))),*] };
    }
    let files = by_name![
        "node.jks",
        "node.p12",
        "node-legacy.p12",
        "node-pkcs12.jks",
        "node-ber.p12",
        "node-key-password.p12",
        "node-plain-certificates.p12",
        "ca.jks",
        "ca.p12",
        "ca-ber.p12"
    ];
    check_verdicts(file!("verdicts/stores.tsv"), |case| {
        let file = files.iter().find(|it| it.0 == case[0]).unwrap().1;
        let mut certificates: Vec<Certificate> = Vec::new();
        if case[1] == "keystore" {
            for key in keys(file, case[2], case[3]).ok()? {
                certificates.push(key.certificate);
                certificates.extend(key.issuers);
            }
        } else {
            certificates.extend_from_slice(trust(file, case[2]).ok()?.certificates());
            certificates.sort_by(|left, right| left.subject.cmp(&right.subject));
        }
        Some(certificates.into_iter().map(|it| it.subject).collect::<Vec<_>>().join("; "))
    });
}

#[test]
fn default_roots_count_only_without_a_trust_store() {
    fn of_machine() -> &'static [Certificate] {
        roots_or_built_in(&chain(file!("ca.crt"))).leak()
    }
    let node = chain(file!("node.pem")).remove(0);
    let accepts = |trust: TrustStore| trust.verify(&node, &[], Purpose::Server, None, NOW).is_ok();
    assert!(!accepts(TrustStore::public()));
    assert!(accepts(TrustStore::public().with_default_roots(of_machine)));
    assert!(!accepts(trust(file!("other-ca.crt"), "").unwrap().with_default_roots(of_machine)));
}

#[test]
fn the_built_in_roots_replace_only_a_machine_store_without_certificates() {
    assert_eq!(roots_or_built_in(&chain(file!("ca.crt"))).len(), 1);
    let built_in = roots_or_built_in(&[CertificateDer::from(vec![0])]);
    assert_eq!(built_in.len(), webpki_root_certs::TLS_SERVER_ROOT_CERTS.len());
}

#[test]
fn key_stores_are_read_in_every_format() {
    for (index, (file, password, key_password)) in [
        (file!("node.pem"), "", ""),
        (file!("stores/node.jks"), JKS_PASSWORD, KEY_PASSWORD),
        (file!("stores/node.p12"), P12_PASSWORD, ""),
        (file!("stores/node-legacy.p12"), P12_PASSWORD, P12_PASSWORD),
        (file!("stores/node-pkcs12.jks"), P12_PASSWORD, ""),
        (file!("stores/node-pkcs1.pem"), "", ""),
        (file!("stores/node-aes.pem"), "", KEY_PASSWORD),
        (file!("stores/node-des3.pem"), "", KEY_PASSWORD),
        (file!("stores/node-pbe.pem"), "", KEY_PASSWORD),
    ]
    .into_iter()
    .enumerate()
    {
        let keys = keys(file, password, key_password).unwrap_or_else(|it| panic!("{index}: {it}"));
        assert_eq!(keys.len(), 1, "{index}");
        assert_eq!(keys[0].certificate.subject, "CN=node,O=Klamm", "{index}");
        let has_chain = (1..=4).contains(&index);
        assert_eq!(keys[0].issuers.len(), usize::from(has_chain), "{index}");
    }
}

#[test]
fn trust_stores_are_read_in_every_format() {
    for (file, password, count) in [
        (file!("ca.crt"), "", 1),
        (file!("stores/ca.der"), "", 1),
        (file!("stores/ca.jks"), JKS_PASSWORD, 1),
        (file!("stores/ca.jks"), "", 1),
        (file!("stores/ca.p12"), P12_PASSWORD, 1),
        (file!("stores/ca-openssl.p12"), "", 1),
        (file!("stores/node.jks"), JKS_PASSWORD, 2),
        (file!("stores/node-pkcs12.jks"), P12_PASSWORD, 2),
    ] {
        let trust = trust(file, password).unwrap();
        assert_eq!(trust.certificates().len(), count);
        assert!(trust.certificates().iter().any(|it| it.subject == "CN=Test CA"));
    }
    // The CA is only in the chain of the key.
    let trust = trust(file!("stores/node.p12"), P12_PASSWORD).unwrap();
    assert!(matches!(trust.certificates(), [only] if only.subject == "CN=node,O=Klamm"));
}

#[test]
fn inline_pem_needs_no_line_breaks() {
    let pem = str::from_utf8(file!("alice.pem")).unwrap();
    let (key, chain) = pem.split_at(pem.find("-----BEGIN CERTIFICATE").unwrap());
    for separator in ["", " ", "\\n", "\r\n"] {
        let [key, chain] = [key, chain].map(|text| text.replace('\n', separator));
        let config =
            config(&[("ssl.keystore.key", &key), ("ssl.keystore.certificate.chain", &chain)]);
        let stores = Stores::parse(&config, &StoreFiles::default()).unwrap();
        assert_eq!(stores.keys[0].certificate.subject, "CN=alice,OU=Users,O=Klamm");
        assert!(format!("{stores:?} {config:?}").contains("key: [hidden]"));
    }
}

#[test]
fn an_unusable_store_has_an_error_that_names_the_cause() {
    let fault = |file, password, key_password| keys(file, password, key_password).unwrap_err();
    let jks = file!("stores/node.jks");
    assert_eq!(fault(jks, "wrong", KEY_PASSWORD), StoreFault::WrongPassword);
    assert_eq!(fault(jks, JKS_PASSWORD, ""), StoreFault::WrongKeyPassword);
    assert_eq!(fault(file!("stores/node.p12"), "wrong", ""), StoreFault::WrongPassword);
    let with_key_password = file!("stores/node-key-password.p12");
    assert_eq!(fault(with_key_password, P12_PASSWORD, ""), StoreFault::WrongKeyPassword);
    let without_encryption = file!("stores/node-plain-certificates.p12");
    assert_eq!(fault(without_encryption, "wrong", P12_PASSWORD), StoreFault::WrongPassword);
    let nested = keys(&[der::SEQUENCE, 0x80].repeat(100_000), "", "").unwrap_err();
    assert!(matches!(nested, StoreFault::Malformed(_)), "{nested}");
    assert_eq!(fault(file!("stores/node-aes.pem"), "", "wrong"), StoreFault::WrongKeyPassword);
    assert_eq!(fault(file!("stores/node-pbe.pem"), "", ""), StoreFault::WrongKeyPassword);
    assert_eq!(fault(file!("stores/ca.jks"), JKS_PASSWORD, ""), StoreFault::NoKey);
    assert_eq!(fault(file!("ca.crt"), "", ""), StoreFault::NoKey);
    assert_eq!(fault(b"", "", ""), StoreFault::UnknownFormat);
    let legacy = fault(file!("stores/node-proc-type.pem"), "", KEY_PASSWORD);
    assert!(legacy.to_string().contains("openssl pkcs8"), "{legacy}");
    for length in 4..jks.len() {
        assert!(keys(&jks[..length], JKS_PASSWORD, KEY_PASSWORD).is_err());
    }
}

#[test]
fn a_distinguished_name_is_printed_as_java_prints_it() {
    let certificate = Certificate::parse(&chain(file!("chains/odd-name.crt"))[0]).unwrap();
    assert_eq!(format!("{}\n", certificate.subject).as_bytes(), file!("chains/odd-name.txt"));
}

#[test]
fn half_a_character_is_not_dropped_from_a_name() {
    let encoded = b"\x30\x0e\x31\x0c\x30\x0a\x06\x03\x55\x04\x03\x1e\x03\0ab";
    let (_, name) = X509Name::from_der(encoded).unwrap();
    assert_eq!(distinguished_name::format(&name), "CN=#1e03006162");
}

#[test]
fn certificates_that_java_accepts_are_accepted() {
    assert_eq!(verify(file!("node.pem"), "localhost"), Ok(()));
    assert_eq!(verify(file!("node.pem"), "127.0.0.1"), Ok(()));
    assert_eq!(verify(file!("v1.pem"), "LocalHost"), Ok(()));
    assert_eq!(verify(file!("chains/wildcard.crt"), "a.example.com"), Ok(()));
    assert_eq!(verify(file!("chains/wide-wildcard.crt"), "example.com"), Ok(()));
    assert_eq!(verify(file!("chains/permitted.crt"), "a.example.com"), Ok(()));
    for chain in issued_by!("sub-ca") {
        assert_eq!(verify(chain, "localhost"), Ok(()));
    }
    for chain in issued_by!("v1-root") {
        assert_eq!(verify_with(file!("chains/v1-root.crt"), chain, "localhost"), Ok(()));
    }
    let any_purpose = file!("chains/any-purpose.crt");
    assert_eq!(verify_with(file!("chains/any-root.crt"), any_purpose, "localhost"), Ok(()));
    for pinned in [file!("pinned.pem"), file!("chains/pinned-leaf.crt")] {
        assert_eq!(verify_with(pinned, pinned, "localhost"), Ok(()));
        assert!(matches!(verify(pinned, ""), Err(Rejection::UnknownIssuer(_))));
    }
}

#[test]
fn an_issuer_that_may_not_issue_is_rejected() {
    for (issuer, chains) in [
        ("same name, another key", issued_by!("other-ca")),
        ("no CA", issued_by!("no-ca")),
        ("version 1 intermediate", issued_by!("v1-ca")),
        ("path length", issued_by!("too-deep")),
        ("key usage", issued_by!("no-signing")),
        ("extended key usage", issued_by!("client-ca")),
        ("expired", issued_by!("expired-ca")),
        ("unknown critical extension", issued_by!("critical-ca")),
        ("name constraints", issued_by!("constrained")),
    ] {
        for chain in chains {
            assert!(verify(chain, "localhost").is_err(), "{issuer}");
        }
    }
    for chain in issued_by!("pinned-leaf") {
        let rejected = verify_with(file!("chains/pinned-leaf.crt"), chain, "");
        assert_eq!(rejected, Err(Rejection::UnknownIssuer("CN=localhost".to_owned())));
    }
}

#[test]
fn a_changed_certificate_or_an_overlong_chain_is_rejected() {
    let trust = trust(file!("ca.crt"), "").unwrap();
    let verify = |der: &[u8], rest: &[CertificateDer<'_>]| {
        trust.verify(&der.into(), rest, Purpose::Server, None, NOW).map_err(|it| it.rejection)
    };
    for pem in [file!("v1.pem"), file!("node.pem")] {
        let der = chain(pem).remove(0);
        let mut renamed = der.to_vec();
        let position = renamed.windows(5).position(|it| it == b"Klamm").unwrap();
        renamed[position] = b'C';
        assert!(matches!(verify(&renamed, &[]), Err(Rejection::UnknownIssuer(_))));
        assert_eq!(verify(&[&der[..], &[0]].concat(), &[]), Err(Rejection::Malformed));
        assert_eq!(verify(&der, &vec![der.clone(); 9]), Err(Rejection::Malformed));
    }
}

#[test]
fn dates_and_purposes_are_checked_for_every_kind_of_certificate() {
    let trusted = [file!("ca.crt"), file!("pinned.pem"), file!("alice.pem")].concat();
    let trust = trust(&trusted, "").unwrap();
    let verify = |pem, purpose, now| {
        trust.verify(&chain(pem)[0], &[], purpose, None, now).map_err(|error| error.rejection)
    };
    for pem in [file!("node.pem"), file!("v1.pem"), file!("pinned.pem")] {
        assert_eq!(verify(pem, Purpose::Client, NOW), Ok(()));
        let early = verify(pem, Purpose::Client, Timestamp(0)).unwrap_err();
        assert_eq!(early.to_string(), "is not valid before 2020-01-01 00:00 UTC");
        let late = verify(pem, Purpose::Client, Timestamp(i64::MAX)).unwrap_err();
        assert_eq!(late.to_string(), "expired on 2120-01-01 00:00 UTC");
    }
    for (pem, purpose) in [
        (file!("alice.pem"), Purpose::Server),
        (file!("server-only.pem"), Purpose::Client),
        (file!("chains/encipher-only.crt"), Purpose::Server),
        (file!("ca.crt"), Purpose::Client),
    ] {
        assert_eq!(verify(pem, purpose, NOW), Err(Rejection::WrongPurpose(purpose)));
    }
    let critical = verify(file!("chains/critical.crt"), Purpose::Server, NOW);
    assert_eq!(critical, Err(Rejection::CriticalExtension));
}

#[test]
fn a_certificate_for_another_host_is_rejected() {
    for (pem, host) in [
        (file!("node.pem"), "node"),
        (file!("node.pem"), "127.0.0.2"),
        (file!("v1.pem"), "localhost.example.com"),
        (file!("v1.pem"), "127.0.0.1"),
        (file!("chains/other-san.crt"), "localhost"),
        (file!("chains/ip-in-cn.crt"), "127.0.0.1"),
        (file!("chains/wildcard.crt"), "example.com"),
        (file!("chains/wildcard.crt"), "a.b.example.com"),
    ] {
        assert!(matches!(verify(pem, host), Err(Rejection::WrongHost { .. })), "{host}");
        assert_eq!(verify(pem, ""), Ok(()), "{host}");
    }
    let pinned = file!("pinned.pem");
    assert!(matches!(verify_with(pinned, pinned, "other"), Err(Rejection::WrongHost { .. })));
}

#[test]
fn a_renewal_keeps_the_identity_and_the_trust_of_other_nodes() {
    let current = stores(file!("node.pem"));
    let peer_purposes = &[Purpose::Server, Purpose::Client];
    let strict =
        RenewalRules { allows_dn_changes: false, allows_san_changes: false, peer_purposes };
    let lenient = RenewalRules { allows_dn_changes: true, allows_san_changes: true, ..strict };
    let check = |pem, rules| {
        let checked = stores(pem).check_renewal(&current, rules, NOW);
        checked.err().map(|error| error.to_string()).unwrap_or_default()
    };
    assert_eq!(check(file!("node-renewed.pem"), strict), "");
    assert!(check(file!("node-without-ip.pem"), strict).contains("lacks IP:127.0.0.1"));
    assert!(check(file!("v1.pem"), strict).contains("DistinguishedName does not match"));
    assert_eq!(check(file!("v1.pem"), lenient), "");
    assert!(check(file!("expired.pem"), lenient).contains("expired on 2021"));
    assert!(check(file!("foreign.pem"), lenient).contains("other nodes"));
    assert!(check(file!("server-only.pem"), strict).contains("clientAuth"));
}

#[test]
fn a_move_to_another_ca_needs_a_step_in_which_both_are_trusted() {
    let peer_purposes = &[Purpose::Server];
    let rules = RenewalRules { allows_dn_changes: true, allows_san_changes: true, peer_purposes };
    let (old, new) = (file!("ca.crt"), file!("other-ca.crt"));
    let with = |identity, trusted: &[&[u8]]| Stores {
        trust: trust(&trusted.concat(), "").unwrap(),
        ..stores(identity)
    };
    let steps = [
        with(file!("node.pem"), &[old]),
        with(file!("node.pem"), &[old, new]),
        with(file!("foreign.pem"), &[old, new]),
        with(file!("foreign.pem"), &[new]),
    ];
    for (from, current) in steps.iter().enumerate() {
        for (to, next) in steps.iter().enumerate().skip(from + 1) {
            assert_eq!(next.check_renewal(current, rules, NOW).is_ok(), to == from + 1);
        }
    }
}

#[test]
fn expiry_is_reported_14_days_ahead() {
    let stores = stores(file!("expired.pem"));
    let not_after = stores.keys[0].certificate.not_after;
    let problems = |days: i64| stores.problems(&[], Timestamp(not_after.0 + days * 86_400));
    let subject = || "CN=expired".to_owned();
    assert_eq!(problems(-15), []);
    assert_eq!(problems(-14), [OwnCertificateError::ExpiresSoon { subject: subject(), not_after }]);
    assert_eq!(problems(1), [OwnCertificateError::Expired { subject: subject(), not_after }]);
    assert_eq!(stores.own_certificates().len(), 2);
}

#[test]
fn versions_and_cipher_suites_are_narrowed_to_the_supported_ones() {
    let suites = "TLS_RSA_WITH_AES_128_CBC_SHA, TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256";
    let narrowed = config(&[("ssl.cipher.suites", suites)]);
    assert_eq!(narrowed.versions, [TlsVersion::V1_2]);
    assert_eq!(narrowed.cipher_suites, [0xc02f]);
    assert_eq!(narrowed.skipped, ["TLS_RSA_WITH_AES_128_CBC_SHA"]);
    let old = config(&[("ssl.protocol", "TLSv1.2"), ("ssl.endpoint.identification.algorithm", "")]);
    assert_eq!((old.versions.len(), old.client_versions.len()), (2, 1));
    assert!(narrowed.verifies_host_name && !old.verifies_host_name);
}
