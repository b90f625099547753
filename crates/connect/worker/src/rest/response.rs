//! JSON responses, and the status code of each failure.

use axum::response::{IntoResponse, Response};
use hyper::StatusCode;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use serde::{Serialize, Serializer};
use serde_json::json;

use crate::herder::HerderError;

const JSON_TYPE: HeaderValue = HeaderValue::from_static("application/json");

pub(super) type RestResult<T = Response> = Result<T, RestError>;

#[derive(Debug)]
pub(crate) struct RestError {
    status: StatusCode,
    message: String,
    owner: Option<Owner>,
}

/// A response extension: the URL of the worker to which the request should be forwarded.
#[derive(Debug, Clone)]
pub(super) struct Owner(pub String);

/// A JSON object whose fields keep their order.
pub(super) struct Fields<K, V>(pub Vec<(K, V)>);

/// A response with the status 200.
pub(super) fn json_response(body: impl Serialize) -> Response {
    let body = serde_json::to_vec(&body).expect("the keys of all entities are strings");
    ([(CONTENT_TYPE, JSON_TYPE)], body).into_response()
}

impl RestError {
    pub(super) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self { status, message: message.into(), owner: None }
    }

    pub(super) fn bad_request(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    pub(super) fn not_found(message: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, message)
    }
}

impl From<StatusCode> for RestError {
    fn from(status: StatusCode) -> Self {
        Self::new(status, format!("HTTP {status}"))
    }
}

impl From<HerderError> for RestError {
    fn from(error: HerderError) -> Self {
        let status = match error {
            HerderError::NotLeader { url } | HerderError::NotAssigned { url } => {
                let message = "Cannot complete request because of a conflicting operation (e.g. \
                               worker rebalance)";
                let owner = (!url.is_empty()).then_some(Owner(url));
                return Self { owner, ..Self::new(StatusCode::CONFLICT, message) };
            }
            HerderError::NotFound(_) => StatusCode::NOT_FOUND,
            HerderError::AlreadyExists(_) | HerderError::RebalanceNeeded(_) => StatusCode::CONFLICT,
            HerderError::BadRequest(_) => StatusCode::BAD_REQUEST,
            HerderError::Forbidden(_) => StatusCode::FORBIDDEN,
            HerderError::Unavailable(_) => StatusCode::SERVICE_UNAVAILABLE,
            HerderError::Failed(_) => StatusCode::INTERNAL_SERVER_ERROR,
        };
        Self::new(status, error.to_string())
    }
}

impl From<connect_api::Error> for RestError {
    fn from(error: connect_api::Error) -> Self {
        HerderError::from(error).into()
    }
}

impl IntoResponse for RestError {
    fn into_response(self) -> Response {
        let body = json!({"error_code": self.status.as_u16(), "message": self.message});
        (self.status, self.owner.map(axum::Extension), json_response(body)).into_response()
    }
}

impl<K: Serialize, V: Serialize> Serialize for Fields<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(key, value)| (key, value)))
    }
}
