//! An HTTP and HTTPS client for the REST API of any worker.
//!
//! Each request has its own connection. Redirects are not followed, so credentials reach only the
//! worker in the URL. A store that becomes unusable keeps its previous content.

use std::error::Error as StdError;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use connect_api::{Bytes, ConfigMap, Error, Result, Secret};
use http_body_util::{BodyExt, Full, Limited};
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST, HeaderValue, USER_AGENT};
use hyper::{HeaderMap, Method, Request, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use net::tls::TlsConnector;
use net::transport::tcp::{TcpOptions, TcpTransport};
use net::transport::{Address, Connection, Transport};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use super::response::JSON_TYPE;
use super::tls;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
/// Longer than a worker's own request timeout, whose error is more specific.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(100);
const RESPONSE_BYTES_MAX: usize = 256 << 20;
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

type Failure = Box<dyn StdError + Send + Sync>;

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
    pub async fn send(&self, url: &str, request: RestRequest) -> Result<RestResponse> {
        let (uri, address) = parse_url(url).ok_or_else(|| {
            Error::config("a worker's URL must be http://HOST[:PORT] or https://HOST[:PORT]")
        })?;
        let connecting = self.connect(&address, uri.scheme_str() == Some("https"));
        let connection = within(CONNECT_TIMEOUT, connecting).await;
        let connection = connection.map_err(failed("connect to", url))?;
        let response = within(RESPONSE_TIMEOUT, self.exchange(connection, &uri, request)).await;
        response.map_err(failed("send request to", url))
    }

    async fn connect(&self, address: &Address, uses_tls: bool) -> Result<Connection, Failure> {
        let connection = TcpTransport::new(TcpOptions::default()).connect(address).await?;
        if !uses_tls {
            return Ok(connection);
        }
        let connector = self.connector().await?;
        Ok(connector.connect(connection, &address.host).await?)
    }

    async fn connector(&self) -> Result<&TlsConnector, Failure> {
        let settings = Arc::clone(&self.tls_settings);
        let load = || async move {
            let loaded = tokio::task::spawn_blocking(move || tls::connector(&settings)).await;
            Ok::<_, Failure>(loaded??)
        };
        self.connector.get_or_try_init(load).await
    }

    async fn exchange(
        &self,
        connection: Connection,
        uri: &Uri,
        RestRequest { method, path, headers, body }: RestRequest,
    ) -> Result<RestResponse, Failure> {
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", uri.path().trim_end_matches('/')))
            .header(HOST, uri.authority().map_or("", |authority| authority.as_str()))
            .header(USER_AGENT, "klamm")
            .header(ACCEPT, JSON_TYPE)
            .header(CONTENT_TYPE, JSON_TYPE)
            .body(Full::new(body))?;
        request.headers_mut().extend(self.authorization.clone().map(|it| (AUTHORIZATION, it)));
        request.headers_mut().extend(headers);
        let stream = TokioIo::new(tokio::io::join(connection.reader, connection.writer));
        let (mut sender, driver) = hyper::client::conn::http1::handshake(stream).await?;
        let response = async {
            let (head, body) = sender.send_request(request).await?.into_parts();
            let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await?.to_bytes();
            Ok(RestResponse { status: head.status, headers: head.headers, body })
        };
        // Dropping the driver when it ends passes its failure to the response.
        let driving = async {
            let _ = driver.await;
            std::future::pending().await
        };
        tokio::select! {
            response = response => response,
            never = driving => never,
        }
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

/// Rejects credentials in the URL, because errors show the URL.
fn parse_url(url: &str) -> Option<(Uri, Address)> {
    let uri: Uri = url.parse().ok().filter(|_| !url.contains('@'))?;
    let default_port = match uri.scheme_str()? {
        "http" => 80,
        "https" => 443,
        _ => return None,
    };
    let host = uri.host()?;
    let port = if uri.authority()?.as_str() == host { default_port } else { uri.port_u16()? };
    let address = Address::new(host.trim_matches(['[', ']']), port);
    Some((uri, address))
}

async fn within<T>(
    limit: Duration,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    timeout(limit, work).await.map_err(|_| format!("timed out after {} s", limit.as_secs()))?
}

fn failed(action: &str, url: &str) -> impl FnOnce(Failure) -> Error {
    move |error| {
        // The messages of hyper's errors omit their causes.
        let cause = error.downcast_ref::<hyper::Error>().and_then(StdError::source);
        Error::retriable(format!("{action} {url}: {}", cause.unwrap_or(&*error)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_store_that_becomes_unusable_does_not_fail_a_request() {
        let store = tempfile::NamedTempFile::new().unwrap();
        let settings = [("ssl.truststore.location", store.path().to_str().unwrap())];
        let client = RestClient::new(ConfigMap::from_iter(settings));
        let authority = include_str!("../../../../../tests/certificates/ca.crt");
        for (content, is_usable) in [("broken", false), (authority, true), ("broken", true)] {
            std::fs::write(store.path(), content).unwrap();
            assert_eq!(client.connector().await.is_ok(), is_usable);
        }
    }

    #[test]
    fn a_url_has_a_scheme_a_valid_port_and_no_credentials() {
        let address = |url| parse_url(url).map(|(_, address)| address.to_string());
        assert_eq!(address("https://worker/connect/").unwrap(), "worker:443");
        assert_eq!(address("http://[::1]:8083").unwrap(), "[::1]:8083");
        for url in ["worker:8083", "ftp://worker", "http://a:b@worker", "http://worker:80830", ""] {
            assert_eq!(address(url), None, "{url}");
        }
    }
}
