//! The metrics over HTTP: `/metrics`, and `/health` and `/ready` for probes.
//!
//! A server for scrapers and probes in a trusted network: one answer for each connection, neither
//! encryption nor authentication. `klamm.metrics.listener` has its address; without it there is
//! none.
//!
//! Invariants:
//! - At most 16 connections are served. At that limit, a new one replaces an idle one.
//! - A connection has 10 seconds to send a request, 30 to take its answer and one to close.
//! - At most 8 KiB of a request are kept.

mod request;
mod response;

use crate::connections::{Activity, Connections};
use net::BoxFuture;
use net::timers::Timers;
use net::transport::{Acceptor, Address, Connection, Transport};
use request::RequestError;
pub use response::{Response, Status};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::AbortHandle;
use tracing::{debug, warn};

const CONNECTION_COUNT_MAX: usize = 16;
const READ_TIME: Duration = Duration::from_secs(10);
const WRITE_TIME: Duration = Duration::from_secs(30);
/// A client that reads this much of a response has made progress.
const WRITE_CHUNK_BYTES: usize = 16 << 10;
/// Pause after the operating system could not accept a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// Limits for reading from a client that has its answer.
const LINGER_TIME: Duration = Duration::from_secs(1);
const LINGER_BYTES_MAX: usize = 64 << 10;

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
        Box::pin(async { Response::plain(Status::NotFound) })
    }
}

/// The endpoint at work. Dropping it closes it.
#[derive(Debug)]
pub struct MetricsEndpoint {
    local_address: SocketAddr,
    task: AbortHandle,
}

#[derive(Clone)]
struct Context {
    server: Arc<dyn Monitored>,
    timers: Timers,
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
        timers: Timers,
    ) -> io::Result<Self> {
        let acceptor = transport.listen(address).await?;
        let local_address = acceptor.local_address();
        let context = Context { server, timers };
        Ok(Self { local_address, task: tokio::spawn(accept(acceptor, context)).abort_handle() })
    }

    pub const fn local_address(&self) -> SocketAddr {
        self.local_address
    }
}

impl Drop for MetricsEndpoint {
    fn drop(&mut self) {
        self.task.abort();
    }
}

async fn accept(acceptor: Box<dyn Acceptor>, context: Context) {
    let mut connections = Connections::new(CONNECTION_COUNT_MAX);
    loop {
        match acceptor.accept().await {
            Ok(connection) => {
                let context = context.clone();
                connections.add(connection, |it, activity| serve(it, activity, context)).await;
            }
            Err(error) => {
                warn!("accept connection for metrics: {error}");
                context.timers.sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

async fn serve(mut connection: Connection, activity: Activity, context: Context) {
    let peer = connection.peer;
    let timers = &context.timers;
    let asked = within(timers, READ_TIME, request::read(&mut connection.reader)).await;
    let response = match asked {
        Some(Ok(request)) => {
            let _busy = activity.busy();
            context.respond(&request).await
        }
        Some(Err(error)) => {
            debug!(%peer, "{error}");
            match Status::of(&error) {
                Some(status) => Response::plain(status),
                None => return,
            }
        }
        None => {
            debug!(%peer, "read request for metrics: timed out");
            Response::plain(Status::RequestTimeout)
        }
    };
    match within(timers, WRITE_TIME, send(&mut connection, &response, &activity)).await {
        Some(Ok(())) => {
            within(timers, LINGER_TIME, linger(&mut connection)).await;
        }
        Some(Err(error)) => debug!(%peer, "send metrics: {error}"),
        None => debug!(%peer, "send metrics: timed out"),
    }
}

impl Context {
    async fn respond(&self, request: &request::Request) -> Response {
        let response = match request.path.as_str() {
            "/metrics" => match self.server.metrics_for_query(&request.query) {
                Some(metrics) => Response::metrics(metrics.await),
                None => Response::plain(Status::BadRequest),
            },
            "/health" => Response::plain(Status::Ok),
            "/ready" => match self.server.unready_reason() {
                None => Response::plain(Status::Ok),
                Some(unready_reason) => Response::unavailable(&unready_reason),
            },
            path => self.server.respond(path, &request.query).await,
        };
        match request.wants_body {
            true => response,
            false => response.without_body(),
        }
    }
}

async fn send(
    connection: &mut Connection,
    response: &Response,
    activity: &Activity,
) -> io::Result<()> {
    for chunk in response.to_bytes().chunks(WRITE_CHUNK_BYTES) {
        connection.writer.write_all(chunk).await?;
        activity.touch();
    }
    connection.writer.shutdown().await
}

/// Reads and drops what the client still sends: closing with bytes unread would reset the
/// connection, and the answer could be lost with it.
async fn linger(connection: &mut Connection) {
    let mut dropped = [0; 1024];
    let mut dropped_count = 0;
    while dropped_count < LINGER_BYTES_MAX {
        match connection.reader.read(&mut dropped).await {
            Ok(0) | Err(_) => break,
            Ok(count) => dropped_count += count,
        }
    }
}

/// The result of the future, if it is in time.
async fn within<T>(timers: &Timers, time: Duration, future: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        output = future => Some(output),
        () = timers.sleep(time) => None,
    }
}

impl Status {
    /// The answer; none for a connection that has failed.
    const fn of(error: &RequestError) -> Option<Self> {
        match error {
            RequestError::Malformed => Some(Self::BadRequest),
            RequestError::UnknownMethod => Some(Self::MethodNotAllowed),
            RequestError::TooLarge => Some(Self::HeadTooLarge),
            RequestError::Cut | RequestError::Io(_) => None,
        }
    }
}

#[cfg(test)]
mod tests;
