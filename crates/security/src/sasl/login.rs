//! A client's SASL exchange: the tokens that it sends, and its checks of the server's tokens.

use thiserror::Error;

use super::scram::client::{ClientExchange, ServerSignature};
use super::{Mechanism, plain};
use crate::jaas::LoginContext;
use crate::{Secret, SettingError};

/// The identity with which a client, or a node as a client, logs in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Credentials {
    pub mechanism: Mechanism,
    pub user: String,
    pub password: Secret,
    /// Whether user and password are the id and the HMAC of a delegation token.
    pub is_delegation_token: bool,
}

/// An exchange that waits for the server's next token.
#[derive(Debug)]
pub struct Login(Step);

#[derive(Debug)]
enum Step {
    Plain,
    ScramFirst(ClientExchange),
    ScramFinal(ServerSignature),
}

/// Reasons why a client does not accept the server's token.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum LoginError {
    #[error("the server's SCRAM message is malformed, or has another nonce")]
    Malformed,
    #[error("the server demands {0} SCRAM iterations, which is outside the accepted range")]
    Iterations(u32),
    #[error("the server did not prove that it knows the SCRAM credential")]
    ServerSignature,
}

impl Credentials {
    /// The `username` and `password` of a JAAS configuration.
    ///
    /// # Errors
    /// When one is missing, or a login module is not supported.
    pub fn from_jaas(mechanism: Mechanism, context: &LoginContext) -> Result<Self, SettingError> {
        let error = |reason: String| SettingError::new("sasl.jaas.config", reason);
        context.check_modules().map_err(|cause| error(cause.to_string()))?;
        let option = |name: &str| {
            let missing = || error(format!("the login module has no {name}"));
            context.login_option(name).cloned().ok_or_else(missing)
        };
        let is_true = |value: Secret| value.reveal().eq_ignore_ascii_case("true");
        Ok(Self {
            mechanism,
            user: option("username")?.reveal().clone(),
            password: option("password")?,
            is_delegation_token: option("tokenauth").is_ok_and(is_true),
        })
    }
}

impl Login {
    /// Starts an exchange, and returns the first token. `nonce` is random and alphanumeric.
    pub fn start(credentials: &Credentials, nonce: &str) -> (Self, Vec<u8>) {
        match credentials.mechanism {
            Mechanism::Plain => {
                (Self(Step::Plain), plain::token(&credentials.user, &credentials.password))
            }
            Mechanism::Scram(mechanism) => {
                let (exchange, token) = ClientExchange::start(mechanism, credentials, nonce);
                (Self(Step::ScramFirst(exchange)), token)
            }
        }
    }

    /// Handles the server's token, and returns the next one to send; none if the login is complete.
    ///
    /// # Errors
    /// When the server's token is not acceptable.
    pub fn respond(&mut self, challenge: &[u8]) -> Result<Option<Vec<u8>>, LoginError> {
        match &self.0 {
            Step::Plain => Ok(None),
            Step::ScramFirst(exchange) => {
                let (signature, token) = exchange.prove(challenge)?;
                self.0 = Step::ScramFinal(signature);
                Ok(Some(token))
            }
            Step::ScramFinal(signature) => signature.verify(challenge).map(|()| None),
        }
    }
}
