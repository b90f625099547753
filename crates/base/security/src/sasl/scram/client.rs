//! The client's side of a SCRAM exchange.
//!
//! Invariant: the login succeeds only if the server proves that it knows the credential.

use std::num::NonZeroU32;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use base64::prelude::{BASE64_STANDARD, Engine};

use super::{ITERATIONS, ScramMechanism, attribute, xor};
use crate::Secret;
use crate::sasl::{Credentials, LoginError};

/// The most iterations that a server may demand. Each one costs the client CPU time.
const ITERATIONS_MAX: u32 = 100_000;
const GS2_HEADER: &str = "n,,";

/// An exchange that waits for the server's first message.
#[derive(Debug)]
pub(in crate::sasl) struct ClientExchange {
    mechanism: ScramMechanism,
    password: Secret,
    nonce: String,
    /// The first message without its GS2 header.
    bare: String,
}

/// The signature that the server's final message must have.
#[derive(Debug)]
pub(in crate::sasl) struct ServerSignature(Secret<Vec<u8>>);

impl ClientExchange {
    /// Starts an exchange, and returns the client's first message.
    pub(in crate::sasl) fn start(
        mechanism: ScramMechanism,
        credentials: &Credentials,
        nonce: &str,
    ) -> (Self, Vec<u8>) {
        let user = credentials.user.replace('=', "=3D").replace(',', "=2C");
        let extension = if credentials.is_delegation_token { ",tokenauth=true" } else { "" };
        let bare = format!("n={user},r={nonce}{extension}");
        let message = format!("{GS2_HEADER}{bare}").into_bytes();
        let password = credentials.password.clone();
        (Self { mechanism, password, nonce: nonce.to_owned(), bare }, message)
    }

    /// Handles the server's first message, and returns the client's final message.
    pub(in crate::sasl) fn prove(
        &self,
        challenge: &[u8],
    ) -> Result<(ServerSignature, Vec<u8>), LoginError> {
        let mechanism = self.mechanism;
        let challenge = str::from_utf8(challenge).map_err(|_| LoginError::Malformed)?;
        let (nonce, salt, iterations) = self.parse(challenge).ok_or(LoginError::Malformed)?;
        if !(*ITERATIONS.start()..=ITERATIONS_MAX).contains(&iterations.get()) {
            return Err(LoginError::Iterations(iterations.get()));
        }
        let salted = mechanism.salt_password(&self.password, &salt, iterations);
        let credential = mechanism.credential(salted.reveal(), &salt, iterations.get() as i32);
        let without_proof = format!("c={},r={nonce}", BASE64_STANDARD.encode(GS2_HEADER));
        let message = format!("{},{challenge},{without_proof}", self.bare);
        let signature = mechanism.hmac(credential.stored_key.reveal(), message.as_bytes());
        let proof = BASE64_STANDARD.encode(xor(&mechanism.client_key(salted.reveal()), &signature));
        let expected = mechanism.hmac(credential.server_key.reveal(), message.as_bytes());
        let response = format!("{without_proof},p={proof}").into_bytes();
        Ok((ServerSignature(Secret::new(expected)), response))
    }

    /// `r=nonce,s=salt,i=iterations`, where the nonce extends the client's.
    fn parse<'a>(&self, challenge: &'a str) -> Option<(&'a str, Vec<u8>, NonZeroU32)> {
        let mut fields = challenge.split(',');
        let nonce = attribute(&mut fields, 'r').filter(|nonce| nonce.starts_with(&self.nonce))?;
        let salt = BASE64_STANDARD.decode(attribute(&mut fields, 's')?).ok()?;
        Some((nonce, salt, attribute(&mut fields, 'i')?.parse().ok()?))
    }
}

impl ServerSignature {
    pub(in crate::sasl) fn verify(&self, message: &[u8]) -> Result<(), LoginError> {
        let message = String::from_utf8_lossy(message);
        let signature = attribute(&mut message.split(','), 'v');
        let signature = signature.and_then(|it| BASE64_STANDARD.decode(it).ok());
        verify_slices_are_equal(&signature.unwrap_or_default(), self.0.reveal())
            .map_err(|_| LoginError::ServerSignature)
    }
}
