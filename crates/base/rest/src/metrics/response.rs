//! The responses of the metrics endpoint.

use crate::connections::Activity;
use futures_util::stream;
use http_body_util::StreamBody;
use hyper::StatusCode;
use hyper::body::{Bytes, Frame};
use hyper::header::{ALLOW, CONNECTION, CONTENT_LENGTH, CONTENT_TYPE, HeaderValue};
use net::http::Body;
use std::{io, iter};

/// A client that reads this much of a response has made progress.
const CHUNK_BYTES: usize = 16 << 10;

/// A response, after which the connection is closed.
#[derive(Debug)]
pub struct Response {
    status: StatusCode,
    content_type: &'static str,
    body: String,
}

impl Response {
    pub const fn new(status: StatusCode, content_type: &'static str, body: String) -> Self {
        Self { status, content_type, body }
    }

    /// A response with the status as text.
    pub fn plain(status: StatusCode) -> Self {
        let reason = status.canonical_reason().unwrap_or_default();
        Self::new(status, "text/plain; charset=utf-8", format!("{reason}\n"))
    }

    /// A response that says why something cannot be done now.
    pub fn unavailable(reason: &str) -> Self {
        Self { body: format!("{reason}\n"), ..Self::plain(StatusCode::SERVICE_UNAVAILABLE) }
    }

    pub(super) fn into_http(self, activity: Activity) -> hyper::Response<Body> {
        let (length, mut unsent) = (self.body.len(), Bytes::from(self.body));
        let chunks = iter::from_fn(move || {
            activity.touch();
            let chunk = unsent.split_to(unsent.len().min(CHUNK_BYTES));
            (!chunk.is_empty()).then(|| Ok::<_, io::Error>(Frame::data(chunk)))
        });
        let mut response = hyper::Response::new(Body::new(StreamBody::new(stream::iter(chunks))));
        *response.status_mut() = self.status;
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(self.content_type));
        headers.insert(CONTENT_LENGTH, length.into());
        if self.status == StatusCode::METHOD_NOT_ALLOWED {
            headers.insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
        }
        headers.insert(CONNECTION, HeaderValue::from_static("close"));
        response
    }
}
