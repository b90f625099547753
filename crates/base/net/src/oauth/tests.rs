//! Requests to a provider on the network in memory, and the caching of its tokens.

use super::*;
use crate::tls::TlsAcceptor;
use crate::transport::memory::{MemoryFaults, MemoryNetwork};
use crate::transport::{Acceptor, Address, Connection};
use security::jaas::{LoginContext, OAUTH_MODULE};
use security::java_options::JavaOptions;
use security::sasl::oauth::{OAuthLogin, TOKEN_URL};
use security::sasl::{LoginConfig, Mechanism};
use security::tls::ClientAuth;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, advance};

const CERTIFICATES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/certificates");
const URL: &str = "http://localhost:1/token";

/// The files of `tests/certificates`.
#[derive(Debug)]
struct Certificates;

struct Provider {
    acceptor: Box<dyn Acceptor>,
    fetcher: Fetcher,
    tls: Option<TlsAcceptor>,
    /// Set if it is also the proxy.
    tunnel_response: Option<&'static str>,
}

impl Files for Certificates {
    fn read<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, io::Result<Vec<u8>>> {
        Box::pin(async move { std::fs::read(Path::new(CERTIFICATES).join(path)) })
    }
}

impl Provider {
    async fn start() -> Self {
        let network = MemoryNetwork::new(1, MemoryFaults::default());
        let transport = Arc::new(network.node("localhost", [127, 0, 0, 1].into()));
        let acceptor = transport.listen(&Address::new("localhost", 1)).await.unwrap();
        let fetcher = Fetcher { files: Arc::new(Certificates), transport, timers: Timers::start() };
        Self { acceptor, fetcher, tls: None, tunnel_response: None }
    }

    async fn start_with_tls() -> Self {
        let config =
            TlsConfig::read(|key| (key == "ssl.keystore.location").then_some("key")).unwrap();
        let key_store = Secret::new(Certificates.read(Path::new("node.pem")).await.unwrap());
        let stores =
            Stores::parse(&config, &StoreFiles { key_store, ..Default::default() }).unwrap();
        let tls = TlsAcceptor::new(&config, &stores, ClientAuth::None).ok();
        Self { tls, ..Self::start().await }
    }

    /// Responds to the next request, and returns it.
    async fn respond(&self, response: &str) -> String {
        let mut connection = self.acceptor.accept().await.unwrap();
        if let Some(response) = self.tunnel_response {
            let request = read_until(&mut connection, "\r\n\r\n").await;
            assert!(request.starts_with("CONNECT localhost:2 HTTP/1.1\r\n"), "{request}");
            connection.writer.write_all(response.as_bytes()).await.unwrap();
            connection.writer.flush().await.unwrap();
        }
        if let Some(tls) = &self.tls {
            let Ok(accepted) = tls.accept(connection, None, &self.fetcher.timers).await else {
                return String::new();
            };
            connection = accepted.0;
        }
        let request = read_until(&mut connection, "client_credentials").await;
        // The client hangs up on a response that is too large.
        let _ = connection.writer.write_all(response.as_bytes()).await;
        let _ = connection.writer.shutdown().await;
        request
    }

    async fn fetch(&self, login: &OAuthLogin) -> Result<String, FetchError> {
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).ok();
        self.fetcher.fetch(&login.endpoint, login.request.as_ref(), "text", text).await
    }

    /// The token that a login sends.
    async fn token(&self, source: &Arc<TokenSource>) -> Result<String, FetchError> {
        let (_, first) = source.start_login(&self.fetcher.transport, &self.fetcher.timers).await?;
        let first = String::from_utf8(first).unwrap();
        Ok(first.split([' ', '\x01']).nth(2).unwrap().to_owned())
    }
}

async fn read_until(connection: &mut Connection, end: &str) -> String {
    let mut text = String::new();
    while !text.ends_with(end) {
        text.push(connection.reader.read_u8().await.unwrap().into());
    }
    text
}

fn login(url: &str, options: &str) -> OAuthLogin {
    login_with(url, options, "")
}

fn login_with(url: &str, options: &str, java_options: &str) -> OAuthLogin {
    let module = format!("{OAUTH_MODULE} required clientId=a clientSecret=b {options};");
    let (context, allowed) =
        (LoginContext::parse(&module), JavaOptions::parse(java_options).allowing_url(url));
    let lookup = |key| (key == TOKEN_URL).then_some(url);
    match LoginConfig::read(Mechanism::OAuthBearer, lookup, &context.unwrap(), &allowed) {
        Ok(LoginConfig::OAuth(login)) => *login,
        other => panic!("{other:?}"),
    }
}

fn issued(token: &str) -> String {
    format!("HTTP/1.1 200 OK\r\n\r\n{{\"access_token\":\"{token}\",\"expires_in\":100}}")
}

