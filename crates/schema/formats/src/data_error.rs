//! The error for data that does not match its schema.

use std::fmt;

use protocol::panics::Panicked;

use crate::limits::LimitExceeded;

/// A longer path is abbreviated.
const PATH_BYTES_MAX: usize = 200;

/// The reason why bytes or a value do not match a schema.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct DataError(Box<Details>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct Details {
    /// The names of the enclosing fields, each after a slash.
    path: String,
    message: String,
}

impl DataError {
    /// An error with this message.
    pub fn new(message: impl fmt::Display) -> Self {
        Self(Box::new(Details { path: String::new(), message: message.to_string() }))
    }

    /// Runs a decoder of foreign data, and turns its panic into an error.
    ///
    /// # Errors
    /// When the decoder fails or panics.
    pub fn contain<T>(decode: impl FnOnce() -> Result<T, Self>) -> Result<T, Self> {
        protocol::panics::contain(decode)?
    }

    /// Adds an enclosing field.
    #[must_use]
    pub fn in_field(mut self, name: &str) -> Self {
        if self.0.path.len() < PATH_BYTES_MAX {
            self.0.path = format!("/{name:.100}{}", self.0.path);
        } else if !self.0.path.starts_with("...") {
            self.0.path.insert_str(0, "...");
        }
        self
    }
}

impl fmt::Display for DataError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &*self.0 {
            Details { path, message } if path.is_empty() => formatter.write_str(message),
            Details { path, message } => write!(formatter, "at {path}: {message}"),
        }
    }
}

impl From<LimitExceeded> for DataError {
    fn from(limit: LimitExceeded) -> Self {
        Self::new(limit)
    }
}

impl From<Panicked> for DataError {
    fn from(panicked: Panicked) -> Self {
        Self::new(panicked)
    }
}
