//! Runs the server side of SASL on one connection. This module decodes the SASL requests for the
//! [`Authenticator`], which makes the decisions, and encodes the responses.
//!
//! Invariant: the listener's settings are read again for each step, so a re-authentication is
//! checked against the current credentials.

use super::reply::Reply;
use super::revocation::Revocation;
use super::security::{ListenerSecurity, SaslAcceptor};
use super::service::Request;
use crate::BoxFuture;
use crate::blocking::run_blocking;
use crate::nonce::nonce;
use protocol::ErrorCode;
use protocol::generated::{
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};
use protocol::wire::{Message, Reader};
use security::Principal;
use security::sasl::{Authenticator, Challenge, Mechanism, Route, SaslError, TokenContext};
use std::mem;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, watch};
use tokio::time::Instant;

pub(super) struct Sasl {
    authenticator: Authenticator,
    blocking: Arc<Semaphore>,
    security: watch::Receiver<ListenerSecurity>,
    origin: Instant,
    /// The deletion of the credential that the current SCRAM exchange has looked up.
    scram_deletion: Option<BoxFuture<'static, ()>>,
    /// The revocation of the latest login, until the connection takes it.
    pub(super) revocation: Option<Revocation>,
}

/// The result of a frame that the SASL layer handles instead of the service: a SaslHandshake
/// request, a token, or a request that is rejected in the connection's authentication state.
pub(super) struct Step {
    /// The response to send, or `None` if the step has no response.
    pub(super) reply: Option<Reply>,
    /// The authenticated principal if the exchange is complete, `Ok(None)` if the exchange
    /// continues, or the error if it has failed.
    pub(super) outcome: Result<Option<Principal>, SaslError>,
}

impl Sasl {
    /// Creates the SASL state for a new connection. Returns `None` if the listener does not use
    /// SASL.
    pub(super) fn new(
        security: &watch::Receiver<ListenerSecurity>,
        blocking: &Arc<Semaphore>,
    ) -> Option<Box<Self>> {
        security.borrow().sasl.as_ref()?;
        let (authenticator, security) = (Authenticator::default(), security.clone());
        Some(Box::new(Self {
            authenticator,
            blocking: Arc::clone(blocking),
            security,
            origin: Instant::now(),
            scram_deletion: None,
            revocation: None,
        }))
    }

    pub(super) const fn has_session(&self) -> bool {
        self.authenticator.has_session()
    }

    pub(super) fn expects_bare_token(&self) -> bool {
        self.authenticator.expects_bare_token()
    }

    pub(super) fn frame_bytes_max(&self) -> usize {
        self.acceptor().config.frame_bytes_max
    }

    pub(super) fn failure_delay(&self) -> Duration {
        self.acceptor().failure_delay
    }

    /// Handles a request if it is part of the SASL exchange, or rejects it if the connection may
    /// not send it in its current state. Returns `None` if the request should be passed to the
    /// service.
    pub(super) async fn intercept(&mut self, request: &Request) -> Option<Step> {
        let key = request.context.api_key;
        let step = match self.authenticator.route(key, self.now_ms()) {
            Ok(Route::Service) => return None,
            Ok(Route::Handshake) => self.handshake(request),
            // Box this large future, so that it does not increase the memory of every connection's
            // task.
            Ok(Route::Authenticate) => Box::pin(self.authenticate(request)).await,
            Err(error) => return Some(Step { reply: None, outcome: Err(error) }),
        };
        Some(step.unwrap_or(Step { reply: None, outcome: Err(SaslError::MalformedRequest(key)) }))
    }

    /// Handles a raw SASL token, which a client sends without a request header after SaslHandshake
    /// version 0. This format cannot carry an error, so a failure has no response.
    pub(super) async fn bare_token(&mut self, token: &[u8]) -> Step {
        let challenge = self.check(token).await;
        let with_token = challenge.as_ref().ok().filter(|challenge| challenge.has_token);
        let reply = with_token.map(|challenge| Reply::bare(challenge.token.reveal()));
        Step { reply, outcome: challenge.map(|challenge| challenge.principal) }
    }

