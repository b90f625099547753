//! The errors of a configuration.
//!
//! Invariant: an error quotes a value only if its key is known not to be a secret.

use std::path::{Path, PathBuf};

use security::SettingError;

#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("read {}: {reason}", path.display())]
    File { path: PathBuf, reason: String },
    /// The key is a property or an environment variable.
    #[error("invalid configuration: {key}: {reason}")]
    Key { key: String, reason: String },
}

impl ConfigError {
    pub(super) fn file(path: &Path, reason: impl ToString) -> Self {
        Self::File { path: path.to_owned(), reason: reason.to_string() }
    }

    pub(super) fn key(key: &str, reason: impl ToString) -> Self {
        Self::Key { key: key.to_owned(), reason: reason.to_string() }
    }
}

impl From<SettingError> for ConfigError {
    fn from(error: SettingError) -> Self {
        Self::key(error.key, error.reason)
    }
}
