//! The failures of the herder's requests. The messages are those of Kafka's REST API.

use connect_api::ErrorKind;
use connect_core::config_log::Rejection;

pub(crate) type HerderResult<T> = Result<T, HerderError>;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum HerderError {
    /// The request must be forwarded to the leader.
    #[error("only the leader, {url}, can process the request")]
    NotLeader { url: String },
    /// The request must be forwarded to the worker that runs the job.
    #[error("the connector or task is assigned to {url}")]
    NotAssigned { url: String },
    #[error("{0}")]
    NotFound(String),
    #[error("{0}")]
    AlreadyExists(String),
    #[error("{0}")]
    BadRequest(String),
    #[error("{0}")]
    Forbidden(String),
    /// A concurrent change of the configuration or the assignment; the request can be retried.
    #[error("{0}")]
    RebalanceNeeded(String),
    /// The worker is starting or shutting down.
    #[error("{0}")]
    Unavailable(String),
    #[error("{0}")]
    Failed(String),
}

impl From<Rejection> for HerderError {
    fn from(rejection: Rejection) -> Self {
        let message = rejection.to_string();
        match rejection {
            Rejection::NotFound(_) | Rejection::Unknown(_) => Self::NotFound(message),
            Rejection::AlreadyExists(_) => Self::AlreadyExists(message),
            Rejection::Stopped(_) | Rejection::NotStopped(_) => Self::BadRequest(message),
            Rejection::Reconfigured | Rejection::Modified(_) => Self::RebalanceNeeded(message),
        }
    }
}

impl From<connect_api::Error> for HerderError {
    fn from(error: connect_api::Error) -> Self {
        match error.kind {
            ErrorKind::Config => Self::BadRequest(error.message),
            _ => Self::Failed(error.message),
        }
    }
}
