//! The source of a client's token: a file, or the client credentials grant (RFC 6749).
//!
//! Invariant: the lifetime of a token is taken from the provider's own numbers, so it does not
//! depend on the client's wall clock.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};

use super::json::{Members, parse_object};
use super::jwt::unverified_claims;
use super::message::{Extensions, is_valid_extension, is_valid_token};
use super::{Endpoint, Location, RetryBackoff, VERIFYING_VALIDATORS};
use crate::jaas::LoginContext;
use crate::java_options::JavaOptions;
use crate::setting::{Lookup, non_blank, number, reject_java_class};
use crate::{Secret, SettingError};

pub const TOKEN_URL: &str = "sasl.oauthbearer.token.endpoint.url";
const RETRIEVERS: [&str; 3] = [
    "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever",
    "org.apache.kafka.common.security.oauthbearer.ClientCredentialsJwtRetriever",
    "org.apache.kafka.common.security.oauthbearer.FileJwtRetriever",
];
const CLIENT_VALIDATOR: &str = "org.apache.kafka.common.security.oauthbearer.ClientJwtValidator";
/// The keys with which Kafka sends a JWT assertion instead of the client secret.
const ASSERTION_KEYS: [&str; 2] =
    ["sasl.oauthbearer.assertion.file", "sasl.oauthbearer.assertion.claim.iss"];
/// The errors of a token endpoint. Any other text of its response may repeat a secret.
const ERROR_CODES: [&str; 8] = [
    "access_denied",
    "invalid_client",
    "invalid_grant",
    "invalid_request",
    "invalid_resource",
    "invalid_scope",
    "unauthorized_client",
    "unsupported_grant_type",
];

/// The OAUTHBEARER settings of a client, or of a node as a client.
#[derive(Debug, Clone, PartialEq)]
pub struct OAuthLogin {
    pub endpoint: Endpoint,
    /// None for a token in a file.
    pub request: Option<TokenRequest>,
    pub extensions: Extensions,
    pub backoff: RetryBackoff,
    refresh_factor: f64,
    refresh_period_min: Duration,
    refresh_buffer: Duration,
}

/// The POST request for a token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenRequest {
    /// The value of the header `Authorization`.
    pub authorization: Secret,
    pub form: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AccessToken {
    pub value: Secret,
    /// Zero if the token must be obtained again for each login.
    pub lifetime: Duration,
}

impl OAuthLogin {
    /// Reads the settings; `lookup` returns the value of a key that is set.
    ///
    /// # Errors
    /// When one is missing or invalid, or needs something that is not implemented.
    pub(in crate::sasl) fn read(
        lookup: &Lookup<'_>,
        context: &LoginContext,
        options: &JavaOptions,
    ) -> Result<Self, SettingError> {
        check_implementations(lookup)?;
        let reason = "OAUTHBEARER needs it, because unsigned tokens are not supported";
        let endpoint = Endpoint::read(TOKEN_URL, lookup, context, options)?;
        let endpoint = endpoint.ok_or(SettingError::new(TOKEN_URL, reason))?;
        let is_http = matches!(endpoint.location, Location::Http(_));
        let factor_key = "sasl.login.refresh.window.factor";
        let refresh_factor = number(lookup, factor_key, 0.8)?;
        if !(0.5..=1.0).contains(&refresh_factor) {
            return Err(SettingError::new(factor_key, "it must be between 0.5 and 1.0"));
        }
        let seconds = |key, default| number(lookup, key, default).map(Duration::from_secs);
        Ok(Self {
            endpoint,
            request: is_http.then(|| TokenRequest::read(lookup, context)).transpose()?,
            extensions: extensions(context)?,
            backoff: RetryBackoff {
                initial_ms: number(lookup, "sasl.login.retry.backoff.ms", 100)?,
                max_ms: number(lookup, "sasl.login.retry.backoff.max.ms", 10_000)?,
            },
            refresh_factor,
            refresh_period_min: seconds("sasl.login.refresh.min.period.seconds", 60)?,
            refresh_buffer: seconds("sasl.login.refresh.buffer.seconds", 300)?,
        })
    }

