//! The OAUTHBEARER mechanism (RFC 7628) with signed JSON Web Tokens (RFC 7519, KIP-768): the
//! validation of tokens, and the client credentials flow that obtains them.
//!
//! Not the job of this module: fetching keys and tokens.
//!
//! Invariant: a token is valid only if a public key of the identity provider verifies its
//! signature. No setting turns that off.

mod endpoint;
mod json;
mod jwks;
mod jwt;
mod login;
pub(super) mod message;
#[cfg(test)]
mod tests;

pub use endpoint::{Endpoint, HttpLocation, Location, RetryBackoff};
pub use jwks::KeySet;
pub use jwt::{TokenError, TokenRules, TokenValidator, ValidToken};
pub use login::{AccessToken, OAuthLogin, TOKEN_URL, TokenRequest};
pub use message::Extensions;

/// Kafka's handler that verifies tokens, in its package since 3.4 and in the one before.
pub const VALIDATOR_HANDLERS: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
];
/// Kafka's handler that obtains tokens, in the same two packages.
pub(super) const LOGIN_HANDLERS: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
];
/// The values of `sasl.oauthbearer.jwt.validator.class` that verify signatures.
pub const VERIFYING_VALIDATORS: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
    "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator",
];
