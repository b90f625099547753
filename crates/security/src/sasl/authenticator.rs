//! The SASL state of one connection on a server.
//!
//! ```text
//! no session ──SaslHandshake──> exchange ──tokens──> session ──SaslHandshake──> exchange ...
//! ```
//!
//! Invariants:
//! - Without a valid session, only ApiVersions reaches the service, and only before the handshake.
//! - The principal and the mechanism of a connection never change.
//! - Every error is final: the caller closes the connection.
//! - A client is told the same for an unknown user and a wrong password.

use std::collections::BTreeMap;
use std::num::NonZeroU64;

use protocol::{ApiKey, ErrorCode};
use thiserror::Error;

use super::scram::server::ServerExchange;
use super::scram::{ScramCredentials, ScramMechanism};
use super::{Mechanism, plain};
use crate::{Principal, Secret};

/// The most ApiVersions requests before the handshake. A client needs several only to find a
/// version; the limit bounds the responses that it can leave unread.
const API_VERSIONS_COUNT_MAX: u8 = 4;

/// The SASL settings of a listener.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SaslServerConfig {
    pub mechanisms: Vec<EnabledMechanism>,
    /// The passwords of the users that PLAIN admits.
    pub plain_users: BTreeMap<String, Secret>,
    /// `sasl.server.max.receive.size`: the largest frame before authentication.
    pub frame_bytes_max: usize,
}

/// A mechanism of `sasl.enabled.mechanisms`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EnabledMechanism {
    pub mechanism: Mechanism,
    /// `connections.max.reauth.ms`.
    pub session_lifetime_ms: Option<NonZeroU64>,
}

/// The inputs for checking a token.
#[derive(Debug, Clone, Copy)]
pub struct TokenContext<'a> {
    pub config: &'a SaslServerConfig,
    pub scram: &'a dyn ScramCredentials,
    /// Random and alphanumeric, and never used twice.
    pub nonce: &'a str,
    /// Monotonic time.
    pub now_ms: u64,
}

/// The state machine; it starts without a session.
#[derive(Debug, Default)]
pub struct Authenticator {
    session: Option<Session>,
    exchange: Option<Exchange>,
    api_versions_count: u8,
}

/// The handler of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    Service,
    /// [`Authenticator::handshake`].
    Handshake,
    /// [`Authenticator::authenticate`].
    Authenticate,
}

/// The response to a valid token.
#[derive(Debug, PartialEq, Eq)]
pub struct Challenge {
    pub token: Secret<Vec<u8>>,
    /// The principal, once the exchange is complete.
    pub principal: Option<Principal>,
    /// The time within which the client must re-authenticate; 0 if it need not.
    pub session_lifetime_ms: u64,
}

/// Reasons why a connection is closed, as the log has them. Only the names of existing users
/// appear, because any other text from the client may be a password.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SaslError {
    #[error(
        "the client sent {} without completing SASL authentication; its security.protocol must be \
         SASL_PLAINTEXT or SASL_SSL, as the listener's",
        .0.name()
    )]
    UnexpectedRequest(ApiKey),
    #[error("the {} request is malformed, or its version is not supported", .0.name())]
    MalformedRequest(ApiKey),
    #[error("the client requested a SASL mechanism that is not in sasl.enabled.mechanisms")]
    UnsupportedMechanism,
    #[error("the SASL session has expired, and the client did not re-authenticate")]
    SessionExpired,
    #[error("unknown user for {}", .0.name())]
    UnknownUser(Mechanism),
    #[error("wrong password of user {user:?} for {}", .mechanism.name())]
    WrongPassword { mechanism: Mechanism, user: String },
    #[error("the {0} message is malformed, or has another nonce")]
    MalformedScram(ScramMechanism),
    #[error("delegation tokens are not supported")]
    DelegationToken(ScramMechanism),
    #[error("Invalid SASL/PLAIN response: expected 3 tokens, got {0}")]
    PlainFieldCount(usize),
    #[error("Authentication failed: {0} not specified")]
    PlainFieldMissing(&'static str),
    #[error(
        "Authentication failed: Client requested an authorization id that is different from \
         username"
    )]
    AuthorizationId,
    #[error(
        "SASL mechanism '{}' requested by client is not supported for re-authentication of \
         mechanism '{}'",
        .to.name(),
        .from.name()
    )]
    MechanismChanged { from: Mechanism, to: Mechanism },
    #[error(
        "Cannot change principals during re-authentication from {}.{}: {}.{}",
        .from.kind(), .from.name(), .to.kind(), .to.name()
    )]
    PrincipalChanged { from: Principal, to: Principal },
}

#[derive(Debug)]
struct Session {
    mechanism: Mechanism,
    principal: Principal,
    expires_at_ms: Option<u64>,
}

#[derive(Debug)]
struct Exchange {
    enabled: EnabledMechanism,
    /// After a handshake of version 0, tokens are frames without a request header.
    has_bare_tokens: bool,
    scram: Option<Box<ServerExchange>>,
}

impl Authenticator {
    /// Whether the client has authenticated, even if its session has expired since.
    pub const fn has_session(&self) -> bool {
        self.session.is_some()
    }

