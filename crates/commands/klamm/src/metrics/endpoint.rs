//! Requests the metrics of a node over HTTP.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use net::http::{self, Client, ClientOptions, Request};
use net::transport::tcp::{TcpOptions, TcpTransport};
use process::runtime;

/// The longest wait for a connection.
const CONNECT_TIME: Duration = Duration::from_secs(10);
const RETRY_BACKOFF: Duration = Duration::from_millis(100);
/// The longest wait for the next bytes of a response.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
const RESPONSE_BYTES_MAX: usize = 1 << 30;

/// The address of a metrics listener: `HOST:PORT`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Endpoint(String);

impl Endpoint {
    /// Extracts the host and port from an address, an HTTP URL or a JMX service URL. JMX URLs are
    /// accepted because `klamm.metrics.listener` may use the port on which Kafka served JMX.
    pub(super) fn parse(url: &str) -> Self {
        let address = url.rsplit_once("//").map_or(url, |(_, address)| address);
        let address = address.split('/').next().unwrap_or_default();
        match address.strip_prefix(':') {
            Some(port) => Self(format!("localhost:{port}")),
            None => Self(address.to_owned()),
        }
    }

    /// Requests the metrics, and retries until the node responds.
    ///
    /// # Errors
    /// Returns the last error if no attempt succeeds in time.
    pub(super) fn wait(&self) -> Result<String> {
        let deadline = Instant::now() + CONNECT_TIME;
        loop {
            match self.request() {
                Err(_) if Instant::now() < deadline => std::thread::sleep(RETRY_BACKOFF),
                result => return result,
            }
        }
    }

    /// Requests the metrics once.
    ///
    /// # Errors
    /// Fails if the node does not respond, or if the response is not a text with status 200.
    pub(super) fn request(&self) -> Result<String> {
        runtime::run(self.get()).with_context(|| format!("read metrics of {}", self.0))
    }

    async fn get(&self) -> Result<String> {
        let options = ClientOptions {
            read_timeout: Some(READ_TIMEOUT),
            ..ClientOptions::new(CONNECT_TIME, RESPONSE_BYTES_MAX)
        };
        let client = Client::new(Arc::new(TcpTransport::new(TcpOptions::default())), options);
        // The default names map to Kafka's objects, whatever `klamm.metrics.names` is.
        let request = Request::get(format!("http://{}/metrics?names=default", self.0));
        let response = client.send(http::with_body(request, "")?).await?;
        if response.status().as_u16() != 200 {
            bail!("it returned `{:?} {}`", response.version(), response.status());
        }
        Ok(String::from_utf8(response.into_body().into())?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_host_and_port_of_a_url_count() {
        let check = |url, address: &str| assert_eq!(Endpoint::parse(url).0, address);
        check("node:9404", "node:9404");
        check("http://node:9404/metrics", "node:9404");
        check("service:jmx:rmi:///jndi/rmi://127.0.0.1:29010/jmxrmi", "127.0.0.1:29010");
        check("service:jmx:rmi:///jndi/rmi://:9999/jmxrmi", "localhost:9999");
        check("[::1]:9404", "[::1]:9404");
    }
}
