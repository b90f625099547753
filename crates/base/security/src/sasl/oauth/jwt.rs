//! The validation of a JSON Web Token, by the rules of Kafka's `BrokerJwtValidator`.
//!
//! Invariants:
//! - No claim is parsed before the signature is verified.
//! - An error contains nothing of the token.

use std::collections::BTreeSet;
use std::fmt::Debug;

use protocol::mutant;
use serde_json::Value;
use thiserror::Error;

use super::json::{Members, elements, parse_object};
use super::jwks::{KeySet, decode_base64};

/// The longest header, in base64. It has room for a certificate chain, and is parsed unverified.
const HEADER_BYTES_MAX: usize = 16 << 10;

/// Validates the tokens of a listener, with its current keys and the current time. It never waits.
pub trait TokenValidator: Debug + Send + Sync {
    /// # Errors
    /// When the token is not valid.
    fn validate(&self, token: &str) -> Result<ValidToken, TokenError>;
}

/// The claims that a listener requires.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenRules {
    /// None accepts any issuer.
    pub issuer: Option<String>,
    /// A token must have one of them. Without any, the audience is not checked.
    pub audiences: Vec<String>,
    pub clock_skew_seconds: u32,
    pub subject_claim: String,
    pub scope_claim: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValidToken {
    pub subject: String,
    /// The time until it expires; 0 if only the allowed clock skew keeps it valid.
    pub lifetime_ms: u64,
}

/// Reasons why a token is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum TokenError {
    #[error("it is not a signed JWT")]
    Malformed,
    #[error("it is unsigned, or its algorithm is not supported")]
    Algorithm,
    #[error("the key set (JWKS) has no signing key with its key id and algorithm")]
    UnknownKey,
    #[error("its signature is wrong")]
    Signature,
    #[error("its {0} claim is missing or malformed")]
    Claim(&'static str),
    #[error("it has expired")]
    Expired,
    #[error("it is not valid yet")]
    NotYetValid,
    #[error("its issuer is not sasl.oauthbearer.expected.issuer")]
    Issuer,
    #[error("its audience is not in sasl.oauthbearer.expected.audience")]
    Audience,
}

impl TokenRules {
    /// # Errors
    /// When the token is not valid at `wall_ms`.
    pub fn validate(
        &self,
        token: &str,
        keys: &KeySet,
        wall_ms: i64,
    ) -> Result<ValidToken, TokenError> {
        let claims = verified_claims(token, keys)?;
        let lifetime_ms = self.lifetime_ms(&claims, wall_ms)?;
        if self.issuer.as_deref().is_some_and(|issuer| claims.text("iss") != Some(issuer)) {
            return Err(TokenError::Issuer);
        }
        if !self.accepts_audience(&claims) {
            return Err(TokenError::Audience);
        }
        if !claims.member(&self.scope_claim).is_none_or(is_valid_scope) {
            return Err(TokenError::Claim("scope"));
        }
        let subject = claims.member(&self.subject_claim).and_then(non_blank);
        let subject = subject.ok_or(TokenError::Claim("subject"))?.to_owned();
        Ok(ValidToken { subject, lifetime_ms })
    }

    fn lifetime_ms(&self, claims: &Value, wall_ms: i64) -> Result<u64, TokenError> {
        let time_ms = |name| {
            let seconds = claims.integer(name).filter(|seconds| *seconds >= 0);
            seconds.map(|seconds| seconds.saturating_mul(1000)).ok_or(TokenError::Claim(name))
        };
        let skew_ms = i64::from(self.clock_skew_seconds) * 1000;
        let left_ms = time_ms("exp")?.saturating_sub(wall_ms);
        mutant!(expired_oauth_tokens_are_accepted: left_ms = left_ms.max(1));
        time_ms("iat")?;
        if left_ms <= -skew_ms {
            return Err(TokenError::Expired);
        }
        if claims.member("nbf").is_some() && time_ms("nbf")?.saturating_sub(wall_ms) > skew_ms {
            return Err(TokenError::NotYetValid);
        }
        Ok(left_ms.max(0).unsigned_abs())
    }

    fn accepts_audience(&self, claims: &Value) -> bool {
        mutant!(the_audience_is_ignored { return true });
        let audiences = claims.member("aud").map_or(&[][..], elements);
        let is_expected = |audience: &str| self.audiences.iter().any(|it| it == audience);
        self.audiences.is_empty() || audiences.iter().filter_map(Value::as_str).any(is_expected)
    }
}

/// The claims of a token that nobody has verified, for a client that schedules its refresh.
pub(super) fn unverified_claims(token: &str) -> Option<Value> {
    decode_object(token.split('.').nth(1)?)
}

fn verified_claims(token: &str, keys: &KeySet) -> Result<Value, TokenError> {
    let parts = || {
        let (message, signature) = token.rsplit_once('.')?;
        let (header, claims) =
            message.split_once('.').filter(|it| it.0.len() <= HEADER_BYTES_MAX)?;
        // `crit` lists extensions that must be understood, and none is.
        let header = decode_object(header).filter(|header| header.member("crit").is_none())?;
        Some((header, claims, message, decode_base64(signature)?))
    };
    let (header, claims, message, signature) = parts().ok_or(TokenError::Malformed)?;
    keys.verify(&header, message.as_bytes(), &signature)?;
    decode_object(claims).ok_or(TokenError::Malformed)
}

fn decode_object(part: &str) -> Option<Value> {
    parse_object(&decode_base64(part)?)
}

/// Kafka rejects blank and repeated scopes, and ignores a claim of another type.
fn is_valid_scope(scope: &Value) -> bool {
    let mut seen = BTreeSet::new();
    !matches!(scope, Value::String(_) | Value::Array(_))
        || elements(scope).iter().all(|it| non_blank(it).is_some_and(|it| seen.insert(it)))
}

/// Trims as Java does, so that a subject gives the same principal as on Kafka.
fn non_blank(value: &Value) -> Option<&str> {
    Some(value.as_str()?.trim_matches(|it| it <= ' ')).filter(|text| !text.is_empty())
}
