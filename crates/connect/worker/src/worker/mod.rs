//! A worker: assembles the REST server, the herder and the hosts, and stops them in order.
//!
//! Invariant: the listeners are open before the first connection to Kafka, so an unreachable
//! cluster is reported over REST, and the worker waits for it.

mod cluster;
mod converters;
mod defaults;
mod descriptors;
mod metrics;
mod program;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use connect_api::drops::Drops;
use connect_api::{ConfigMap, Error, Plugin, Plugins, Result};
use connect_hosts::{HostSetup, RoutingHost};
use connect_tasks::{WorkerConfig, WorkerMode, open_offset_store};
use net::transport::tcp::{TcpOptions, TcpTransport};
use rest::{MetricsEndpoint, RestClient};
use tokio::sync::watch;
use tracing::{info, warn};

use crate::herder::{Health, Herder, HerderParts};
use crate::rest::{
    Api, ConnectorDefinition, LogFilter, Loggers, RestServer, Services, Startup, plugin_directory,
};

pub use defaults::DEFAULT_URL;
pub use program::run_with;

const HEALTH_BACKOFF: Duration = Duration::from_millis(20);

/// The input of [`Worker::bind`].
pub struct WorkerSetup {
    pub mode: WorkerMode,
    /// The keys of `worker.properties`.
    pub properties: ConfigMap,
    /// Whether missing keys have the defaults of `klamm connect start` instead of Kafka's.
    pub uses_local_defaults: bool,
    /// Must equal the plugins that `main` passes to [`crate::run_if_child`].
    pub plugins: Plugins,
    /// Connectors to create at the start, for a standalone worker.
    pub connectors: Vec<ConnectorDefinition>,
    pub log_filter: Arc<dyn LogFilter>,
}

/// A Connect worker. Call [`Self::run`] once, and then [`Self::stop`].
pub struct Worker {
    config: WorkerConfig,
    uses_local_defaults: bool,
    /// Whether no address is configured, so that only workers on this machine can reach this one.
    needs_local_group: bool,
    plugins: Plugins,
    connectors: Vec<ConnectorDefinition>,
    loggers: Arc<Loggers>,
    log_filter: Arc<dyn LogFilter>,
    client: RestClient,
    server: RestServer,
    startup: watch::Sender<Startup>,
    host: Option<Arc<RoutingHost>>,
    metrics: Option<MetricsEndpoint>,
}

/// Kafka's file connectors, converters, transforms and predicates, and the `additional` plugins.
pub fn plugins_with(additional: impl IntoIterator<Item = Plugin>) -> Plugins {
    Plugins::default().with(connect_plugins::plugins()).with(additional)
}

impl Worker {
    /// Checks the configuration, raises the process's limit of open files, and opens the listeners.
    pub async fn bind(setup: WorkerSetup) -> Result<Self> {
        let WorkerSetup { mut properties, uses_local_defaults, plugins, connectors, .. } = setup;
        if uses_local_defaults {
            defaults::add_local(&mut properties);
        }
        let mut config = parse_config(setup.mode, properties.clone())?;
        let needs_loopback = defaults::needs_loopback(&config, uses_local_defaults);
        if needs_loopback {
            properties.set("listeners", DEFAULT_URL);
            config = parse_config(setup.mode, properties)?;
        }
        descriptors::raise_limit();
        let transport = TcpTransport::new(TcpOptions::default());
        let startup = watch::Sender::new(Startup::default());
        let loggers = Arc::new(Loggers::new(Arc::clone(&setup.log_filter)));
        let api = Api { startup: startup.subscribe(), loggers: Arc::clone(&loggers) };
        let client =
            RestClient::new(connect_tasks::listener_settings(config.originals(), "listeners"));
        let worker = Self {
            server: RestServer::start(&transport, &config, &api, client.clone()).await?,
            metrics: metrics::serve(&transport, &config, startup.subscribe()).await?,
            needs_local_group: setup.mode == WorkerMode::Distributed
                && needs_loopback
                && !defaults::is_advertised(&config),
            config,
            uses_local_defaults,
            plugins,
            connectors,
            loggers,
            log_filter: setup.log_filter,
            client,
            startup,
            host: None,
        };
        for warning in worker.warnings() {
            warn!("{warning}");
        }
        info!("the REST API is listening at {}", worker.url());
        Ok(worker)
    }

