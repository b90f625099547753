//! Sends single requests to specific nodes with a short timeout, so that a tool can report a broker
//! as down instead of waiting for it. A request is retried only after a lost connection, and only
//! once.
//!
//! Invariants:
//! - A request ends within the timeout, connection setup included.
//! - A request that waits for the controller never delays a request that the broker serves itself.
//!   A request that has timed out does not delay later requests.

use std::time::Duration;

use net::SpawnInSet;
use net::transport::Address;
use protocol::api_key::{ApiKey, Request};
use protocol::generated::MetadataRequest;
use thiserror::Error;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use crate::{Cluster, Error, ErrorKind, Purpose, Response};

pub use crate::join::join_all;

/// Sends requests to nodes by their addresses.
///
/// ```no_run
/// # use std::time::Duration;
/// # async fn example(cluster: klamm_client::Cluster) {
/// let probe = klamm_client::probe::Probe::new(&cluster, Duration::from_secs(3));
/// if probe.responding_broker().await.is_none() {
///     eprintln!("no broker responds");
/// }
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Probe {
    cluster: Cluster,
    /// The connections for requests that brokers forward to the controller.
    forwarding: Purpose,
    timeout: Duration,
}

/// The reason why a request has no response.
#[derive(Debug, Error)]
pub enum ProbeError {
    /// The connection could not be established.
    #[error("{0}")]
    Connect(Error),
    /// The node did not complete the connection setup in time.
    #[error("no connection within {} ms", .0.as_millis())]
    ConnectTimeout(Duration),
    /// The request was sent, and no response arrived in time.
    #[error("no response within {} ms", .0.as_millis())]
    Timeout(Duration),
    /// The node does not support the request, or the connection was lost.
    #[error("{0}")]
    Request(Error),
}

impl Probe {
    /// A probe whose requests may take `timeout` each.
    #[must_use]
    pub fn new(cluster: &Cluster, timeout: Duration) -> Self {
        Self { cluster: cluster.clone(), forwarding: cluster.dedicated(), timeout }
    }

    /// The same probe with a timeout of at least `timeout`, for large responses.
    #[must_use]
    pub fn with_timeout_min(&self, timeout: Duration) -> Self {
        Self { timeout: self.timeout.max(timeout), ..self.clone() }
    }

    /// The address of the bootstrap server that responds first. If none does, the other known
    /// brokers are tried.
    pub async fn responding_broker(&self) -> Option<Address> {
        let bootstrap = self.cluster.bootstrap_addresses();
        let metadata = self.cluster.metadata();
        let others = metadata.nodes().iter().map(|node| node.address.clone());
        let others: Vec<_> = others.filter(|address| !bootstrap.contains(address)).collect();
        match self.first_to_respond(bootstrap).await {
            Some(address) => Some(address),
            None => self.first_to_respond(others).await,
        }
    }

    /// Whether this broker responds to a request that needs no controller.
    pub async fn responds(&self, address: &Address) -> bool {
        let no_topics = MetadataRequest { topics: Some(Vec::new()), ..Default::default() };
        self.send(address, &no_topics).await.is_ok()
    }

    /// Sends a request in the highest version that both sides support.
    ///
    /// # Errors
    /// When no response arrives.
    pub async fn send<'a, R: Request<'a>>(
        &self,
        address: &Address,
        request: &R,
    ) -> Result<Response<R>, ProbeError> {
        let deadline = Instant::now() + self.timeout;
        let purpose = match R::KEY {
            ApiKey::DescribeQuorum | ApiKey::ListPartitionReassignments => self.forwarding.clone(),
            _ => Purpose::CONTROL,
        };
        let mut may_reconnect = true;
        loop {
            let connecting = self.cluster.connection_to(address, purpose.clone());
            let connected = timeout_at(deadline, connecting).await;
            let connected = connected.map_err(|_| ProbeError::ConnectTimeout(self.timeout))?;
            let connection = connected.map_err(ProbeError::Connect)?;
            let sent = connection.send_with_timeout(request, *R::VERSIONS.end(), self.timeout);
            let error = match timeout_at(deadline, sent).await {
                Ok(Ok(response)) => return Ok(response),
                Ok(Err(error)) if error.kind() != ErrorKind::Timeout => error,
                _ => return Err(ProbeError::Timeout(self.timeout)),
            };
            // The node may have closed an idle connection just now.
            if error.kind() != ErrorKind::Network || !std::mem::take(&mut may_reconnect) {
                return Err(ProbeError::Request(error));
            }
        }
    }

    async fn first_to_respond(&self, addresses: Vec<Address>) -> Option<Address> {
        let mut attempts = JoinSet::new();
        for address in addresses {
            let probe = self.clone();
            attempts.spawn_boxed(async move { probe.responds(&address).await.then_some(address) });
        }
        while let Some(attempt) = attempts.join_next().await {
            if let Ok(Some(address)) = attempt {
                // A canceled request would close its connection.
                attempts.detach_all();
                return Some(address);
            }
        }
        None
    }
}
