//! The error of all calls: its cause, and what the caller can do about it.
//!
//! Invariant: no message contains a password or a key.

use std::fmt;
use std::sync::Arc;

use protocol::ErrorCode;
use protocol::wire::{DecodeError, EncodeError};

use crate::properties::PropertyError;
use crate::record::TopicPartition;

/// The result of a call.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A failed call. It is cheap to clone, and displays the message of Kafka's Java client.
///
/// ```
/// use klamm_client::{Error, ErrorCode, Severity};
///
/// let error = Error::broker(ErrorCode::NOT_COORDINATOR, None);
/// assert_eq!(error.severity(), Severity::Retriable);
/// assert_eq!(error.to_string(), "This is not the correct coordinator.");
/// ```
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Error {
    kind: ErrorKind,
    severity: Severity,
    message: Arc<str>,
    property: Option<Arc<PropertyError>>,
    /// The partition that cannot be read or written, and the position in it.
    place: Option<Arc<(TopicPartition, Option<i64>)>>,
    may_need_login: bool,
    lacks_credentials: bool,
}

/// The cause of an [`Error`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// An error code of Kafka's protocol.
    Broker(ErrorCode),
    /// A node is unreachable, or the connection was lost. A request may have been executed.
    Network,
    /// A timeout has elapsed. A request may have been executed.
    Timeout,
    /// SASL authentication failed.
    Authentication,
    /// The TLS handshake failed.
    Tls,
    /// The node does not support the request, or a feature that it uses.
    UnsupportedVersion,
    /// A response or a record batch cannot be decoded.
    Malformed,
    /// A property is invalid, or a file that it names cannot be used.
    Config,
    /// An argument of the call is invalid.
    InvalidArgument,
    /// The call is not allowed in the client's current state.
    IllegalState,
    /// A partition has no committed offset, and `auto.offset.reset` is `none`.
    NoOffset,
    /// The client is closed.
    Closed,
}

/// The way to recover from an [`Error`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Severity {
    /// The same call may succeed later.
    Retriable,
    /// The current transaction must be aborted; the next one may succeed.
    Abortable,
    /// Repeating the call does not help.
    Fatal,
}

impl Error {
    /// An error with the default severity of its kind.
    pub fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        let (severity, message) = (kind.severity(), message.into().into());
        Self {
            kind,
            severity,
            message,
            property: None,
            place: None,
            may_need_login: false,
            lacks_credentials: false,
        }
    }

    /// The error for an error code. Without a message, it has the default message of the code.
    pub fn broker(code: ErrorCode, message: Option<&str>) -> Self {
        let message = message.filter(|message| !message.is_empty()).or_else(|| code.message());
        Self::new(ErrorKind::Broker(code), message.map_or_else(|| code.to_string(), str::to_owned))
    }

    /// Checks the error code of a response.
    ///
    /// # Errors
    /// Unless the code is [`ErrorCode::NONE`].
    pub fn check(code: ErrorCode, message: Option<&str>) -> Result<()> {
        if code == ErrorCode::NONE { Ok(()) } else { Err(Self::broker(code, message)) }
    }

    /// The cause.
    pub const fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// The error code, if the kind is [`ErrorKind::Broker`].
    pub const fn code(&self) -> Option<ErrorCode> {
        match self.kind {
            ErrorKind::Broker(code) => Some(code),
            _ => None,
        }
    }

    /// The way to recover.
    pub const fn severity(&self) -> Severity {
        self.severity
    }

    /// The message, as it is displayed.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// The partition that a consumer cannot read, or that a queued record was meant for.
    pub fn partition(&self) -> Option<&TopicPartition> {
        self.place.as_deref().map(|(partition, _)| partition)
    }

    /// The consumer's position in [`Self::partition`], if it has one.
    pub fn offset(&self) -> Option<i64> {
        self.place.as_ref()?.1
    }

    #[doc(hidden)]
    #[must_use]
    pub fn at(self, partition: &TopicPartition, offset: Option<i64>) -> Self {
        Self { place: Some(Arc::new((partition.clone(), offset))), ..self }
    }

    /// The rejected property, if that is the cause.
    pub fn property_error(&self) -> Option<&PropertyError> {
        self.property.as_deref()
    }

    /// Whether a node closed the connection at the first request, as a SASL listener does if the
    /// client has not logged in.
    pub const fn may_need_login(&self) -> bool {
        self.may_need_login
    }

    /// Whether the issuer of the client's credentials is unavailable, rather than a node.
    pub const fn lacks_credentials(&self) -> bool {
        self.lacks_credentials
    }

    /// The retriable error for an issuer of credentials that is unavailable.
    pub(crate) fn of_unavailable_issuer(message: String) -> Self {
        Self { lacks_credentials: true, ..Self::new(ErrorKind::Network, message) }
    }

    pub(crate) fn with_login_hint(self) -> Self {
        Self { may_need_login: true, ..self }
    }

    /// Replaces the severity.
    #[must_use]
    pub fn with_severity(self, severity: Severity) -> Self {
        Self { severity, ..self }
    }

    /// Replaces the message.
    #[must_use]
    pub fn with_message(self, message: impl Into<String>) -> Self {
        Self { message: message.into().into(), ..self }
    }

    /// Whether the severity is [`Severity::Retriable`].
    pub fn is_retriable(&self) -> bool {
        self.severity == Severity::Retriable
    }

    /// Whether the severity is [`Severity::Abortable`].
    pub fn is_abortable(&self) -> bool {
        self.severity == Severity::Abortable
    }

    /// Whether the severity is [`Severity::Fatal`].
    pub fn is_fatal(&self) -> bool {
        self.severity == Severity::Fatal
    }
}

