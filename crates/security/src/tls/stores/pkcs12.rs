//! PKCS12 stores, with modern (PBES2) or legacy (RC2, 3DES) encryption.

use p12_keystore::error::Error;
use p12_keystore::{CertificateBag, Pkcs12Archive, PrivateKeyBag};
use rustls_pki_types::PrivatePkcs8KeyDer;

use super::{KeyEntry, StoreFault, certificate};
use crate::tls::Certificate;
use crate::tls::der::{SEQUENCE, element};

pub(super) fn keys(bytes: &[u8], password: &str) -> Result<Vec<KeyEntry>, StoreFault> {
    let archive = open(bytes, password)?;
    let all: Vec<Certificate> = archive.certs.iter().map(parse).collect::<Result<_, _>>()?;
    let entry = |bag: &PrivateKeyBag| {
        let own = archive.certs.iter().position(|certificate| belongs_to(certificate, bag));
        let mut chain: Vec<_> = all.get(own.unwrap_or(0)).cloned().into_iter().collect();
        // The bags have no order, so follow the issuers.
        while let Some(last) = chain.last()
            && let Some(issuer) = all.iter().find(|it| last.is_signed_by(it) && !chain.contains(it))
        {
            chain.push(issuer.clone());
        }
        KeyEntry::new(PrivatePkcs8KeyDer::from(bag.key.as_der().to_vec()).into(), chain)
    };
    archive.keys.iter().map(entry).collect()
}

/// Beside a private key, Java trusts only marked certificates and the key's own. In a store
/// without keys all are trusted, because `openssl` does not mark them.
pub(super) fn trusted(bytes: &[u8], password: &str) -> Result<Vec<Certificate>, StoreFault> {
    let Pkcs12Archive { keys, certs, .. } = open(bytes, password)?;
    let is_trusted = |bag: &&CertificateBag| {
        bag.trusted || keys.is_empty() || keys.iter().any(|key| belongs_to(bag, key))
    };
    certs.iter().filter(is_trusted).map(parse).collect()
}

/// Decrypts a PKCS8 key. A PKCS12 store holds the same structure, and its library knows all the
/// schemes in use, so the key is wrapped in a store of its own.
pub(super) fn decrypt_key(encrypted: &[u8], password: &str) -> Result<Vec<u8>, StoreFault> {
    /// The OIDs 1.2.840.113549.1.7.1 and 1.2.840.113549.1.12.10.1.2.
    const DATA: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01";
    const SHROUDED_KEY_BAG: &[u8] = b"\x06\x0b\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x02";
    const VERSION_3: &[u8] = b"\x02\x01\x03";
    let typed =
        |oid: &[u8], value: &[u8]| element(SEQUENCE, &[oid, &element(0xa0, value)].concat());
    let list_of = |item: &[u8]| typed(DATA, &element(0x04, &element(SEQUENCE, item)));
    let safe = list_of(&list_of(&typed(SHROUDED_KEY_BAG, encrypted)));
    match open(&element(SEQUENCE, &[VERSION_3, &safe].concat()), password) {
        Ok(archive) => Ok(archive.keys.first().ok_or(StoreFault::NoKey)?.key.as_der().to_vec()),
        Err(StoreFault::WrongPassword) => Err(StoreFault::WrongKeyPassword),
        Err(fault) => Err(fault),
    }
}

fn open(bytes: &[u8], password: &str) -> Result<Pkcs12Archive, StoreFault> {
    Pkcs12Archive::from_pkcs12(bytes, password).map_err(|error| match error {
        Error::MacError(_)
        | Error::UnpadError
        | Error::Pkcs5Error(_)
        | Error::InvalidPrivateKey => StoreFault::WrongPassword,
        Error::UnsupportedEncryptionScheme | Error::UnsupportedMacAlgorithm => {
            StoreFault::Unsupported("its encryption is not supported; export it again with AES")
        }
        _ => StoreFault::Malformed("PKCS12 or PKCS8"),
    })
}

fn belongs_to(certificate: &CertificateBag, key: &PrivateKeyBag) -> bool {
    key.local_key_id.as_ref().is_some_and(|id| certificate.local_key_id.as_ref() == Some(&id.0))
}

fn parse(bag: &CertificateBag) -> Result<Certificate, StoreFault> {
    certificate(bag.cert.as_der())
}
