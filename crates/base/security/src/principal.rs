//! The authenticated identity of a connection.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use protocol::ErrorCode;

/// A type and a name, such as `User:alice`. Only these two count in comparisons.
#[derive(Debug, Clone)]
pub struct Principal {
    kind: Arc<str>,
    name: Arc<str>,
    is_token_authenticated: bool,
}

impl Principal {
    /// The principal of this type and name.
    pub fn new(kind: &str, name: &str) -> Self {
        Self { kind: kind.into(), name: name.into(), is_token_authenticated: false }
    }

    /// Reads `type:name`.
    pub fn parse(text: &str) -> Option<Self> {
        text.split_once(':').map(|(kind, name)| Self::new(kind, name))
    }

    /// The principal of type `User`, which all built-in authentication yields.
    pub fn user(name: &str) -> Self {
        Self::new("User", name)
    }

    /// The principal of connections without authentication: `User:ANONYMOUS`.
    pub fn anonymous() -> Self {
        Self::user("ANONYMOUS")
    }

    /// The type of the principal, nearly always `User`.
    pub fn kind(&self) -> &str {
        &self.kind
    }

    /// The name without the type.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The same principal, with whether its login was by a delegation token.
    #[doc(hidden)]
    #[must_use]
    pub fn with_token_authenticated(self, is_token_authenticated: bool) -> Self {
        Self { is_token_authenticated, ..self }
    }

    /// Whether its login was by a delegation token.
    #[doc(hidden)]
    pub const fn is_token_authenticated(&self) -> bool {
        self.is_token_authenticated
    }

    /// Checks that a client may use the APIs of delegation tokens.
    ///
    /// # Errors
    /// When it is anonymous, or has logged in with a token, which could otherwise outlive itself.
    #[doc(hidden)]
    pub fn check_token_request(&self) -> Result<(), ErrorCode> {
        match self.is_token_authenticated || *self == Self::anonymous() {
            true => Err(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED),
            false => Ok(()),
        }
    }

    fn key(&self) -> (&str, &str) {
        (&self.kind, &self.name)
    }
}

impl PartialEq for Principal {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Principal {}

impl PartialOrd for Principal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Principal {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(&other.key())
    }
}

impl Hash for Principal {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.key().hash(state);
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}", self.kind, self.name)
    }
}
