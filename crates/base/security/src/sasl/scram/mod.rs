//! The SCRAM mechanisms (RFC 5802, RFC 7677): credentials, and the arithmetic that both sides of
//! an exchange share.
//!
//! As in Kafka, names and passwords are not normalized (no SASLprep), and there is no channel
//! binding.

pub(super) mod client;
mod decoy;
pub(super) mod server;

use std::fmt;
use std::num::NonZeroU32;
use std::ops::RangeInclusive;

use aws_lc_rs::{digest, hmac, pbkdf2};

use super::delegation::TokenCredential;
use crate::Secret;

pub use decoy::Decoys;

/// The iteration counts that a cluster stores.
pub const ITERATIONS: RangeInclusive<u32> = 4096..=16_384;

/// The hash function of a SCRAM mechanism. The discriminant is its id in requests and records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ScramMechanism {
    Sha256 = 1,
    Sha512 = 2,
}

/// The values that a server stores to check a password.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScramCredential {
    pub salt: Secret<Vec<u8>>,
    /// Verifies the client's proof.
    pub stored_key: Secret<Vec<u8>>,
    /// Signs the server's final message.
    pub server_key: Secret<Vec<u8>>,
    pub iterations: i32,
}

/// The stored credential against which a SCRAM login is checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScramLogin {
    User { mechanism: ScramMechanism, name: String },
    DelegationToken { id: String },
}

/// The source of a server's credentials.
pub trait ScramCredentials: fmt::Debug + Send + Sync {
    fn get(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential>;

    /// The credential with which an unknown user is challenged; see [`Decoys`].
    fn decoy(&self, mechanism: ScramMechanism, user: &str) -> ScramCredential {
        Decoys::default().credential(mechanism, user)
    }

    /// The credential of a delegation token; none unless the token is valid now.
    fn delegation_token(&self, _mechanism: ScramMechanism, _id: &str) -> Option<TokenCredential> {
        None
    }
}

impl ScramMechanism {
    const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|mechanism| mechanism.name() == name)
    }

    pub fn from_id(id: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|mechanism| mechanism.id() == id)
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    pub const fn id(self) -> i8 {
        self as i8
    }

    /// `SaltedPassword` of RFC 5802, which an admin client sends instead of the password.
    pub fn salt_password(
        self,
        password: &Secret,
        salt: &[u8],
        iterations: NonZeroU32,
    ) -> Secret<Vec<u8>> {
        let algorithm = match self {
            Self::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
            Self::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
        };
        let mut salted = vec![0; self.output_size()];
        pbkdf2::derive(algorithm, iterations, salt, password.reveal().as_bytes(), &mut salted);
        Secret::new(salted)
    }

    /// The credential that a server stores for a salted password.
    pub fn credential(
        self,
        salted_password: &[u8],
        salt: &[u8],
        iterations: i32,
    ) -> ScramCredential {
        ScramCredential {
            salt: Secret::new(salt),
            stored_key: Secret::new(self.hash(&self.client_key(salted_password))),
            server_key: Secret::new(self.hmac(salted_password, b"Server Key")),
            iterations,
        }
    }

    fn client_key(self, salted_password: &[u8]) -> Vec<u8> {
        self.hmac(salted_password, b"Client Key")
    }

    fn hmac(self, key: &[u8], message: &[u8]) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(self.hmac_algorithm(), key), message).as_ref().to_vec()
    }

    fn hash(self, bytes: &[u8]) -> Vec<u8> {
        digest::digest(self.hmac_algorithm().digest_algorithm(), bytes).as_ref().to_vec()
    }

    fn output_size(self) -> usize {
        self.hmac_algorithm().digest_algorithm().output_len()
    }

    fn hmac_algorithm(self) -> hmac::Algorithm {
        match self {
            Self::Sha256 => hmac::HMAC_SHA256,
            Self::Sha512 => hmac::HMAC_SHA512,
        }
    }
}

impl fmt::Display for ScramMechanism {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

fn xor(left: &[u8], right: &[u8]) -> Vec<u8> {
    left.iter().zip(right).map(|(left, right)| left ^ right).collect()
}

/// The value of the next attribute of a message, if it has this name and is not empty.
fn attribute<'a>(fields: &mut impl Iterator<Item = &'a str>, name: char) -> Option<&'a str> {
    fields.next()?.strip_prefix(name)?.strip_prefix('=').filter(|value| !value.is_empty())
}
