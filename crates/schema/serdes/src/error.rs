//! The error of this crate.

use std::any::Any;
use std::fmt::Display;
use std::sync::Arc;

use schema_formats::DataError;

/// The result of a fallible operation of this crate.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A failure to encode, to decode, or to use the registry.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    kind: ErrorKind,
    message: String,
    /// The key that the cache lacks.
    pub(crate) lookup: Option<Arc<dyn Any + Send + Sync>>,
    /// Whether the registry has refused a schema as incompatible.
    pub(crate) is_conflict: bool,
}

/// The category of an [`Error`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A setting or a schema of the application is invalid.
    Config,
    /// The record does not match its schema, or has no id that the registry knows.
    Data,
    /// The registry has refused the credentials or a schema, or lacks a subject.
    Refused,
    /// The registry has not responded, or has failed. Retriable.
    Unavailable,
    /// The schema is not in the cache. Pass the error to [`Registry::resolve`], and try again.
    ///
    /// [`Registry::resolve`]: crate::Registry::resolve
    Unresolved,
}

impl Error {
    /// An error of this kind.
    pub fn new(kind: ErrorKind, message: impl Display) -> Self {
        Self { kind, message: message.to_string(), lookup: None, is_conflict: false }
    }

    pub(crate) fn config(message: impl Display) -> Self {
        Self::new(ErrorKind::Config, message)
    }

    pub(crate) fn data(message: impl Display) -> Self {
        Self::new(ErrorKind::Data, message)
    }

    pub(crate) fn refused(message: impl Display) -> Self {
        Self::new(ErrorKind::Refused, message)
    }

    pub(crate) fn unresolved(lookup: impl Any + Send + Sync) -> Self {
        let error = Self::new(ErrorKind::Unresolved, "the schema is not in the cache");
        Self { lookup: Some(Arc::new(lookup)), ..error }
    }

    /// The category.
    pub const fn kind(&self) -> ErrorKind {
        self.kind
    }
}

impl From<DataError> for Error {
    fn from(error: DataError) -> Self {
        Self::data(error)
    }
}
