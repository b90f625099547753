//! Extractors for the parts of a request. Unlike axum's own, they fail with Kafka's error body.

use std::convert::Infallible;

use axum::extract::{FromRequest, FromRequestParts, Path, Query, Request};
use axum::http::request::Parts;
use connect_api::Bytes;
use hyper::header::CONTENT_TYPE;
use hyper::{StatusCode, Uri};
use serde::de::DeserializeOwned;

use super::definition::parse_json;
use super::response::{RestError, RestResult};

/// The decoded variables of the path.
pub(super) struct Segments<T = String>(pub T);

/// The decoded query parameters.
pub(super) struct Parameters(Vec<(String, String)>);

/// A JSON body.
pub(super) struct Json<T>(pub T);

impl Parameters {
    pub(super) fn of(uri: &Uri) -> Self {
        Self(Query::try_from_uri(uri).map(|query| query.0).unwrap_or_default())
    }

    pub(super) fn all(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    pub(super) fn first(&self, name: &'static str) -> Option<&str> {
        self.all(name).next()
    }

    /// As in Java, any text other than `true` is false.
    pub(super) fn flag(&self, name: &'static str) -> Option<bool> {
        self.first(name).map(|value| value.eq_ignore_ascii_case("true"))
    }
}

impl<S: Sync> FromRequestParts<S> for Parameters {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(Self::of(&parts.uri))
    }
}

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for Segments<T> {
    type Rejection = RestError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> RestResult<Self> {
        let path = Path::from_request_parts(parts, state).await;
        Ok(Self(path.or(Err(StatusCode::NOT_FOUND))?.0))
    }
}

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for Json<T> {
    type Rejection = RestError;

    async fn from_request(request: Request, state: &S) -> RestResult<Self> {
        // A browser sends other types across origins without a preflight request.
        let content_type = request.headers().get(CONTENT_TYPE);
        let media_type = content_type.and_then(|value| value.to_str().ok()?.split(';').next());
        if !media_type.is_some_and(|name| name.trim().eq_ignore_ascii_case("application/json")) {
            return Err(StatusCode::UNSUPPORTED_MEDIA_TYPE.into());
        }
        let body = Bytes::from_request(request, state).await.map_err(|error| error.status())?;
        Ok(Self(parse_json(&body)?))
    }
}
