//! Requests the metrics of a node over HTTP.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use net::http::{self, Client, ClientOptions, Request};
use net::transport::tcp::{TcpOptions, TcpTransport};
use process::runtime;

/// The longest wait for a connection.
const CONNECT_TIME: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(100);
/// The longest silence during a response.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
const RESPONSE_BYTES_MAX: usize = 1 << 30;

/// The address of a metrics listener: `HOST:PORT`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Endpoint(String);

impl Endpoint {
    /// Reads an address, the URL of a page, or that of a JMX service, whose host and port count:
    /// `klamm.metrics.listener` may take the place of the port that was Java's.
    pub(super) fn parse(url: &str) -> Self {
        let address = url.rsplit_once("//").map_or(url, |(_, address)| address);
        let address = address.split('/').next().unwrap_or_default();
        match address.strip_prefix(':') {
            Some(port) => Self(format!("localhost:{port}")),
            None => Self(address.to_owned()),
        }
    }

    /// Waits until the node answers, and returns its metrics.
    ///
    /// # Errors
    /// When it does not answer in time.
    pub(super) fn wait(&self) -> Result<String> {
        let deadline = Instant::now() + CONNECT_TIME;
        loop {
            match self.ask() {
                Err(_) if Instant::now() < deadline => std::thread::sleep(PAUSE),
                answer => return answer,
            }
        }
    }

    /// Requests the metrics once.
    ///
    /// # Errors
    /// When the node does not answer, or with something else.
    pub(super) fn ask(&self) -> Result<String> {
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
