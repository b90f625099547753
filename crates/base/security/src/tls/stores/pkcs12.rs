//! PKCS12 stores in DER or BER, with modern (PBES2) or legacy (RC2, 3DES) encryption.
//!
//! `p12-keystore` does the cryptography, but reads only DER and takes one password. So a store is
//! taken apart, and the library gets the MAC, the certificates and each key as separate stores.
//!
//! As in Java, the integrity of a store is not checked without its password.

use p12_keystore::error::Error;
use p12_keystore::{CertificateBag, Pkcs12Archive};
use rustls_pki_types::PrivatePkcs8KeyDer;

use super::{KeyEntry, StoreFault, certificate};
use crate::tls::Certificate;
use crate::tls::der::{self, OCTET_STRING, SEQUENCE, element};

/// The OIDs 1.2.840.113549.1.7.1, 1.2.840.113549.1.12.10.1.2 and 1.2.840.113549.1.9.21.
const DATA: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x01";
const SHROUDED_KEY_BAG: &[u8] = b"\x06\x0b\x2a\x86\x48\x86\xf7\x0d\x01\x0c\x0a\x01\x02";
const LOCAL_KEY_ID: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x09\x15";
const VERSION_3: &[u8] = b"\x02\x01\x03";
const MALFORMED: StoreFault = StoreFault::Malformed("PKCS12 or PKCS8");

/// A store that is taken apart, but not decrypted.
struct Parts {
    /// The bytes that the MAC covers.
    content: Vec<u8>,
    mac: Option<Vec<u8>>,
    /// The safes in DER, one after the other, without `keys`.
    safes: Vec<u8>,
    keys: Vec<Key>,
}

/// A private key in PKCS8.
struct Key {
    /// Links the key to its certificate.
    id: Option<Vec<u8>>,
    der: Vec<u8>,
    is_encrypted: bool,
}

/// The store's password also counts for a key, because `keytool` ignores `-keypass` for PKCS12.
pub(super) fn keys(
    bytes: &[u8],
    password: &str,
    key_password: &str,
) -> Result<Vec<KeyEntry>, StoreFault> {
    let (keys, bags) = open(bytes, password)?;
    let all: Vec<Certificate> = bags.iter().map(parse).collect::<Result<_, _>>()?;
    let entry = |key: Key| -> Result<KeyEntry, StoreFault> {
        let own = bags.iter().position(|bag| belongs_to(bag, &key));
        let mut chain: Vec<_> = all.get(own.unwrap_or(0)).cloned().into_iter().collect();
        // The bags have no order, so follow the issuers.
        while let Some(last) = chain.last()
            && let Some(issuer) = all.iter().find(|it| last.is_signed_by(it) && !chain.contains(it))
        {
            chain.push(issuer.clone());
        }
        let plain = if key.is_encrypted {
            decrypt_key(&key.der, key_password).or_else(|_| decrypt_key(&key.der, password))?
        } else {
            key.der
        };
        KeyEntry::new(PrivatePkcs8KeyDer::from(plain).into(), chain)
    };
    keys.into_iter().map(entry).collect()
}

/// Beside a private key, Java trusts only marked certificates and the key's own. In a store
/// without keys all are trusted, because `openssl` does not mark them.
pub(super) fn trusted(bytes: &[u8], password: &str) -> Result<Vec<Certificate>, StoreFault> {
    let (keys, bags) = open(bytes, password)?;
    let is_trusted = |bag: &&CertificateBag| {
        bag.trusted || keys.is_empty() || keys.iter().any(|key| belongs_to(bag, key))
    };
    bags.iter().filter(is_trusted).map(parse).collect()
}

/// Decrypts a PKCS8 key, of a store or of a PEM file.
pub(super) fn decrypt_key(encrypted: &[u8], password: &str) -> Result<Vec<u8>, StoreFault> {
    match decrypt_safes(&data(&typed(SHROUDED_KEY_BAG, encrypted)), password) {
        Ok(archive) => Ok(archive.keys.first().ok_or(StoreFault::NoKey)?.key.as_der().to_vec()),
        Err(StoreFault::WrongPassword) => Err(StoreFault::WrongKeyPassword),
        Err(fault) => Err(fault),
    }
}

fn open(bytes: &[u8], password: &str) -> Result<(Vec<Key>, Vec<CertificateBag>), StoreFault> {
    let Parts { content, mac, safes, mut keys } = Parts::parse(bytes).ok_or(MALFORMED)?;
    if let Some(mac) = mac.filter(|_| !password.is_empty()) {
        verify_mac(&content, &mac, password)?;
    }
    let archive = decrypt_safes(&safes, password)?;
    keys.extend(archive.keys.into_iter().map(|bag| Key {
        der: bag.key.as_der().to_vec(),
        id: bag.local_key_id.map(|id| id.0),
        is_encrypted: false,
    }));
    Ok((keys, archive.certs))
}

