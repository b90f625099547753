//! The responses of the metrics endpoint.

use http_body_util::Full;
use hyper::StatusCode;
use hyper::body::Bytes;
use hyper::header::{ALLOW, CONNECTION, CONTENT_LENGTH, CONTENT_TYPE, HeaderValue};
use net::http::{Body, boxed};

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

    /// `guard` is dropped when the last byte is written.
    pub(super) fn into_http(self, guard: impl Send + 'static) -> hyper::Response<Body> {
        let length = self.body.len();
        let body = Bytes::from_owner(UnsentBody { text: self.body, _guard: guard });
        let mut response = hyper::Response::new(boxed(Full::new(body)));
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

struct UnsentBody<G> {
    text: String,
    _guard: G,
}

impl<G> AsRef<[u8]> for UnsentBody<G> {
    fn as_ref(&self) -> &[u8] {
        self.text.as_bytes()
    }
}
