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
//! - A session ends with the token that it was opened with.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::time::Duration;

use protocol::{ApiKey, ErrorCode, mutant};
use thiserror::Error;

use super::kerberos::{self, KerberosError, KerberosService};
use super::oauth::message::{ClientFirst, REFUSAL};
use super::oauth::{TokenError, TokenValidator};
use super::scram::server::{ServerExchange, is_token_extension};
use super::scram::{ScramCredentials, ScramLogin, ScramMechanism};
use super::{Mechanism, plain};
use crate::{Principal, Secret};

/// The most ApiVersions requests before the handshake. A client needs several only to find a
/// version; the limit bounds the responses that it can leave unread.
const API_VERSIONS_COUNT_MAX: u8 = 4;
/// The least time between the starts of two re-authentications of a connection, as in Kafka.
pub const REAUTHENTICATION_INTERVAL: Duration = Duration::from_secs(1);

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
    /// Set if OAUTHBEARER is enabled.
    pub oauth: Option<&'a dyn TokenValidator>,
    /// Set if GSSAPI is enabled.
    pub kerberos: Option<&'a KerberosService>,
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
    /// The start of the last re-authentication.
    reauthenticated_ms: Option<u64>,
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
    /// False at the end of GSSAPI. A client that sends bare tokens then expects no frame.
    pub has_token: bool,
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
    #[error("the OAUTHBEARER message is malformed")]
    MalformedBearer,
    #[error("invalid OAUTHBEARER token: {0}")]
    InvalidToken(TokenError),
    #[error("GSSAPI: {0}")]
    Kerberos(#[from] KerberosError),
    #[error("the delegation token is unknown or has expired, or tokens are disabled")]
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
    /// None before the first token.
    progress: Option<Progress>,
}

#[derive(Debug)]
enum Progress {
    Scram(Box<ServerExchange>),
    /// An OAUTHBEARER token was rejected. Unlike in Kafka, the client cannot try another one.
    Refused(TokenError),
    Kerberos(kerberos::ServerExchange),
}

/// The result of a successful exchange.
#[derive(Debug)]
pub(super) struct Identity {
    pub(super) principal: Principal,
    /// The end of its token, in monotonic time.
    pub(super) expires_at_ms: Option<u64>,
}

impl SaslServerConfig {
    pub fn has(&self, mechanism: Mechanism) -> bool {
        self.mechanisms.iter().any(|enabled| enabled.mechanism == mechanism)
    }
}

impl Authenticator {
    /// Whether the client has authenticated, even if its session has expired since.
    pub const fn has_session(&self) -> bool {
        self.session.is_some()
    }

    /// The mechanism of the session, if the client has authenticated.
    pub fn mechanism(&self) -> Option<Mechanism> {
        self.session.as_ref().map(|session| session.mechanism)
    }

    /// The credential that the current SCRAM exchange has looked up, and the client has yet to
    /// prove.
    pub fn pending_scram_login(&self) -> Option<ScramLogin> {
        match &self.exchange.as_ref()?.progress {
            Some(Progress::Scram(scram)) => scram.login(),
            _ => None,
        }
    }

    /// Whether the next frame is a token for [`Self::authenticate`] rather than a request.
    pub fn expects_bare_token(&self) -> bool {
        self.exchange.as_ref().is_some_and(|exchange| exchange.has_bare_tokens)
    }

    /// Whether [`Self::authenticate`] may block for this token: the check of a Kerberos ticket
    /// uses files, and the first login with a delegation token derives its key.
    pub fn may_block(&self, token: &[u8]) -> bool {
        let first = self.exchange.as_ref().filter(|exchange| exchange.progress.is_none());
        match first.map(|exchange| exchange.enabled.mechanism) {
            Some(Mechanism::Gssapi) => true,
            Some(Mechanism::Scram(_)) => token.split(|byte| *byte == b',').any(is_token_extension),
            _ => false,
        }
    }

    /// Decides who handles a request.
    ///
    /// # Errors
    /// When the request is not allowed in this state.
    pub fn route(&mut self, key: ApiKey, now_ms: u64) -> Result<Route, SaslError> {
        let expiry = self.session.as_ref().map(|session| session.expires_at_ms);
        match (&self.exchange, expiry, key) {
            (Some(_), _, ApiKey::SaslAuthenticate) => Ok(Route::Authenticate),
            (None, None, ApiKey::SaslHandshake) => Ok(Route::Handshake),
            (None, Some(Some(_)), ApiKey::SaslHandshake) if self.may_reauthenticate(now_ms) => {
                self.reauthenticated_ms = Some(now_ms);
                Ok(Route::Handshake)
            }
            (None, None, ApiKey::ApiVersions)
                if self.api_versions_count < API_VERSIONS_COUNT_MAX =>
            {
                self.api_versions_count += 1;
                Ok(Route::Service)
            }
            (Some(_), _, _) | (None, None, _) => {
                Err(self.refusal().unwrap_or(SaslError::UnexpectedRequest(key)))
            }
            (None, Some(Some(at_ms)), _) if now_ms > at_ms => Err(SaslError::SessionExpired),
            // The service rejects a handshake that is too early, or whose session has no lifetime.
            (None, Some(_), _) => Ok(Route::Service),
        }
    }

