//! The metrics over HTTP: `/metrics`, and `/health` and `/ready` for probes.
//!
//! A server for scrapers and probes in a trusted network: one answer for each connection, neither
//! encryption nor authentication. `klamm.metrics.listener` has its address; without it there is
//! none.
//!
//! Invariants:
//! - At most 16 requests are served at a time. Probes do not wait for them.
//! - At most 64 connections are open. At that limit, a new one replaces an idle one.
//! - A connection has 10 seconds to send a request, 30 to take its answer and one to close.
//! - At most 8 KiB of a request are kept.

mod response;

use crate::connections::{Activity, Connections};
use crate::server::{Server, ServerOptions, Service};
use exposition::CONTENT_TYPE;
use hyper::body::Incoming;
use hyper::{Method, Request, StatusCode, Uri};
use net::BoxFuture;
use net::http::Body;
use net::transport::{Address, Transport};
pub use response::Response;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

const CONNECTION_COUNT_MAX: usize = 64;
const REQUEST_COUNT_MAX: usize = 16;
const READ_TIME: Duration = Duration::from_secs(10);
const WRITE_TIME: Duration = Duration::from_secs(30);
const LINGER_TIME: Duration = Duration::from_secs(1);
const OPTIONS: ServerOptions = ServerOptions {
    buffer_bytes_max: 8 << 10,
    head_timeout: Some(READ_TIME),
    idle_timeout: None,
    stall_timeout: None,
    linger_timeout: Some(LINGER_TIME),
    single_response_timeout: Some(WRITE_TIME),
    allows_half_close: true,
    capitalizes_headers: true,
};

/// The server whose state an endpoint reports.
pub trait Monitored: Send + Sync {
    /// All metrics in Prometheus' text format.
    fn metrics(&self) -> BoxFuture<'_, String>;

    /// The same for a request with this query, which is not decoded. `None` rejects the query.
    fn metrics_for_query(&self, _query: &str) -> Option<BoxFuture<'_, String>> {
        Some(self.metrics())
    }

    /// The reason why the server cannot take requests, or `None` if it is ready.
    fn unready_reason(&self) -> Option<String>;

    /// The response for any other path. The query is not decoded.
    fn respond<'a>(&'a self, _path: &'a str, _query: &'a str) -> BoxFuture<'a, Response> {
        Box::pin(async { Response::plain(StatusCode::NOT_FOUND) })
    }
}

/// A running endpoint. Dropping it closes it in the background.
#[derive(Debug)]
pub struct MetricsEndpoint {
    local_address: SocketAddr,
    task: JoinHandle<()>,
}

struct Routes {
    server: Arc<dyn Monitored>,
    /// Bounds the memory of responses that are not sent yet.
    requests: Arc<Semaphore>,
}

impl MetricsEndpoint {
    /// Starts to accept at `address`.
    ///
    /// # Errors
    /// When the transport cannot listen there.
    pub async fn start(
        transport: &dyn Transport,
        address: &Address,
        server: Arc<dyn Monitored>,
    ) -> io::Result<Self> {
        let acceptor = transport.listen(address).await?;
        let local_address = acceptor.local_address();
        let routes = Routes { server, requests: Arc::new(Semaphore::new(REQUEST_COUNT_MAX)) };
        let (service, stopping) = (Box::new(routes), CancellationToken::new());
        let server = Server { service, options: OPTIONS, tls: None, stopping };
        let serving = server.run(acceptor, Connections::new(CONNECTION_COUNT_MAX, 0));
        Ok(Self { local_address, task: net::spawn(serving) })
    }

    pub const fn local_address(&self) -> SocketAddr {
        self.local_address
    }

    /// Closes the endpoint, and waits until its port can be bound again.
    pub async fn close(mut self) {
        self.task.abort();
        let _ = (&mut self.task).await;
    }
}

impl Drop for MetricsEndpoint {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Service for Routes {
    fn respond<'a>(
        &'a self,
        request: Request<Incoming>,
        _peer: SocketAddr,
        activity: &'a Activity,
    ) -> BoxFuture<'a, hyper::Response<Body>> {
        let (head, _) = request.into_parts();
        Box::pin(async move {
            let busy = activity.busy();
            let permit = match head.uri.path() {
                "/health" | "/ready" => None,
                _ => Arc::clone(&self.requests).acquire_owned().await.ok(),
            };
            self.route(&head.method, &head.uri).await.into_http((busy, permit))
        })
    }

    fn log_failure(&self, message: &str) {
        tracing::debug!("{message}");
    }
}

impl Routes {
    async fn route(&self, method: &Method, uri: &Uri) -> Response {
        let query = uri.query().unwrap_or_default();
        match uri.path() {
            _ if uri.authority().is_some() => Response::plain(StatusCode::BAD_REQUEST),
            _ if !matches!(*method, Method::GET | Method::HEAD) => {
                Response::plain(StatusCode::METHOD_NOT_ALLOWED)
            }
            "/metrics" => match self.server.metrics_for_query(query) {
                Some(metrics) => Response::new(StatusCode::OK, CONTENT_TYPE, metrics.await),
                None => Response::plain(StatusCode::BAD_REQUEST),
            },
            "/health" => Response::plain(StatusCode::OK),
            "/ready" => match self.server.unready_reason() {
                None => Response::plain(StatusCode::OK),
                Some(unready_reason) => Response::unavailable(&unready_reason),
            },
            path => self.server.respond(path, query).await,
        }
    }
}

#[cfg(test)]
mod tests;
