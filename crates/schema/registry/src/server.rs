//! Starts and stops a registry: its listeners, the replay of its topic, and the election.
//!
//! Invariant: no request is served before the topic is replayed.

use std::sync::Arc;
use std::time::Duration;

use client::Cluster;
use net::SpawnInSet;
use net::tls::TlsAcceptor;
use net::transport::{Acceptor, Address, Transport};
use rest::{MetricsEndpoint, Server, ServerOptions, new_connections};
use security::java_options::JavaOptions;
use security::tls::ClientAuth;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::api::Policy;
use crate::config::parse_address;
use crate::http::{Access, Accounts, Forwarder, Service};
use crate::metrics::{Counters, Metrics};
use crate::registry::Registry;
use crate::topic::Topic;
use crate::{RegistryConfig, StartError, election};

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

/// The network and the cluster that a registry runs on.
pub struct Environment {
    /// For HTTP.
    pub transport: Arc<dyn Transport>,
    /// A client with [`RegistryConfig::client_properties`].
    pub cluster: Cluster,
    /// For the JAAS file.
    pub java_options: JavaOptions,
    /// Whether schemas are parsed on tokio's blocking threads. A simulation has none.
    pub uses_threads: bool,
}

/// A running registry. Dropping it ends its tasks.
pub struct RegistryServer {
    url: String,
    tasks: JoinSet<()>,
    stopping: CancellationToken,
    _metrics: Option<MetricsEndpoint>,
}

struct Listener {
    acceptor: Box<dyn Acceptor>,
    tls: Option<(TlsAcceptor, ClientAuth)>,
    /// The configured host, and the bound port.
    address: Address,
}

impl RegistryServer {
    /// Returns when it serves requests.
    ///
    /// # Errors
    /// When a listener cannot be opened, the topic cannot be used, or the other instances of its
    /// group cannot reach it.
    pub async fn start(
        config: &RegistryConfig,
        environment: Environment,
    ) -> Result<Self, StartError> {
        let Environment { transport, cluster, java_options, uses_threads } = environment;
        let users = Accounts::load(config, &java_options)?.map(Arc::new);
        let listeners = listen(&*transport, config).await?;
        let (url, is_https) = advertised_url(&*transport, config, &listeners)?;
        let tls = is_https.then(|| rest::https_connector(&config.tls_settings())).transpose();
        let forwarder =
            Arc::new(Forwarder::new(Arc::clone(&transport), tls.map_err(StartError::new)?));

        let topic = Topic::open(&cluster, config).await?;
        if uses_threads {
            // Not a blocking task, for which a shutdown would wait. A failure only defers the work.
            let store = topic.snapshot();
            drop(std::thread::Builder::new().spawn(move || store.compute_digests()));
        }
        let policy = Policy {
            default_level: config.default_level,
            is_mode_mutable: config.is_mode_mutable,
            cluster_id: cluster.metadata().cluster_id().unwrap_or_default().to_owned(),
            group_id: config.group_id.clone(),
        };
        let registry =
            Arc::new(Registry::new(topic, policy, url.clone(), config.timeout, uses_threads));
        let counters = Arc::<Counters>::default();
        let metrics = Metrics { registry: Arc::clone(&registry), counters: Arc::clone(&counters) };
        let _metrics = serve_metrics(&*transport, config, metrics).await?;
        let mut server =
            Self { url, tasks: JoinSet::new(), stopping: CancellationToken::new(), _metrics };
        if config.is_eligible {
            server.stand_for_election(&cluster, config, Arc::clone(&registry))?;
        }
        if config.needs_local_group
            && let Err(error) =
                election::require_local_group(&cluster, &*transport, config, &registry.standing)
                    .await
        {
            server.stop().await;
            return Err(error);
        }
        let (watched, stopping) = (Arc::clone(&registry), server.stopping.clone());
        server.tasks.spawn_boxed(async move {
            stopping.run_until_cancelled(watched.topic.watch()).await;
        });
        for Listener { acceptor, tls, address } in listeners {
            let is_loopback = acceptor.local_address().ip().to_canonical().is_loopback();
            if !is_loopback && users.is_none() && !matches!(tls, Some((_, ClientAuth::Required))) {
                warn!("the registry at {address} is open to the network without authentication");
            }
            let local_host = (is_loopback && tls.is_none()).then_some(address.host.as_str());
            let service = Box::new(Service {
                registry: Arc::clone(&registry),
                forwarder: Arc::clone(&forwarder),
                counters: Arc::clone(&counters),
                access: Access::new(config, users.clone(), local_host),
            });
            let (tls, stopping) = (tls.map(|(tls, _)| tls), server.stopping.clone());
            server.tasks.spawn_boxed(
                Server { service, options: OPTIONS, tls, stopping }
                    .run(acceptor, new_connections()),
            );
        }
        Ok(server)
    }

