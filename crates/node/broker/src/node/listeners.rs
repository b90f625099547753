//! The listeners of a node: bound first, so that an address that is taken stops the start before
//! anything else begins. They listen only when the node can serve them, so that clients are refused
//! at once and try another broker. Those of controllers are served on the control runtime, so that
//! votes and heartbeats never queue behind records.
//!
//! Not the job of this module: connections (crate `net`) and requests (`api`).

use super::StartError;
use super::connection_limits::{Callers, NodeLimits};
use config::{AdvertisedListener, BrokerConfig, Listener};
use context::environment::Environment;
use net::frame_budget::FrameBudget;
use net::request_context::ListenerName;
use net::server::{ListenerSecurity, Server, ServerConfig, ServerParts, Service, TimeoutConfig};
use net::timers::Timers;
use net::transport::{Address, Binding, Transport};
use security::SecurityProtocol;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tracing::warn;

/// The part of the memory for requests that is reserved for controllers and brokers: one in so
/// many.
const RESERVE_SHARE: usize = 4;
/// So many requests of a connection may be without their answer.
const IN_FLIGHT_COUNT_MAX: usize = 32;
/// A connection on which nothing comes in at all is closed after this time.
const FIRST_BYTE_WAIT: Duration = Duration::from_secs(60);
/// In each such time a frame that has begun brings at least so many bytes, or ends.
const FRAME_WINDOW: Duration = Duration::from_secs(30);
const FRAME_BYTES_MIN: usize = 16 << 10;

/// A listener whose address is taken, and that refuses connections.
pub(super) struct OpenListener {
    name: ListenerName,
    is_controllers: bool,
    binding: Box<dyn Binding>,
    /// Accepts connections and handles their requests.
    runtime: Handle,
}

/// The parts that all listeners of a node share.
pub(super) struct ListenerParts {
    config: Arc<BrokerConfig>,
    environment: Environment,
    limits: Arc<NodeLimits>,
    for_clients: FrameBudget,
    reserve: FrameBudget,
    /// The timers of the control runtime.
    control_timers: Timers,
    connection_ids: Arc<AtomicU64>,
}

/// A listener at work.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BoundListener {
    pub name: ListenerName,
    pub address: SocketAddr,
    /// Whether it is for controllers.
    pub is_controllers: bool,
}

/// Takes the addresses of all listeners.
pub(super) async fn open(
    environment: &Environment,
    config: &BrokerConfig,
) -> Result<Vec<OpenListener>, StartError> {
    let mut open = Vec::new();
    for listener in &config.listeners.listeners {
        let address = Address::new(listener.host.clone().unwrap_or_default(), listener.port);
        let is_controllers = config.listeners.controller_names.contains(&listener.name);
        let runtime = match is_controllers {
            true => environment.control.clone(),
            false => Handle::current(),
        };
        let binding = environment.transport.bind(&address).await;
        open.push(OpenListener {
            name: ListenerName::new(&listener.name),
            is_controllers,
            binding: binding.map_err(|source| StartError::Listen {
                name: listener.name.clone(),
                address,
                source,
            })?,
            runtime,
        });
    }
    Ok(open)
}

/// The addresses that others are told to connect to, with the port that the system has chosen for a
/// port of 0, and with the name of this machine for a listener on all of its addresses.
pub(super) async fn advertised(
    transport: &dyn Transport,
    listeners: &[Listener],
    protocols: &BTreeMap<String, SecurityProtocol>,
    open: &[OpenListener],
) -> Vec<AdvertisedListener> {
    let mut advertised = Vec::new();
    for listener in listeners {
        let name = &listener.name;
        let of_name = open.iter().find(|each| each.name.as_str() == name);
        let bound = of_name.map_or(0, |each| each.binding.local_address().port());
        let host = match &listener.host {
            Some(host) => host.clone(),
            None => {
                let host = transport.host_name();
                if let Err(error) = transport.resolve(&host).await {
                    warn!("advertise listener {name} at {host}: {error}; set advertised.listeners");
                }
                host
            }
        };
        advertised.push(AdvertisedListener {
            name: name.clone(),
            host,
            port: if listener.port == 0 { bound } else { listener.port },
            security_protocol: protocols[name].id(),
        });
    }
    advertised
}

