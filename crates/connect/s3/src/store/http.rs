//! The HTTP client below `object_store`, and the URLs and error responses of Amazon's services.
//!
//! Invariant: every request ends within a timeout, and every response has a bounded size.

use std::sync::Arc;
use std::time::Duration;

use connect_api::{ConfigMap, Error, Result, Secret, async_trait};
use http_body_util::{BodyExt, Limited};
use hyper::header::{AUTHORIZATION, CONTENT_LENGTH, HeaderValue};
use hyper::{Method, Uri};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::proxy::Tunnel;
use hyper_util::client::legacy::{Client, connect};
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody,
    HttpResponse, HttpService,
};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Below the 20 s after which S3 closes an idle connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);
/// Extended by the time to send the body at [`BYTES_PER_SECOND_MIN`].
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
const BYTES_PER_SECOND_MIN: u64 = 100_000;
pub(super) const RESPONSE_BYTES_MAX: usize = 1 << 20;

pub(super) type BoxError = Box<dyn std::error::Error + Send + Sync>;

type HttpsClient<Transport> = Client<HttpsConnector<Transport>, HttpRequestBody>;

#[derive(Debug, Clone)]
pub(super) struct Http {
    direct: HttpsClient<connect::HttpConnector>,
    /// The URLs that need the proxy, and the client for them.
    proxied: Option<(Arc<Matcher>, HttpsClient<Tunnel<connect::HttpConnector>>)>,
    /// Replaces the header of every request.
    authorization: Option<HeaderValue>,
}

impl Http {
    /// `proxy` is a URL with any login, which takes precedence over the environment.
    pub(super) fn new(environment: &ConfigMap, proxy: Option<&Secret>) -> Result<Self> {
        let roots = match environment.get("AWS_CA_BUNDLE") {
            Some(path) => read_roots(path)
                .map_err(|error| Error::failed(format!("read AWS_CA_BUNDLE {path}: {error}")))?,
            None => machine_roots(),
        };
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let tls = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("the default provider supports the default versions")
            .with_root_certificates(roots)
            .with_no_client_auth();
        let mut tcp = connect::HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
        let https = || {
            HttpsConnectorBuilder::new().with_tls_config(tls.clone()).https_or_http().enable_http1()
        };
        let mut builder = Client::builder(TokioExecutor::new());
        builder.pool_timer(TokioTimer::new()).pool_idle_timeout(IDLE_TIMEOUT);
        let proxied = find_proxy(environment, proxy).map(|(matcher, proxy)| {
            let mut tunnel = Tunnel::new(proxy.uri().clone(), tcp.clone());
            if let Some(login) = proxy.basic_auth() {
                tunnel = tunnel.with_auth(login.clone());
            }
            (Arc::new(matcher), builder.build(https().wrap_connector(tunnel)))
        });
        Ok(Self {
            direct: builder.build(https().wrap_connector(tcp)),
            proxied,
            authorization: None,
        })
    }

    /// A client for the credentials of this container or instance, which no proxy may see.
    pub(super) fn local(&self, token: Option<&str>) -> Result<Self, BoxError> {
        let mut authorization = token.map(HeaderValue::from_str).transpose()?;
        authorization.iter_mut().for_each(|header| header.set_sensitive(true));
        Ok(Self { direct: self.direct.clone(), proxied: None, authorization })
    }

    async fn exchange(&self, request: HttpRequest) -> Result<HttpResponse, BoxError> {
        let response = match &self.proxied {
            Some((urls, proxied)) if urls.intercept(request.uri()).is_some() => {
                proxied.request(request)
            }
            _ => self.direct.request(request),
        };
        let (head, body) = response.await?.into_parts();
        let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await?.to_bytes();
        Ok(HttpResponse::from_parts(head, body.into()))
    }
}

