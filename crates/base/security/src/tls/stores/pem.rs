//! PEM text, from a file or inline from a configuration.
//!
//! Line breaks are optional. A properties file drops them at continuation lines, and environment
//! variables often spell them `\n`; strict parsers reject both.

use base64::prelude::{BASE64_STANDARD, Engine};
use rustls_pki_types::{PrivateKeyDer, PrivatePkcs1KeyDer, PrivatePkcs8KeyDer, PrivateSec1KeyDer};

use super::{KeyEntry, StoreFault, certificate, pkcs12};
use crate::tls::Certificate;

const BEGIN: &str = "-----BEGIN ";
const MALFORMED: StoreFault = StoreFault::Malformed("PEM");

pub(super) fn is_pem(bytes: &[u8]) -> bool {
    String::from_utf8_lossy(bytes).contains(BEGIN)
}

pub(super) fn certificates(bytes: &[u8]) -> Result<Vec<Certificate>, StoreFault> {
    let blocks = blocks(bytes, |label| label == "CERTIFICATE")?;
    blocks.iter().map(|(_, der)| certificate(der)).collect()
}

/// The first private key, with all certificates as its chain.
pub(super) fn key(bytes: &[u8], password: &str) -> Result<KeyEntry, StoreFault> {
    let blocks = blocks(bytes, |label| label.ends_with("PRIVATE KEY"))?;
    let (label, der) = blocks.into_iter().next().ok_or(StoreFault::NoKey)?;
    let key: PrivateKeyDer<'static> = match label.as_str() {
        "RSA PRIVATE KEY" => PrivatePkcs1KeyDer::from(der).into(),
        "EC PRIVATE KEY" => PrivateSec1KeyDer::from(der).into(),
        "ENCRYPTED PRIVATE KEY" => {
            PrivatePkcs8KeyDer::from(pkcs12::decrypt_key(&der, password)?).into()
        }
        _ => PrivatePkcs8KeyDer::from(der).into(),
    };
    KeyEntry::new(key, certificates(bytes)?)
}

/// The labels and the contents of the wanted blocks.
fn blocks(bytes: &[u8], is_wanted: fn(&str) -> bool) -> Result<Vec<(String, Vec<u8>)>, StoreFault> {
    let text = String::from_utf8_lossy(bytes).replace("\\n", "\n").replace("\\r", "\n");
    let mut blocks = Vec::new();
    for block in text.split(BEGIN).skip(1) {
        let (label, rest) = block.split_once("-----").ok_or(MALFORMED)?;
        if !is_wanted(label) {
            continue;
        }
        let (body, _) = rest.split_once("-----END ").ok_or(MALFORMED)?;
        if body.contains("Proc-Type:") {
            return Err(StoreFault::Unsupported(
                "the key has OpenSSL's legacy encryption; convert it with openssl pkcs8 -topk8",
            ));
        }
        let body: String = body.chars().filter(|it| !it.is_whitespace() && *it != '\\').collect();
        blocks.push((label.to_owned(), BASE64_STANDARD.decode(body).map_err(|_| MALFORMED)?));
    }
    Ok(blocks)
}
