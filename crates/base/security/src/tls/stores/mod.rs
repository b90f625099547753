//! Key stores and trust stores in the formats JKS, PKCS12 and PEM.
//!
//! The format is detected from the content. `ssl.keystore.type` is not reliable: it defaults to
//! JKS, and `keytool` writes PKCS12 into files named `*.jks`.

mod jks;
mod pem;
mod pkcs12;

use std::io;
use std::path::Path;

use rustls_pki_types::PrivateKeyDer;
use thiserror::Error;

use super::{Certificate, StoreSource, TlsConfig, TrustStore, der};
use crate::Secret;

/// The contents of the files that a [`TlsConfig`] names; empty for a store that is no file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StoreFiles {
    pub key_store: Secret<Vec<u8>>,
    pub trust_store: Secret<Vec<u8>>,
}

/// The keys and the trusted certificates of one side of a connection.
#[derive(Debug)]
pub struct Stores {
    /// Empty only if no key store is configured.
    pub keys: Vec<KeyEntry>,
    pub trust: TrustStore,
}

/// A private key with its certificate.
#[derive(Debug)]
pub struct KeyEntry {
    pub key: Secret<PrivateKeyDer<'static>>,
    pub certificate: Certificate,
    /// The rest of the chain, beginning with the certificate's issuer.
    pub issuers: Vec<Certificate>,
}

/// A store that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("load {store}: {fault}")]
pub struct StoreError {
    /// Such as `key store /etc/kafka/node.jks`.
    store: String,
    pub fault: StoreFault,
}

/// Reasons why a store cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StoreFault {
    /// The caller could not read the file.
    #[error("{0}")]
    Unreadable(String),
    #[error("the content is not JKS, PKCS12 or PEM")]
    UnknownFormat,
    #[error("the {0} content is malformed")]
    Malformed(&'static str),
    #[error("{0}")]
    Unsupported(&'static str),
    #[error("the store password is wrong or missing, or the file is damaged")]
    WrongPassword,
    #[error("the password of the private key (ssl.key.password) is wrong or missing")]
    WrongKeyPassword,
    #[error("it contains no private key")]
    NoKey,
    #[error("it contains no certificate")]
    NoCertificate,
    #[error("the private key does not belong to the certificate {0:?}")]
    KeyMismatch(String),
    #[error(
        "the private key of {0:?} is not supported; use RSA with 2048 to 8192 bits, ECDSA or \
         Ed25519"
    )]
    UnsupportedKey(String),
}

#[derive(Debug, Clone, Copy)]
enum Format {
    Jks,
    Pkcs12,
    Pem,
    /// A single certificate in DER, as `keytool -exportcert` writes it.
    Certificate,
}

impl Stores {
    /// Parses the stores, whose files `read_file` returns.
    ///
    /// # Errors
    /// When a file cannot be read, and as [`Self::parse`].
    pub fn load(
        config: &TlsConfig,
        read_file: impl Fn(&Path) -> io::Result<Vec<u8>>,
    ) -> Result<Self, StoreError> {
        let read = |source: Option<&StoreSource>,
                    error: fn(&StoreSource, StoreFault) -> StoreError| {
            let Some(source @ StoreSource::File { path, .. }) = source else {
                return Ok(Secret::<Vec<u8>>::default());
            };
            let content = read_file(path).map(Secret::new);
            content.map_err(|cause| error(source, StoreFault::Unreadable(cause.to_string())))
        };
        let files = StoreFiles {
            key_store: read(config.key_store.as_ref(), StoreError::of_key_store)?,
            trust_store: read(config.trust_store.as_ref(), StoreError::of_trust_store)?,
        };
        Self::parse(config, &files)
    }

