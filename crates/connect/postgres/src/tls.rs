//! PostgreSQL's `sslmode`, `sslrootcert`, `sslcert`, `sslkey` and `sslpassword` for rustls.
//!
//! Files are read for each connection, so renewed certificates need no restart. Unlike in libpq,
//! nothing is read from `~/.postgresql`: without `sslrootcert` the machine's trust store is used.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine};
use connect_api::Secret;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{self, WebPkiSupportedAlgorithms};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme};
use security::tls::{
    Certificate, Purpose, StoreFiles, StoreSource, Stores, Timestamp, TlsConfig, TrustStore,
};

use crate::error::{Cause, DatabaseError};

const DER_SEQUENCE: u8 = 0x30;

/// The TLS settings of a connection.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TlsSettings {
    pub mode: SslMode,
    /// `sslrootcert`
    pub root_certificate: Option<PathBuf>,
    /// `sslcert`, in PEM. Not needed if the key's file contains the certificate.
    pub certificate: Option<PathBuf>,
    /// `sslkey`, in PEM, PKCS #8 or PKCS #12.
    pub key: Option<PathBuf>,
    /// `sslpassword`
    pub key_password: Option<Secret>,
    pub channel_binding: BindingMode,
}

/// `sslmode`, in ascending order of protection.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum SslMode {
    Disable,
    /// TLS if the server offers it and admits this client with it, with any certificate.
    #[default]
    Prefer,
    /// TLS with any certificate. With `sslrootcert` it means [`Self::VerifyCa`], as in libpq.
    Require,
    VerifyCa,
    /// Verifies the host name too.
    VerifyFull,
}

/// `channelBinding`: whether a SCRAM login proves that the TLS session ends at the server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum BindingMode {
    Disable,
    #[default]
    Prefer,
    Require,
}

#[derive(Debug)]
struct Verifier {
    mode: SslMode,
    trust: TrustStore,
    algorithms: WebPkiSupportedAlgorithms,
}

impl SslMode {
    /// The names that [`Self::parse`] accepts.
    pub const NAMES: &[&str] =
        &["disable", "allow", "prefer", "require", "verify-ca", "verify-full"];

    /// `allow` is treated as `prefer`.
    pub fn parse(name: &str) -> Option<Self> {
        Some(match name.to_ascii_lowercase().as_str() {
            "disable" => Self::Disable,
            "allow" | "prefer" => Self::Prefer,
            "require" => Self::Require,
            "verify-ca" => Self::VerifyCa,
            "verify-full" => Self::VerifyFull,
            _ => return None,
        })
    }
}

impl BindingMode {
    /// The names that [`Self::parse`] accepts.
    pub const NAMES: &[&str] = &["prefer", "disable", "allow", "require"];

    /// `allow` is treated as `prefer`.
    pub fn parse(name: &str) -> Option<Self> {
        Some(match name {
            "disable" => Self::Disable,
            "allow" | "prefer" => Self::Prefer,
            "require" => Self::Require,
            _ => return None,
        })
    }
}

impl TlsSettings {
    /// The configuration for the handshake that follows an accepted `SSLRequest`.
    ///
    /// # Errors
    /// When a file is unreadable or malformed.
    pub fn client_config(&self) -> Result<ClientConfig, DatabaseError> {
        let Stores { keys, trust } = self.stores()?;
        let trust = trust.with_default_roots(net::tls::machine_roots);
        let provider = Arc::new(crypto::aws_lc_rs::default_provider());
        let mode = match (self.mode, &self.root_certificate) {
            (SslMode::Require, Some(_)) => SslMode::VerifyCa,
            (mode, _) => mode,
        };
        let algorithms = provider.signature_verification_algorithms;
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(invalid)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(Verifier { mode, trust, algorithms }));
        let Some(entry) = keys.into_iter().next() else { return Ok(builder.with_no_client_auth()) };
        let key = provider.key_provider.load_private_key(entry.key.reveal().clone_key());
        let chain = [entry.certificate].into_iter().chain(entry.issuers).map(|it| it.der);
        let key = CertifiedKey::new(chain.collect(), key.map_err(invalid)?);
        Ok(builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(key))))
    }

    fn stores(&self) -> Result<Stores, DatabaseError> {
        let mut config = TlsConfig::read(|_| None).map_err(invalid)?;
        let mut files = StoreFiles::default();
        if let Some(path) = self.root_certificate.clone().filter(|_| self.mode >= SslMode::Require)
        {
            files.trust_store = Secret::new(read(&path)?);
            config.trust_store = Some(StoreSource::File { path, password: None });
        }
        let key = self.key.clone().or_else(|| self.certificate.clone());
        if let Some(path) = key.filter(|_| self.mode != SslMode::Disable) {
            files.key_store = Secret::new(self.key_store(&path)?);
            config.key_store =
                Some(StoreSource::File { path, password: self.key_password.clone() });
        }
        Stores::parse(&config, &files).map_err(invalid)
    }

    /// The key and its certificate as one store.
    fn key_store(&self, key_path: &Path) -> Result<Vec<u8>, DatabaseError> {
        let mut key = read(key_path)?;
        let is_pkcs12 = key_path.extension().is_some_and(|it| it == "p12" || it == "pfx");
        let Some(certificate) =
            self.certificate.as_ref().filter(|it| !is_pkcs12 && *it != key_path)
        else {
            return Ok(key);
        };
        if key.first() == Some(&DER_SEQUENCE) {
            let kind = if self.key_password.is_some() { "ENCRYPTED PRIVATE" } else { "PRIVATE" };
            let body = BASE64_STANDARD.encode(&key);
            key = format!("-----BEGIN {kind} KEY-----\n{body}\n-----END {kind} KEY-----").into();
        }
        Ok([key, read(certificate)?].join(&b'\n'))
    }
}

/// Signatures are verified with the bare key, because webpki cannot parse the version 1
/// certificates that the commands in PostgreSQL's manual create.
impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        peer: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        if self.mode >= SslMode::VerifyCa {
            let host = (self.mode == SslMode::VerifyFull).then_some(host);
            let now = Timestamp(now.as_secs() as i64);
            let verified = self.trust.verify(peer, intermediates, Purpose::Server, host, now);
            verified.map_err(|error| rustls::Error::Other(rustls::OtherError(Arc::new(error))))?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        peer: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let peer = Certificate::parse(peer).ok_or(CertificateError::BadEncoding)?;
        let schemes = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        match peer.has_signed(message, signed.signature(), schemes.flat_map(|(_, it)| *it)) {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        peer: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let key = Certificate::parse(peer).ok_or(CertificateError::BadEncoding)?.public_key;
        crypto::verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// The data by which a SCRAM login is bound to a TLS session with this server.
pub fn channel_binding(server: &CertificateDer<'_>) -> Option<Vec<u8>> {
    Certificate::parse(server)?.channel_binding()
}

fn read(path: &Path) -> Result<Vec<u8>, DatabaseError> {
    std::fs::read(path).map_err(|error| invalid(format_args!("read {}: {error}", path.display())))
}

fn invalid(error: impl Display) -> DatabaseError {
    DatabaseError::new(Cause::Access, format!("configure TLS for PostgreSQL: {error}"))
}