/// The library verifies the MAC first, and then stops at a content whose type is not `DATA`.
fn verify_mac(content: &[u8], mac: &[u8], password: &str) -> Result<(), StoreFault> {
    let opaque = typed(SHROUDED_KEY_BAG, &element(OCTET_STRING, content));
    let store = element(SEQUENCE, &[VERSION_3, &opaque, mac].concat());
    match Pkcs12Archive::from_pkcs12(&store, password) {
        Err(Error::UnsupportedContentType) => Ok(()),
        Err(error) => Err(fault(&error)),
        Ok(_) => Err(MALFORMED),
    }
}

fn decrypt_safes(safes: &[u8], password: &str) -> Result<Pkcs12Archive, StoreFault> {
    let store = element(SEQUENCE, &[VERSION_3, &data(safes)].concat());
    Pkcs12Archive::from_pkcs12(&store, password).map_err(|error| fault(&error))
}

fn fault(error: &Error) -> StoreFault {
    match error {
        Error::MacError(_)
        | Error::UnpadError
        | Error::Pkcs5Error(_)
        | Error::InvalidPrivateKey => StoreFault::WrongPassword,
        Error::UnsupportedEncryptionScheme | Error::UnsupportedMacAlgorithm => {
            StoreFault::Unsupported("its encryption is not supported; export it again with AES")
        }
        _ => MALFORMED,
    }
}

impl Parts {
    fn parse(bytes: &[u8]) -> Option<Self> {
        let store = der::from_ber(bytes)?;
        let fields = der::children(&store)?;
        let (_, content) = untyped(fields.get(1).copied()?).filter(|(kind, _)| *kind == DATA)?;
        let content = der::octets(content)?;
        let list = der::from_ber(&content)?;
        let mac = fields.get(2).map(|mac| mac.to_vec());
        let mut parts = Self { content, mac, safes: Vec::new(), keys: Vec::new() };
        for safe in der::children(&list)? {
            let (kind, value) = untyped(safe)?;
            if kind == DATA {
                parts.add_bags(&der::from_ber(der::content(value)?)?)?;
            } else {
                parts.safes.extend(typed(kind, &join_ciphertext(value)?));
            }
        }
        Some(parts)
    }

    fn add_bags(&mut self, bags: &[u8]) -> Option<()> {
        for bag in der::children(bags)? {
            let (kind, value) = untyped(bag)?;
            if kind == SHROUDED_KEY_BAG {
                self.keys.push(Key { id: key_id(bag), der: value.to_vec(), is_encrypted: true });
            } else {
                self.safes.extend(data(bag));
            }
        }
        Some(())
    }
}

/// Encodes an `EncryptedData` again with its ciphertext, which has an implicit tag, in one piece.
fn join_ciphertext(encrypted: &[u8]) -> Option<Vec<u8>> {
    let fields = der::children(encrypted)?;
    let info = der::children(fields.get(1).copied()?)?;
    let mut joined = info.get(..2)?.concat();
    if let Some(ciphertext) = info.get(2) {
        joined.extend(element(0x80, &der::octets(ciphertext)?));
    }
    Some(element(SEQUENCE, &[fields[0], &element(SEQUENCE, &joined)].concat()))
}

fn key_id(bag: &[u8]) -> Option<Vec<u8>> {
    let attributes = der::children(der::children(bag)?.get(2).copied()?)?;
    let (_, id) = attributes.into_iter().filter_map(untyped).find(|it| it.0 == LOCAL_KEY_ID)?;
    der::octets(id)
}

/// Encodes a content or a bag.
fn typed(oid: &[u8], value: &[u8]) -> Vec<u8> {
    element(SEQUENCE, &[oid, &element(0xa0, value)].concat())
}

/// The encoded type and value of a content, a bag or an attribute.
fn untyped(encoded: &[u8]) -> Option<(&[u8], &[u8])> {
    Some((der::children(encoded)?.first().copied()?, der::second_in_sequence(encoded)?))
}

/// Encodes safes or bags as a content without encryption.
fn data(items: &[u8]) -> Vec<u8> {
    typed(DATA, &element(OCTET_STRING, &element(SEQUENCE, items)))
}

fn belongs_to(certificate: &CertificateBag, key: &Key) -> bool {
    key.id.is_some() && certificate.local_key_id == key.id
}

fn parse(bag: &CertificateBag) -> Result<Certificate, StoreFault> {
    certificate(bag.cert.as_der())
}
