//! The secrets of delegation tokens (KIP-48).
//!
//! A token is a SCRAM login: its id is the user, and its HMAC in base64 is the password. The HMAC
//! is derived from the id and the cluster's secret key, so the metadata stores no secret.

use std::num::NonZeroU32;

use aws_lc_rs::{digest, hmac};
use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD, Engine};

use super::scram::{ITERATIONS, ScramCredential, ScramMechanism};
use crate::{Principal, Secret};

/// The `delegation.token.*` settings of a node that has a secret key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DelegationTokenConfig {
    pub secret_key: Secret,
    pub lifetime_max_ms: i64,
    /// The longest time for which a creation or a renewal makes a token valid.
    pub renewal_period_ms: i64,
    pub sweep_interval_ms: u64,
}

/// The secret of a delegation token. `Debug` hides it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenHmac(Secret<Vec<u8>>);

/// The values with which a server checks the login of a valid token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenCredential {
    pub credential: ScramCredential,
    pub owner: Principal,
    /// The time until the token expires.
    pub lifetime_ms: u64,
}

impl DelegationTokenConfig {
    pub fn hmac(&self, token_id: &str) -> TokenHmac {
        let key = hmac::Key::new(hmac::HMAC_SHA512, self.secret_key.reveal().as_bytes());
        TokenHmac::new(hmac::sign(&key, token_id.as_bytes()).as_ref())
    }

    /// The SCRAM credential of a token, salted with its random id. It takes about a millisecond.
    pub fn credential(&self, mechanism: ScramMechanism, token_id: &str) -> ScramCredential {
        let (password, salt) = (Secret::new(self.hmac(token_id).to_base64()), token_id.as_bytes());
        let iterations = NonZeroU32::new(*ITERATIONS.start()).expect("the least count is not 0");
        let salted = mechanism.salt_password(&password, salt, iterations);
        mechanism.credential(salted.reveal(), salt, iterations.get() as i32)
    }
}

impl TokenHmac {
    /// The HMAC with these bytes.
    pub fn new(bytes: &[u8]) -> Self {
        Self(Secret::new(bytes))
    }

    /// Reads the form that tools print; none if it is not base64.
    pub fn from_base64(text: &str) -> Option<Self> {
        let bytes = BASE64_STANDARD_NO_PAD.decode(text.trim_end_matches('=')).ok()?;
        Some(Self(Secret::new(bytes)))
    }

    /// The password of the token.
    pub fn to_base64(&self) -> String {
        BASE64_STANDARD.encode(self.as_bytes())
    }

    /// A value that identifies the HMAC and does not reveal it.
    pub fn digest(&self) -> [u8; 32] {
        let digest = digest::digest(&digest::SHA256, self.as_bytes());
        digest.as_ref().try_into().expect("SHA-256 has 32 bytes")
    }

    /// The form that requests have.
    pub fn as_bytes(&self) -> &[u8] {
        self.0.reveal()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The second test case of RFC 4231.
    #[test]
    fn the_password_is_the_hmac_sha_512_of_the_id_in_base64() {
        let config = DelegationTokenConfig {
            secret_key: Secret::new("Jefe"),
            lifetime_max_ms: 1,
            renewal_period_ms: 1,
            sweep_interval_ms: 1,
        };
        let id = "what do ya want for nothing?";
        let hmac = config.hmac(id);
        assert!(hmac.to_base64().starts_with("Fkt6e/z4GeLjlfvnO1bgo4e9ZCIugx/WECcM1+olBVSXWL91"));
        assert_eq!(TokenHmac::from_base64(&hmac.to_base64()).as_ref(), Some(&hmac));
    }
}
