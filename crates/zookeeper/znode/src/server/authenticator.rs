//! The identities that a connection proves: by its address, its certificate, auth packets and SASL.
//!
//! Invariants:
//! - Identities belong to a connection. A resumed session inherits none.
//! - A connection has one SASL exchange, so a nonce is never used twice.

#[cfg(test)]
mod tests;

use std::mem;
use std::net::IpAddr;
use std::sync::Arc;

use crate::digest_md5::{DigestError, Service};
use crate::kerberos;
use crate::secret::is_same_secret;
use crate::settings::{Authentication, Settings};
use crate::wire::{AuthPacket, Id};

/// Bounds the identities of a connection, which accompany each of its writes.
const IDENTITY_BYTES_MAX: usize = 64 << 10;

#[derive(Debug)]
pub(super) struct Authenticator {
    identities: Arc<Vec<Id>>,
    sasl: SaslStep,
}

/// The next step of the SASL exchange, with its nonce.
#[derive(Debug)]
enum SaslStep {
    Challenge(String),
    Verify(String),
    None,
}

impl Authenticator {
    pub(super) fn new(peer: IpAddr) -> Self {
        let address = match peer.to_canonical() {
            IpAddr::V4(address) => address.to_string(),
            // Java does not abbreviate zeros.
            IpAddr::V6(address) => address.segments().map(|it| format!("{it:x}")).join(":"),
        };
        Self { identities: vec![Id::new("ip", address)].into(), sasl: SaslStep::None }
    }

    pub(super) fn offer_sasl(&mut self, nonce: String) {
        self.sasl = SaslStep::Challenge(nonce);
    }

    pub(super) fn accept_certificate(&mut self, settings: &Authentication, subject: String) {
        let is_super = settings.x509_super_user.as_ref() == Some(&subject);
        self.add(Id::new("x509", subject), is_super);
    }

    /// Returns whether the packet is accepted.
    pub(super) fn receive_auth(&mut self, settings: &Settings, packet: &AuthPacket) -> bool {
        match packet.scheme.as_str() {
            // The connection has these identities from its start, or never.
            "ip" | "x509" => self.identities.iter().any(|id| id.scheme == packet.scheme),
            "digest" if settings.authentication.schemes.contains("digest") => {
                let credentials = String::from_utf8_lossy(packet.credentials.reveal());
                let identity = Id::digest_with(settings.authentication.digest_hash, &credentials);
                let super_digest = settings.super_digest.as_ref();
                let is_super =
                    super_digest.is_some_and(|it| is_same_secret(it.reveal(), &identity.id));
                self.add(identity, is_super);
                self.identities.iter().map(Id::size).sum::<usize>() <= IDENTITY_BYTES_MAX
            }
            // It proves no identity, and the connection has checked the name.
            "ensemble" => settings.authentication.schemes.contains("ensemble"),
            _ => false,
        }
    }

    /// Returns the server's token. It is null without SASL.
    pub(super) fn receive_sasl(
        &mut self,
        settings: &Authentication,
        token: &[u8],
    ) -> Result<Option<Vec<u8>>, DigestError> {
        let Some(users) = &settings.sasl_users else { return Ok(None) };
        let verified = match mem::replace(&mut self.sasl, SaslStep::None) {
            SaslStep::Challenge(nonce) if token.is_empty() => {
                let challenge = Service::CLIENTS.challenge(&nonce);
                self.sasl = SaslStep::Verify(nonce);
                return Ok(Some(challenge));
            }
            SaslStep::Verify(nonce) => Service::CLIENTS.verify(users, &nonce, token),
            SaslStep::Challenge(_) | SaslStep::None => Err(DigestError::Malformed),
        };
        let (user, proof) = verified?;
        self.add_sasl_user(settings, user);
        Ok(Some(proof))
    }

    /// Returns the server's token. The Java client waits for a null token after the last step.
    pub(super) fn accept_kerberos_step(
        &mut self,
        settings: &Authentication,
        step: kerberos::Step,
    ) -> Option<Vec<u8>> {
        match step {
            kerberos::Step::Challenge(token) => Some(token),
            kerberos::Step::User(user) => {
                self.add_sasl_user(settings, user);
                None
            }
        }
    }

    pub(super) const fn identities(&self) -> &Arc<Vec<Id>> {
        &self.identities
    }

    /// Whether the connection may send requests other than for authentication.
    pub(super) fn is_admitted(&self, settings: &Authentication) -> bool {
        let required = &settings.required_schemes;
        required.is_empty() || self.identities.iter().any(|id| required.contains(&*id.scheme))
    }

    fn add_sasl_user(&mut self, settings: &Authentication, user: String) {
        let is_super = settings.sasl_super_users.contains(&user);
        self.add(Id::new("sasl", user), is_super);
    }

    fn add(&mut self, identity: Id, is_super: bool) {
        for id in is_super.then(|| Id::new("super", "")).into_iter().chain([identity]) {
            if !self.identities.contains(&id) {
                Arc::make_mut(&mut self.identities).push(id);
            }
        }
    }
}

/// Whether the packet shows that its client has meant to connect to another ensemble.
pub(super) fn is_for_other_ensemble(settings: &Authentication, packet: &AuthPacket) -> bool {
    let (names, expected) = (&settings.ensemble_names, packet.credentials.reveal());
    packet.scheme == "ensemble"
        && !expected.is_empty()
        && !names.is_empty()
        && names.iter().all(|name| name.as_bytes() != expected)
}