impl ErrorKind {
    fn severity(self) -> Severity {
        match self {
            Self::Broker(ErrorCode::TRANSACTION_ABORTABLE) => Severity::Abortable,
            Self::Broker(code) if code.is_retriable() => Severity::Retriable,
            Self::Network | Self::Timeout => Severity::Retriable,
            _ => Severity::Fatal,
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

impl std::error::Error for Error {}

impl From<DecodeError> for Error {
    fn from(error: DecodeError) -> Self {
        Self::new(ErrorKind::Malformed, format!("read response: {error}"))
    }
}

impl From<EncodeError> for Error {
    fn from(error: EncodeError) -> Self {
        let kind = match error {
            EncodeError::UnsupportedVersion { .. }
            | EncodeError::FieldNotInVersion { .. }
            | EncodeError::NullNotInVersion { .. } => ErrorKind::UnsupportedVersion,
            _ => ErrorKind::InvalidArgument,
        };
        Self::new(kind, error.to_string())
    }
}

impl From<PropertyError> for Error {
    fn from(error: PropertyError) -> Self {
        let plain = Self::new(ErrorKind::Config, error.to_string());
        Self { property: Some(Arc::new(error)), ..plain }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_severity_follows_from_the_kind_and_the_code() {
        let of_code = |code| Error::broker(code, None).severity();
        assert_eq!(of_code(ErrorCode::NOT_LEADER_OR_FOLLOWER), Severity::Retriable);
        assert_eq!(of_code(ErrorCode::TRANSACTION_ABORTABLE), Severity::Abortable);
        assert_eq!(of_code(ErrorCode::PRODUCER_FENCED), Severity::Fatal);
        assert_eq!(of_code(ErrorCode(i16::MAX)), Severity::Fatal);
        assert!(Error::new(ErrorKind::Timeout, "").is_retriable());
        assert!(Error::new(ErrorKind::Tls, "").is_fatal());
    }

    #[test]
    fn a_code_without_a_message_gets_the_default_message() {
        let message = |code, message| Error::check(ErrorCode(code), message).unwrap_err().message;
        assert_eq!(&*message(68, Some("Not yet.")), "Not yet.");
        assert_eq!(&*message(68, Some("")), "The group is not empty.");
        assert_eq!(&*message(9_999, None), "unknown error code 9999");
        assert_eq!(Error::check(ErrorCode::NONE, Some("ignored")), Ok(()));
    }
}
