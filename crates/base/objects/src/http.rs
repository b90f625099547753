//! The HTTP client below `object_store`.
//!
//! Invariant: every request ends within a timeout, and every response has a bounded size.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use hyper::header::{AUTHORIZATION, CONTENT_LENGTH, HeaderValue};
use hyper::{Method, Uri};
use hyper_util::client::proxy::matcher::Matcher;
use net::http::{self, Client, Proxy};
use net::tls::TlsConnector;
use net::transport::tcp::{TcpOptions, TcpTransport};
use net::transport::{Address, Transport};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use security::tls::TlsConfig;
use security::{ConfigMap, Secret};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Below the 20 s after which S3 closes an idle connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(15);
/// Extended by the time to send the body at [`BYTES_PER_SECOND_MIN`].
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
const BYTES_PER_SECOND_MIN: u64 = 100_000;
/// The longest silence in the response to a GET request, for which a consumer may be waiting.
const READ_TIMEOUT: Duration = Duration::from_secs(15);

pub(crate) type BoxError = Box<dyn std::error::Error + Send + Sync>;

#[derive(Debug, Clone)]
pub struct Http {
    direct: Clients,
    /// The URLs that need the proxy, and the clients for them.
    proxied: Option<(Arc<Matcher>, Clients)>,
    /// Replaces the header of every request.
    authorization: Option<HeaderValue>,
}

#[derive(Debug, Clone)]
struct Clients {
    for_get: Client,
    /// Without a read timeout, because the response follows the whole upload.
    for_others: Client,
}

impl Http {
    /// `proxy` is a URL with any login, which takes precedence over the environment.
    ///
    /// # Errors
    /// When the certificates cannot be read.
    pub fn new(
        environment: &ConfigMap,
        proxy: Option<&Secret>,
        body_bytes_max: usize,
    ) -> Result<Self, String> {
        let bundle = environment.get("AWS_CA_BUNDLE");
        let tls = tls_connector(bundle).map_err(|error| {
            format!("read AWS_CA_BUNDLE {}: {error}", bundle.unwrap_or_default())
        })?;
        let transport: Arc<dyn Transport> = Arc::new(TcpTransport::new(TcpOptions::default()));
        let client = |proxy, read_timeout| {
            let options = http::ClientOptions {
                tls: Some(tls.clone()),
                proxy,
                connect_timeout: CONNECT_TIMEOUT,
                read_timeout,
                idle_timeout: Some(IDLE_TIMEOUT),
                body_bytes_max,
            };
            Client::new(Arc::clone(&transport), options)
        };
        let clients = |proxy: Option<Proxy>| Clients {
            for_get: client(proxy.clone(), Some(READ_TIMEOUT)),
            for_others: client(proxy, None),
        };
        let proxied = find_proxy(environment, proxy);
        let proxied = proxied.map(|(urls, proxy)| (Arc::new(urls), clients(Some(proxy))));
        Ok(Self { direct: clients(None), proxied, authorization: None })
    }

    /// A client for the credentials of this container or instance, which no proxy may see.
    pub(crate) fn local(&self, token: Option<&str>) -> Result<Self, BoxError> {
        let mut authorization = token.map(HeaderValue::from_str).transpose()?;
        authorization.iter_mut().for_each(|header| header.set_sensitive(true));
        Ok(Self { direct: self.direct.clone(), proxied: None, authorization })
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
        let clients = match &self.proxied {
            Some((urls, proxied)) if urls.intercept(request.uri()).is_some() => proxied,
            _ => &self.direct,
        };
        let is_get = request.method() == Method::GET;
        let client = if is_get { &clients.for_get } else { &clients.for_others };
        match tokio::time::timeout(timeout, client.send(request.map(http::boxed))).await {
            Ok(Ok(response)) => Ok(response.map(Into::into)),
            Ok(Err(error)) => Err(HttpError::new(HttpErrorKind::Request, error)),
            Err(error) => Err(HttpError::new(HttpErrorKind::Timeout, error)),
        }
    }
}

/// Normalizes a URL that both parsers of `object_store` accept, and that has no password.
pub fn parse_endpoint(text: &str) -> Option<String> {
    let url = url::Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
    let is_valid = !text.contains(['@', '?', '#']) && url.as_str().parse::<Uri>().is_ok();
    is_valid.then(|| url.as_str().trim_end_matches('/').to_owned())
}

/// The URLs that need a proxy, and its address.
fn find_proxy(environment: &ConfigMap, configured: Option<&Secret>) -> Option<(Matcher, Proxy)> {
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
    let (proxy, urls) = (proxy?, urls.build());
    let host = proxy.uri().host()?.trim_matches(['[', ']']);
    let address = Address::new(host, proxy.uri().port_u16().unwrap_or(80));
    let authorization = proxy.basic_auth().cloned();
    Some((urls, Proxy { address, authorization, forwards_http: false }))
}

/// Trusts the certificates in `bundle`, or else those that the machine trusts.
fn tls_connector(bundle: Option<&str>) -> Result<TlsConnector, BoxError> {
    let config = TlsConfig::read(move |key| bundle.filter(|_| key == "ssl.truststore.location"))?;
    Ok(TlsConnector::reloading(&config, |path| fs::read(path))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_variables_select_the_urls_that_need_a_proxy() {
        let variables = [("https_proxy", "http://proxy.test:3128"), ("NO_PROXY", ".own.test")];
        let (urls, proxy) = find_proxy(&variables.into_iter().collect(), None).unwrap();
        assert_eq!(proxy.address, Address::new("proxy.test", 3128));
        let is_proxied = |url| urls.intercept(&Uri::from_static(url)).is_some();
        let urls = ["https://s3.test", "https://s3.own.test", "http://s3.test"];
        assert_eq!(urls.map(is_proxied), [true, false, false]);
    }
}
