//! The errors of the console's start and of requests.

use std::fmt::Display;
use std::io;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use client::probe::ProbeError;
use client::{Address, ErrorCode, ErrorKind};
use serde_json::json;
use thiserror::Error;

pub(crate) type Result<T, E = ApiError> = std::result::Result<T, E>;

/// The reason why the console does not start.
#[derive(Debug, Error)]
pub enum StartError {
    #[error("listen on {0}: the port is in use; stop the other program, or choose another port")]
    PortInUse(Address),
    #[error("listen on {address}")]
    Listen { address: Address, source: io::Error },
    #[error(
        "listen on {0}: other machines would reach the console without encryption; use \
         --tls-config, or name a proxy that terminates TLS with --public-url. In a container \
         whose port is published on 127.0.0.1, use --public-url http://localhost:PORT"
    )]
    Unencrypted(Address),
    #[error("invalid --public-url: {0}")]
    PublicUrl(&'static str),
    #[error(
        "people cannot sign in with {0}; set sasl.mechanism to PLAIN, SCRAM-SHA-256 or \
         SCRAM-SHA-512, or give everyone the login of --command-config with --shared-login"
    )]
    Mechanism(&'static str),
    #[error(transparent)]
    Setting(#[from] security::SettingError),
    #[error(transparent)]
    Client(#[from] client::Error),
}

/// A failed request. The response has the body `{"error": message}`.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{message}")]
pub(crate) struct ApiError {
    pub status: StatusCode,
    pub message: String,
}

impl ApiError {
    /// Converts the error of a function of the crate `inspection`.
    pub(crate) fn of_inspection(error: inspection::Error) -> Self {
        match error.downcast_ref::<client::Error>() {
            Some(error) => Self::from(error.clone()),
            None => Self::conflict(inspection::failure::words_of(&error)),
        }
    }

    pub(crate) fn new(status: StatusCode, message: impl Display) -> Self {
        Self { status, message: message.to_string() }
    }

    pub(crate) fn bad_request(message: impl Display) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    pub(crate) fn unauthorized(message: impl Display) -> Self {
        Self::new(StatusCode::UNAUTHORIZED, message)
    }

    pub(crate) fn forbidden(message: impl Display) -> Self {
        Self::new(StatusCode::FORBIDDEN, message)
    }

    pub(crate) fn not_found(message: impl Display) -> Self {
        Self::new(StatusCode::NOT_FOUND, message)
    }

    pub(crate) fn conflict(message: impl Display) -> Self {
        Self::new(StatusCode::CONFLICT, message)
    }

    pub(crate) fn unavailable(message: impl Display) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, message)
    }
}

impl From<schema::Error> for ApiError {
    fn from(error: schema::Error) -> Self {
        match error.kind() {
            schema::ErrorKind::Unavailable => Self::unavailable(error),
            _ => Self::bad_request(error),
        }
    }
}

impl From<record_text::RegistryError> for ApiError {
    fn from(error: record_text::RegistryError) -> Self {
        match error.has_unknown_ids {
            true => Self::bad_request(format!("{error}; choose a decoder")),
            false => Self::unavailable(error),
        }
    }
}

impl From<client::Error> for ApiError {
    fn from(error: client::Error) -> Self {
        match error.kind() {
            ErrorKind::Broker(
                ErrorCode::CLUSTER_AUTHORIZATION_FAILED
                | ErrorCode::GROUP_AUTHORIZATION_FAILED
                | ErrorCode::TOPIC_AUTHORIZATION_FAILED
                | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
            ) => Self::forbidden(error),
            ErrorKind::Broker(
                ErrorCode::GROUP_ID_NOT_FOUND
                | ErrorCode::UNKNOWN_TOPIC_ID
                | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ) => Self::not_found(error),
            ErrorKind::Broker(ErrorCode::TOPIC_ALREADY_EXISTS) => Self::conflict(error),
            ErrorKind::Broker(_) | ErrorKind::InvalidArgument if !error.is_retriable() => {
                Self::bad_request(error)
            }
            _ => Self::unavailable(error),
        }
    }
}

impl From<ProbeError> for ApiError {
    fn from(error: ProbeError) -> Self {
        Self::unavailable(error)
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        (self.status, Json(json!({ "error": self.message }))).into_response()
    }
}
