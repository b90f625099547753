//! Starts and stops the servers of the REST API.
//!
//! Invariant: a connection is closed after 90 s without a request in progress. This bounds the
//! handshake, the request head, idle time and the reading of a response.

use std::sync::Arc;
use std::time::Duration;

use connect_api::Result;
use connect_tasks::WorkerConfig;
use net::SpawnInSet;
use net::transport::Transport;
use rest::{RestClient, Server, ServerOptions, new_connections};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::api::Api;
use super::browsers::BrowserCheck;
use super::service::{Policy, Service};
use super::{listeners, routes};

const OPTIONS: ServerOptions = ServerOptions {
    buffer_bytes_max: 64 << 10,
    head_timeout: None,
    idle_timeout: Some(Duration::from_secs(90)),
    stall_timeout: None,
    linger_timeout: Some(Duration::from_secs(2)),
    single_response_timeout: None,
    allows_half_close: true,
    capitalizes_headers: true,
};
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Serves until it is stopped or dropped.
pub(crate) struct RestServer {
    /// The advertised `HOST:PORT`.
    pub worker_id: String,
    /// The advertised URL, with a trailing slash.
    pub url: String,
    /// Whether other machines can create connectors without a login.
    pub is_open_to_network: bool,
    pub warnings: Vec<String>,
    listeners: JoinSet<()>,
    stopping: CancellationToken,
}

impl RestServer {
    pub(crate) async fn start(
        transport: &dyn Transport,
        config: &WorkerConfig,
        api: &Api,
        client: RestClient,
    ) -> Result<Self> {
        let mut policy = Policy::new(config, client, api.clone())?;
        let regular = listeners::listen(transport, config, "listeners").await?;
        let admin = listeners::listen(transport, config, "admin.listeners").await?;
        let (scheme, address) = listeners::advertised(transport, config, &regular).await?;
        let requires_password = policy.requires_password();
        let anonymous = || regular.iter().filter(|it| !it.has_login(requires_password));
        // One such listener is enough, because it may forward a request to another listener.
        if anonymous().next().is_some() {
            policy.hide_passwords();
        }
        let policy = Arc::new(policy);
        let mut server = Self {
            is_open_to_network: anonymous().any(|listener| !listener.ip().is_loopback()),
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
        for (listeners, routes) in [(regular, regular_routes), (admin, routes::admin())] {
            let router = routes::finish(routes, api.clone());
            for listener in listeners {
                server.warnings.extend(listener.exposure(requires_password));
                let browsers = BrowserCheck::of(config, &listener, requires_password);
                let (router, policy) = (router.clone(), Arc::clone(&policy));
                let endpoint = Server {
                    service: Box::new(Service::new(router, listener.scheme(), browsers, policy)),
                    options: OPTIONS,
                    tls: listener.tls,
                    stopping: server.stopping.clone(),
                };
                server.listeners.spawn_boxed(endpoint.run(listener.acceptor, new_connections()));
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
