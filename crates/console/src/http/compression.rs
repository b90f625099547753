//! Compresses assets and JSON with gzip, because an open page reloads its data every few seconds.
//!
//! Invariant: streams and downloads pass through unchanged, so nothing delays an event.

use std::io::Read;

use axum::body::to_bytes;
use axum::extract::Request;
use axum::http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, VARY};
use axum::http::{HeaderMap, HeaderValue};
use axum::middleware::Next;
use axum::response::Response;
use flate2::Compression;
use flate2::bufread::GzEncoder;

use crate::error::{ApiError, Result};

const TYPES: [&str; 3] = ["application/json", "text/css", "text/javascript"];
/// A smaller body fits into one packet.
const BYTES_MIN: usize = 1024;

pub(super) async fn compress(request: Request, next: Next) -> Result<Response> {
    let is_accepted = accepts_gzip(request.headers());
    let (mut head, body) = next.run(request).await.into_parts();
    let content_type = head.headers.get(CONTENT_TYPE).map_or(&[][..], HeaderValue::as_bytes);
    if !is_accepted || !TYPES.iter().any(|it| content_type.starts_with(it.as_bytes())) {
        return Ok(Response::from_parts(head, body));
    }
    let plain = to_bytes(body, usize::MAX).await.map_err(ApiError::unavailable)?;
    if plain.len() < BYTES_MIN {
        return Ok(Response::from_parts(head, plain.into()));
    }
    let mut compressed = Vec::new();
    let mut encoder = GzEncoder::new(&plain[..], Compression::new(2));
    encoder.read_to_end(&mut compressed).map_err(ApiError::unavailable)?;
    head.headers.insert(CONTENT_LENGTH, compressed.len().into());
    head.headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    head.headers.insert(VARY, ACCEPT_ENCODING.into());
    Ok(Response::from_parts(head, compressed.into()))
}

/// Browsers send no weights, and an uncompressed response suits a client that does.
fn accepts_gzip(headers: &HeaderMap) -> bool {
    let codings = headers.get(ACCEPT_ENCODING).and_then(|it| it.to_str().ok()).unwrap_or_default();
    codings.split(',').any(|coding| coding.trim() == "gzip")
}
