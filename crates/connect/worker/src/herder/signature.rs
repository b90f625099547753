//! Session keys, and the HMAC signatures of requests between workers (KIP-507).

use aws_lc_rs::hmac;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use connect_api::Secret;
use connect_core::config_log::SessionKey;
use connect_core::herder::SessionKeySettings;
use connect_tasks::WorkerConfig;

use super::error::{HerderError, HerderResult};

const KEY_BITS_MAX: i64 = 65_536;

/// The values of `X-Connect-Request-Signature-Algorithm` and `X-Connect-Authorization`.
#[derive(Clone)]
pub(crate) struct Signature {
    pub algorithm: String,
    pub value: String,
}

/// A worker's `inter.worker.*` configuration.
pub(super) struct Signer {
    pub keys: SessionKeySettings,
    algorithm: String,
    accepted_algorithms: Vec<String>,
}

impl Signer {
    pub(super) fn new(config: &WorkerConfig) -> HerderResult<Self> {
        let invalid = |key, reason: &str| {
            HerderError::BadRequest(format!("Invalid value for configuration {key}: {reason}"))
        };
        let checked = |key| match find_algorithm(config.string(key)) {
            Ok(found) => Ok((config.string(key).to_owned(), found.digest_algorithm().output_len())),
            Err(error) => Err(invalid(key, &error.to_string())),
        };
        let (algorithm, default_bytes) = checked("inter.worker.key.generation.algorithm")?;
        let key = "inter.worker.key.size";
        let size_bytes = match config.is_set(key).then(|| config.integer(key)) {
            None => default_bytes,
            Some(bits @ 40..=KEY_BITS_MAX) => (bits as usize).div_ceil(8),
            Some(_) => return Err(invalid(key, &format!("Must be from 40 to {KEY_BITS_MAX}"))),
        };
        let ttl_ms = config.integer("inter.worker.key.ttl.ms").unsigned_abs();
        let keys = SessionKeySettings { algorithm, size_bytes, ttl_ms };

        let (algorithm, _) = checked("inter.worker.signature.algorithm")?;
        let key = "inter.worker.verification.algorithms";
        let accepted_algorithms = config.list(key).to_vec();
        if !accepted_algorithms.contains(&algorithm) {
            return Err(invalid(key, &format!("Must include the signature algorithm {algorithm}")));
        }
        Ok(Self { keys, algorithm, accepted_algorithms })
    }

    pub(super) fn generate_key(&self, created_ms: i64) -> HerderResult<SessionKey> {
        let mut key = vec![0; self.keys.size_bytes];
        aws_lc_rs::rand::fill(&mut key)
            .map_err(|_| HerderError::Failed("generate session key: no random source".into()))?;
        Ok(SessionKey { key: Secret::new(key), algorithm: self.keys.algorithm.clone(), created_ms })
    }

    pub(super) fn sign(&self, key: &SessionKey, body: &[u8]) -> HerderResult<Signature> {
        let key = hmac::Key::new(find_algorithm(&self.algorithm)?, key.key.reveal());
        let value = BASE64_STANDARD.encode(hmac::sign(&key, body));
        Ok(Signature { algorithm: self.algorithm.clone(), value })
    }

    pub(super) fn verify(
        &self,
        key: Option<&SessionKey>,
        body: &[u8],
        signature: Option<Signature>,
    ) -> HerderResult<()> {
        let Some(Signature { algorithm, value }) = signature else {
            let message = "Internal request missing required signature";
            return Err(HerderError::BadRequest(message.into()));
        };
        if !self.accepted_algorithms.contains(&algorithm) {
            return Err(HerderError::BadRequest(format!(
                "This worker does not support the '{algorithm}' key signing algorithm used by \
                 other workers. This worker is currently configured to use: [{}].",
                self.accepted_algorithms.join(", ")
            )));
        }
        let tag = BASE64_STANDARD
            .decode(value)
            .map_err(|error| HerderError::BadRequest(format!("decode signature: {error}")))?;
        let Some(key) = key else {
            let message = "This worker is still starting up and has not been able to read a \
                           session key from the config topic yet";
            return Err(HerderError::Unavailable(message.into()));
        };
        let key = hmac::Key::new(find_algorithm(&algorithm)?, key.key.reveal());
        hmac::verify(&key, body, &tag).map_err(|_| {
            HerderError::Forbidden("Internal request contained invalid signature.".into())
        })
    }
}

fn find_algorithm(name: &str) -> HerderResult<hmac::Algorithm> {
    match name.to_ascii_lowercase().as_str() {
        "hmacsha1" => Ok(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY),
        "hmacsha224" => Ok(hmac::HMAC_SHA224),
        "hmacsha256" => Ok(hmac::HMAC_SHA256),
        "hmacsha384" => Ok(hmac::HMAC_SHA384),
        "hmacsha512" => Ok(hmac::HMAC_SHA512),
        _ => Err(HerderError::BadRequest(format!("Algorithm {name} not available"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_signature_of_the_body_with_the_session_key_is_accepted() {
        let algorithm = String::from("HmacSHA256");
        let keys = SessionKeySettings { algorithm: algorithm.clone(), size_bytes: 32, ttl_ms: 0 };
        let signer = Signer { keys, accepted_algorithms: vec![algorithm.clone()], algorithm };
        let other_key = signer.generate_key(0).unwrap();
        // Test case 2 of RFC 4231.
        let key = SessionKey { key: Secret::new("Jefe"), ..other_key.clone() };
        let body = b"what do ya want for nothing?";
        let signature = signer.sign(&key, body).unwrap();
        assert_eq!(signature.value, "W9zBRr9gdU5qBCQmCJV1x1oAPwidJzmDnexYuWTsOEM=");

        let verify = |key, body: &[u8]| signer.verify(key, body, Some(signature.clone()));
        assert_eq!(verify(Some(&key), body), Ok(()));
        assert!(matches!(verify(Some(&key), b"[]"), Err(HerderError::Forbidden(_))));
        assert!(matches!(verify(Some(&other_key), body), Err(HerderError::Forbidden(_))));
        assert!(matches!(verify(None, body), Err(HerderError::Unavailable(_))));
        for signature in [None, Some(Signature { algorithm: "HmacSHA1".into(), ..signature })] {
            let verified = signer.verify(Some(&key), body, signature);
            assert!(matches!(verified, Err(HerderError::BadRequest(_))));
        }
    }
}
