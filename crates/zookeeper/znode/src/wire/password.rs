//! The password with which a client resumes its session.
//!
//! Apache ZooKeeper derives the password from the session's id. Every ephemeral znode shows that
//! id, so any client can take over the session. Here, the leader instead issues an unpredictable
//! password, which the log and the snapshots store. A session without a stored password has the
//! derived password, because it was imported or an earlier release has created it.
//!
//! Invariant: a password is the last field of its record. Earlier releases ignore such a field, so
//! they can still read the log and the snapshots.

use std::fmt;

use aws_lc_rs::hmac;
use security::{HIDDEN, Secret};

use super::codes::SessionId;
use super::jute::{DecodeError, Jute};
use crate::secret::is_same_secret;

const PASSWORD_BYTES: usize = 16;

#[derive(Clone, Copy, Eq)]
pub struct Password([u8; PASSWORD_BYTES]);

impl Password {
    /// `None` if the bytes have another length than every password.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self)
    }

    /// A password that only the owner of `secret` can compute.
    pub(crate) fn issued(secret: &Secret, session: SessionId) -> Self {
        let key = hmac::Key::new(hmac::HMAC_SHA256, secret.reveal().as_bytes());
        let tag = hmac::sign(&key, &session.0.to_be_bytes());
        Self(*tag.as_ref().first_chunk().expect("SHA-256 has 32 bytes"))
    }

    /// ZooKeeper's password: 16 bytes from a `java.util.Random` that is seeded with the id.
    pub fn derived(session: SessionId) -> Self {
        const MULTIPLIER: i64 = 0x0005_deec_e66d;
        let (mut seed, mut bytes) = (session.0 ^ 0xb341_5c00 ^ MULTIPLIER, [0; PASSWORD_BYTES]);
        for word in bytes.as_chunks_mut().0 {
            seed = seed.wrapping_mul(MULTIPLIER).wrapping_add(0xb);
            *word = ((seed >> 16) as u32).to_le_bytes();
        }
        Self(bytes)
    }

    pub const fn reveal(&self) -> &[u8] {
        &self.0
    }
}

impl PartialEq for Password {
    fn eq(&self, other: &Self) -> bool {
        is_same_secret(self.0, other.0)
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(HIDDEN)
    }
}

impl Jute for Option<Password> {
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend(self.iter().flat_map(Password::reveal));
    }

    fn decode(input: &mut &[u8]) -> Result<Self, DecodeError> {
        if input.is_empty() {
            return Ok(None);
        }
        let bytes = input.split_off(..PASSWORD_BYTES).ok_or(DecodeError::Truncated)?;
        Ok(Password::from_bytes(bytes))
    }
}
