//! The failure of a plugin, and what the worker does about it.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

/// The result of a call to a plugin.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// A failure. Its message appears in statuses, logs and the headers of dead letters.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[error("{message}")]
pub struct Error {
    /// Decides whether the call is retried and whether the task is restarted.
    pub kind: ErrorKind,
    /// The class of the exception that Java reports for the same failure.
    pub class: Cow<'static, str>,
    /// The operation and the cause. It must not contain a password.
    pub message: String,
}

/// Decides how a worker handles an [`Error`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ErrorKind {
    /// The configuration is wrong. The task fails and is not restarted automatically.
    Config,
    /// One record is invalid. `errors.tolerance` decides whether it is skipped.
    Data,
    /// The same call may succeed later, and is repeated after a backoff.
    Retriable,
    /// The task fails and is restarted after a backoff.
    Failed,
    /// The task fails and is not restarted automatically, because each attempt would do harm, or
    /// because data is lost and an operator must decide how to continue.
    Permanent,
}

impl Error {
    /// An error of the kind [`ErrorKind::Config`].
    pub fn config(message: impl Into<String>) -> Self {
        Self::new(ErrorKind::Config, "org.apache.kafka.common.config.ConfigException", message)
    }

    /// An error of the kind [`ErrorKind::Data`].
    pub fn data(message: impl Into<String>) -> Self {
        Self::new(ErrorKind::Data, "org.apache.kafka.connect.errors.DataException", message)
    }

    /// An error of the kind [`ErrorKind::Retriable`].
    pub fn retriable(message: impl Into<String>) -> Self {
        let class = "org.apache.kafka.connect.errors.RetriableException";
        Self::new(ErrorKind::Retriable, class, message)
    }

    /// An error of the kind [`ErrorKind::Failed`].
    pub fn failed(message: impl Into<String>) -> Self {
        Self::new(ErrorKind::Failed, "org.apache.kafka.connect.errors.ConnectException", message)
    }

    /// An error of the kind [`ErrorKind::Permanent`].
    pub fn permanent(message: impl Into<String>) -> Self {
        Self { kind: ErrorKind::Permanent, ..Self::failed(message) }
    }

    fn new(kind: ErrorKind, class: &'static str, message: impl Into<String>) -> Self {
        Self { kind, class: class.into(), message: message.into() }
    }

    /// Replaces the class of the exception.
    #[must_use]
    pub fn with_class(self, class: impl Into<Cow<'static, str>>) -> Self {
        Self { class: class.into(), ..self }
    }

    /// Whether a task that fails with this error stays failed until an operator acts.
    pub const fn is_permanent(&self) -> bool {
        matches!(self.kind, ErrorKind::Config | ErrorKind::Permanent)
    }

    /// The text for the `trace` of a status.
    pub fn trace(&self) -> String {
        format!("{}: {}", self.class, self.message)
    }
}