impl OpenListener {
    pub(super) const fn name(&self) -> &ListenerName {
        &self.name
    }

    pub(super) const fn is_controllers(&self) -> bool {
        self.is_controllers
    }

    pub(super) fn bound(&self) -> BoundListener {
        BoundListener {
            name: self.name.clone(),
            address: self.binding.local_address(),
            is_controllers: self.is_controllers,
        }
    }
}

impl ListenerParts {
    pub(super) fn new(
        environment: &Environment,
        config: &Arc<BrokerConfig>,
        limits: &Arc<NodeLimits>,
    ) -> Self {
        let bytes = super::settings::request_bytes(config, environment);
        let (for_clients, reserve) = FrameBudget::with_reserve(bytes, bytes / RESERVE_SHARE);
        Self {
            config: Arc::clone(config),
            environment: environment.clone(),
            limits: Arc::clone(limits),
            for_clients,
            reserve,
            control_timers: {
                let _entered = environment.control.enter();
                Timers::start()
            },
            connection_ids: Arc::default(),
        }
    }

    pub(super) const fn budget_for_clients(&self) -> &FrameBudget {
        &self.for_clients
    }

    /// Starts to listen and to accept.
    ///
    /// # Errors
    /// When the system refuses to listen.
    pub(super) fn serve(
        &self,
        open: OpenListener,
        security: watch::Receiver<ListenerSecurity>,
        service: Arc<dyn Service>,
        observer: Arc<dyn net::server::Observer>,
    ) -> Result<Server, StartError> {
        // A handshake between controllers must not queue behind those of clients.
        let (budget, timers, tls_runtime) = match open.is_controllers {
            true => (&self.reserve, &self.control_timers, &self.environment.control),
            false => (&self.for_clients, &self.environment.timers, &self.environment.tls),
        };
        let parts = ServerParts {
            config: self.server_config(&open.name),
            security,
            service,
            observer,
            budget: budget.clone(),
            limits: self.limits.listener(&open.name, self.callers(&open)),
            connection_ids: Arc::clone(&self.connection_ids),
            timers: timers.clone(),
            tls_runtime: tls_runtime.clone(),
        };
        let _entered = open.runtime.enter();
        let address = open.binding.local_address().into();
        let name = open.name.as_str().to_owned();
        let acceptor = open.binding.listen();
        let acceptor = acceptor.map_err(|source| StartError::Listen { name, address, source })?;
        Ok(Server::start(acceptor, parts))
    }

    /// The callers of a listener. That between brokers is one for clients if there is no other.
    fn callers(&self, open: &OpenListener) -> Callers {
        let listeners = &self.config.listeners;
        let is_brokers = open.name.as_str() == listeners.inter_broker_name;
        let has_other = listeners.of_broker().nth(1).is_some();
        match open.is_controllers || is_brokers && has_other {
            true => Callers::Nodes,
            false => Callers::Clients,
        }
    }

    fn server_config(&self, name: &ListenerName) -> ServerConfig {
        let network = &self.config.network;
        // What is never idle is looked at once in a century.
        let never = Duration::from_secs(100 * 365 * 24 * 60 * 60);
        let idle = network.connection_idle_ms_max.map_or(never, Duration::from_millis);
        ServerConfig {
            listener: name.clone(),
            request_bytes_max: network.request_bytes_max as usize,
            in_flight_count_max: IN_FLIGHT_COUNT_MAX,
            timeouts: TimeoutConfig {
                first_byte: FIRST_BYTE_WAIT.min(idle),
                frame_window: FRAME_WINDOW,
                frame_bytes_min: FRAME_BYTES_MIN,
                idle,
            },
        }
    }
}
