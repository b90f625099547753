//! SASL authentication with PLAIN (RFC 4616) and SCRAM (RFC 5802), on both sides of a connection.
//!
//! The [`Authenticator`] is the server's state machine for one connection, including
//! re-authentication (KIP-368). A [`Login`] is one exchange as the client sees it.

mod authenticator;
mod login;
mod plain;
pub mod scram;
#[cfg(test)]
mod tests;

use crate::SettingError;
use crate::setting::reject_java_class;
use scram::ScramMechanism;

pub use authenticator::{
    Authenticator, Challenge, EnabledMechanism, Route, SaslError, SaslServerConfig, TokenContext,
};
pub use login::{Credentials, Login, LoginError};

/// Keys that name Java classes, each with the classes whose behaviour is built in.
const CLASS_KEYS: [(&str, &[&str]); 4] = [
    (
        "sasl.client.callback.handler.class",
        &["org.apache.kafka.common.security.authenticator.SaslClientCallbackHandler"],
    ),
    ("sasl.login.callback.handler.class", &[]),
    ("sasl.login.class", &["org.apache.kafka.common.security.authenticator.DefaultLogin"]),
    (
        "sasl.server.callback.handler.class",
        &[
            "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler",
            "org.apache.kafka.common.security.scram.internals.ScramServerCallbackHandler",
        ],
    ),
];

/// A supported SASL mechanism.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mechanism {
    Plain,
    Scram(ScramMechanism),
}

impl Mechanism {
    const ALL: [Self; 3] =
        [Self::Plain, Self::Scram(ScramMechanism::Sha256), Self::Scram(ScramMechanism::Sha512)];

    /// The mechanism that the setting `key` names.
    ///
    /// # Errors
    /// When it is not supported.
    pub fn of_setting(key: &'static str, name: &str) -> Result<Self, SettingError> {
        Self::ALL.into_iter().find(|mechanism| mechanism.name() == name).ok_or_else(|| {
            let default = if name == "GSSAPI" { ", which is the default," } else { "" };
            let reason = format!(
                "the mechanism {name}{default} is not supported; use PLAIN, SCRAM-SHA-256 or \
                 SCRAM-SHA-512"
            );
            SettingError::new(key, reason)
        })
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::Scram(mechanism) => mechanism.name(),
        }
    }
}

/// Rejects custom callback handlers and logins, which would decide who is authenticated.
///
/// # Errors
/// When a key names such a Java class.
pub fn reject_java_classes<'a>(
    lookup: impl Fn(&'static str) -> Option<&'a str> + 'a,
) -> Result<(), SettingError> {
    CLASS_KEYS.into_iter().try_for_each(|(key, built_in)| reject_java_class(&lookup, key, built_in))
}