    fn handshake(&mut self, request: &Request) -> Option<Step> {
        let SaslHandshakeRequest { mechanism } = decode(request)?;
        let config = self.acceptor().config;
        let outcome =
            self.authenticator.handshake(&config, &mechanism, request.context.api_version);
        let response = SaslHandshakeResponse {
            error_code: outcome.as_ref().err().map_or(ErrorCode::NONE, SaslError::error_code),
            mechanisms: config.mechanisms.iter().map(|it| it.mechanism.name().into()).collect(),
        };
        let reply = Reply::new(&request.context, &response, Vec::new()).ok()?;
        Some(Step { reply: Some(reply), outcome: outcome.map(|()| None) })
    }

    async fn authenticate(&mut self, request: &Request) -> Option<Step> {
        let SaslAuthenticateRequest { auth_bytes } = decode(request)?;
        let is_reauthentication = self.has_session();
        let challenge = self.check(&auth_bytes).await;
        let response = match &challenge {
            Ok(challenge) => SaslAuthenticateResponse {
                auth_bytes: challenge.token.reveal().into(),
                session_lifetime_ms: challenge.session_lifetime_ms as i64,
                ..SaslAuthenticateResponse::default()
            },
            Err(error) if error.is_transient() => {
                return Some(Step { reply: None, outcome: Err(error.clone()) });
            }
            Err(error) => SaslAuthenticateResponse {
                error_code: error.error_code(),
                error_message: Some(error.client_message(is_reauthentication).into()),
                ..SaslAuthenticateResponse::default()
            },
        };
        let reply = Reply::new(&request.context, &response, Vec::new()).ok()?;
        Some(Step { reply: Some(reply), outcome: challenge.map(|challenge| challenge.principal) })
    }

    /// Checks a token, and starts to watch the credential that the token names.
    async fn check(&mut self, token: &[u8]) -> Result<Challenge, SaslError> {
        let challenge = self.verify(token).await?;
        let Some(revocations) = self.acceptor().revocations else { return Ok(challenge) };
        match challenge.principal.clone() {
            None => {
                let login = self.authenticator.pending_scram_login();
                self.scram_deletion = login.map(|login| revocations.watch(login));
            }
            Some(user) if self.authenticator.mechanism() == Some(Mechanism::Plain) => {
                self.revocation = Some(Revocation::of_plain_user(user, self.security.clone()));
            }
            Some(user) => {
                let deletion = self.scram_deletion.take();
                self.revocation = deletion.map(|deleted| Revocation::new(user, deleted));
            }
        }
        Ok(challenge)
    }

    async fn verify(&mut self, token: &[u8]) -> Result<Challenge, SaslError> {
        let (acceptor, now_ms) = (self.acceptor(), self.now_ms());
        let check = move |authenticator: &mut Authenticator, token: &[u8]| {
            let context = TokenContext {
                config: &acceptor.config,
                scram: &*acceptor.scram,
                oauth: acceptor.oauth.as_deref(),
                kerberos: acceptor.kerberos.as_deref(),
                nonce: &nonce(),
                now_ms,
            };
            authenticator.authenticate(token, context)
        };
        if !self.authenticator.may_block(token) {
            return check(&mut self.authenticator, token);
        }
        let (mut authenticator, token) = (mem::take(&mut self.authenticator), token.to_vec());
        let permit = Arc::clone(&self.blocking).acquire_owned().await;
        let challenge;
        (challenge, self.authenticator) = run_blocking(move || {
            let _permit = permit;
            (check(&mut authenticator, &token), authenticator)
        })
        .await;
        challenge
    }

    pub(super) fn refusal(&self) -> Option<SaslError> {
        self.authenticator.refusal()
    }

    fn acceptor(&self) -> SaslAcceptor {
        self.security.borrow().sasl.clone().expect("the protocol of a listener never changes")
    }

    fn now_ms(&self) -> u64 {
        self.origin.elapsed().as_millis() as u64
    }
}

fn decode<'a, M: Message<'a>>(request: &'a Request) -> Option<M> {
    let (key, version) = (request.context.api_key, request.context.api_version);
    let decode = || M::decode(&mut Reader::for_request(request.body()), version).ok();
    key.stable_versions().contains(&version).then(decode)?
}
