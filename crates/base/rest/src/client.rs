//! An HTTP and HTTPS client for the REST API of any worker.
//!
//! Each request has its own connection. Redirects are not followed, so credentials reach only the
//! worker in the URL. A store that becomes unusable keeps its previous content.

use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use hyper::body::Bytes;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use hyper::{HeaderMap, Method, Request, StatusCode, Uri};
use net::http::{self, Client, ClientOptions, HttpError, Session};
use net::tls::TlsConnector;
use net::transport::tcp::{TcpOptions, TcpTransport};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use security::{ConfigMap, Secret};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use crate::error::Error;
use crate::tls;

const JSON_TYPE: &str = "application/json";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
/// Longer than a worker's own request timeout, whose error is more specific.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(100);
const RESPONSE_BYTES_MAX: usize = 256 << 20;
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Sends requests to workers.
#[derive(Debug, Clone)]
pub struct RestClient {
    tls_settings: Arc<ConfigMap>,
    /// Set by the first HTTPS request, because a client that sends none needs no stores.
    connector: Arc<OnceCell<TlsConnector>>,
    authorization: Option<HeaderValue>,
}

/// A request with a JSON body or an empty one.
#[derive(Clone)]
pub struct RestRequest {
    pub method: Method,
    /// The encoded path and query, with a leading slash.
    pub path: String,
    pub headers: HeaderMap,
    pub body: Bytes,
}

/// A response of any status.
pub struct RestResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub body: Bytes,
}

/// Encodes a name as one segment of a path.
pub fn path_segment(name: &str) -> String {
    utf8_percent_encode(name, RESERVED).to_string()
}

/// Decodes one segment of a path.
pub fn decode_path_segment(segment: &str) -> String {
    percent_decode_str(segment).decode_utf8_lossy().into_owned()
}

impl RestClient {
    /// A client that uses the `ssl.*` keys for HTTPS.
    pub fn new(tls_settings: ConfigMap) -> Self {
        Self {
            tls_settings: Arc::new(tls_settings),
            connector: Arc::default(),
            authorization: None,
        }
    }

    /// Adds `USER:PASSWORD` to every request, for basic authentication.
    #[must_use]
    pub fn with_credentials(self, credentials: &Secret) -> Self {
        let text = format!("Basic {}", BASE64_STANDARD.encode(credentials.reveal()));
        let mut value = HeaderValue::try_from(text).expect("Base64 is valid in a header");
        value.set_sensitive(true);
        Self { authorization: Some(value), ..self }
    }

    /// Sends a request to the worker at `url`, which may end with the path prefix of a proxy.
    pub async fn send(&self, url: &str, request: RestRequest) -> Result<RestResponse, Error> {
        let invalid = || {
            Error::Config("a worker's URL must be http://HOST[:PORT] or https://HOST[:PORT]".into())
        };
        let RestRequest { method, path, headers, body } = request;
        let uri = join(url, &path).ok_or_else(invalid)?;
        let head = Request::builder().method(method).uri(uri.clone());
        let head = head.header(ACCEPT, JSON_TYPE).header(CONTENT_TYPE, JSON_TYPE);
        let mut request = http::with_body(head, body).map_err(|_| invalid())?;
        request.headers_mut().extend(self.authorization.clone().map(|it| (AUTHORIZATION, it)));
        request.headers_mut().extend(headers);
        let mut session = within(CONNECT_TIMEOUT, "connect to", url, self.connect(&uri)).await?;
        let sending = async { session.send(request).await.map_err(|error| error.to_string()) };
        let response = within(RESPONSE_TIMEOUT, "send request to", url, sending).await?;
        let (head, body) = response.into_parts();
        Ok(RestResponse { status: head.status, headers: head.headers, body })
    }

    async fn connect(&self, uri: &Uri) -> Result<Session, String> {
        // The caller has one timeout for all addresses and the handshake.
        let mut options = ClientOptions::new(Duration::MAX, RESPONSE_BYTES_MAX);
        if uri.scheme_str() == Some("https") {
            options.tls = Some(self.connector().await?.clone());
        }
        let client = Client::new(Arc::new(TcpTransport::new(TcpOptions::default())), options);
        client.connect(uri).await.map_err(|error| match error {
            // The caller names the URL.
            HttpError::Connect { cause, .. } => cause.to_string(),
            error => error.to_string(),
        })
    }

    async fn connector(&self) -> Result<&TlsConnector, String> {
        let settings = Arc::clone(&self.tls_settings);
        let load = || async move {
            let loaded = tokio::task::spawn_blocking(move || tls::https_connector(&settings)).await;
            loaded.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
        };
        self.connector.get_or_try_init(load).await
    }
}

impl RestRequest {
    /// A request without additional headers.
    pub fn new(method: Method, path: impl Into<String>, body: impl Into<Bytes>) -> Self {
        Self { method, path: path.into(), headers: HeaderMap::new(), body: body.into() }
    }
}

impl RestResponse {
    /// The message of an error body, or else the status.
    pub fn error_message(&self) -> String {
        let body: serde_json::Value = serde_json::from_slice(&self.body).unwrap_or_default();
        body["message"].as_str().map_or_else(|| format!("HTTP {}", self.status), str::to_owned)
    }
}

/// Rejects credentials in the URL, because errors show the URL. The path is appended as it is,
/// because normalizing it would resolve a connector that is named `..`.
fn join(url: &str, path: &str) -> Option<Uri> {
    let base: Uri = url.parse().ok().filter(|base| http::is_valid(base) && !url.contains('@'))?;
    let (scheme, authority) = (base.scheme()?, base.authority()?);
    format!("{scheme}://{authority}{}{path}", base.path().trim_end_matches('/')).parse().ok()
}

async fn within<T>(
    limit: Duration,
    action: &str,
    url: &str,
    work: impl Future<Output = Result<T, String>>,
) -> Result<T, Error> {
    let timed_out = |_| Err(format!("timed out after {} s", limit.as_secs()));
    let outcome = timeout(limit, work).await.unwrap_or_else(timed_out);
    outcome.map_err(|cause| Error::Request(format!("{action} {url}: {cause}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_store_that_becomes_unusable_does_not_fail_a_request() {
        let store = tempfile::NamedTempFile::new().unwrap();
        let settings = [("ssl.truststore.location", store.path().to_str().unwrap())];
        let client = RestClient::new(ConfigMap::from_iter(settings));
        let authority = include_str!("../../../../tests/certificates/ca.crt");
        for (content, is_usable) in [("broken", false), (authority, true), ("broken", true)] {
            std::fs::write(store.path(), content).unwrap();
            assert_eq!(client.connector().await.is_ok(), is_usable);
        }
    }

    #[test]
    fn a_url_has_a_scheme_a_valid_port_and_no_credentials() {
        let joined = |url| join(url, "/..").map(|uri| uri.to_string());
        assert_eq!(joined("https://worker/connect/").unwrap(), "https://worker/connect/..");
        assert_eq!(joined("http://[::1]:8083").unwrap(), "http://[::1]:8083/..");
        assert_eq!(joined("http://worker.1:8083").unwrap(), "http://worker.1:8083/..");
        for url in ["worker:8083", "ftp://worker", "http://a:b@worker", "http://worker:80830", ""] {
            assert_eq!(joined(url), None, "{url}");
        }
    }
}
