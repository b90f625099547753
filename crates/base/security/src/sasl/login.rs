//! A client's SASL exchange: the tokens that it sends, and its checks of the server's tokens.

use thiserror::Error;

use super::kerberos::{self, KerberosError, KerberosLogin, SecurityContext};
use super::oauth::{Extensions, OAuthLogin, message};
use super::scram::client::{ClientExchange, ServerSignature};
use super::{Mechanism, plain};
use crate::jaas::LoginContext;
use crate::java_options::JavaOptions;
use crate::{Secret, SettingError};

const JAAS: &str = "sasl.jaas.config";

/// The settings with which a client, or a node as a client, logs in.
#[derive(Debug, Clone, PartialEq)]
pub enum LoginConfig {
    Password(Credentials),
    OAuth(Box<OAuthLogin>),
    Kerberos(KerberosLogin),
}

/// A user and a password. For OAUTHBEARER, the password is the token.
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
    Bearer,
    BearerRefused,
    Kerberos(kerberos::ClientExchange),
    WithoutTicket,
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
    #[error("the server rejected the token")]
    TokenRejected,
    #[error("GSSAPI: {0}")]
    Kerberos(#[from] KerberosError),
    #[error("GSSAPI needs a Kerberos ticket, not a password")]
    WithoutTicket,
}

impl LoginConfig {
    /// Reads the login of a mechanism; `lookup` returns the value of a key that is set.
    ///
    /// # Errors
    /// When a setting is missing or invalid, or a login module is not supported.
    pub fn read<'a>(
        mechanism: Mechanism,
        lookup: impl Fn(&'static str) -> Option<&'a str> + 'a,
        context: &LoginContext,
        options: &JavaOptions,
    ) -> Result<Self, SettingError> {
        context.check_modules().map_err(|cause| SettingError::new(JAAS, cause.to_string()))?;
        Ok(match mechanism {
            Mechanism::OAuthBearer => {
                Self::OAuth(Box::new(OAuthLogin::read(&lookup, context, options)?))
            }
            Mechanism::Gssapi => {
                options.check_kerberos()?;
                Self::Kerberos(KerberosLogin::read(&lookup, context)?)
            }
            _ => Self::Password(Credentials::from_jaas(mechanism, context)?),
        })
    }

    pub const fn mechanism(&self) -> Mechanism {
        match self {
            Self::Password(credentials) => credentials.mechanism,
            Self::OAuth(_) => Mechanism::OAuthBearer,
            Self::Kerberos(_) => Mechanism::Gssapi,
        }
    }

    /// The user of a login with a password.
    pub fn user(&self) -> Option<&str> {
        match self {
            Self::Password(credentials) => Some(&credentials.user),
            Self::OAuth(_) | Self::Kerberos(_) => None,
        }
    }
}

impl Credentials {
    /// The `username` and `password` of a JAAS configuration.
    fn from_jaas(mechanism: Mechanism, context: &LoginContext) -> Result<Self, SettingError> {
        let option = |name: &str| {
            let missing = || SettingError::new(JAAS, format!("the login module has no {name}"));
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
            Mechanism::OAuthBearer => Self::start_bearer(&credentials.password, &Extensions::new()),
            Mechanism::Gssapi => (Self(Step::WithoutTicket), Vec::new()),
        }
    }

    /// Starts an OAUTHBEARER exchange, and returns its first message.
    pub fn start_bearer(token: &Secret, extensions: &Extensions) -> (Self, Vec<u8>) {
        (Self(Step::Bearer), message::client_first(token, extensions))
    }

    /// Continues a GSSAPI exchange whose context has produced the first token.
    pub const fn of_kerberos(context: Box<dyn SecurityContext>) -> Self {
        Self(Step::Kerberos(kerberos::ClientExchange::new(context)))
    }

    /// Handles the server's token, and returns the next one to send; none if the login is complete.
    ///
    /// # Errors
    /// When the server's token is not acceptable.
    pub fn respond(&mut self, challenge: &[u8]) -> Result<Option<Vec<u8>>, LoginError> {
        match &mut self.0 {
            Step::Plain => Ok(None),
            Step::ScramFirst(exchange) => {
                let (signature, token) = exchange.prove(challenge)?;
                self.0 = Step::ScramFinal(signature);
                Ok(Some(token))
            }
            Step::ScramFinal(signature) => signature.verify(challenge).map(|()| None),
            Step::Bearer if challenge.is_empty() => Ok(None),
            Step::Bearer => {
                self.0 = Step::BearerRefused;
                Ok(Some(message::ACKNOWLEDGEMENT.to_vec()))
            }
            Step::BearerRefused => Err(LoginError::TokenRejected),
            Step::Kerberos(exchange) => Ok(exchange.respond(challenge)?),
            Step::WithoutTicket => Err(LoginError::WithoutTicket),
        }
    }
}
