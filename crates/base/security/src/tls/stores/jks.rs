//! Java's own key store format.
//!
//! ```text
//! store   = 0xfeedfeed version:u32 count:u32 entry* digest[20]
//! entry   = 1:u32 alias date:u64 length:u32 encrypted_key count:u32 certificate*
//!         | 2:u32 alias date:u64 certificate
//! certificate = type (since version 2) length:u32 der
//! ```
//!
//! Strings have a 16-bit length, and passwords are hashed as UTF-16. The store password protects
//! only the integrity of the file, so a trust store can be read without it.

use aws_lc_rs::digest::{Context, SHA1_FOR_LEGACY_USE_ONLY};
use rustls_pki_types::PrivatePkcs8KeyDer;

use super::{KeyEntry, StoreFault, certificate};
use crate::tls::{Certificate, der};

const DIGEST_BYTES: usize = 20;
/// The format hashes this text between the password and the content.
const DIGEST_SALT: &[u8] = b"Mighty Aphrodite";
const MALFORMED: StoreFault = StoreFault::Malformed("JKS");

/// A private key with its chain, or a trusted certificate.
struct Entry<'a> {
    encrypted_key: Option<&'a [u8]>,
    chain: Vec<&'a [u8]>,
}

struct Input<'a>(&'a [u8]);

pub(super) fn keys(
    bytes: &[u8],
    password: Option<&str>,
    key_password: &str,
) -> Result<Vec<KeyEntry>, StoreFault> {
    let mut keys = Vec::new();
    for entry in entries(bytes, password)? {
        if let Some(encrypted) = entry.encrypted_key {
            let key = PrivatePkcs8KeyDer::from(decrypt(encrypted, key_password)?);
            let chain = entry.chain.into_iter().map(certificate).collect::<Result<_, _>>()?;
            keys.push(KeyEntry::new(key.into(), chain)?);
        }
    }
    Ok(keys)
}

/// As in Java, the certificate of a private key is trusted too, but not the rest of its chain.
pub(super) fn trusted(
    bytes: &[u8],
    password: Option<&str>,
) -> Result<Vec<Certificate>, StoreFault> {
    let entries = entries(bytes, password)?;
    entries.iter().filter_map(|entry| entry.chain.first().copied()).map(certificate).collect()
}

fn entries<'a>(bytes: &'a [u8], password: Option<&str>) -> Result<Vec<Entry<'a>>, StoreFault> {
    let (content, digest) = bytes.split_last_chunk::<DIGEST_BYTES>().ok_or(MALFORMED)?;
    let entries = Input(content).entries().ok_or(MALFORMED)?;
    if password.is_some_and(|password| sha1(password, &[DIGEST_SALT, content]) != digest) {
        return Err(StoreFault::WrongPassword);
    }
    Ok(entries)
}

/// The key is XORed with a chain of digests that starts at a salt, and followed by its checksum.
fn decrypt(key_info: &[u8], password: &str) -> Result<Vec<u8>, StoreFault> {
    let protected = der::second_in_sequence(key_info).ok_or(MALFORMED)?;
    let (salt, rest) = protected.split_first_chunk::<DIGEST_BYTES>().ok_or(MALFORMED)?;
    let (encrypted, checksum) = rest.split_last_chunk::<DIGEST_BYTES>().ok_or(MALFORMED)?;
    let mut block = salt.to_vec();
    let mut key = Vec::with_capacity(encrypted.len());
    for chunk in encrypted.chunks(DIGEST_BYTES) {
        block = sha1(password, &[&block]);
        key.extend(chunk.iter().zip(&block).map(|(left, right)| left ^ right));
    }
    if sha1(password, &[&key]) == checksum { Ok(key) } else { Err(StoreFault::WrongKeyPassword) }
}

fn sha1(password: &str, parts: &[&[u8]]) -> Vec<u8> {
    let mut context = Context::new(&SHA1_FOR_LEGACY_USE_ONLY);
    password.encode_utf16().for_each(|unit| context.update(&unit.to_be_bytes()));
    parts.iter().for_each(|part| context.update(part));
    context.finish().as_ref().to_vec()
}

impl<'a> Input<'a> {
    fn entries(mut self) -> Option<Vec<Entry<'a>>> {
        let (_magic, version) = (self.number(4)?, self.number(4)?);
        (0..self.number(4)?).map(|_| self.entry(version)).collect()
    }

    fn entry(&mut self, version: usize) -> Option<Entry<'a>> {
        let (tag, _alias, _date) = (self.number(4)?, self.field(2)?, self.0.split_off(..8)?);
        let (encrypted_key, count) = match tag {
            1 => (Some(self.field(4)?), self.number(4)?),
            2 => (None, 1),
            _ => return None,
        };
        let chain = (0..count).map(|_| {
            if version >= 2 {
                self.field(2)?;
            }
            self.field(4)
        });
        Some(Entry { encrypted_key, chain: chain.collect::<Option<_>>()? })
    }

    /// Bytes after a length of `width` bytes.
    fn field(&mut self, width: usize) -> Option<&'a [u8]> {
        let length = self.number(width)?;
        self.0.split_off(..length)
    }

    fn number(&mut self, width: usize) -> Option<usize> {
        let bytes = self.0.split_off(..width)?;
        Some(bytes.iter().fold(0, |number, byte| number << 8 | usize::from(*byte)))
    }
}