    /// Connects to Kafka and runs connectors. Returns only if the startup fails.
    pub async fn run(&mut self) -> Result<Infallible> {
        let herder = self.start_herder().await?;
        self.complete_startup(&herder).await?;
        Ok(descriptors::monitor().await)
    }

    /// Completes when [`Self::run`] has started the worker, or with the problem that delays it.
    pub fn wait_for_startup(&self) -> impl Future<Output = Option<String>> + use<> {
        let mut startup = self.startup.subscribe();
        async move {
            let reached = startup.wait_for(|it| it.is_complete || it.problem.is_some()).await;
            reached.ok().filter(|it| !it.is_complete)?.problem.clone()
        }
    }

    /// Completes when [`Self::run`] has started the worker, or when the worker is dropped.
    pub fn wait_until_started(&self) -> impl Future<Output = ()> + use<> {
        let mut startup = self.startup.subscribe();
        async move { _ = startup.wait_for(|it| it.is_complete).await }
    }

    /// Stops all tasks, which commit their offsets, and leaves the group.
    pub async fn stop(self) {
        let services = self.startup.borrow().services.clone();
        // Fails the requests that still wait for the startup.
        drop(self.startup);
        if let Some(services) = services {
            services.herder.shutdown().await;
        }
        if let Some(host) = self.host {
            host.shutdown().await;
        }
        self.server.stop().await;
        if let Some(metrics) = self.metrics {
            metrics.close().await;
        }
        info!("Kafka Connect stopped");
    }

    /// The advertised URL of the REST API.
    pub fn url(&self) -> &str {
        &self.server.url
    }

    /// Unknown keys and insecure settings. They are also logged.
    pub fn warnings(&self) -> Vec<String> {
        [self.config.warnings(), self.server.warnings.clone()].concat()
    }

    async fn start_herder(&mut self) -> Result<Herder> {
        let cluster = cluster::describe(&self.config, &self.startup).await?;
        if self.uses_local_defaults {
            let mut properties = self.config.unresolved().clone();
            defaults::add_replication_factors(&mut properties, cluster.nodes.len());
            self.config = parse_config(self.config.mode(), properties)?;
        }
        let log_filter = Arc::clone(&self.log_filter);
        let drops = Drops::default();
        let host = Arc::new(RoutingHost::new(HostSetup {
            config: self.config.clone(),
            plugins: self.plugins.clone(),
            offsets: open_offset_store(&self.config, drops.clone()).await?,
            worker_id: self.server.worker_id.clone(),
            is_open_to_network: self.server.is_open_to_network,
            log_levels: Box::new(move || log_filter.levels()),
        })?);
        self.host = Some(Arc::clone(&host));
        converters::check(&self.config, &self.plugins, &*host).await?;
        let loggers = Arc::clone(&self.loggers);
        let herder = Herder::start(HerderParts {
            config: self.config.clone(),
            worker_id: self.server.worker_id.clone(),
            url: self.server.url.clone(),
            host: host.clone(),
            leader_client: Arc::new(self.client.clone()),
            plugin_directory: Arc::new(plugin_directory(&self.client, &self.config)),
            set_logger_level: Box::new(move |name, level| _ = loggers.set_level(name, level)),
            drops,
        });
        let herder = herder.await.map_err(|error| Error::failed(error.to_string()))?;
        let services = Services { herder: herder.clone(), host };
        self.startup.send_modify(|startup| startup.services = Some(services));
        Ok(herder)
    }

    async fn complete_startup(&self, herder: &Herder) -> Result<()> {
        loop {
            let problem = match herder.health().await {
                Health::Healthy => break,
                Health::Starting => None,
                Health::Unhealthy(reason) => Some(reason),
            };
            self.startup.send_modify(|startup| startup.problem = problem);
            tokio::time::sleep(HEALTH_BACKOFF).await;
        }
        if self.needs_local_group {
            cluster::require_local_group(&self.config).await?;
        }
        for ConnectorDefinition { name, config, initial_state } in &self.connectors {
            let created = herder.create_connector(name, config.clone(), *initial_state).await;
            created.map_err(|error| Error::config(format!("create connector {name}: {error}")))?;
        }
        self.startup.send_modify(|startup| startup.is_complete = true);
        // Scripts wait for this text.
        info!("Kafka Connect started");
        Ok(())
    }
}

fn parse_config(mode: WorkerMode, properties: ConfigMap) -> Result<WorkerConfig> {
    let environment = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    WorkerConfig::new(mode, properties, &environment.collect::<Vec<_>>())
}
