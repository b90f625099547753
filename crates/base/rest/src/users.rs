//! HTTP basic authentication.
//!
//! Invariant: the time of a check does not depend on how much of a user or password is correct.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{Digest, SHA256, digest};
use base64::prelude::{BASE64_STANDARD, Engine};
use hyper::HeaderMap;
use hyper::header::AUTHORIZATION;
use security::ConfigMap;

/// The name of each user, and the digest of its `USER:PASSWORD`.
pub struct Users(Vec<(String, Digest)>);

impl Users {
    /// `None` if there is no user, or a password is empty.
    pub fn new(passwords: &ConfigMap) -> Option<Self> {
        if passwords.is_empty() || passwords.values().any(String::is_empty) {
            return None;
        }
        let users = passwords.iter().map(|(user, password)| {
            (user.to_string(), digest(&SHA256, format!("{user}:{password}").as_bytes()))
        });
        Some(Self(users.collect()))
    }

    pub fn admits(&self, headers: &HeaderMap) -> bool {
        self.authenticate(headers).is_some()
    }

    /// The name of the user whose credentials the request has.
    pub fn authenticate(&self, headers: &HeaderMap) -> Option<String> {
        let offered = digest(&SHA256, &credentials(headers)?);
        let is_offered =
            |it: &Digest| verify_slices_are_equal(it.as_ref(), offered.as_ref()).is_ok();
        // Unlike `find`, a fold compares every digest.
        self.0
            .iter()
            .filter(|it| is_offered(&it.1))
            .map(|it| &it.0)
            .fold(None, |_, it| Some(it))
            .cloned()
    }
}

fn credentials(headers: &HeaderMap) -> Option<Vec<u8>> {
    let (scheme, encoded) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    BASE64_STANDARD.decode(encoded.trim()).ok().filter(|_| scheme.eq_ignore_ascii_case("basic"))
}
