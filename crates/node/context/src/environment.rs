//! The interfaces of a node to the outside, chosen by the program that starts it: those of the
//! operating system, or simulated ones.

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

/// The interfaces of a node; clones share them.
#[derive(Debug, Clone)]
pub struct Environment {
    pub disk: Arc<dyn Disk>,
    pub transport: Arc<dyn Transport>,
    /// The most connections there can be, whatever is configured; each takes a descriptor.
    pub connections_max: usize,
    /// The memory for requests in bytes, unless `queued.max.request.bytes` is configured.
    pub request_bytes_max: usize,
    /// Monotonic and wall clocks.
    pub clock: Clock,
    /// Random source; seeded in simulation.
    pub random: Random,
    /// The timers of the runtime that requests run on.
    pub timers: Timers,
    /// The runtime of the control plane (quorum, controller, heartbeats, and what other nodes ask
    /// the controller), so that a busy data path does not cost an election. May be the one of the
    /// requests.
    pub control: Handle,
    /// The runtime of the TLS handshakes on broker listeners. May be the one of the requests.
    pub tls: Handle,
    /// The levels of the log.
    pub loggers: Arc<dyn Loggers>,
    /// The problems that the node reports to health checks.
    pub findings: Findings,
    /// None without a usable `confluent.schema.registry.url`.
    pub schemas: Option<Arc<dyn SchemaValidator>>,
    /// The store of tiered storage; none unless that is configured.
    pub objects: Option<Arc<dyn objects::Store>>,
}

impl Environment {
    /// Opens connections without TLS and SASL.
    pub fn plaintext_connector(&self) -> Connector {
        Connector::new(Arc::clone(&self.transport), &self.timers)
    }
}