impl HttpConnector for Http {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Http {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let size = request.body().content_length() as u64;
        if matches!(*request.method(), Method::PUT | Method::POST) {
            request.headers_mut().insert(CONTENT_LENGTH, size.into());
        }
        if let Some(token) = &self.authorization {
            request.headers_mut().insert(AUTHORIZATION, token.clone());
        }
        let timeout = REQUEST_TIMEOUT + Duration::from_secs(size / BYTES_PER_SECOND_MIN);
        let outcome = tokio::time::timeout(timeout, self.exchange(request)).await;
        outcome.map_err(|error| HttpError::new(HttpErrorKind::Timeout, error))?.map_err(|error| {
            // Only the innermost error names the cause, such as a refused connection.
            let cause = std::iter::successors(error.source(), |&it| it.source()).last();
            let message = cause.map_or_else(|| error.to_string(), ToString::to_string);
            HttpError::new_boxed(HttpErrorKind::Request, message.into())
        })
    }
}

pub(crate) fn amazon_endpoint(service: &str, region: &str) -> String {
    let suffix = if region.starts_with("cn-") { ".cn" } else { "" };
    format!("https://{service}.{region}.amazonaws.com{suffix}")
}

/// Normalizes a URL that both parsers of `object_store` accept, and that has no password.
pub(crate) fn parse_endpoint(text: &str) -> Option<String> {
    let url = url::Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
    let is_valid = !text.contains(['@', '?', '#']) && url.as_str().parse::<Uri>().is_ok();
    is_valid.then(|| url.as_str().trim_end_matches('/').to_owned())
}

/// Reduces the XML of an error to its code and message. The rest can contain the session token.
pub(super) fn summarize(error: &str) -> String {
    let status = error.split('<').next().unwrap_or(error).trim_end();
    let parts = [Some(status), element(error, "Code"), element(error, "Message")];
    parts.into_iter().flatten().filter_map(|part| part.lines().next()).collect::<Vec<_>>().join(" ")
}

/// The text of the first element with this name.
pub(super) fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    Some(xml.split_once(&format!("<{name}>"))?.1.split_once('<')?.0.trim())
}

/// The URLs that need a proxy, and its address.
fn find_proxy(
    environment: &ConfigMap,
    configured: Option<&Secret>,
) -> Option<(Matcher, Intercept)> {
    let variable = |name: &str| environment.get(name).or(environment.get(&name.to_lowercase()));
    let (url, urls) = match (configured, variable("HTTPS_PROXY")) {
        (Some(url), _) => (url.reveal().as_str(), Matcher::builder().all(url.reveal().as_str())),
        (None, Some(url)) => {
            (url, Matcher::builder().https(url).no(variable("NO_PROXY").unwrap_or_default()))
        }
        (None, None) => return None,
    };
    let proxy = Matcher::builder().all(url).build().intercept(&Uri::from_static("https://s3"));
    let proxy = proxy.filter(|proxy| proxy.uri().scheme_str() == Some("http"));
    if proxy.is_none() {
        tracing::warn!("ignoring HTTPS_PROXY: expected http://[USER:PASSWORD@]HOST:PORT");
    }
    Some((urls.build(), proxy?))
}

fn machine_roots() -> RootCertStore {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(net::tls::machine_roots().iter().map(|it| it.der.clone()));
    roots
}

fn read_roots(path: &str) -> Result<RootCertStore, BoxError> {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_file_iter(path)? {
        roots.add(certificate?)?;
    }
    if roots.is_empty() { Err("it contains no certificate".into()) } else { Ok(roots) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_variables_select_the_urls_that_need_a_proxy() {
        let variables = [("https_proxy", "http://proxy.test:3128"), ("NO_PROXY", ".own.test")];
        let (urls, proxy) = find_proxy(&variables.into_iter().collect(), None).unwrap();
        assert_eq!(proxy.uri().port_u16(), Some(3128));
        let is_proxied = |url| urls.intercept(&Uri::from_static(url)).is_some();
        let urls = ["https://s3.test", "https://s3.own.test", "http://s3.test"];
        assert_eq!(urls.map(is_proxied), [true, false, false]);
    }

    #[test]
    fn an_error_does_not_repeat_the_token() {
        let error = "400: <Error><Code>Expired</Code><Message>Old.</Message><Token-0>t</Token-0>";
        assert_eq!(summarize(error), "400: Expired Old.");
    }
}
