//! The interface to a Kerberos library (GSS-API, RFC 2743).
//!
//! Invariant: the text of an error is one line of bounded length, although the library's messages
//! may repeat names from a client's token.

use std::fmt::Debug;

use thiserror::Error;

const MESSAGE_CHARACTERS_MAX: usize = 512;

/// One side of a security context. Only its first step may block.
pub trait SecurityContext: Debug + Send + Sync {
    /// Handles the peer's token.
    ///
    /// # Errors
    /// When the token is not acceptable.
    fn step(&mut self, token: &[u8]) -> Result<ContextStep, GssError>;

    /// Protects the integrity of a message.
    ///
    /// # Errors
    /// When the context is not established.
    fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, GssError>;

    /// The message in a token from the peer's [`Self::wrap`].
    ///
    /// # Errors
    /// When the token is not from the peer.
    fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, GssError>;
}

/// The source of a server's contexts.
pub trait ContextAcceptor: Debug + Send + Sync {
    /// May block.
    ///
    /// # Errors
    /// When the server's keys cannot be read.
    fn new_context(&self) -> Result<Box<dyn SecurityContext>, GssError>;
}

#[derive(Debug)]
pub struct ContextStep {
    /// For the peer; empty if there is none.
    pub token: Vec<u8>,
    /// The peer's principal, once the context is established.
    pub peer: Option<String>,
}

/// A failure of the library.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{message}")]
pub struct GssError {
    pub message: String,
    /// Whether another attempt may succeed unchanged, as after an outage of the KDC.
    pub is_transient: bool,
}

impl GssError {
    pub fn new(message: &str) -> Self {
        let printable = message.chars().map(|it| if it.is_control() { ' ' } else { it });
        Self { message: printable.take(MESSAGE_CHARACTERS_MAX).collect(), is_transient: false }
    }

    /// Adds the action that has failed.
    #[must_use]
    pub fn during(self, action: &str) -> Self {
        Self { message: Self::new(&format!("{action}: {self}")).message, ..self }
    }
}