    /// The token in the content of the file or in the response of the endpoint.
    pub fn token(&self, bytes: &[u8]) -> Option<AccessToken> {
        let checked = |value: &str, lifetime| {
            let value = value.trim();
            is_valid_token(value).then(|| AccessToken { value: Secret::new(value), lifetime })
        };
        if self.request.is_none() {
            return checked(str::from_utf8(bytes).ok()?, Duration::ZERO);
        }
        let response = parse_object(bytes)?;
        let value = response.text("access_token").or_else(|| response.text("id_token"))?;
        let of_claims = unverified_claims(value)
            .and_then(|claims| claims.integer("exp")?.checked_sub(claims.integer("iat")?));
        let seconds = response.integer("expires_in").into_iter().chain(of_claims).min();
        let seconds = seconds.unwrap_or(0).clamp(0, u32::MAX.into());
        checked(value, Duration::from_secs(seconds.unsigned_abs()))
    }

    /// The age at which a token with this lifetime is replaced.
    pub fn refresh_age(&self, lifetime: Duration) -> Duration {
        let age = lifetime.mul_f64(self.refresh_factor);
        match lifetime.checked_sub(self.refresh_buffer) {
            Some(latest) if latest >= self.refresh_period_min => {
                age.clamp(self.refresh_period_min, latest)
            }
            _ => age,
        }
    }
}

impl TokenRequest {
    fn read(lookup: &Lookup<'_>, context: &LoginContext) -> Result<Self, SettingError> {
        let is_encoded = non_blank(lookup, "sasl.oauthbearer.header.urlencode")
            .is_some_and(|value| value.eq_ignore_ascii_case("true"));
        let value = |key, option| {
            let of_module = context.oauth_option(option).map(str::trim).filter(|it| !it.is_empty());
            let value = non_blank(lookup, key).or(of_module)?;
            Some(if is_encoded { form_encoded(value) } else { value.to_owned() })
        };
        let required = |key, option| {
            let reason = format!("it is not set, and the login module has no {option}");
            value(key, option).ok_or(SettingError::new(key, reason))
        };
        let id = required("sasl.oauthbearer.client.credentials.client.id", "clientId")?;
        let secret = required("sasl.oauthbearer.client.credentials.client.secret", "clientSecret")?;
        let authorization = format!("Basic {}", BASE64_STANDARD.encode(format!("{id}:{secret}")));
        let scope = value("sasl.oauthbearer.scope", "scope").map(|it| format!("&scope={it}"));
        let form = format!("grant_type=client_credentials{}", scope.unwrap_or_default());
        Ok(Self { authorization: Secret::new(authorization), form })
    }

    /// The standard error code in the body of a response that rejects a request.
    pub fn error_code(body: &[u8]) -> Option<&'static str> {
        let response = parse_object(body)?;
        let error = response.text("error").or_else(|| response.text("errorCode"))?;
        ERROR_CODES.into_iter().find(|code| *code == error)
    }
}

fn check_implementations(lookup: &Lookup<'_>) -> Result<(), SettingError> {
    reject_java_class(lookup, "sasl.oauthbearer.jwt.retriever.class", &RETRIEVERS)?;
    let validators = [&VERIFYING_VALIDATORS[..], &[CLIENT_VALIDATOR]].concat();
    reject_java_class(lookup, "sasl.oauthbearer.jwt.validator.class", &validators)?;
    let reason = "JWT assertions are not implemented; use a client secret, or a token in a file";
    let assertion = ASSERTION_KEYS.into_iter().find(|key| non_blank(lookup, key).is_some());
    assertion.map_or(Ok(()), |key| Err(SettingError::new(key, reason)))
}

/// The options `extension_NAME` of the login module.
fn extensions(context: &LoginContext) -> Result<Extensions, SettingError> {
    let options = context.oauth_options();
    let options = options.filter_map(|(name, it)| Some((name.strip_prefix("extension_")?, it)));
    let checked = options.map(|(name, value)| match is_valid_extension(name, value.reveal()) {
        true => Ok((name.to_owned(), value.clone())),
        false => Err(SettingError::new("sasl.jaas.config", format!("extension_{name} is invalid"))),
    });
    checked.collect()
}

fn form_encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}
