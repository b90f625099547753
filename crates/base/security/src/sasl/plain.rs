//! The PLAIN mechanism (RFC 4616): one token with the user and the password.

use std::collections::BTreeMap;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{SHA256, digest};

use super::{Mechanism, SaslError};
use crate::Secret;

pub(super) fn token(user: &str, password: &Secret) -> Vec<u8> {
    format!("\0{user}\0{}", password.reveal()).into_bytes()
}

/// Checks a client's token, and returns its user.
pub(super) fn verify(token: &[u8], users: &BTreeMap<String, Secret>) -> Result<String, SaslError> {
    let token = String::from_utf8_lossy(token);
    let fields: Vec<&str> = token.split('\0').take(4).collect();
    let [authorization_id, user, password] = fields[..] else {
        return Err(SaslError::PlainFieldCount(fields.len()));
    };
    if user.is_empty() {
        return Err(SaslError::PlainFieldMissing("username"));
    }
    if password.is_empty() {
        return Err(SaslError::PlainFieldMissing("password"));
    }
    // Comparing digests takes the same time for all users and for passwords of any length.
    let expected = users.get(user).map(|password| password.reveal().as_str());
    let [given, stored] =
        [password, expected.unwrap_or_default()].map(|it| digest(&SHA256, it.as_bytes()));
    if verify_slices_are_equal(given.as_ref(), stored.as_ref()).is_err() {
        let mechanism = Mechanism::Plain;
        return Err(match expected {
            Some(_) => SaslError::WrongPassword { mechanism, user: user.to_owned() },
            None => SaslError::UnknownUser(mechanism),
        });
    }
    if !authorization_id.is_empty() && authorization_id != user {
        return Err(SaslError::AuthorizationId);
    }
    Ok(user.to_owned())
}