    /// Whether the next frame is a token for [`Self::authenticate`] rather than a request.
    pub fn expects_bare_token(&self) -> bool {
        self.exchange.as_ref().is_some_and(|exchange| exchange.has_bare_tokens)
    }

    /// Decides who handles a request.
    ///
    /// # Errors
    /// When the request is not allowed in this state.
    pub fn route(&mut self, key: ApiKey, now_ms: u64) -> Result<Route, SaslError> {
        let expiry = self.session.as_ref().map(|session| session.expires_at_ms);
        match (&self.exchange, expiry, key) {
            (Some(_), _, ApiKey::SaslAuthenticate) => Ok(Route::Authenticate),
            (None, None | Some(Some(_)), ApiKey::SaslHandshake) => Ok(Route::Handshake),
            (None, None, ApiKey::ApiVersions)
                if self.api_versions_count < API_VERSIONS_COUNT_MAX =>
            {
                self.api_versions_count += 1;
                Ok(Route::Service)
            }
            (Some(_), _, _) | (None, None, _) => Err(SaslError::UnexpectedRequest(key)),
            (None, Some(Some(at_ms)), _) if now_ms > at_ms => Err(SaslError::SessionExpired),
            // The service rejects a second handshake of a session without a lifetime.
            (None, Some(_), _) => Ok(Route::Service),
        }
    }

    /// Handles a SaslHandshake request of this version.
    ///
    /// # Errors
    /// When the mechanism is not enabled.
    pub fn handshake(
        &mut self,
        config: &SaslServerConfig,
        mechanism: &str,
        version: i16,
    ) -> Result<(), SaslError> {
        let enabled = config.mechanisms.iter().find(|it| it.mechanism.name() == mechanism);
        let enabled = *enabled.ok_or(SaslError::UnsupportedMechanism)?;
        self.exchange = Some(Exchange { enabled, has_bare_tokens: version == 0, scram: None });
        Ok(())
    }

    /// Handles the next token of the exchange.
    ///
    /// # Errors
    /// When authentication fails.
    pub fn authenticate(
        &mut self,
        token: &[u8],
        context: TokenContext<'_>,
    ) -> Result<Challenge, SaslError> {
        let unexpected = SaslError::UnexpectedRequest(ApiKey::SaslAuthenticate);
        let exchange = self.exchange.as_mut().ok_or(unexpected)?;
        let EnabledMechanism { mechanism, session_lifetime_ms } = exchange.enabled;
        if let Some(session) = self.session.as_ref().filter(|it| it.mechanism != mechanism) {
            return Err(SaslError::MechanismChanged { from: session.mechanism, to: mechanism });
        }
        let (user, token) = match (mechanism, exchange.scram.take()) {
            (Mechanism::Plain, _) => (plain::verify(token, &context.config.plain_users)?, vec![]),
            (Mechanism::Scram(_), Some(scram)) => scram.finish(token)?,
            (Mechanism::Scram(mechanism), None) => {
                let (scram, token) =
                    ServerExchange::start(mechanism, token, context.scram, context.nonce)?;
                exchange.scram = Some(Box::new(scram));
                let token = Secret::new(token);
                return Ok(Challenge { token, principal: None, session_lifetime_ms: 0 });
            }
        };
        let principal = Principal::user(&user);
        if let Some(session) = self.session.as_ref().filter(|it| it.principal != principal) {
            let from = session.principal.clone();
            return Err(SaslError::PrincipalChanged { from, to: principal });
        }
        let expires_at_ms = session_lifetime_ms.map(|ms| context.now_ms.saturating_add(ms.get()));
        self.session = Some(Session { mechanism, principal: principal.clone(), expires_at_ms });
        self.exchange = None;
        Ok(Challenge {
            token: Secret::new(token),
            principal: Some(principal),
            session_lifetime_ms: session_lifetime_ms.map_or(0, NonZeroU64::get),
        })
    }
}

impl SaslError {
    /// The error code of the response.
    pub const fn error_code(&self) -> ErrorCode {
        match self {
            Self::UnsupportedMechanism => ErrorCode::UNSUPPORTED_SASL_MECHANISM,
            _ => ErrorCode::SASL_AUTHENTICATION_FAILED,
        }
    }

    /// The message of the response, in Kafka's words. It does not reveal whether a user exists.
    pub fn client_message(&self, is_reauthentication: bool) -> String {
        let mechanism = match self {
            Self::UnknownUser(mechanism) | Self::WrongPassword { mechanism, .. } => *mechanism,
            Self::MalformedScram(scram) | Self::DelegationToken(scram) => Mechanism::Scram(*scram),
            other => return other.to_string(),
        };
        let prefix = if is_reauthentication { "re-" } else { "" };
        match mechanism {
            Mechanism::Plain => "Authentication failed: Invalid username or password".to_owned(),
            Mechanism::Scram(name) => format!(
                "Authentication failed during {prefix}authentication due to invalid credentials \
                 with SASL mechanism {name}"
            ),
        }
    }
}
