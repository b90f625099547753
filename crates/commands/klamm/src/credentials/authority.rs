//! The certificate authority of a cluster, and the certificates of its nodes. All keys are ECDSA
//! P-256, and all certificates have the extensions that strict verifiers require.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use context::random::Random;
use net::clock;
use process::private_files;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, PublicKeyData, date_time_ymd,
};
use security::Secret;
use security::tls::{Certificate, StoreFiles, Stores, Timestamp, TlsConfig};

use super::host::Host;
use crate::draft;

/// The file with a node's key and certificate. Kafka needs both in one file.
pub(crate) const KEY_STORE: &str = "node.pem";
/// The certificate of the authority.
pub(crate) const TRUST_STORE: &str = "ca.crt";
const AUTHORITY_KEY: &str = "ca.key";

const DAY_SECONDS: i64 = 24 * 60 * 60;
const PEM_LINE_BYTES: usize = 48;

/// A key and its self-signed certificate.
pub(crate) struct Authority {
    key: KeyPair,
    certificate: Certificate,
}

impl Authority {
    /// The validity period of an authority, which is also the maximum for a node's certificate.
    pub(crate) const DAYS: u16 = 3650;

    /// Creates an authority, and writes its files.
    pub(crate) fn create(directory: &Path) -> Result<Self> {
        let authority = Self::generate(now())?;
        private_files::create(&directory.join(AUTHORITY_KEY), &key_pem(&authority.key))?;
        private_files::create(&directory.join(TRUST_STORE), &authority.certificate_pem())?;
        Ok(authority)
    }

    /// Reads the files that [`Self::create`] wrote. Rejects an authority that Klamm has not
    /// created, because this module could not derive the issuer name of that authority.
    pub(crate) fn open(directory: &Path) -> Result<Self> {
        let (key, certificate) = read_key(&[AUTHORITY_KEY, TRUST_STORE], directory)?;
        ensure!(
            *certificate.public_key == key.subject_public_key_info()
                && certificate.subject == format!("CN={}", authority_name(&key)),
            "{AUTHORITY_KEY} and {TRUST_STORE} in {} are not a pair that Klamm has created",
            directory.display()
        );
        Ok(Self { key, certificate })
    }

    pub(crate) fn certificate_pem(&self) -> String {
        pem("CERTIFICATE", &self.certificate.der)
    }

    /// Creates the folder of a node, with a new key and its stores.
    pub(crate) fn create_node(
        &self,
        folder: &Path,
        name: &str,
        hosts: &[Host],
        days: u16,
    ) -> Result<()> {
        let names = hosts.iter().map(Host::to_string).collect();
        let (store, _) = self.key_store(&new_key()?, name, names, days, now())?;
        private_files::create_folder(folder)?;
        private_files::create(&folder.join(KEY_STORE), store.reveal())?;
        private_files::create(&folder.join(TRUST_STORE), &self.certificate_pem())
    }

    /// Issues a new certificate for a node's existing key and names. Returns the new expiry.
    pub(crate) fn renew_node(&self, folder: &Path, days: u16) -> Result<Timestamp> {
        let (key, old) = read_key(&[KEY_STORE], folder)?;
        ensure!(
            old.issuer == self.certificate.subject,
            "renew {}: another authority has issued it",
            folder.join(KEY_STORE).display()
        );
        let name = old.subject.strip_prefix("CN=").filter(|name| !name.contains(','));
        let name = name.with_context(|| format!("renew {:?}: it is not a node", old.subject))?;
        let names = old.alternative_names().iter();
        let names = names.filter_map(|name| Some(name.split_once(':')?.1.to_owned()));
        let (store, expiry) = self.key_store(&key, name, names.collect(), days, now())?;
        draft::add(folder, |draft| private_files::create(&draft.join(KEY_STORE), store.reveal()))?;
        Ok(expiry)
    }

    fn generate(now: Timestamp) -> Result<Self> {
        let key = new_key()?;
        let mut params = authority_params(&key);
        set_validity(&mut params, now, after_days(now, Self::DAYS))?;
        let certificate = Certificate::parse(params.self_signed(&key)?.der());
        Ok(Self { key, certificate: certificate.context("parse the new CA certificate")? })
    }

    /// Returns the content of a node's key store and its expiry, which is capped at the
    /// authority's.
    fn key_store(
        &self,
        key: &KeyPair,
        name: &str,
        hosts: Vec<String>,
        days: u16,
        now: Timestamp,
    ) -> Result<(Secret, Timestamp)> {
        let expiry = after_days(now, days).min(self.certificate.not_after);
        ensure!(now < expiry, "issue a certificate: the certificate authority expired on {expiry}");
        let mut params = CertificateParams::new(hosts)?;
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.use_authority_key_identifier_extension = true;
        set_validity(&mut params, now, expiry)?;
        let issuer = Issuer::new(authority_params(&self.key), &self.key);
        let certificate = params.signed_by(key, &issuer)?;
        Ok((Secret::new(key_pem(key) + &pem("CERTIFICATE", certificate.der())), expiry))
    }
}