    /// The URL at which other instances reach it.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Leaves the group, and waits briefly for the requests in progress.
    pub async fn stop(self) {
        self.stopping.cancel();
        let _ = timeout(SHUTDOWN_TIMEOUT, self.tasks.join_all()).await;
    }

    fn stand_for_election(
        &mut self,
        cluster: &Cluster,
        config: &RegistryConfig,
        registry: Arc<Registry>,
    ) -> Result<(), StartError> {
        let member = election::join(cluster, config, &registry.standing);
        let mut member = member
            .map_err(|error| StartError::new(format!("join group {}: {error}", config.group_id)))?;
        let stopping = self.stopping.clone();
        self.tasks.spawn_boxed(async move {
            tokio::select! {
                biased;
                () = stopping.cancelled() => {}
                () = registry.standing.follow(&mut member, election::log_outcome) => {}
                () = registry.maintain_claim() => {}
            }
            member.leave().await;
        });
        Ok(())
    }
}

async fn listen(
    transport: &dyn Transport,
    config: &RegistryConfig,
) -> Result<Vec<Listener>, StartError> {
    let mut listeners = Vec::new();
    for (address, is_https) in &config.listeners {
        let tls = is_https.then(|| rest::https_acceptor(&config.tls_settings())).transpose();
        let tls = tls.map_err(StartError::new)?;
        let acceptor = transport.listen(address).await.map_err(|error| {
            StartError::new(format!(
                "listen on {address}: {error}; check the configuration listeners"
            ))
        })?;
        let address = Address::new(&address.host, acceptor.local_address().port());
        listeners.push(Listener { acceptor, tls, address });
    }
    Ok(listeners)
}

/// Also returns whether it uses HTTPS.
fn advertised_url(
    transport: &dyn Transport,
    config: &RegistryConfig,
    listeners: &[Listener],
) -> Result<(String, bool), StartError> {
    let protocol =
        config.get(&["inter.instance.protocol", "schema.registry.inter.instance.protocol"]);
    let wants_https = protocol.is_some_and(|it| it.eq_ignore_ascii_case("https"));
    let listener = listeners
        .iter()
        .find(|it| it.tls.is_some() == wants_https)
        .or(listeners.first().filter(|_| !wants_https));
    let listener = listener
        .ok_or_else(|| StartError::new("inter.instance.protocol=https needs an https listener"))?;
    let host = match config.get(&["host.name"]) {
        Some(host) => host.trim_matches(['[', ']']).to_owned(),
        None if listener.acceptor.local_address().ip().is_unspecified() => transport.host_name(),
        None => listener.address.host.clone(),
    };
    let port = config.get(&["host.port"]).map(str::parse).transpose();
    let port = port
        .map_err(|_| StartError::new("host.port must be a port"))?
        .unwrap_or(listener.address.port);
    let is_https = listener.tls.is_some();
    Ok((
        format!("{}://{}", if is_https { "https" } else { "http" }, Address::new(host, port)),
        is_https,
    ))
}

async fn serve_metrics(
    transport: &dyn Transport,
    config: &RegistryConfig,
    metrics: Metrics,
) -> Result<Option<MetricsEndpoint>, StartError> {
    let Some(text) = config.get(&["klamm.metrics.listener"]) else { return Ok(None) };
    let failed =
        |cause: &dyn std::fmt::Display| StartError::new(format!("klamm.metrics.listener: {cause}"));
    let address = parse_address(text).ok_or_else(|| failed(&"expected HOST:PORT"))?;
    MetricsEndpoint::start(transport, &address, Arc::new(metrics))
        .await
        .map(Some)
        .map_err(|error| failed(&error))
}
