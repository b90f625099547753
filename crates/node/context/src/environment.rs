//! Bundles a node's interfaces to the outside world, such as the disk, network and clocks. The
//! program that starts the node supplies either real or simulated implementations.

use crate::clock::Clock;
use crate::findings::Findings;
use crate::loggers::Loggers;
use crate::random::Random;
use crate::schemas::SchemaValidator;
use net::connector::Connector;
use net::timers::Timers;
use net::transport::Transport;
use std::sync::Arc;
use storage::disk::Disk;
use tokio::runtime::Handle;

/// A node's interfaces to the outside world. Clones share the same implementations.
#[derive(Debug, Clone)]
pub struct Environment {
    pub disk: Arc<dyn Disk>,
    pub transport: Arc<dyn Transport>,
    /// The maximum number of client connections that the process has file descriptors for. This
    /// limit applies even if `max.connections` is higher. Listeners that serve only brokers or
    /// controllers do not count toward the limit.
    pub connections_max: usize,
    /// The memory limit for requests in bytes, which applies if `queued.max.request.bytes` is not
    /// set.
    pub request_bytes_max: usize,
    /// The node's monotonic clock and wall clock.
    pub clock: Clock,
    /// The node's source of random numbers. A simulation seeds the source with a fixed number.
    pub random: Random,
    /// The timers of the runtime that handles requests.
    pub timers: Timers,
    /// The runtime for the control plane: the quorum, the controller, heartbeats, and other nodes'
    /// requests to the controller. A separate runtime keeps a busy data path from causing an
    /// election. This may also be the runtime that handles requests.
    pub control: Handle,
    /// The runtime for TLS handshakes on broker listeners. This may also be the runtime that
    /// handles requests.
    pub tls: Handle,
    /// The runtime for background work, and for connections and fetchers that move
    /// [bulk](net::bulk) data. This may also be the runtime that handles the other requests.
    pub bulk: Handle,
    /// The interface for reading and changing the node's log levels.
    pub loggers: Arc<dyn Loggers>,
    /// The problems that the node reports to health checks.
    pub findings: Findings,
    /// The validator that checks records against a schema registry, or `None` if the program that
    /// starts the node supplies no validator.
    pub schemas: Option<Arc<dyn SchemaValidator>>,
    /// The object store for tiered storage, or `None` if tiered storage is not configured.
    pub objects: Option<Arc<dyn objects::Store>>,
}

impl Environment {
    /// Returns a connector that opens connections without TLS or SASL.
    pub fn plaintext_connector(&self) -> Connector {
        Connector::new(Arc::clone(&self.transport), &self.timers)
    }
}