    /// # Errors
    /// When a store is malformed or empty, or a password is wrong.
    pub fn parse(config: &TlsConfig, files: &StoreFiles) -> Result<Self, StoreError> {
        let mut stores = Self { keys: Vec::new(), trust: TrustStore::public() };
        if let Some(source) = &config.key_store {
            let (bytes, password) = content(source, &files.key_store);
            let key_password = config.key_password.as_ref().map(|it| it.reveal().as_str());
            let keys = keys(bytes, password, key_password.or(password).unwrap_or_default());
            stores.keys = keys.map_err(|fault| StoreError::of_key_store(source, fault))?;
        }
        if let Some(source) = &config.trust_store {
            let (bytes, password) = content(source, &files.trust_store);
            let trusted = trusted(bytes, password);
            let trusted = trusted.map_err(|fault| StoreError::of_trust_store(source, fault))?;
            stores.trust = TrustStore::new(trusted);
        }
        Ok(stores)
    }
}

impl StoreError {
    pub fn of_key_store(source: &StoreSource, fault: StoreFault) -> Self {
        Self::new("key store", source, fault)
    }

    pub fn of_trust_store(source: &StoreSource, fault: StoreFault) -> Self {
        Self::new("trust store", source, fault)
    }

    fn new(kind: &str, source: &StoreSource, fault: StoreFault) -> Self {
        let store = match source.path() {
            Some(path) => format!("{kind} {}", path.display()),
            None => format!("the inline {kind}"),
        };
        Self { store, fault }
    }
}

impl KeyEntry {
    fn new(key: PrivateKeyDer<'static>, mut chain: Vec<Certificate>) -> Result<Self, StoreFault> {
        if chain.is_empty() {
            return Err(StoreFault::NoCertificate);
        }
        Ok(Self { key: Secret::new(key), certificate: chain.remove(0), issuers: chain })
    }
}

impl Format {
    fn detect(bytes: &[u8]) -> Result<Self, StoreFault> {
        match bytes {
            [0xfe, 0xed, 0xfe, 0xed, ..] => Ok(Self::Jks),
            [0xce, 0xce, 0xce, 0xce, ..] => Err(StoreFault::Unsupported(
                "JCEKS is not supported; convert it with keytool -importkeystore",
            )),
            _ if pem::is_pem(bytes) => Ok(Self::Pem),
            _ if Certificate::parse(bytes).is_some() => Ok(Self::Certificate),
            [der::SEQUENCE, ..] => Ok(Self::Pkcs12),
            _ => Err(StoreFault::UnknownFormat),
        }
    }
}

/// The bytes and the password of a store.
fn content<'a>(source: &'a StoreSource, file: &'a Secret<Vec<u8>>) -> (&'a [u8], Option<&'a str>) {
    match source {
        StoreSource::File { password, .. } => {
            (file.reveal(), password.as_ref().map(|it| it.reveal().as_str()))
        }
        StoreSource::Inline(text) => (text.reveal().as_bytes(), None),
    }
}

fn keys(
    bytes: &[u8],
    password: Option<&str>,
    key_password: &str,
) -> Result<Vec<KeyEntry>, StoreFault> {
    let keys = match Format::detect(bytes)? {
        Format::Jks => jks::keys(bytes, password, key_password)?,
        Format::Pkcs12 => pkcs12::keys(bytes, password.unwrap_or(key_password), key_password)?,
        Format::Pem => vec![pem::key(bytes, key_password)?],
        Format::Certificate => Vec::new(),
    };
    if keys.is_empty() { Err(StoreFault::NoKey) } else { Ok(keys) }
}

fn trusted(bytes: &[u8], password: Option<&str>) -> Result<Vec<Certificate>, StoreFault> {
    let certificates = match Format::detect(bytes)? {
        Format::Jks => jks::trusted(bytes, password)?,
        Format::Pkcs12 => pkcs12::trusted(bytes, password.unwrap_or_default())?,
        Format::Pem => pem::certificates(bytes)?,
        Format::Certificate => vec![certificate(bytes)?],
    };
    if certificates.is_empty() { Err(StoreFault::NoCertificate) } else { Ok(certificates) }
}

fn certificate(der: &[u8]) -> Result<Certificate, StoreFault> {
    Certificate::parse(der).ok_or(StoreFault::Malformed("certificate"))
}
