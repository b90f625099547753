//! HTTP basic authentication.
//!
//! Invariant: the time of a check does not depend on how much of a user or password is correct.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{Digest, SHA256, digest};
use base64::prelude::{BASE64_STANDARD, Engine};
use hyper::HeaderMap;
use hyper::header::AUTHORIZATION;
use security::ConfigMap;

/// The digests of all `USER:PASSWORD` pairs.
pub struct Users(Vec<Digest>);

impl Users {
    /// `None` if there is no user, or a password is empty.
    pub fn new(passwords: &ConfigMap) -> Option<Self> {
        if passwords.is_empty() || passwords.values().any(String::is_empty) {
            return None;
        }
        let pairs = passwords.iter().map(|(user, password)| format!("{user}:{password}"));
        Some(Self(pairs.map(|pair| digest(&SHA256, pair.as_bytes())).collect()))
    }

    pub fn admits(&self, headers: &HeaderMap) -> bool {
        let Some(credentials) = credentials(headers) else { return false };
        let offered = digest(&SHA256, &credentials);
        self.0.iter().fold(false, |is_found, user| {
            is_found | verify_slices_are_equal(user.as_ref(), offered.as_ref()).is_ok()
        })
    }
}

fn credentials(headers: &HeaderMap) -> Option<Vec<u8>> {
    let (scheme, encoded) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    BASE64_STANDARD.decode(encoded.trim()).ok().filter(|_| scheme.eq_ignore_ascii_case("basic"))
}