    /// The rejection of a token that the client has not acknowledged. Some clients never do.
    pub fn refusal(&self) -> Option<SaslError> {
        match self.exchange.as_ref()?.progress {
            Some(Progress::Refused(error)) => Some(SaslError::InvalidToken(error)),
            _ => None,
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
        self.exchange = Some(Exchange { enabled, has_bare_tokens: version == 0, progress: None });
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
        let (token, identity) = exchange.step(token, context)?;
        let token = Secret::new(token);
        let Some(Identity { principal, expires_at_ms }) = identity else {
            return Ok(Challenge {
                token,
                has_token: true,
                principal: None,
                session_lifetime_ms: 0,
            });
        };
        if let Some(session) = self.session.as_ref().filter(|it| it.principal != principal) {
            let from = session.principal.clone();
            return Err(SaslError::PrincipalChanged { from, to: principal });
        }
        mutant!(sessions_outlive_their_tokens: expires_at_ms = None);
        let limit_ms = session_lifetime_ms.map(|ms| context.now_ms.saturating_add(ms.get()));
        let expires_at_ms = limit_ms.into_iter().chain(expires_at_ms).min();
        self.session = Some(Session { mechanism, principal: principal.clone(), expires_at_ms });
        self.exchange = None;
        let session_lifetime_ms = expires_at_ms.map_or(0, |ms| ms.saturating_sub(context.now_ms));
        let has_token = mechanism != Mechanism::Gssapi;
        Ok(Challenge { token, has_token, principal: Some(principal), session_lifetime_ms })
    }

    fn may_reauthenticate(&self, now_ms: u64) -> bool {
        let interval_ms = REAUTHENTICATION_INTERVAL.as_millis() as u64;
        self.reauthenticated_ms.is_none_or(|at_ms| now_ms.saturating_sub(at_ms) >= interval_ms)
    }
}

impl Identity {
    pub(super) fn of_user(user: &str) -> Self {
        Self { principal: Principal::user(user), expires_at_ms: None }
    }
}

impl Exchange {
    /// Returns the server's next token, and the client's identity once it is proven.
    fn step(
        &mut self,
        token: &[u8],
        context: TokenContext<'_>,
    ) -> Result<(Vec<u8>, Option<Identity>), SaslError> {
        let service = context.kerberos.ok_or(SaslError::UnsupportedMechanism);
        match (self.progress.take(), self.enabled.mechanism) {
            (Some(Progress::Scram(scram)), _) => {
                let (identity, token) = scram.finish(token)?;
                Ok((token, Some(identity)))
            }
            (Some(Progress::Refused(error)), _) => Err(SaslError::InvalidToken(error)),
            (Some(Progress::Kerberos(mut exchange)), _) => {
                let (token, user) = exchange.step(token, service?)?;
                self.progress = Some(Progress::Kerberos(exchange));
                Ok((token, user.as_deref().map(Identity::of_user)))
            }
            (None, Mechanism::Plain) => {
                let user = plain::verify(token, &context.config.plain_users)?;
                Ok((Vec::new(), Some(Identity::of_user(&user))))
            }
            (None, Mechanism::Scram(mechanism)) => {
                let (scram, token) = ServerExchange::start(mechanism, token, context)?;
                self.progress = Some(Progress::Scram(Box::new(scram)));
                Ok((token, None))
            }
            (None, Mechanism::OAuthBearer) => self.bearer_step(token, context),
            (None, Mechanism::Gssapi) => {
                let (exchange, token) = kerberos::ServerExchange::start(token, service?)?;
                self.progress = Some(Progress::Kerberos(exchange));
                Ok((token, None))
            }
        }
    }

    fn bearer_step(
        &mut self,
        message: &[u8],
        context: TokenContext<'_>,
    ) -> Result<(Vec<u8>, Option<Identity>), SaslError> {
        let first = ClientFirst::parse(message).ok_or(SaslError::MalformedBearer)?;
        match context.oauth.ok_or(SaslError::UnsupportedMechanism)?.validate(first.token) {
            Ok(token) if first.authorization_id.is_some_and(|id| id != token.subject) => {
                Err(SaslError::AuthorizationId)
            }
            Ok(token) => {
                let principal = Principal::user(&token.subject);
                let expires_at_ms = Some(context.now_ms.saturating_add(token.lifetime_ms));
                Ok((Vec::new(), Some(Identity { principal, expires_at_ms })))
            }
            Err(error) => {
                self.progress = Some(Progress::Refused(error));
                Ok((REFUSAL.into(), None))
            }
        }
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

    /// Whether the client should retry. It then gets no response, because clients treat a failed
    /// authentication as fatal.
    pub const fn is_transient(&self) -> bool {
        matches!(self, Self::Kerberos(KerberosError::Library(error)) if error.is_transient)
    }

    /// The message of the response, in Kafka's words. It does not reveal whether a user exists.
    pub fn client_message(&self, is_reauthentication: bool) -> String {
        let mechanism = match self {
            Self::UnknownUser(mechanism) | Self::WrongPassword { mechanism, .. } => *mechanism,
            Self::MalformedScram(scram) | Self::DelegationToken(scram) => Mechanism::Scram(*scram),
            Self::MalformedBearer => Mechanism::OAuthBearer,
            Self::Kerberos(_) => Mechanism::Gssapi,
            Self::InvalidToken(_) => return REFUSAL.to_owned(),
            other => return other.to_string(),
        };
        let prefix = if is_reauthentication { "re-" } else { "" };
        match mechanism {
            Mechanism::Plain => "Authentication failed: Invalid username or password".to_owned(),
            _ => format!(
                "Authentication failed during {prefix}authentication due to invalid credentials \
                 with SASL mechanism {}",
                mechanism.name()
            ),
        }
    }
}