/// The parameters depend only on the key, so that a later run signs with the same issuer name.
fn authority_params(key: &KeyPair) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, authority_name(key));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

/// The name differs between clusters, so that one trust store can hold several authorities.
fn authority_name(key: &KeyPair) -> String {
    let identifier = CertificateParams::default().key_identifier(key);
    let digits = hex::encode(&identifier[..6]);
    format!("Klamm CA {digits}")
}

/// Sets the validity period and a random serial number. The period starts a day ago, so that
/// machines whose clocks are behind accept the certificate.
fn set_validity(params: &mut CertificateParams, now: Timestamp, expiry: Timestamp) -> Result<()> {
    let date =
        |seconds: i64| date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds.unsigned_abs());
    (params.not_before, params.not_after) = (date(now.0 - DAY_SECONDS), date(expiry.0));
    params.serial_number = Some(Random::from_system()?.uuid().as_bytes().to_vec().into());
    Ok(())
}

fn now() -> Timestamp {
    Timestamp(clock::wall_ms() / 1000)
}

fn after_days(now: Timestamp, days: u16) -> Timestamp {
    Timestamp(now.0 + i64::from(days) * DAY_SECONDS)
}

/// The key and the certificate that these PEM files hold together.
fn read_key(names: &[&str], folder: &Path) -> Result<(KeyPair, Certificate)> {
    let mut bytes = Vec::new();
    for path in names.iter().map(|name| folder.join(name)) {
        bytes.extend(fs::read(&path).with_context(|| format!("read {}", path.display()))?);
    }
    parse_key(&folder.join(names[0]).display().to_string(), bytes)
}

fn parse_key(path: &str, bytes: Vec<u8>) -> Result<(KeyPair, Certificate)> {
    let config = TlsConfig::read(|key| (key == "ssl.keystore.location").then_some(path))?;
    let files = StoreFiles { key_store: Secret::new(bytes), ..StoreFiles::default() };
    let entry = Stores::parse(&config, &files)?.keys.pop().context("find the key")?;
    let key = KeyPair::try_from(entry.key.reveal()).with_context(|| format!("read {path}"))?;
    Ok((key, entry.certificate))
}

fn new_key() -> Result<KeyPair> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).context("generate a key")
}

fn key_pem(key: &KeyPair) -> String {
    pem("PRIVATE KEY", key.serialized_der())
}

fn pem(label: &str, der: &[u8]) -> String {
    let lines = der.chunks(PEM_LINE_BYTES).map(|bytes| BASE64_STANDARD.encode(bytes) + "\n");
    format!("-----BEGIN {label}-----\n{}-----END {label}-----\n", lines.collect::<String>())
}

#[cfg(test)]
mod tests {
    use security::tls::{Purpose, TrustStore};

    use super::*;

    const NOW: Timestamp = Timestamp(1_800_000_000);

    fn issue(authority: &Authority, days: u16, now: Timestamp) -> Result<Certificate> {
        let hosts = vec!["first.example".to_owned(), "2001:db8::1".to_owned()];
        let (store, _) = authority.key_store(&new_key()?, "klamm-node-1", hosts, days, now)?;
        Ok(parse_key(KEY_STORE, store.reveal().clone().into())?.1)
    }

    #[test]
    fn a_node_is_trusted_as_server_and_as_client_by_its_own_cluster_only() {
        let [own, other] = [(); 2].map(|()| Authority::generate(NOW).unwrap());
        let node = issue(&own, 30, NOW).unwrap();
        assert_eq!(node.subject, "CN=klamm-node-1");
        let names = Vec::from_iter(node.alternative_names());
        assert_eq!(names, ["DNS:first.example", "IP:2001:db8::1"]);
        let is_trusted = |authority: &Authority, purpose, days| {
            let trust = TrustStore::new(vec![authority.certificate.clone()]);
            trust.verify(&node.der, &[], purpose, None, after_days(NOW, days)).is_ok()
        };
        assert!(is_trusted(&own, Purpose::Server, 0) && is_trusted(&own, Purpose::Client, 30));
        assert!(!is_trusted(&own, Purpose::Server, 31) && !is_trusted(&other, Purpose::Client, 0));
    }

    #[test]
    fn no_certificate_outlives_the_authority() {
        let authority = Authority::generate(NOW).unwrap();
        let late = issue(&authority, 30, after_days(NOW, Authority::DAYS - 1)).unwrap();
        assert_eq!(late.not_after, authority.certificate.not_after);
        let error = issue(&authority, 30, after_days(NOW, Authority::DAYS)).unwrap_err();
        assert!(error.to_string().contains("the certificate authority expired on 2037-"));
    }
}
