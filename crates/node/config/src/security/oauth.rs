//! The settings with which a listener validates OAUTHBEARER tokens.
//!
//! Invariant: settings with which Kafka would accept unsigned tokens are an error.

use std::time::Duration;

use security::SettingError;
use security::jaas::LoginContext;
use security::java_options::JavaOptions;
use security::sasl::oauth::{
    Endpoint, RetryBackoff, TokenRules, VALIDATOR_HANDLERS, VERIFYING_VALIDATORS,
};

use super::scope::Scope;

const HANDLER: &str = "sasl.server.callback.handler.class";
const VALIDATOR: &str = "sasl.oauthbearer.jwt.validator.class";
const JWKS_URL: &str = "sasl.oauthbearer.jwks.endpoint.url";

/// The validation of a listener's tokens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OAuthConfig {
    pub rules: TokenRules,
    /// The source of the key set.
    pub jwks: Endpoint,
    pub refresh_interval: Duration,
    pub backoff: RetryBackoff,
}

impl OAuthConfig {
    /// `scope` is that of the mechanism.
    pub(super) fn new(
        scope: &Scope<'_>,
        context: &LoginContext,
        options: &JavaOptions,
    ) -> Result<Self, SettingError> {
        // Kafka reads the handler only with the prefix of the mechanism.
        if !scope.own(HANDLER).is_some_and(|class| VALIDATOR_HANDLERS.contains(&class.trim())) {
            let reason = format!(
                "OAUTHBEARER would accept unsigned tokens; set {}{HANDLER}={}",
                scope.prefix(),
                VALIDATOR_HANDLERS[0]
            );
            return Err(SettingError::new(HANDLER, reason));
        }
        let validator = scope.get_or_default(VALIDATOR);
        if !VERIFYING_VALIDATORS.contains(&validator) {
            let reason =
                format!("{validator} is not one of Kafka's classes that verify signatures");
            return Err(SettingError::new(VALIDATOR, reason));
        }
        let jwks = Endpoint::read(JWKS_URL, &|key| scope.get(key), context, options)?;
        let reason = "OAUTHBEARER needs it to verify the signatures of tokens";
        let refresh_ms = scope.number("sasl.oauthbearer.jwks.endpoint.refresh.ms")?;
        Ok(Self {
            jwks: jwks.ok_or(SettingError::new(JWKS_URL, reason))?,
            rules: rules(scope)?,
            refresh_interval: Duration::from_millis(refresh_ms),
            backoff: RetryBackoff {
                initial_ms: scope.number("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms")?,
                max_ms: scope.number("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms")?,
            },
        })
    }
}

fn rules(scope: &Scope<'_>) -> Result<TokenRules, SettingError> {
    let expected = |key, waiver| match scope.get_or_default(key) {
        "" if scope.get_or_default(waiver).eq_ignore_ascii_case("true") => Ok(None),
        "" => Err(SettingError::new(key, format!("it must be set, unless {waiver} is true"))),
        value => Ok(Some(value)),
    };
    let issuer =
        expected("sasl.oauthbearer.expected.issuer", "sasl.oauthbearer.allow.unverified.issuer")?;
    let audiences = expected(
        "sasl.oauthbearer.expected.audience",
        "sasl.oauthbearer.allow.unverified.audience",
    )?;
    let audiences = audiences.into_iter().flat_map(|list| list.split(','));
    Ok(TokenRules {
        issuer: issuer.map(str::to_owned),
        audiences: audiences.map(|audience| audience.trim().to_owned()).collect(),
        clock_skew_seconds: scope.number("sasl.oauthbearer.clock.skew.seconds")?,
        subject_claim: scope.get_or_default("sasl.oauthbearer.sub.claim.name").to_owned(),
        scope_claim: scope.get_or_default("sasl.oauthbearer.scope.claim.name").to_owned(),
    })
}