#[tokio::test(start_paused = true)]
async fn a_body_ends_by_its_length_its_chunks_or_the_connection() {
    let (provider, login) = (Provider::start().await, login(URL, ""));
    for response in [
        "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nbody and more",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n1;a\r\nb\r\n3\r\nody\r\n0\r\n\r\n",
        "HTTP/1.0 200\n\nbody",
    ] {
        let (request, body) = tokio::join!(provider.respond(response), provider.fetch(&login));
        assert_eq!(body.unwrap(), "body");
        assert!(request.starts_with("POST /token HTTP/1.1\r\nHost: localhost:1\r\n"), "{request}");
        assert!(request.contains("\r\nAuthorization: Basic YTpi\r\n"), "{request}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_failure_is_named_without_the_text_of_the_response() {
    let (provider, login) = (Provider::start().await, login(URL, ""));
    let large = |start: &str| format!("HTTP/1.1 200 OK\r\n{start}{}", "a".repeat(2 << 20));
    let rejection = "HTTP/1.1 401 hush\r\n\r\n{\"error\":\"invalid_client\",\"secret\":\"hush\"}";
    for (response, expected, is_retriable) in [
        (rejection, "HTTP status 401 (invalid_client)", false),
        ("HTTP/1.1 302 Found\r\nLocation: /other\r\n\r\n", "the final URL", false),
        ("HTTP/1.1 403\r\n\r\n{\"errorCode\":\"access_denied\"}", "403 (access_denied)", false),
        ("HTTP/1.1 503 Busy\r\n\r\n{\"error\":\"hush\"}", "HTTP status 503", true),
        ("HTTP/1.1 200 OK\r\nContent-Length: 99999999999999\r\n\r\nhush", "response", true),
        ("hush\r\n", "not valid HTTP", false),
        (&large("\r\n"), "larger than 1 MiB", false),
        (&large("Header: "), "larger than 1 MiB", false),
    ] {
        let (_, body) = tokio::join!(provider.respond(response), provider.fetch(&login));
        let error = body.unwrap_err();
        assert!(error.to_string().ends_with(expected), "{error}");
        assert_eq!(error.is_retriable(), is_retriable, "{error}");
    }
    assert_eq!(provider.fetch(&login).await.unwrap_err().fault, Fault::TimedOut);
}

#[tokio::test(start_paused = true)]
async fn https_trusts_the_store_of_the_login_module() {
    let provider = Provider::start_with_tls().await;
    for (options, is_trusted) in [("ssl.truststore.location=ca.crt", true), ("", false)] {
        let (login, response) = (login("https://localhost:1", options), issued("a"));
        let (request, body) = tokio::join!(provider.respond(&response), provider.fetch(&login));
        assert_eq!((body.is_ok(), !request.is_empty()), (is_trusted, is_trusted), "{body:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_token_is_shared_refreshed_and_kept_while_the_provider_is_down() {
    let provider = Provider::start().await;
    let source = Arc::new(TokenSource::new(login(URL, ""), Arc::new(Certificates)));
    let renewed = async |token| {
        let (response, source) = (issued(token), &source);
        let (_, one, other) = tokio::join!(
            provider.respond(&response),
            provider.token(source),
            provider.token(source)
        );
        assert_eq!([one.unwrap(), other.unwrap()], [token; 2]);
    };
    renewed("first").await;
    advance(Duration::from_secs(79)).await;
    assert_eq!(provider.token(&source).await.unwrap(), "first");
    advance(Duration::from_secs(1)).await;
    renewed("second").await;
    source.on_rejected();
    advance(Duration::from_secs(10)).await;
    renewed("third").await;

    advance(Duration::from_secs(80)).await;
    let started = Instant::now();
    assert_eq!(provider.token(&source).await.unwrap(), "third");
    assert!(started.elapsed() < Duration::from_secs(1));
    advance(Duration::from_secs(20)).await;
    assert!(provider.token(&source).await.unwrap_err().is_retriable());
}

#[tokio::test(start_paused = true)]
async fn a_proxy_forwards_http_and_tunnels_https() {
    let proxy = "-Dhttp.proxyHost=localhost -Dhttp.proxyPort=1 -Dhttps.proxyHost=localhost \
                 -Dhttps.proxyPort=1 -Dhttp.nonProxyHosts=";
    let (provider, response) = (Provider::start().await, issued("a"));
    let login = login_with("http://localhost:2/token", "", proxy);
    let (request, body) = tokio::join!(provider.respond(&response), provider.fetch(&login));
    assert!(body.is_ok() && request.starts_with("POST http://localhost:2/token "), "{request}");

    let login = login_with("https://localhost:2/token", "ssl.truststore.location=ca.crt", proxy);
    for (tunnel, fault) in
        [("HTTP/1.1 200 OK\r\n\r\n", None), ("HTTP/1.1 407\r\n\r\n", Some(Fault::Proxy(407)))]
    {
        let provider =
            Provider { tunnel_response: Some(tunnel), ..Provider::start_with_tls().await };
        let (request, body) = tokio::join!(provider.respond(&response), provider.fetch(&login));
        assert_eq!(request.starts_with("POST /token "), fault.is_none());
        assert_eq!(body.err().map(|error| error.fault), fault);
    }
}
