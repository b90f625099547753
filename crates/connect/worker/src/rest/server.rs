//! Serves the connections of the REST API.
//!
//! Invariant: a connection is closed after 90 s without a request in progress. This bounds the
//! handshake, the request head, idle time and the reading of a response.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use connect_api::Result;
use connect_tasks::WorkerConfig;
use exposition::Activity;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use net::timers::Timers;
use net::tls::TlsAcceptor;
use net::transport::{Connection, Transport};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::accept::{accept_connections, new_connections};
use super::api::Api;
use super::browsers::BrowserCheck;
use super::client::RestClient;
use super::listeners::{self, Listener};
use super::routes;
use super::service::{Policy, Service};

const HEAD_BYTES_MAX: usize = 64 << 10;
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);
const LINGER_TIMEOUT: Duration = Duration::from_secs(2);
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Serves until it is stopped or dropped.
pub(crate) struct RestServer {
    /// The advertised `HOST:PORT`.
    pub worker_id: String,
    /// The advertised URL, with a trailing slash.
    pub url: String,
    pub warnings: Vec<String>,
    listeners: JoinSet<()>,
    stopping: CancellationToken,
}

/// The state that the connections of one listener share.
struct Endpoint {
    service: Service,
    tls: Option<TlsAcceptor>,
    timers: Timers,
    stopping: CancellationToken,
}

impl RestServer {
    pub(crate) async fn start(
        transport: &dyn Transport,
        config: &WorkerConfig,
        api: &Api,
        client: RestClient,
    ) -> Result<Self> {
        let policy = Arc::new(Policy::new(config, client, api.clone())?);
        let regular = listeners::listen(transport, config, "listeners").await?;
        let admin = listeners::listen(transport, config, "admin.listeners").await?;
        let (scheme, address) = listeners::advertised(transport, config, &regular).await?;
        let mut server = Self {
            worker_id: address.to_string(),
            url: format!("{scheme}://{address}/"),
            warnings: policy.warning(config).into_iter().collect(),
            listeners: JoinSet::new(),
            stopping: CancellationToken::new(),
        };
        let regular_routes = match config.is_set("admin.listeners") {
            true => routes::regular(),
            false => routes::regular().merge(routes::admin()),
        };
        let timers = Timers::start();
        for (listeners, routes) in [(regular, regular_routes), (admin, routes::admin())] {
            let router = routes::finish(routes, api.clone());
            for listener in listeners {
                server.warnings.extend(listener.exposure(policy.requires_password()));
                let browsers = BrowserCheck::of(config, &listener, policy.requires_password());
                let (router, policy) = (router.clone(), Arc::clone(&policy));
                let endpoint = Endpoint {
                    service: Service::new(router, listener.scheme(), browsers, policy),
                    tls: listener.tls.clone(),
                    timers: timers.clone(),
                    stopping: server.stopping.clone(),
                };
                server.listeners.spawn(Arc::new(endpoint).accept(listener));
            }
        }
        Ok(server)
    }

    /// Closes the listeners, and waits briefly for the requests in progress.
    pub(crate) async fn stop(self) {
        self.stopping.cancel();
        let _ = timeout(SHUTDOWN_TIMEOUT, self.listeners.join_all()).await;
    }
}

impl Endpoint {
    async fn accept(self: Arc<Self>, listener: Listener) {
        let mut connections = new_connections();
        let serve = |connection, activity| Arc::clone(&self).serve_until_idle(connection, activity);
        let accepting = accept_connections(&*listener.acceptor, &mut connections, serve);
        self.stopping.run_until_cancelled(accepting).await;
        drop(listener);
        connections.all_closed().await;
    }

    async fn serve_until_idle(self: Arc<Self>, connection: Connection, activity: Activity) {
        tokio::select! {
            () = self.serve(connection, &activity) => {}
            () = activity.idle_for(IDLE_TIMEOUT) => {}
        }
    }

    async fn serve(&self, mut connection: Connection, activity: &Activity) {
        let peer = connection.peer;
        if let Some(tls) = &self.tls {
            match tls.accept(connection, None, &self.timers).await {
                Ok((secured, _)) => connection = secured,
                Err(error) => return debug!("TLS handshake with {peer}: {error}"),
            }
        }
        let service = service_fn(|request| async move {
            Ok::<_, Infallible>(self.service.respond(request, peer, activity).await)
        });
        let stream = TokioIo::new(tokio::io::join(connection.reader, connection.writer));
        let mut serving = http1::Builder::new()
            .title_case_headers(true)
            // A request runs to its end even if the client stops sending.
            .half_close(true)
            .max_buf_size(HEAD_BYTES_MAX)
            .serve_connection(stream, service);
        match self.stopping.run_until_cancelled(&mut serving).await {
            Some(Ok(())) => {}
            Some(Err(error)) => debug!("serve REST connection of {peer}: {error}"),
            None => {
                let mut serving = pin!(serving);
                serving.as_mut().graceful_shutdown();
                let _ = serving.await;
                return;
            }
        }
        // Closing with an unread body would reset the connection and discard the response.
        let mut stream = serving.into_parts().io.into_inner();
        let _ = timeout(LINGER_TIMEOUT, tokio::io::copy(&mut stream, &mut tokio::io::sink())).await;
    }
}
